"""The third layer of the test environment: steps and signals, which both resume a handler as answers. A step takes no time."""
from __future__ import annotations

from .handler_cache import Journal
from .programs import CRASH_RATE, Programs
from .records import Conversation, Invocation, Json, StepAttempts, Task, backoff_ms

USUAL_RETRY_MS = 12 * 3_600_000


def _has_attempts_left(step: StepAttempts, now_ms: int) -> bool:
    attempts = step.wanted.get("attempts")
    retry_ms = step.wanted.get("retry_ms") or (0 if attempts else USUAL_RETRY_MS)
    return (not attempts or step.failures < attempts) and (not retry_ms or now_ms < step.first_failure_ms + retry_ms)


class Steps(Programs):
    def _start_steps(self, suspended: Invocation, update: Json) -> None:
        if not update.get("continues"):
            suspended.attempts, suspended.wait_length = [], len(suspended.steps or ())
        for wanted in update.get("steps", ()):
            suspended.attempts.append(Task({}, self.now_ms, next(self._count), step=StepAttempts(wanted)))

    def _run_step(self, where: Conversation, suspended: Invocation, task: Task) -> None:
        if self._seed:
            task = self._draw.choice([each for each in suspended.attempts if each.due_ms <= self.now_ms])
        step = task.step
        assert step and suspended.steps
        request = {
            name: value
            for name, value in self._common_fields(where).items()
            if name in ("id", "contract", "actor", "config")
        }
        request.update(step=step.wanted["index"], journal=Journal(suspended.steps, suspended.wait_length, True))
        result = self._cache.run(suspended.program.turn, request)
        if self._seed and self._draw.random() < CRASH_RATE:  # the node crashes before the result is durable
            return
        if "error" in result:
            step.first_failure_ms = step.first_failure_ms or self.now_ms
            task.due_ms = self.now_ms + backoff_ms(step.failures)
            step.failures += 1
            rule = result.get("rule", {})
            subject = f'the step "{rule["outage"]}"' if rule.get("outage") else "a step"
            step.error = f'{subject} is failing: {result["error"]}\n{result.get("trace", "")}'
            if rule.get("attempts") != 1 and _has_attempts_left(step, self.now_ms):
                return
        suspended.attempts.remove(task)
        outcome = (
            result["mail"][0] if "mail" in result else {"kind": "refusal", "type": "failed", "text": result["error"]}
        )
        self._resume(where, suspended, {**outcome, "actor": f"signet:step/{step.wanted['index']}"})

    def _take_signal(self, where: Conversation, suspended: Invocation, task: Task) -> None:
        where.waiting.remove(task)
        mail = task.mail
        self._resume(where, suspended, {**mail, "kind": "answer", "actor": "signet:signal/"})
        if "about" in mail and mail.get("personal", True):
            suspended.signalled_by.add(mail["about"])
        if mail["kind"] == "call":
            caller = {name: mail[name] for name in ("bot", "actor", "call")}
            self._post(where, {**caller, "kind": "answer", "type": "text", "text": ""})

    def _resume(self, where: Conversation, suspended: Invocation, answer: Json) -> None:
        mail = {**answer, "bot": "", "call": suspended.wait_number, "id": str(next(self._count))}
        self._add_task(where, {"mail": mail}, is_unwanted=True)
