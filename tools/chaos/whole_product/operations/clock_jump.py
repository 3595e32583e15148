"""The system clock of a node jumps for some seconds. Cluster time, logins, sessions and timers must not follow it."""
import collections.abc
import contextlib
import pathlib
import random
import subprocess
import time

from tools.chaos.chaos_cluster import Node

from ..environment import Environment
from ..model import Finding
from ..people import Json, json_lines

VARIANTS = ("cluster_time", "logins_and_timers")
JUMPS_S = (-36_000, -7_200, -3_600, 600, 3_600, 36_000, 46_800, 34_560_000)
REMINDER = pathlib.Path(__file__).resolve().parents[1] / "reminder_bot.py"
LOGIN_WITHIN_S = 5


def is_possible(env: Environment) -> bool:
    return env.cluster.fake_clocks


def check_cluster_time(env: Environment) -> None:
    for node in env.cluster.nodes:
        before = time.time()
        clock: Json = env.until("a status", lambda: node.status().get("clock"))
        after = time.time()
        if not before - 5 < clock["time_ms"] / 1000 < after + 5:
            raise Finding("clock-followed", f"node {node.name} reports {clock} at {after:.0f}")


def set_clock(env: Environment, node: Node, offset_s: int) -> None:
    def has_jumped() -> bool:
        clock = node.status().get("clock")
        return bool(clock) and abs(clock["machine_ms"] / 1000 - time.time() - offset_s) < 60

    node.clock_file.write_text(f"{offset_s:+d}")
    env.until(f"the clock of node {node.name} jumps", has_jumped, 8)  # libfaketime reads the file once a second
    check_cluster_time(env)


@contextlib.contextmanager
def jumped_clock(env: Environment, rng: random.Random, hold_s: float) -> collections.abc.Iterator[None]:
    node, jump_s = rng.choice((env.leader(), rng.choice(env.cluster.nodes))), rng.choice(JUMPS_S)
    end = time.monotonic() + hold_s
    set_clock(env, node, jump_s)
    env.show_effect("seconds by which the clock has moved", abs(jump_s))
    env.until(
        "the status names the wrong clock",
        lambda: any(f"the clock of {node.name}" in each["what"] for each in node.status().get("problems", [])),
        5,
    )
    yield
    time.sleep(max(0, end - time.monotonic()))
    check_cluster_time(env)
    set_clock(env, node, 0)


def can_log_in(node: Node, home: pathlib.Path) -> bool:
    """With a stock client and a fresh token."""
    token = node.signet("token", "--as", "stock", "--options", "--home", home, "--node", node.url).stdout.split()
    command = ["mosquitto_sub", "-h", node.ip, "-p", str(node.mqtt), *token, "-q", "1", "-t", "signet/v1/inbox", "-E"]
    return subprocess.run([*node.command_prefix, *command], capture_output=True, timeout=30).returncode == 0


def check_logins(env: Environment, home: pathlib.Path) -> None:
    if refusing := [node.name for node in env.cluster.nodes if not can_log_in(node, home)]:
        raise Finding("login-refused", f"a stock client cannot log in at {refusing}")


def set_timers(env: Environment) -> int:
    """Returns the log index of the request. Its author never reads, so retention keeps the replies."""
    canary = env.histories().canary
    if "reminder" not in env.bots:
        env.bots["reminder"] = env.command("bot", "deploy", REMINDER)["identity"]
        env.state["clock_jump"] = canary.to(env.bots["reminder"])
    return int(env.until("the bot is asked", lambda: canary.send(env.state["clock_jump"], "any")))


def fired_timers(env: Environment, since: int) -> list[list[str]]:
    """The name of each, and the milliseconds after which it has fired."""
    node = env.leader()
    return [
        bytes.fromhex(message["body"]).decode().split()
        for record in json_lines(node.signet("log", node.data, "--json", "--contents", "--from", since).stdout)
        for message in ((record.get("entry") or {}).get("batch") or {}).get("messages", ())
        if message["author"] == env.bots["reminder"] and message.get("accepted")
    ]


def check_logins_and_timers(env: Environment, rng: random.Random) -> None:
    home, node = env.cluster.directory / f"stock-{env.round}", env.leader()
    node.signet("id", "new", "stock", "--home", home)
    node.signet("id", "publish", "stock", "--home", home, "--node", node.url)
    since = set_timers(env)
    with jumped_clock(env, rng, 6):
        check_logins(env, home)
    env.eventually(lambda: check_logins(env, home), LOGIN_WITHIN_S)
    fired = env.until("a timer fires", lambda: fired_timers(env, since))
    if [name for name, _ in fired] != ["soon"] or not 3_900 < int(fired[0][1]) < 7_000:
        raise Finding("timers-differ", f"of a timer for 4 s and one for an hour, these have fired: {fired}")


def run(env: Environment, rng: random.Random, variant: str) -> None:
    since = env.leader().replica()["applied_index"]
    if variant == "logins_and_timers":
        check_logins_and_timers(env, rng)
    else:
        with jumped_clock(env, rng, rng.uniform(2, 5)):
            pass
    if any(event["kind"] == "session_expired" for record in env.leader().log(since) for event in record["events"]):
        raise Finding("session-expired", "the jump of a clock has ended a session")
