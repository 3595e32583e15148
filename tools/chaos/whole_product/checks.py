"""What must hold after every round, once the cluster is quiet."""
import concurrent.futures
import functools
import itertools
import json
import re
import time

from tests.system.support.processes import poll
from tools.chaos.chaos_cluster import Node

from .bucket_checks import check_bucket
from .model import TOKEN, Finding
from .people import CommandLine
from .environment import TIMEOUT_S, Environment


def check_delivery(env: Environment, readers: list[str]) -> None:
    for name in readers:
        env.people[name].read()
    for message in env.model.all():
        for name in readers:
            if message.is_required(name) and name not in message.delivered:
                raise Finding(
                    f"not-delivered/{message.workload}",
                    f"{name} was never given {message}; last error: {env.people[name].last_error}",
                )


def check_inbox(env: Environment, person: CommandLine, node: Node) -> None:
    succeeded, texts = person.inbox("--from", 1, node=node)
    tokens, copies = (
        [token for text, is_copy in texts if is_copy == wanted for token in TOKEN.findall(text)[:1]]
        for wanted in (False, True)
    )
    if not succeeded:
        raise Finding("inbox-fails", f"{person.name} at node {node.name}: {person.last_error}")
    for token in tokens:  # the command line counts this as a delivery
        if not env.model.messages[token].is_required(person.name):
            env.model.messages[token].delivered.add(person.name)
    env.model.validate_inbox(person.name, node.name, tokens, copies)


def check_inboxes(env: Environment, person: CommandLine) -> None:
    for node in env.cluster.nodes:
        env.eventually(functools.partial(check_inbox, env, person, node))
    env.model.note_read(person.name)


def stored_tokens(node: Node) -> set[str]:
    bodies = re.findall(
        r'"body":"([0-9a-f]*)"', node.signet("log", node.data, "--contents", "--json", check=False).stdout
    )
    return {token for body in bodies for token in TOKEN.findall(bytes.fromhex(body).decode("latin-1"))}


def check_stores(env: Environment) -> None:
    """Deleted texts and files are on no node, and the other files are on every node unless they are in the bucket."""
    is_on_disks = not env.keeps_files_in_bucket()
    deleted = [each for each in env.model.all() if each.is_deleted_everywhere() and each.channel in ("direct", "room")]
    for node in env.cluster.nodes:
        stored = stored_tokens(node)
        files = {path.stem for path in node.data.glob("files/*")}
        for message in deleted:
            # What a room did with a message is a turn, which the rule for read messages does not cover.
            if message.token in stored and message.channel == "direct" or message.file_id in files:
                reason = min(message.deleted.values())
                raise Finding(
                    f"outlives-{reason}/{message.workload}", f"node {node.name} still stores {message} after {reason}"
                )
        for message in env.model.all():
            if (
                message.workload == "plain"
                and message.token not in stored
                and any(map(message.is_required, message.readers))
            ):
                raise Finding("not-stored", f"the log of node {node.name} lacks {message}")
            if (
                is_on_disks
                and message.file_id
                and any(map(message.is_required, message.readers))
                and not (node.data / "files" / message.file_id).exists()
            ):
                raise Finding("file-not-copied", f"node {node.name} lacks the file of {message}")
        if missing := env.file_status(node).get("missing"):
            raise Finding("files-missing", f"node {node.name} reports {missing} missing files")


def check_quota(env: Environment) -> None:
    listed = {each["who"]: each["waiting_bytes"] for each in env.ask_admin("/roster", "list")}
    least, most = env.model.waiting_bytes(env.offline_reader.name)
    if not least <= listed.get(env.offline_reader.permalink, -1) <= most:
        raise Finding(
            "quota-differs",
            f"{listed.get(env.offline_reader.permalink)} bytes count for the offline reader; {least} to {most} are waiting",
        )


def runs_by_node(env: Environment) -> dict[str, int]:
    """How often each node has run the counting bot for the present leader."""
    shown = [each for each in env.any_node().status().get("bots", []) if each["name"] == "tally"]
    nodes = [node for each in shown for node in each.get("here", {}).get("cluster", {}).get("nodes", [])]
    return {each["node"]: each["runs"] for each in nodes}


def check_placement(env: Environment) -> None:
    """Whatever has happened to a node, it executes turns again."""
    before = env.until("the status shows where turns run", lambda: runs_by_node(env))
    keys = (f"spread{number}" for number in itertools.count())

    def have_all_run() -> bool:
        runs = runs_by_node(env)
        return all(runs.get(node.name, 0) not in (0, before.get(node.name)) for node in env.cluster.nodes)

    def has_spread() -> bool:
        for key in itertools.islice(keys, 6):
            env.jane.send(env.bots["tally"], json.dumps({"key": key, "token": "total"}), type="Keyed")
        return bool(poll(have_all_run, 0.5))

    env.until("turns have run on every node", has_spread)


def verify(env: Environment, node: Node) -> None:
    """Stops the node for `signet verify`. A file that was damaged gets some time to be fetched again."""

    def once() -> None:
        if node.stop() != 0:
            env.findings.append(Finding("stop-fails", f"node {node.name} has not exited with 0 after SIGTERM"))
        done = node.signet("verify", node.data, check=False)
        node.start()
        env.settle()
        if done.returncode != 0:
            time.sleep(5)
            raise Finding(
                "file-stays-damaged" if " file" in done.stdout else "verify-fails",
                f"node {node.name}: {done.stdout}{done.stderr}",
            )

    # The cluster may delete an object of the bucket that the stopped node still lists, and that attempt takes long.
    env.eventually(once, 120)


def check_all(env: Environment, includes_offline_reader: bool) -> None:
    env.model.apply_rules()
    env.eventually(lambda: check_quota(env))
    readers = [name for name in env.people if includes_offline_reader or name != env.offline_reader.name]
    env.eventually(
        lambda: check_delivery(env, readers), 70
    )  # an app may wait for up to a minute before it connects again
    env.model.apply_rules()
    with concurrent.futures.ThreadPoolExecutor() as pool:
        audited = [person for name in readers if isinstance(person := env.people[name], CommandLine)]
        list(pool.map(functools.partial(check_inboxes, env), audited))
    env.eventually(lambda: check_stores(env))
    if env.uses_bucket:
        env.eventually(lambda: check_bucket(env), TIMEOUT_S)
    if len(env.cluster.nodes) > 1:
        check_placement(env)
