"""The limits of signet/turn.hpp, and the node's checks of an HTTP request."""
from __future__ import annotations

import json
import re
from typing import Any

from signet_bot.protocol import is_callback_timer, read_bytes

from .records import Json

KIB = 1024


def _size(fields: Json, as_text: str = "text") -> int:
    return len(read_bytes(fields, as_text))


def _stored_size(value: Any) -> int:
    return len(json.dumps(value, separators=(",", ":"), ensure_ascii=False).encode())


def row_size(row: Json) -> int:
    return 96 + len(row["key"].encode()) + _stored_size(row["value"])


def find_excess(request: Json, result: Json) -> str | None:
    sent, timers, mail, rows = (result.get(name, []) for name in ("send", "timers", "mail", "rows"))
    limits = (
        (
            "bytes of outside calls and their answers",
            [sum(len(each["name"]) + _size(each, "answer") for each in result.get("outside", ()))],
            64 * KIB,
        ),
        ("bytes of state", [_stored_size(result.get("state"))], 64 * KIB),
        ("messages sent in one turn", [len(sent)], 256),
        (
            "bytes of a message's type",
            [len(each.get(name, "").encode()) for each in sent for name in ("type", "content_type")],
            128,
        ),
        ("bytes of one message", [_size(each) for each in sent], 190 * KIB),
        ("bytes of the messages of one turn", [sum(map(_size, sent))], 448 * KIB),
        ("people to whom one turn sends", [sum(len(each.get("audience", ())) for each in sent)], 10_000),
        ("tells in one turn", [len(mail)], 256),
        ("bytes in one tell, call or answer", [_size(each) for each in mail], 64 * KIB),
        ("rows changed in one turn", [len(rows)], 1024),
        ("bytes in one row", [_stored_size(each["value"]) for each in rows], 64 * KIB),
        (
            "bytes of a key with the name before it",
            [len(each.get("key", each.get("actor")).encode()) for each in rows + mail],
            250,
        ),
        (
            "bytes of mail and changed rows in one turn",
            [sum(len(each["actor"]) + _size(each) for each in mail) + sum(map(row_size, rows))],
            448 * KIB,
        ),
        ("timers changed in one turn", [len(timers)], 256),
        (
            "bytes of a timer's name",
            [len(each["name"].encode()) for each in timers if not is_callback_timer(each["name"])],
            64,
        ),
        ("bytes of a timer's payload", [_size(each) for each in timers], 4 * KIB),
        ("reads in one turn", [len(request["ranges"])], 256),
        (
            "bytes of rows read in one turn",
            [sum(row_size(row) for each in request["ranges"] for row in each["rows"])],
            768 * KIB,
        ),
    )
    return next(
        (
            f"{what}: {max(sizes)}, and {most} are allowed"
            for what, sizes, most in limits
            if max(sizes, default=0) > most
        ),
        None,
    )


def check_request(asked: Json) -> str | None:
    token = "[!#$%&'*+.^_`|~0-9A-Z-]+"
    if not asked["url"].lower().startswith("https://"):
        return "a request names no URL of the form https://HOST/PATH"
    if not re.fullmatch(token, asked["method"]) or asked["method"] in ("CONNECT", "TRACE"):
        return "a request has an unknown method"
    if _size(asked) and asked["method"] in ("GET", "HEAD"):
        return f"a {asked['method']} request has a body; use POST, or put the values into the URL"
    for name, text in asked["headers"].items():
        if not re.fullmatch(token, name, re.IGNORECASE) or re.search("[\0-\x08\n-\x1f\x7f]", text):
            return "a request has a header that is not one line, or whose name is no token"
        if name.lower() in ("host", "content-length", "transfer-encoding", "connection", "upgrade"):
            return f"a request has the header {name}, which the node sets itself"
    return None
