"""Runs a handler: replays its earlier turns, checks them against the journal, and builds the result of the current turn."""
from __future__ import annotations

import contextlib
import hashlib
import json
import sys
import types
from typing import Any, Callable

from .context import Context
from .coroutines import watch_unawaited
from .diagnostics import Run, follow
from .errors import NO_ASYNCIO, CallFailed, Error, Lacking, Refused
from .journal import join_state, split_state
from .members import StepFunction
from .outside import READ_ONLY
from .protocol import Json, address_of
from .suspension import AWAITS_GROUP
from .values import check_stored, containers

Handler = Callable[[Context], Any]

DIVERGENCES = (
    "it makes other calls, tells or outside calls",
    "it sends other contents in a call or a tell",
    "it makes another HTTP request under the same name",
)
PARTS_CHECKED_EACH_TURN_MAX = 256  # with more, only the last turn checks them, which keeps the cost linear
NOBODY_TO_TELL = "the handler refused its input or did not catch a failed call, and no caller or user can be told"
ABANDONED = (
    "did not finish after an earlier wait had failed, so a compensation may be incomplete; "
    "check the service, and then drop this letter, or catch the failure and retry"
)
RETURNED_VALUE = (
    "the handler returned a value, which its caller does not receive; pass it to c.reply, or return nothing"
)


