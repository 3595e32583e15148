"""A wait in progress. Each turn brings it one answer, deadline or cancellation, and a replay brings them in the same order."""
from __future__ import annotations

import collections
import itertools
import operator
from typing import Any

from . import limits
from .cause import Cause
from .errors import CANCELLED, LATE, CallFailed, Error, failure_of
from .journal import Journal
from .limits import WAITS_MAX
from .members import Member, StepFunction
from .protocol import NO_DEADLINE, SIGNAL_SENDER, STEP_SENDER, Json, address_of, content_size, read_bytes

AWAITS_GROUP = "signet:wait"
# The number of a call is the number of its turn, plus these.
MEMBER_STEP, DISCARDS_LATE_ANSWER = 2**40, 2**50
PAGE_BYTES = 128 * 1024
LARGE_GROUP_CALLEES_MAX = 4  # each turn would otherwise write 4 KiB of names to the log

_due_ms = operator.attrgetter("due_ms")


def _count(counts: dict[tuple[str, str], int], what: str, name: str) -> int:
    """The number of earlier members with this name."""
    earlier = counts.get((what, name), 0)
    counts[what, name] = earlier + 1
    return earlier


def _is_plain_outcome(mail: Json) -> bool:
    return mail["actor"].startswith(STEP_SENDER) and "cancelled" not in mail


