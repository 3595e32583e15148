"""Extends the cluster of tests/system/support for fault injection: each node has a host (sandbox.py), a disk, a clock and a
configuration file of its own, and a history records what happens to it."""
import contextlib
import http.client
import json
import os
import shutil
import signal
import subprocess
import time

from tools.chaos import sandbox
from tools.chaos.links import Links

from tests.system.support import cluster as harness
from tests.system.support.commands import Workspace, binary  # noqa: F401  (the chaos scripts import binary from here)
from tests.system.support.processes import free_ports

FAKETIME = "/usr/lib/x86_64-linux-gnu/faketime/libfaketimeMT.so.1"
NAMES = "abcdefghijklmnopqrstuvwxyz"
CODES = {"invariant": 70, "io": 71, "fenced": 72, "configuration": 73}


def prepare_node_process():
    """libfaketime does without its semaphore if the name is taken. A node that restarts itself with execve may end a
    thread that holds it, and the new program would then wait forever."""
    sandbox.die_with_parent()
    open(f"/dev/shm/sem.faketime_sem_{os.getpid()}", "a").close()


class History:
    """The driver's own history: what it did to the nodes, and what it measured."""

    def __init__(self, path):
        self.file = os.open(path, os.O_WRONLY | os.O_CREAT | os.O_APPEND, 0o600)

    def write(self, kind, t=None, **fields):
        line = {"t": time.monotonic_ns() if t is None else t, "kind": kind, **fields}
        os.write(self.file, (json.dumps(line) + "\n").encode())


