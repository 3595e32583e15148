"""Bots that run within a node, loaded from modules: they answer, and what is no module of theirs is refused with the next step."""
import ctypes.util
import json
import os
import pathlib
import shutil
import unittest

from tests.system.support.cluster import wait_for
from tests.system.support.node import Node

COUNTER = pathlib.Path(os.environ["SIGNET_BOTS"]) / "counter/bot_counter.so"


def wait_for_bot(node, name):
    """A node is ready before it has published its trusted bots."""
    runners = lambda: (each.get("here") or {} for each in node.status()["bots"] if each["name"] == name)
    wait_for(name, lambda: any(each.get("phase") == "working" for each in runners()))


class Trusted(unittest.TestCase):
    def test_a_module_answers_signed_messages_and_shows_what_it_remembers(self):
        with Node({"node.trusted_bots": COUNTER}) as node:
            wait_for_bot(node, "counter")
            node.signet("id", "new", "zoe")
            for number in (4, -9):
                node.signet("send", "--as", "zoe", "--to", node.ready["bots"]["counter"], "--node", node.url, "--", number)
            inbox = lambda: node.signet("inbox", "--as", "zoe", "--node", node.url).stdout
            wait_for("both answers", lambda: "2 -5" in inbox())
            state = ("bot", "state", "counter", "--user", "zoe", "--data", node.data)
            self.assertEqual(json.loads(node.signet(*state, "--json").stdout)["state"], {"count": "2", "sum": "-5"})
            self.assertIn('state Numbers {"count":"2","sum":"-5"}', node.signet(*state).stdout)

    def test_a_module_takes_steps_and_sees_the_clock_of_the_turn(self):
        with Node({"node.trusted_bots": os.environ["SIGNET_JUGGLER_MODULE"]}) as node:
            wait_for_bot(node, "juggler")
            node.signet("id", "new", "zoe")
            node.signet("send", "--as", "zoe", "--to", node.ready["bots"]["juggler"], "--node", node.url, "steps abc step-")
            wait_for("the last step", lambda: "step-c" in node.signet("inbox", "--as", "zoe", "--node", node.url).stdout)
            node.signet("send", "--as", "zoe", "--to", node.ready["bots"]["juggler"], "--node", node.url, "clock")
            wait_for("the time", lambda: "time of the turn" in node.signet("inbox", "--as", "zoe", "--node", node.url).stdout)

    def refusal(self, module):
        node = Node({"node.trusted_bots": module})
        self.addCleanup(shutil.rmtree, node.directory)
        done = node.signet(*node.command()[1:], check=False)
        self.assertEqual(done.returncode, 73, done.stderr)
        return done.stderr

    def test_what_is_no_module_of_this_version_is_refused_with_the_next_step(self):
        for module, why in (("missing.so", "No such file"), (__file__, "cannot be loaded"),
                            (ctypes.util.find_library("c"), "cannot be loaded"),  # here, not among the libraries of the system
                            (os.environ["SIGNET_OLD_MODULE"], "is a bot for another version of Signet"),
                            (self.library(), "contains no bot"), (f"{COUNTER},{COUNTER}", "like another bot of this node")):
            with self.subTest(module):
                said = self.refusal(module)
                self.assertIn("node.trusted_bots: ", said)
                self.assertIn(why, said)
                self.assertRegex(said, "build it with signet_add_bot|remove one of them")

    @staticmethod
    def library():
        """One that this process has loaded, and no bot."""
        loaded = pathlib.Path("/proc/self/maps").read_text().splitlines()
        return next(line.split()[-1] for line in loaded if "/libc.so" in line)


if __name__ == "__main__":
    unittest.main()
