"""The settings that a handler has read.

From its first step, signal or large fan-out on, they are recorded with its turns, because a changed value could give the
result of one step to another.
"""
from __future__ import annotations

from typing import Any, Iterable

from .protocol import Json, read_bytes

PREFIX = "signet:setting/"


class RecordedSettings:
    def __init__(self) -> None:
        self._answers: dict[str, str] = {}  # "=VALUE", or empty if it was not set
        self._unrecorded: dict[str, None] = {}  # in the order of their reads
        self._seen: dict[str, Any] = {}  # the value of each setting when it was read
        self._is_recording = self._has_read_secret = False

    @property
    def has_read(self) -> bool:
        return bool(self._seen)

    @property
    def is_reproducible(self) -> bool:
        """Whether every replay will read the same values, none of which is secret."""
        return not self._has_read_secret and (self._is_recording or not self._unrecorded)

    def is_current(self, config: dict[str, str]) -> bool:
        """Whether a replay with these settings would read what the handler has read."""
        return not self._seen or all(config.get(name) == value for name, value in self._seen.items())

    def start_recording(self) -> None:
        self._is_recording = True

    def load(self, turns: Iterable[Json]) -> None:
        for turn in turns:
            for each in turn.get("outside", ()):
                if each["name"].startswith(PREFIX):
                    self._answers[each["name"]] = read_bytes(each, "answer").decode()
                    self._unrecorded.pop(each["name"], None)

    def read(self, config: dict[str, str], name: str) -> str | None:
        """The value that the invocation has read first. Secrets have their current values."""
        recorded_as, current = PREFIX + name, config.get(name)
        self._seen[name] = current
        if recorded_as not in self._answers:
            # A test can set a value of any type.
            if name in config.get("signet:secrets", "").split() or not isinstance(current, (str, type(None))):
                self._has_read_secret = True
                return current
            self._answers[recorded_as] = "" if current is None else "=" + current
            self._unrecorded[recorded_as] = None
        answer = self._answers[recorded_as]
        return answer[1:] if answer else None

    def take_new(self) -> list[Json]:
        """The entries that the current turn has to record."""
        if not (self._is_recording and self._unrecorded):
            return []
        names, self._unrecorded = self._unrecorded, {}
        return [{"name": name, "answer": self._answers[name]} for name in names]