class Node(harness.Member):
    """A node of the cluster: keys, store, configuration and process. `folder`: where, if not below its name."""

    # Commands such as verify and restore read a whole store, which grows larger on a slow machine because the load lasts longer.
    command_timeout_s = 600
    status_timeout_s = 1
    environment = Workspace.environment     # its home is its own directory, not that of the cluster

    def __init__(self, cluster, name, number, founder=True, folder=None):
        super().__init__(cluster, name, founder)
        self.host = sandbox.Host(number)
        self.ip, self.command_prefix = self.host.address, self.host.enter_command()
        self.before_start = prepare_node_process
        self.directory = cluster.directory / (folder or name)
        self.conf, self.logfile = self.directory / "cluster.conf", self.directory / "node.log"
        self.disk = self.directory / "disk"
        self.data = self.disk / "data"
        self.disk.mkdir(parents=True)
        if cluster.disk_mib:
            subprocess.run(["mount", "-t", "tmpfs", "-o", f"size={cluster.disk_mib}m", "disk", self.disk], check=True)
        if sandbox.has_namespaces():
            self.mqtt, self.link = 1883, 7600
        self.clock_file = self.directory / "clock"
        self.clock_file.write_text("+0")
        self.paused = False
        self.gateway_port, self.gateway_link = free_ports(2)

    def copy_store(self, target):
        """The data directory as it stands, without sockets."""
        shutil.copytree(self.data, target, ignore=lambda _, names: [name for name in names if name.endswith(".sock")])

    def twin(self, number):
        """Another node with the same name, keys and store, on another host. This one must be stopped."""
        other = Node(self.cluster, self.name, number, self.founder, f"{self.name}-twin-{number}")
        self.copy_store(other.data)
        text = self.conf.read_text().replace(str(self.data), str(other.data)).replace(self.host.address,
                                                                                     other.host.address)
        for peer in self.cluster.nodes:     # its host has no proxy
            text = text.replace(f'"{self.cluster.dialled_address(self, peer)}"', f'"{peer.link_address}"')
        other.conf.write_text(text)
        other.node_key, other.link_key = self.node_key, self.link_key
        return other

    def discard(self):
        """Ends its process, its host and its disk."""
        if self.running():
            self.process.kill()
            self.exited([-signal.SIGKILL])
        self.host.close()
        if self.cluster.disk_mib:
            subprocess.run(["umount", "-l", self.disk], check=True)
        shutil.rmtree(self.directory)

    # --- its process

    def start(self):
        assert not self.running()
        clock = dict(LD_PRELOAD=FAKETIME, DONT_FAKE_MONOTONIC="1", FAKETIME_CACHE_DURATION="1",
                     FAKETIME_TIMESTAMP_FILE=str(self.clock_file), FAKETIME_DONT_RESET="1")
        # An older release ignores these variables, and would refuse the same keys in its file.
        gateway = dict(SIGNET_GATEWAY_HTTP=f"{self.ip}:{self.gateway_port}", SIGNET_GATEWAY_LINK_PORT=str(self.gateway_link))
        with open(self.directory / "node.out", "ab") as out:
            super().start(out, **(clock if self.cluster.fake_clocks else {}), **(gateway if self.cluster.runs_gateway else {}))

    def exited(self, expected):
        """Records the end of the process. Returns its code."""
        code, self.process = self.process.wait(), None
        self.cluster.history.write("exited", node=self.name, code=code, expected=list(expected))
        return code

    def kill(self):
        """SIGKILL. True if this ended it."""
        self.cluster.history.write("killed", node=self.name)
        super().kill()
        self.paused = False
        return self.exited([-signal.SIGKILL]) == -signal.SIGKILL

    def stop(self):
        try:
            super().stop()
        except subprocess.TimeoutExpired:
            os.kill(self.process.pid, signal.SIGABRT)
        return self.exited([0])

    def pause(self, yes):
        os.kill(self.process.pid, signal.SIGSTOP if yes else signal.SIGCONT)
        self.paused = yes

    def is_stopped(self):
        return self.stat()[0] == "T"

    # --- what it says

    def status(self):
        return {} if self.paused else super().status()

    def replica(self):
        """The replica's part of its status: role, term, last_index, applied_index; {} if it does not answer."""
        found = super().replica()
        if "applied_index" in found and self.name not in self.cluster.silent:
            self.cluster.history.write("applied", node=self.name, index=found["applied_index"],
                                       state=found.get("state_hash"))
        return found

    def ask(self, path, request):
        """The answer of its admin API, or None if it refuses or does not answer."""
        connection = harness.AdminConnection(self.data / "admin.sock", 30)
        with contextlib.closing(connection), contextlib.suppress(OSError, http.client.HTTPException):
            connection.request("POST", path, json.dumps(request))
            answer = connection.getresponse()
            return json.loads(answer.read()) if answer.status == 200 else None

    def usage(self, entries):
        """Memory, descriptors, disk, with the limits that the checker holds against them."""
        rss = self.resident_bytes("VmRSS")
        fds = len(os.listdir(f"/proc/{self.process.pid}/fd"))
        disk = sum(path.stat().st_blocks * 512 for path in self.data.rglob("*") if path.is_file())
        self.cluster.history.write("usage", node=self.name, rss_bytes=rss, fds=fds, disk_bytes=disk, limits={
            "rss_bytes": 1 << 30, "fds": 1000, "disk_bytes": (128 << 20) + 16384 * entries})


