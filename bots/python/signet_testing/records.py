"""What the test environment stores about a conversation or an actor."""
from __future__ import annotations

import dataclasses
import hashlib
from typing import Any, Iterator

import signet_bot

Json = dict[str, Any]
NEVER = float("inf")
QUESTION_TIMER = ""  # the timeout of c.ask, under a name that no program can use
# The number of a call is the number of the turn that has started its wait, plus multiples of these.
MEMBER_STEP, DISCARDS_LATE_ANSWER = 2**40, 2**50

# Errors of dead letters that no retry can resolve.
LATE_ANSWER = "the actor has completed this call after the caller's deadline; drop this letter"
NO_CALLER = "no handler waits for the end of this call; drop this letter"
JOURNAL_DELETED = "the journal of this handler was deleted by erasure or retention; drop this letter"
MAIL_ERASED = "the content of this mail was erased with its person, so no handler can run; drop this letter"
UNAWAITED_CALLBACK = "a callback was used, but its handler ended without waiting for that signal; drop this letter"
REJECTIONS = (UNAWAITED_CALLBACK, LATE_ANSWER, NO_CALLER, JOURNAL_DELETED, MAIL_ERASED)


def id_of(name: str) -> str:
    return hashlib.sha256(name.encode()).hexdigest()


def backoff_ms(earlier_failures: int) -> int:
    return min(60_000, 200 << min(earlier_failures, 9))


@dataclasses.dataclass
class StepAttempts:
    wanted: Json
    failures: int = 0
    first_failure_ms: int = 0
    error: str = ""


@dataclasses.dataclass(eq=False)
class Task:
    """Something that waits for its turn."""

    cause: Json
    due_ms: float
    order: int
    is_deadline: bool = False
    is_unwanted: bool = (
        False  # an answer of a retried or cancelled invocation, which makes no dead letter if it is late
    )
    letter: Letter | None = None
    schedule: Json | None = None  # of a recurring timer
    operator_cancels: Task | None = None  # the task that has started the invocation
    callback_of: Task | None = None  # only the invocation that this task has started may take the signal
    step: StepAttempts | None = None  # it is the next attempt of this step, and no turn

    @property
    def mail(self) -> Json:
        return self.cause.get("mail", {})

    @property
    def resumes(self) -> bool:
        return self.is_deadline or self.mail.get("kind") in ("answer", "refusal")

    def cancels(self, work: Task) -> bool:
        """Whether this cancellation applies to that task, or to the invocation that it has started."""
        if self.operator_cancels:
            return work is self.operator_cancels
        return (
            work.mail.get("kind") in ("tell", "call")
            and work.order < self.order
            and (work.mail["bot"], work.mail["actor"]) == (self.mail["bot"], self.mail["actor"])
            and self.mail.get("call", 0) in (0, work.mail.get("call"))
        )


@dataclasses.dataclass
class Invocation:
    program: signet_bot.Bot  # on which it continues
    moved: bool = False
    steps: list[Json] | None = dataclasses.field(default_factory=list[Json])  # None: they were erased
    wait_number: int = 0  # of the turn that has started the current wait
    size: int = 0
    about: str | None = None
    started_by: Task | None = None
    retried: bool = False
    was_cancelled: bool = False
    delay_ms: int = 0  # is added to the deadlines of the current wait
    update: Json = dataclasses.field(default_factory=dict)  # with which it has suspended last
    is_pinned: bool = True
    wait_length: int = 0  # the number of steps when the current wait began
    attempts: list[Task] = dataclasses.field(default_factory=list)  # of the steps of that wait
    signalled_by: set[str] = dataclasses.field(default_factory=set)  # the journal is also erased with these people

    def is_signal(self, task: Task, now_ms: int) -> bool:
        mail = task.mail
        is_open = mail.get("kind") == "tell" or (mail.get("kind") == "call" and now_ms < mail["deadline_ms"])
        return (
            is_open
            and not task.letter
            and task.callback_of in (None, self.started_by)
            and mail["type"] in self.update["signals"]
            and mail["bot"] in ("", *self.update["senders"])
        )


