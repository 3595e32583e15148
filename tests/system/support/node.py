"""A node process for a test: started on free ports of loopback in a directory of its own, killed, restarted, asked.

The binary is the one that SIGNET_BINARY names (ctest sets it). Nothing here outlives its `with` block.
"""
import json
import os
import pathlib
import select
import shutil
import subprocess
import sys
import time

from tests.system.support import admin
from tests.system.support.commands import Workspace, binary, temporary_directory
from tests.system.support.processes import Server, free_ports, wait_for

SOURCE = pathlib.Path(__file__).resolve().parents[3]
# A test hook for the environment of a node: it deletes what has expired twice a second, instead of every 3 s.
PROMPT_RETENTION = {"SIGNET_TEST_RETENTION_STEP_MS": "500"}


def make_certificate(directory, days=90):
    """cert.pem and key.pem for 127.0.0.1, in place of those that stand. Returns the settings that serve them."""
    certificate, key = directory / "cert.pem", directory / "key.pem"
    subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-subj", "/CN=node", "-days", str(days),
                    "-addext", "subjectAltName=IP:127.0.0.1", "-out", certificate, "-keyout", key], check=True, capture_output=True)
    return {"mqtts": "127.0.0.1:0", "certificate": str(certificate), "key": str(key)}


def javascript(program, *arguments):
    """What a program prints that has Signet and memoryStore of the client library, and its arguments as `given`."""
    program = "import { Signet, memoryStore } from 'signet-client'\nconst given = process.argv.slice(1)\n" + program
    return subprocess.check_output([SOURCE / "clients/javascript/tests/run", "program", program, *map(str, arguments)], text=True, timeout=90).strip()


class NodeProcess(Server, Workspace):
    """What a development node and a node of a cluster have in common. A subclass sets `data` and `address`."""

    program = None  # the process runs this release instead of SIGNET_BINARY; commands do not
    stay_on_hold = False  # otherwise the code that waits for a restored node makes it go live

    @property
    def url(self):
        return "mqtt://%s:%d" % self.address

    def admin(self, path, action, **fields):
        """Calls an endpoint of messages/admin, for example admin("/bots", "show", bot="echo"), without starting a process."""
        return admin.call(self.data, path, action, fields)

    def go_live(self, *words, check=True):
        """Ends the hold of a restored cluster, without a takeover. Returns the finished command."""
        wait_for("the node answers", self.status, 60)
        command = "cluster", "go-live", "--data", self.data, "--yes", "--no-takeover", "--json", *words
        return self.signet(*command, check=check, timeout=180)

    def log(self, first=1):
        """The entries of `signet log --json`, also while the node runs."""
        done = self.signet("log", self.data, "--json", "--from", first, timeout=600)
        return [json.loads(line) for line in done.stdout.splitlines()]

    def events(self, kind=None):
        """Security events in the log, in order."""
        found = []
        for entry in self.log():
            found += entry["events"]
        return [event for event in found if kind is None or event["kind"] == kind]

    def dead_letters(self, bot):
        """The first 100."""
        return self.admin("/bots", "dead-letters", bot=bot)

    def bot_stats(self, bot):
        return self.admin("/bots", "show", bot=bot)

    def bot_log(self, bot):
        """The entries of `signet bot tail`. There are none until the bot has started on this node."""
        try:
            return self.admin("/bots", "tail", bot=bot)["lines"]
        except admin.AdminError as refusal:
            if refusal.error != "not_found":
                raise
            return []

    def bot_log_text(self, bot):
        return "".join(each["line"] + "\n" for each in self.bot_log(bot))

    def lift_quotas(self, check=True):
        self.signet("member", "quota", "--data", self.data, "--messages-per-day", "unlimited", "--bytes-per-day", "unlimited",
                    check=check)


class Node(NodeProcess):
    """with Node() as node: node.address is (host, port) for MQTT, node.ws the URL for WebSocket.

    settings: {"sessions.idle_s": 20} and so on, given in the environment. echo: with the echo bot.
    variables: added to the environment as they are.
    """

    def __init__(self, settings=None, echo=False, keep=False, variables=None, stay_on_hold=False):
        self.directory = temporary_directory()
        super().__init__(self.directory / "node.log")
        self.data = self.directory / "data"
        self.settings = settings or {}
        self.variables = dict(variables or {})
        self.echo = echo
        self.keep = keep
        self.stay_on_hold = stay_on_hold
        self.ports = dict(zip(("mqtt", "ws"), free_ports(2)))

    def __enter__(self):
        try:
            self.start()
        except BaseException:
            self.__exit__(*sys.exc_info())
            raise
        return self

    def __exit__(self, kind, value, trace):
        self.shut_down()
        if kind is not None and self.logfile.exists():
            sys.stderr.write("--- last lines of the node's log\n" + self.logfile.read_text()[-4000:])
        if not self.keep:
            shutil.rmtree(self.directory, ignore_errors=True)

    def environment(self):
        env = super().environment() | self.variables
        for key, value in self.settings.items():
            env["SIGNET_" + key.upper().replace(".", "_")] = str(value)
        return env

    def command(self):
        return [self.program or binary(), "dev", "--data", str(self.data), "--mqtt", str(self.ports["mqtt"]), "--ws",
                str(self.ports["ws"]), "--home", str(self.home), "--json"] + ([] if self.echo else ["--no-echo"])

    def start(self, timeout=60):
        """Starts it and waits until it says that it is ready. The ports of the first start are kept."""
        self.spawn(self.command(), subprocess.PIPE, env=self.environment(), cwd=self.directory)
        deadline = time.monotonic() + timeout
        line = b""
        while not line.endswith(b"\n"):
            if not select.select([self.process.stdout], [], [], max(0, deadline - time.monotonic()))[0]:
                self.kill()
                raise RuntimeError("the node is not ready in time")
            more = os.read(self.process.stdout.fileno(), 65536)
            if not more:
                raise RuntimeError(f"the node ended with {self.process.wait()}")
            line += more
        self.ready = json.loads(line)
        if self.ready.get("on_hold") and not self.stay_on_hold:
            self.go_live()
            self.ready["listening"] = self.status()["listening"]
        for url in self.ready["listening"]:
            scheme, _, rest = url.partition("://")
            self.ports[scheme] = int(rest.rsplit(":", 1)[1])
        self.node_key = bytes.fromhex(self.ready["node_key"])
        self.cluster = bytes.fromhex(self.ready["cluster"])
        return self

    @property
    def address(self):
        return ("127.0.0.1", self.ports["mqtt"])

    @property
    def ws(self):
        return f"ws://127.0.0.1:{self.ports['ws']}/mqtt"

    def bot(self, name="echo"):
        return bytes.fromhex(self.ready["bots"][name])

    def status(self):
        return admin.request(self.data, "/status")

    def verify(self):
        """`signet verify` on the stopped node: its last line."""
        return self.signet("verify", self.data).stdout.splitlines()[-1]
