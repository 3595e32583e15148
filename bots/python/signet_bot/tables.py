"""The tables of an actor or a conversation."""
from __future__ import annotations

import re
from typing import Any, Iterator

from .errors import Error
from .execution import Execution
from .keys import decode_key, encode_key, encode_row_key
from .protocol import Json
from .values import check_stored, copy_value

Rows = list[tuple[Any, Any]]
NO_LIMIT = 2**32 - 1
# The table with this suffix lists the erased texts that must no longer find the row of their number.
ERASED = ".erased"


class Table:
    """Rows of JSON values, in the order of their keys. A row that is read is a copy: put() it back."""

    def __init__(self, execution: Execution, name: str) -> None:
        if not re.fullmatch("[a-z0-9_-]{1,64}", name):
            raise Error("the name of a table has 1 to 64 of a-z 0-9 - _")
        self._execution, self._name = execution, name

    def find(self, key: Any) -> Any:
        name = self._locate(key, "\1")
        return next((value for _, value in self._read(name, name + "\1", 1)), None)

    def put(self, key: Any, value: Any, about: str | None = None) -> None:
        """The row is erased with the person whom it is `about`. Name the person each time. A value of None deletes it."""
        check_stored(value, "a row")
        name = self._locate(key, "\1") if value is None else encode_row_key(key)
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
        return self._read(encode_row_key(key) + "\1", None, limit)

    def under(self, parts: Any, limit: int = NO_LIMIT) -> Rows:
        name = self._locate(parts, "\n")
        return self._read(name, name + "\n", limit)

    def _locate(self, key: Any, end: str) -> str:
        # Stored data: programs of 0.2.0 and 0.3.0 stored a text of twenty digits without the mark.
        marked, plain = encode_row_key(key), encode_key(key)
        if marked == plain or self._has(self._name, marked, end) or not self._has(self._name, plain, end):
            return marked
        return marked if self._has(self._name + ERASED, marked, end) else plain

    def _has(self, table: str, name: str, end: str) -> bool:
        return bool(self._collect(f"{table}/{name}", f"{table}/{name}{end}", 1))

    def _change(self, key: str, value: Any, about: str | None) -> None:
        cause = self._execution.cause
        self._execution.turn.outputs.change_row(key, value, about if cause.actor else cause.user)

    def _read(self, start: str, before: str | None, limit: int) -> Rows:
        end = f"{self._name}0" if before is None else f"{self._name}/{before}"  # 0 follows the slash
        return self._collect(f"{self._name}/{start}", end, limit)

    def _collect(self, at: str, end: str, limit: int) -> Rows:
        turn = self._execution.turn
        out: list[Json] = []
        while at < end and len(out) < limit:
            known = turn.read_range(at, end, limit - len(out))
            rows = {row["key"]: row for row in known["rows"]} | turn.outputs.rows
            stop = min(end, known["before"])
            out += [rows[key] for key in sorted(rows) if at <= key < stop and rows[key]["value"] is not None]
            at = known["before"]
        return [(decode_key(row["key"].partition("/")[2]), copy_value(row["value"])) for row in out[:limit]]


def keys_of(table: Table, page_size: int) -> Iterator[Any]:
    """Reads a page only when its first key is needed."""
    rows = table.all(page_size)
    while rows:
        yield from (key for key, _ in rows)
        rows = table.after(rows[-1][0], page_size) if len(rows) == page_size else []