class Invocation:
    def __init__(self, c: Context, handler: Handler, rule: Json) -> None:
        self.c, self._handler, self.rule = c, handler, rule
        self._newest = c.request  # of the turns that the handler has seen
        self._has_started = self._is_checked = self._has_refused = False
        self._cancels: list[Json] = []  # of the wait that has ended in this turn
        self._continues = False  # the cause of this turn has not ended the wait
        self._has_lacked_rows = False
        self._earlier_parts: dict[int, tuple[Any, Any]] = {}  # of earlier states, each with a shallow copy
        self._running: Any = None
        self._has_returned_value = False
        self.steps_replayed = 0

    def __del__(self) -> None:
        self.discard()

    def find_step(self, past: list[Json], index: int) -> StepFunction:
        """Replays more turns, and returns a member of the wait in which they end."""
        if past:
            self.c._settings.load(past)
            with watch_unawaited():
                self._run(past)
            self._check_step(past[-1])
            self._is_checked = True
        assert self.c._suspension
        if not (step := self.c._suspension.members[index].step):
            raise Error("it has no such step")
        self.c._is_in_effect = True
        return step

    def play(self, past: list[Json]) -> None:
        """Replays the turns that the handler has not seen yet, and runs the current one."""
        try:
            with watch_unawaited() as unawaited:
                waits = self._run([*past, self.c._now])
            if unawaited:
                raise Error(f"the async function {unawaited[0]} was called without await, so it did not run")
            self._check_awaits(waits)
            self._check_earlier_states()
            self._check_returned_value(self._handler)
        except (Refused, CallFailed) as why:
            if isinstance(why, CallFailed) and (step := why._abandoned_step or self.c._abandoned_step) is not None:
                raise Error(f'the step "{step}" {ABANDONED}') from None
            self._has_refused = True
            self._warn_about_tells()
            self.undo()
            self._refuse(why)
        self.c._need_recorded_calls()

    def discard(self) -> None:
        """Call it once the result is built. Closing a suspended handler runs its finally blocks, which must not count."""
        if not isinstance(self._running, types.CoroutineType) or self._running.cr_frame is None:
            return
        c = self.c
        state = c.state  # the result has its own copy
        c._undo()
        c.state, c._awaits_while_closing = state, 0
        c._lacking = {"begin": True}  # no effect runs, and no row is read
        running, self._running = self._running, None
        closing = Run({})
        closing.context = c
        with watch_unawaited(), contextlib.suppress(Exception, Refused, Lacking):
            closing.perform(running.close)

    def _start(self) -> bool:
        self._has_started = True
        running = self._running = self._handler(self.c)
        if isinstance(running, (types.GeneratorType, types.AsyncGeneratorType)):
            raise Error(
                "the handler contains yield, so it did not run; declare it with def or async def, without yield"
            )
        return self._resume()

    def _run(self, turns: list[Json]) -> bool:
        """True: the handler waits."""
        follow(self.c)
        waits, turns = (True, turns) if self._has_started else (self._start(), turns[1:])
        for request in turns:
            if not waits:
                raise Error("it ends")
            has_wait_ended = self._advance(request)
            self.steps_replayed += 1
            if has_wait_ended:
                waits = self._resume()
        return waits

    def _resume(self) -> bool:
        """Runs the handler until it waits. False: it has ended."""
        if not isinstance(self._running, types.CoroutineType):
            self._has_returned_value = self._running is not None
            return False
        try:
            self._running.send(None)
            return True
        except StopIteration as end:
            self._has_returned_value = end.value is not None
            return False

    def _check_returned_value(self, handler: Handler) -> None:
        c = self.c
        is_unanswered = c.mail and c.mail["kind"] == "call" and not c._answered
        if is_unanswered and self._has_returned_value and c.failure is None and "query" not in c._now:
            code = getattr(getattr(handler, "__wrapped__", handler), "__code__", None)
            raise Error((f"{code.co_filename}:{code.co_firstlineno}: " if code else "") + RETURNED_VALUE)

    def _warn_about_tells(self) -> None:
        c = self.c
        kinds = sorted({each["actor"].partition("/")[0] for each in c._mail if "kind" not in each})
        if kinds and c.request is c._now and not c._lacking:
            owner = "the kind " + c.actor.partition("/")[0] if c.actor else "a conversation"
            what = f"ended with a refusal or an uncaught failed wait, which discarded its tells to {', '.join(kinds)}"
            print(f"warning: a handler of {owner} {what}; catch the failure and return normally", file=sys.stderr)

    def _check_awaits(self, waits: bool) -> None:
        c = self.c
        if waits and not c._suspension:
            frame = self._running.cr_frame
            raise Error(f"{frame.f_code.co_filename}:{frame.f_lineno}: {NO_ASYNCIO}")
        if not waits and (c._suspension or c._unawaited):
            place = next((f"{each}: " for each in c._unawaited.values()), "")
            advice = "await every c.run(), c.signal(), c.call(), c.sleep(), c.all(), c.first() and c.timeout()"
            raise Error(f"{place}a wait was never awaited; {advice}, or use c.tell() if no answer is needed")

    def undo(self) -> None:
        self.c._undo()
        self.c._suspension = None

    def _refuse(self, why: BaseException) -> None:
        c = self.c
        if not c._answered and c._answer("refusal", str(why)):
            return
        if c.user:
            c.reply_object("Refusal", {"sentence": str(why)}, **({"to": c.user} if c.actor else {}))
        elif not (isinstance(why, CallFailed) and why.cancelled):
            raise Error(NOBODY_TO_TELL) from None

    def _advance(self, request: Json) -> bool:
        """Moves to the next turn. True: the wait has ended, and the handler continues."""
        c, suspension = self.c, self.c._suspension
        if not self._is_checked:
            self._check_step(self._newest)
        assert suspension
        self._newest, self._is_checked = request, request is c._now
        if not self._continues:
            c._known_state = json.dumps(c.state)
            self._earlier_parts.update({at: (part, part.copy()) for at, part in containers(c.state).items()})
        self._continues = not suspension.take(request)
        if request is c._now or not self._continues:
            c._begin(request)
        if not self._continues:
            self._cancels, c._suspension = suspension.mail, None
        return not self._continues

    def _fingerprint(self) -> str:
        """Of what this turn has asked for, of the contents of its mail, and of its requests."""
        c = self.c
        mail = [each for each in c._mail if each.get("kind") not in ("answer", "refusal")]
        asked = [
            sorted(name for name in c._asked if not name.startswith("signet:")),
            [(each.get("kind"), address_of(each), each.get("type")) for each in mail],
            *(c._suspension.shape() if c._suspension else ()),
        ]
        if c._suspension and c._suspension.kind == "ask" and not asked[0]:  # it continues on the newest release
            return "ask"
        parts = [asked, [each.get("text", each.get("base64")) for each in mail]]
        if (
            c._requests and not c._has_read_settings
        ):  # a request may hold a secret, which its hash would expose to guessing
            parts.append(c._requests)
        return " ".join(hashlib.blake2b(repr(part).encode(), digest_size=6).hexdigest() for part in parts)

    def _check_step(self, then: Json) -> None:
        """Raises Error if this turn asks for something else than it did then."""
        c, callee = self.c, then["calls"]
        if not c._suspension or c._suspension.awaits != callee:
            if callee != AWAITS_GROUP and "/" not in callee:
                raise Error(f"where {callee} was asked for, it does something else")
            did = (
                "waited for a group, a sleep or a timeout" if callee == AWAITS_GROUP else "called " + callee.lstrip("/")
            )
            raise Error(f"it has {did}, and now does not")
        self._has_lacked_rows |= then.get("lacks_rows", False)
        cause = "; if a setting has changed, set it back and retry" if c._has_read_settings else ""
        if self._has_lacked_rows:
            cause = "; rows that it read were erased"
        if self._continues == bool(then["fingerprint"]):
            raise Error("its wait ends at another time" + cause)
        if then["fingerprint"]:
            for before, again, sentence in zip(then["fingerprint"].split(), self._fingerprint().split(), DIVERGENCES):
                if before != again:
                    raise Error(sentence + cause)

    def _check_earlier_states(self) -> None:
        if self.c._is_resumable and self.c._suspension and len(self._earlier_parts) > PARTS_CHECKED_EACH_TURN_MAX:
            return
        changed = [part for part, before in self._earlier_parts.values() if part != before]
        if changed and not {id(part) for part in changed} <= containers(self.c.state).keys():
            raise Error("what c.state gave before an await was written to after it; read c.state again")

    def result(self) -> Json:
        c, suspension = self.c, self.c._suspension
        if suspension and self._continues:
            update = {**self._journal_fields(), "continues": True, "fingerprint": ""}
            return {"journal": update, **({"mail": suspension.mail} if suspension.mail else {})}
        if c.state != json.loads(c._state_before):
            check_stored(c.state, "the state")
        if not suspension and not c._answered:
            c._answer(*(("answer", "") if c.failure is None else ("refusal", "This could not be done.")))
        out = {
            "send": c._sent,
            "timers": c._timers,
            "seal": c._seals,
            "mail": self._cancels + c._mail,
            "rows": list(c._changed.values()),
            "journal": self._journal_update(),
        }
        out = {name: value for name, value in out.items() if value}
        if suspension and c._is_resumable and c.failure is None:
            c._outside += c._settings.take_new()
        # Stored data: a handler that a program of 0.2.0 has suspended stays for a rollback, until another one waits.
        past = [] if suspension or self.steps_replayed else split_state(c.request)[1]
        state = json.dumps(join_state(c.state, past))
        return out if state == json.dumps(c.request.get("state")) else {"state": json.loads(state), **out}

    def query_result(self) -> Json:
        c = self.c
        has_replied, out = bool(c._answered), self.result()
        has_changed_state = c.state != json.loads(c._state_before)
        if has_changed_state or out.keys() - {"state"} != {"mail"} or len(out["mail"]) != 1:
            raise Error(READ_ONLY)
        if not has_replied:
            raise Error("the query handler ended without a reply; end it with c.reply or c.refuse")
        return {"mail": out["mail"]}

    def _journal_update(self) -> Json | str | None:
        c = self.c
        if not (c._suspension or self.steps_replayed):
            return None
        if not c._suspension:
            return "keep" if self._has_refused and "message" in c._now else "end"  # a refused answer is awaited again
        keeps_state = c._state_before != c._known_state
        return {**self._journal_fields(), "fingerprint": self._fingerprint(), "keeps_state": keeps_state}

    def _journal_fields(self) -> Json:
        assert self.c._suspension
        return {**self.c._suspension.journal_fields(), **({"resumable": True} if self.c._is_resumable else {})}
