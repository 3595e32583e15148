"""The work that fixture_bot.py and the node had not finished when a fixture was made continues where it stopped."""
import unittest

from tests.system.released.installation import Installation, releases
from tests.system.released.lmdb_tables import read_tables
from tests.system.support.forensics import count_marks
from tests.system.support.processes import wait_for


class ReleasedBots(unittest.TestCase):
    def test_unfinished_work_continues(self) -> None:
        for release in releases(from_level=2):
            with self.subTest(release.name), Installation().unpack(release) as node:
                if release.level >= 3:
                    self.assertGreater(count_marks(node.data, b"being erased"), 0)
                node.start()
                node.order("bot", "config", "counter", "phase=after")
                self.assertEqual(node.ask("carol", "counter", "count plum"), "plum seen 2")
                node.order("bot", "retry", "counter", "--all")
                self.assertEqual(node.next_message("carol"), "invoice seen 1 after")
                if release.level >= 3:
                    self.check_invocations(node)
                    self.check_schedules(node)
                    self.check_copies(node, release.record["post_index"])
                    wait_for("the end of the erasure", lambda: count_marks(node.data, b"being erased") == 0)
                if release.level >= 4:
                    node.order("actor", "resume", "counter", "shipment/1")
                    self.assertEqual(node.next_message("carol"), release.record["step_key"])
                node.stop()
                node.verified("data")

    def check_invocations(self, node: Installation) -> None:
        node.order("bot", "cancel", "counter", "--actor", "order/1")
        self.assertEqual(node.next_message("carol"), "order seen 1 cancelled")
        node.order("actor", "resume", "counter", "payment/1")
        self.assertEqual(node.next_message("carol"), "effects before and after")

    def check_schedules(self, node: Installation) -> None:
        node.order("actor", "resume", "counter", "clock/1")
        self.assertEqual(node.next_message("carol"), "ticked twice")
        timers = node.order("actor", "state", "counter", "clock/1")[0]["timers"]
        self.assertEqual([each["name"] for each in timers], ["yearly"])

    def check_copies(self, node: Installation, post_index: int) -> None:
        """The bot's second message to Carol is a copy of her post."""
        self.assertNotEqual(node.inbox("carol", 2, "--from", 1)[1], "gone")
        copies = len(read_tables(node.data)["copies"])
        node.talk("erase", "--as", "carol", "--index", post_index)
        self.assertEqual(node.inbox("carol", 2, "--from", 1)[1], "gone")
        self.assertLess(len(read_tables(node.data)["copies"]), copies)


if __name__ == "__main__":
    unittest.main()
