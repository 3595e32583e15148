"""A Python bot in the sandbox of a node: all the threads that it may declare, and what it prints."""
import unittest

from sandboxed import Node, Sandboxed

PROGRAM = """
print("importing...", end="", flush=True)
import ctypes, threading
import signet_bot
print("done")
bot = signet_bot.Bot("plain", parallel=64, turn_timeout_ms=60_000)
meeting = threading.Barrier(64, timeout=30)

@bot.on("text")
async def start(c):
    ctypes.CDLL(None).printf(b"from C\\n")
    arrivals = await c.all(c.call("guest", number, "") for number in range(64))
    c.reply(f"{len(set(arrivals))} have met")

@bot.actor_kind("guest").on("text")
def meet(c):
    c.reply(c.effect("meet", lambda key: str(meeting.wait())))

bot.run()
"""
ENDS_AT_ITS_START = """
import sys, time
if "--describe" not in sys.argv:
    end = time.monotonic() + {seconds}
    while time.monotonic() < end:
        pass
    sys.exit(7)
import signet_bot
signet_bot.Bot("plain").run()
"""


class PythonDeployed(Sandboxed):
    def test_64_calls_block_in_their_effects_at_once_and_all_prints_are_logged(self):
        self.start(Node())
        (program := self.here / "plain.py").write_text(PROGRAM)
        self.deploy(program)
        self.assertEqual(self.answer("start"), "64 have met")
        self.wait_for_log("importing...done")
        self.wait_for_log("from C")

    def test_a_deploy_fails_if_the_program_ends_at_its_start(self):
        self.start(Node())
        for seconds in 0, 1:
            with self.subTest(seconds_of_start_up=seconds):
                (program := self.here / "plain.py").write_text(ENDS_AT_ITS_START.format(seconds=seconds))
                self.assertRaisesRegex(RuntimeError, '"trouble":".*exit code 7', self.order, "bot", "deploy", program)

    def test_a_rollback_fails_if_its_release_does_not_start_and_a_failed_deploy_names_the_working_one(self):
        self.start(Node())
        (program := self.here / "plain.py").write_text('import signet_bot\nsignet_bot.Bot("plain").run()')
        working = str(self.order("bot", "deploy", program)[0]["release"])
        for seconds in 0, 0.1:
            program.write_text(ENDS_AT_ITS_START.format(seconds=seconds))
            failed = self.signet("bot", "deploy", program, "--data", self.node.data, check=False)
            self.assertIn(f"signet bot rollback plain --release {working}\n", failed.stdout)
            self.assertEqual(self.order("bot", "rollback", "plain", "--release", working)[0]["trouble"], "")
        self.assertRaises(RuntimeError, self.order, "bot", "deploy", program)
        for seconds in 0.1, 0.2:  # the release that is already failing, and then a new one
            program.write_text(ENDS_AT_ITS_START.format(seconds=seconds))
            failed = self.signet("bot", "deploy", program, "--data", self.node.data, check=False)
            self.assertEqual(failed.returncode, 1)
            self.assertIn("choose a release from signet bot releases plain", failed.stdout)
        failed = self.signet("bot", "rollback", "plain", "--data", self.node.data, check=False)
        self.assertEqual(failed.returncode, 1)
        self.assertRegex(failed.stdout, "this release is not working: .*exit code 7")
        self.order("bot", "pause", "plain")
        self.assertEqual(self.order("bot", "rollback", "plain", "--release", working)[0]["trouble"], "")
        failed = self.signet("bot", "rollback", "plain", "--release", 1, "--data", self.node.data, check=False)
        self.assertIn("keeps its last 5 releases", failed.stderr)


if __name__ == "__main__":
    unittest.main()
