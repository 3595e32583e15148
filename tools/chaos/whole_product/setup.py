"""What a seed runs, and the cluster that this needs."""
import dataclasses
import typing

from tools.chaos import sandbox
from tools.chaos.chaos_cluster import Cluster

RESERVE_BYTES = 16 << 20
SCRUB_INTERVAL_S = 4


@dataclasses.dataclass
class Setup:
    seed: int
    nodes: int
    workloads: list[str]
    operations: list[str]  # each is NAME or NAME:VARIANT
    newer: str | None = None  # the program to upgrade to; until then SIGNET_BINARY is an older release
    uses_bucket: bool = False
    disk_mib: int = 400  # with 0, the nodes share the disk of the machine
    # The remaining fields are for the workload `histories`.
    people: int = 5
    pause_s: float = 0.2  # the mean time between the batches of an author
    light_clients: int = 0
    offline_messages: int = 2000
    has_retention: bool = False

    @property
    def records_histories(self) -> bool:
        return self.workloads == ["histories"]

    def may_run(self, operation: str) -> bool:
        return any(each.partition(":")[0] == operation for each in self.operations)

    def start_cluster(self, settings: dict[str, typing.Any]) -> Cluster:
        storage = {"free_bytes_min": RESERVE_BYTES, "map_bytes": 4 << 30, "repair_min_interval_s": 1}
        settings = {"storage": storage, **settings}
        if not self.records_histories:
            storage["scrub_interval_s"] = SCRUB_INTERVAL_S
            return Cluster(self.nodes, settings, self.disk_mib, echo=False, runs_gateway="front_door" in self.workloads)
        if self.may_run("damage_store"):
            storage["scrub_interval_s"] = 1
        return Cluster(
            self.nodes,
            settings,
            self.disk_mib,
            fake_clocks=self.may_run("clock_jump") and sandbox.has_namespaces(),
            proxy_seed=self.seed if self.may_run("bad_links") or not sandbox.has_namespaces() else None,
            linked=self.nodes > 1 or self.may_run("resize"),
        )
