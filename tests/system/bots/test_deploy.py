"""Bots on a cluster of three: deployed, upgraded and rolled back while people talk with them, looked into, paused, replayed."""
import os
import subprocess
import unittest

from tests.system.bots.cluster_bots import BOTS, bot, deploy, kill_processes, wait_for_work
from tests.system.bots.people import Counting
from tests.system.support.cluster import Cluster, wait_for
from tests.system.support.scale import scaled

PAUSE_MS = scaled(small=100, full=20)  # between the batches of one person


class Deploy(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = Cluster("abc")
        cls.cluster.__enter__()
        cls.addClassCleanup(cls.cluster.__exit__, None, None, None)

    def alive(self):
        return [(each.address, bytes.fromhex(each.node_key)) for each in self.cluster.members if each.running()]

    def people(self, count, who):
        return [Counting(self.alive, who, seed, PAUSE_MS / 1000) for seed in range(count)]

    def wait_for_answers(self, people, more):
        before = [len(each.answers) for each in people]
        def heard():
            for each in people:
                if each.failure:
                    raise each.failure
            return all(len(each.answers) >= had + more for each, had in zip(people, before))
        wait_for("answers", heard, 60)

    def test_nothing_is_lost_or_doubled_while_versions_and_nodes_change(self):
        a, b, c = self.cluster.members
        first = deploy(self.cluster, a, BOTS / "bot_counter")
        before = bot(self.cluster, a, "stats", "counter")["turns"]
        people = self.people(3, bytes.fromhex(first["identity"]))
        self.wait_for_answers(people, 5)

        owner = self.signer()
        self.assertIn("signet bot hand-over counter", self.refused(b, "deploy", BOTS / "bot_counter", "--as", owner))
        bot(self.cluster, c, "hand-over", "counter", "--to", owner)
        again = deploy(self.cluster, b, BOTS / "bot_counter", "--as", owner)  # the same program, a new release
        self.assertEqual((again["identity"], again["program"]), (first["identity"], first["program"]))
        self.wait_for_answers(people, 5)
        self.assertIn("--as OWNER", self.refused(c, "rollback", "counter"))
        self.assertEqual(bot(self.cluster, c, "rollback", "counter", "--as", owner)["release"], first["release"])
        self.wait_for_answers(people, 5)

        self.assertGreater(kill_processes(wait_for_work(self.cluster, "counter")), 0)
        self.wait_for_answers(people, 5)
        leader = self.cluster.leader()
        leader.kill()
        self.wait_for_answers(people, 5)
        leader.start()
        wait_for("the restarted node", leader.status)

        bot(self.cluster, b, "pause", "counter")
        shown = bot(self.cluster, b, "stats", "counter")
        self.assertTrue(shown["paused"])
        bot(self.cluster, b, "resume", "counter")
        total = sum(each.finish() for each in people)
        self.cluster.wait_until_all_follow()
        shown = bot(self.cluster, a, "stats", "counter")
        self.assertEqual((shown["turns"] - before, shown["dead_letters"], shown["paused"]), (total, 0, False))

        user = people[0].identity.permalink.hex()
        for member in (a, b, c):  # whichever is asked
            known = bot(self.cluster, member, "state", "counter", "--user", user)
            self.assertEqual((known["turn"], known["state_type"]), (len(people[0].answers), "Numbers"))
            self.assertEqual(known["state"], {"count": str(len(people[0].answers)), "sum": str(people[0].sum)})
        replayed = self.cluster.signet("replay", "--bot", "counter", "--user", user, "--data", a.data, timeout=120)
        self.assertEqual(replayed.stdout.splitlines()[-1], f"{len(people[0].answers)} turns, 0 differ")

    def test_a_replay_names_what_a_handler_asked_besides_its_context(self):
        member = self.cluster.members[0]
        deploy(self.cluster, member, os.environ["SIGNET_CARELESS"])
        self.cluster.signet("id", "new", "zoe")
        said = ("clock", "random", "order", "memory", "good")
        for text in said:
            self.cluster.signet("send", "--as", "zoe", "--to", "careless", text, "--node", member.url)
        wait_for("all answers", lambda: member.bot_stats("careless")["turns"] == len(said), 20)
        done = self.cluster.signet("replay", "--bot", "careless", "--user", "zoe", "--data", member.data, check=False)
        self.assertEqual(done.returncode, 1, done.stderr)
        turns = done.stdout.split("turn ")[1:]
        self.assertIn("the system clock: use c.now()", turns[0])
        self.assertIn("std::random_device: use c.random()", turns[1])
        self.assertIn("differs", turns[2])
        self.assertIn("order of addresses", turns[2])
        self.assertIn('the state was "{"seen":"1', turns[3])
        self.assertIn("same", turns[4])
        self.assertIn("5 turns, 4 differ", done.stdout)

    def signer(self):
        self.cluster.signet("id", "new", "operator")
        self.cluster.signet("id", "publish", "operator", "--node", self.cluster.members[0].url)
        return "operator"

    def refused(self, member, *command):
        done = self.cluster.signet("bot", *command, "--data", member.data, check=False)
        self.assertNotEqual(done.returncode, 0)
        return done.stderr

    def test_what_cannot_be_deployed_is_refused_with_a_sentence(self):
        member = self.cluster.members[0]
        script = self.cluster.directory / "nothing"
        script.write_text("#!/bin/sh\necho hello\n")
        script.chmod(0o755)
        for file, sentence in ((script, "it is not a valid bot program"), ("/nowhere/bot", "/nowhere/bot"),
                               (self.cluster.conf, "cannot be executed")):
            refused = self.cluster.signet("bot", "deploy", file, "--data", member.data, check=False)
            self.assertEqual(refused.returncode, 1 if file == "/nowhere/bot" else 73)
            self.assertIn(sentence, refused.stderr)

    def test_bot_run_grants_no_network_on_a_node_with_a_configuration_file(self):
        script = self.cluster.directory / "online.py"
        script.write_text('import signet_bot\nsignet_bot.Bot("online", network=True).run()\n')
        command = [os.environ["SIGNET_BINARY"], "bot", "run", script, "--data", self.cluster.members[0].data]
        with subprocess.Popen(command, env=self.cluster.environment(), stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True) as run:
            first_line = run.stdout.readline()
            run.terminate()
        self.assertIn("signet bot deploy --allow-network", first_line)

    def test_a_bot_in_python_runs_as_well(self):
        said = deploy(self.cluster, self.cluster.members[0], BOTS / "bot_python")
        people = self.people(1, bytes.fromhex(said["identity"]))
        self.wait_for_answers(people, 3)
        people[0].finish()


if __name__ == "__main__":
    unittest.main()
