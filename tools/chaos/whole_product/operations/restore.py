"""Loses every store, and restores all nodes from a backup that is some rounds old."""
import json
import random
import shutil
import time

from tools.chaos.chaos_cluster import Node

from ..bucket_checks import note_rolled_back_objects
from ..model import Finding
from ..environment import Environment
from . import backup, empty_inbox, retention, take_over

# The takeover follows in `afterwards`, once the objects that the restore has rolled back are noted.
GO_LIVE = "cluster", "go-live", "--yes", "--no-takeover"


def usable_backups(env: Environment) -> list[tuple[str, float, list[str]]]:
    return [each for each in env.state.get("backup", []) if each[2] == [node.name for node in env.cluster.nodes]]


def is_possible(env: Environment) -> bool:
    return bool(usable_backups(env))


def restore_with_damaged_list(env: Environment, file: str, erasures: str, node: Node) -> None:
    damaged = env.cluster.directory / "damaged-erasures.json"
    fields = json.loads(erasures)
    damaged.write_text(json.dumps({**fields, "erasures": fields["erasures"][1:], "time_ms": fields["time_ms"] ^ 1}))
    words = *backup.restore_words(env, file), "--name", node.name, "--erasures", damaged
    if "checksum does not match" not in env.try_command("restore", *words, node=node).stderr:
        raise Finding("false-success", "a restore does not refuse a damaged erasure list")


def run(env: Environment, rng: random.Random) -> None:
    file, began, _ = rng.choice(usable_backups(env))
    has_late_node = len(env.cluster.nodes) > 1 and rng.random() < 0.5
    if has_late_node:
        empty_inbox.run(env, rng)
    erasures = env.until("the erasure list", lambda: env.try_command("retention", "erasures").stdout)
    listed = env.cluster.directory / "erasures.json"
    listed.write_text(erasures)
    for node in env.cluster.nodes:
        node.kill()
    env.model.restore(began)
    # A bucket refuses requests with a wrong time, and a single node asks its operator about one.
    allows_wrong_clock = len(env.cluster.nodes) > 1 and not env.uses_bucket
    for node in env.cluster.nodes:
        kept = ("keys", "files") if rng.random() < 0.5 else ("keys",)
        for path in node.data.iterdir():
            if path.name not in kept:
                shutil.rmtree(path) if path.is_dir() else path.unlink()
        if node is env.cluster.nodes[-1]:
            restore_with_damaged_list(env, file, erasures, node)
        done = env.try_command(
            "restore",
            *backup.restore_words(env, file),
            "--name",
            node.name,
            "--erasures",
            listed,
            node=backup.with_wrong_clock(node, 400) if allows_wrong_clock and node is env.cluster.nodes[0] else node
        )
        if done.returncode != 0:
            raise Finding("restore-fails", done.stderr)
    env.model.restore(began)  # clients have handled answers that were under way
    env.state["restored_at"] = env.now()
    env.model.deletes_unread = True  # the backup may be from a time with any rule
    *first, last = env.cluster.nodes
    for node in first:
        node.start()
    if has_late_node:  # it repeats the erasures after new messages have taken their positions
        env.until("the first nodes answer", lambda: all(node.status() for node in first))
        env.try_command(*GO_LIVE, "--wait", 20)  # it fails if a majority needs the late node
        time.sleep(10)
    last.start()
    env.command(*GO_LIVE)
    env.state["backup"] = [each for each in env.state["backup"] if each[1] <= began]


def afterwards(env: Environment, rng: random.Random) -> None:
    env.model.deletes_unread = False
    env.command("member", "admission", "open")  # the backup may be from a time when it was closed
    if env.uses_bucket:
        note_rolled_back_objects(env)
        take_over.take_over(env)
    retention.set_read_rule(env, env.model.deletes_read)
    env.set_retention(records="90d")
    env.enroll(env.guest)  # who may have joined after the backup
    backup.run(env, rng)