class Suspension:
    """Each answer costs the same, however large the group is.

    Invariants: while it lasts, `_unfinished` counts the members that have not ended, and at most WAITS_MAX steps run at once.
    """

    def __init__(self, kind: str, members: list[Member]) -> None:
        self.kind, self.members = kind, members
        self._timeouts_ms: list[int] = []  # points in time
        #: The calls or cancellations that the newest turn sends.
        self.mail: list[Json] = []
        self._is_large = len(members) > WAITS_MAX  # its calls are sent and cancelled over several turns
        self._interruption: CallFailed | None = None
        self._began_ms, self._unfinished, self._running_steps = 0, len(members), 0
        self._by_deadline: list[Member] = []  # the earliest last
        self._calls: dict[tuple[str, int], Member] = {}
        self._unsent: list[Member] = []  # the next one last
        self._open_calls: collections.OrderedDict[Member, None] = collections.OrderedDict()
        self._unstarted_steps: list[Json] = []
        self._new_steps: list[Json] = []
        self._signals: dict[str, list[Member]] = {}
        self._senders: list[str] = []
        self.step_count = 0
        #: The step of a plain `await c.run(...)`. This most frequent wait skips the bookkeeping of a group.
        self.lone_step = members[0].step if kind == "one" else None
        self.is_lone_call = kind == "one" and bool(members[0].mail)
        #: The signal that is the whole result of the wait, once that has ended.
        self.lone_signal: Json | None = None

    @property
    def needs_recorded_settings(self) -> bool:
        """The fingerprint does not show which member an outcome belongs to, if a setting has changed the members."""
        return bool(self._is_large or self.step_count or self._signals)

    @property
    def awaits_work(self) -> bool:
        """It ends only with steps or calls, so it may belong to a compensation."""
        has_work = bool(self.step_count or self._calls)
        return has_work and not self._signals

    @property
    def awaits(self) -> str:
        return address_of(self.members[0].mail) if self.is_lone_call else AWAITS_GROUP

    def add_timeout(self, due_ms: int) -> None:
        self._timeouts_ms.append(due_ms)
        self.lone_step, self.is_lone_call = None, False

    def shape(self) -> list[Any]:
        """The part of the fingerprint that describes a group. It has no durations, so they can depend on settings."""
        return [] if self.is_lone_call else [self.kind, list(map(self._shape_of, self.members))]

    def _shape_of(self, member: Member) -> Any:
        if member.step or member.signal:
            return member.step.name if member.step else None, member.signal
        if member.mail and self._is_large:  # it is not in the mail of the first turn
            return address_of(member.mail), member.mail["type"], read_bytes(member.mail, "text")
        return bool(member.mail)

    def start(self, request: Json, journal: Journal, senders: list[str]) -> None:
        """`request` is the turn in which it starts, and `senders` are the other bots that may send signals."""
        self._began_ms, self._senders = request["now_ms"], senders
        if self.lone_step:
            return self._start_lone_step(self.lone_step, journal)
        counts: dict[tuple[str, str], int] = {}
        for index, each in enumerate(self.members):
            each.due_ms = min(self._began_ms + each.duration_ms, NO_DEADLINE)
            if each.mail:
                place = _count(counts, "call", address_of(each.mail)) if self._is_large else index
                self._add_call(each, request["number"], place)
            elif step := each.step:
                each.entry = journal.open_step(index, step.name, _count(counts, "step", step.name))
                self._queue_step(index)
            elif each.signal:
                self._signals.setdefault(each.signal, []).append(each)
        self.step_count = len(self._unstarted_steps)
        self._by_deadline = sorted(self.members, key=_due_ms, reverse=True)
        self._start_steps()
        if self._calls:
            self._unsent = list(reversed(self._calls.values()))
            if not self._is_large:  # otherwise its first calls may not fit this turn
                self._send_calls()

    def _start_lone_step(self, step: StepFunction, journal: Journal) -> None:
        member = self.members[0]
        member.due_ms, member.entry = NO_DEADLINE, journal.open_step(0, step.name, 0)
        self._by_deadline, self._new_steps = [member], [{"index": 0, "name": step.name, **step.policy}]
        self.step_count = self._running_steps = 1

    def _queue_step(self, index: int) -> None:
        step = self.members[index].step
        assert step
        self._unstarted_steps.append({"index": index, "name": step.name, **step.policy})

    def _add_call(self, call: Member, turn_number: int, place: int) -> None:
        limits.CALLS_TO_ONE_ACTOR.check(place + 1)
        number = turn_number + place * MEMBER_STEP
        if self.kind == "first":
            number += DISCARDS_LATE_ANSWER
        call.mail.update(call=number, deadline_ms=call.due_ms)
        self._calls[address_of(call.mail), number] = call

    def journal_fields(self) -> Json:
        if self.is_lone_call:
            return {"awaits": self.awaits}
        if self.lone_step:
            return {"awaits": AWAITS_GROUP, "blocks": True, "deadline_ms": NO_DEADLINE, "steps": self._new_steps}
        fields = {"awaits": AWAITS_GROUP, "blocks": True, "deadline_ms": self._deadline_ms()}
        if self._interruption:
            return fields
        if self._open_calls and self.kind != "first":
            callees = itertools.islice(self._open_calls, LARGE_GROUP_CALLEES_MAX if self._is_large else None)
            fields["callees"] = [address_of(each.mail) for each in callees]
        if self._new_steps:
            fields["steps"] = self._new_steps
        if self._signals and (signals := [type for type, waiting in self._signals.items() if waiting]):
            fields.update(signals=signals, senders=self._senders)
        return fields

    def take(self, request: Json, journal: Journal) -> bool:
        """Whether the wait has ended with the cause of this turn."""
        mail = request.get("mail")
        if self.lone_step and mail and _is_plain_outcome(mail) and "again" not in request:
            self.members[journal.record_outcome(mail)].has_ended = True
            return True
        if mail and mail.get("cancelled"):
            self._interruption = CallFailed(CANCELLED, cancelled=True)
            self._interruption.subject = self._unfinished_subject()
        elif mail and (mail["kind"] == "answer" or not self._interruption):
            self._take_answer(mail, journal)
        elif not self._interruption:
            self._take_deadline(request["timer"]["due_ms"])
        if request.get("again") and not self._interruption and self.kind != "first":
            self._restart_failed_steps()
        if not self._interruption and not self._is_complete():
            self._start_steps()
            self._send_calls()
            return False
        self._cancel_calls()
        if self._open_calls:
            return False
        for each in self.members:
            if not each.has_ended:
                each.failure = self._interruption or failure_of(each.subject, LATE, late=True)
        if mail and mail["actor"] == SIGNAL_SENDER and (self.kind != "all" or len(self.members) == 1):
            self.lone_signal = mail
        return True

    def result(self) -> Any:
        if self._interruption:
            raise self._interruption
        if self.kind == "all":
            return [each.result() for each in self.members]
        if self.kind == "one":
            return self.members[0].result()
        index = next(index for index, each in enumerate(self.members) if each.has_ended)
        return index, self.members[index].result()

    def _unfinished_subject(self) -> str:
        unfinished = [each for each in self.members if not each.has_ended]
        return next((each for each in unfinished if each.step or each.mail), (unfinished or self.members)[0]).subject

    def _restart_failed_steps(self) -> None:
        """An operator has decided so, perhaps long after the timeouts of the wait."""
        for index, each in enumerate(self.members):
            if each.step and each.has_ended and not each.succeeded():
                each.restart()
                self._unfinished += 1
                self._queue_step(index)
                self._timeouts_ms.clear()
        unfinished = (each for each in self.members if not each.has_ended)
        self._by_deadline = sorted(unfinished, key=_due_ms, reverse=True)

    def _start_steps(self) -> None:
        self._new_steps = self._unstarted_steps[: WAITS_MAX - self._running_steps]
        del self._unstarted_steps[: len(self._new_steps)]
        self._running_steps += len(self._new_steps)
        assert self._running_steps <= WAITS_MAX

    def _send_calls(self) -> None:
        self.mail, size = [], 0
        while self._unsent and len(self.mail) < WAITS_MAX and (size < PAGE_BYTES or not self._is_large):
            if not (call := self._unsent.pop()).has_ended:
                self._open_calls[call] = None
                self.mail.append(call.mail)
                size += content_size(call.mail)

    def _cancel_calls(self) -> None:
        self.mail = []
        while self._open_calls and len(self.mail) < WAITS_MAX:
            call = self._open_calls.popitem(last=False)[0].mail
            self.mail.append({"kind": "cancel", "bot": call["bot"], "actor": call["actor"], "call": call["call"]})

    def _take_answer(self, mail: Json, journal: Journal) -> None:
        if mail["actor"].startswith(STEP_SENDER):
            self._running_steps -= 1
            return self._end(self.members[journal.record_outcome(mail)])
        member: Member | None
        if mail["actor"] == SIGNAL_SENDER:
            member = self._signals[mail["type"]].pop(0)
        else:
            member = self.members[0] if self.is_lone_call else self._calls.get((address_of(mail), mail["call"]))
        if not member:
            raise Error("it has received an answer to a call that it does not make")
        # The second answer to one call comes from a retry of the callee, about which the caller is not notified.
        member.received = member.received or mail
        self._end(member)

    def _take_deadline(self, due_ms: int) -> None:
        # A duration may have come from a setting that has changed since. The deadline still has to end something.
        due_ms = max(due_ms, self._deadline_ms())
        while self._by_deadline and (member := self._by_deadline[-1]).due_ms <= due_ms:
            member.failure = failure_of(member.subject, LATE, late=True)
            self._end(member)
        if not self._is_complete() and any(each <= due_ms for each in self._timeouts_ms):
            self._interruption = failure_of(self._unfinished_subject(), LATE, late=True)

    def _end(self, member: Member) -> None:
        if not member.has_ended:
            assert self._unfinished > 0
            self._unfinished -= 1
            member.has_ended = True
        self._open_calls.pop(member, None)
        while self._by_deadline and self._by_deadline[-1].has_ended:
            self._by_deadline.pop()

    def _is_complete(self) -> bool:
        return self._unfinished < len(self.members) if self.kind == "first" else self._unfinished == 0

    def _deadline_ms(self) -> int:
        """A time in the past asks for another turn, in which more calls are sent or cancelled."""
        if self._unsent or self._interruption:
            return self._began_ms
        return min([self._by_deadline[-1].due_ms, *self._timeouts_ms])


class OpenQuestion(Suspension):
    """It waits for a message of the person, and does not block the conversation."""

    def __init__(self, cause: Cause, type: str) -> None:
        super().__init__("ask", [Member()])
        self._cause, self._type = cause, type

    @property
    def awaits(self) -> str:
        return self._type

    def journal_fields(self) -> Json:
        return {"awaits": self._type, **({"deadline_ms": min(self._timeouts_ms)} if self._timeouts_ms else {})}

    def take(self, request: Json, journal: Journal) -> bool:
        if "message" in request:
            self._cause.take_message(request)
        elif "mail" in request:
            self._interruption = CallFailed(CANCELLED, cancelled=True)
        else:
            self._interruption = CallFailed(LATE, late=True)
            self._interruption.subject = "a question"
        return True

    def result(self) -> Any:
        if self._interruption:
            raise self._interruption
        return self._cause.text() if self._type == "text" else self._cause.object()
