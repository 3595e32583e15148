"""How the result of an effect is recorded. Text and bytes are recorded as they are."""
from __future__ import annotations

import json
from typing import Any

from .errors import Error
from .json_text import compact_json
from .protocol import Json, as_text, write_bytes
from .values import check_value

# No text begins with this prefix, because it is not UTF-8. Bytes that begin with it are escaped.
PREFIX = b"\xffsignet:"
JSON_PREFIX, BYTES_PREFIX = PREFIX + b"json:", PREFIX + b"bytes:"


def encode_result(name: str, result: Any) -> Json:
    """Raises Error if the result cannot be recorded."""
    try:
        return {"name": name, **write_bytes(_serialise(result), "answer")}
    except (RecursionError, ValueError):
        raise Error("the result of an effect contains itself, or exceeds the limits of JSON") from None


def decode_result(recorded: bytes) -> Any:
    if recorded.startswith(JSON_PREFIX):
        return json.loads(recorded.removeprefix(JSON_PREFIX))
    return as_text(recorded.removeprefix(BYTES_PREFIX))


def _serialise(result: Any) -> str | bytes:
    try:
        binary = bytes(memoryview(result))
    except TypeError:
        check_value(result, "the result of an effect", False)
        if isinstance(result, str):
            return result
        return JSON_PREFIX + compact_json(result).encode()
    return BYTES_PREFIX + binary if binary.startswith(PREFIX) else binary
