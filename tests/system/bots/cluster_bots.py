"""Bots on the nodes of a test's cluster: their commands, their processes."""
import contextlib
import json
import os
import pathlib
import signal

from tests.system.support.admin import AdminError
from tests.system.support.cluster import wait_for

HERE = pathlib.Path(__file__).resolve().parent
BOTS = pathlib.Path(os.environ.get("SIGNET_BOTS", "."))


def bot(cluster, member, command, *arguments, check=True):
    """`signet bot COMMAND`, asked of this node. Its last line as JSON."""
    done = cluster.signet("bot", command, *arguments, "--data", member.data, "--json", check=check, timeout=120)
    return json.loads(done.stdout.splitlines()[-1]) if done.stdout.strip() else None


def deploy(cluster, member, program, *more):
    said = bot(cluster, member, "deploy", program, *more)
    assert said["trouble"] == "", said
    return said


def children(pid):
    """Processes that this one has started, not theirs."""
    found = []
    for thread in pathlib.Path(f"/proc/{pid}/task").iterdir():
        found += [int(word) for word in (thread / "children").read_text().split()]
    return found


def kill_processes(member):
    """Kills the bots' processes of this node. How many."""
    victims = children(member.process.pid)
    for pid in victims:
        os.kill(pid, signal.SIGKILL)
    return len(victims)


def wait_for_work(cluster, name, timeout=30):
    """Until the bot works on the node that leads; that node."""
    def working():
        leader = next((each for each in cluster.members if each.replica().get("leads_surely")), None)
        if leader is None:
            return None
        with contextlib.suppress(AdminError):
            return leader if leader.bot_stats(name).get("here", {}).get("host") == "ready" else None
    return wait_for(f"{name} to work", working, timeout)
