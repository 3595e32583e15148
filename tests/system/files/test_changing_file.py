"""signet send --file when the file changes between its hashing and its upload."""
import random
import unittest

from tests.system.support.altering_relay import AlteringRelay
from tests.system.support.node import Node
from tests.system.support.talking import Talking

CHUNK_BYTES = 16_384


class ChangingFile(Talking):
    def setUp(self) -> None:
        self.node = self.enterContext(Node())
        self.signet = self.node.signet
        self.signet("id", "new", "alice")
        self.talk("inbox", "--as", "alice", "--wait", 0)  # announces her encryption key
        self.file = self.node.directory / "report"
        self.file.write_bytes(random.Random(1).randbytes(3 * CHUNK_BYTES - 100) + b"A")

    def send_while_it_changes(self, privacy: str) -> int:
        """Returns how many bytes the client has sent. The changed chunk is the last of three."""
        uploaded = bytearray()

        def change_before_the_first_block(data: bytes) -> None:
            uploaded.extend(data)
            if b'"put":' in uploaded:
                with open(self.file, "r+b") as file:
                    file.seek(-1, 2)
                    file.write(b"B")

        relay = self.enterContext(AlteringRelay(self.node.address, watch=change_before_the_first_block))
        words = ("send", "--as", "alice", "--to", "alice", "--file", self.file, "--privacy", privacy)
        failed = self.signet(*words, "--node", relay.url, check=False)
        self.assertNotEqual(failed.returncode, 0)
        self.assertIn("the file has changed while it was sent; send it again", failed.stderr)
        self.assertEqual(self.inbox("alice"), [])

        self.talk(*words)
        self.talk("inbox", "--as", "alice", "--save", "saved", "--limit", 1)
        self.assertEqual((self.node.directory / "saved/report").read_bytes(), self.file.read_bytes())
        return len(uploaded)

    def test_the_node_refuses_a_changed_plaintext_chunk(self) -> None:
        self.assertGreater(self.send_while_it_changes("off"), 2.5 * CHUNK_BYTES)

    def test_a_changed_private_chunk_is_not_sent(self) -> None:
        self.assertLess(self.send_while_it_changes("required"), 2.5 * CHUNK_BYTES)


if __name__ == "__main__":
    unittest.main()
