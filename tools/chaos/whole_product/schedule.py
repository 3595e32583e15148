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
from .environment import World

# Faults that are known and not fixed yet: the code of a finding, and its cause. A run reports them and does not fail.
EXPECTED_FAILURES: dict[str, str] = {}


def modules_in(folder: str) -> dict[str, types.ModuleType]:
    names = sorted(path.stem for path in pathlib.Path(__file__).with_name(folder).glob("[a-z]*.py"))
    return {name: importlib.import_module(f"{__package__}.{folder}.{name}") for name in names}


WORKLOADS, OPERATIONS = modules_in("workloads"), modules_in("operations")


class Schedule:
    def __init__(self, world: World, seed: int, all_workloads: bool) -> None:
        self.world, self.seed = world, seed
        self.draw = random.Random(f"schedule {seed}")
        # Leaving workloads out lets a seed get past the faults that they would find first.
        self.workloads = [name for name in WORKLOADS if all_workloads or self.draw.random() < 0.7] or list(WORKLOADS)
        self.played: list[str] = []
        self.pairs: set[tuple[str, str]] = set()
        self.deck: list[str] = []

    def next_operation(self, allowed: collections.abc.Collection[str]) -> str:
        """No operation is repeated before all that are possible have run."""
        if self.world.newer:  # the checks would find the faults of the older release
            return "upgrade"
        for _ in range(2):
            for name in self.deck:
                if getattr(OPERATIONS[name], "is_possible", lambda _: True)(self.world):
                    self.deck.remove(name)
                    return name
            self.deck = self.draw.sample(sorted(allowed), len(allowed))
        raise SystemExit(f"none of these operations is possible here: {', '.join(allowed)}")

    def draw_for(self, name: str) -> random.Random:
        return random.Random(f"{self.seed} {len(self.played)} {name}")

    def keep_working(self, name: str, stop: threading.Event) -> None:
        draw = self.draw_for(name)
        while True:
            WORKLOADS[name].step(self.world, draw)
            if stop.wait(draw.uniform(0.2, 1.5)):
                return

    def step_every_workload(self) -> None:
        """In a quiet cluster, every workload must get an acknowledgement."""
        for name in self.workloads:
            self.world.until(
                f"the workload {name} is acknowledged",
                functools.partial(WORKLOADS[name].step, self.world, self.draw_for(f"quiet {name}")),
            )

    def play(self, operation: str) -> None:
        world = self.world
        self.played.append(operation)
        world.note(f"--- round {len(self.played)}: {operation}")
        stop = threading.Event()
        threads = [
            threading.Thread(target=world.guarded, args=(self.keep_working, name, stop)) for name in self.workloads
        ]
        for thread in threads:
            thread.start()
        try:
            time.sleep(self.draw.uniform(0, 0.5))
            OPERATIONS[operation].run(world, self.draw_for(operation))
        finally:
            stop.set()
            for thread in threads:
                thread.join()
        world.settle()
        getattr(OPERATIONS[operation], "afterwards", lambda *_: None)(world, self.draw_for("afterwards"))
        for person in world.people.values():
            world.until(f"{person.name} attaches", person.attach, 90)
        self.step_every_workload()
        checks.check_all(world, wakes_sleeper=self.draw.random() < 0.25)
        for name in self.workloads:
            getattr(WORKLOADS[name], "check", lambda _: None)(world)
        world.may_exit = False
        if world.findings:
            raise world.findings[0]
        self.pairs |= {(name, operation) for name in self.workloads}

    def run(self, rounds: int, allowed: collections.abc.Collection[str]) -> Finding | None:
        try:
            self.world.open()
            for name in self.workloads:
                getattr(WORKLOADS[name], "prepare", lambda _: None)(self.world)
            self.step_every_workload()
            for _ in range(rounds):
                self.play(self.next_operation(allowed))
            checks.check_all(self.world, wakes_sleeper=True)
            for node in self.world.cluster.nodes:
                checks.verify(self.world, node)
        except Finding as finding:
            return finding
        return self.world.findings[0] if self.world.findings else None
