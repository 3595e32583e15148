"""A node whose machine's clock jumps: libfaketime plays the clock to the node alone."""
import json
import time
import unittest

from tests.system.client.signet_client.client import Client, LoginRefused
from tests.system.client.signet_client.envelope import Identity
from tests.system.support.cluster import wait_for
from tests.system.support.node import Node

FAKETIME = "/usr/lib/x86_64-linux-gnu/faketime/libfaketimeMT.so.1"
DAY = 86_400


class FakedNode(Node):
    """Its process sees the clock that `set_clock` sets; commands and clients see the right one."""

    starting = False

    def environment(self):
        env = super().environment()
        if self.starting:
            env.update(
                LD_PRELOAD=FAKETIME,
                DONT_FAKE_MONOTONIC="1",
                FAKETIME_CACHE_DURATION="1",
                FAKETIME_DONT_RESET="1",
                FAKETIME_TIMESTAMP_FILE=str(self.directory / "clock"),
            )
        return env

    def start(self, timeout=60):
        if not (self.directory / "clock").exists():
            self.set_clock(0)
        self.starting = True
        try:
            return super().start(timeout)
        finally:
            self.starting = False

    def set_clock(self, ahead_s):
        (self.directory / "clock").write_text(f"{ahead_s:+d}")

    def status(self):
        return json.loads(self.signet("status", "--data", self.data, "--json").stdout)

    def machine_is_ahead(self, seconds):
        """Waits until the node has seen the clock that was set. Its status then."""

        def seen():
            status = self.status()
            clock = status["clock"]
            return abs(clock["machine_ahead_s"] - seconds) < 60 and ("since_s" in clock) == (seconds != 0) and status

        return wait_for("the clock of the node", seen)

    def newest_time(self):
        """How far the newest entry of the log is ahead."""
        return self.log()[-1]["entry"]["time_ms"] / 1000 - time.time()


class Clock(unittest.TestCase):
    def test_a_jump_ends_nothing_and_locks_nobody_out(self):
        with FakedNode() as node:
            alice, bob = Identity(), Identity()
            for person in (alice, bob):
                attached = Client(node.address, person)
                self.addCleanup(attached.close)
                attached.login()
            attached.subscribe()

            def get_in(within_s=0):
                deadline = time.monotonic() + within_s
                while True:
                    client = Client(node.address, alice)
                    client.cluster = node.cluster
                    try:
                        client.login_by_token(client.token(issued_ms=int(time.time() * 1000)))
                        return client.disconnect()
                    except LoginRefused:
                        client.close()
                        if time.monotonic() > deadline:
                            raise
                        time.sleep(0.2)

            for jump, words in ((400 * DAY, "400 days ahead"), (-7200, "2 h behind")):
                node.set_clock(jump)
                status = node.machine_is_ahead(jump)
                self.assertIn(f"the clock of {status['node']} is {words}", status["problems"][0]["what"])
                get_in()
                self.assertLess(abs(node.newest_time()), 60)
                node.set_clock(0)
                status = node.machine_is_ahead(0)
                self.assertIn(f"the clock of {status['node']} was {words}", status["problems"][0]["what"])
                get_in()
            self.assertEqual(attached.cursor(), 0)  # nobody has ended its session
            self.assertEqual(node.events("session_expired"), [])

            # Started again beside a clock that is far away, it goes on where it was, and asks.
            node.stop()
            node.set_clock(400 * DAY)
            node.start()
            get_in()
            self.assertLess(abs(node.newest_time()), 60)
            self.assertIn("signet clock accept", node.status()["problems"][0]["next"])
            node.settings = {"node.data": node.data}
            self.assertIn("400 days ahead", node.signet("doctor", check=False).stdout)
            node.settings = {}
            node.signet("clock", "accept", "--data", node.data)
            self.assertEqual(node.status()["clock"]["machine_ahead_s"], 0)
            # That was wrong. Nobody has to wait until the clock gets there again.
            node.set_clock(0)
            node.machine_is_ahead(-400 * DAY)
            get_in()
            node.signet("clock", "accept", "--data", node.data)
            get_in(within_s=5)
            self.assertLess(abs(node.newest_time()), 60)
            for line in (
                "clock_jumped node=node-1 by_s=34560000",
                "clock_in_doubt",
                "clock_right_again",
                "log_clock_set",
            ):
                self.assertIn(line, node.logfile.read_text())
            node.stop()
            self.assertEqual(node.verify(), "verify OK")

    def test_a_backup_has_cluster_time_whatever_the_clock_of_its_command_says(self):
        with Node() as node:
            node.signet("retention", "set", "--backups", "30d", "--data", node.data)
            for days in -40, 400:
                node.command_prefix = ("env", f"LD_PRELOAD={FAKETIME}", "DONT_FAKE_MONOTONIC=1", f"FAKETIME={days:+d}d")
                taken = json.loads(node.signet("backup", f"backup{days}", "--data", node.data, "--json").stdout)
                self.assertLess(abs(taken["keep_until_ms"] / 1000 - time.time() - 30 * DAY), DAY)

    def test_a_backup_warns_and_does_not_expire_early_while_a_jump_is_unconfirmed(self):
        with FakedNode() as node:
            node.signet("retention", "set", "--backups", "30d", "--data", node.data)
            node.set_clock(400 * DAY)
            wait_for("the question", lambda: node.status()["clock"]["asks"])
            taken = node.signet("backup", node.directory / "backup", "--data", node.data, "--json")
            self.assertIn("cluster time and this machine's clock differ", taken.stderr)
            self.assertGreater(json.loads(taken.stdout)["keep_until_ms"] / 1000, time.time() + 429 * DAY)


if __name__ == "__main__":
    unittest.main()
