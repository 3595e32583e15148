"""Bots that throw, hang, leak, crash, flood, print and fork: each costs itself its process and its user a dead letter, and
nobody else anything. What was set aside is handled after a better version is deployed."""
import os
import sys
import unittest

from tests.system.bots.cluster_bots import bot, deploy
from tests.system.client.signet_client.client import ROLES, Client
from tests.system.client.signet_client.envelope import STORED, Batch, Identity
from tests.system.support.cluster import Cluster, wait_for


class Person:
    def __init__(self, test, member, to):
        self.client = Client(member.address, Identity(), node_key=bytes.fromhex(member.node_key))
        self.client.login()
        self.client.subscribe(ROLES)
        test.addCleanup(self.client.close)
        self.lane = self.client.lane(to)

    @property
    def hex(self):
        return self.client.identity.permalink.hex()

    def says(self, *texts):
        receipt, _ = self.client.send(Batch(self.client.key, [self.lane.next(text.encode()) for text in texts]))
        assert [o["code"] in STORED for o in receipt["outcomes"]] == [True] * len(texts), receipt

    def hears(self, count=1):
        return [m["content"].decode() for m in self.client.messages(count, timeout=60)]


class Hostile(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = Cluster("abc", settings={"node": {"echo_bot": True}})
        cls.cluster.__enter__()
        cls.addClassCleanup(cls.cluster.__exit__, None, None, None)
        cls.node = cls.cluster.leader()
        cls.bad = bytes.fromhex(deploy(cls.cluster, cls.node, os.environ["SIGNET_MENACE"])["identity"])

    def person(self, to=None):
        return Person(self, self.node, to or self.bad)

    def letters(self):
        return {each["user"]: each for each in self.node.dead_letters("menace")}

    def test_poison_is_set_aside_while_others_go_on_and_is_handled_by_a_mended_version(self):
        victims = {harm: self.person() for harm in ("throw", "hang", "leak", "segfault", "flood", "print")}
        for harm, victim in victims.items():
            victim.says("before", harm, "after")
            self.assertEqual(victim.hears(), ["before"])
        good = self.person()
        for i in range(20):
            good.says(str(i))
            self.assertEqual(good.hears(), [str(i)])
        wait_for("all dead letters", lambda: len(self.letters()) == len(victims), 240)
        letters = self.letters()
        said = {harm: letters[victim.hex]["error"] for harm, victim in victims.items()}
        print(said, file=sys.stderr)
        attempts = {harm: letters[victim.hex]["attempts"] for harm, victim in victims.items()}
        self.assertEqual(attempts, {**dict.fromkeys(victims, 3), "flood": 1})  # an exceeded limit is not retried
        self.assertIn("it always throws", said["throw"])
        self.assertIn("500 ms", said["hang"])
        self.assertRegex(said["leak"], "bad_alloc|500 ms")  # whichever comes first
        self.assertIn("Segmentation fault", said["segfault"])
        self.assertIn("256", said["flood"])
        for victim in victims.values():
            self.assertFalse(victim.client.messages())

        deploy(self.cluster, self.node, os.environ["SIGNET_MENDED"])
        for harm, victim in victims.items():
            bot(self.cluster, self.node, "retry", "menace", letters[victim.hex]["letter"])
            self.assertEqual(victim.hears(2), [f"mended {harm}", "mended after"])
        self.assertEqual(self.letters(), {})
        self.assertEqual(bot(self.cluster, self.node, "rollback", "menace")["release"],
                         min(each["release"] for each in bot(self.cluster, self.node, "releases", "menace")))

    def test_who_throws_sometimes_is_answered_all_the_same(self):
        person = self.person()
        person.says("sometimes")

        def ended():
            person.client.drain(0.1)
            return person.client.messages() or person.hex in self.letters()
        answer = wait_for("an answer or a dead letter", ended, 60)
        if answer is not True:
            self.assertEqual(answer[0]["content"], b"sometimes")

    def test_the_sandbox_allows_no_processes_files_network_or_signals(self):
        person = self.person()
        person.says("fork", "files", "network", "kill")
        answers = person.hears(17)
        denied = "Operation not permitted"
        self.assertEqual(answers[:10], [f"fork: {denied}"] * 10)
        self.assertEqual(answers[11], "read: Permission denied, write: Permission denied")
        self.assertEqual(answers[13], f"socket: {denied}")
        self.assertEqual(answers[15], f"kill: {denied}")

    def test_the_bots_beside_it_do_not_notice(self):
        echo = next(each for each in bot(self.cluster, self.node, "list") if each["name"] == "echo")
        person, victim = self.person(bytes.fromhex(echo["bot"])), self.person()
        victim.says("hang")
        for i in range(20):
            person.says(str(i))
            self.assertEqual(person.hears(), [str(i)])


if __name__ == "__main__":
    unittest.main()
