"""Loses the home of the gateway under load, and restores its accounts from a backup."""
import random
import shutil
import signal

from ..environment import Environment
from ..gateway import Gateway
from . import kill_gateway

is_possible = kill_gateway.is_possible


def secret_words(env: Environment) -> tuple[str, object]:
    passphrase = env.cluster.directory / "gateway.passphrase"
    passphrase.touch(0o600)
    passphrase.write_text("a passphrase for this test only")
    return "--passphrase-file", passphrase


def replace_home(env: Environment, gateway: Gateway, backup: object) -> None:
    shutil.rmtree(gateway.home)
    gateway.run_offline("restore", backup, *secret_words(env))
    for client in gateway.clients:
        client.note_gateway_restore()
    gateway.start()
    env.counts["gateway restores"] += 1


def run(env: Environment, rng: random.Random) -> None:
    gateway: Gateway = env.state["gateway"]
    backup = env.cluster.directory / f"gateway-{env.now()}.backup"
    gateway.run_offline("backup", backup, *secret_words(env))
    kill_gateway.apply_load(gateway, rng)
    gateway.end_with(signal.SIGKILL, -signal.SIGKILL)
    gateway.run_offline("check")
    replace_home(env, gateway, backup)
    env.until("the gateway acknowledges its backlog", lambda: kill_gateway.has_recovered(gateway))
