"""What the users of a cluster find after its restore, without doing more than to connect."""
import json
import os
import pathlib
import unittest

from tests.system.operation.restoring import Restoring
from tests.system.support.cpp_driver import Driver
from tests.system.support.processes import wait_for

DRIVER = pathlib.Path(os.environ["SIGNET_BUILD"], "tests/system/cpp_client_driver")
MORE_THAN_KEPT = [str(number) for number in range(300)]
REQUEST = "--type", "signet.request", "--content-type", "application/vnd.signet.request", "--privacy", "off"
APPROVALS = """
from signet_bot import Bot

bot = Bot("approvals")

@bot.on("text")
def begin(c):
    c.tell("job", c.text, "")

@bot.actor_kind("job").on("text")
async def approve(c):
    c.reply(c.callback("Decide"))
    c.reply(f"{c.key}: {await c.signal('Decide')}")

bot.run()
"""


class RestoredClients(Restoring):
    def setUp(self) -> None:
        super().setUp()
        self.open_bucket()
        self.found("a")

    def back_up(self) -> None:
        self.order("backup", self.here / "backup", "--passphrase-file", self.key)

    def restore(self) -> None:
        self.restore_all(source=self.here / "backup")
        self.go_live()

    def send_lines(self, to: str, texts: list[str]) -> None:
        self.signet("send", "--as", "alice", "--to", to, "--lines", "--node", self.node.url, input="\n".join(texts))

    def start_client(self, name: str) -> Driver:
        driver = Driver(DRIVER, self.cluster.environment(), name, "off", [self.node.url])
        self.addCleanup(driver.kill)
        return driver

    def test_a_command_resends_to_every_recipient_and_names_what_is_gone(self):
        self.send("alice", "bob", "kept")
        self.back_up()
        self.send("alice", "bob", "lost")
        self.send_lines("him", MORE_THAN_KEPT)
        self.assertEqual([each["text"] for each in self.talk("inbox", "--as", "bob", "--limit", 2)], ["kept", "lost"])
        self.restore()

        warnings = self.try_talk("inbox", "--as", "alice", "--wait", 0).stderr
        self.assertIn("the last 1 accepted message to bob; resending", warnings)
        self.assertIn("the last 300 accepted messages to him (numbers 1 to 300)", warnings)
        self.assertEqual(self.stored_inbox("bob"), ["kept", "lost"])
        self.assertEqual(self.try_talk("inbox", "--as", "alice", "--wait", 0).stderr, "")
        self.send("alice", "him", "next")
        self.send("alice", "bob", "next")
        self.assertEqual(self.stored_inbox("him"), ["next"])
        self.assertEqual([each["text"] for each in self.talk("inbox", "--as", "bob", "--limit", 1)], ["next"])

    def test_messages_to_a_person_who_has_not_returned_go_with_the_next_one(self):
        self.back_up()
        self.signet("id", "new", "latecomer")
        self.talk("id", "publish", "latecomer")
        self.send("alice", "latecomer", "lost", "--privacy", "off")
        self.restore()
        self.assertIn(
            "cannot be resent now (not_for_here)", self.try_talk("inbox", "--as", "alice", "--wait", 0).stderr
        )
        self.talk("id", "publish", "latecomer")
        self.send("alice", "latecomer", "next", "--privacy", "off")
        self.assertEqual(self.stored_inbox("latecomer"), ["lost", "next"])

    def test_a_running_cpp_client_repairs_its_lanes_when_it_sends_or_receives(self):
        sender, reader = self.start_client("sender"), self.start_client("reader")
        bob, him = self.permalink_of("bob"), self.permalink_of("him")
        self.back_up()
        sender.ask("send", bob, "from-sender")
        sender.ask("send", him, *MORE_THAN_KEPT)
        reader.ask("send", bob, "from-reader")
        self.restore()

        self.assertEqual(sender.ask("send", him, "next")[0][0], "accepted")
        self.assertEqual((self.stored_inbox("bob"), self.stored_inbox("him")), (["from-sender"], ["next"]))
        (refused,) = (" ".join(each) for each in sender.ask("flush") if each[0] == "refused")
        self.assertRegex(refused, r"gap: a restore .* \(numbers 1 to 300\)")
        self.send("alice", reader.id, "hello", "--privacy", "off")
        self.assertEqual(reader.ask("receive", 1)[0][0], "hello")
        self.assertEqual(self.stored_inbox("bob"), ["from-sender", "from-reader"])

    def test_a_callback_is_restored_with_its_answer_or_valid_again(self):
        def answer(job: str, text: str) -> None:
            self.send("alice", "approvals", json.dumps({"callback": tokens[job]}) + "\n" + json.dumps(text), *REQUEST)

        def decisions() -> list[str]:
            return [each for each in self.stored_inbox("alice") if each.startswith(("early:", "late:"))]

        (self.here / "approvals.py").write_text(APPROVALS)
        self.order("bot", "deploy", "approvals.py")
        self.order("bot", "config", "approvals", "callback_url=/approvals")
        tokens = {}
        for count, job in enumerate(("early", "late"), 1):
            self.send("alice", "approvals", job)
            self.wait_for_messages("alice", count)
            tokens[job] = self.stored_inbox("alice")[-1].rpartition("/")[2]
        answer("early", "yes")
        wait_for("the first decision", decisions)
        self.back_up()
        lanes = self.node.home / "identities/alice/lanes"
        kept = {each: each.read_bytes() for each in lanes.iterdir()}
        answer("late", "yes")
        wait_for("the second decision", lambda: len(decisions()) == 2)
        for file, content in kept.items():  # The answer must not come back from its sender.
            file.write_bytes(content)
        self.restore()

        answer("early", "no")
        answer("late", "no")
        wait_for("the repeated decision", lambda: len(decisions()) > 1)
        self.assertEqual(decisions(), ["early: yes", "late: no"])

    def test_a_turn_that_runs_again_creates_the_same_callback(self):
        (self.here / "approvals.py").write_text(APPROVALS)
        self.order("bot", "deploy", "approvals.py")
        self.order("bot", "config", "approvals", "callback_url=/approvals")
        self.back_up()
        self.send("alice", "approvals", "job")
        self.wait_for_messages("alice", 1)
        (url,) = self.stored_inbox("alice")
        self.restore()

        self.send("alice", "approvals", "another job")
        self.wait_for_messages("alice", 2)
        self.assertEqual(self.stored_inbox("alice").count(url), 1)
        self.send("alice", "approvals", json.dumps({"callback": url.rpartition("/")[2]}) + '\n"yes"', *REQUEST)
        wait_for("the decision", lambda: "job: yes" in self.stored_inbox("alice"))


if __name__ == "__main__":
    unittest.main()
