"""The sandbox: what is closed to a program that has the same user as the files and processes it goes for, and what becomes of
bots where files cannot be closed."""
import contextlib
import os
import pathlib
import shutil
import subprocess
import tempfile
import unittest

from tests.system.bots.cluster_bots import BOTS
from tests.system.bots.system_calls import allowed_by_unit, only, without
from tests.system.support.cluster import free_ports, wait_for

SIGNET, PROBER = os.environ["SIGNET_BINARY"], os.environ["SIGNET_PROBER"]
UNIT = pathlib.Path(__file__).resolve().parents[3] / "tools/systemd/signet@.service"
DENIED = "Operation not permitted"
NOBODY = 65534
LANDLOCK = "landlock_create_ruleset"


def run_in_sandbox(*arguments, network="no-network", signet=SIGNET, limit=lambda: None, **more):
    program = os.memfd_create("prober", 0)  # open in what is started
    os.write(program, pathlib.Path(PROBER).read_bytes())

    def prepare():
        os.dup2(program, 3)
        limit()
    done = subprocess.run([signet, "bot-sandbox", "prober", "256", network, str(os.getpid()), *map(str, arguments)],
                          preexec_fn=prepare, close_fds=False, stdin=subprocess.DEVNULL, capture_output=True, timeout=60, text=True,
                          **more)
    os.close(program)
    return done


def in_sandbox(*arguments, **more):
    done = run_in_sandbox(*arguments, **more)
    assert done.returncode == 0, done.stderr
    return done.stdout


def answers(text):
    return dict(line.split(": ", 1) for line in text.splitlines())


class Sandbox(unittest.TestCase):
    def setUp(self):
        directory = tempfile.TemporaryDirectory()
        self.addCleanup(directory.cleanup)
        self.directory = pathlib.Path(directory.name)
        self.directory.chmod(0o755)
        self.user = int(in_sandbox("--user"))
        # A process and a file of that user, as a node's are that does not run as root.
        self.same_user = {} if self.user == os.getuid() else {"user": self.user, "group": self.user, "extra_groups": []}
        self.node = subprocess.Popen(["sleep", "600"], **self.same_user)
        self.addCleanup(self.node.wait)
        self.addCleanup(self.node.kill)
        self.file = self.directory / "data"
        self.file.write_text("everything")
        os.chown(self.file, self.user, -1)

    def test_the_unit_lets_bots_compile_while_they_run(self):
        self.assertNotRegex(UNIT.read_text(), "(?m)^MemoryDenyWriteExecute")

    def test_a_bot_cannot_harm_a_node_of_the_same_user(self):
        for network in ("no-network", "network"):
            got = answers(in_sandbox(self.node.pid, self.file, network=network))
            self.assertEqual(got, dict.fromkeys(got, DENIED), network)
            self.assertGreater(len(got), 10)
        self.assertEqual(self.file.read_text(), "everything")
        # All of it works without the sandbox.
        prober = self.directory / "prober"
        shutil.copy(PROBER, prober)
        prober.chmod(0o755)
        free = answers(subprocess.run([prober, str(self.node.pid), self.file], stdout=subprocess.PIPE, check=True, text=True,
                                      **self.same_user).stdout)
        self.assertEqual(free, dict.fromkeys(got, "allowed"))

    def test_a_program_is_asked_for_its_name_in_the_sandbox(self):
        trace = self.directory / "trace"
        script = self.directory / "bot"
        script.write_text(f"#!/bin/sh\nid >{trace}\necho '{{\"name\":\"bot\"}}'\n")
        script.chmod(0o755)
        refused = subprocess.run([SIGNET, "bot", "deploy", script, "--data", self.directory], capture_output=True, text=True)
        self.assertNotEqual(refused.returncode, 0)
        self.assertIn("is the node running", refused.stderr)  # so it has said who it is
        self.assertFalse(trace.exists())


