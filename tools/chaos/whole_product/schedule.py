"""One seed: rounds of an operation beside all workloads, each followed by the checks."""
import functools
import importlib
import pathlib
import random
import threading
import time
import types

from . import checks
from .model import Finding
from .environment import RECOVERY_S, Environment

# Faults that are known and not fixed yet: the code of a finding, and its cause. A run reports them and does not fail.
EXPECTED_FAILURES: dict[str, str] = {}


def modules_in(folder: str) -> dict[str, types.ModuleType]:
    names = sorted(path.stem for path in pathlib.Path(__file__).with_name(folder).glob("[a-z]*.py"))
    return {name: importlib.import_module(f"{__package__}.{folder}.{name}") for name in names}


WORKLOADS, OPERATIONS = modules_in("workloads"), modules_in("operations")


def is_pair(workload: str, operation: str) -> bool:
    """Whether this workload runs beside this operation, which may name a variant."""
    histories, name = WORKLOADS["histories"], operation.partition(":")[0]
    return name in histories.SHARED_OPERATIONS or (name in histories.OWN_OPERATIONS) == (workload == "histories")


def variants_of(operation: str) -> list[str]:
    """Everything that NAME or NAME:VARIANT stands for."""
    if ":" in operation:
        return [operation]
    return [f"{operation}:{each}" for each in getattr(OPERATIONS[operation], "VARIANTS", ())] or [operation]


class Schedule:
    def __init__(self, env: Environment) -> None:
        self.env, self.seed, self.workloads = env, env.setup.seed, env.setup.workloads
        self.rng = random.Random(f"schedule {self.seed}")
        self.executed: list[str] = []
        self.pairs: set[tuple[str, str]] = set()
        self.remaining: list[str] = []

    def is_possible(self, operation: str) -> bool:
        name, _, variant = operation.partition(":")
        is_possible = getattr(OPERATIONS[name], "is_possible", lambda _: True)
        allows = getattr(OPERATIONS[name], "allows", lambda *_: True)
        return bool(is_possible(self.env) and allows(self.env, variant))

    def draw_variant(self, operation: str) -> str | None:
        """One of the possible variants that have run least often."""
        possible = list(filter(self.is_possible, variants_of(operation)))
        self.rng_for("variant").shuffle(possible)
        return min(possible, key=self.executed.count) if possible else None

    def next_operation(self) -> str:
        """No operation is repeated before all that are possible have run."""
        allowed = self.env.setup.operations
        if self.env.newer:  # the checks would find the faults of the older release
            return self.draw_variant(next((each for each in allowed if each.startswith("upgrade")), "upgrade")) or ""
        for _ in range(2):
            for name in self.remaining:
                if variant := self.draw_variant(name):
                    self.remaining.remove(name)
                    return variant
            self.remaining = self.rng.sample(sorted(allowed), len(allowed))
        raise SystemExit(f"none of these operations is possible here: {', '.join(allowed)}")

    def rng_for(self, name: str) -> random.Random:
        return random.Random(f"{self.seed} {len(self.executed)} {name}")

    def keep_working(self, name: str, stop: threading.Event) -> None:
        rng = self.rng_for(name)
        while True:
            WORKLOADS[name].step(self.env, rng)
            if stop.wait(rng.uniform(0.2, 1.5)):
                return

    def step_every_workload(self) -> None:
        """In a quiet cluster, every workload must get an acknowledgement."""
        for name in self.workloads:
            self.env.until(
                f"the workload {name} is acknowledged",
                functools.partial(WORKLOADS[name].step, self.env, self.rng_for(f"quiet {name}")),
            )

    def run_round(self, fault: str) -> None:
        env, (operation, *variant) = self.env, fault.split(":")
        self.executed.append(fault)
        env.round, env.operation, env.fault = len(self.executed), operation, fault
        env.recovery_limit_s = RECOVERY_S
        env.note(f"--- round {env.round}: {fault}")
        env.cluster.history.write("scheduled", id=env.round, name=fault)
        stop = threading.Event()
        threads = [
            threading.Thread(target=env.guarded, args=(self.keep_working, name, stop)) for name in self.workloads
        ]
        for thread in threads:
            thread.start()
        try:
            time.sleep(self.rng.uniform(0, 0.5))
            OPERATIONS[operation].run(env, self.rng_for(operation), *variant)
        finally:
            stop.set()
            for thread in threads:
                thread.join()
        env.settle()
        getattr(OPERATIONS[operation], "afterwards", lambda *_: None)(env, self.rng_for("afterwards"))
        for person in env.people.values():
            env.until(f"{person.name} attaches", person.attach, 90)
        for name in self.workloads:
            getattr(WORKLOADS[name], "resume", lambda _: None)(env)
        self.step_every_workload()
        if env.people:
            checks.check_all(env, includes_offline_reader=self.rng.random() < 0.25)
        for name in self.workloads:
            getattr(WORKLOADS[name], "check", lambda _: None)(env)
        env.expected_exits = []
        if env.findings:
            raise env.findings[0]
        self.pairs |= {(name, operation) for name in self.workloads}

    def finish(self) -> None:
        if self.env.recorded:
            self.env.recorded.finish()
            return
        checks.check_all(self.env, includes_offline_reader=True)
        for node in self.env.cluster.nodes:
            checks.verify(self.env, node)

    def run(self, rounds: int) -> Finding | None:
        try:
            self.env.settle()
            if not self.env.setup.records_histories:
                self.env.add_people_and_bots()
            for name in self.workloads:
                getattr(WORKLOADS[name], "prepare", lambda _: None)(self.env)
            self.step_every_workload()
            for _ in range(rounds):
                self.run_round(self.next_operation())
            self.finish()
        except Finding as finding:
            return finding
        return self.env.findings[0] if self.env.findings else None
