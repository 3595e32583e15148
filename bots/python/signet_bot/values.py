"""Checks that a value survives the round trip through JSON."""
from __future__ import annotations

import math
import re
from typing import Any

from .errors import Error
from .json_text import dump_json, parse_json


def copy_value(value: Any) -> Any:
    return parse_json(dump_json(value))


def check_value(value: Any, where: str, limits_numbers: bool) -> None:
    """Raises Error for what JSON would not return unchanged. Tuples come back as lists."""
    if isinstance(value, str):
        if not value.isascii() and re.search("[\ud800-\udfff]", value):
            raise Error(f"{where} has a text with a lone surrogate, which is not Unicode")
    elif isinstance(value, int):
        if limits_numbers and not -(2**63) <= value < 2**64:
            raise Error(f"{where} has a whole number that does not fit 64 bits; keep it as text")
    elif isinstance(value, dict):
        for key, item in value.items():
            if not isinstance(key, str):
                raise Error(
                    f"{where} has a dict with a key of type {type(key).__name__}, which would come back as text; use str(key)"
                )
            if not key.isascii():
                check_value(key, where, limits_numbers)
            check_value(item, where, limits_numbers)
    elif isinstance(value, (list, tuple)):
        for item in value:
            check_value(item, where, limits_numbers)
    elif isinstance(value, float):
        if limits_numbers and not math.isfinite(value):
            raise Error(f"{where} has a float that is infinite or not a number")
    elif value is not None:
        raise Error(f"{where} has a value of type {type(value).__name__}, which JSON cannot hold")


def check_stored(value: Any, where: str) -> None:
    check_value(value, where, True)
    if isinstance(value, dict) and "$past" in value and value.keys() == {"$state", "$past"}:
        raise Error(f'{where} has just the keys "$state" and "$past", which the SDK uses; add another key')


def containers(value: Any) -> dict[int, Any]:
    """All dicts and lists in a value, by their ids."""
    out: dict[int, Any] = {}
    left = [value]
    while left:
        if isinstance(part := left.pop(), (dict, list)) and id(part) not in out:
            out[id(part)] = part
            left.extend(part.values() if isinstance(part, dict) else part)
    return out
