"""The identity home and the messenger's store of each release keep their keys, their history and what they have not sent."""
import unittest

from tests.system.released.installation import Installation, Release, releases
from tests.system.released.write_node import PUSH_VARIABLES

CONTACTS = "me.contacts.map((each) => each.name)"
HISTORY = f"""
    const texts = async () => (await me.historyPage(given[0])).map((each) => each.text)
    while ((await texts()).length < 2) await new Promise((resolve) => setTimeout(resolve, 20))
    await me.send(given[0], 'later')
    return [me.permalink, {CONTACTS}, await texts()]
"""


class ReleasedClients(unittest.TestCase):
    def test_the_clients_continue(self) -> None:
        for release in releases(from_level=2):
            with self.subTest(release.name), Installation().unpack(release) as node:
                node.variables |= PUSH_VARIABLES
                node.start()
                if release.level >= 4:  # browsers accept pushes only under the key with which they have subscribed
                    self.assertEqual(node.run_app({"store": "app"}, "return me.pushKey()"), release.record["push_key"])
                self.check_private_messages(node)
                self.check_outbox(node)
                self.assertIn("banned", self.refusal_of(node, "banned"))
                self.assertIn("banned", self.refusal_of(node, "erased"))
                if release.level >= 3:
                    self.check_account_snapshot(node, release)
                self.check_messenger(node, release)

    def refusal_of(self, node: Installation, author: str) -> str:
        with self.assertRaises(RuntimeError) as refused:
            node.send(author, "dave", "refused")
        return str(refused.exception).partition("\n")[2]

    def check_private_messages(self, node: Installation) -> None:
        (node.directory / "saved").mkdir()
        text, *deleted, file = node.read("dave", 4, "--save", "saved")
        self.assertEqual([each["gone"] for each in deleted], [True, True])
        self.assertEqual((text["text"], text["private"], file["private"]), ("private", True, True))
        self.assertEqual((node.directory / "saved/file").read_bytes(), (node.directory / "file").read_bytes())

    def check_outbox(self, node: Installation) -> None:
        node.send("carol", "erin", "--privacy", "off", "new")
        self.assertEqual(node.inbox("erin", 5), ["archived", "accepted", "kept in the history", "queued", "new"])

    def check_account_snapshot(self, node: Installation, release: Release) -> None:
        """The first device is offline, so a recovered one can get the contacts only from the snapshot."""
        recovery = {"store": "recovered", "messenger": True, "recoveryKey": release.record["messenger"]["recovery_key"]}
        self.assertEqual(node.run_app(recovery, f"return {CONTACTS}"), ["Erin"])

    def check_messenger(self, node: Installation, release: Release) -> None:
        options = {"store": "messenger", "messenger": True, "pagedHistory": True}
        permalink, contacts, history = node.run_app(options, HISTORY, node.permalink("erin"))
        self.assertEqual((permalink, contacts), (release.record["messenger"]["permalink"], ["Erin"]))
        self.assertEqual(history, ["kept in the history", "for the messenger", "later"])
        self.assertEqual(node.next_message("erin"), "later")


if __name__ == "__main__":
    unittest.main()
