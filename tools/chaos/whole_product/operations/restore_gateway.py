"""Loses the home of the gateway under load, and restores its accounts from a backup."""
import random
import shutil
import signal

from ..environment import Environment
from ..gateway import Gateway
from . import kill_gateway

is_possible = kill_gateway.is_possible


def run(env: Environment, rng: random.Random) -> None:
    gateway: Gateway = env.state["gateway"]
    passphrase = env.cluster.directory / "gateway.passphrase"
    passphrase.touch(0o600)
    passphrase.write_text("a passphrase for this test only")
    backup = env.cluster.directory / f"gateway-{env.now()}.backup", "--passphrase-file", passphrase
    gateway.run_offline("backup", *backup)
    kill_gateway.apply_load(gateway, rng)
    gateway.end_with(signal.SIGKILL, -signal.SIGKILL)
    gateway.run_offline("check")
    shutil.rmtree(gateway.home)
    gateway.run_offline("restore", *backup)
    for client in gateway.clients:
        client.note_gateway_restore()
    gateway.start()
    env.counts["gateway restores"] += 1
    env.until("the gateway acknowledges its backlog", lambda: kill_gateway.has_recovered(gateway))
