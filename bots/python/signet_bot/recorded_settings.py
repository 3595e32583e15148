"""The settings that a resumable handler has read.

They are recorded with its turns, because a changed value could give the result of one step to another.
"""
from __future__ import annotations

from typing import Iterable

from .protocol import Json, read_bytes

PREFIX = "signet:setting/"


class RecordedSettings:
    def __init__(self) -> None:
        self._answers: dict[str, str] = {}  # "=VALUE", or empty if it was not set
        self._unrecorded: list[str] = []

    def load(self, turns: Iterable[Json]) -> None:
        for turn in turns:
            for each in turn.get("outside", ()):
                if each["name"].startswith(PREFIX):
                    self._answers[each["name"]] = read_bytes(each, "answer").decode()

    def read(self, config: dict[str, str], name: str) -> str | None:
        """The value that the invocation has read first. Secrets have their current values."""
        recorded_as, current = PREFIX + name, config.get(name)
        if recorded_as not in self._answers:
            # A test can set a value of any type.
            if name in config.get("signet:secrets", "").split() or not isinstance(current, (str, type(None))):
                return current
            self._answers[recorded_as] = "" if current is None else "=" + current
            self._unrecorded.append(recorded_as)
        answer = self._answers[recorded_as]
        return answer[1:] if answer else None

    def take_new(self) -> list[Json]:
        names, self._unrecorded = self._unrecorded, []
        return [{"name": name, "answer": self._answers[name]} for name in names]
