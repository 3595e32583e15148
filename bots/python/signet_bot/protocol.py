"""The constants and encodings of the JSON protocol."""
from __future__ import annotations

import base64
from typing import Any

from .errors import Error

Json = dict[str, Any]

CALL_TIMER = "signet:call"
CALLBACK_TIMER = "signet:callback with the SHA-256 "
PROGRESS_CHARACTERS_MAX = 1024
HOUR_MS = 3_600_000
NO_DEADLINE = 2**53 - 1
# The senders of the answers with which steps and signals resume a handler.
STEP_SENDER, SIGNAL_SENDER = "signet:step/", "signet:signal/"
CONTRACT_OF_OUTCOMES = 4
REFUSAL_TYPES = "Refusal", "signet.failure"
# Messages of these types ask for nothing, so they are skipped if no handler takes them.
NOTICE_TYPES = *REFUSAL_TYPES, "signet.gone", "signet.erase"


def is_callback_timer(name: str) -> bool:
    """These names are longer than any other that a program may use."""
    return name[:-32] == CALLBACK_TIMER


def read_bytes(fields: Json, text_field: str) -> bytes:
    if "base64" in fields:
        return base64.urlsafe_b64decode(fields["base64"] + "===")
    return fields.get(text_field, "").encode()


def read_text(fields: Json) -> str | bytes:
    """Bytes only if the content is not UTF-8."""
    return as_text(read_bytes(fields, "text")) if "base64" in fields else fields.get("text", "")


def write_bytes(value: str | bytes, text_field: str) -> Json:
    if isinstance(value, str):
        value.encode()  # raises for what no line can carry
        return {text_field: value}
    try:
        return {"base64": base64.urlsafe_b64encode(value).rstrip(b"=").decode()}
    except TypeError:
        raise Error(
            f"expected str or bytes, not {type(value).__name__}; use json.dumps, c.reply_object, or type= in a tell or call"
        ) from None


def content_size(fields: Json, text_field: str = "text") -> int:
    """The length of read_bytes()."""
    if "base64" in fields:
        return len(fields["base64"]) * 3 // 4
    text = fields.get(text_field, "")
    return len(text) if text.isascii() else len(text.encode())


def text_size(text: str) -> int:
    return len(text) if text.isascii() else len(text.encode())


def as_text(body: bytes) -> str | bytes:
    try:
        return body.decode()
    except UnicodeDecodeError:
        return body


def is_answer(mail: Json) -> bool:
    """Whether it is a reply to a call, or a refusal."""
    return mail.get("kind") in ("answer", "refusal")


def address_of(mail: Json) -> str:
    """BOT/KIND/KEY of the receiver of outgoing mail, or of the sender of incoming mail."""
    return f"{mail.get('bot', '')}/{mail['actor']}"
