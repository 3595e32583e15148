"""What a handler can await: calls, sleeps, and groups of them."""
from __future__ import annotations

import json
from typing import TYPE_CHECKING, Any, Generator

from .errors import CANCELLED, LATE, CallFailed, Error, place_of_caller
from .protocol import WAITS_MAX, Json, address_of, as_text, read_bytes

if TYPE_CHECKING:
    from .context import Context

AWAITS_GROUP = "signet:wait"
AWAITS_WHILE_CLOSING_MAX = 1_000
# The number of a call is the number of its turn, plus these.
MEMBER_STEP, DISCARDS_LATE_ANSWER = 2**40, 2**50


class Wait:
    """It starts nothing until it is awaited, alone or as a part of another wait, and it is awaited exactly once."""

    def __init__(self, c: Context) -> None:
        self._c = c
        c._unawaited[self] = place_of_caller()

    def __await__(self) -> Generator[None, None, Any]:
        if self._c._awaits_while_closing is not None:
            self._c._awaits_while_closing += 1
            if self._c._awaits_while_closing > AWAITS_WHILE_CLOSING_MAX:
                yield  # the handler catches even GeneratorExit in a loop, and only suspending it ends that
            raise GeneratorExit  # a retry loop would catch an Exception, and never end
        self._use()
        suspension = self._suspension()
        if suspension.members:
            self._c._suspend(suspension)
            yield
        return suspension.result()

    def _use(self) -> None:
        if self not in self._c._unawaited:
            raise Error("a call, a sleep or a group is awaited at most once")
        del self._c._unawaited[self]

    def _suspension(self) -> Suspension:
        raise NotImplementedError


class Member(Wait):
    """A call or a sleep."""

    def __init__(self, c: Context, duration_ms: int) -> None:
        super().__init__(c)
        self._duration_ms, self._due_ms, self._has_ended = duration_ms, 0, False

    def _suspension(self) -> Suspension:
        return Suspension("one", [self])

    def _expire(self) -> None:
        self._has_ended = True

    def _value(self) -> Any:
        return None


class Call(Member):
    """After the wait that contains it has ended in any way, it tells what became of this call."""

    def __init__(self, c: Context, mail: Json, within_ms: int) -> None:
        super().__init__(c, within_ms)
        self._mail: Json = {**mail, "kind": "call"}
        self._created_at = c.request, len(c._mail)
        self._answer: Json | None = None
        self._failure: CallFailed | None = None  # applies while there is no answer

    def succeeded(self) -> bool:
        return bool(self._answer and self._answer["kind"] == "answer" and self._answer["type"])

    def result(self) -> Any:
        """The reply: a text, or the JSON value of an object. Raises CallFailed if the call has not succeeded."""
        if not self._answer:
            raise self._failure or Error("a call has no result before it is awaited")
        text: Any = as_text(read_bytes(self._answer, "text"))
        if not self.succeeded():
            raise CallFailed(text or "The answer was erased.")
        return text if self._answer["type"] == "text" else json.loads(text)

    _value = result

    def _expire(self) -> None:
        self._has_ended, self._failure = True, CallFailed(LATE, late=True)


class Group(Wait):
    def __init__(self, c: Context, kind: str, waits: tuple[Any, ...]) -> None:
        c._need_workflows("c." + kind)
        members = list(waits[0] if len(waits) == 1 and hasattr(waits[0], "__iter__") else waits)
        if not all(isinstance(each, Member) for each in members):
            raise Error(f"c.{kind}: a group holds only calls and sleeps")
        if len(members) > WAITS_MAX:
            raise Error(f"c.{kind} has more than {WAITS_MAX} calls and sleeps")
        if kind == "first" and not members:
            raise Error("c.first needs at least one call or sleep")
        for each in members:
            each._use()
        super().__init__(c)
        self._kind, self._members = kind, members

    def _suspension(self) -> Suspension:
        return Suspension(self._kind, self._members)


