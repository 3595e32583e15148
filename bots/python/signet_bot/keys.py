"""The keys of actors and rows."""
from __future__ import annotations

import re
from typing import Any

from .errors import CallFailed

# In the key of a row, it follows a text that would otherwise be read as a number. It sorts before every printable character.
TEXT_MARK = "\x1f"


def encode_key(key: Any, is_stored: bool = False) -> str:
    """A text, a whole number, or a tuple of them, as the node orders it. A key that is stored must decode to itself."""
    if isinstance(key, (tuple, list)):
        return "\t".join(encode_key(part, is_stored) for part in key)
    if isinstance(key, int) and -(2**63) <= key < 2**64:
        return f"-{key + 2**64:020}" if key < 0 else f"{key:020}"
    if isinstance(key, (int, float)):
        raise CallFailed("A number in a name must be whole and fit 64 bits.")
    if not isinstance(key, str) or re.search("[\0-\x1f\x7f\ud800-\udfff]", key) or len(key.encode()) > 128:
        raise CallFailed("A name must be one line of at most 128 bytes.")
    if is_stored and _decode_part(key) != key:
        raise CallFailed("A name must not be a text of twenty digits that reads as a 64-bit number.")
    return key


def encode_row_key(key: Any) -> str:
    if isinstance(key, (tuple, list)):
        return "\t".join(map(encode_row_key, key))
    encoded = encode_key(key)
    return encoded + TEXT_MARK if isinstance(key, str) and _decode_part(key) != key else encoded


def decode_key(text: str) -> Any:
    parts = [_decode_part(part) for part in text.split("\t")]
    return parts[0] if len(parts) == 1 else tuple(parts)


def _decode_part(part: str) -> str | int:
    if re.fullmatch("[0-9]{20}", part) and int(part) < 2**64:
        return int(part)
    if re.fullmatch("-[0-9]{20}", part) and 2**63 <= int(part[1:]) < 2**64:
        return int(part[1:]) - 2**64
    return part.removesuffix(TEXT_MARK)
