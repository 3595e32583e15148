"""The node of each release continues with its messages, its bot and its app, and then deletes, prunes and restores them."""
import concurrent.futures
import unittest

from tests.system.released.installation import Installation, Release, releases
from tests.system.support.forensics import count_marks
from tests.system.support.node import PROMPT_RETENTION
from tests.system.support.processes import wait_for


class Released(unittest.TestCase):
    def test_each_store_continues(self) -> None:
        # Most of the time is spent waiting for retention steps, so the releases run concurrently.
        with concurrent.futures.ThreadPoolExecutor() as pool:
            for release, run in [(each, pool.submit(self.use, each)) for each in releases()]:
                with self.subTest(release.name):
                    run.result()

    def use(self, release: Release) -> None:
        with Installation().unpack(release) as node:
            node.variables |= PROMPT_RETENTION
            node.start()
            if release.level == 1:  # its identities have no encryption key until they announce one
                self.assertRaisesRegex(RuntimeError, "not_private", node.send, "alice", "bob", "new")
                node.talk("id", "publish", "bob")
            node.send("alice", "bob", "new")
            self.assertEqual(node.inbox("bob", 3), ["waits", "from an app", "new"])
            self.assertEqual(node.inbox("bob", 4, "--from", 1), ["read", "waits", "from an app", "new"])
            self.assertEqual(node.send_from_app(), 2)
            self.assertEqual(node.ask("alice", "counter", "1"), "2 2")
            node.stop()
            node.verified("data")
            node.start()
            self.delete_and_prune(node, has_row_keys=release.level >= 2)
            node.signet("seal", "verify", "seal")
            self.assertEqual(node.ask("alice", "counter", "1"), "3 3")
            self.assertEqual(node.signet("member", "erase", "alice", "--data", "data").stderr, "")
            self.assertEqual(node.send_from_app(), 3)
            node.order("backup", "later", "--keys-kept-elsewhere")
            node.signet("restore", "later", "--data", "restored", "--new-keys")
            node.stop()
            node.verified("data")

    def delete_and_prune(self, node: Installation, has_row_keys: bool) -> None:
        rules = node.signet("retention", "set", "--read", "1s", "--turns", "1s", "--events", "1s", "--data", "data")
        self.assertEqual("signet compact" in rules.stderr, not has_row_keys, rules.stderr)
        self.assertIn("compacted", node.signet("compact", "--data", "data").stdout)
        node.order("clock", "accept")  # the node has been off since its release
        self.assertEqual(node.inbox("bob", 1), ["from an app"])
        wait_for("the deletion of read messages", lambda: count_marks(node.data, b"from an app") == 0)
        node.order("retention", "set", "--records", "1s")

        def is_pruned() -> bool:
            has_snapshot = node.status()["replica"]["beginning_index"] > 0
            return has_snapshot and node.read("bob", 1, "--from", 1)[0]["index"] == 0

        wait_for("pruning", is_pruned)


if __name__ == "__main__":
    unittest.main()
