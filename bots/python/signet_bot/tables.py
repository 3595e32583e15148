"""The keys of actors and rows, and tables."""
from __future__ import annotations

import re
from typing import TYPE_CHECKING, Any, Iterator

from .errors import CallFailed, Error
from .protocol import Json
from .values import check_stored, copy_value

if TYPE_CHECKING:
    from .turn import Turn

Rows = list[tuple[Any, Any]]
NO_LIMIT = 2**32 - 1
# In the key of a row, it follows a text that would otherwise be read as a number. It sorts before every printable character.
TEXT_MARK = "\x1f"
# The table with this suffix lists the erased texts that must no longer find the row of their number.
ERASED = ".erased"


def encode_key(key: Any, is_stored: bool = False) -> str:
    """A text, a whole number, or a tuple of them, as the node orders it. A key that is stored must decode to itself."""
    if isinstance(key, (tuple, list)):
        return "\t".join(encode_key(part, is_stored) for part in key)
    if isinstance(key, int) and -(2**63) <= key < 2**64:
        return f"{'-' * (key < 0)}{key % 2**64:020}"
    if isinstance(key, (int, float)):
        raise CallFailed("A number in a name must be whole and fit 64 bits.")
    if not isinstance(key, str) or re.search("[\0-\x1f\x7f\ud800-\udfff]", key) or len(key.encode()) > 128:
        raise CallFailed("A name must be one line of at most 128 bytes.")
    if is_stored and _decode_part(key) != key:
        raise CallFailed("A name must not be a text of twenty digits that reads as a 64-bit number.")
    return key


def _encode_row_key(key: Any) -> str:
    if isinstance(key, (tuple, list)):
        return "\t".join(map(_encode_row_key, key))
    return encode_key(key) + TEXT_MARK * (isinstance(key, str) and _decode_part(key) != key)


def decode_key(text: str) -> Any:
    parts = [_decode_part(part) for part in text.split("\t")]
    return parts[0] if len(parts) == 1 else tuple(parts)


def _decode_part(part: str) -> str | int:
    if re.fullmatch("-?[0-9]{20}", part) and 2**63 * (part[0] == "-") <= (bits := int(part[-20:])) < 2**64:
        return bits - 2**64 * (part[0] == "-")
    return part.removesuffix(TEXT_MARK)


class Table:
    """Rows of JSON values, in the order of their keys. A row that is read is a copy: put() it back."""

    def __init__(self, c: Turn, name: str) -> None:
        if not re.fullmatch("[a-z0-9_-]{1,64}", name):
            raise Error("the name of a table has 1 to 64 of a-z 0-9 - _")
        self._c, self._name = c, name

    def find(self, key: Any) -> Any:
        name = self._locate(key, "\1")
        return next((value for _, value in self._read(name, name + "\1", 1)), None)

    def put(self, key: Any, value: Any, about: str | None = None) -> None:
        """The row is erased with the person whom it is `about`. Name the person each time. A value of None deletes it."""
        check_stored(value, "a row")
        name = self._locate(key, "\1") if value is None else _encode_row_key(key)
        self._change(f"{self._name}/{name}", value, about)
        if value is None and name != encode_key(key) and self._has(self._name, encode_key(key), "\1"):
            self._change(f"{self._name}{ERASED}/{name}", True, about)

    def erase(self, key: Any) -> None:
        self.put(key, None)

    def all(self, limit: int = NO_LIMIT) -> Rows:
        return self._read("", None, limit)

    def range(self, start: Any, before: Any, limit: int = NO_LIMIT) -> Rows:
        return self._read(self._locate(start, "\n"), self._locate(before, "\n"), limit)

    def after(self, key: Any, limit: int = NO_LIMIT) -> Rows:
        return self._read(_encode_row_key(key) + "\1", None, limit)

    def under(self, parts: Any, limit: int = NO_LIMIT) -> Rows:
        name = self._locate(parts, "\n")
        return self._read(name, name + "\n", limit)

    def _locate(self, key: Any, end: str) -> str:
        # Stored data: programs of 0.2.0 and 0.3.0 stored a text of twenty digits without the mark.
        marked, plain = _encode_row_key(key), encode_key(key)
        if marked == plain or self._has(self._name, marked, end) or not self._has(self._name, plain, end):
            return marked
        return marked if self._has(self._name + ERASED, marked, end) else plain

    def _has(self, table: str, name: str, end: str) -> bool:
        return bool(self._collect(f"{table}/{name}", f"{table}/{name}{end}", 1))

    def _change(self, key: str, value: Any, about: str | None) -> None:
        about = about if self._c.actor else self._c.user
        self._c._changed[key] = {"key": key, "value": copy_value(value), **({"about": about} if about else {})}

    def _keys(self, page_size: int) -> Iterator[Any]:
        """Reads a page only when its first key is needed."""
        rows = self.all(page_size)
        while rows:
            yield from (key for key, _ in rows)
            rows = self.after(rows[-1][0], page_size) if len(rows) == page_size else []

    def _read(self, start: str, before: str | None, limit: int) -> Rows:
        end = f"{self._name}0" if before is None else f"{self._name}/{before}"  # 0 follows the slash
        return self._collect(f"{self._name}/{start}", end, limit)

    def _collect(self, at: str, end: str, limit: int) -> Rows:
        c = self._c
        out: list[Json] = []
        c._has_read_rows = True
        while at < end and len(out) < limit:
            known = next((each for each in c.request.get("ranges", ()) if each["from"] <= at < each["before"]), None)
            known = known or c._read_rows({"from": at, "before": end, "max": limit - len(out)})
            rows, stop = {**{row["key"]: row for row in known["rows"]}, **c._changed}, min(end, known["before"])
            out += [rows[key] for key in sorted(rows) if at <= key < stop and rows[key]["value"] is not None]
            at = known["before"]
        return [(decode_key(row["key"].partition("/")[2]), copy_value(row["value"])) for row in out[:limit]]
