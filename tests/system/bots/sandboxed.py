"""A base for tests that deploy programs to a node of their own, which may run as a user other than root."""
import os
import pathlib
import shutil
import unittest
from typing import Any
from unittest import mock

from tests.system.bots.juggling import Juggling
from tests.system.support.cluster import wait_for
from tests.system.support.commands import binary
from tests.system.support.node import Node

LANGUAGES = pathlib.Path(__file__).resolve().parent / "languages"
SANDBOX = LANGUAGES.parent / "sandbox"
NOBODY = 65534

needs_memory_limit = unittest.skipIf("ASAN_OPTIONS" in os.environ, "a sanitized build sets no memory limit")


class UnprivilegedNode(Node):
    """Under root, this node and its commands run as nobody. Its files are private, as they are for a service."""

    def __init__(self) -> None:
        super().__init__()
        self.program = shutil.copy(binary(), self.directory)
        if os.getuid() == 0:
            os.chown(self.directory, NOBODY, NOBODY)
            self.command_prefix = ("setpriv", f"--reuid={NOBODY}", f"--regid={NOBODY}", "--clear-groups")

    def command(self) -> list[str]:
        return [*self.command_prefix, *super().command()]

    def signet(self, *arguments: Any, **how: Any) -> Any:
        with mock.patch.dict(os.environ, SIGNET_BINARY=self.program):
            return super().signet(*arguments, **how)


class Sandboxed(Juggling):
    """Every bot of these tests is named plain."""

    def start(self, node: Node) -> None:
        self.node = self.enterContext(node)
        self.signet, self.here = node.signet, node.directory

    def deploy(self, program: Any, *flags: str) -> str:
        """Returns the hash of the program."""
        deployed = self.order("bot", "deploy", program, *flags)[-1]
        self.bots = {"plain": bytes.fromhex(deployed["identity"])}
        return deployed["program"]

    def deploy_evaluator(self, network: bool = False) -> None:
        """Deploys languages/evaluator.py as a directory, so that its statements can import the modules of sandbox/."""
        directory = self.here / "evaluator"
        directory.mkdir()
        for module in SANDBOX.glob("*.py"):
            shutil.copy(module, directory)
        options = f'"network": {network}, "turn_timeout_ms": 60_000, "attempts_max"'
        (directory / "bot").write_text((LANGUAGES / "evaluator.py").read_text().replace('"attempts_max"', options))
        (directory / "bot").chmod(0o755)
        self.deploy(directory, *(["--allow-network"] if network else []))

    def answer(self, text: str) -> str:
        return self.person("plain")(text)[0]

    def error_of(self, text: str, bot: str = "plain") -> str:
        """Sends a text whose turn fails, and returns the error of its dead letter."""
        says = self.person(bot)
        says(text, answers=0)

        def errors() -> list[str]:
            return [each["error"] for each in self.node.dead_letters(bot) if each["user"] == says.who]

        return wait_for("the dead letter", errors, 60)[0]

    def wait_for_log(self, text: str) -> None:
        wait_for(f"{text!r} in the log", lambda: text in self.node.bot_log_text("plain"))
