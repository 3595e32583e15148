"""Jobs with several effects in a turn, awaited steps and a signal, as the service sees them.

Every request gets a different result and quotes the results before it. So all requests for one step of a job are equal,
unless a finished step has run again, or the job has changed its path, idempotency key, time or random seed.
"""
import itertools
import json
import pathlib
import random
import time

from ..environment import Environment
from ..line_service import start_service
from ..model import Finding
from ..people import Person

STEP_S = 0.1  # faults then often interrupt a turn
OUTCOME_STEP, LAST_STEP = 3, 6


class Jobs:
    def __init__(self, env: Environment) -> None:
        self.env = env
        self.numbers = itertools.count(1)
        self.requests: dict[str, list[str]] = {}  # of the jobs of this round
        self.service = start_service(env, self.answer)
        self.deploy()

    def deploy(self) -> None:
        source = pathlib.Path(__file__).parent.with_name("steps_bot.py").read_text()
        program = self.env.cluster.directory / "steps.py"
        program.write_text(source.replace("SETTINGS", json.dumps(self.service.server_address)))
        self.env.bots["steps"] = self.env.command("bot", "deploy", program, "--allow-network")["identity"]

    def start(self, sender: Person, timeout_ms: int, cancel_after_ms: int) -> bool:
        job = f"j{next(self.numbers)}"
        self.requests[job] = []
        return sender.send(self.env.bots["steps"], f"{job} {timeout_ms} {cancel_after_ms}") is not None

    def answer(self, request: str) -> str:
        """Some responses are lost."""
        self.requests.get(json.loads(request)[0], []).append(request)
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
    return jobs.start(rng.choice((env.alice, env.guest)), rng.randrange(100, 500), rng.randrange(300, 1500))


def steps_of(requests: list[str]) -> dict[int, str]:
    steps: dict[int, str] = {}
    for request in requests:
        if (first := steps.setdefault(json.loads(request)[1], request)) != request:
            raise Finding("steps-differ", f"one step was requested as {first.strip()} and as {request.strip()}")
    return steps


def check(env: Environment) -> None:
    jobs: Jobs = env.state["jobs"]
    if not any(jobs.requests.values()):  # all may have been cancelled before their start, which would check nothing
        env.until("a job is accepted", lambda: jobs.start(env.alice, 500, 60_000))
        env.until("a job calls the service", lambda: any(jobs.requests.values()), 90)
    started = {job: requests for job, requests in jobs.requests.items() if requests}

    def check_finished() -> None:
        for job, requests in started.items():
            if LAST_STEP not in steps_of(requests):
                raise Finding("steps-unfinished", f"job {job} has stopped after {requests[-1].strip()}")

    env.eventually(check_finished, 90)
    for job, requests in started.items():
        steps = steps_of(jobs.requests.pop(job))
        env.counts[f"jobs with {json.loads(steps[OUTCOME_STEP])[2]}"] += 1
        env.counts["steps repeated"] += len(requests) - len(steps)
