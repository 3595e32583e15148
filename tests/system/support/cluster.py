"""Node processes of one cluster, on free ports of loopback, with one cluster.conf for all. System tests and benchmarks
use it as it is; tools/chaos/chaos_cluster.py extends it.

The binary is the one that SIGNET_BINARY names (ctest sets it). Nothing here outlives its `with` block.
"""
import json
import os
import shutil
import subprocess
import sys

from tests.system.client.signet_client.envelope import SigningKey
from tests.system.support import admin
from tests.system.support.admin import AdminConnection  # noqa: F401
from tests.system.support.commands import Workspace, temporary_directory
from tests.system.support.node import NodeProcess, binary
from tests.system.support.processes import free_ports, poll, wait_for

# For load generators, which log in many identities from one address.
LIMITS_FOR_LOAD = {"unauthenticated_per_address": 4096, "verifications_per_address": 2000, "verifications_total": 5000,
                   "failed_logins_per_address": 100000, "identities_per_second": 10000}


def wait_until_live(what, nodes, field):
    """Waits for this field in the status of all nodes. If they are all on hold after a restore, they go live."""
    def is_live():
        statuses = [each.status() for each in nodes]
        if statuses and all(status.get("on_hold") for status in statuses):
            if any(each.stay_on_hold for each in nodes):
                return True
            nodes[0].go_live()
            statuses = [each.status() for each in nodes]
        return all(status.get(field) for status in statuses)
    wait_for(what, is_live, 60)


class Member(NodeProcess):
    """One node of the cluster."""

    ip = "127.0.0.1"
    status_timeout_s = 5

    def __init__(self, cluster, name, founder=True):
        super().__init__(cluster.directory / f"{name}.log")
        self.cluster, self.name, self.founder = cluster, name, founder
        self.directory, self.conf = cluster.directory, cluster.conf
        self.data = cluster.directory / name
        self.mqtt, self.link = free_ports(2)
        self.link_key = None
        self.node_key = None
        self.link_listener = None  # another port than the one that is dialled, as behind a NAT
        self.before_start = None   # a preexec_fn

    @property
    def address(self):
        return (self.ip, self.mqtt)

    @property
    def link_address(self):
        return f"{self.ip}:{self.link}"

    def environment(self):
        return self.cluster.environment()

    def make_link_key(self):
        """Writes the key that a first `signet node init` would generate, so that one `init` is enough to found a cluster."""
        key, file = SigningKey(), self.data / "keys/link.seed"
        for directory in self.data, file.parent:
            directory.mkdir(0o700, exist_ok=True)
        file.touch(0o600)
        file.write_text(f"signet-seed-v1 {key.seed.hex()}\n")
        self.link_key = key.public.hex()

    def init(self):
        """`signet node init`; may be called again. Returns what it says."""
        said = json.loads(self.signet("node", "init", "--config", self.conf, "--name", self.name,
                                      "--json").stdout.splitlines()[-1])
        self.link_key, self.node_key = said["link_key"], said["node_key"]
        return said

    def start(self, stdout=subprocess.DEVNULL, **variables):
        """`variables` are added to the environment of the process."""
        self.spawn([*self.command_prefix, self.program or binary(), "node", "--config", str(self.conf), "--name", self.name, "--json"],
                   stdout, env={**self.environment(), **variables}, cwd=self.directory, preexec_fn=self.before_start)

    def status(self):
        """JSON of its admin socket, or {} while it does not answer."""
        if not self.running():
            return {}
        try:
            return admin.request(self.data, "/status", timeout=self.status_timeout_s)
        except admin.AdminError:
            return {}

    def replica(self):
        return self.status().get("replica") or {}

    def verify(self):
        """`signet verify --json` on the stopped node."""
        return json.loads(self.signet("verify", self.data, "--json", timeout=300).stdout.splitlines()[-1])


