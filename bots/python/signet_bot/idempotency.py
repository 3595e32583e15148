"""The idempotency keys of steps, effects and requests."""
from __future__ import annotations

import hashlib

from .protocol import Json


def idempotency_key(request: Json, name: str) -> str:
    """`request` is the turn in which the operation starts."""
    source = bytes.fromhex(request["bot"] + request["user"]) + _identify_cause(request) + name.encode()
    return hashlib.blake2b(source, digest_size=16).hexdigest()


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
