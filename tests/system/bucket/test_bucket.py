"""Backups and archives in a bucket. `tools/test s3` runs these tests against real servers too."""
import json
import os
import shutil
import unittest

from tests.system.bucket.bucket_case import MARKER, BucketCase, wait_for
from tests.system.bucket.s3_protocol import KEY_ID, SECRET
from tests.system.support.scale import scaled


class Disaster(BucketCase):
    def test_a_cluster_is_restored_from_the_bucket_and_the_passphrase_alone(self) -> None:
        self.open_bucket("nightly copies/ü+&=%20", versioned=True)
        self.key.write_text("a passphrase that is kept elsewhere\n")
        nodes = self.found(scaled(small="ab", full="abc"))  # each restore derives the key from the passphrase
        erased, large, small = self.fill_with_markers(9 << 20)
        head = self.backup("--with-keys")

        everything = b"".join(name.encode() + content for name, content in self.stored().items())
        file_ids = [each.name for each in self.node.data.glob("files/*")]
        alice = self.talk("id", "show", "alice")[0]["permalink"]
        self.assertEqual(len(file_ids), 2)
        for secret in (*file_ids, alice, self.cluster.id, head["head"]):
            self.assertFalse(secret.encode() in everything or bytes.fromhex(secret) in everything, secret)

        self.assert_markers_survive_a_disaster([large, small])

        self.key.write_text(f"signet-key-v1 {os.urandom(32).hex()}\n")
        self.assert_refused(self.try_backup(), 73, "signet bucket take-over")
        self.order("bucket", "take-over", self.location, "--yes")
        self.talk("erase", "--as", "bob", "--index", erased)
        wait_for("the erasure", lambda: len(list(self.node.data.glob("files/*"))) == 1)
        self.expire_existing_backups()
        done = self.try_backup("--json", "--with-keys", node=nodes[1])
        self.assert_refused(done, 0, "all files are uploaded again")
        self.assertEqual(len(json.loads(done.stdout)["deleted"]), 1)
        self.assertEqual(len(self.stored("backups/")), 1)
        self.assertLess(sum(map(len, self.bucket.contents().values())), 1 << 20)
        self.assert_intact()


class OneNode(BucketCase):
    def setUp(self) -> None:
        self.open_bucket()
        self.start_node()

    def test_unchanged_files_are_uploaded_once_and_outlive_the_backup_that_uploaded_them(self) -> None:
        content = os.urandom(300_000)
        self.attach(content)
        first = self.backup("--with-keys")
        self.backup("--without-files")
        self.send("alice", "bob", "later")
        second = self.backup("--with-keys")
        self.assertGreater(first["uploaded_bytes"], len(content))
        self.assertLess(second["uploaded_bytes"], 100_000)
        for location, wanted in ((first["file"], first), (self.location, second)):
            self.assertIn(wanted["head"], self.signet("verify", self.restored_copy(location).data).stdout)

        self.bucket.request("PUT", self.prefix + "data/notes.txt", body=b"not written by signet")
        self.expire_existing_backups()
        third = self.backup("--with-keys")
        self.assertEqual((len(third["deleted"]), self.listed()), (3, [third["file"]]))
        self.assertEqual((len(self.stored("data/")), self.stored("pending/")), (3, {}))
        self.node = self.restored_copy().start()
        self.assertTrue(self.saved("bob") == [content])

    def test_only_the_owner_writes_or_deletes(self) -> None:
        self.node.stop()
        clone = self.new_node()
        shutil.copytree(self.node.data, clone.data)
        self.backup()
        self.node.start()
        self.send("alice", "bob", "only in the original")
        self.backup("--with-keys")
        copy, other = self.restored_copy(), self.new_node().start()
        same_id = self.new_node({"cluster.id": self.node.cluster.hex()}).start()
        before = self.stored()
        self.assert_refused(self.try_backup(node=copy), 73, "was restored and is on hold")
        copy.start()
        wait_for("the restore event", lambda: copy.events("restore"))
        for node, why in (
            (copy, "owned by another copy"),
            (other, "belongs to another cluster"),
            (same_id, "this node does not have"),
            (clone, "this node does not have"),
        ):
            self.assert_refused(self.try_backup(node=node), 73, why)
        take_over = ("bucket", "take-over", self.location, "--data")
        self.assert_refused(self.signet(*take_over, other.data, check=False), 73, "belongs to another cluster")
        self.assertEqual(self.stored(), before)

        self.signet(*take_over, copy.data, "--yes")
        self.assert_refused(self.try_backup(), 73, "owned by another copy")

        self.node = copy  # it stays the owner after the records that identify it have aged
        taken_over_at = copy.status()["replica"]["applied_index"]
        self.expire_existing_backups()
        self.order("retention", "set", "--records", "1s", "--events", "1s", "--yes")
        wait_for(
            "pruning",
            lambda: self.send("bob", "bob", "later") and copy.status()["replica"]["beginning_index"] > taken_over_at,
            60,
        )
        self.assertEqual([self.backup("--with-keys")["file"]], self.listed())
        self.assert_intact()

    def test_archives_continue_each_other_and_never_expire(self) -> None:
        def archive() -> dict[str, int]:
            return self.order("archive", self.location, "--contents", "--passphrase-file", self.key)[0]

        def logged() -> str:
            return self.signet("log", self.location, "--contents", "--key-file", self.key).stdout

        first = wait_for("sealed records", lambda: (said := archive())["records"] and said)
        index = self.send("alice", "bob", MARKER, "--privacy", "off")["index"]
        wait_for("the seal", lambda: self.node.status()["seals"]["size"] >= index)
        self.assertEqual(archive()["first"], first["last"] + 1)
        self.expire_existing_backups()
        self.backup()
        self.assertIn(f"\n{index}  ", logged())
        self.assertNotIn(MARKER.encode(), b"".join(self.stored().values()))
        self.assertEqual(len(self.listed()), 3)
        self.assert_intact()

    def test_every_modification_is_detected(self) -> None:
        self.attach(os.urandom(50_000))
        self.backup("--with-keys")
        for name, content in (self.stored("data/") | self.stored("backups/")).items():
            for changed in (content[:-50] + bytes([content[-50] ^ 1]) + content[-49:], content[:-1]):
                self.bucket.request("PUT", self.prefix + name, body=changed)
                self.assert_refused(self.try_verify(), 2, name)
                with self.assertRaisesRegex(RuntimeError, ": 71\n"):
                    self.restored_copy()
            self.bucket.request("PUT", self.prefix + name, body=content)
        ((name, manifest),) = self.stored("backups/").items()
        renamed = self.prefix + name.replace("00000001", "00000002", 1)
        self.bucket.request("PUT", renamed, body=manifest)
        self.assert_refused(self.try_verify(), 2, "modified or renamed")
        self.bucket.request("DELETE", renamed)
        self.bucket.request("DELETE", self.prefix + max(self.stored("data/")))
        self.assert_refused(self.try_verify(), 2, "is missing")
        self.assertGreater(self.backup()["uploaded_bytes"], 50_000)
        self.assert_intact()

    def test_an_incomplete_backup_is_not_restored_unless_it_is_named(self) -> None:
        whole = self.backup("--with-keys")
        self.attach(os.urandom(50_000))
        self.node.stop()
        next(self.node.data.glob("files/*")).unlink()
        self.assert_refused(self.try_backup(), 1, "-incomplete.backup is incomplete")
        self.assertIn(whole["head"], self.signet("verify", self.restored_copy().data).stdout)
        self.assert_refused(self.try_verify(self.listed()[-1]), 1, "it lacks 1 file")


