"""The idempotency keys of steps, effects and requests."""
from __future__ import annotations

import hashlib

from .protocol import STEP_SENDER, Json

#: Records the field key_id with its turn, so that later attempts and releases use the same keys.
KEY_ID_NOTE = "signet:key"


def idempotency_key(request: Json, name: str) -> str:
    """`request` is the turn in which the operation starts."""
    origin = _find_key_id(request, name).encode() or _identify_cause(request)
    source = bytes.fromhex(request["bot"] + request["user"]) + origin + name.encode()
    return hashlib.blake2b(source, digest_size=16).hexdigest()


def _find_key_id(request: Json, name: str) -> str:
    ids: str = request.get("key_id", "")
    for each in request.get("outside", ()):
        if each["name"] == KEY_ID_NOTE:
            ids = ids or each["answer"]
    return ids.split(" ")[0 if name.startswith(STEP_SENDER) else -1]


def _identify_cause(request: Json) -> bytes:
    """It stays the same when a dead letter is retried."""
    if "message" in request:
        return bytes.fromhex(request["message"]["link"])
    if timer := request.get("timer"):
        if "id" in timer:
            return timer["id"].encode()
        name = timer["name"].encode()
        return timer["due_ms"].to_bytes(8, "big") + len(name).to_bytes(8, "big") + name
    if "sealed" in request:
        return bytes.fromhex(request["sealed"]["message"]) + b"sealed"
    if "id" in request.get("mail", ()):
        return request["mail"]["id"].encode()
    return request["number"].to_bytes(8, "big")
