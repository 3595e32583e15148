"""Serves the requests of a process that runs steps.

Handing a step to another thread costs more than a short step and its turn together. So the thread that reads the requests
runs a step itself if the recent steps from the same line were quick. If it then does not return, the main thread lets another
thread read.

The result of a step is written at once. That of its turn may wait for the result of the next quick step, because the node
loses nothing with it: it repeats a turn that does not arrive.
"""
from __future__ import annotations

import functools
import threading
import time
from typing import Callable, Iterator

from .failures import describe
from .lines import ResultWriter
from .protocol import Json
from .runner import Runner
from .steps import Attempt
from .threads import GrowingPool

QUICK_FUNCTION_S = 0.0002
#: A step and its turn delay the other requests by at most twice this time.
WATCH_INTERVAL_S = 0.005
# Both are counted in quick runs.
CREDIT_MAX, DEBT_MAX = 50, 200


class QuickPlaces:
    """The lines whose steps the reading thread runs. Each quick run earns QUICK_FUNCTION_S, with which slow ones are paid.

    On a busy machine, any step can look slow, so a line keeps some credit for that.
    Any thread may use it. A lost update only changes where a step runs.
    """

    def __init__(self) -> None:
        self._balances: dict[str, int] = {}

    def __contains__(self, place: str) -> bool:
        return self._balances.get(place, -1) >= 0

    def note_run(self, place: str, duration_s: float) -> None:
        if duration_s >= QUICK_FUNCTION_S:
            self._charge(place, duration_s, DEBT_MAX)
        elif (balance := self._balances.get(place, -1)) < CREDIT_MAX:
            self._balances[place] = balance + 1

    def note_stuck_run(self, place: str) -> None:
        """The next steps of the line may hang too, so it loses all its credit."""
        self._balances[place] = min(self._balances.get(place, -1), -CREDIT_MAX)

    def note_slow_turn(self, place: str) -> None:
        """The usual reason is that the thread had to wait for a CPU core, which more threads would make worse."""
        self._charge(place, WATCH_INTERVAL_S, 1)

    def _charge(self, place: str, duration_s: float, debt_max: int) -> None:
        balance = self._balances.get(place, -1)
        self._balances[place] = min(balance, max(balance - int(duration_s / QUICK_FUNCTION_S), -debt_max))


class StepServer:
    """Invariant: one thread reads, so steps are prepared in order. Each may rely on the replay for the one before."""

    def __init__(
        self,
        runner: Runner,
        requests: Iterator[Json],
        start_turn: Callable[[Json], None],
        writer: ResultWriter,
    ) -> None:
        self._runner, self._requests, self._start_turn, self._writer = runner, requests, start_turn, writer
        self._threads = GrowingPool()
        self._running: dict[int, Attempt] = {}
        self._quick_places = QuickPlaces()
        # The step that the reading thread runs. Whoever removes it decides which thread reads next.
        self._inline: dict[int, Attempt] = {}
        self._inline_count = 0
        self._should_watch = threading.Event()
        self._has_input_ended = False

    def serve(self) -> None:
        """Returns at the end of the input."""
        self._threads.submit(self._read)
        while not self._has_input_ended:
            self._should_watch.wait()
            count, ids = self._inline_count, list(self._inline)
            time.sleep(WATCH_INTERVAL_S)
            if ids and (stuck := self._inline.pop(ids[0], None)):
                if ids[0] in self._running:
                    self._quick_places.note_stuck_run(stuck.step.place)
                else:
                    self._quick_places.note_slow_turn(stuck.step.place)
                self._threads.submit(self._read, may_wait=True)
                del stuck
            elif count == self._inline_count:
                self._should_watch.clear()
                if self._inline:  # it began before the event was cleared
                    self._should_watch.set()

    def _read(self) -> None:
        """Returns at the end of the input, or when another thread has taken over."""
        for request in self._requests:
            if "journal" in request or "step" not in request:  # nothing limits the time of a replay or a turn
                self._writer.flush()
            if "stop" in request:
                self._stop(request["id"])
            elif "step" not in request:
                self._start_turn(request)
            elif not self._start_step(request):
                return
        self._has_input_ended = True
        self._should_watch.set()

    def _stop(self, id: int) -> None:
        if attempt := self._running.get(id):
            attempt.stop()

    def _start_step(self, request: Json) -> bool:
        """False: another thread reads now."""
        id, read_at = request["id"], time.monotonic()
        attempt = self._runner.prepare_step(request)
        if isinstance(attempt, dict):
            self._writer.write({"id": id, **attempt})
            return True
        self._running[id] = attempt
        if attempt.step.place not in self._quick_places:
            try:
                self._threads.submit(functools.partial(self._run_in_pool, id, attempt, read_at))
            except RuntimeError as why:
                del self._running[id]
                self._writer.write({"id": id, **describe(why)})
            return True
        assert not self._inline
        self._inline[id] = attempt
        self._inline_count += 1
        if not self._should_watch.is_set():
            self._should_watch.set()
        self._run(id, attempt, read_at)
        if self._inline.pop(id, None):
            return True
        self._writer.flush()
        return False

    def _run_in_pool(self, id: int, attempt: Attempt, read_at: float) -> None:
        self._run(id, attempt, read_at)
        self._writer.flush()

    def _run(self, id: int, attempt: Attempt, read_at: float) -> None:
        began_at = time.monotonic()
        try:
            result = attempt.run(lambda text: self._writer.write({"id": id, "progress": text}))
        except Exception as why:  # such as a MemoryError while the result is encoded
            result = describe(why)
        ended_at = time.monotonic()
        del self._running[id]
        self._quick_places.note_run(attempt.step.place, ended_at - began_at)
        result["id"] = id
        if "then" in attempt.request and "mail" in result and (slot := self._runner.claim(attempt)):
            result["continued_ms"] = int((ended_at - read_at) * 1000)
            self._writer.write(result)
            self._writer.defer(self._runner.continue_turn(attempt, slot, result))
            if time.monotonic() - ended_at > WATCH_INTERVAL_S:
                self._quick_places.note_slow_turn(attempt.step.place)
        else:
            self._writer.write(result)
