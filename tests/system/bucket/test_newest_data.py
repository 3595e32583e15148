"""Neither expiry, nor a second bucket, nor the product's own advice loses the newest data."""
import copy
import os
import time
import unittest

from tests.system.bucket.fake_s3 import Answer, FakeS3
from tests.system.bucket.file_bucket_case import FileBucketCase, wait_for
from tests.system.support.node import SOURCE
from tests.system.support.talking import lines


class NewestData(FileBucketCase):
    def setUp(self):
        self.open_bucket()

    def scopes(self):
        found = lines(self.signet("backups", self.location, "--passphrase-file", self.key, "--json"))
        return [" ".join(each["scope"]) for each in found if each["kind"] == "backup"]

    def schedule(self, **more):
        keys = {"location": self.location, "passphrase_file": str(self.key), "continuous_interval_s": 0, **more}
        return {f"backup.{key}": setting for key, setting in keys.items()}

    def check_expiry(self):
        self.start_node()
        self.backup("--without-files")
        self.assertNotIn("signet_backup_age_seconds", self.metrics())
        whole, keys = "log files keys cluster_secret", "log keys cluster_secret"
        for words, expected in (
            (["--with-keys"], [whole]),
            (["--without-files"], [whole, "log cluster_secret"]),
            ([], [whole, "log files cluster_secret"]),
            (["--without-files", "--with-keys"], [whole, "log files cluster_secret", keys]),
            (["--with-keys"], [whole]),
        ):
            self.expire_existing_backups()
            self.assertEqual(self.try_backup(*words).stderr.count("has expired, but is kept"), len(expected) - 1)
            self.assertEqual(self.scopes(), expected)

    def test_a_backup_in_a_bucket_expires_only_when_a_newer_one_has_its_parts(self):
        self.check_expiry()

    def test_the_same_in_a_directory(self):
        self.location = str(self.here)
        self.check_expiry()

    def test_partial_backups_do_not_postpone_the_schedule(self):
        self.start_node(self.schedule(interval_s=5, with_keys="true"))
        wait_for("the first scheduled backup", lambda: "backup_uploaded" in self.node.words())
        wait_for(
            "the next ones",
            lambda: self.try_backup() and time.sleep(0.5) or self.node.words().count("backup_uploaded") > 2,
            60,
        )

    def test_a_backup_that_cannot_be_read_back_is_reported_until_one_can(self):
        self.server.intercept = (
            lambda request: Answer(200, b"x") if request.method == "GET" and "/data/" in request.key else None
        )
        self.start_node(self.schedule(interval_s=3, verify="true"))
        wait_for("the metric", lambda: "signet_backup_verification_failed 1" in self.metrics())
        self.assertIn("the verification of the newest backup failed", str(self.node.status()["problems"]))
        self.server.intercept = lambda request: None
        wait_for("the metric", lambda: "signet_backup_verification_failed 0" in self.metrics())

    def test_a_damaged_recovery_record_stops_a_restore_until_it_is_written_again(self):
        self.start_node()
        self.backup("--config", SOURCE / "cluster.conf")
        ((name, content),) = self.stored("recovery/").items()
        self.assertNotIn(b"listen", content)
        self.bucket.request("PUT", self.prefix + name, body=content[:-1])
        words = "restore", self.location, "--data", self.here / "trial", "--new-keys", "--passphrase-file", self.key
        self.assertIn("is damaged", self.signet(*words, check=False).stderr)
        self.backup("--config", SOURCE / "cluster.conf")
        self.assertEqual(self.signet(*words).stderr, "")
        restored, original = (data / "keys/cluster.seed" for data in (self.here / "trial", self.node.data))
        self.assertEqual(restored.read_bytes(), original.read_bytes())

    def test_an_unencrypted_backup_is_not_restored_without_the_erasures_beside_it(self):
        self.location = str(self.here)
        self.start_node()
        self.order("backup", self.here / "plain.backup")
        self.order("member", "erase", self.signet("id", "show", "him", "--permalink").stdout.strip())
        self.backup("--config", SOURCE / "cluster.conf")
        words = "restore", self.here / "plain.backup", "--data", self.here / "trial", "--new-keys"
        self.assert_refused(self.signet(*words, check=False), 73, "give --passphrase-file")
        self.assertIn("applies 1 erasure", self.signet(*words, "--passphrase-file", self.key).stdout)

    def test_a_node_with_a_copy_of_the_bucket_acknowledges_no_file(self):
        _, _, c = self.found_with({"location": self.location})
        self.wait_for_bucket(cause="")
        c.stop()
        other = self.enterContext(FakeS3())
        with self.server.lock:
            copied = other.buckets[self.bucket.name] = copy.copy(self.server.buckets[self.bucket.name])
            copied.objects = copy.deepcopy(copied.objects)
        c.start(AWS_ENDPOINT_URL=f"http://127.0.0.1:{other.server_port}")
        self.serving(c)
        self.wait_for_bucket(c, cause="")
        author = self.person(c)
        split = self.file_of(author, 1000)
        split.begin(author)
        split.put(author, 0, len(split.blocks))
        wait_for("the problem", lambda: "they use different buckets" in self.bucket_status(c).get("problem", ""))
        self.attach(b"shared")
        (self.here / "split").write_bytes(os.urandom(1000))
        words = "send", "--as", "him", "--to", "bob", "--file", "split", "--node", c.url, "--timeout", 1
        self.assertNotEqual(self.signet(*words, check=False).returncode, 0)
        self.assertEqual(split.send(author, author.who), "fileMissing")
        self.assertEqual(self.saved("bob"), [b"shared"])

    def try_recover(self, node, *words):
        return self.signet("recover", "--config", node.conf, "--name", node.name, *words, check=False)

    def test_an_old_store_does_not_make_the_operator_discard_the_restored_ones(self):
        a, b, c = self.found("abc")
        self.order("backup", "old.backup")
        self.send("him", "bob", "lost by the restore")
        self.cluster.wait_until_all_follow()
        for node in c, b, a:
            node.stop()
        for self.node in b, a:
            self.assertEqual(self.restore("old.backup", "--name", self.node.name).returncode, 0)
        self.serving(a, b)
        self.send("alice", "bob", "after the restore")
        c.start()
        wait_for("fencing", lambda: not a.running() and not b.running())
        for node in a, b:
            self.assertRegex(node.words(), r"has since acknowledged writes up to index \d+ that node c lacks")
            self.assertNotIn("signet recover", node.words())
        self.assert_refused(self.try_recover(a), 1, "the other nodes have no leader")
        c.stop()
        self.serving(a, b)
        self.assert_refused(self.try_recover(c), 1, "lacks some of them")
        self.assertEqual(list(self.here.glob("*/set-aside-*")), [])
        self.assertEqual(self.try_recover(c, "--yes").returncode, 0)
        self.serving(c)
        self.node = c
        self.assertEqual(self.inbox("bob"), ["after the restore"])
        wait_for("three voters", lambda: "may fail: yes" in self.try_order("cluster", "status").stdout)
        a.stop()
        self.assertEqual(self.try_recover(a).stderr, "")
        for node in b, c:
            node.stop()
        self.assertIn("Never recover a majority", self.try_recover(b).stderr)


if __name__ == "__main__":
    unittest.main()
