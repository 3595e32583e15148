"""The version of a kind's state. From version 2 on, a state is stored as {"$version": N, "$state": STATE}."""
from __future__ import annotations

from typing import Any, Callable, NamedTuple

from .errors import Error
from .json_text import dump_json, parse_json
from .values import check_stored

Migration = Callable[[Any, int], Any]


def split_version(stored: Any) -> tuple[Any, int]:
    if isinstance(stored, dict) and "$version" in stored and stored.keys() == {"$version", "$state"}:
        return stored["$state"], stored["$version"]
    return stored, 1


class StateFormat(NamedTuple):
    version: int = 1
    migrate: Migration | None = None

    def check(self) -> None:
        if type(self.version) is not int or self.version < 1:
            raise TypeError("the version of a kind is a whole number from 1 on")
        if (self.version > 1) != callable(self.migrate):
            raise TypeError(
                "a kind with a version above 1 needs migrate=function(state, version), and no other kind does"
            )

    def load(self, stored: Any) -> Any:
        state, version = split_version(stored)
        if state is None or version == self.version:
            return state
        if not self.migrate or type(version) is not int or version > self.version:
            raise Error(
                f"the state has version {version}, and this release reads up to version {self.version}; "
                "deploy a newer release, or replace the state with signet actor set"
            )
        migrated = self.migrate(parse_json(dump_json(state)), version)
        if migrated is None:
            raise Error("migrate must return the new state")
        check_stored(migrated, "the result of migrate")
        return parse_json(dump_json(migrated))

    def store(self, state: Any) -> Any:
        return state if state is None or self.version == 1 else {"$version": self.version, "$state": state}
