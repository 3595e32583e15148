"""Stored data: programs of 0.2.0 wrap the state together with the turns of a handler that waits for a call."""
from __future__ import annotations

from typing import Any

from .protocol import CALL_TIMER, Json, address_of, is_answer

SUSPENDED_IN_STATE = (
    "an earlier release has suspended this handler in its state, and this SDK cannot resume it; "
    "roll back to that release, and then retry the dead letter"
)


def split_state(request: Json) -> tuple[Any, list[Json]]:
    """The state, and the turns of a handler that is suspended in it."""
    state = request.get("state")
    if isinstance(state, dict) and "$past" in state and state.keys() == {"$state", "$past"}:
        return state["$state"], state["$past"]
    return state, []


def join_state(state: Any, past: list[Json]) -> Any:
    return {"$state": state, "$past": past} if past else state


def ends_call_in_state(request: Json) -> bool:
    """Whether the cause is the answer or the deadline for which a handler waits that is suspended in the state."""
    if not (past := split_state(request)[1]):
        return False
    mail, timer = request.get("mail", {}), request.get("timer", {})
    if is_answer(mail):
        return (past[-1]["number"], past[-1]["calls"]) == (mail.get("call"), address_of(mail))
    return (timer.get("name"), timer.get("text")) == (CALL_TIMER, past[-1]["calls"])
