"""The fingerprints of an invocation's turns, with which a replay is compared.

A fingerprint has these parts, each of which is compared if both sides have it:

    ASKED CONTENTS [REQUESTS] [#DRAWS] [+OUTPUTS]

DRAWS is there if the turn has drawn UUIDs or random values. If it was recorded, a replay must have it too.

Stored data: the first three, and QUESTION in their place, must stay as the SDK of 0.4.0 computes them.
"""
from __future__ import annotations

import functools
import hashlib
from typing import Any

from .errors import Error
from .execution import Execution
from .journal import SDK_PREFIX
from .protocol import Json, address_of, is_answer
from .suspension import AWAITS_GROUP

QUESTION = "ask"
DIVERGENCES = (
    "it makes other calls, tells or outside calls",
    "it sends other contents in a call or a tell",
    "it makes another HTTP request under the same name",
)
OTHER_DRAWS = "it draws another number of UUIDs or random values"
OTHER_OUTPUTS = "it sends other messages, or stores other timers, rows or state"
#: Is recorded with the first turn on another release, which may word the earlier messages differently.
MOVED = {"name": "signet:moved", "answer": ""}


def _digest(part: Any) -> str:
    return hashlib.blake2b(repr(part).encode(), digest_size=6).hexdigest()


NO_CONTENTS = _digest([])


@functools.lru_cache(maxsize=256, typed=True)
def _digest_lone_step(name: str) -> str:
    """ASKED and CONTENTS of a turn that only starts this step."""
    return f"{_digest([[], [], 'one', [(name, '')]])} {NO_CONTENTS}"


def _content(item: Json) -> Any:
    return item.get("text", item.get("base64"))


class Fingerprints:
    def __init__(self, execution: Execution) -> None:
        self._execution = execution
        self._is_pinned = False  # until then, the invocation continues on the newest release without notice
        self._has_lacked_rows = False
        self._turns_of_other_releases = 0
        self._quiet_turn = "null", ""  # the state and OUTPUTS of the last turn that has sent and written nothing

    def load(self, past: list[Json], turns_before: int) -> None:
        """Call it before these turns are replayed."""
        if self._execution.is_moved:
            self._turns_of_other_releases = turns_before + len(past)
            return
        for position, turn in enumerate(past, turns_before):
            if any(each["name"] == MOVED["name"] for each in turn.get("outside", ())):
                self._turns_of_other_releases = position

    def take(self, state_text: str) -> str:
        """Of the current turn, which ends in a wait with this state."""
        execution = self._execution
        suspension, journal, outputs = execution.waits.suspension, execution.journal, execution.turn.outputs
        assert suspension
        names = sorted(name for name in journal.opened if not name.startswith(SDK_PREFIX)) if journal.opened else []
        if suspension.kind == "ask" and not names:
            text = QUESTION
        else:
            self._is_pinned = True
            if suspension.lone_step and not (journal.opened or outputs.mail):
                text = _digest_lone_step(suspension.lone_step.name)
            else:
                text = self._digest_asked(names, suspension.shape())
        if draws := execution.turn.summarise_draws():
            text += " #" + _digest(draws)
        if not (self._is_pinned and execution.settings.is_reproducible):
            return text
        if outputs.revision:
            return f"{text} +{self._digest_outputs(state_text)}"
        if state_text != self._quiet_turn[0]:
            self._quiet_turn = state_text, "" if state_text == "null" else self._digest_outputs(state_text)
        return f"{text} +{self._quiet_turn[1]}"

    def _digest_asked(self, names: list[str], shape: list[Any]) -> str:
        execution = self._execution
        addresses, contents = [], []
        for each in execution.turn.outputs.mail:
            if not is_answer(each):
                addresses.append((each.get("kind"), address_of(each), each.get("type")))
                contents.append(_content(each))
        text = f"{_digest([names, addresses, *shape])} {_digest(contents) if contents else NO_CONTENTS}"
        # A request may hold a secret, which its hash would expose to guessing.
        if execution.journal.requests and not execution.settings.has_read:
            text += " " + _digest(execution.journal.requests)
        return text

    def _digest_outputs(self, state_text: str) -> str:
        outputs = self._execution.turn.outputs
        messages = [
            (each.get("to"), each.get("audience"), each.get("type"), _content(each)) for each in outputs.messages
        ]
        mail = [(each["actor"], each.get("due_ms"), _content(each)) for each in outputs.mail]
        return _digest([messages, mail, outputs.timers, outputs.rows, state_text])

    def check(self, then: Json, position: int, state_text: str | None) -> None:
        """Raises Error if the replayed turn has done something else than `then`. No state: the turn has not ended the wait."""
        self._check_wait(then["awaits"])
        self._has_lacked_rows |= then["lacks_rows"]
        if (state_text is None) == bool(then["fingerprint"]):
            raise self._divergence("its wait ends at another time")
        if state_text is None or (fingerprint := self.take(state_text)) == then["fingerprint"]:
            return
        asked_then, had_outputs, outputs_then = then["fingerprint"].partition("+")
        asked, has_outputs, outputs = fingerprint.partition("+")
        asked_then, _, draws_then = asked_then.partition("#")
        asked, _, draws = asked.partition("#")
        for before, again, sentence in zip(asked_then.split(), asked.split(), DIVERGENCES):
            if before != again:
                raise self._divergence(sentence)
        if draws_then and draws.strip() != draws_then.strip():
            raise self._divergence(OTHER_DRAWS)
        may_differ = self._has_lacked_rows or position < self._turns_of_other_releases
        if had_outputs and has_outputs and outputs != outputs_then and not may_differ:
            raise Error(OTHER_OUTPUTS)

    def _check_wait(self, awaited: str) -> None:
        suspension = self._execution.waits.suspension
        if suspension and suspension.awaits == awaited:
            return
        if awaited == AWAITS_GROUP:
            raise Error("it has waited for a group, a sleep or a timeout, and now does not")
        if "/" in awaited:
            raise Error(f"it has called {awaited.lstrip('/')}, and now does not")
        raise Error(f"where {awaited} was asked for, it does something else")

    def _divergence(self, sentence: str) -> Error:
        if self._has_lacked_rows:
            return Error(sentence + "; rows that it read were erased")
        if self._execution.settings.has_read:
            return Error(sentence + "; if a setting has changed, set it back and retry")
        return Error(sentence)
