"""What a handler can await."""
from __future__ import annotations

import itertools
from typing import TYPE_CHECKING, Any, Generator, Iterable, Iterator

from .errors import CallFailed, Error, place_of_caller
from .members import Member
from .protocol import MEMBERS_MAX, WAITS_MAX, Json, read_bytes
from .steps import CONTEXT_IN_STEP
from .suspension import OpenQuestion, Suspension
from .tables import Table

if TYPE_CHECKING:
    from .context import Context

AWAITS_WHILE_CLOSING_MAX = 1_000
PAGE_TELLS_MAX, PAGE_BYTES_MAX, KEY_BYTES_MAX = 200, 192 * 1024, 250


class Wait:
    """It starts nothing until it is awaited, alone or as a part of another wait, and it is awaited exactly once."""

    def __init__(self, c: Context) -> None:
        if c._is_in_effect and "step" in c._now:
            c._fail_finally(CONTEXT_IN_STEP)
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
        self._c._abandoned_step = None
        try:
            return suspension.result()
        except CallFailed as failure:
            if self._c._has_failed_wait:
                self._c._abandoned_step = failure._abandoned_step = suspension.unfinished_step()
            self._c._has_failed_wait = True
            raise

    def _use(self) -> None:
        if self not in self._c._unawaited:
            raise Error("a step, a signal, a call, a sleep or a group is awaited at most once")
        del self._c._unawaited[self]

    def _suspension(self) -> Suspension:
        raise NotImplementedError


class Single(Wait):
    """A wait that can be a member of a group."""

    def __init__(self, c: Context, member: Member) -> None:
        super().__init__(c)
        self._member = member

    def _suspension(self) -> Suspension:
        return Suspension("one", [self._member])


class Call(Single):
    """A call, a step or a signal. After the wait that contains it has ended in any way, it tells what became of it."""

    def succeeded(self) -> bool:
        return self._member.succeeded()

    def result(self) -> Any:
        """What awaiting it alone would give or raise."""
        return self._member.result()


class Group(Wait):
    def __init__(self, c: Context, kind: str, waits: tuple[Any, ...]) -> None:
        members = list(waits[0] if len(waits) == 1 and hasattr(waits[0], "__iter__") else waits)
        if not all(isinstance(each, Single) for each in members):
            raise Error(f"c.{kind}: a group holds only calls, steps, signals and sleeps")
        if len(members) > (limit := MEMBERS_MAX if kind == "all" else WAITS_MAX):
            raise Error(f"c.{kind} has more than {limit} waits")
        if kind == "first" and not members:
            raise Error("c.first needs at least one call or sleep")
        for each in members:
            each._use()
        super().__init__(c)
        self._kind, self._members = kind, [each._member for each in members]

    def _suspension(self) -> Suspension:
        return Suspension(self._kind, self._members)


class Timeout(Wait):
    def __init__(self, c: Context, wait: Wait, duration_ms: int) -> None:
        if not isinstance(wait, Wait):
            raise Error("c.timeout takes a wait, such as the value of c.call or c.all, without await")
        wait._use()
        super().__init__(c)
        self._wait, self._duration_ms = wait, duration_ms

    def _suspension(self) -> Suspension:
        suspension = self._wait._suspension()
        suspension.timeouts_ms.append(self._c.now_ms + self._duration_ms)
        return suspension


class Question(Wait):
    """It need not be awaited. The person's answer then goes to its own handler."""

    def __init__(self, c: Context, type: str) -> None:
        self._c, self._type, self._is_used = c, type, False

    def _use(self) -> None:
        if self._is_used:
            raise Error("a question is awaited at most once")
        self._is_used = True

    def _suspension(self) -> Suspension:
        return OpenQuestion(self._c, self._type)


class Tells(Wait):
    """Sends a tell to any number of actors, with one page of them in each turn."""

    def __init__(self, c: Context, kind: str, keys: Iterable[Any] | Table, content: Json) -> None:
        if isinstance(keys, (str, bytes, set, frozenset)):
            raise Error("c.tell_many takes a list of keys or a table; sort a set, because its order can change")
        self._page_size = max(
            1, min(PAGE_TELLS_MAX, PAGE_BYTES_MAX // (len(read_bytes(content, "text")) + KEY_BYTES_MAX))
        )
        addresses = (
            c._address(kind, key) for key in (keys._keys(self._page_size) if isinstance(keys, Table) else keys)
        )
        # An invalid key in a list fails here, before anybody is told.
        self._addresses: Iterator[Json] = addresses if isinstance(keys, Table) else iter(list(addresses))
        self._content = content
        super().__init__(c)

    def __await__(self) -> Generator[None, None, None]:
        c = self._c
        self._use()
        c._is_resumable = True
        if c._mail or c._changed or c._has_read_rows:  # a page may not fit this turn
            yield from c.sleep(0).__await__()
        while page := list(itertools.islice(self._addresses, self._page_size)):
            c._mail += [{**address, **self._content} for address in page]
            yield from c.sleep(0).__await__()

    def _suspension(self) -> Suspension:
        raise Error("c.tell_many cannot have a timeout")
