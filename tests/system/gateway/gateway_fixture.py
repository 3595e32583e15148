"""A gateway process beside a node or a cluster, and a base class for tests that share one of each."""

import base64
import dataclasses
import json
import pathlib
import subprocess
import unittest
import urllib.request
import uuid
from typing import Any

from tests.system.support.commands import Workspace, binary
from tests.system.support.node import Node, make_certificate
from tests.system.support.processes import Server, free_ports, wait_for
from tests.system.support.talking import lines

Json = dict[str, Any]


@dataclasses.dataclass
class Account:
    name: str
    permalink: str
    password: str
    webhook_secret: str | None = None


def body_of(message: Json) -> bytes:
    """The body of a message that `signet inbox --json` has printed."""
    if "text" in message:
        return message["text"].encode()
    return base64.urlsafe_b64decode(message["body_base64url"] + "==")


class Gateway(Server):
    """`signet gateway run` in the home of a Node or a Cluster. It keeps its ports when it is started again.

    `listeners` are the names of listener flags. With one that uses TLS, `certificate` is the file to trust.
    """

    def __init__(
        self, workspace: Workspace, node_urls: list[str], listeners: tuple[str, ...] = ("mqtt", "http")
    ) -> None:
        super().__init__(workspace.directory / "gateway.log")
        self.workspace = workspace
        self.node_urls = node_urls
        self.ports = dict(zip(listeners, free_ports(len(listeners))))
        self.flags = [word for name, port in self.ports.items() for word in (f"--{name}", str(port))]
        if {"mqtts", "wss", "https"} & set(listeners):
            tls = make_certificate(workspace.directory)
            self.certificate = tls["certificate"]
            self.flags += ["--certificate", tls["certificate"], "--key", tls["key"]]

    def start(self, **variables: str) -> None:
        """Returns when the gateway listens. `variables` are added to its environment."""
        command = [binary(), "gateway", "run", *self.flags, "--node", ",".join(self.node_urls), "--json"]
        environment = {**self.workspace.environment(), **variables}
        self.spawn(command, subprocess.PIPE, env=environment, cwd=self.workspace.directory)
        with self.process.stdout as output:
            line = output.readline()
        self.ready = json.loads(line or "{}")
        if not self.ready.get("ready"):
            self.shut_down()
            raise RuntimeError(f"the gateway did not start: {line!r}\n{self.words()[-4000:]}")

    def restart(self, **variables: str) -> None:
        """Ends the gateway with SIGKILL if it runs, and starts it again."""
        self.shut_down()
        self.start(**variables)

    def url(self, path: str = "") -> str:
        return f"http://127.0.0.1:{self.ports['http']}{path}"

    def metrics(self) -> dict[str, float]:
        """The samples of /metrics, without the prefix signet_gateway_."""
        with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(self.url("/metrics"), timeout=30) as got:
            samples = [line.rsplit(" ", 1) for line in got.read().decode().splitlines() if line and line[0] != "#"]
        return {name.removeprefix("signet_gateway_"): float(value) for name, value in samples}

    def wait_until_acknowledged(self, total: float) -> None:
        """Unlike reading the inbox over HTTP, this adds no reader to an account."""
        wait_for(f"{total} acknowledgements", lambda: self.metrics()["messages_acknowledged_total"] >= total)

    def threads(self) -> int:
        return len(list(pathlib.Path(f"/proc/{self.process.pid}/task").iterdir()))

    def log_lines(self, *parts: str) -> list[str]:
        """The lines of the log, from all runs, that contain all of `parts`."""
        return [line for line in self.words().split("\n") if all(part in line for part in parts)]

    def wait_for_log(self, *parts: str) -> str:
        return wait_for(f"a log line with {parts}", lambda: self.log_lines(*parts))[-1]

    def command(self, *words: object) -> list[Json]:
        """Runs a signet command that needs no node, such as `gateway list`, and returns its JSON lines."""
        return lines(self.workspace.signet(*words, "--json"))

    def talk(self, *words: object, input: str | None = None) -> list[Json]:
        """Runs a signet command that connects to a node, and returns its JSON lines."""
        return lines(self.workspace.signet(*words, "--node", ",".join(self.node_urls), "--json", input=input))

    def add_account(self, name: str, *options: object) -> Account:
        return Account(**self.talk("gateway", "add", name, *options)[-1])

    def add_person(self, name: str, private: bool = True) -> str:
        """Publishes an identity that is not an account, and returns its permalink."""
        self.workspace.signet("id", "new", name)
        self.talk("id", "publish", name, "--privacy", "required" if private else "off")
        return self.talk("id", "show", name)[-1]["permalink"]

    def send(self, to: str, *words: object, author: str = "bob", input: str | None = None) -> list[Json]:
        """Runs `signet send`; `words` are its text and options."""
        return self.talk("send", "--as", author, "--to", to, *words, input=input)

    def inbox(self, name: str = "bob", count: int = 0, options: tuple[object, ...] = ()) -> list[Json]:
        """Reads and acknowledges a person's messages: all that the cluster has accepted, and at least `count`.

        A marker that the person sends to their own inbox shows where it ends, so an empty result needs no timeout.
        """
        read = ("inbox", "--as", name, "--privacy", "off", *options)  # decrypts, but announces no key
        found = self.talk(*read, "--limit", count, "--wait", 30) if count else []
        marker = uuid.uuid4().hex
        self.send(name, marker, "--privacy", "off", author=name)

        def has_reached_marker() -> bool:
            found.extend(self.talk(*read, "--wait", 0.02))
            return any(each.get("text") == marker for each in found)

        wait_for(f"the end of the inbox of {name}", has_reached_marker)
        return [each for each in found if each.get("text") != marker]

    def bodies(self, name: str = "bob", count: int = 0) -> list[bytes]:
        return [body_of(each) for each in self.inbox(name, count)]


class GatewayTest(unittest.TestCase):
    """The tests of a class share `node`, a running `gateway`, and bob, whose permalink is `bob`."""

    listeners: tuple[str, ...] = ("mqtt", "http")
    node_settings: dict[str, object] = {}
    echo = False

    @classmethod
    def setUpClass(cls) -> None:
        cls.node = cls.enterClassContext(Node(cls.node_settings, echo=cls.echo))
        cls.gateway = Gateway(cls.node, [cls.node.url], cls.listeners)
        cls.addClassCleanup(cls.gateway.shut_down)
        cls.bob = cls.gateway.add_person("bob")
        cls.gateway.start()

    def add_account(self, *options: object, allow: str | None = "bob") -> Account:
        """An account with a new name, so that no test sees the messages or the sessions of another."""
        allowed = ("--allow", allow) if allow else ()
        return self.gateway.add_account(f"device-{uuid.uuid4().hex[:8]}", *allowed, *options)
