"""Erases a person after the last backup, loses every disk, and recovers from the location of the backups and two secrets."""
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


def is_possible(env: Environment) -> bool:
    """Without namespaces, the nodes reach each other through relays, so they have no common cluster.conf."""
    return bool(sandbox.has_namespaces())


def schedule(env: Environment, location: str) -> None:
    env.cluster.settings["backup"] = {"location": location, "passphrase_file": str(env.backup_key), "verify": True}
    env.cluster.settings["backup"]["continuous_interval_s"] = 0  # only the recovery record must know of the erasure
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


def restore_node(env: Environment, location: str, node: Node) -> None:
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


def run(env: Environment, rng: random.Random) -> None:
    env.operation = "restore"  # The workloads expect the same as after any restore.
    directory = env.cluster.directory / f"disaster-{time.time_ns()}"
    directory.mkdir()
    location = env.bucket.backup_location + directory.name if env.uses_bucket else str(directory)
    schedule(env, location)
    for options in rng.choices(BACKUP_OPTIONS, k=2) + [[]]:
        time.sleep(1)  # In a directory, the second is the name of a backup.
        began = env.now()
        env.command("backup", location, "--passphrase-file", env.backup_key, *options)
    erase_person.run(env, rng)
    erased = len(env.command("retention", "erasures")["erasures"])
    env.until(
        "the recovery record has the erasures",
        lambda: any(each.get("erasures", 0) >= erased for each in catalog(env, location)),
    )
    gateway = env.state.get("gateway")
    if gateway:
        gateway.run_offline("backup", location, *restore_gateway.secret_words(env))
        gateway.end_with(signal.SIGKILL, -signal.SIGKILL)
    for node in env.cluster.nodes:
        node.kill()
    env.model.restore(began)
    with concurrent.futures.ThreadPoolExecutor(len(env.cluster.nodes)) as pool:
        list(pool.map(lambda node: restore_node(env, location, node), env.cluster.nodes))
    env.model.restore(began)  # Clients have handled answers that were under way.
    env.state |= {"restored_at": env.now(), "backup": []}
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
