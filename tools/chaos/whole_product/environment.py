"""The test environment: one cluster, its clients, and the steps that workloads and operations share."""
import collections
import collections.abc
import contextlib
import math
import pathlib
import random
import shutil
import subprocess
import time
import typing

from tests.system.support.processes import poll
from tools.chaos.chaos_cluster import CODES, Node, binary

from .app_process import AppProcess
from .bucket import Bucket
from .model import ROOM, TOKEN, Finding, Message, Model
from .people import App, CommandLine, Json, Person, json_lines
from .recorded_load import RecordedLoad
from .setup import Setup

T = typing.TypeVar("T")
P = typing.TypeVar("P", bound=Person)
TIMEOUT_S = 60
# The time in which a cluster under the recorded load must recover, normally and if a node needs the whole log.
RECOVERY_S, TRANSFER_S = 10, 60


class Environment:
    def __init__(self, setup: Setup) -> None:
        self.setup = setup
        self.rng = random.Random(setup.seed)
        self.newer = setup.newer  # until the upgrade
        self.model = Model()
        self.findings: list[Finding] = []
        self.state: dict[str, typing.Any] = {}  # of workloads and operations, by their names
        self.counts: collections.Counter[str] = collections.Counter()  # for the report of the seed
        self.summary: list[str] = []  # further lines of that report
        self.cleanup = contextlib.ExitStack()
        self.uses_bucket = setup.uses_bucket
        if self.uses_bucket:
            self.bucket = Bucket(random.Random(f"bucket {setup.seed}"), self.findings)
            self.cleanup.enter_context(self.bucket.server)
        self.cluster = setup.start_cluster(self.bucket.settings() if self.uses_bucket else {})
        self.backup_key = self.cluster.directory / "backup.key"
        self.round = 0
        self.operation = self.fault = ""  # of the present round; the second includes the variant
        self.expected_exits: list[int] = []  # the exit codes that the present fault explains
        self.recovery_limit_s = TRANSFER_S
        self.bots: dict[str, str] = {}
        self.guests = 0
        self.idle_app_processes: list[AppProcess] = []
        # A seed has either people or the recorded load.
        self.people: dict[str, Person] = {}
        self.recorded: RecordedLoad | None = None

    def histories(self) -> RecordedLoad:
        assert self.recorded, "this needs the workload histories"
        return self.recorded

    def add(self, person: P) -> P:
        self.people[person.name] = person
        return person

    def idle_app_process(self) -> AppProcess:
        try:
            return self.idle_app_processes.pop()
        except IndexError:
            return AppProcess()

    def new_guest(self) -> CommandLine:
        """A guest writes and reads until the operator erases them."""
        self.guests += 1
        return self.add(CommandLine(self, f"guest{self.guests}"))

    def add_people_and_bots(self) -> None:
        self.cluster.nodes[0].signet("encryption", "new-key", self.backup_key)
        self.alice, self.bob, self.offline_reader = (
            self.add(CommandLine(self, name)) for name in ("alice", "bob", "sleeper")
        )
        self.jane, self.joe = (self.add(App(self, name)) for name in ("jane", "joe"))
        self.guest = self.new_guest()
        if self.uses_bucket:
            self.until("the cluster keeps its files in the bucket", self.keeps_files_in_bucket)
        self.deploy_room()
        self.deploy_tally()
        for person in self.people.values():
            self.enroll(person)

    def enroll(self, person: Person) -> None:
        self.until(f"{person.name} attaches", person.attach)
        if isinstance(person, CommandLine):
            run_as_self = person.run_as_self
            self.until(f"{person.name} announces a key", lambda: run_as_self("inbox", "--wait", 0).returncode == 0)
        if person is not self.offline_reader:
            self.join_room(person)

    def join_room(self, person: Person) -> None:
        self.ask_bot(person, ROOM, '{"room":"r"}', "Joined", type="Join")

    def deploy_room(self) -> None:
        """The apps are current, and the upgrade steps deploy their room bot before the nodes are upgraded."""
        room = next(pathlib.Path(self.newer or binary()).parent.rglob("bot_room"))
        self.bots[ROOM] = self.command("bot", "deploy", room)["identity"]

    def write_tally(self, preamble: str = "") -> pathlib.Path:
        """Returns the program of a new release."""
        program = self.cluster.directory / "tally.py"
        source = pathlib.Path(__file__).with_name("tally.py").read_text()
        program.write_text(preamble + source.replace("VERSION", str(time.time_ns())))
        return program

    def deploy_tally(self) -> None:
        self.bots["tally"] = self.command("bot", "deploy", self.write_tally())["identity"]

    def close(self, failed: bool) -> None:
        self.cleanup.close()
        for person in self.people.values():
            person.close()
        for process in self.idle_app_processes:
            process.end()
        if failed:  # their disks are about to be unmounted
            for node in self.cluster.nodes:
                node.shut_down()  # a copy of a store that is being written cannot be read
                shutil.copytree(
                    node.data, node.directory / "kept", ignore=shutil.ignore_patterns("*.sock"), dirs_exist_ok=True
                )
        self.cluster.close(failed)

    # --- waiting and reporting

    @staticmethod
    def now() -> float:
        return time.time()

    def note(self, text: str) -> None:
        with open(self.cluster.directory / "notes", "a") as out:
            print(f"{time.strftime('%T')} {text}", file=out)

    def guarded(self, work: collections.abc.Callable[..., object], *arguments: object) -> None:
        """For other threads: a finding ends the round, and not only the thread."""
        try:
            work(*arguments)
        except Finding as finding:
            self.findings.append(finding)

    def until(self, what: str, attempt: collections.abc.Callable[[], T | None], seconds: float = TIMEOUT_S) -> T:
        deadline = time.monotonic() + seconds
        while not (answer := attempt()):
            if self.findings:
                raise self.findings[0]
            if time.monotonic() > deadline:
                raise Finding("no-progress", f"waited in vain until {what}")
            time.sleep(0.1)
        return answer

    def eventually(self, check: collections.abc.Callable[[], object], seconds: float = 25) -> None:
        """Repeats a check until it raises no finding. Content that has come back is never waited out."""
        deadline = time.monotonic() + seconds
        while True:
            try:
                check()
                return
            except Finding as finding:
                if self.findings:  # this check may only have been cut short
                    raise self.findings[0] from None
                if time.monotonic() > deadline or finding.code.startswith("deleted-returns"):
                    raise
            self.restart_exited_nodes()
            time.sleep(0.3)

    # --- faults

    def kill(self, node: Node) -> bool:
        """Returns whether SIGKILL has ended the node. With the recorded load, a write through it is in flight."""
        if self.recorded:
            self.recorded.canary.fire(node)
        return bool(node.kill())

    @staticmethod
    def hold_fault(rng: random.Random, measure: collections.abc.Callable[[], int]) -> int:
        """Waits for some seconds, or longer until the fault has had an effect, and returns that."""
        time.sleep(rng.choice((0.5, 1, 2, 3, 5)) * rng.uniform(0.8, 1.2))
        return poll(measure, 10) or 0

    def show_effect(
        self, what: str, value: int, least: int = 1, minority: collections.abc.Iterable[Node] = (), began: int = 0
    ) -> None:
        """A fault without a measured effect tests nothing. `minority` has had no majority since monotonic `began`."""
        now, effect = time.monotonic_ns(), {"what": what, "value": int(value), "least": least}
        names = [node.name for node in minority]
        self.cluster.history.write(
            "nemesis", began or now, until=now, id=self.round, name=self.fault, effect=effect, minority=names
        )
        if value < least:
            raise Finding("fault-without-effect", f"{self.fault}: {what}: {int(value)}, but at least {least} expected")

    # --- the operator

    def leader(self) -> Node:
        leader: Node = self.until("there is a leader", self.cluster.find_leader)
        return leader

    def any_node(self) -> Node:
        return random.choice(self.cluster.running() or self.cluster.nodes)

    def node_keys(self) -> list[str]:
        return [node.node_key for node in self.cluster.nodes]

    def try_command(self, *words: object, node: Node | None = None) -> subprocess.CompletedProcess[str]:
        node = node or self.any_node()
        try:
            done = node.signet(*words, "--data", node.data, "--json", check=False, timeout=3 * TIMEOUT_S)
        except subprocess.TimeoutExpired as late:
            raise Finding(
                "no-progress", f"signet {' '.join(map(str, words))} does not end at node {node.name}"
            ) from late
        self.note(f"at {node.name}: {' '.join(map(str, words))} exits with {done.returncode} {done.stderr.strip()}")
        return done

    def command(self, *words: object, node: Node | None = None) -> Json:
        """Repeats a command until it succeeds, and returns its last line."""

        def attempt() -> list[Json] | None:
            done = self.try_command(*words, node=node)
            return json_lines(done.stdout) or [{}] if done.returncode == 0 else None

        return self.until(f"signet {' '.join(map(str, words))} succeeds", attempt)[-1]

    def ask_admin(self, path: str, action: str, **fields: str) -> typing.Any:
        """For checks that are repeated often, because it starts no process. It waits until a node answers."""

        def attempt() -> list[typing.Any]:
            answer = self.any_node().ask(path, {"do": action, **fields})
            return [] if answer is None else [answer]

        return self.until(f"a node answers {action} {fields}", attempt)[0]

    def dead_letters(self, bot: str) -> list[Json]:
        return list(self.ask_admin("/bots", "dead-letters", bot=bot))

    def recover(self, node: Node) -> None:
        done = node.signet("recover", "--config", node.conf, "--name", node.name, "--json")
        node.link_key = json_lines(done.stdout)[-1]["link_key"]
        for aside in node.data.glob("set-aside-*"):
            shutil.rmtree(aside)
        self.recovery_limit_s = TRANSFER_S
        self.cluster.note_new_store(node)
        self.cluster.write()
        node.start()

    def restart_exited_nodes(self) -> None:
        """Does what docs/reference/node.md says for each exit code that the present fault explains."""
        for node in self.cluster.nodes:
            if node.process is None or node.running():
                continue
            code = node.exited(self.expected_exits)
            if code not in self.expected_exits:
                raise Finding("node-exits", f"node {node.name} has ended with {code}")
            self.recover(node) if code == CODES["fenced"] else node.start()

    def settle(self) -> None:
        """Waits until every node is a ready voter and has applied what was committed."""
        if self.recorded:
            self.recorded.measure_recovery(self.recovery_limit_s)
        nodes = self.cluster.nodes

        def is_settled() -> bool:
            self.restart_exited_nodes()
            committed = max(node.replica().get("committed_index", 0) for node in nodes)
            for node, status in ((node, node.status()) for node in nodes):
                members = status.get("replica", {}).get("members", [])
                if (
                    not status.get("ready")
                    or sorted(each["node"] for each in members if each["voter"]) != [each.name for each in nodes]
                    or status["replica"]["applied_index"] < committed
                ):
                    return False
                node.node_key = status["node_key"]
            return True

        self.until("all nodes are ready voters", is_settled, 2 * TIMEOUT_S)

    def set_retention(self, **ttls: str) -> None:
        self.command("retention", "set", "--yes", *(word for name, ttl in ttls.items() for word in (f"--{name}", ttl)))

    # --- the bucket

    @staticmethod
    def file_status(node: Node) -> Json:
        return node.status().get("files") or {}

    def bucket_status(self, node: Node) -> Json:
        return self.file_status(node).get("bucket") or {}

    def keeps_files_in_bucket(self) -> bool:
        return self.uses_bucket and all(self.bucket_status(node).get("mode") == "bucket" for node in self.cluster.nodes)

    # --- people

    def any_author(self, rng: random.Random) -> Person:
        return rng.choice((self.alice, self.guest, self.jane))

    def any_reader(self, rng: random.Random) -> Person:
        return rng.choice((self.bob, self.joe, self.offline_reader))

    def send(self, message: Message, to: str, text: str, **options: typing.Any) -> bool:
        if "expires" in options:
            message.expires = self.now() + options["expires"]
        return self.acknowledge(message, self.people[message.author].send(to, text, **options))

    def acknowledge(self, message: Message, location: Json | None) -> bool:
        if location:
            message.location, message.acknowledged = location, self.now()
        return message.acknowledged < math.inf

    def send_direct(
        self,
        workload: str,
        rng: random.Random,
        *,
        author: Person | None = None,
        reader: Person | None = None,
        **options: typing.Any,
    ) -> bool:
        reader = reader or self.any_reader(rng)
        message = self.model.begin(workload, (author or self.any_author(rng)).name, [reader.name])
        if "file" in options:
            # The token in its name and its content reveals the file if it is stored as plaintext.
            content: bytes = message.token.encode() + options["file"]
            message.file, options["file"] = content, str(self.cluster.directory / f"{message.token}.bin")
            pathlib.Path(options["file"]).write_bytes(content)
        return self.send(message, reader.permalink, message.token, **options)

    def ask_bot(self, person: Person, bot: str, text: str, answer: str, **options: typing.Any) -> list[str]:
        """Returns what bots have replied up to the first text that begins with `answer`."""
        person.read()
        person.replies.clear()
        self.until(f"{person.name} writes to {bot}", lambda: person.send(self.bots[bot], text, **options))

        def replies() -> list[str] | None:
            person.read()
            return list(person.replies) if any(each.startswith(answer) for each in person.replies) else None

        return self.until(f"{bot} answers {person.name}", replies)

    def check_file(self, reader: str, text: str, content: bytes | None, file_id: str | None) -> None:
        message = self.model.messages[TOKEN.findall(text)[0]]
        message.file_id = file_id or message.file_id
        if content is not None and content != message.file:
            self.findings.append(Finding("file-differs", f"{reader} has saved other bytes for {message}"))
        if content is None and message.is_required(reader):
            self.findings.append(Finding("file-skipped", f"{reader} was given {message} without its file"))
