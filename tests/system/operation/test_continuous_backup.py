"""The leader ships the log between full backups, and a restore replays it."""
import os
import pathlib
import select
import threading
import time
import unittest

from tests.system.bucket.fake_s3 import error
from tests.system.operation.restoring import Restoring
from tests.system.support.processes import wait_for


class ContinuousBackup(Restoring):
    def lose_everything_after_the_full_backup(self) -> None:
        content = b"plaintext-marker" * 5000
        self.send_attachment(content)
        last = self.send_safely("plaintext-marker")
        self.assertEqual(len(self.backups()), 1)
        self.assertFalse(any(b"plaintext-marker" in each for each in self.segments().values()))
        restored = self.restore_all()
        self.assertGreater(restored["segments"], 0)
        self.assertGreaterEqual(restored["index"], last["index"])
        old = self.segments()
        self.go_live()
        self.assertEqual(self.stored_inbox("bob")[-1], "plaintext-marker")
        self.assertEqual(self.saved("bob"), [content])

        self.wait_for_log("backup_uploaded", 2)
        shipped = self.logged("log_segment_uploaded")
        self.send("alice", "bob", "of the new history")
        self.wait_for_log("log_segment_uploaded", shipped + 1)
        self.assertLess(old.items(), self.segments().items())

    def test_a_directory_has_what_followed_the_full_backup_and_keeps_it_under_a_new_history(self):
        self.start_schedule()
        self.lose_everything_after_the_full_backup()

    def test_so_does_a_bucket(self):
        self.start_schedule(in_bucket=True)
        self.lose_everything_after_the_full_backup()

    def test_a_segment_includes_the_deletion_of_a_file_that_it_could_no_longer_read(self):
        self.start_schedule(in_bucket=True)
        is_held, are_sent, is_uploading, are_deleted, has_ended = (threading.Event() for _ in range(5))

        def intercept(request):
            if request.method != "PUT" or "/log/" not in request.key:
                return None
            if has_ended.is_set():
                return error(403, "AccessDenied")
            is_held.set()
            are_sent.wait(60)
            if request.key.endswith(".files"):
                is_uploading.set()
                are_deleted.wait(60)
            elif is_uploading.is_set():
                has_ended.set()
            return None

        self.server.intercept = intercept
        self.send("alice", "bob", "begins a segment")
        self.assertTrue(is_held.wait(60))
        for content in b"a", b"b":  # Each fills an object, so the second is read after the first has been uploaded.
            self.send_attachment(content * (5 << 20))
        shipped = self.logged("log_segment_uploaded")
        are_sent.set()
        self.assertTrue(is_uploading.wait(60))
        self.talk("erase", "--as", "bob", "--inbox")
        wait_for("the deletion", lambda: not any(each.is_file() for each in (self.node.data / "files").iterdir()))
        are_deleted.set()
        self.wait_for_log("log_segment_uploaded", shipped + 2)
        self.assertEqual(self.restore_all()["missing_files"], [])

    def test_an_upload_ends_with_its_node(self):
        self.start_schedule(in_bucket=True)
        is_uploading, has_ended = threading.Event(), threading.Event()
        self.addCleanup(has_ended.set)

        def hold_segments(request):
            if request.method == "PUT" and "/log/" in request.key:
                is_uploading.set()
                has_ended.wait(120)

        self.server.intercept = hold_segments
        self.send("alice", "bob", "begins a segment")
        self.assertTrue(is_uploading.wait(60))
        threads = pathlib.Path(f"/proc/{self.node.process.pid}/task").iterdir()
        children = [
            os.pidfd_open(int(each)) for thread in threads for each in (thread / "children").read_text().split()
        ]
        self.assertTrue(children)
        self.node.kill()
        for each in children:
            self.addCleanup(os.close, each)
            self.assertTrue(select.select([each], [], [], 10)[0])

    def test_an_idle_cluster_uploads_nothing(self):
        self.start_schedule(in_bucket=True)

        def uploads_while_idle() -> list[list[str]]:
            """Empty if the log has grown, as it does when security events are recorded late."""
            index, uploads = self.node.replica()["applied_index"], []
            self.wait_until_safe()
            self.server.intercept = lambda request: uploads.append(request.key) if request.method == "PUT" else None
            time.sleep(2.5)
            return [uploads] if self.node.replica()["applied_index"] == index else []

        self.assertEqual(wait_for("an idle period", uploads_while_idle, 60), [[]])
        self.assertEqual(self.node.status()["backup_safe_age_s"], 0)
        self.assertRegex(self.metrics(), r"(?m)^signet_backup_safe_age_seconds 0$")

    def test_segments_expire_with_the_backups(self):
        self.start_schedule(in_bucket=True)
        self.send_safely("old")
        old = self.segments().keys()
        self.expire_existing_backups()
        self.wait_for_log("backup_uploaded", 2)  # the new rule starts one, which would suspend the expiry
        self.backup()
        wait_for("their expiry", lambda: not old & self.segments().keys())
        self.send_safely("new")
        self.restore_all()
        self.go_live()
        self.assertEqual(self.stored_inbox("bob"), ["old", "new"])


if __name__ == "__main__":
    unittest.main()
