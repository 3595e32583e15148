"""Turns on three real nodes: they are spread, and they move when a node is paused, killed, stopped or unsuitable."""
import os
import signal
import unittest
from typing import Any

from tests.system.support.cluster import Member, wait_for
from tests.system.support.operating import Operating
from tests.system.support.processes import poll
from tests.system.support.talking import lines

CELLS = 24
SECRET = "a secret that no log may show"
PROGRAM = f"""
import sys, time
import signet_bot
bot = signet_bot.Bot("mill")

@bot.on("text")
def order(c):
    what, _, key = c.text.partition(" ")
    for each in [key] if key else map(str, range({CELLS})):
        c.tell("cell", each, what + " " + each)

@bot.actor_kind("cell").on("text")
def work(c):
    if c.text.startswith("slow"):
        print("begins", c.text, c.config("token"), file=sys.stderr, flush=True)
        time.sleep(1)
    count = int(c.state or 0) + 1
    c.state = str(count).ljust(65_000)  # so that requests and results take more than one frame
    c.table("copies").put("last", c.state)
    c.reply(f"{{c.text}} {{count}}")

bot.run()
"""
ENDS_WHILE_LOADING = """
import sys, time
if "--describe" not in sys.argv:
    end = time.monotonic() + 1
    while time.monotonic() < end:
        pass
    sys.exit(7)
"""


