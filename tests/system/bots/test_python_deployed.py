"""A Python bot in the sandbox of a node: its threads and prints, the loading of its releases, and its replay."""
import json
import os
import pathlib
import shutil
import socket
import tempfile
import unittest
from unittest import mock

from tests.system.bots.sandboxed import Node, Sandboxed, wait_for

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
RELEASE = """
import os, sys, time, signet_bot
if "--describe" not in sys.argv:
    {start}
bot = signet_bot.Bot("plain", attempts_max=1)
bot.on("text")(lambda c: c.reply("{name}"))

@bot.on("wait")
async def wait(c):
    await c.sleep(3_600_000)

bot.run()
"""
# It imports the module again, because a script has done that before its first line.
REPORTS_COMPILED = """
import importlib.util, os, sys
import signet_bot

def import_again(magic_number):
    compiled.clear()
    for name in [name for name in sys.modules if name.startswith("signet_bot")]:
        del sys.modules[name]
    importlib.util.MAGIC_NUMBER = importlib._bootstrap_external.MAGIC_NUMBER = magic_number
    importlib.import_module("signet_bot.schedules").check_schedule
    return sorted(os.path.basename(path) for path in compiled if "signet_bot/" in path)

compiled, own = [], importlib.util.MAGIC_NUMBER
sys.addaudithook(lambda event, arguments: event == "compile" and compiled.append(str(arguments[1])))
under_another_python, here = import_again(b"none"), import_again(own)
bot = signet_bot.Bot("plain")
bot.on("text")(lambda c: c.reply(f"{here} {'schedules.py' in under_another_python}"))
bot.run()
"""
CALLS_A_SERVICE = """#!/usr/bin/env python3
import json, socket, sys
if "--describe" in sys.argv:
    sys.exit(print(json.dumps({{"name": "plain", "network": True, "attempts_max": 1}})))
for line in sys.stdin:
    socket.create_connection(("127.0.0.1", {port})).close()
    print(json.dumps({{"id": json.loads(line)["id"], "send": [{{"text": "called"}}]}}), flush=True)
"""


class PythonDeployed(Sandboxed):
    def test_64_calls_block_in_their_effects_at_once_and_all_prints_are_logged(self):
        self.start(Node())
        (program := self.here / "plain.py").write_text(PROGRAM)
        self.deploy(program)
        self.assertEqual(self.answer("start"), "64 have met")
        self.wait_for_log("importing...done")
        self.wait_for_log("from C")

    def test_the_module_is_compiled_only_if_it_was_changed_or_python_has_another_version(self):
        self.start(Node())
        (project := self.here / "project").mkdir()
        (project / "bot.py").write_text(REPORTS_COMPILED)
        for program in project / "bot.py", project:
            self.deploy(program)
            self.assertEqual(self.answer("which"), "[] True")
        own_copy = project / "vendor/signet_bot"
        shutil.copytree(pathlib.Path(__file__).resolve().parents[3] / "bots/python/signet_bot", own_copy)
        with (own_copy / "values.py").open("a") as changed:
            changed.write("# changed\n")
        self.deploy(project)
        self.assertEqual(self.answer("which"), "['values.py'] True")

    def write_release(self, name, start="pass"):
        (program := self.here / "plain.py").write_text(RELEASE.format(name=name, start=start))
        return program

    def refusal(self, *words):
        failed = self.signet("bot", *words, "--data", self.node.data, check=False)
        self.assertEqual(failed.returncode, 1, failed.stderr)
        return failed.stderr

    def stored_programs(self):
        return self.shown("log").count("program")

    def test_a_release_that_does_not_load_is_not_deployed(self):
        self.start(Node())
        self.assertIn("exit code 7", self.refusal("deploy", self.write_release("broken", "sys.exit(7)")))
        self.assertEqual(self.order("bot", "list"), [[]])
        self.deploy(self.write_release("working"))
        releases, stored = self.order("bot", "releases", "plain"), self.stored_programs()
        for start, cause in (
            ('open("settings.ini")', "FileNotFoundError"),
            ("sys.exit(0)", "exit code 0"),
            ("time.sleep(2.5); sys.exit(7)", "exit code 7"),  # longer than one request waits
        ):
            with self.subTest(start):
                self.assertIn(cause, self.refusal("deploy", self.write_release("broken", start)))
                self.assertEqual(self.answer("hello"), "working")
        self.assertEqual(self.order("bot", "releases", "plain"), releases)
        self.assertEqual(self.stored_programs(), stored)
        self.assertEqual(self.order("bot", "dead-letters", "plain"), [[]])

    def test_no_command_selects_a_release_that_no_longer_loads(self):
        self.start(Node())
        with tempfile.NamedTemporaryFile(dir="/tmp") as needed:
            needs_file = f"os.stat({needed.name!r})"
            for name, start in (("first", needs_file), ("second", "pass"), ("third", needs_file), ("fourth", "pass")):
                self.deploy(self.write_release(name, start))
        first, second, third, fourth = (each["release"] for each in self.order("bot", "releases", "plain")[0])
        self.signet("id", "new", "zoe")
        self.signet("send", "--as", "zoe", "--to", "plain", "--type", "wait", "now", "--node", self.node.url)
        wait_for("a pinned invocation", lambda: self.order("bot", "releases", "plain")[0][-1]["pinned"])
        self.assertIn("FileNotFoundError", self.refusal("move", "plain", "--all", "--release", third))
        self.assertIn("FileNotFoundError", self.refusal("rollback", "plain", "--release", third))
        self.assertIn("keeps its last 5 releases", self.refusal("rollback", "plain", "--release", 1))
        self.assertEqual(self.answer("hello"), "fourth")

        self.order("bot", "pause", "plain")
        done = self.signet("bot", "rollback", "plain", "--data", self.node.data, "--json")
        self.assertIn(f"release {third} is skipped", done.stderr)
        self.assertEqual(json.loads(done.stdout)["release"], second)
        self.order("bot", "resume", "plain")
        self.assertIn("none of the earlier releases of plain loads", self.refusal("rollback", "plain"))
        self.assertEqual(self.answer("hello"), "second")
        self.order("bot", "rollback", "plain", "--release", fourth)
        self.assertEqual(self.answer("hello"), "fourth")

    def test_a_replay_has_no_network(self):
        self.start(Node())
        service = self.enterContext(socket.create_server(("127.0.0.1", 0)))
        port = service.getsockname()[1]
        (program := self.here / "plain").write_text(CALLS_A_SERVICE.format(port=port))
        program.chmod(0o755)
        self.deploy(program, "--allow-network")
        says = self.person("plain")
        self.assertEqual(says("hello"), ["called"])
        service.accept()[0].close()

        replay = ("replay", "--bot", "plain", "--user", says.who)
        for replacement in ((), ("--program", program)):
            self.assertIn("it may need the network", self.shown(*replay, *replacement))
        # This debugger runs the program on the request at once: gdb -q -ex "set args < REQUEST" PROGRAM.
        (debugger := self.here / "gdb").write_text('#!/bin/sh\n"$4" < "${3#*< }"\nrm -r "${4%/*}"\n')
        debugger.chmod(0o755)
        environment = {**self.node.environment(), "PATH": f"{self.here}:{os.environ['PATH']}"}
        with mock.patch.object(self.node, "environment", return_value=environment):
            self.assertIn("PermissionError", self.shown(*replay, "--gdb"))
        service.setblocking(False)
        self.assertRaises(BlockingIOError, service.accept)


if __name__ == "__main__":
    unittest.main()