class Schedule(BucketCase):
    def test_the_leader_takes_backups_and_reports_failures(self) -> None:
        self.open_bucket()
        credentials = self.here / "credentials"
        profile = f"[default]\naws_access_key_id = {KEY_ID}\naws_secret_access_key = %s\n"
        credentials.write_text(profile % "wrong-secret")
        del os.environ["AWS_ENDPOINT_URL"]
        settings: dict[str, object] = {"s3.endpoint": self.endpoint, "s3.credentials_file": credentials}
        settings |= {"backup.location": self.location, "backup.passphrase_file": self.key, "backup.interval_s": 1}
        self.start_node(settings | {"backup.continuous_interval_s": 0})

        def problems() -> str:
            return json.dumps(self.node.status()["problems"])

        wait_for("the failure", lambda: "check the credentials" in problems())
        self.send("alice", "bob", "messages continue")
        self.assertIsNone(self.node.status().get("backup"))
        wait_for("an overdue backup", lambda: self.node.status()["backup_overdue_s"] > 0)
        self.order("backup", self.here / "local")
        self.assertRegex(self.metrics(), "\nsignet_backup_overdue_seconds [1-9]")
        credentials.write_text(profile % SECRET)
        wait_for("a backup", lambda: self.node.status()["backup_overdue_s"] == 0 and "backup" not in problems())
        self.node.stop()
        self.assertNotIn("wrong-secret", self.node.words())
        os.environ["AWS_ENDPOINT_URL"] = self.endpoint
        self.assert_intact()
        checks = json.loads(self.signet("doctor", "--bucket", self.location, "--json", check=False).stdout)["checks"]
        levels = {each["check"]: each["level"] for each in checks}
        self.assertEqual([levels[check] for check in ("bucket", "bucket-clock", "versioning")], ["ok"] * 3, checks)
        self.assertEqual(self.stored("probe/"), {})

    def test_a_backup_that_the_log_lacks_does_not_delay_the_next_one(self) -> None:
        self.open_bucket()
        self.start_node()
        self.node.stop()
        self.backup()
        self.node.settings |= {"backup.location": self.location, "backup.passphrase_file": self.key}
        self.node.settings["backup.continuous_interval_s"] = 0
        self.node.start()
        recorded = wait_for("a backup with an age", lambda: self.node.status().get("backup"))
        self.assertEqual(len(self.listed()), 2)
        self.node.stop()
        self.node.start()
        self.assertEqual(self.node.status()["backup"]["time_ms"], recorded["time_ms"])
        self.assertGreater(self.backup("--unless-newer-than", 3600)["due_in_s"], 0)


if __name__ == "__main__":
    unittest.main()