class Placement(Operating):
    def setUp(self) -> None:
        self.found("abc")
        self.node = self.cluster.leader()
        (self.here / "mill.py").write_text(PROGRAM)
        self.order("bot", "deploy", self.here / "mill.py")
        (self.here / "token").write_text(SECRET)
        self.order("bot", "config", "mill", "--secret", f"token=@{self.here}/token")
        self.handled = [0] * CELLS
        self.expected: list[str] = []

    def executors(self, node: Member) -> dict[str, Any]:
        """Any node answers for the whole cluster."""
        here = node.bot_stats("mill").get("here", {})
        return {each["node"]: each for each in here.get("cluster", {}).get("nodes", ())}

    def wait_for_hosts(self, *nodes: Member) -> None:
        def ready(at: Member) -> set[str]:
            return {name for name, each in self.executors(at).items() if each["host"] == "ready"}

        names = {each.name for each in nodes}
        wait_for(f"hosts on {names}", lambda: all(ready(each) == names for each in nodes))

    def expect(self, what: str, key: int) -> None:
        self.handled[key] += 1
        self.expected.append(f"{what} {key} {self.handled[key]}")

    def check_replies(self) -> None:
        self.wait_for_messages("alice", len(self.expected))
        self.assertCountEqual(self.inbox("alice"), self.expected)
        self.assertEqual(self.node.bot_stats("mill")["failures"], 0)

    def work_everywhere(self) -> None:
        self.send("alice", "mill", "quick")
        for key in range(CELLS):
            self.expect("quick", key)
        self.check_replies()

    def beginnings(self, node: Member) -> list[tuple[str, str]]:
        return [(each["node"], each["line"]) for each in node.bot_log("mill") if each["line"].startswith("begins")]

    def begin_slow_turn(self, node: Member) -> None:
        def find_actors() -> list[str]:
            actors = lines(self.signet("actor", "list", "mill", "--data", node.data, "--json"))
            return [each["actor"] for each in actors if each.get("node") == node.name]

        key = int(wait_for(f"an actor on {node.name}", find_actors)[0].partition("/")[2])
        before = len(self.beginnings(self.node))
        self.send("alice", "mill", f"slow {key}")
        self.expect("slow", key)
        begun = wait_for("the slow turn", lambda: self.beginnings(self.node)[before:])
        self.assertEqual(begun[0], (node.name, f"begins slow {key} (secret)"))

    def new_line_reaches(self, *nodes: Member) -> bool:
        """Runs a turn that prints a line. Returns whether that line appears once on each of the nodes."""
        label = f"slow-{len(self.expected)}"
        self.send("alice", "mill", f"{label} 0")
        self.expect(label, 0)
        self.check_replies()

        def logs_agree() -> bool:
            logs = [[each for each in self.beginnings(node) if f" {label} " in each[1]] for node in nodes]
            return all(len(log) == 1 and log == logs[0] for log in logs)

        return bool(poll(logs_agree, 10))

    def runs_during_stop(self, stops_leader: bool) -> int:
        """Stops a node while it executes a turn, and starts it again. Returns how often that turn has begun."""
        self.wait_for_hosts(*self.cluster.members)
        self.node, stopped = self.cluster.followers()
        stopped = self.cluster.leader() if stops_leader else stopped
        before = len(self.beginnings(self.node))
        self.begin_slow_turn(stopped)
        self.assertEqual(stopped.stop(), 0)
        self.check_replies()
        self.wait_for_hosts(*self.cluster.running())
        runs = len(self.beginnings(self.node)) - before
        self.serving(stopped)
        return runs

    def test_turns_are_spread_and_move(self) -> None:
        everybody = self.cluster.members
        self.wait_for_hosts(*everybody)
        self.work_everywhere()
        follower, other = self.cluster.followers()
        wait_for("runs on every node", lambda: all(each["runs"] > 0 for each in self.executors(follower).values()))

        self.begin_slow_turn(follower)
        os.kill(follower.process.pid, signal.SIGSTOP)
        try:
            self.check_replies()
        finally:
            os.kill(follower.process.pid, signal.SIGCONT)
        self.wait_for_hosts(*everybody)
        self.work_everywhere()

        self.node = self.cluster.leader()
        follower, other = self.cluster.followers()
        self.begin_slow_turn(follower)
        follower.kill()
        self.check_replies()
        # Lines that a leader has not forwarded when it loses its term stay on that node, so this gets three attempts.
        self.assertTrue(any(self.new_line_reaches(self.node, other) for _ in range(3)), "the logs differ")

        follower.start(BOT_MILL__SERVICE="another one")
        wait_for("the reason", lambda: "BOT_ variables" in self.executors(other)[follower.name]["reason"])
        self.work_everywhere()
        follower.stop()
        self.serving(follower)

        # On an overloaded machine, an election or a timeout can also repeat a turn, so a stop gets three attempts.
        for stops_leader in (False, True):
            self.assertTrue(any(self.runs_during_stop(stops_leader) == 1 for _ in range(3)), "the turn has run twice")

    def test_a_slow_start_counts_against_no_turn_on_any_node(self) -> None:
        slow = 'Bot("mill", turn_timeout_ms=2_000)\nif "--describe" not in sys.argv: time.sleep(6)'
        (self.here / "mill.py").write_text(PROGRAM.replace('Bot("mill")', slow))
        self.order("bot", "deploy", self.here / "mill.py")
        self.work_everywhere()

    def test_a_follower_refuses_a_release_that_does_not_load(self) -> None:
        leader, self.node = self.node, next(each for each in self.cluster.members if each is not self.node)
        self.wait_for_hosts(*self.cluster.members)
        working = self.order("bot", "stats", "mill")[0]["release"]
        (self.here / "mill.py").write_text(ENDS_WHILE_LOADING + PROGRAM)
        failed = self.try_order("bot", "deploy", self.here / "mill.py")
        self.assertEqual(failed.returncode, 1)
        self.assertRegex(failed.stderr, f"does not load on node {self.node.name}: .*exit code 7")
        self.assertEqual(self.order("bot", "stats", "mill")[0]["release"], working)
        (self.here / "mill.py").write_text(PROGRAM + "# the next release")
        self.order("bot", "deploy", self.here / "mill.py")
        (done,) = self.order("bot", "rollback", "mill")
        self.assertEqual((done["release"], done["checked"], done["trouble"]), (working, True, ""))
        self.node = leader
        self.work_everywhere()


if __name__ == "__main__":
    unittest.main()
