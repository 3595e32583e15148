"""The process of a Python bot: parallel turns, and what it prints."""
import json
import os
import pathlib
import subprocess
import sys
import unittest

from tests.system.bots.bot_process import BotProcess, request

SDK = pathlib.Path(__file__).resolve().parents[3] / "bots/python"
ENVIRONMENT = {**os.environ, "PYTHONPATH": str(SDK)}
ENVIRONMENT.pop("PYTHONUNBUFFERED", None)

EVALUATES = """
import ctypes, os, sys, threading, time
import signet_bot
bot = signet_bot.Bot("evaluates", parallel=%d)
meeting, gate, libc = threading.Barrier(8, timeout=30), threading.Event(), ctypes.CDLL(None)

@bot.on("text")
def evaluate(c):
    c.reply(str(eval(c.text)))

def exhaust():
    raise MemoryError

bot.run()
"""


class PythonProcess(unittest.TestCase):
    def start(self, parallel, *arguments):
        return self.enterContext(BotProcess(sys.executable, "-c", EVALUATES % parallel, *arguments, env=ENVIRONMENT))

    def test_parallel_turns_run_at_once_and_their_results_stay_whole(self):
        bot = self.start(8)
        bot.write(*(request(number, f"meeting.wait() * 0 or '{number % 10}' * 100_000") for number in range(1, 17)))
        results = {each["id"]: each["send"][0]["text"] for each in (bot.read() for _ in range(16))}
        self.assertTrue(results == {number: str(number % 10) * 100_000 for number in range(1, 17)})
        self.assertEqual(bot.end(), 0)

    def test_a_result_overtakes_a_slower_turn(self):
        bot = self.start(2)
        bot.write(request(1, "gate.wait(30)"))
        self.assertEqual(bot.ask(2, "'quick'"), {"id": 2, "send": [{"text": "quick"}]})
        bot.write(request(3, "gate.set()"))
        self.assertIn({"id": 1, "send": [{"text": "True"}]}, [bot.read(), bot.read()])

    def test_the_witness_blames_only_the_turn_that_reads_the_clock(self):
        bot = self.start(8, "--witness")
        steps = "c.effect('in', lambda _: str(meeting.wait())), {}, c.effect('out', lambda _: str(meeting.wait()))"
        bot.write(*(request(number, steps.format("time.time()" if number == 5 else 0)) for number in range(1, 9)))
        errors = {each["id"]: each["error"] for each in (bot.read() for _ in range(8)) if "error" in each}
        self.assertEqual(errors, {5: "it is not deterministic"})

    def test_a_turn_in_a_thread_can_end_the_process(self):
        for code, result in (("sys.exit('given up')", None), ("exhaust()", "MemoryError")):
            with self.subTest(code):
                bot = self.start(2)
                self.assertEqual((bot.ask(1, code) or {}).get("error"), result)
                self.assertEqual(bot.process.wait(30), 1)

    def test_prints_reach_the_log_by_the_end_of_their_turn(self):
        for parallel in (1, 2):
            bot = self.start(parallel)
            os.set_blocking(bot.process.stderr.fileno(), False)
            for code, logged in (
                ("print('line')", b"line\n"),
                ("print('no newline', end='')", b"no newline"),
                ("print('\\udc80')", b"\\udc80\n"),
                ("os.write(1, b'raw')", b"raw"),
                ("libc.printf(b'from C')", b"from C"),
            ):
                with self.subTest(code, parallel=parallel):
                    self.assertIn("send", bot.ask(1, code))
                    self.assertEqual(bot.process.stderr.read(), logged)

    def test_prints_before_run_do_not_reach_the_manifest(self):
        program = "print('Python'); import ctypes; ctypes.CDLL(None).puts(b'C')" + EVALUATES % 1
        command = [sys.executable, "-c", program, "--describe"]
        done = subprocess.run(command, env=ENVIRONMENT, capture_output=True, text=True, check=True)
        self.assertEqual((json.loads(done.stdout)["name"], done.stderr), ("evaluates", "Python\nC\n"))


if __name__ == "__main__":
    unittest.main()
