"""What a handler can await."""
from __future__ import annotations

import itertools
from typing import Any, Generator, Iterable, Iterator

from . import signals
from .errors import Error, FinalError, Refused, place_of_caller
from .execution import Execution
from .json_text import compact_json
from .limits import KEY_BYTES, MEMBERS_MAX, WAITS_MAX
from .members import Member
from .messages import mail_address
from .outputs import check_mail
from .protocol import Json, content_size
from .suspension import OpenQuestion, Suspension
from .tables import Table, keys_of

CONTEXT_IN_STEP = "a step cannot change the context, read tables or wait; return a result, or refuse with CallFailed"
ANSWERED_SIGNAL = (
    "this signal has had its answer, which is empty unless the handler replies before its next wait; "
    "to write to the person later, use c.send(signal.user, …)"
)
PAGE_TELLS_MAX, PAGE_BYTES_MAX = 200, 192 * 1024


class Wait:
    """It starts nothing until it is awaited, alone or as a part of another wait, and it is awaited exactly once."""

    def __init__(self, execution: Execution, place: str = "") -> None:
        if execution.turn.is_in_step:
            execution.turn.fail_finally(CONTEXT_IN_STEP)
        self._execution = execution
        execution.waits.add(self, place or place_of_caller())

    def __await__(self) -> Generator[None, None, Any]:
        waits = self._execution.waits
        if waits.is_closing:
            if waits.count_await_while_closing():
                yield  # only suspending the handler ends its loop
            raise GeneratorExit  # a retry loop would catch an Exception, and never end
        self._use()
        suspension = self._make_suspension()
        if suspension.members:
            self._execution.suspend(suspension, self._mail_position())
            yield
        try:
            return waits.result_of(suspension)
        except Refused as why:  # the signal or the answer cannot be read
            self._execution.refuse(why)

    def _use(self) -> None:
        self._execution.waits.use(self)

    def _make_suspension(self) -> Suspension:
        raise NotImplementedError

    def _mail_position(self) -> int | None:
        return None


class Single(Wait):
    """A wait that can be a member of a group."""

    def __init__(self, execution: Execution, member: Member, place: str = "") -> None:
        super().__init__(execution, place)
        self._member = member

    def _make_suspension(self) -> Suspension:
        return Suspension("one", [self._member])


class Call(Single):
    """A call, a step or a signal. After the wait that contains it has ended in any way, it tells what became of it."""

    def succeeded(self) -> bool:
        return self._member.succeeded()

    def result(self) -> Any:
        """What awaiting it alone would give or raise."""
        return self._member.result()


class Signal(Call):
    """Once it has arrived, it tells who has sent it, and can answer them."""

    _is_answered = False

    def _received(self) -> Json:
        if not self._member.received:
            raise Error("a signal has no sender before it has arrived")
        return self._member.received

    @property
    def user(self) -> str | None:
        """The person or client on whose behalf it was sent."""
        return self._received().get("about")

    @property
    def sender(self) -> str | None:
        """The actor that has sent it, as KIND/KEY or BOT/KIND/KEY. A conversation or a client is user/PERMALINK."""
        return signals.sender_of(self._received())

    def reply(self, text: str | bytes, type: str = "text") -> None:
        """Answers a call or a request, which is possible until the next wait. After a tell, it writes to the person."""
        signal = self._received()
        if signals.is_call(signal) and (self._is_answered or signal is not self._execution.turn.request.get("mail")):
            raise Error(ANSWERED_SIGNAL)
        self._is_answered = True
        if not signals.answer_signal(self._execution, signal, "answer", text, type) and signal.get("personal", True):
            raise Error("no person is behind this signal")

    def reply_object(self, type: str, value: Any) -> None:
        self.reply(compact_json(value), type)


