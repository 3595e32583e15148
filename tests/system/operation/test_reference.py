"""The pages of tools/reference are complete, their examples are valid, and no released name has disappeared."""
import json
import pathlib
import re
import shlex
import subprocess
import tempfile
import unittest
import urllib.request

from tests.system.gateway.gateway_fixture import Gateway
from tests.system.released.public_names import current_names, names, released_names, rows
from tests.system.support.commands import Workspace, binary
from tests.system.support.node import SOURCE, Node

UNKNOWN_FLAG = "-Z"  # a long one would be reported before any other mistake


def invocations(section):
    """The words of each signet command in the examples, including those in pipelines and substitutions."""
    script = "".join(re.findall(r"```sh\n(.*?)```", section, re.S))
    return [shlex.split(command) for command in re.findall(r"(?:^|[(|&] ?)(signet [^\n|&<>)]*)", script, re.M)]


class Reference(unittest.TestCase, Workspace):
    @classmethod
    def setUpClass(cls):
        cls.directory = pathlib.Path(cls.enterClassContext(tempfile.TemporaryDirectory()))
        subprocess.run([SOURCE / "tools/reference", binary(), cls.directory / "pages"], check=True)
        cls.pages = {page.stem: page.read_text(encoding="utf-8") for page in (cls.directory / "pages").iterdir()}
        cls.commands = dict(section.split("\n\n", 1) for section in cls.pages["cli"].split("\n## ")[1:])

    def test_the_pages_of_the_manual_are_current(self):
        outdated = [
            name
            for name, text in self.pages.items()
            if text != (SOURCE / f"docs/reference/{name}.md").read_text(encoding="utf-8")
        ]
        self.assertEqual(outdated, [], "run: tools/reference build-dev/signet docs/reference")

    def test_every_command_and_option_has_a_description(self):
        for command, section in self.commands.items():
            with self.subTest(command):
                self.assertRegex(section, r"^\w")
                self.assertEqual([name for name, description in rows(section) if not description], [])

    def test_every_command_has_an_example_of_itself(self):
        for command, section in self.commands.items():
            only_groups_others = re.search(r" SUBCOMMAND\n```", section)
            if not only_groups_others:
                with self.subTest(command):
                    path = command.split()
                    self.assertIn(path, [words[: len(path)] for words in invocations(section)])

    def parse_only(self, *arguments):
        """The parser reports an unknown flag after all its other checks, and before the command runs."""
        return self.signet(*arguments, UNKNOWN_FLAG, check=False).stderr

    def test_the_program_accepts_every_example(self):
        accepted = f"argument was not expected: {UNKNOWN_FLAG}\n"
        for section in self.commands.values():
            for words in invocations(section):
                with self.subTest(shlex.join(words)):
                    self.assertIn(accepted, self.parse_only(*words[1:]))
        for wrong in ("status --tre", "status extra", "bot lists", "inbox", "log --limit many"):
            with self.subTest(wrong):
                self.assertNotIn(accepted, self.parse_only(*wrong.split()))

    def test_every_configuration_key_is_described(self):
        shown = self.signet("config", "show", SOURCE / "cluster.conf", "--json").stdout.splitlines()
        keys = {json.loads(line)["key"].replace("node-1", "NAME") for line in shown}
        self.assertIn("listen.mqtt", keys)
        former_names = {  # JSON has kept them
            "sessions.parked_s",
            "sessions.parked_max",
            "storage.unnamed_file_s",
            "storage.heal_every_s",
            "storage.look_through_every_s",
        }
        self.assertEqual(keys - names(self.pages["configuration"]), former_names)
        self.assertEqual([key for key, _, description in rows(self.pages["configuration"]) if not description], [])

    def test_every_metric_is_described(self):
        listed = {name.strip("`"): rest for name, *rest in rows(self.pages["metrics"].partition("## Gateway")[0])}
        defined = re.findall(r'"((?:signet|process)_\w+)"', (SOURCE / "actors/admin/metrics.cpp").read_text())
        self.assertEqual(set(listed), set(defined))
        self.assertEqual([name for name, (_, _, description) in listed.items() if not description], [])
        with Node({"admin.listen": "127.0.0.1:0"}, echo=True) as node:
            without_proxy = urllib.request.build_opener(urllib.request.ProxyHandler({}))
            with without_proxy.open(node.ready["console"] + "metrics", timeout=30) as response:
                served = response.read().decode()
        self.assertIn("# TYPE signet_ready gauge", served)
        for name, kind in re.findall(r"^# TYPE (\w+) (\w+)$", served, re.M):
            label = re.search(rf"^{name}\{{(\w+)=", served, re.M)
            self.assertEqual(listed[name][:2], [kind, f"`{label[1]}`" if label else ""], name)

    def test_every_gateway_metric_is_described(self):
        listed = {name.strip("`"): kind for name, kind, _ in rows(self.pages["metrics"].partition("## Gateway")[2])}
        node = self.enterContext(Node())
        gateway = Gateway(node, [node.url], ("http", "https"))
        self.addCleanup(gateway.shut_down)
        gateway.start()
        without_proxy = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        with without_proxy.open(gateway.url("/metrics"), timeout=30) as response:
            self.assertEqual(listed, dict(re.findall(r"^# TYPE (\w+) (\w+)$", response.read().decode(), re.M)))

    def test_every_error_code_and_exit_code_is_listed(self):
        page = self.pages["errors"]
        enum = re.search(r"enum class ec\b.*?\};", (SOURCE / "messages/errors.hpp").read_text(), re.S)[0]
        self.assertEqual(names(page), set(re.findall(r"^  (\w+)(?: = \d+)?,", enum, re.M)))
        exit_code_of = {name.strip("`"): int(number) for name, _, number in rows(page)}
        listed = {int(number) for number in re.findall(r"^\| (\d+) \|", page, re.M)}
        self.assertLessEqual({2, 3, 72, *exit_code_of.values()}, listed)
        for arguments in (("status",), ("id", "new", "not a name")):
            failed = self.signet(*arguments, "--json", check=False)
            self.assertEqual(exit_code_of[json.loads(failed.stdout)["error"]], failed.returncode)

    def test_every_released_name_is_still_listed(self):
        current = current_names(self.directory / "pages")
        for owner, released in released_names().items():
            with self.subTest(owner):
                advice = "a released name must keep working; add the new name as an alias"
                self.assertIn(owner, list(current), advice)
                self.assertEqual(set(released) - set(current[owner]), set(), advice)


if __name__ == "__main__":
    unittest.main()
