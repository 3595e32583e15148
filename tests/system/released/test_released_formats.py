"""The formats of the newest release are unchanged, and the fixture of each feature level covers what that level adds."""
import unittest

from tests.system.released import formats
from tests.system.released.installation import Installation, Release, releases
from tests.system.released.lmdb_tables import read_tables
from tests.system.support.talking import lines

GUIDE = 'See "Frozen formats" in docs/extending.md.'
# The numbers that have changed since a release. The fixture of the next release freezes them.
CHANGED_SINCE: dict[str, dict[str, list[int]]] = {"0.4.0": {"identity home": [2], "gateway store": [3]}}


def read_contents(release: Release) -> tuple[set[str], dict[str, int]]:
    """The kinds of entries in the stores of a fixture, and the number of rows in each of their tables."""
    kinds, rows = set(), {}
    with Installation().unpack(release) as node:
        for store in filter(lambda each: each.exists(), (node.data, node.directory / "bucket/data")):
            kinds |= {(each.get("entry") or {}).get("kind") for each in lines(node.signet("log", store, "--json"))}
            for name, table in read_tables(store).items():
                rows[name] = rows.get(name, 0) + len(table)
    return kinds, rows


class ReleasedFormats(unittest.TestCase):
    maxDiff = None

    def test_no_format_number_changes_without_a_fixture(self) -> None:
        newest = releases()[-1]
        advice = f"Keep reading the format of {newest.name}, and make a fixture for the next release. {GUIDE}"
        expected = newest.record["format_numbers"] | CHANGED_SINCE.get(newest.name, {})
        self.assertEqual(formats.format_numbers(), expected, advice)

    def test_the_store_format_follows_the_feature_level(self) -> None:
        advice = f"Raise level_newest and format_version together, and never lower them. {GUIDE}"
        self.assertGreaterEqual(formats.feature_level(), releases()[-1].level, advice)
        self.assertEqual(formats.store_format(), formats.feature_level() + 1, advice)

    def test_the_log_and_the_tables_change_only_with_a_new_feature_level(self) -> None:
        newest = releases()[-1]
        advice = f"Release {newest.name} has frozen feature level {newest.level}. Put the change into the next. {GUIDE}"
        if formats.feature_level() == newest.level:
            self.assertEqual(formats.replicated_format(), newest.record["replicated_format"], advice)

    def test_each_fixture_covers_the_entry_kinds_and_tables_of_its_level(self) -> None:
        advice = "Extend write_node.py, and make the fixture again."
        for previous, release in zip(releases(from_level=2), releases(from_level=2)[1:]):
            with self.subTest(release.name):
                kinds, rows = read_contents(release)
                added_kinds = {kind for kind, level in formats.entry_kinds().items() if level == release.level}
                self.assertEqual(added_kinds - kinds, set(), advice)
                added_tables = rows.keys() - read_contents(previous)[1].keys()
                self.assertEqual({name for name in added_tables if rows[name] == 0}, set(), advice)

    def test_each_fixture_covers_the_tables_of_the_gateway(self) -> None:
        for release in releases(from_level=3):
            with self.subTest(release.name), Installation().unpack(release) as node:
                tables = read_tables(node.home / "gateway/store")
                empty = {name for name, table in tables.items() if not table}
                self.assertLessEqual(empty, {"ended_keys"}, "Extend write_gateway.py, and make the fixture again.")


if __name__ == "__main__":
    unittest.main()
