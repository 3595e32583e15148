"""The Signet and mosquitto servers of a comparison, and the load that `signet bench` puts on them."""
import json
import os
import pwd
import shutil
import subprocess
from typing import Any, Sequence

from tests.system.support.cluster import LIMITS_FOR_LOAD, Cluster
from tests.system.support.commands import binary, temporary_directory
from tests.system.support.node import Node
from tests.system.support.processes import Server, free_ports, wait_for

from .figures import Run, median

SIZE = 256
BATCH = 64
MOSQUITTO_CONF = """listener {port} 127.0.0.1
allow_anonymous true
user {user}
persistence true
persistence_location {directory}/
max_queued_messages 100000
log_dest none
{more}"""
LOSSES = ("missing", "unacked", "duplicates", "reordered", "unverified", "refused_publishes", "closed", "first_problem")


class Mosquitto(Server):
    def __init__(self, more: str = "") -> None:
        self.directory = temporary_directory("mosquitto-")
        super().__init__(self.directory / "mosquitto.log")
        (self.port,) = free_ports(1)
        self.url = f"mqtt://127.0.0.1:{self.port}"
        user = pwd.getpwuid(os.geteuid()).pw_name
        config = self.directory / "mosquitto.conf"
        config.write_text(MOSQUITTO_CONF.format(port=self.port, directory=self.directory, more=more, user=user))
        self.spawn([shutil.which("mosquitto") or "/usr/sbin/mosquitto", "-c", str(config)])
        self.wait_until_listening(self.port)

    def __enter__(self) -> "Mosquitto":
        return self

    def __exit__(self, *_: object) -> None:
        self.shut_down(20)
        shutil.rmtree(self.directory, ignore_errors=True)


class Signet(Node):
    """One node. Only the quotas and the rate of new identities are raised, so that a run starts soon."""

    def __init__(self, program: str | None = None) -> None:
        super().__init__({"limits.identities_loopback": 100_000, "limits.verifications_loopback": 100_000})
        self.program = program

    def environment(self) -> dict[str, str]:
        """Keeps the caller's SIGNET_ variables, so that a setting can be measured."""
        return {**os.environ, **super().environment()}

    def start(self, timeout: float = 60) -> None:
        super().start(timeout)
        wait_for("the admin socket", (self.data / "admin.sock").exists)
        self.lift_quotas()


class ThreeNodes(Cluster):
    def __init__(self, node_prefix: Sequence[str] = ()) -> None:
        """`node_prefix` is a command that runs each node."""
        super().__init__(
            "abc", {"node": {"echo_bot": False}, "limits": LIMITS_FOR_LOAD, "storage": {"map_bytes": 16 << 30}}
        )
        self.node_prefix = node_prefix

    def found(self) -> None:
        super().found()
        for each in self.members:
            each.command_prefix = self.node_prefix

    def start(self, tries: int = 3) -> None:
        super().start(tries)
        self.leader().lift_quotas()


def verified(run: dict[str, Any]) -> dict[str, Any]:
    """Raises unless every message of the run arrived once and in order, or every idle session stayed open."""
    good = run["closed"] == 0 if "idle_sessions" in run else run["good"]
    if not good:
        raise RuntimeError(
            "a run failed its checks: " + ", ".join(f"{key} {run[key]}" for key in LOSSES if run.get(key))
        )
    if run.get("received_per_s") == 0:
        raise RuntimeError("no message arrived during a measurement; raise SECONDS_EACH")
    return run


def bench(server: Any, **options: object) -> dict[str, Any]:
    """Runs `signet bench` against the server. Each option is a flag; the value True gives a flag without a value."""
    target = "mqtt" if isinstance(server, Mosquitto) else "signet"
    command = [binary(), "bench", "--json"]
    for name, value in {
        "target": target,
        "node": server.url,
        "pid": server.process.pid,
        "size": SIZE,
        **options,
    }.items():
        command += ["--" + name.replace("_", "-")] + ([] if value is True else [str(value)])
    done = subprocess.run(command, capture_output=True, text=True, timeout=600)
    lines = done.stdout.splitlines()
    run = json.loads(lines[-1]) if lines else {"error": done.stderr}
    if "error" in run:
        raise RuntimeError(f"{' '.join(command)} failed: {run}")
    if "received_per_s" in run:
        run["server_us"] = 1e6 * run["node_cpu_seconds"] / max(1, run["received_per_s"] * run["seconds"])
    return verified(run)


def generator_cells(runs: list[Run], digits: int) -> dict[str, str]:
    """A generator has one thread, so it limits the rate if it uses nearly a whole core."""
    cores = [run["own_cpu_seconds"] / run["seconds"] for run in runs]
    each_us = [1e6 * used / run["received_per_s"] for used, run in zip(cores, runs)]
    return {"Generator, CPU µs/msg": median(each_us, digits), "Generator, cores": median(cores, 2)}
