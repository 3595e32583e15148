"""Bots as programs: what they print, crash on or are told wrongly never harms the lines between them and their node."""
import json
import os
import pathlib
import resource
import signal
import socket
import subprocess
import unittest

from tests.system.bots.bot_process import BotProcess, journal_entry, request, step_request

BOTS = pathlib.Path(os.environ["SIGNET_BOTS"])
ECHO, ROWDY = str(BOTS / "bot_echo"), os.environ["SIGNET_ROWDY_BOT"]
IN_ONE_FILE = os.environ["SIGNET_ONE_FILE"] == "yes"


def run(*command, text=""):
    return subprocess.run(command, input=text, capture_output=True, text=True, timeout=60)


class Program(unittest.TestCase):
    def rowdy(self, **more):
        bot = BotProcess(ROWDY, "--bot", "rowdy", **more)
        self.addCleanup(bot.__exit__)
        return bot

    def test_requests_are_answered_until_the_input_ends(self):
        with BotProcess(ECHO) as bot:
            for id in range(1, 4):
                self.assertEqual(bot.ask(id, f"text {id}"), {"id": id, "send": [{"text": f"text {id}"}]})
            self.assertEqual(bot.end(), 0)
            self.assertEqual(bot.log, "")

    def test_what_a_handler_prints_joins_the_log_and_what_it_reads_has_ended(self):
        bot = self.rowdy()
        self.assertEqual(bot.ask(1, "print"), {"id": 1, "send": [{"text": "no input"}]})
        self.assertEqual(bot.end(), 0)
        self.assertEqual(bot.log, "printed\nstreamed\n")

    def test_as_many_turns_run_at_once_as_the_bot_says_and_no_more(self):
        bot = self.rowdy()
        bot.write(*(request(id, "together") for id in range(1, 5)))
        self.assertEqual({bot.read()["id"] for _ in range(4)}, {1, 2, 3, 4})
        self.assertEqual(len(os.listdir(f"/proc/{bot.process.pid}/task")), 4)

    def test_a_signal_that_ends_it_is_named_with_the_turn(self):
        for text, ended_by in (("segfault", signal.SIGSEGV), ("descend", signal.SIGSEGV), ("abort", signal.SIGABRT)):
            with self.subTest(text):
                bot = self.rowdy()
                self.assertIsNone(bot.ask(17, text))
                self.assertEqual(bot.end(), -ended_by)
                self.assertIn(f"rowdy: ended by {ended_by.name} in turn 17\n", bot.log)

    def test_a_result_that_no_line_can_carry_is_a_failure_of_the_turn(self):
        bot = self.rowdy()
        self.assertIn("not UTF-8", bot.ask(1, "not UTF-8")["error"])
        self.assertEqual(bot.ask(2, "hello"), {"id": 2})

    def test_a_line_that_is_no_request_ends_it_with_a_sentence(self):
        for line in ("hello\n", "{}\n", "[" * 3_000_000):
            ended = run(ECHO, text=line)
            self.assertEqual((ended.returncode, ended.stdout), (73, ""))
            self.assertRegex(ended.stderr, "^bot_echo: this line is (no request: |longer than ).+\n$")

    def test_a_program_of_several_bots_wants_to_know_which(self):
        ended = run(ROWDY)
        self.assertEqual(ended.returncode, 73)
        self.assertIn("choose a bot of this program with --bot NAME: ", ended.stderr)
        self.assertIn(" quiet", ended.stderr)
        self.assertEqual(run(ROWDY, "--bot", "quit").returncode, 73)
        self.assertEqual(json.loads(run(ROWDY, "--bot", "quiet", "--describe").stdout)["version"], "2")
        self.assertEqual(run(ROWDY, "--quiet").returncode, 73)

    def test_somebody_who_starts_it_at_a_terminal_learns_what_it_is(self):
        controller, terminal = os.openpty()
        self.addCleanup(os.close, controller)
        ended = subprocess.run([ECHO], stdin=terminal, capture_output=True, text=True, timeout=60)
        os.close(terminal)
        self.assertEqual(ended.returncode, 0)
        self.assertIn("signet bot deploy", ended.stdout)

    def test_a_witnessed_turn_tells_what_the_handler_asked_besides_its_context(self):
        with BotProcess(ROWDY, "--bot", "rowdy", "--witness", "5") as bot:
            for id, source in enumerate(("system clock", "C library", "random_device")):
                self.assertRegex(bot.ask(id, source)["trace"], f"^it asks .*{source}.*: use c.*addr2line")
            self.assertEqual(bot.ask(9, "hello"), {"id": 9})
        with BotProcess(ROWDY, "--bot", "rowdy") as bot:
            self.assertNotIn("trace", bot.ask(1, "system clock"))
        self.assertEqual(run(ROWDY, "--witness", "x").returncode, 73)

    def test_a_handler_continues_after_its_steps_while_another_hangs(self):
        with BotProcess(ROWDY, "--bot", "stepper") as bot:
            for key, text in enumerate(("hang", "go"), 1):
                journal = [journal_entry(request(1, text), bot.ask(1, text))]
                bot.write(step_request(10 * key, journal, then=10 * key + 1, cache={"key": key, "from": 0}))
                first = bot.read()
                self.assertEqual(first["id"], 10 * key)
            uuid, now_ms = first["mail"][0]["text"], request(1)["now_ms"] + first["continued_ms"]
            turn = bot.read()
            self.assertEqual((turn["id"], [each["text"] for each in turn["send"]]), (21, [uuid, str(now_ms)]))
            bot.write(step_request(22, [], then=23, cache={"key": 2, "from": 2}))
            self.assertEqual(bot.read()["mail"][0]["text"], uuid)
            self.assertEqual(bot.read()["journal"], "end")
            bot.write(step_request(12, [], cache={"key": 1, "from": 1}))
            self.assertEqual(bot.read(), {"id": 12, "needs_journal": True})

    def test_one_socket_serves_for_both_directions(self):
        ours, theirs = socket.socketpair()
        with ours, subprocess.Popen([ECHO], stdin=theirs, stdout=theirs) as bot:
            theirs.close()
            lines = ours.makefile("rw")
            print(json.dumps(request(1, "hello")), file=lines, flush=True)
            self.assertEqual(json.loads(lines.readline())["id"], 1)
            ours.shutdown(socket.SHUT_WR)
            self.assertEqual(bot.wait(60), 0)

    @unittest.skipUnless(IN_ONE_FILE, "sanitizers need libraries and memory")
    def test_who_has_used_up_the_memory_fails_and_leaves_the_next_ones_a_new_process(self):
        bot = self.rowdy(preexec_fn=lambda: resource.setrlimit(resource.RLIMIT_AS, (64 << 20, 64 << 20)))
        self.assertIn("std::bad_alloc", bot.ask(1, "gorge")["error"])
        self.assertIsNone(bot.read())
        self.assertEqual(bot.end(), 0)
        self.assertIn("out of memory", bot.log)

    @unittest.skipUnless(IN_ONE_FILE, "sanitizers need libraries and memory")
    def test_it_needs_no_file_and_little_memory(self):
        self.assertIn(b"statically linked", subprocess.run(["ldd", ECHO], capture_output=True).stdout)
        bot = self.rowdy(preexec_fn=lambda: resource.setrlimit(resource.RLIMIT_AS, (16 << 20, 16 << 20)))
        bot.write(*(request(id, "together") for id in range(1, 5)))
        self.assertEqual({bot.read()["id"] for _ in range(4)}, {1, 2, 3, 4})
        opened = subprocess.run(["strace", "-f", "-e", "trace=openat,open", ECHO], stdin=subprocess.DEVNULL,
                                capture_output=True, text=True).stderr
        self.assertNotIn("open", opened)
        self.assertIn("exited with 0", opened)


if __name__ == "__main__":
    unittest.main()
