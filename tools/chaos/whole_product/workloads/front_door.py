"""The gateway in the nodes. Each message is posted with one idempotency key to two nodes, and must arrive once."""
import dataclasses
import random

from ..environment import Environment
from ..gateway_clients import Account, HttpClient
from ..model import Finding


def add_account(env: Environment) -> None:
    name = f"door{env.round}"
    added = env.command("gateway", "add", name, "--allow", "*")
    env.state["front_door"] = Account(name, added["permalink"], added["password"], 0, 0)


def prepare(env: Environment) -> None:
    if not env.newer:
        add_account(env)


def post(env: Environment, rng: random.Random, path: str, token: str) -> str | None:
    node = rng.choice(list(env.cluster.nodes))
    account = dataclasses.replace(env.state["front_door"], host=node.ip, http_port=node.gateway_port)
    try:
        answer = HttpClient(env, account).request("POST", path, token, key=token)
    except Finding:
        if env.operation == "restore":  # the account or its recipient may be newer than the backup
            return None
        raise
    return answer["id"] if answer else None


def step(env: Environment, rng: random.Random) -> bool:
    if "front_door" not in env.state:  # the nodes are not upgraded yet
        return True
    reader = env.any_reader(rng)
    message = env.model.begin("gateway", env.state["front_door"].name, [reader.name])
    message.is_pipelined = True
    ids = {post(env, rng, f"/v1/messages/{reader.permalink}", message.token) for _ in range(2)} - {None}
    if len(ids) > 1 and env.operation != "restore":
        raise Finding("key-forgotten", f"one idempotency key has sent the messages {ids}")
    if ids:
        message.acknowledged = env.now()
    return bool(ids)


def resume(env: Environment) -> None:
    if env.operation in ("restore", "upgrade"):
        add_account(env)
