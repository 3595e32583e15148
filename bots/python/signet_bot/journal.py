"""The earlier turns of a suspended handler. They come from the node's journal, or from the state if the node has none."""
from __future__ import annotations

import json
import re
from typing import Any

from .protocol import CALL_TIMER, Json, address_of


def split_state(request: Json) -> tuple[Any, list[Json]]:
    """The state, and the turns of a handler that is suspended in it."""
    state = request.get("state")
    if isinstance(state, dict) and state.keys() == {"$state", "$past"}:
        return state["$state"], state["$past"]
    return state, []


def join_state(state: Any, past: list[Json]) -> Any:
    return {"$state": state, "$past": past} if past else state


def find_past(request: Json) -> list[Json] | None:
    """The turns of the handler that this request resumes. None: it is an answer for which nobody waits any more."""
    if "journal" in request or "cache" in request:
        return [_read_step(step) for step in request.get("journal", ())]
    mail, timer, past = request.get("mail", {}), request.get("timer", {}), split_state(request)[1]
    if mail.get("kind") in ("answer", "refusal"):
        is_awaited = past and (past[-1]["number"], past[-1]["calls"]) == (mail.get("call"), address_of(mail))
        return past if is_awaited else None
    if timer.get("name") != CALL_TIMER or not re.match("[a-z0-9_-]*/[a-z0-9_-]+/", timer.get("text", "")):
        return []
    return past if past and past[-1]["calls"] == timer["text"] else None if request.get("contract") == 2 else []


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