class NotRoot(unittest.TestCase):
    """A node as the systemd unit runs it: with a user that is not root, to whom the files of the node belong."""

    def setUp(self):
        directory = tempfile.TemporaryDirectory()
        self.addCleanup(directory.cleanup)
        self.directory = pathlib.Path(directory.name)
        self.user = {} if os.getuid() != 0 else {"user": NOBODY, "group": NOBODY, "extra_groups": []}
        self.directory.chmod(0o755)
        self.home = self.directory / "home"
        self.home.mkdir(mode=0o700)
        if self.user:
            os.chown(self.home, NOBODY, NOBODY)
        self.signet = self.directory / "signet"  # where this user may read it
        shutil.copy(SIGNET, self.signet)

    def run_in_sandbox(self, limit, trusts_bots="false"):
        return run_in_sandbox("--user", signet=self.signet, limit=limit, env={"SIGNET_NODE_UNCONFINED_BOTS": trusts_bots}, **self.user)

    def test_a_program_that_could_read_the_keys_is_not_started_unless_the_operator_says_so(self):
        refused = self.run_in_sandbox(without(LANDLOCK))
        self.assertEqual((refused.returncode, refused.stdout), (126, ""))
        self.assertIn("node.unconfined_bots = true", refused.stderr)
        self.assertEqual(self.run_in_sandbox(without(LANDLOCK), "true").returncode, 0)
        self.assertEqual(self.run_in_sandbox(lambda: None).stderr, "")

    @contextlib.contextmanager
    def node(self, limit, trusts_bots="false"):
        """A node whose cluster.conf says so, and which the kernel limits as its commands. Gives its data directory."""
        self.limit = limit
        data, conf = self.home / trusts_bots, self.home / "cluster.conf"
        conf.write_text(f'[node]\ndata = "{data}"\nunconfined_bots = {trusts_bots}\n[listen]\nmqtt = "127.0.0.1:{free_ports(1)[0]}"\n')
        made = self.run_signet("node", "init", "--config", conf)
        self.assertEqual(made.returncode, 0, made.stderr)
        node = subprocess.Popen([self.signet, "node", "--config", conf], stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL,
                                cwd=self.home, preexec_fn=limit, **self.user)
        try:
            wait_for("the node", lambda: self.run_signet("status", "--ready", "--data", data).returncode == 0)
            yield data
        finally:
            node.kill()
            node.wait()

    def run_signet(self, *arguments, **more):
        return subprocess.run([self.signet, *map(str, arguments)], capture_output=True, text=True, timeout=60, cwd=self.home,
                              preexec_fn=self.limit, **self.user, **more)

    def deploy(self, data, **more):
        program = self.directory / "counter"
        shutil.copy(BOTS / "bot_counter", program)
        return self.run_signet("bot", "deploy", program, "--data", data, "--home", self.home, **more)

    def log(self, data):
        return self.run_signet("bot", "tail", "counter", "--data", data).stdout

    def test_cluster_conf_decides_for_the_bots_of_a_node(self):
        for trusts_bots, code, said in (("false", 1, "sandbox: not started"), ("true", 0, "this bot can read the node's keys")):
            with self.subTest(trusts_bots), self.node(without(LANDLOCK), trusts_bots) as data:
                self.assertIn("node.unconfined_bots", self.deploy(data).stderr)  # the command does not run it either
                done = self.deploy(data, env={"SIGNET_NODE_UNCONFINED_BOTS": "true"})
                self.assertEqual(done.returncode, code)
                wait_for(said, lambda: said in (done.stderr if code else self.log(data)))

    @unittest.skipUnless(shutil.which("systemd-analyze"), "needs the names that systemd has for groups of system calls")
    @unittest.skipIf("ASAN_OPTIONS" in os.environ, "AddressSanitizer looks for leaks by tracing, which the unit forbids")
    def test_the_systemd_unit_lets_a_node_lock_up_its_bots(self):
        with self.node(only(allowed_by_unit(UNIT))) as data:
            deployed = self.deploy(data)
            self.assertEqual((deployed.returncode, deployed.stderr), (0, ""))
            wait_for("its process", lambda: "process ready" in self.run_signet("bot", "stats", "counter", "--data", data).stdout)
            self.assertEqual(self.log(data), "")


if __name__ == "__main__":
    unittest.main()
