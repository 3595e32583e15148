"""Gives a request its journal. A long journal is not replayed in every turn, because that would take quadratic time."""
from __future__ import annotations

import itertools
import json
from typing import Callable, NamedTuple

from .records import Json

# Shorter journals are always replayed, so that a test notices a handler that is not deterministic.
CACHED_JOURNAL_MIN = 32
_keys = itertools.count(1)  # several environments may share a bot


class Journal(NamedTuple):
    """The first `length` of the steps. Turns share that list, which only grows."""

    steps: list[Json]
    length: int
    is_resumable: bool


class HandlerCache:
    def __init__(self) -> None:
        self._known: dict[tuple[int, bool], tuple[int, int, Json, Journal]] = {}

    def run(self, turn: Callable[[Json], Json], request: Json) -> Json:
        """The request and the result pass through JSON, as they do on a node."""

        def run_with(**fields: object) -> Json:
            return json.loads(json.dumps(turn(json.loads(json.dumps({**request, **fields})))))

        if not (journal := request.get("journal")):
            return run_with()
        steps, length, is_resumable = journal
        if not is_resumable or length < CACHED_JOURNAL_MIN or "given_up" in request:
            return run_with(journal=steps[:length])
        is_step = "step" in request
        key, seen, config, _ = self._known.get((id(steps), is_step)) or (next(_keys), 0, {}, journal)
        # The entry holds the list, so that its id is not reused.
        self._known[id(steps), is_step] = key, length + (not is_step), request["config"], journal
        if config == request["config"] and (is_step or seen == length):
            result = run_with(journal=steps[seen:length], cache={"key": key, "from": seen, "drop": []})
            if not result.get("needs_journal"):
                return result
        return run_with(journal=steps[:length], cache={"key": key, "from": 0, "drop": []})
