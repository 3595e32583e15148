"""docs/bots.md: what it shows is built, run and compared as it stands there."""
import json
import os
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile
import unittest

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parent))
from bot_process import BotProcess, request

ROOT = pathlib.Path(__file__).resolve().parents[3]
TEXT = (ROOT / "docs/bots.md").read_text()
BLOCKS = re.findall(r"^```(\w+)(?: (\S+))?\n(.*?)^```$", TEXT, re.M | re.S)


def named(name):
    return next(content for _, as_named, content in BLOCKS if as_named == name)


class Docs(unittest.TestCase):
    def test_the_first_bot_is_built_and_tested_as_shown(self):
        with tempfile.TemporaryDirectory() as work:
            subprocess.run(["cmake", "--install", os.environ["SIGNET_BUILD"], "--component", "sdk", "--prefix", work + "/sdk"],
                           check=True, capture_output=True)
            project = pathlib.Path(work, "orders")
            project.mkdir()
            for _, name, content in BLOCKS:
                if "." in name:
                    with open(project / name, "a") as file:
                        file.write(content)
            with open(project / "CMakeLists.txt", "a") as more:
                more.write("signet_add_bot(talk talk.cpp SCHEMAS orders.capnp)\n")
            commands = "".join(content for language, name, content in BLOCKS if language == "sh" and not name)
            commands = "PATH=$SIGNET_BUILD:$PATH; trap 'kill $(jobs -p) 2>/dev/null || true' EXIT\n" + commands
            done = subprocess.run(["bash", "-e"], input=commands, cwd=project, env={**os.environ, "CMAKE_PREFIX_PATH": work + "/sdk"},
                                  stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
            self.assertEqual(done.returncode, 0, done.stdout)
            self.assertIn('"name": "orders"', done.stdout)
            self.assertRegex(done.stdout, r'(?s)Heard by 0.*Heard by 1(.*row \w+  {"lines":1}){2}')

            with BotProcess(project / "build/talk") as talk:
                first = talk.ask(1, "hello")
                order = {**request(2, "")["message"], "type": "Order", "text": '{"what":"apples","pieces":3}'}
                second = talk.ask(2, message=order, state=first["state"])
                self.assertEqual(talk.ask(3, "Oslo", state=second["state"])["send"], [{"text": "apples to Oslo"}])

    def test_the_program_without_a_module_gives_the_result_that_is_shown(self):
        with BotProcess(sys.executable, "-c", named("plain.py")) as bot:
            bot.write(json.loads(named("request")))
            self.assertEqual(bot.read(), json.loads(named("result")))

    def test_the_limits_are_those_of_the_code(self):
        code = (ROOT / "bots/sdk/signet/turn.hpp").read_text()
        limits = {name: eval(value) for name, value in re.findall(r"constexpr std::size_t (\w+) = ([\d *]+);", code)}
        shown = re.findall(r"\| (\d+)( KiB| B)? \| `(\w+_max)` \|", TEXT)
        self.assertEqual({name: int(number) * (1024 if unit == " KiB" else 1) for number, unit, name in shown},
                         {name: value for name, value in limits.items() if not name.startswith(("error", "trace"))})


class Deployed(unittest.TestCase):
    """The commands under "Deploy" on three nodes, as they stand there; only the build is this one."""

    def test_a_new_bot_is_deployed_upgraded_and_rolled_back_as_shown(self):
        build = os.environ["SIGNET_BUILD"]
        commands = "".join(content for _, name, content in BLOCKS if name == "deploy")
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
