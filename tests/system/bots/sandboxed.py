"""A base for tests that deploy programs to a node of their own, which may run as a user other than root."""
import os
import pathlib
import shutil
import sys
from typing import Any
from unittest import mock

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "support"))
from cluster import wait_for  # noqa: E402
from commands import binary  # noqa: E402
from juggling import Juggling  # noqa: E402
from node import Node  # noqa: E402

LANGUAGES = pathlib.Path(__file__).resolve().parent / "languages"
NOBODY = 65534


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

    def deploy(self, program: Any) -> str:
        """Returns the hash of the program."""
        deployed = self.order("bot", "deploy", program)[-1]
        self.bots = {"plain": bytes.fromhex(deployed["identity"])}
        return deployed["program"]

    def answer(self, text: str) -> str:
        return self.person("plain")(text)[0]

    def error_of(self, text: str) -> str:
        """Sends a text whose turn fails, and returns the error of its dead letter."""
        says = self.person("plain")
        says(text, answers=0)

        def errors() -> list[str]:
            letters = self.order("bot", "dead-letters", "plain")[0]
            return [each["error"] for each in letters if each["user"] == says.who]

        return wait_for("the dead letter", errors, 60)[0]

    def wait_for_log(self, text: str) -> None:
        wait_for(f"{text!r} in the log", lambda: text in self.shown("bot", "tail", "plain"))