class Cluster(Workspace):
    """with Cluster("abc") as cluster: founded by these nodes, and started. cluster["a"] is one of them.

    settings: {"sessions": {"idle_s": 20}} and so on, for all. linked: whether nodes listen for other nodes.
    variables: added to the environment of its nodes and commands.
    The cluster admits anyone unless the settings name another policy.
    """

    directory_prefix = "signet-test-"
    default_policy = {"admission": "open"}  # releases before 0.4.0 refuse this key, and are open without it

    def __init__(self, names, settings=None, started=True, linked=True, variables=None):
        self.directory = temporary_directory(self.directory_prefix)
        self.conf = self.directory / "cluster.conf"
        self.id = os.urandom(16).hex()
        self.settings = settings or {}
        self.members = [Member(self, name) for name in names]
        self.started = started
        self.linked = linked
        self.variables = dict(variables or {})

    def environment(self):
        return super().environment() | self.variables

    def start(self, tries=3):
        """Founds and starts all. A port that was free may be taken by now: then with others, in other directories."""
        self.found()
        if not self.started:
            return
        for each in self.members:
            each.start()
        wait_for("all nodes answer, or one has ended",
                 lambda: all(each.status() or not each.running() for each in self.members), 60)
        ended = [each for each in self.members if not each.running()]
        if ended and tries > 1 and all("another program has that port" in each.words() for each in ended):
            for each in self.members:
                each.shut_down()
            self.members = [Member(self, each.name) for each in self.members]
            for each in self.members:
                each.data = self.directory / f"{each.name}-{tries}"
                each.logfile = self.directory / f"{each.name}-{tries}.log"
            return self.start(tries - 1)
        if ended:
            raise RuntimeError(f"nodes that ended: {[each.name for each in ended]}")
        # A new cluster opens its listeners once it has a leader.
        wait_until_live("all nodes listen", self.members, "listening")

    def __enter__(self):
        try:
            self.start()
        except BaseException:
            self.__exit__(*sys.exc_info())
            raise
        return self

    def __exit__(self, kind, value, trace):
        for each in self.members:
            each.shut_down()
        if kind is not None:
            sys.stderr.write(self.log_tails())
        shutil.rmtree(self.directory, ignore_errors=True)

    def log_tails(self):
        return "".join(f"--- last lines of the log of {each.name}\n{each.words()[-4000:]}" for each in self.members)

    def __getitem__(self, name):
        return next(each for each in self.members if each.name == name)

    def running(self):
        return [each for each in self.members if each.running()]

    def dialled_address(self, own, peer):
        """The link address that the configuration file of `own` gives for `peer`."""
        return peer.link_address

    def configuration(self, own):
        lines = []
        cluster = {"id": self.id, **self.default_policy, **self.settings.get("cluster", {})}
        for section, keys in {**self.settings, "cluster": cluster}.items():
            lines += [f"[{section}]"] + [f"{key} = {json.dumps(value)}" for key, value in keys.items()]
        for each in self.members:
            lines += [f"[nodes.{each.name}]", f'data = "{each.data}"']
            if self.linked:
                lines += [f'link = "{self.dialled_address(own, each)}"', f"founder = {json.dumps(each.founder)}"]
            if each.link_key:
                lines.append(f'link_key = "{each.link_key}"')
            lines += [f"[nodes.{each.name}.listen]", f'mqtt = "{each.ip}:{each.mqtt}"']
            if each.link_listener:
                lines.append(f'link = "{each.ip}:{each.link_listener}"')
        return "\n".join(lines) + "\n"

    def write(self):
        """Atomically replaces each configuration file with one for the present members."""
        for conf, own in {each.conf: each for each in self.members}.items():
            new = conf.with_suffix(".new")
            new.write_text(self.configuration(own))
            new.rename(conf)

    def initialise(self, nodes):
        """Keys first, so that the file can name them; then the stores. Returns the last output of each `init`."""
        self.write()
        said = [each.init() for each in nodes]
        if all(each["founded"] for each in said):
            return said  # no key was missing
        self.write()
        return [each.init() for each in nodes]

    def found(self):
        if len(self.members) > 1:
            for each in self.members:
                each.make_link_key()
        for said in self.initialise(self.members):
            if not said["founded"]:
                raise RuntimeError(f"not founded: {said}")

    def add(self, name):
        """One more node, in the file and with keys, but not started; it has to join."""
        made = Member(self, name, founder=False)
        self.members.append(made)
        self.initialise([made])
        return made

    def find_leader(self, timeout=0):
        """The leader with the highest term that has committed an entry in its term, or None if there is none in time."""
        def newest():
            terms = {each: said["term"] for each in self.members if (said := each.replica()).get("leads_surely")}
            return max(terms, key=terms.get, default=None)
        return poll(newest, timeout)

    def leader(self, timeout=30):
        if found := poll(self.find_leader, timeout):
            return found
        running = [each.name for each in self.running()]
        raise RuntimeError(f"a leader: not within {timeout} s; running nodes: {running}\n{self.log_tails()}")

    def followers(self):
        leader = self.leader()
        return [each for each in self.running() if each is not leader]

    def wait_until_all_follow(self, timeout=30):
        """Every running node knows the leader and has applied everything that is committed there."""
        def agreed():
            said = [each.replica() for each in self.running()]
            return all(each.get("leader") for each in said) and \
                len({(each["leader"], each["applied_index"], each["state_hash"]) for each in said}) == 1
        wait_for("all nodes at one state", agreed, timeout)
