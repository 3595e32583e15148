"""One turn of a handler: its inputs, what it has done so far, and why it cannot continue."""
from __future__ import annotations

import random
from typing import Any, Callable, NoReturn

from . import limits
from .errors import Lacking, Refused, place_of_caller
from .json_text import compact_json, dump_json, parse_json
from .outputs import Outputs
from .protocol import Json, text_size
from .row_socket import row_socket
from .state_format import StateFormat
from .values import check_stored
from .wrapped_state import split_state


_UNUSED: Any = object()


def _dump(state: Any) -> str:
    return "null" if state is None else dump_json(state)


def _load(text: str) -> Any:
    return None if text == "null" else parse_json(text)


class Turn:
    """Invariant: a turn that is not live, or that is `lacking`, runs no effect and reads nothing from the node."""

    def __init__(
        self, request: Json, form: StateFormat, is_live: bool, known_state: str | None, cancellations: list[Json]
    ) -> None:
        """`known_state` is the state that the previous turn has left, as JSON. The journal omits a state that equals it."""
        self.request = request
        #: The node waits for its result. Otherwise it is being replayed, or is over.
        self.is_live = is_live
        #: The state of the request, and the turns that a program of 0.2.0 has wrapped with it.
        self._given_state, self.wrapped_turns = split_state(request)
        self._unreadable: Exception | None = None  # a handler can still replace such a state
        try:
            self._given_state = form.load(self._given_state)
        except Exception as why:
            self._unreadable = why
        self._initial_state = _dump(self._given_state) if request.get("has_state", True) else known_state or "null"
        #: A replay needs the state of this request.
        self.keeps_state = self._initial_state != known_state
        self._state = _UNUSED  # a turn that does not use its state neither copies nor compares it
        self.outputs = Outputs(cancellations)
        self.random: Any = None  # c.random, once it is used
        self.shared_generator: random.Random | None = None  # of the module random, once this turn has used it
        self.derived: dict[str, int] = {}  # how many values of each stream it has taken from its seed
        self.has_read_rows = self.is_in_effect = self.is_in_step = False
        #: The result that asks the node for what the turn needs.
        self.lacking: Json | None = None
        #: The turn fails with it and gets no further attempt, whatever the handler catches.
        self.final_error: str | None = None
        #: What c.refuse has raised.
        self.refusal: Refused | None = None
        self.failed_effect: tuple[str, BaseException] | None = None

    def read_state(self) -> Any:
        if self._state is _UNUSED:
            if self._unreadable:
                raise self._unreadable
            self._state = _load(self._initial_state)
        return self._state

    def set_state(self, state: Any) -> None:
        self._state = state

    def used_state(self) -> Any:
        """None if the handler has neither read nor set it."""
        return None if self._state is _UNUSED else self._state

    def undo(self, keeps_wait: bool) -> None:
        self._state = _UNUSED
        self.outputs = Outputs([] if keeps_wait else self.outputs.cancellations)

    def finish(self) -> None:
        self.is_live = False

    def start_steps(self) -> None:
        """From now on, only the functions of steps use the context."""
        assert not self.is_live
        self.is_in_effect = self.is_in_step = True

    def abandon(self) -> None:
        """What the handler does from now on does not count, and does not change a result that was built."""
        self.outputs = Outputs([])
        self.is_live, self.lacking = False, {"begin": True}

    def run_effect(self, name: str, call: Callable[[str], Any], key: str) -> Any:
        assert self.is_live and not self.lacking and not self.is_in_effect
        self.is_in_effect = True
        try:
            return call(key)
        except BaseException as why:
            self.failed_effect = name, why
            raise
        finally:
            self.is_in_effect = False

    def checkpoint(self, make_durable: Callable[[], bool]) -> None:
        self.lacking = {"begin": True}  # the turn must not continue, even if the handler catches an error from here
        if not make_durable():
            raise Lacking()
        self.lacking = None

    def state_text(self) -> str:
        return self._initial_state if self._state is _UNUSED else _dump(self._state)

    def has_changed_state(self) -> bool:
        """Only for a live turn, whose request always has the state."""
        assert "has_state" not in self.request
        return self._state is not _UNUSED and self._state != self._given_state

    def checked_state_text(self) -> str:
        """Raises Error if the node cannot store the state."""
        if not self.has_changed_state():
            return self.state_text()
        check_stored(self._state, "the state")
        text = self.state_text()
        if len(text) > limits.STATE_BYTES.most:  # the stored form is never longer
            limits.STATE_BYTES.check(text_size(compact_json(self._state)))
        return text

    def began_with(self, state_text: str) -> bool:
        return state_text == self._initial_state

    def summarise_changes(self) -> tuple[Any, ...]:
        """For has_changed_since()."""
        drawn = self.random.getstate() if type(self.random) is random.Random else None
        return None if self._state is _UNUSED else repr(self._state), self.outputs.revision, drawn

    def has_changed_since(self, summary: tuple[Any, ...]) -> bool:
        """Whether the handler has added to the result of this turn, or has drawn a random number."""
        if summary[0] is None and self._state is not _UNUSED:  # reading the state is no change
            summary = repr(_load(self._initial_state)), *summary[1:]
        return self.summarise_changes() != summary

    def summarise_draws(self) -> list[Any]:
        """How far it has advanced each source of UUIDs and random values. Empty: it has drawn nothing."""
        if not (self.derived or self.shared_generator or self.random):
            return []
        generators = {"shared": self.shared_generator, "own": self.random}
        positions = {name: each.getstate()[1][-1] for name, each in generators.items() if type(each) is random.Random}
        if "own" in positions and self.random.getstate() == random.Random(self.request["seed"]).getstate():
            del positions["own"]  # an effect, which a replay skips, may have accessed c.random
        return sorted((self.derived | positions).items())

    def read_range(self, start: str, before: str, rows_max: int) -> Json:
        """A range of stored rows that includes the key `start`."""
        self.has_read_rows = True
        ranges = self.request.get("ranges", ())
        for known in ranges:
            if known["from"] <= start < known["before"]:
                return known
        limits.READS.check(len(ranges) + 1)
        limits.KEY_BYTES.check(max(text_size(start), text_size(before)) - 1)  # a bound may have one more byte
        wanted = {"from": start, "before": before, "max": rows_max}
        if self.is_live and not self.lacking and (found := row_socket.read(self.request, wanted)):
            return found
        self.ask_node(read=wanted)

    def ask_node(self, **what: Any) -> NoReturn:
        self.lacking = self.lacking or what
        raise Lacking()

    def fail_finally(self, reason: str) -> NoReturn:
        """For a mistake that another attempt would meet again, after repeating an effect."""
        self.final_error = self.final_error or f"{place_of_caller()}: {reason}"
        raise Lacking()
