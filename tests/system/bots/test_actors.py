"""Keyed actors on real nodes, in C++ and Python, and what operators see of them."""
import subprocess
import unittest

from tests.system.bots.juggling import COULD_NOT, PROGRAMS, Juggling
from tests.system.support.cluster import Cluster, wait_for
from tests.system.support.node import PROMPT_RETENTION, binary

DEADLOCK = '{"sentence":"This call would deadlock: box/b calls box/a calls box/b"}'


class ThreeNodes(Juggling):
    def test_rows_outlive_their_turns_and_reach_a_new_disk_and_go_with_their_person(self):
        cluster = self.enterContext(Cluster("abc", variables=PROMPT_RETENTION))
        self.signet, (self.node, other) = cluster.signet, cluster.followers()
        self.deploy_both()
        stays, goes = self.person(), self.person("pyjuggler")
        stays("tell a put 1 old", "tell a put 1 kept", "call py:a call cpp:b add 2")
        self.assertEqual(goes("tell cpp:a put 2 private", "call cpp:a list 9"), ["1=kept 2=private ."])
        self.order("retention", "set", "--records", "1s", "--turns", "1s", "--read", "1s")
        stays("call b put 1 x")
        self.wait_for_pruning()
        self.order("member", "erase", goes.who)
        other.stop()
        self.signet("recover", "--config", cluster.conf, "--name", other.name)
        other.start()
        self.assertEqual(stays("call a list 9", "call b add 1", answers=2), ["1=kept .", "3"])
        self.order("retention", "set", "--records", "forever", "--turns", "forever", "--read", "forever")
        cluster.wait_until_all_follow(60)
        self.node = other
        self.assertIn('row 1  {"text":"kept"}', self.shown("actor", "state", "juggler", "box/a", "--table", "notes"))
        for each in cluster.members:
            each.stop()
            each.verify()


class OneNode(Juggling):
    def setUp(self):
        self.start_with_both()

    def test_both_languages_do_the_same_and_replay(self):
        for bot in PROGRAMS:
            says = self.person(bot)
            self.assertEqual(
                says(
                    "tell a put x 1",
                    "tell a put y 2",
                    "tell a erase x",
                    "call a list 5",
                    "call a call b add 3",
                    "call a call b refuse no",
                    "call a call b call a add 1",
                    "call c fail bug",
                    answers=4,
                ),
                ["y=2 .", "3", '{"sentence":"no"}', DEADLOCK],
            )
            (letter,) = wait_for("the letter of the callee", lambda: self.node.dead_letters(bot))
            self.order("bot", "drop", bot, letter["letter"])
            self.assertEqual(says("call c add 1", answers=2), [COULD_NOT, "1"])
            self.assertIn("box/b calls box/a calls box/b", self.shown("bot", "tail", bot))
            self.assertIn("10 turns, 0 differ", self.shown("replay", "--bot", bot, "--actor", "box/a"))
            self.assertIn("15 turns, 0 differ", self.shown("replay", "--bot", bot, "--user", says.who))
        changed = self.node.directory / "changed.py"
        changed.write_text(PROGRAMS[bot].read_text().replace("{key}=", "{key}:"), "utf-8-sig", newline="\r\n")
        self.assertIn(
            "the change is in its code", self.shown("replay", "--bot", bot, "--actor", "box/a", "--program", changed)
        )

    def test_an_actor_is_listed_shown_stopped_and_resumed(self):
        says = self.person()
        says("spawn 7 1", "tell a,b fill 0 30", "call a,b add 4")
        self.assertEqual(
            {each["actor"] for each in self.order("actor", "list", "juggler", "box")}, {"box/#7", r"box/a\,b"}
        )
        self.assertEqual(self.order("actor", "state", "juggler", "box/#7")[0]["state"]["sum"], "1")
        rows = self.order("actor", "state", "juggler", r"box/a\,b", "--table", "notes", "--after", "#27")[0]["rows"]
        self.assertEqual([each["key"] for each in rows], ["#28", "#29"])
        self.assertIn("no message has been sent to actor box/z", self.shown("actor", "stop", "juggler", "box/z"))
        self.assertIn("signet bot state juggler --user ada", self.shown("actor", "state", "juggler", "user/ada"))
        self.order("actor", "stop", "juggler", r"box/a\,b")
        self.assertIn("no answer in time", says("hurry a,b add 100", "call a,b add 1")[0])
        self.order("actor", "resume", "juggler", r"box/a\,b")
        self.assertEqual(says(), ["5"])

    def test_failures_and_loops_are_told_and_all_letters_are_dealt_with_at_once(self):
        says = self.person("pyjuggler")
        self.assertEqual(says(*(f'tell {n} fail bu"g' for n in range(110)), "fail bug"), ["sorry"])
        wait_for("the letters", lambda: self.node.bot_stats("pyjuggler")["dead_letters"] == 111)
        self.assertRegex(
            self.shown("bot", "tail", "pyjuggler"),
            r"(?s)attempt 2 failed, now a dead letter: bu.g.*juggler.py:\d+ in obey",
        )
        self.assertIn("bot_turn_failed bot=pyjuggler actor=", self.node.words())
        self.assertIn("stopped by dead letter", self.shown("actor", "tail", "pyjuggler", "box/3"))
        self.order("bot", "config", "pyjuggler", "mended=yes")
        self.assertEqual(self.order("bot", "retry", "pyjuggler", "--all"), [{"letters": 111}])
        wait_for("no letters", lambda: self.node.bot_stats("pyjuggler")["dead_letters"] == 0)
        says = self.person()
        says("fail bug", "loop")
        self.assertEqual(self.order("bot", "drop", "juggler", "--all"), [{"letters": 1}])
        notice = "juggler is continuously replying to itself"
        wait_for(
            "a notice", lambda: notice in str(self.node.status()["problems"]) and notice in self.shown("status"), 120
        )

    def test_what_is_wrong_with_a_deployment_is_said(self):
        here = self.node.directory
        (here / "broken.py").write_text("import nosuchmodule\n")
        with open(here / "errors", "w") as errors:
            subprocess.run([binary(), "bot", "deploy", here / "broken.py", "--data", self.node.data], stderr=errors)
        self.assertIn("No module named 'nosuchmodule'", (here / "errors").read_text())
        (here / "other").write_bytes(PROGRAMS["juggler"].read_bytes().replace(b"padding\0", b"picture\0"))
        (here / "other").chmod(0o755)
        self.assertIn(
            "field @1 was Box.padding (Data) and is now Box.picture (Data)", self.shown("bot", "deploy", here / "other")
        )
        self.assertIn("is deployed", self.shown("bot", "deploy", here / "other", "--changed-fields"))

    def test_a_trial_leaves_the_name_alone_and_inboxes_show_lines_and_refusals(self):
        with subprocess.Popen(
            [binary(), "bot", "run", PROGRAMS["juggler"], "--data", self.node.directory / "trial", "--mqtt", "0"],
            env=self.node.environment(),
            stdout=subprocess.PIPE,
            stderr=subprocess.DEVNULL,
            text=True,
        ) as trial:
            hint = next(line for line in trial.stdout if "signet bot tail" in line)
            trial.terminate()
        self.assertIn("--to juggler-2 ", hint)
        self.signet("id", "new", "alice")
        self.send("alice", "juggler", "refuse one\r\ntwo")
        self.assertIn(
            "refused: one\n   | two\n",
            self.signet("inbox", "--as", "alice", "--follow", "--limit", 1, "--node", self.node.url).stdout,
        )


if __name__ == "__main__":
    unittest.main()
