"""One seed: rounds of an operation beside all workloads, each followed by the checks."""
import collections.abc
import functools
import importlib
import pathlib
import random
import threading
import time
import types

from . import checks
from .model import Finding
from .environment import Environment

# Faults that are known and not fixed yet: the code of a finding, and its cause. A run reports them and does not fail.
EXPECTED_FAILURES: dict[str, str] = {}


def modules_in(folder: str) -> dict[str, types.ModuleType]:
    names = sorted(path.stem for path in pathlib.Path(__file__).with_name(folder).glob("[a-z]*.py"))
    return {name: importlib.import_module(f"{__package__}.{folder}.{name}") for name in names}


WORKLOADS, OPERATIONS = modules_in("workloads"), modules_in("operations")


class Schedule:
    def __init__(self, env: Environment, seed: int, workloads: list[str] | None) -> None:
        self.env, self.seed = env, seed
        self.rng = random.Random(f"schedule {seed}")
        # Leaving workloads out lets a seed get past the faults that they would find first.
        self.workloads = workloads or [name for name in WORKLOADS if self.rng.random() < 0.7] or list(WORKLOADS)
        self.executed: list[str] = []
        self.pairs: set[tuple[str, str]] = set()
        self.remaining: list[str] = []

    def next_operation(self, allowed: collections.abc.Collection[str]) -> str:
        """No operation is repeated before all that are possible have run."""
        if self.env.newer:  # the checks would find the faults of the older release
            return "upgrade"
        for _ in range(2):
            for name in self.remaining:
                if getattr(OPERATIONS[name], "is_possible", lambda _: True)(self.env):
                    self.remaining.remove(name)
                    return name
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

    def run_round(self, operation: str) -> None:
        env = self.env
        self.executed.append(operation)
        env.operation = operation
        env.note(f"--- round {len(self.executed)}: {operation}")
        stop = threading.Event()
        threads = [
            threading.Thread(target=env.guarded, args=(self.keep_working, name, stop)) for name in self.workloads
        ]
        for thread in threads:
            thread.start()
        try:
            time.sleep(self.rng.uniform(0, 0.5))
            OPERATIONS[operation].run(env, self.rng_for(operation))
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
        checks.check_all(env, includes_offline_reader=self.rng.random() < 0.25)
        for name in self.workloads:
            getattr(WORKLOADS[name], "check", lambda _: None)(env)
        env.may_exit = False
        if env.findings:
            raise env.findings[0]
        self.pairs |= {(name, operation) for name in self.workloads}

    def run(self, rounds: int, allowed: collections.abc.Collection[str]) -> Finding | None:
        try:
            self.env.open()
            for name in self.workloads:
                getattr(WORKLOADS[name], "prepare", lambda _: None)(self.env)
            self.step_every_workload()
            for _ in range(rounds):
                self.run_round(self.next_operation(allowed))
            checks.check_all(self.env, includes_offline_reader=True)
            for node in self.env.cluster.nodes:
                checks.verify(self.env, node)
        except Finding as finding:
            return finding
        return self.env.findings[0] if self.env.findings else None
