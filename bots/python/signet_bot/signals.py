"""Answers the sender of a signal."""
from __future__ import annotations

from .execution import Execution
from .json_text import compact_json
from .protocol import Json, write_bytes


def sender_of(signal: Json) -> str | None:
    """KIND/KEY or BOT/KIND/KEY. A person or a client is user/PERMALINK."""
    source = signal.get("from")
    return source and "/".join(filter(None, (source["bot"], source["actor"])))


def is_call(signal: Json) -> bool:
    return bool(signal.get("from", {}).get("call"))


def answer_signal(execution: Execution, signal: Json, kind: str, content: str | bytes, type: str = "text") -> bool:
    """Answers a call, or else writes to the person behind a tell. False: there is nobody."""
    outputs = execution.turn.outputs
    if is_call(signal):
        person = {name: signal[name] for name in ("about", "personal") if name in signal}
        outputs.post([{**signal["from"], **person, "kind": kind, "type": type, **write_bytes(content, "text")}])
        return True
    if "about" not in signal:
        return False
    if kind == "refusal":
        type, content = "Refusal", compact_json({"sentence": content})
    fields = {"to": signal["about"], "type": type, "reply_to": signal.get("reply_to", "")}
    if type != "text":
        fields["content_type"] = "application/json"
    outputs.send({**fields, **write_bytes(content, "text")})
    return True
