"""The recorded results of steps, effects and requests, and the earlier turns that bring them."""
from __future__ import annotations

from . import limits
from .errors import Error
from .idempotency import KEY_ID_NOTE, idempotency_key
from .json_text import parse_json
from .protocol import STEP_SENDER, Json, content_size, read_bytes, text_size

SDK_PREFIX = "signet:"


class Entry:
    """One step, effect or request. Invariant: once it has a result, it does not run again, and the result stays."""

    __slots__ = "name", "result", "_request"

    def __init__(self, request: Json, name: str, result: Json | None) -> None:
        self._request, self.name, self.result = request, name, result

    def key(self) -> str:
        return idempotency_key(self._request, self.name)

    def answer(self) -> bytes | None:
        """The result of an effect or a request."""
        return None if self.result is None else read_bytes(self.result, "answer")


class Journal:
    """The entries of the current turn, and those of the steps that it starts.

    An operation opens its entry, and runs only if that has no result. The node stores the results of effects and requests
    with their turn, in `outside`, and the outcome of a step as the cause of a later turn.
    """

    def __init__(self, request: Json) -> None:
        self.begin_turn(request)

    def begin_turn(self, request: Json) -> None:
        self._request = request
        #: For the result of the turn.
        self.outside: list[Json] = list(request.get("outside", ()))
        self._results = {each["name"]: each for each in self.outside} if self.outside else {}
        self._recorded_bytes: int | None = None  # is computed for the first new result
        #: The names of the effects, requests and queries that the turn has opened.
        self.opened: set[str] = set()
        #: The method, URL and body of each request.
        self.requests: list[list[object]] = []
        self._steps: dict[int, Entry] = {}
        if "key_id" in request:
            self.add_notes([{"name": KEY_ID_NOTE, "answer": request["key_id"]}])

    def find(self, name: str) -> Entry:
        return Entry(self._request, name, self._results.get(name))

    def open(self, name: str) -> Entry:
        if name in self.opened:
            raise Error("two outside calls of one name in one turn: the second would get the answer of the first")
        self.opened.add(name)
        return self.find(name)

    def open_request(self, name: str, request: Json) -> Entry:
        entry = self.open(name)
        body = {field: request[field] for field in ("text", "base64") if field in request}
        self.requests.append([request["method"], request["url"], body])
        return entry

    def open_step(self, index: int, name: str, occurrence: int) -> Entry:
        """`index` is its place in the wait, and `occurrence` counts the earlier steps of that name there."""
        entry = self._steps[index] = Entry(self._request, f"{STEP_SENDER}{occurrence}/{name}", None)
        return entry

    def record(self, entry: Entry, result: Json) -> None:
        """Raises Error if the result does not fit together with the earlier ones of the turn."""
        assert entry.result is None and entry.name == result["name"]
        if self._recorded_bytes is None:
            self._recorded_bytes = sum(map(_size_of, self.outside))
        size = self._recorded_bytes + _size_of(result)
        limits.OUTSIDE_BYTES.check(size)
        self._recorded_bytes = size
        entry.result = self._results[entry.name] = result
        self.outside.append(result)

    def record_outcome(self, mail: Json) -> int:
        """Takes the outcome of a step from the cause of a turn, and returns the index of that step."""
        index = int(mail["actor"].removeprefix(STEP_SENDER))
        if not (entry := self._steps.get(index)):
            raise Error("it has received the result of a step that it does not run")
        entry.result = entry.result or mail
        return index

    def add_notes(self, notes: list[Json]) -> None:
        """Records what the SDK itself needs for a replay."""
        assert all(each["name"].startswith(SDK_PREFIX) for each in notes)
        new = {each["name"]: each for each in notes if each["name"] not in self._results}
        self.outside += new.values()
        self._results |= new

    def check_all_opened(self) -> None:
        """A release must not skip what another one has done outside in this turn."""
        for made in self._request.get("outside", ()):
            name = made["name"]
            if name not in self.opened and not name.startswith(SDK_PREFIX):
                raise Error(
                    f'another release has made the outside call "{name}" in this turn, and this one does not ask for it first'
                )


def _size_of(result: Json) -> int:
    return text_size(result["name"]) + content_size(result, "answer")


def read_past_turns(request: Json) -> list[Json]:
    """The request of each earlier turn, with what the node's journal says about it."""
    return list(map(_read_turn, request["journal"])) if "journal" in request else []


def _read_turn(recorded: Json) -> Json:
    turn = parse_json(recorded["request"])
    turn["awaits"] = recorded["awaits"]
    turn["fingerprint"] = recorded.get("fingerprint", "")
    turn["has_state"] = recorded.get("has_state", False)
    turn["lacks_rows"] = recorded.get("lacks_rows", False)
    for known in turn.get("ranges", ()):
        known["rows"] = [row for row in recorded.get("rows", ()) if known["from"] <= row["key"] < known["before"]]
    return turn
