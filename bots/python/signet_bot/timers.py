"""Builds the timers that a handler sets: reminders, schedules and the expiry of callbacks."""
from __future__ import annotations

import hashlib

from .errors import Error
from .execution import Execution
from .protocol import CALLBACK_TIMER, Json, write_bytes


def remind(execution: Execution, name: str, after_ms: int, text: str | bytes) -> None:
    turn = execution.turn
    when = {"after_ms": after_ms} if after_ms >= 0 else {"due_ms": max(1, turn.request["now_ms"] + after_ms)}
    turn.outputs.change_timer({"name": name, **when, **write_bytes(text, "text")})


def set_schedule(execution: Execution, name: str, schedule: Json, text: str | bytes) -> None:
    from .schedules import check_schedule  # most bots do not need to pay for this import

    events, now_ms = execution.declared.events, execution.turn.request["now_ms"]
    if f"timer:{name}" not in events and "timer:" not in events:
        raise Error(f'there is no handler for this timer; declare one with on("timer:{name}")')
    try:
        check_schedule(schedule, now_ms)
    except ValueError as why:
        raise Error(str(why)) from None
    execution.turn.outputs.change_timer({"name": name, **schedule, **write_bytes(text, "text")})


def create_callback(execution: Execution, type: str, expires_in_ms: int) -> str:
    """Returns its token."""
    request, earlier_timers = execution.turn.request, len(execution.turn.outputs.timers)
    secret = hashlib.sha256(f"callback {request['seed']} {earlier_timers}".encode())
    token = request["user"] + secret.hexdigest()[:32]
    name = CALLBACK_TIMER + hashlib.sha256(token.encode()).hexdigest()[:32]
    remind(execution, name, expires_in_ms, f"{request['number']} {type}")
    return token