@dataclasses.dataclass(eq=False)
class Letter:
    shown: Json
    where: Conversation
    task: Task
    stopped: Invocation
    outside: list[Json] = dataclasses.field(default_factory=list)
    of_dead_letter_handler: list[Json] = dataclasses.field(default_factory=list)  # a retry does not see these results
    fixed_inputs: Json = dataclasses.field(default_factory=dict)


@dataclasses.dataclass
class Attempts:
    """A turn that has failed, or has begun to act outside. Nothing else runs before it."""

    task: Task
    since_ms: int
    outside: list[Json]
    fixed_inputs: Json  # the time, seed and answers to queries with which the turn has acted
    count: int = 0
    faults: int = 0
    next_ms: int = 0
    is_outage: bool = False
    is_aborted: bool = False
    pin: Invocation | None = None


@dataclasses.dataclass(eq=False)
class Conversation:
    bot: str
    name: str
    turns: int = 0
    state: Any = None
    rows: dict[str, Json] = dataclasses.field(default_factory=dict)
    timers: dict[str, Task] = dataclasses.field(default_factory=dict)
    waiting: list[Task] = dataclasses.field(default_factory=list)
    deadline: Task | None = None  # it is blocked until then
    callees: list[str] = dataclasses.field(default_factory=list)  # without which its wait cannot end
    suspended: Invocation | None = None
    attempts: Attempts | None = None
    stopped_by: Letter | None = None

    def answers(self) -> Iterator[Task]:
        """Answers and cancellations, which overtake other mail."""
        return (each for each in self.waiting if each.resumes and not each.letter)

    def end_wait(self) -> None:
        self.suspended = self.deadline = None
        self.timers.pop(QUESTION_TIMER, None)

    def awaits(self, answer: Task) -> bool:
        """Whether the answer belongs to the current wait. An erased journal takes any answer."""
        if not self.suspended or not self.deadline:
            return bool(self.deadline)
        return not self.suspended.steps or self.suspended.wait_number == answer.mail["call"] % MEMBER_STEP

    def blocked_by(self) -> list[tuple[str, str]]:
        """The bots and names of the callees whose answers are not on their way yet."""
        left = list(self.callees) if self.deadline else []
        for each in self.answers():
            callee = f"{each.mail['bot']}/{each.mail['actor']}"
            if not each.mail.get("cancelled") and self.awaits(each) and callee in left:
                left.remove(callee)
        return [(bot or self.bot, name) for bot, _, name in (each.partition("/") for each in left)]

    def read(self, wanted: Json) -> Json:
        keys = sorted(key for key in self.rows if wanted["from"] <= key < wanted["before"])[: wanted["max"]]
        before = keys[-1] + "\1" if len(keys) == wanted["max"] else wanted["before"]
        return {"from": wanted["from"], "before": before, "rows": [self.rows[key] for key in keys]}

    def next(self, now_ms: int) -> tuple[float, Task | None]:
        """When its next turn is due, and for which task."""
        if self.attempts:
            return self.attempts.next_ms, self.attempts.task
        ready = (
            [self._next_in_wait(self.deadline, now_ms)]
            if self.deadline
            else [each for each in self.waiting if each.letter]
        )
        if not ready and not self.stopped_by:
            ready = sorted([*self.waiting, *self.timers.values()], key=lambda each: (each.due_ms, each.order))
        return (ready[0].due_ms, ready[0]) if ready else (NEVER, None)

    def _next_in_wait(self, deadline: Task, now_ms: int) -> Task:
        if (answer := next(self.answers(), None)) or not (self.suspended and self.suspended.steps):
            return answer or deadline
        mail = self.waiting if "signals" in self.suspended.update else []
        signals = (each for each in mail if self.suspended.is_signal(each, now_ms))
        return min([*signals, *self.suspended.attempts, deadline], key=lambda each: each.due_ms)

    def failing_steps(self) -> list[tuple[int, StepAttempts]]:
        """With the times of their next attempts."""
        attempts = self.suspended.attempts if self.suspended else []
        return [(int(each.due_ms), each.step) for each in attempts if each.step and each.step.failures]

    def counted_retries(self) -> list[int]:
        """The times of the retries that are limited by a number of attempts."""
        if self.attempts:
            return [] if self.attempts.is_outage else [self.attempts.next_ms]
        return [at for at, step in self.failing_steps() if step.wanted.get("attempts")]
