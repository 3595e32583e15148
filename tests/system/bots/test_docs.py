"""Builds and runs the examples of the bot guides and the bot reference, and compares their limits with the code."""
import json
import os
import pathlib
import re
import runpy
import shutil
import subprocess
import sys
import tempfile
import unittest
from unittest import mock

from tests.system.bots.bot_process import BotProcess, Dialogue, journal_entry, request, step_request

ROOT = pathlib.Path(__file__).resolve().parents[3]
DOCS = ROOT / "docs"


def read_blocks(page):
    return re.findall(r"^```(\w+)(?: (\S+))?\n(.*?)^```$", page.read_text(), re.M | re.S)


CPP_BLOCKS = read_blocks(DOCS / "bots/cpp.md")
PROTOCOL_BLOCKS = read_blocks(DOCS / "reference/bot-protocol/README.md")


def named(name):
    return next(content for _, as_named, content in PROTOCOL_BLOCKS if as_named == name)


class PythonGuides(unittest.TestCase):
    """Runs each Python block that has a file name. NAME.py needs a test_NAME.py in a guide, or a check_NAME here."""

    def test_the_complete_examples_behave_as_described(self):
        work = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.enterContext(mock.patch.object(sys, "path", [str(work), str(ROOT / "bots/python"), *sys.path]))
        from signet_testing import World

        for page in DOCS / "bots.md", DOCS / "reference/bot-effects.md", *DOCS.glob("bots/*.md"):
            for language, name, content in read_blocks(page):
                if language == "python" and name:
                    with open(work / name, "x") as file:
                        file.write(content)
        checked = {name.removeprefix("check_") for name in dir(self) if name.startswith("check_")}
        for name in sorted(checked | {path.stem for path in work.glob("*.py")}):
            with self.subTest(name):
                example = runpy.run_path(str(work / f"{name}.py"))
                if not name.startswith("test_") and not (work / f"test_{name}.py").exists():
                    world = World(example["bot"])
                    getattr(self, f"check_{name}")(world, world.user("alice"))
                    world.check_replay()

    def check_shout(self, world, alice):
        alice.sends("hello")
        alice.got("HELLO")

    def check_clinic(self, world, alice):
        alice.sends("monday 9:00")
        alice.got("Booked for monday at 9:00.")
        world.user("bob").sends("monday 9:00")
        world.user("bob").got({"sentence": "That slot is taken."}, type="Refusal")

    def check_tracker(self, world, alice):
        alice.sends("A7")
        self.assertEqual(alice.query("status", "order/A7"), "awaiting payment")

    def check_kyc(self, world, alice):
        desk = world.user("desk")
        alice.requests("case/7", None, "Apply")
        alice.got("Received.")
        self.assertRaisesRegex(AssertionError, "may not use", alice.requests, "case/7", "approved", "Review")
        self.assertRaisesRegex(AssertionError, "may not use", alice.query, "status", "case/7")
        self.assertRaisesRegex(AssertionError, "is a query", desk.requests, "case/7", None, "status")
        self.assertEqual(desk.query("status", "case/7"), "in review")
        desk.requests("case/7", "approved", "Review")
        self.assertEqual(desk.query("status", "case/7"), "approved")

    def check_expenses(self, world, alice):
        alice.sends("Submit 7 120")
        alice.sends("Approve 7 120")
        alice.got("Paid 120.")

    def check_digest(self, world, alice):
        for command in "start", "stop":
            alice.sends(command)
            world.advance(7 * 86_400_000)
        for _ in range(5):
            alice.got("Good morning.")
        alice.got_nothing()

    def check_rates(self, world, alice):
        world.config["token"] = "x"
        world.services["rate"] = lambda request: (200, b"1.08", {})
        alice.sends("rate")
        alice.got("1.08")

    def check_divide(self, world, alice):
        alice.sends("0")
        alice.got("Sorry, that failed.")
        alice.sends("4")
        alice.got("25")


