"""Loses every disk, and recovers from the location of the backups and two secrets.

erasure      A person is erased after the last backup, and only the recovery record knows of it.
continuous   After that erasure, the disks are lost at a random moment of the continuous backup, which has its default interval.
"""
import concurrent.futures
import random
import shutil
import signal
import time

from tools.chaos import sandbox
from tools.chaos.chaos_cluster import Node

from ..environment import Environment
from ..model import Finding
from ..people import Json, json_lines
from . import erase_person, restore, restore_gateway

BACKUP_OPTIONS: list[list[str]] = [[], ["--without-files"], ["--without-files", "--with-keys"]]
UNSAFE_S_MAX = 60


def is_possible(env: Environment) -> bool:
    """Without namespaces, the nodes reach each other through relays, so they have no common cluster.conf."""
    return bool(sandbox.has_namespaces())


def schedule(env: Environment, location: str, **settings: int) -> None:
    env.cluster.settings["backup"] = {"location": location, "passphrase_file": str(env.backup_key), "verify": True}
    env.cluster.settings["backup"] |= settings
    env.cluster.write()
    for node in env.cluster.nodes:
        node.kill()
        node.start()
    env.settle()
    env.until(
        "the schedule has verified a backup",
        lambda: any(f"backup_verified location={location}" in node.words() for node in env.cluster.nodes),
        300,  # A backup runs at a low priority, so a busy machine gives it little time.
    )


def catalog(env: Environment, location: str) -> list[Json]:
    return json_lines(
        env.any_node().signet("backups", location, "--passphrase-file", env.backup_key, "--json", check=False).stdout
    )


def restore_node(env: Environment, location: str, node: Node) -> int:
    """Returns the last index of the restored log."""
    for path in node.data.iterdir():
        shutil.rmtree(path) if path.is_dir() else path.unlink()
    config = node.directory / f"restored-{env.now()}.conf"
    done = node.signet(
        "restore",
        location,
        "--config",
        config,
        "--name",
        node.name,
        "--passphrase-file",
        env.backup_key,
        "--json",
        check=False,
        timeout=300,
    )
    if done.returncode != 0:
        raise Finding("restore-fails", done.stderr)
    node.link_key = json_lines(done.stdout)[-1]["link_key"]
    if node.link_key not in config.read_text():
        raise Finding("restore-fails", f"the restored cluster.conf lacks the new key of node {node.name}")
    return int(json_lines(done.stdout)[-1]["index"])


def erase_guest(env: Environment, rng: random.Random, location: str) -> None:
    erase_person.run(env, rng)
    erased = len(env.command("retention", "erasures")["erasures"])
    env.until(
        "the recovery record has the erasures",
        lambda: any(each.get("erasures", 0) >= erased for each in catalog(env, location)),
    )


def erase_after_backups(env: Environment, rng: random.Random, location: str) -> tuple[float, int]:
    schedule(env, location, continuous_interval_s=0)
    for options in rng.choices(BACKUP_OPTIONS, k=2) + [[]]:
        time.sleep(1)  # In a directory, the second is the name of a backup.
        began = env.now()
        env.command("backup", location, "--passphrase-file", env.backup_key, *options)
    erase_guest(env, rng, location)
    return began, 0


def wait_for_random_moment(env: Environment, rng: random.Random, location: str) -> tuple[float, int]:
    schedule(env, location)
    erase_guest(env, rng, location)
    applied_at = {0.0: 0}
    until = env.now() + rng.uniform(5, 50)
    while True:
        asked = env.now()
        status: Json = env.until("the status of the leader", lambda: env.leader().status())
        applied_at[env.now()] = status["replica"]["applied_index"]
        if (age := status["backup_safe_age_s"]) > UNSAFE_S_MAX:
            raise Finding("backup-behind", f"the continuous backup is {age} s behind the log")
        if env.now() > until:
            safe_until = asked - age - 2  # The age is rounded down, and updated once a second.
            return safe_until, max(index for at, index in applied_at.items() if at <= safe_until)
        time.sleep(0.5)


# Each returns the time up to which everything must be restored, and a log index that the cluster had reached by then.
VARIANTS = {"erasure": erase_after_backups, "continuous": wait_for_random_moment}


def run(env: Environment, rng: random.Random, variant: str) -> None:
    env.operation = "restore"  # The workloads expect the same as after any restore.
    directory = env.cluster.directory / f"disaster-{time.time_ns()}"
    directory.mkdir()
    location = env.bucket.backup_location + directory.name if env.uses_bucket else str(directory)
    began, safe_index = VARIANTS[variant](env, rng, location)
    gateway = env.state.get("gateway")
    if gateway:
        gateway.run_offline("backup", location, *restore_gateway.secret_words(env))
        gateway.end_with(signal.SIGKILL, -signal.SIGKILL)
    for node in env.cluster.nodes:
        node.kill()
    env.model.restore(began)
    with concurrent.futures.ThreadPoolExecutor(len(env.cluster.nodes)) as pool:
        ends = set(pool.map(lambda node: restore_node(env, location, node), env.cluster.nodes))
    # Clients resend what a restore has lost, so the messages alone would not show this.
    if len(ends) > 1 or min(ends) < safe_index:
        raise Finding("restore-loses", f"the restored logs end at {sorted(ends)}, and index {safe_index} was safe")
    env.model.restore(began)  # Clients have handled answers that were under way.
    env.state |= {"restored_at": env.now(), "restored_until": began, "backup": []}
    del env.cluster.settings["backup"]
    env.cluster.write()
    for node in env.cluster.nodes:
        node.start()
    env.command(*restore.GO_LIVE)
    if gateway:
        restore_gateway.replace_home(env, gateway, location)
    env.counts["disasters"] += 1


def afterwards(env: Environment, rng: random.Random) -> None:
    erase_person.afterwards(env, rng)
    restore.afterwards(env, rng)