class Cluster(harness.Cluster):
    """with Cluster(3, settings) as cluster: founded and started.

    disk_mib: each node's data on a file system of its own of that size; 0: a plain directory. fake_clocks: nodes run
    under libfaketime, so that their wall clocks can be stepped. proxy_seed: nodes dial each other through proxies of
    ours; None: directly. linked: whether nodes have links; as a rule when there are several.
    """

    directory_prefix = "signet-chaos-"

    def __init__(self, count, settings, disk_mib=0, fake_clocks=False, echo=True, proxy_seed=None, linked=None,
                 runs_gateway=False):
        super().__init__("", linked=count > 1 if linked is None else linked)
        self.runs_gateway = runs_gateway
        self.history_folder = self.directory / "history"
        self.history_folder.mkdir()
        self.history = History(self.history_folder / "driver.history.jsonl")
        self.disk_mib = disk_mib if sandbox.has_namespaces() else 0
        self.fake_clocks = fake_clocks
        self.settings = {"node": {"echo_bot": echo}, "limits": harness.LIMITS_FOR_LOAD, **settings}
        self.nodes = self.members      # one list with two names
        self.made = 0                  # nodes, gone ones too
        self.links = Links(proxy_seed) if proxy_seed is not None else None
        self.held_before = 0
        self.silent = set()            # nodes whose word about their state is not recorded
        self.dumped = {}               # node -> newest applied index in a dump
        self.dumps = 0
        try:
            for i in range(count):
                self.add_node()
            self.start(tries=1)        # the proxies know the ports, so they cannot be replaced
        except BaseException:
            self.close()
            raise

    def __enter__(self):
        return self

    def __exit__(self, kind, value, trace):
        self.close(kind is not None)

    def add_node(self, founder=True):
        node = Node(self, NAMES[self.made], self.made, founder)
        self.made += 1
        if self.links:
            self.links.add(node, self.nodes)
        self.nodes.append(node)
        return node

    # --- configuration

    def dialled_address(self, own, peer):
        return self.links.address(own, peer) if self.links and peer is not own else peer.link_address

    def found(self):
        super().found()
        if self.linked:
            self.write()               # a node alone is founded before the file names its link key

    def join(self, *nodes):
        """Starts nodes that were added: they have keys, a line in everybody's file, and wait to be members."""
        self.initialise(nodes)
        for node in nodes:
            node.start()

    def forget(self, node):
        """The node is gone for good."""
        self.nodes.remove(node)
        node.discard()
        self.write()

    # --- the network between nodes

    def cut(self, source, target):
        """What source says no longer reaches target, until `heal`."""
        if sandbox.has_namespaces():
            target.host.drop_from(source.host.address)
        else:
            self.held_before = self.links.count("held")
            self.links.set(source, target, {"hold": True})

    def stopped(self):
        """How many packets, or pieces of a stream, the present cuts have stopped."""
        if sandbox.has_namespaces():
            return sum(node.host.dropped() for node in self.nodes)
        return self.links.count("held") - self.held_before

    def heal(self):
        """Ends all cuts."""
        if sandbox.has_namespaces():
            for node in self.nodes:
                node.host.pass_all()
        else:
            self.links.pass_all()

    # --- what holds of all

    def client_nodes(self):
        """For clients: where the nodes are, and their keys."""
        return [{"name": node.name, "address": list(node.address), "node_key": node.node_key} for node in self.nodes]

    def note_new_store(self, node):
        """The store of this node was replaced on purpose, so its applied index may go back."""
        self.history.write("reset", node=node.name)
        self.dumped.pop(node.name, None)

    def dump(self):
        """Of every node, the newest entries it holds."""
        for node in self.nodes:
            if not (node.data / "data.mdb").exists():
                continue
            entries = node.log(max(1, self.dumped.get(node.name, 0) - 20))
            with open(self.history_folder / f"{node.name}-{self.dumps:04}.dump.jsonl", "w") as out:
                for entry in entries:
                    out.write(json.dumps({key: entry[key] for key in ("index", "hash", "applied")}) + "\n")
            self.dumped[node.name] = max([e["index"] for e in entries if e["applied"]], default=0)
        self.dumps += 1

    def bot(self, timeout=30):
        """The echo bot's permalink in hex, once it is deployed."""
        def deployed():
            bodies = (entry.get("entry") or {} for node in self.nodes for entry in node.log() if entry["applied"])
            return next((body["bot"] for body in bodies if body.get("kind") == "bot_deployed"), None)
        return harness.wait_for("the deployment of the echo bot", deployed, timeout)

    def close(self, failed=False):
        for node in self.nodes:
            node.shut_down()
            if failed:
                print(f"--- end of the log of node {node.name}\n{node.words()[-2000:]}")
            if self.disk_mib:
                subprocess.run(["umount", "-l", node.disk], check=False)
            node.host.close()
        if self.links:
            self.links.close()
        if not failed and not os.environ.get("SIGNET_CHAOS_KEEP"):
            shutil.rmtree(self.directory, ignore_errors=True)
        else:
            print(f"kept: {self.directory}")
