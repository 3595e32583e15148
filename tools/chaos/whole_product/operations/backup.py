"""Takes a backup of a running node, to a file or to the bucket. One that exits with 0 must restore and verify."""
import copy
import random
import shutil
import time

from tests.system.support.commands import keys_kept_elsewhere
from tools.chaos.chaos_cluster import FAKETIME, Node

from ..model import Finding
from ..environment import Environment


def take(env: Environment, node: Node, to_bucket: bool) -> str:
    """Returns the path or the URL of the backup."""
    if to_bucket:
        return str(
            env.command("backup", env.bucket.backup_location, "--passphrase-file", env.backup_key, node=node)["file"]
        )
    file = env.cluster.directory / f"{env.now()}.backup"
    words = "backup", file, *keys_kept_elsewhere()
    env.until(
        "a backup succeeds",
        lambda: file.unlink(missing_ok=True) or env.try_command(*words, node=node).returncode == 0,
    )
    return str(file)


def with_wrong_clock(node: Node, days: int) -> Node:
    """The same node, for commands that see a clock that is wrong by so many days."""
    shifted = copy.copy(node)
    variables = f"LD_PRELOAD={FAKETIME}", "DONT_FAKE_MONOTONIC=1", f"FAKETIME={days:+d}d"
    shifted.command_prefix = [*node.command_prefix, "env", *variables]
    return shifted


def check_wrong_clock(env: Environment, node: Node, days: int) -> None:
    file = env.cluster.directory / "shifted.backup"
    words = "backup", file, "--without-files", *keys_kept_elsewhere()
    time_ms = env.command(*words, node=with_wrong_clock(node, days))["time_ms"]
    file.unlink()
    if abs(time_ms / 1000 - time.time()) > 86_400:
        raise Finding("backup-has-wrong-time", f"with a clock that is off by {days} days, a backup has {time_ms}")


def restore_words(env: Environment, backup: str) -> list[object]:
    return [backup, "--passphrase-file", env.backup_key] if backup.startswith("s3://") else [backup]


def newest_backup_ms(node: Node) -> int:
    """In cluster time, which may be behind the system clock."""
    return int((node.status().get("backup") or {}).get("time_ms", 0))


def check_age(env: Environment, previous_ms: int) -> None:
    for node in env.cluster.nodes:
        if newest_backup_ms(node) <= previous_ms:
            raise Finding("backup-not-recorded", f"node {node.name} does not know the age of the newest backup")


def run(env: Environment, rng: random.Random) -> None:
    node, began = rng.choice(env.cluster.nodes), env.now()
    previous_ms = max(map(newest_backup_ms, env.cluster.nodes))
    # After a restore of such a backup, the cluster refuses the people and accounts that have joined since.
    is_closed = rng.random() < 0.4
    if is_closed:
        env.command("member", "admission", "closed", node=node)
    file, trial = take(env, node, env.uses_bucket and rng.random() < 0.7), env.cluster.directory / "trial"
    if is_closed:
        env.command("member", "admission", "open")
    shutil.rmtree(trial, ignore_errors=True)
    restore = ("restore", *restore_words(env, file), "--data", trial, "--name", node.name, "--new-keys")
    for words in restore, ("verify", trial):
        done = node.signet(*words, check=False)
        if done.returncode != 0:
            raise Finding(
                "backup-incomplete", f"a backup exited with 0, and its {words[0]} fails: {done.stdout}{done.stderr}"
            )
    shutil.rmtree(trial)
    env.eventually(lambda: check_age(env, previous_ms))
    check_wrong_clock(env, node, rng.choice((-40, 400)))
    env.state.setdefault("backup", []).append((file, began, [each.name for each in env.cluster.nodes]))
