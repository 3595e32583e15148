"""Jobs with several effects in a turn, awaited steps and a signal, as the service sees them.

Every request gets a different result and quotes the results before it. So all requests for one step of a job are equal,
unless a finished step has run again, or the job has changed its path, idempotency key, time, UUID or random seed.
Jobs are also moved between releases of the same code.
"""
import itertools
import json
import math
import pathlib
import random
import threading
import time

from ..environment import Environment
from ..line_service import start_service
from ..model import Finding
from ..people import Person

STEP_S = 0.1  # faults then often interrupt a turn
OUTCOME_STEP, FIRST_AWAITED_STEP, MOVED_STEP, LAST_STEP = 3, 5, 8, 11
# Each of these is the first step after an input, which determines the keys up to the next one.
STEPS_AFTER_INPUT = 0, OUTCOME_STEP, FIRST_AWAITED_STEP, LAST_STEP


class Jobs:
    def __init__(self, env: Environment) -> None:
        self.env = env
        self.numbers = itertools.count(1)
        self.requests: dict[str, list[str]] = {}  # of the jobs of this round
        self.first_keys: dict[tuple[str, int], tuple[str, float]] = {}  # by job and step, with the time
        self.releases: list[int] = []  # the newest two that use ordinary UUIDs and clocks
        self.newest = ""
        self.holds_jobs, self.has_held_job = False, threading.Event()
        self.service = start_service(env, self.answer)
        self.deploy()

    def deploy(self) -> None:
        uses_ordinary_values = self.env.newer is None  # in the SDK of 0.4.0 they differ in each replay
        settings = [self.service.server_address, str(next(self.numbers)), uses_ordinary_values]
        source = pathlib.Path(__file__).parent.with_name("steps_bot.py").read_text()
        program = self.env.cluster.directory / "steps.py"
        program.write_text(source.replace("SETTINGS", json.dumps(settings)))
        deployed = self.env.command("bot", "deploy", program, "--allow-network")
        self.env.bots["steps"] = deployed["identity"]
        if uses_ordinary_values:
            self.releases = [*self.releases[-1:], deployed["release"]]

    def move_between_steps(self) -> None:
        """The service fails one step of a new job until that job has been moved."""
        self.deploy()
        self.holds_jobs = True
        self.has_held_job.clear()
        self.env.until("a job is accepted", lambda: self.start(self.env.alice, 500, 60_000))
        self.env.until("a job is in its run of steps", self.has_held_job.is_set, 90)
        self.deploy()
        self.env.command("bot", "move", "steps", "--actor", f"closer/{self.newest}")
        self.holds_jobs = False
        self.env.counts["moves of jobs"] += 1

    def try_to_move(self, rng: random.Random) -> None:
        """New jobs start on the current release, so most moves go back from it."""
        if len(self.releases) == 2:
            source, target = self.releases if rng.random() < 0.25 else self.releases[::-1]
            done = self.env.try_command("bot", "move", "steps", "--all", "--from", source, "--release", target)
            self.env.counts["moves during operations"] += done.returncode == 0

    def start(self, sender: Person, timeout_ms: int, cancel_after_ms: int) -> bool:
        job = self.newest = f"j{next(self.numbers)}"
        self.requests[job] = []
        return sender.send(self.env.bots["steps"], f"{job} {timeout_ms} {cancel_after_ms}") is not None

    def check_key(self, job: str, position: int, key: str) -> None:
        """A step that is repeated after a disaster keeps its key if its input was restored."""
        first_key, _ = self.first_keys.setdefault((job, position), (key, self.env.now()))
        first_step = max(each for each in STEPS_AFTER_INPUT if each <= position)
        _, input_seen_at = self.first_keys.get((job, first_step), ("", math.inf))
        if key != first_key and input_seen_at < self.env.state.get("restored_until", 0):
            raise Finding("steps-keys", f"step {position} of job {job} has had the keys {first_key} and {key}")

    def answer(self, request: str) -> str:
        """Some responses are lost."""
        job, position, _, _, key, _ = json.loads(request)
        self.env.guarded(self.check_key, job, position, key)
        self.requests.get(job, []).append(request)
        if self.holds_jobs and position == MOVED_STEP and job == self.newest:
            self.has_held_job.set()
            return ""
        time.sleep(STEP_S)
        result = next(self.numbers)
        return "" if result % 23 == 0 else f"{result}\n"


def prepare(env: Environment) -> None:
    env.state["jobs"] = Jobs(env)


def resume(env: Environment) -> None:
    # A restore repeats the steps after its backup, and a restored copy continues the same jobs.
    if env.operation in ("restore", "restored_copy"):
        env.state["jobs"].requests.clear()


def step(env: Environment, rng: random.Random) -> bool:
    jobs: Jobs = env.state["jobs"]
    if rng.random() < 0.5:
        jobs.try_to_move(rng)
    return jobs.start(rng.choice((env.alice, env.guest)), rng.randrange(100, 500), rng.randrange(300, 1500))


def steps_of(requests: list[str]) -> dict[int, str]:
    steps: dict[int, str] = {}
    for request in requests:
        if (first := steps.setdefault(json.loads(request)[1], request)) != request:
            raise Finding("steps-differ", f"one step was requested as {first.strip()} and as {request.strip()}")
    return steps


def check_values(job: str, steps: dict[int, str]) -> None:
    """A handler ends with the values that its steps have seen."""
    seen = [json.loads(steps[position])[-1] for position in range(FIRST_AWAITED_STEP, LAST_STEP)]
    if seen != (reported := json.loads(steps[LAST_STEP])[-1]):
        raise Finding("values-differ", f"the steps of job {job} have seen {seen}, and its handler has {reported}")


def check(env: Environment) -> None:
    jobs: Jobs = env.state["jobs"]
    jobs.move_between_steps()
    jobs.first_keys.clear()
    started = {job: requests for job, requests in jobs.requests.items() if requests}

    def check_finished() -> None:
        for job, requests in started.items():
            if LAST_STEP not in steps_of(requests):
                raise Finding("steps-unfinished", f"job {job} has stopped after {requests[-1].strip()}")

    env.eventually(check_finished, 180)  # the held step may wait a minute for each retry, and may lose a response
    for job, requests in started.items():
        steps = steps_of(jobs.requests.pop(job))
        check_values(job, steps)
        env.counts[f"jobs with {json.loads(steps[OUTCOME_STEP])[2]}"] += 1
        env.counts["steps repeated"] += len(requests) - len(steps)
