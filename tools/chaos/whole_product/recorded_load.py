"""Clients that record their histories, and the measurements of the nodes that check.py validates together with them."""
import concurrent.futures
import json
import pathlib
import random
import subprocess
import sys
import typing

from tests.system.support.processes import poll
from tools.chaos import clients
from tools.chaos.chaos_cluster import Node
from tools.chaos.log_recorder import Entry, LogRecorder

from .light_clients import LightClients
from .model import Finding

if typing.TYPE_CHECKING:
    from .environment import Environment

CHECKER = pathlib.Path(__file__).resolve().parents[1] / "check.py"


class RecordedLoad:
    def __init__(self, env: "Environment") -> None:
        self.env, self.cluster, setup = env, env.cluster, env.setup
        self.history, self.folder = self.cluster.history, self.cluster.history_folder
        self.echo_bot = self.cluster.bot()
        self.recorder = self.start_retention() if setup.has_retention else None
        cluster_id, nodes = bytes.fromhex(self.cluster.id), self.cluster.client_nodes()
        self.canary = clients.Canary(lambda: self.cluster.nodes, cluster_id, self.folder)
        self.load = clients.Load(
            nodes, cluster_id, self.echo_bot, self.folder, setup.people, setup.seed, setup.pause_s, patience_s=5
        )
        env.cleanup.callback(self.load.kill)
        self.light_clients = LightClients(env, self.load, setup.light_clients)
        self.acknowledged_at_recovery = 0

    def start_retention(self) -> LogRecorder:
        recorder = LogRecorder(self.cluster)
        self.env.cleanup.callback(recorder.stopped.set)
        self.env.set_retention(read="3s", turns="3s", records="10s")
        return recorder

    def whole_log(self, node: Node) -> list[Entry]:
        return self.recorder.log(node) if self.recorder else node.log()

    def has_progressed(self) -> bool:
        self.load.must_live()
        return self.load.acknowledged() > self.acknowledged_at_recovery + 3

    def measure_recovery(self, limit_s: float) -> None:
        """Waits until every node has taken a write and applied all of them. It waits beyond the limit, so that the
        checker can tell late from never."""
        self.load.move_to(self.cluster.client_nodes())
        self.history.write("healed", id=self.env.round)
        indexes = dict.fromkeys(self.cluster.nodes, 0)

        def has_recovered() -> bool:
            self.env.restart_exited_nodes()
            waiting = [node for node, index in indexes.items() if not index]
            with concurrent.futures.ThreadPoolExecutor(len(indexes)) as pool:
                indexes.update(zip(waiting, (index or 0 for index in pool.map(self.canary.write_new, waiting))))
            return all(indexes.values()) and all(
                node.replica().get("applied_index", 0) >= max(indexes.values()) for node in indexes
            )

        self.env.until("every node takes and applies writes", has_recovered, limit_s + 60)
        self.history.write("recovered", id=self.env.round, limit_s=limit_s)
        self.light_clients.wait_until_attached()
        self.acknowledged_at_recovery = self.load.acknowledged()

    def sample_nodes(self, rng: random.Random) -> None:
        clients.stranger(rng.choice(self.cluster.nodes), self.history, rng)
        self.cluster.dump()
        for node in self.cluster.running():
            node.usage(self.cluster.dumped.get(node.name, 0))
        if self.recorder:
            self.load.acknowledge_as_authors(self.env.leader().address)

    def finish(self) -> None:
        """Ends the clients, stops the nodes, and runs the checker and `signet verify`."""
        if self.recorder:
            self.env.until("records are pruned", lambda: self.env.leader().replica().get("beginning_index", 0) > 1)
        self.light_clients.stop_writing()
        self.load.end("author", 120)
        self.canary.finish()
        leader = self.env.leader()
        if not poll(lambda: self.load.all_delivered(self.whole_log(leader), self.echo_bot), 180):
            self.history.write("unexpected", what="not everything was delivered 180 s after the last write")
        self.load.end("reader", 60)
        self.history.write("ended")
        poll(lambda: len({node.replica().get("applied_index") for node in self.cluster.nodes}) == 1, 10)
        self.env.restart_exited_nodes()
        for node in self.cluster.nodes:
            node.stop()
        self.cluster.dumped.clear()
        self.cluster.dump()
        self.run_checker(self.whole_log(max(self.cluster.nodes, key=lambda node: self.cluster.dumped[node.name])))
        for node in self.cluster.nodes:
            done = node.signet("verify", node.data, check=False)
            if done.returncode != 0 or not done.stdout.rstrip().endswith("verify OK"):
                raise Finding("verify-fails", f"node {node.name}: {done.stdout}{done.stderr}")

    def run_checker(self, log: list[Entry]) -> None:
        path = self.cluster.directory / "log.jsonl"
        path.write_text("".join(json.dumps(entry) + "\n" for entry in log))
        done = subprocess.run([sys.executable, CHECKER, self.folder, path], capture_output=True, text=True)
        if done.returncode != 0:
            raise Finding("history-invalid", done.stdout + done.stderr)
        self.env.summary += done.stdout.splitlines()
        if self.recorder:
            self.env.counts["pruned records"] = sum("folded" in entry for entry in log)
