"""Accounts of a gateway that send with QoS 1, QoS 2 and idempotency keys, and that receive over MQTT, HTTP and a webhook."""
import random

from ..approvals import Approvals
from ..environment import Environment
from ..gateway import Gateway
from ..named_clients import NamedClients


def prepare(env: Environment) -> None:
    env.state["gateway"] = Gateway(env)
    env.state["approvals"] = Approvals(env, env.state["gateway"].web)
    env.state["named_clients"] = NamedClients(env, env.state["gateway"].web)


def step(env: Environment, rng: random.Random) -> bool:
    gateway: Gateway = env.state["gateway"]
    for _ in range(rng.randint(1, 3)):
        gateway.submit(rng)
    reader = rng.choice(gateway.readers)
    message = env.model.begin("gateway", env.any_author(rng).name, [reader.name])
    is_sent = env.send(message, reader.permalink, message.token, privacy=rng.choice(("off", "required")))
    return gateway.drains() and is_sent


def resume(env: Environment) -> None:
    gateway: Gateway = env.state["gateway"]
    if env.operation == "restore" and gateway.idle_accounts:
        gateway.check_idle_account_is_restored()
    if env.operation in ("restore", "replace_node"):
        gateway.check_recipient_can_rotate()
    if env.operation in ("backup", "restore"):  # each ends with a backup, which lacks this account
        gateway.add_idle_account()
    if env.operation == "restore":  # the backup may be older than the approval
        env.state["approvals"].start()
    else:
        env.state["approvals"].decide_and_start_next()
    env.state["named_clients"].check()


def check(env: Environment) -> None:
    gateway: Gateway = env.state["gateway"]
    gateway.check_running()
    gateway.check_no_account_has_failed()
