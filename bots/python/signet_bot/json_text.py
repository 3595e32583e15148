"""Converts between values and JSON text. For a small value, the functions of `json` spend most of their time on setup."""
from __future__ import annotations

import json
from typing import Any, Callable

_encoding: Any = json.encoder  # its type stubs lack the functions in C
_scan = getattr(json.JSONDecoder(), "scan_once")


def _make_encoder(comma: str, colon: str, quote: Callable[[str], str]) -> Callable[[Any], str]:
    make, refuse = _encoding.c_make_encoder, json.JSONEncoder().default
    indent, sorts_keys, skips_keys, allows_nan = None, False, False, True

    def encode(value: Any) -> str:
        # Without a record of the open containers, a value that contains itself can overflow the stack of a thread.
        chunks_of = make({}, refuse, quote, indent, colon, comma, sorts_keys, skips_keys, allows_nan)
        return "".join(chunks_of(value, 0))

    return encode


#: The same text as json.dumps gives. Stored data: fingerprints depend on it.
dump_json = _make_encoder(", ", ": ", _encoding.encode_basestring_ascii)
#: The form in which the node stores and measures a value.
compact_json = _make_encoder(",", ":", _encoding.encode_basestring)


def parse_json(text: str | bytes) -> Any:
    """The same as json.loads, which handles whatever is not a str with exactly one value."""
    try:
        value, end = _scan(text, 0)
        if end == len(text):
            return value
    except (StopIteration, TypeError):
        pass
    return json.loads(text)