class Timeout(Wait):
    def __init__(self, c: Context, wait: Wait, duration_ms: int) -> None:
        c._need_workflows("c.timeout")
        if not isinstance(wait, Wait):
            raise Error("c.timeout takes the value of c.call, c.sleep, c.all or c.first, without await")
        wait._use()
        super().__init__(c)
        self._wait, self._duration_ms = wait, duration_ms

    def _suspension(self) -> Suspension:
        suspension = self._wait._suspension()
        suspension.timeouts_ms.append(self._c.now_ms + self._duration_ms)
        return suspension


class Suspension:
    """A wait in progress. Each turn brings it one answer, deadline or cancellation, and a replay brings them in the same order."""

    def __init__(self, kind: str, members: list[Member]) -> None:
        self.kind, self.members = kind, members
        self.calls = [each for each in members if isinstance(each, Call)]
        self.timeouts_ms: list[int] = []  # points in time
        self._interruption: CallFailed | None = None

    @property
    def is_lone_call(self) -> bool:
        return self.kind == "one" and bool(self.calls) and not self.timeouts_ms

    @property
    def awaits(self) -> str:
        return address_of(self.calls[0]._mail) if self.is_lone_call else AWAITS_GROUP

    def shape(self) -> list[Any]:
        """The part of the fingerprint that describes a group. It has no durations, so they can depend on settings."""
        return [] if self.is_lone_call else [self.kind, [isinstance(each, Call) for each in self.members]]

    def start(self, request: Json) -> None:
        number = request["number"] + DISCARDS_LATE_ANSWER * (self.kind == "first")
        for index, each in enumerate(self.members):
            each._due_ms = request["now_ms"] + each._duration_ms
            if isinstance(each, Call):
                each._mail.update(call=number + index * MEMBER_STEP, deadline_ms=each._due_ms)

    def journal_fields(self) -> Json:
        if self.is_lone_call:
            return {"awaits": self.awaits}
        callees = [address_of(each._mail) for each in self._unfinished_calls() if self.kind != "first"]
        fields = {"awaits": AWAITS_GROUP, "blocks": True, "deadline_ms": self._deadline_ms()}
        return {**fields, "callees": callees} if callees else fields

    def take(self, request: Json) -> bool:
        """Whether the wait has ended with the cause of this turn."""
        mail = request.get("mail")
        if mail and mail.get("cancelled"):
            return self._interrupt(CallFailed(CANCELLED, cancelled=True))
        if mail:
            self._take_answer(mail)
            return self._is_complete()
        # A duration may have come from a setting that has changed since. The deadline still has to end something.
        now_ms = max(request["timer"]["due_ms"], self._deadline_ms())
        for each in self.members:
            if not each._has_ended and each._due_ms <= now_ms:
                each._expire()
        if self._is_complete():
            return True
        return any(each <= now_ms for each in self.timeouts_ms) and self._interrupt(CallFailed(LATE, late=True))

    def cancel_unfinished_calls(self) -> list[Json]:
        """The mail for the calls that are still open when the wait has ended."""
        calls = self._unfinished_calls()
        for each in calls:
            each._failure = self._interruption or CallFailed(LATE, late=True)
        return [{"kind": "cancel", **{name: each._mail[name] for name in ("bot", "actor", "call")}} for each in calls]

    def result(self) -> Any:
        if self._interruption:
            raise self._interruption
        if self.kind == "all":
            return [each._value() for each in self.members]
        index = next(index for index, each in enumerate(self.members) if each._has_ended)
        return (index, self.members[index]._value()) if self.kind == "first" else self.members[index]._value()

    def _take_answer(self, mail: Json) -> None:
        index = mail["call"] % DISCARDS_LATE_ANSWER // MEMBER_STEP
        call = self.members[index] if index < len(self.members) else None
        if not isinstance(call, Call):
            raise Error("it has received an answer to a call that it does not make")
        # The second answer to one call comes from a retry of the callee, about which the caller is not notified.
        call._answer, call._has_ended = call._answer or mail, True

    def _interrupt(self, why: CallFailed) -> bool:
        self._interruption = why
        return True

    def _is_complete(self) -> bool:
        return (any if self.kind == "first" else all)(each._has_ended for each in self.members)

    def _unfinished_calls(self) -> list[Call]:
        return [each for each in self.calls if not each._has_ended]

    def _deadline_ms(self) -> int:
        return min([each._due_ms for each in self.members if not each._has_ended] + self.timeouts_ms)
