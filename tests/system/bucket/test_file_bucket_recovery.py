"""Mistaken takeovers, delayed erasures, and leaving a bucket that cannot be used."""
import json
import pathlib
import unittest
from typing import Any

from tests.system.bucket.fake_s3 import error
from tests.system.bucket.file_bucket_case import FileBucketCase, wait_for


class Recovery(FileBucketCase):
    def setUp(self) -> None:
        self.open_bucket()

    def start_trial(self) -> Any:
        """Restores the newest backup without its files, and makes that node the current one."""
        self.node = self.new_node(self.settings())
        self.signet(
            "restore", self.location, "--data", self.node.data, "--passphrase-file", self.key, "--without-files"
        )
        self.node.start()
        wait_for("the restore event", lambda: self.node.events("restore"))
        return self.node

    def take_over(self, *words: str) -> tuple[int, bool]:
        said = self.order("bucket", "take-over", self.location, *words)[0]
        return said["epoch"], said["changed"]

    def epochs(self) -> list[int]:
        return sorted(int(name.split("-")[1]) for name in self.objects())

    def restart_days_later(self, days: int) -> None:
        self.node.stop()
        library = next(pathlib.Path("/usr/lib").glob("*/faketime/libfaketimeMT.so.1"))
        variables = self.node.environment() | {
            "LD_PRELOAD": str(library),
            "FAKETIME": f"+{days}d",
            "FAKETIME_DONT_FAKE_MONOTONIC": "1",
            "FAKETIME_FORCE_MONOTONIC_FIX": "0",
        }
        self.node.environment = lambda: variables
        self.node.start()
        del self.node.environment
        self.signet("clock", "accept", "--data", self.node.data, check=False)
        self.wait_for_bucket(cause="")

    def test_a_mistaken_takeover_is_undone_without_loss_and_old_objects_are_deleted_after_a_week(self) -> None:
        alice, bob = self.start_with_people()
        live, early = self.node, self.sent_file(alice, bob)
        self.backup("--with-keys")
        late = self.sent_file(bob, alice, 60_000)
        self.wait_for_eviction()
        self.assertEqual(self.take_over("--yes"), (1, False))

        trial = self.start_trial()
        self.assert_refused(self.try_order("bucket", "take-over", self.location), 73, "may still be running")
        self.assertEqual(len(self.stored("owner/")), 1)
        self.server.clock_ahead_s = 600
        self.assertIn("After 7 days", self.try_order("bucket", "take-over", self.location).stdout)
        self.server.clock_ahead_s = 0
        self.wait_for_bucket(cause="", stored=1, to_move=0, pending_deletions=0)
        self.assertEqual((self.check_files().returncode, self.epochs()), (0, [1, 1, 2]))
        trial.stop()

        live.stop()  # an idle node would notice a takeover only after 30 seconds
        self.node = live.start()
        self.wait_for_bucket(cause="not_owner")
        alice, bob = self.person(again=alice), self.person(again=bob)
        self.assertEqual([self.take_over("--yes"), self.take_over()], [(3, True), (3, False)])
        wait_for("the new objects", lambda: self.epochs().count(3) == 2)
        self.wait_for_bucket(cause="", stored=2, to_move=0, pending_deletions=0)
        self.assertEqual((early.fetch(bob), late.fetch(alice)), ("whole", "whole"))

        self.restart_days_later(6)
        self.assertEqual((self.check_files().returncode, self.epochs()), (0, [1, 1, 2, 3, 3]))
        self.restart_days_later(8)
        wait_for("the deletion of the older objects", lambda: self.epochs() == [3, 3])

    def test_erase_waits_for_the_bucket_and_says_if_an_object_remains(self) -> None:
        alice, bob = self.start_with_people()
        carol = self.person()
        self.sent_file(alice, bob)
        self.sent_file(carol, bob)
        self.assertEqual(self.order("member", "erase", alice.who.hex())[0]["leftovers"], [])
        self.assertEqual(len(self.objects()), 1)

        self.server.intercept = lambda request: error(403, "AccessDenied")
        done = self.try_order("member", "erase", carol.who.hex())
        self.assertIn("but deleted files are still in the bucket", done.stdout)
        self.assertIn("AccessDenied", done.stderr)
        self.assertEqual([self.node.status()["rows"][table] for table in ("file_objects", "file_keys")], [1, 0])
        self.assertRegex(self.try_order("status").stdout, "deleted files may remain in the bucket: .*AccessDenied")
        self.server.intercept = lambda request: None
        self.wait_for_bucket(pending_deletions=0, deletion_problem="")
        self.assertEqual(self.objects(), {})

    def test_an_object_whose_deletion_is_not_yet_recorded_is_not_reported_as_damaged(self) -> None:
        alice, bob = self.start_with_people()
        self.sent_file(alice, bob)
        (key,) = (self.prefix + name for name in self.objects())
        # The node begins a deletion by listing the object, so it cannot complete this one.
        refusal = error(403, "AccessDenied")
        self.server.intercept = lambda request: refusal if request.query.get("prefix") == key else None
        self.order("member", "erase", alice.who.hex())
        self.bucket.request("DELETE", key)
        self.assertEqual((self.objects(), self.node.status()["rows"]["file_objects"]), ({}, 1))
        self.check_files()
        self.assertNotIn("file_bucket_audited", self.node.words())

    def test_a_lost_bucket_is_abandoned_only_after_its_files_are_recorded_as_lost(self) -> None:
        alice, bob = self.start_with_people(cache_bytes=100_000)
        lost, cached = self.sent_file(alice, bob, 80_000), self.sent_file(bob, alice, 70_000)
        wait_for("the eviction", lambda: not (self.node.data / "files" / lost.id).exists())
        self.server.buckets["new"] = type(self.server.buckets.pop(self.bucket.name))()
        abandon = ("cluster", "files", "--abandon-bucket")
        self.assert_refused(self.try_order(*abandon), 73, "--move-to local")
        self.order("cluster", "files", "--move-to", "local")
        self.wait_for_bucket(to_move=1, pending_deletions=1)
        self.assert_refused(self.try_order("cluster", "files", "--move-to", "s3://new/x"), 73, "--abandon-bucket")

        refusal = self.try_order(*abandon, "--accept-file-loss", "wrong")
        self.assert_refused(refusal, 73, f"would lose 1 file ({lost.id})")
        done = self.try_order(*abandon, "--accept-file-loss", refusal.stderr.split()[-1])
        self.assertIn("1 file recorded as lost.\nObjects may remain", done.stdout)
        self.order("cluster", "files", "--move-to", "s3://new/x")
        self.wait_for_bucket(location="s3://new/x/", cause="", stored=1, deletion_problem="")
        self.assertEqual((lost.fetch(bob), cached.fetch(alice)), ("not_found", "whole"))
        self.node.stop()
        self.assertEqual(self.node.verify(), "verify OK")

    def test_a_trial_restore_moves_to_its_own_prefix_and_leaves_the_live_objects(self) -> None:
        self.sent_file(*self.start_with_people())
        self.backup("--with-keys")
        before = self.objects()
        self.start_trial()
        self.order("cluster", "files", "--move-to", "local")
        self.wait_for_bucket(mode="local", to_move=0, pending_deletions=0)
        said = json.loads(self.try_order("cluster", "files", "--abandon-bucket", "--json").stdout)
        self.assertEqual((said["objects_left"], said["files_lost"]), (1, 0))
        self.order("cluster", "files", "--move-to", self.location + "-trial")
        self.wait_for_bucket(cause="", stored=1)
        self.assertEqual(self.objects(), before)


if __name__ == "__main__":
    unittest.main()
