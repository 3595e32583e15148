"""The Signet side of the comparisons with Restate: one node with a bot in Python."""
import contextlib
import os
import pathlib
import shutil
import zipapp
from typing import Iterator

from tests.system.gateway.front_door import FrontDoor
from tests.system.gateway.gateway_fixture import Account, Gateway
from tests.system.support.processes import wait_for

from . import SOURCE
from .asking import SCRIPTS, System, connected
from .servers import Signet

CLIENT = SOURCE / "clients/javascript"
BOTS = {
    "counter": SOURCE / "bots/python/counter.py",
    "counters": pathlib.Path(__file__).with_name("http_bot.py"),
    "caller": pathlib.Path(__file__).with_name("caller_bot.py"),
    "stepper": pathlib.Path(__file__).with_name("steps_bot.py"),
}
GRACE_S = 20


def pack(name: str, directory: pathlib.Path) -> pathlib.Path:
    """Packs the bot from source, so that the section needs no program besides `signet`."""
    shutil.copytree(SOURCE / "bots/python/signet_bot", directory / "packed/signet_bot")
    for source in BOTS.values():
        shutil.copy(source, directory / "packed")
    zipapp.create_archive(directory / "packed", directory / name, "/usr/bin/env python3", f"{BOTS[name].stem}:bot.run")
    return directory / name


@contextlib.contextmanager
def deployed(name: str) -> Iterator[tuple[Signet, str]]:
    """Yields the node and the permalink of the bot."""
    with Signet() as node:
        node.signet("bot", "deploy", pack(name, node.directory), "--data", node.data)
        yield node, wait_for("the bot", lambda: node.status().get("bots"))[0]["bot"]
        node.shut_down(GRACE_S)  # A killed node leaves its bots as orphans, whose CPU time would count as foreign.


@contextlib.contextmanager
def over_websocket(name: str) -> Iterator[System]:
    """Each user is an instance of the JavaScript client, with an identity of its own."""
    with deployed(name) as (node, bot):
        with connected(["node", SCRIPTS / "ask-signet.mjs", CLIENT, node.ws, bot], [node.process.pid], []) as system:
            yield system


@contextlib.contextmanager
def over_http() -> Iterator[System]:
    """All users share one gateway account, like the connections of one backend service."""
    with deployed("counters") as (node, _), contextlib.ExitStack() as stack:
        gateway = Gateway(node, [node.url], ("http",))
        account = gateway.add_account("backend", "--allow", "counters")
        gateway.start()
        stack.callback(gateway.shut_down, GRACE_S)
        yield stack.enter_context(http_users(gateway.ports["http"], account, [node.process.pid, gateway.process.pid]))


@contextlib.contextmanager
def over_http_at_nodes(names: str) -> Iterator[System]:
    """The same through the gateway in the nodes, at the node where it is active."""
    with FrontDoor(names, listeners=("http",), linked=len(names) > 1) as cluster, contextlib.ExitStack() as stack:
        for each in cluster.members:
            stack.callback(each.shut_down, GRACE_S)
        node = cluster.holder()
        node.lift_quotas()
        node.signet("bot", "deploy", pack("counters", node.directory), "--data", node.data)
        account = cluster.add_account(node, "backend", "--allow", "counters")
        servers = [pid for each in cluster.members for pid in (each.process.pid, cluster.gateway_process(each))]
        yield stack.enter_context(http_users(cluster.ports_of(node)["http"], account, servers))


def http_users(port: int, account: Account, servers: list[int]) -> contextlib.AbstractContextManager[System]:
    url = f"http://127.0.0.1:{port}/v1/actors/counters/counter/USER?wait"
    command = ["node", SCRIPTS / "ask-http.mjs", "signet", url, "--with-keys"]
    return connected(command, servers, [], {**os.environ, "LOGIN": f"{account.name}:{account.password}"})
