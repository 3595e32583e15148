"""Runs a handler: replays its earlier turns, checks them against the journal, and builds the result of the current turn."""
from __future__ import annotations

import contextlib
import contextvars
import types
from typing import Any, Callable

from .context import Context
from .coroutines import watch_unawaited
from .determinism import make_deterministic
from .diagnostics import Run, current_run
from .earlier_states import EarlierStates
from .endings import end_invocation, refuse_input, refuse_signal
from .errors import NO_ASYNCIO, CallFailed, Error, Lacking, Refused
from .execution import READ_ONLY, Execution
from .failures import trace_of
from .fingerprint import MOVED, Fingerprints
from .json_text import parse_json
from .members import Member
from .protocol import Json
from .routing import Route
from .suspension import Suspension
from .turn import Turn
from .wrapped_state import join_state

RETURNED_VALUE = (
    "the handler returned a value, which its caller does not receive; pass it to c.reply, or return nothing"
)
CONTAINS_YIELD = "the handler contains yield, so it did not run; declare it with def or async def, without yield"


class Invocation:
    """One copy of a handler.

    Invariants:
    * One thread at a time advances it. Between two requests it is suspended, or else it is discarded.
    * Each replayed turn is compared with the journal before the next one begins, and before a step runs.
    * What the handler sees does not depend on which of its turns were live in this copy.
    """

    def __init__(self, execution: Execution, route: Route) -> None:
        self._running: Any = None
        self.execution, self.route = execution, route
        self.turns_seen = 0
        #: The replay has arrived at the turn that the node has asked for.
        self.is_at_live_turn = execution.turn.is_live
        #: How a step has changed this copy. A replay would not repeat that.
        self.was_altered = self.has_altered_context = False
        self.step_that_assigned: str | None = None
        self._attempts: set[int] = set()  # of the steps that were prepared on this copy, and have not ended
        self._fingerprints = Fingerprints(execution)
        self._earlier_states = EarlierStates()
        # The handler keeps its context variables across waits, on whichever thread it continues.
        self._variables = contextvars.copy_context()
        self._unawaited: list[str] = []
        self._state_text = ""  # with which the handler has begun its wait
        self._continues = False  # the cause of the newest turn has not ended the wait
        self._has_returned_value = False
        self._signal: Json | None = None  # that has resumed the newest turn, and that the handler can refuse
        self._keeps_wait = False  # the newest turn has refused a signal or the answer to a question
        self._ending: Json = {}

    def __del__(self) -> None:
        # The garbage collector may interrupt ContextVar.set, which crashes if its context is changed meanwhile.
        if self._running is not None:
            contextvars.Context().run(self.discard)

    def take_request(self, request: Json) -> None:
        """For a cached copy."""
        assert self.execution.waits.suspension
        self.execution.take_request(request)
        self.is_at_live_turn = False

    def begin_attempt(self, attempt: int) -> None:
        self._attempts.add(attempt)

    def end_attempt(self, attempt: int) -> None:
        self._attempts.remove(attempt)

    @property
    def has_attempts(self) -> bool:
        return bool(self._attempts)

    def note_alteration(self, of_context: bool = False, assigning_step: str | None = None) -> None:
        self.was_altered = True
        self.has_altered_context |= of_context
        self.step_that_assigned = self.step_that_assigned or assigning_step

    def replay(self, past: list[Json]) -> None:
        """Raises unless the handler waits after these turns, as it did then."""
        self._enter(self._replay, past)

    def find_step(self, past: list[Json], index: int) -> Member:
        """Replays more turns, and returns a member of the wait in which they end."""
        if past:
            self.replay(past)
        suspension = self.execution.waits.suspension
        assert suspension
        if index >= len(suspension.members) or not suspension.members[index].step:
            raise Error("it has no such step")
        self.execution.turn.start_steps()
        return suspension.members[index]

    def play(self, past: list[Json], request: Json) -> Json:
        """Replays the turns that the handler has not seen yet, runs the current one, and returns its result."""
        execution = self.execution
        try:
            self._enter(self._play, past, request)
        except (Refused, CallFailed) as why:
            if not self.is_at_live_turn:
                raise Error("it ends") from None
            self._end_with(why)
        else:
            # A finally block has begun to wait, but a turn that is undone has nothing to compensate.
            can_roll_back = self._signal or self._has_new_input
            if can_roll_back and execution.turn.refusal and execution.waits.suspension and not self._continues:
                self._end_with(execution.turn.refusal)
        if self._continues:
            return self._result_within_wait(request)
        execution.check_moved_turn()
        return self._query_result() if execution.is_query else self.result()

    def discard(self) -> None:
        """Call it once the result is built. Closing a suspended handler runs its finally blocks, which must not count."""
        running, self._running = self._running, None
        if not isinstance(running, types.CoroutineType) or running.cr_frame is None:
            return
        self.execution.turn.abandon()
        self.execution.waits.close()
        with contextlib.suppress(Exception, Refused, Lacking):
            Run({}).perform(self._enter, running.close)

    def _enter(self, work: Callable[..., Any], *arguments: Any) -> None:
        """Does work that runs the code of the handler."""
        run = current_run.get()
        assert run
        run.follow(self.execution)
        self._variables.run(current_run.set, run)
        self._variables.run(work, *arguments)

    def _play(self, past: list[Json], request: Json) -> None:
        execution = self.execution
        execution.settings.load((request,))
        if past:
            self._replay(past)
        waits = self._advance(request, is_live=True)
        if self._continues:
            return
        if self._unawaited:
            raise Error(f"the async function {self._unawaited[0]} was called without await, so it did not run")
        if not waits:
            execution.waits.check_all_awaited()
            self._check_returned_value()
        elif not execution.waits.suspension:
            frame = self._running.cr_frame
            raise Error(f"{frame.f_code.co_filename}:{frame.f_lineno}: {NO_ASYNCIO}")
        self._earlier_states.check(execution.turn.used_state(), self.turns_seen, is_last_turn=not waits)

    def _replay(self, past: list[Json]) -> None:
        self.execution.settings.load(past)
        self._fingerprints.load(past, self.turns_seen)
        for then in past:
            if not self._advance(then, is_live=False):
                raise Error("it ends")
            if not self._continues:
                self._note_state(self.execution.turn.state_text())
            self._fingerprints.check(then, self.turns_seen - 1, None if self._continues else self._state_text)

    def _note_state(self, text: str) -> None:
        self._state_text = text
        self._earlier_states.add(self.execution.turn.used_state())

    def _advance(self, request: Json, is_live: bool) -> bool:
        """Runs the next turn. True: the handler waits."""
        execution = self.execution
        if self.turns_seen == 0:
            assert execution.turn.request is request
            self.turns_seen = 1
            return self._start()
        suspension = execution.waits.suspension
        assert suspension
        self._continues = not suspension.take(request, execution.journal)
        self.turns_seen += 1
        self.is_at_live_turn = is_live
        if self._continues:
            return True
        self._signal = suspension.lone_signal if execution.has_outcomes else None
        execution.begin_turn(Turn(request, execution.declared.state_format, is_live, self._state_text, suspension.mail))
        return self._resume()

    def _start(self) -> bool:
        execution = self.execution
        may_wait = not execution.is_query and execution.failure is None
        watch_unawaited(self._unawaited)
        if may_wait and self.route.is_async:
            make_deterministic(execution)
        running = self._running = self.route.handler(Context(execution))
        if isinstance(running, (types.GeneratorType, types.AsyncGeneratorType)):
            raise Error(CONTAINS_YIELD)
        if not isinstance(running, types.CoroutineType):
            self._has_returned_value = running is not None
            return False
        if may_wait and not self.route.is_async:
            make_deterministic(execution)
        return self._resume()

    def _resume(self) -> bool:
        """Runs the handler until it waits. False: it has ended."""
        try:
            self._running.send(None)
            return True
        except StopIteration as end:
            self._has_returned_value = end.value is not None
            return False

    def _check_returned_value(self) -> None:
        execution, handler = self.execution, self.route.handler
        is_unanswered = execution.cause.is_call and not execution.has_answered
        if self._has_returned_value and is_unanswered and execution.failure is None and not execution.is_query:
            code = getattr(getattr(handler, "__wrapped__", handler), "__code__", None)
            raise Error(f"{code.co_filename}:{code.co_firstlineno}: {RETURNED_VALUE}" if code else RETURNED_VALUE)

    @property
    def _has_new_input(self) -> bool:
        """The newest turn has brought the input of the handler, or the answer to its question."""
        return self.turns_seen == 1 or "message" in self.execution.turn.request

    def _end_with(self, why: Refused | CallFailed) -> None:
        execution = self.execution
        self._ending = {"ending": {"as": "refused", "heard": True}} if execution.has_outcomes else {}
        if self._signal and isinstance(why, Refused):
            self._keeps_wait = True
            self._ending["ending"]["heard"] = refuse_signal(execution, self._signal, str(why))
            self._ending["trace"] = trace_of(why)
        elif self._has_new_input:
            self._keeps_wait = True
            refuse_input(execution, str(why))
        else:
            self._ending = end_invocation(execution, why)

    @property
    def is_within_wait(self) -> bool:
        """The newest turn has only brought one more outcome of a group, and has run no code of the handler."""
        return self._continues

    def _result_within_wait(self, request: Json) -> Json:
        suspension = self.execution.waits.suspension
        assert suspension
        out: Json = {"journal": {**self._wait_fields(suspension), "continues": True, "fingerprint": ""}}
        if suspension.mail:
            out["mail"] = suspension.mail
        if self.execution.is_moved:
            out["outside"] = [MOVED]
        return out

    def result(self) -> Json:
        """Of the live turn, without `outside`."""
        execution = self.execution
        turn, suspension = execution.turn, execution.waits.suspension
        state_text = turn.checked_state_text()
        if not suspension and not execution.has_answered and not self._keeps_wait:
            if execution.failure is None:
                execution.answer("answer", "")
            else:
                execution.answer("refusal", "This could not be done.")
        out = turn.outputs.fields()
        if suspension:
            out["journal"] = self._suspend(state_text)
        elif self.turns_seen > 1:
            out["journal"] = "keep" if self._keeps_wait else "end"
        if self._ending and execution.failure is None and not execution.is_query:
            out |= self._ending
        # Stored data: a handler that a program of 0.2.0 has suspended stays for a rollback, until another one waits.
        wrapped = turn.wrapped_turns
        kept = [] if "journal" in out else wrapped
        if turn.began_with(state_text) and kept == wrapped:
            return out
        return {"state": join_state(execution.declared.state_format.store(parse_json(state_text)), kept), **out}

    def _suspend(self, state_text: str) -> Json:
        execution = self.execution
        assert execution.waits.suspension
        self._note_state(state_text)
        update = self._wait_fields(execution.waits.suspension)
        update["fingerprint"] = self._fingerprints.take(state_text)
        update["keeps_state"] = execution.turn.keeps_state
        if execution.failure is None:
            if settings := execution.settings.take_new():
                execution.journal.add_notes(settings)
            if execution.is_moved and self.turns_seen > 1:
                execution.journal.add_notes([MOVED])
        return update

    def _wait_fields(self, suspension: Suspension) -> Json:
        fields = suspension.journal_fields()
        fields["resumable"] = True
        if self.execution.waits.has_failed and suspension.awaits_work and self.execution.has_outcomes:
            fields["shielded"] = True
        return fields

    def _query_result(self) -> Json:
        has_replied, out = self.execution.has_answered, self.result()
        if self.execution.turn.has_changed_state() or out.keys() - {"state"} != {"mail"} or len(out["mail"]) != 1:
            raise Error(READ_ONLY)
        if not has_replied:
            raise Error("the query handler ended without a reply; end it with c.reply or c.refuse")
        return {"mail": out["mail"]}