class ActorCall(Call):
    def __init__(self, execution: Execution, mail: Json, within_ms: int) -> None:
        check_mail(mail)
        super().__init__(execution, Member(within_ms, mail))
        self._created_in, self._earlier_mail = execution.turn, len(execution.turn.outputs.mail)

    def _mail_position(self) -> int | None:
        """It precedes the tells that the handler has made between c.call() and the await. Fingerprints record this order."""
        return self._earlier_mail if self._created_in is self._execution.turn else None


class Group(Wait):
    def __init__(self, execution: Execution, kind: str, waits: tuple[Any, ...]) -> None:
        members = list(waits[0] if len(waits) == 1 and hasattr(waits[0], "__iter__") else waits)
        if not all(isinstance(each, Single) for each in members):
            raise Error(f"c.{kind}: a group holds only calls, steps, signals and sleeps")
        if kind == "first" and not members:
            raise Error("c.first needs at least one call or sleep")
        for each in members:  # also beyond the limit, so that a handler which catches that error can end
            each._use()
        if len(members) > (limit := MEMBERS_MAX if kind == "all" else WAITS_MAX):
            raise FinalError(f"c.{kind} has more than {limit} waits; await several groups in turn")
        super().__init__(execution)
        self._kind, self._members = kind, [each._member for each in members]

    def _make_suspension(self) -> Suspension:
        return Suspension(self._kind, self._members)


class Timeout(Wait):
    def __init__(self, execution: Execution, wait: Wait, duration_ms: int) -> None:
        if not isinstance(wait, Wait):
            raise Error("c.timeout takes a wait, such as the value of c.call or c.all, without await")
        wait._use()
        super().__init__(execution)
        self._wait, self._duration_ms = wait, duration_ms

    def _make_suspension(self) -> Suspension:
        suspension = self._wait._make_suspension()
        suspension.add_timeout(self._execution.turn.request["now_ms"] + self._duration_ms)
        return suspension


class Question(Wait):
    """It need not be awaited. The person's answer then goes to its own handler."""

    def __init__(self, execution: Execution, type: str) -> None:
        self._execution, self._type, self._is_used = execution, type, False

    def _use(self) -> None:
        if self._is_used:
            raise Error("a question is awaited at most once")
        self._is_used = True

    def _make_suspension(self) -> Suspension:
        return OpenQuestion(self._execution.cause, self._type)


class Tells(Wait):
    """Sends a tell to any number of actors, with one page of them in each turn."""

    def __init__(self, execution: Execution, kind: str, keys: Iterable[Any] | Table, content: Json) -> None:
        if isinstance(keys, (str, bytes, set, frozenset)):
            raise Error("c.tell_many takes a list of keys or a table; sort a set, because its order can change")
        tells_that_fit = PAGE_BYTES_MAX // (content_size(content) + KEY_BYTES.most)
        self._page_size = max(1, min(PAGE_TELLS_MAX, tells_that_fit))
        self._content = content
        self._addresses: Iterator[Json]
        if isinstance(keys, Table):
            self._addresses = (mail_address(execution, kind, key) for key in keys_of(keys, self._page_size))
        else:  # an invalid key in a list fails here, before anybody is told
            self._addresses = iter([mail_address(execution, kind, key) for key in keys])
        super().__init__(execution)

    def __await__(self) -> Generator[None, None, None]:
        execution = self._execution
        self._use()
        execution.settings.start_recording()
        turn = execution.turn
        if turn.outputs.mail or turn.outputs.rows or turn.has_read_rows:  # a page may not fit this turn
            yield from self._end_turn()
        while page := list(itertools.islice(self._addresses, self._page_size)):
            if not execution.turn.outputs.can_post(len(page)):  # the turn cancels the calls of the last wait
                yield from self._end_turn()
            execution.turn.outputs.post([{**address, **self._content} for address in page])
            yield from self._end_turn()

    def _end_turn(self) -> Generator[None, None, None]:
        return Single(self._execution, Member(0)).__await__()

    def _make_suspension(self) -> Suspension:
        raise Error("c.tell_many cannot have a timeout")
