"""Builds the timers that a handler sets: reminders, schedules and the expiry of callbacks."""
from __future__ import annotations

import hashlib

from .errors import Error
from .execution import Execution
from .idempotency import idempotency_key
from .protocol import CALLBACK_TIMER, STEP_SENDER, Json, write_bytes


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


def _hash(text: str) -> str:
    return hashlib.sha256(text.encode()).hexdigest()[:32]


def _choose_callback_secret(execution: Execution) -> str:
    """It is as stable as the keys of the turn's steps, so a service that skips a repeated step has a valid URL."""
    turn, journal = execution.turn, execution.journal
    number = len(turn.outputs.timers)
    name = f"signet:callback/{number}"
    if recorded := journal.find(name).answer():
        return recorded.decode()
    secret = execution.config.get("signet:callbacks")
    if not (secret and turn.is_live):  # Stored data: turns below feature level 5.
        return _hash(f"callback {turn.request['seed']} {number}")
    derived = _hash(f"callback {secret} {idempotency_key(turn.request, STEP_SENDER + name)}")
    journal.add_notes([{"name": name, "answer": derived}])
    return derived


def create_callback(execution: Execution, type: str, expires_in_ms: int) -> str:
    """Returns its token."""
    request = execution.turn.request
    token = request["user"] + _choose_callback_secret(execution)
    name = CALLBACK_TIMER + _hash(token)
    remind(execution, name, expires_in_ms, f"{request['number']} {type}")
    return token
