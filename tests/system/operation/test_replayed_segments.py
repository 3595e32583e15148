"""Where the replay of a continuous backup stops: at a time, at damage, and not at pruning."""
import datetime
import pathlib
import re
import time
import unittest

from tests.system.operation.restoring import Restoring
from tests.system.support.processes import wait_for


class ReplayedSegments(Restoring):
    def next_second(self) -> str:
        """A time that is later than all entries so far, and earlier than all that follow."""
        second = int(time.time()) + 1
        wait_for("the next second", lambda: time.time() > second + 0.1)
        return datetime.datetime.fromtimestamp(second, datetime.UTC).strftime("%Y-%m-%dT%H:%M:%SZ")

    def test_until_stops_at_a_time_and_later_erasures_stay(self):
        self.start_schedule()
        self.send("him", "bob", "erased later")
        self.send_safely("early")
        until = self.next_second()
        late = self.send("alice", "bob", "late")
        self.order("member", "erase", "him")
        self.wait_for_log("recovery_record_saved erasures=1")
        self.wait_until_safe()
        self.lose_disks()
        self.assertNotEqual(self.try_restore("--until", until.removesuffix("Z")).returncode, 0)
        self.assertIn("in the future", self.try_restore("--until", "2200-01-01 00:00 +0100").stderr)
        self.assertIn("the earliest is --until 20", self.try_restore("--until", "2001-01-01T00:00Z").stderr)
        (backup,) = self.backups()
        named = self.restore_all(source=backup["file"])
        self.assertEqual((named["segments"], named["index"]), (0, backup["index"]))
        self.assertGreater(self.restore_all("--until", "latest", source=backup["file"])["index"], late["index"])
        self.assertLess(self.restore_all("--until", until)["index"], late["index"])
        self.go_live()
        self.assertEqual(self.stored_inbox("bob"), ["gone", "early"])

    def test_a_damaged_or_missing_segment_is_refused_with_the_time_that_can_be_restored(self):
        self.start_schedule()
        kept = self.send_safely("kept")
        earlier = self.segments()
        self.next_second()
        lost = self.send_safely("lost")
        segment = pathlib.Path(self.location, min(self.segments().keys() - earlier.keys()))
        self.send_safely("after the gap")
        self.lose_disks()
        verify = "backups", self.location, "--verify", "--passphrase-file", self.key
        self.assertIn("verify OK", self.signet(*verify).stdout)
        damaged = bytearray(segment.read_bytes())
        damaged[-20] ^= 1
        for spoil in lambda: segment.write_bytes(damaged), segment.unlink:
            spoil()
            self.assertNotEqual(self.signet(*verify, check=False).returncode, 0)
            self.lose_disks()
            refused = self.try_restore()
            self.assertNotEqual(refused.returncode, 0)
            self.assertFalse((self.node.data / "data.mdb").exists())
            until = re.search(r"--until (\d\S*Z)", refused.stderr)
            self.assertTrue(until, refused.stderr)
            self.assertIn(self.restore_all("--until", until[1])["index"], range(kept["index"], lost["index"]))

    def test_a_restore_across_pruning_verifies_and_can_be_backed_up(self):
        self.start_schedule()
        self.order("retention", "set", "--records", "3s", "--events", "1s", "--yes")
        self.wait_for_log("backup_uploaded", 2)
        erased = self.send_safely("erased")
        self.send_safely("kept")
        self.wait_for_pruning()
        self.talk("erase", "--as", "bob", "--index", erased["index"])
        self.send_safely("after the pruning")
        self.restore_all()
        self.go_live()
        self.order("backup", self.here / "again", "--passphrase-file", self.key)
        self.restore_all(source=self.here / "again")
        self.go_live()
        self.assertEqual([each for each in self.stored_inbox("bob") if each != "gone"], ["kept", "after the pruning"])


if __name__ == "__main__":
    unittest.main()
