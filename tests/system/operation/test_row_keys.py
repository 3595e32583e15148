"""Deletion overwrites a row's key in its block, so the data file must hold no other copy of that key."""
import collections
import unittest

from tests.system.support.forensics import blocks
from tests.system.support.node import Node

KEY_BYTES = 16


def split(raw: bytes) -> list[bytes]:
    return [raw[at : at + KEY_BYTES] for at in range(0, len(raw), KEY_BYTES)]


class RowKeys(unittest.TestCase):
    def assert_no_copies(self, node: Node) -> None:
        raw = (node.data / "data.mdb").read_bytes()
        keys = {key for _, block in blocks(raw) for key in split(block) if any(key)}
        self.assertGreater(len(keys), 4096)
        occurrences = collections.Counter(split(raw))
        self.assertEqual(sum(occurrences[key] > 1 for key in keys), 0)

    def test_each_key_is_in_the_file_once(self) -> None:
        with Node() as node:
            node.signet("bench", "--node", node.url, "--pairs", 1, "--batch", 1, "--messages", 2000, "--warmup", 0)
            node.stop()
            self.assert_no_copies(node)
            node.signet("compact", "--data", node.data)
            self.assert_no_copies(node)


if __name__ == "__main__":
    unittest.main()