class Docs(unittest.TestCase):
    def test_the_first_bot_is_built_and_tested_as_shown(self):
        with tempfile.TemporaryDirectory() as work:
            subprocess.run(["cmake", "--install", os.environ["SIGNET_BUILD"], "--component", "sdk", "--prefix", work + "/sdk"],
                           check=True, capture_output=True)
            project = pathlib.Path(work, "orders")
            project.mkdir()
            for _, name, content in CPP_BLOCKS:
                if "." in name:
                    with open(project / name, "a") as file:
                        file.write(content)
            with open(project / "CMakeLists.txt", "a") as more:
                more.write("signet_add_bot(talk talk.cpp SCHEMAS orders.capnp)\nsignet_add_bot(pay pay.cpp)\n")
            commands = "".join(content for language, name, content in CPP_BLOCKS if language == "sh" and not name)
            commands = "PATH=$SIGNET_BUILD:$PATH; trap 'kill $(jobs -p) 2>/dev/null || true' EXIT\n" + commands
            done = subprocess.run(["bash", "-e"], input=commands, cwd=project, env={**os.environ, "CMAKE_PREFIX_PATH": work + "/sdk"},
                                  stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
            self.assertEqual(done.returncode, 0, done.stdout)
            self.assertIn('"name": "orders"', done.stdout)
            self.assertRegex(done.stdout, r'(?s)Heard by 0.*Heard by 1(.*row \w+  {"lines":1}){2}')

            with BotProcess(project / "build/talk") as talk:
                user = Dialogue(talk)
                user.happens(text="hello")
                user.happens(message={**request(2, "")["message"], "type": "Order", "text": '{"what":"apples","pieces":3}'})
                self.assertEqual(user.happens(text="Oslo")["send"], [{"text": "apples to Oslo"}])
            with BotProcess(project / "build/pay") as pay:
                ordered = pay.ask(1, "tea")
                pay.write(step_request(2, [journal_entry(request(1, "tea"), ordered)]))
                order = ordered["send"][0]["text"].split()[-1].rstrip(".")
                self.assertEqual(pay.read()["mail"][0]["text"], f"Paid {order}, placed at 1700000000.")

    def test_the_program_without_a_module_gives_the_result_that_is_shown(self):
        with BotProcess(sys.executable, "-c", named("plain.py")) as bot:
            bot.write(json.loads(named("request")))
            self.assertEqual(bot.read(), json.loads(named("result")))

    def test_the_limits_are_those_of_the_code(self):
        code = (ROOT / "bots/sdk/signet/turn.hpp").read_text()
        limits = {name: eval(value) for name, value in re.findall(r"constexpr std::size_t (\w+) = ([\d *]+);", code)}
        page = (DOCS / "reference/bot-limits.md").read_text()
        shown = re.findall(r"\| (\d+)( KiB| B)? \| `(\w+_max)` \|", page)
        self.assertEqual({name: int(number) * (1024 if unit == " KiB" else 1) for number, unit, name in shown},
                         {name: value for name, value in limits.items() if not name.startswith(("error", "trace"))})


class Deployed(unittest.TestCase):
    """The commands under "Deploy to three nodes", as they stand there; only the build is this one."""

    def test_a_new_bot_is_deployed_upgraded_and_rolled_back_as_shown(self):
        build = os.environ["SIGNET_BUILD"]
        commands = "".join(content for _, name, content in CPP_BLOCKS if name == "deploy")
        with tempfile.TemporaryDirectory() as work:
            subprocess.run(["cmake", "--install", build, "--component", "sdk", "--prefix", work + "/installed"],
                           check=True, capture_output=True)
            for before, now in (('$(dirname "$(tools/build demo)")', work + "/installed/bin"), ("/tmp/three", work + "/three"),
                                ("tools/cluster", str(ROOT / "tools/cluster"))):
                self.assertIn(before, commands)
                commands = commands.replace(before, now)
            bin = pathlib.Path(work, "installed/bin")
            bin.mkdir()
            shutil.copy(os.path.join(build, "signet"), bin)
            done = subprocess.run(["bash", "-e"], input=commands + "kill %1; wait %1 || true\n", cwd=work, text=True, timeout=300,
                                  env={**os.environ, "SIGNET": str(bin / "signet")}, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
            self.assertEqual(done.returncode, 0, done.stdout + pathlib.Path(work, "three.log").read_text()[-3000:])
            self.assertIn("Hello! This is greeting 1.", done.stdout)
            answers = re.findall(r"(Hello|Welcome)! This is greeting (\d)", done.stdout[done.stdout.index("release"):])
            self.assertEqual(answers[-3:], [("Hello", "1"), ("Welcome", "2"), ("Hello", "3")], done.stdout)


if __name__ == "__main__":
    unittest.main()
