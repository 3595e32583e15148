"""The earlier turns of a suspended handler, which come from the node's journal."""
from __future__ import annotations

import json
from typing import Any

from .protocol import CALL_TIMER, Json, address_of

SUSPENDED_IN_STATE = (
    "an earlier release has suspended this handler in its state, and this SDK cannot resume it; "
    "roll back to that release, and then retry the dead letter"
)


# Stored data: programs of 0.2.0 wrap the state together with the turns of a handler that waits for a call.
def split_state(request: Json) -> tuple[Any, list[Json]]:
    """The state, and the turns of a handler that is suspended in it."""
    state = request.get("state")
    if isinstance(state, dict) and state.keys() == {"$state", "$past"}:
        return state["$state"], state["$past"]
    return state, []


def join_state(state: Any, past: list[Json]) -> Any:
    return {"$state": state, "$past": past} if past else state


def ends_call_in_state(request: Json) -> bool:
    """Whether the cause is the answer or the deadline for which a handler waits that is suspended in the state."""
    mail, timer, past = request.get("mail", {}), request.get("timer", {}), split_state(request)[1]
    if not past:
        return False
    if is_answer(request):
        return (past[-1]["number"], past[-1]["calls"]) == (mail.get("call"), address_of(mail))
    return (timer.get("name"), timer.get("text")) == (CALL_TIMER, past[-1]["calls"])


def is_answer(request: Json) -> bool:
    return request.get("mail", {}).get("kind") in ("answer", "refusal")


def read_journal(request: Json) -> list[Json]:
    return [_read_step(step) for step in request.get("journal", ())]


def _read_step(step: Json) -> Json:
    """The request of that turn, with what the journal says about it."""
    then = {
        **json.loads(step["request"]),
        "calls": step["awaits"],
        "fingerprint": step.get("fingerprint", ""),
        "has_state": step.get("has_state", False),
        "lacks_rows": step.get("lacks_rows", False),
    }
    for known in then.get("ranges", ()):
        known["rows"] = [row for row in step.get("rows", ()) if known["from"] <= row["key"] < known["before"]]
    return then
