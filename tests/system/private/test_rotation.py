"""What `signet id rotate` does to the private messages that its identity receives."""
import concurrent.futures
import shutil
import threading
import unittest
from collections.abc import Callable

from tests.system.support.altering_relay import AlteringRelay
from tests.system.support.node import Node, javascript
from tests.system.support.talking import Talking

APP = """
const [url, store, to, text, asFile] = given
const me = await Signet.open({ url, store })
await me.send(to, asFile ? new Blob([text]) : text)
await me.close()
"""


class Rotation(Talking):
    def setUp(self) -> None:
        self.node = self.enterContext(Node())
        self.signet = self.node.signet
        self.meet()
        self.bob = self.talk("id", "show", "bob")[0]["permalink"]

    def send_during_rotation(self, send: Callable[[str], object]) -> None:
        """Holds Bob's announcement back until the sender, who gets a URL, has seen the rotation and asks again."""
        is_held, is_released, has_seen_rotation = threading.Event(), threading.Event(), threading.Event()

        def hold_announcement(data: bytes) -> None:
            if b'"publish"' in data:
                is_held.set()
                is_released.wait()

        def release_at_next_request(data: bytes) -> None:
            if b'"people"' in data and has_seen_rotation.is_set():
                is_released.set()
                rotation.result()
            if f'"people":["{self.bob}'.encode() in data:
                has_seen_rotation.set()

        with (
            AlteringRelay(self.node.address, watch=hold_announcement) as for_bob,
            AlteringRelay(self.node.address, watch=release_at_next_request) as for_sender,
            concurrent.futures.ThreadPoolExecutor() as pool,
        ):
            rotation = pool.submit(self.signet, "id", "rotate", "bob", "--node", for_bob.url)
            try:
                self.assertTrue(is_held.wait(60))
                send(for_sender.url)
            finally:
                is_released.set()

    def read(self, *words: object) -> list[str]:
        """The text of each message, or the reason why it is unreadable."""
        messages = self.talk("inbox", "--as", "bob", "--from", 1, *words)
        self.assertTrue(all(each["private"] for each in messages))
        return [each.get("unreadable") or each.get("text", each["type"]) for each in messages]

    def test_a_copy_of_the_earlier_keys_opens_no_later_message(self) -> None:
        self.send("alice", "bob", "earlier")
        leaked = shutil.copytree(self.node.home / "identities/bob/reading", self.node.directory / "leaked")
        self.talk("id", "rotate", "bob")
        self.send("alice", "bob", "later")
        self.assertEqual(self.read(), ["earlier", "later"])
        shutil.rmtree(self.node.home / "identities/bob/reading")
        shutil.copytree(leaked, self.node.home / "identities/bob/reading")
        self.assertEqual(self.read(), ["earlier", "not_for_this_device"])

    def test_the_command_waits_for_the_announcement(self) -> None:
        for author, privacy in ("alice", "preferred"), ("him", "required"):
            words = ("send", "--as", author, "--to", "bob", "--privacy", privacy, privacy)
            self.send_during_rotation(lambda url, words=words: self.signet(*words, "--node", url))
        self.assertEqual(self.read(), ["preferred", "required"])

    def test_an_app_waits_for_the_announcement(self) -> None:
        store = self.node.directory / "store"
        javascript(APP, self.node.url, store, self.bob, "earlier")
        self.send_during_rotation(lambda url: javascript(APP, url, store, self.bob, "text"))
        self.send_during_rotation(lambda url: javascript(APP, url, store, self.bob, "file", "as a file"))
        self.assertEqual(self.read(), ["earlier", "text", "signet.file"])

    def test_a_recipient_who_announces_no_key_is_waited_for_only_once(self) -> None:
        self.signet("id", "new", "carol")
        self.talk("id", "publish", "carol", "--privacy", "off")
        self.talk("id", "rotate", "carol")
        carol = self.talk("id", "show", "carol")[0]["permalink"]
        requests: list[bytes] = []
        with AlteringRelay(self.node.address, watch=requests.append) as relay:
            for _ in range(2):
                requests.clear()
                words = ("send", "--as", "alice", "--to", "carol", "--privacy", "required", "text")
                self.assertIn("does not read private", self.signet(*words, "--node", relay.url, check=False).stderr)
        self.assertEqual(sum(f'"people":["{carol}'.encode() in each for each in requests), 1)


if __name__ == "__main__":
    unittest.main()
