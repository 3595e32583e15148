"""The limits of a bot's process leave room for real programs, and the error for exceeding one names it."""
import glob
import os
import pathlib
import resource
import shutil
import unittest
from unittest import mock

from tests.system.bots.sandboxed import SANDBOX, Node, Sandboxed, UnprivilegedNode, needs_memory_limit

TYPESCRIPT = pathlib.Path(__file__).resolve().parents[3] / "bots/typescript"
OPEN_FILES = min(4096, resource.getrlimit(resource.RLIMIT_NOFILE)[1])
OPEN_FILES_LIMIT = f"a bot has a limit of {OPEN_FILES} open files and sockets"
THREADS_LIMIT = "limit of 1024 threads"
GREEDY = """
import os, threading, signet_bot
bot = signet_bot.Bot("plain", attempts_max=1, turn_timeout_ms=120_000)

@bot.on("text")
def use(c):
    what, count = c.text.split()
    if what == "files":
        files = [open("/dev/null", "rb", 0) for _ in range(int(count))]
        c.reply(str(len(files)))
    elif what == "leak":
        try:
            for _ in range(int(count)):
                os.open("/dev/null", os.O_RDONLY)
        except OSError:
            raise signet_bot.Error("a library has failed") from None
    elif what == "memory":
        c.reply(str(len(bytearray(int(count) << 20)) >> 20))
    elif what == "user":
        c.reply(str(os.getuid()))
    else:
        threading.stack_size(1 << 16)
        done = threading.Event()
        try:
            for _ in range(int(count)):
                threading.Thread(target=done.wait).start()
            done.wait(0 if int(count) < 1024 else 100)
        finally:
            done.set()
        c.reply(count)

bot.run()
"""
LEAKY = """
import { writeFileSync } from 'node:fs'
import { Bot } from './sdk/index.js'
const bot = new Bot('plain', { attempts: 1, timeout: 120_000 })
const kept = []
bot.on('text', (c) => {
  if (c.text === 'write') writeFileSync('notes.txt', '')
  for (let count = Number(c.text); count > 0; count--) kept.push(Buffer.alloc(30e6))
  c.reply(`${kept.length} buffers, ${process.memoryUsage().rss > 0}`)
})
await bot.run()
"""
SLOW_START = """
import sys, time, signet_bot
bot = signet_bot.Bot("plain", attempts_max=1, turn_timeout_ms=2_000)
bot.on("text")(lambda c: c.reply("started"))
if "--describe" not in sys.argv:
    time.sleep(4)
bot.run()
"""


class Limited(Sandboxed):
    node_type = UnprivilegedNode

    def setUp(self):
        self.start(self.node_type())

    def write(self, name, source):
        path = self.here / name
        path.parent.mkdir(exist_ok=True)
        path.write_text(source)
        return path


class Limits(Limited):
    def test_open_files(self):
        self.deploy(self.write("greedy.py", GREEDY))
        self.assertEqual(self.answer("files 1000"), "1000")
        self.assertEqual(self.error_of("files 5000"), f"OSError: Too many open files; {OPEN_FILES_LIMIT}")

    def test_a_process_that_has_leaked_its_descriptors_is_replaced(self):
        self.deploy(self.write("greedy.py", GREEDY))
        self.assertEqual(self.error_of("leak 5000"), f"a library has failed; {OPEN_FILES_LIMIT}")
        self.assertEqual(self.answer("files 1000"), "1000")
        self.wait_for_log("the node replaces this process")

    @needs_memory_limit
    def test_a_typescript_bot_can_measure_its_memory_and_recovers_from_a_leak(self):
        shutil.copytree(TYPESCRIPT / "dist/src", self.here / "leaky/sdk")
        self.write("leaky/main.js", LEAKY)
        self.write("leaky/package.json", '{"type": "module", "main": "main.js"}')
        self.deploy("leaky")
        self.assertEqual(self.answer("1"), "1 buffers, true")
        self.assertIn("memory limit of 256 MiB", self.error_of("100"))
        self.assertEqual(self.answer("1"), "1 buffers, true")
        self.assertEqual(self.error_of("write"), "Error: EACCES")

    @needs_memory_limit
    def test_memory(self):
        self.deploy(self.write("greedy.py", GREEDY))
        self.assertEqual(
            self.error_of("memory 300"), "MemoryError; this bot has a memory limit of 256 MiB (memory_mib)"
        )

    def test_threads(self):
        self.deploy(self.write("greedy.py", GREEDY))
        self.assertEqual(self.answer("threads 200"), "200")
        self.assertIn(THREADS_LIMIT, self.error_of("threads 1100"))
        self.assertEqual(self.answer("files 1"), "1")


@unittest.skipUnless(os.getuid() == 0, "needs root")
class UnderRoot(Limited):
    node_type = Node

    def test_a_bot_has_its_own_user_and_a_thread_limit(self):
        # Other tests run a bot named plain at the same time, and all its processes share one limit.
        deployed = self.order("bot", "deploy", self.write("greedy.py", GREEDY.replace('"plain"', '"greedy"')))[-1]
        self.bots = {"greedy": bytes.fromhex(deployed["identity"])}
        user = int(self.person("greedy")("user 0")[0])
        is_container = "4294967295" not in pathlib.Path("/proc/self/uid_map").read_text()
        self.assertIn(user, range(60706, 61184) if is_container else range(0x78000000, 0x7C000000))
        self.assertIn(THREADS_LIMIT, self.error_of("threads 1100", "greedy"))


class Start(Limited):
    def test_the_start_does_not_count_towards_the_first_turn(self):
        self.deploy(self.write("slow.py", SLOW_START))
        self.node.stop()
        self.node.start()
        self.assertEqual(self.answer("hello"), "started")

    def test_a_module_can_import_a_thousand_others(self):
        for number in range(1000):
            self.write(f"wide/{number}.mjs", f"export const part{number} = {number}\n")
        imports = "".join(f"export * from './{number}.mjs'\n" for number in range(1000))
        self.write("wide/main.mjs", imports + "import './plain.js'\n")
        self.write("wide/plain.js", (SANDBOX.parent / "languages/plain.js").read_text())
        self.write("wide/package.json", '{"main": "main.mjs"}')
        self.deploy("wide")
        self.assertEqual(self.answer("hello"), "HELLO")

    def test_a_deployment_names_the_limit_that_the_start_has_exceeded(self):
        opening = "files = [open('/dev/null') for _ in range(5000)]\n"
        self.assertIn(OPEN_FILES_LIMIT, self.shown("bot", "deploy", self.write("early.py", opening)))
        only_on_node = self.write("late.py", f"import sys\nif '--describe' not in sys.argv: {opening}{GREEDY}")
        self.assertIn(f"exit code 1; {OPEN_FILES_LIMIT}", self.shown("bot", "deploy", only_on_node))


class StartLimit(Limited):
    node_type = Node  # libfaketime does not survive a change of the user

    def test_a_program_that_never_describes_itself_exceeds_the_start_limit(self):
        script = self.write("hangs.py", "import time\ntime.sleep(600)\n")
        faster = {"LD_PRELOAD": glob.glob("/usr/lib/*/faketime/libfaketime.so.1")[0], "FAKETIME": "+0 x100"}
        with mock.patch.object(self.node, "environment", return_value={**self.node.environment(), **faster}):
            self.assertIn("did not answer within the start limit of 60 s", self.shown("bot", "deploy", script))


if __name__ == "__main__":
    unittest.main()
