"""The stores, backups and archives of each release still give the state that the release recorded."""
import unittest

from tests.system.released.installation import Installation, releases
from tests.system.support.talking import lines


class ReleasedStores(unittest.TestCase):
    def test_stores_and_backups_have_the_recorded_state_hashes(self) -> None:
        for release in releases():
            with self.subTest(release.name), Installation().unpack(release) as node:
                advice = "the same log must give the same state; change the rules of apply only at a new feature level"
                self.assertEqual(node.state_hashes(), release.record["state_hashes"], advice)
                node.signet("seal", "verify", "seal")

    def test_an_archive_verifies_and_has_its_contents(self) -> None:
        for release in releases(from_level=2):
            with self.subTest(release.name), Installation().unpack(release) as node:
                node.signet("verify", "archive")
                records = node.signet("log", "archive", "--contents", "--json")
                self.assertEqual(len(lines(records)), release.record["archived_records"])
                self.assertIn(b"archived".hex(), records.stdout)

    def test_an_erasure_list_applies_to_an_earlier_backup(self) -> None:
        for release in releases(from_level=3):
            with self.subTest(release.name), Installation().unpack(release) as node:
                node.set_clock(release.record["time_s"])  # otherwise the operator may have to confirm the clock
                node.restore_in_place("clear", "--erasures", "erasures")
                self.assertEqual(node.inbox("dave", 3), ["private", "gone", "gone"])


if __name__ == "__main__":
    unittest.main()
