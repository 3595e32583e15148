"""Effects, HTTP requests and queries: operations within one turn, whose results the journal records."""
from __future__ import annotations

import collections
from typing import Any, Callable, Iterable

from .checkpoint_socket import checkpoint_socket
from .effect_results import decode_result, encode_result
from .errors import CallFailed, Error, FinalError, Lacking, Refused
from .execution import READ_ONLY, Execution
from .journal import Entry
from .limits import WAITS_MAX
from .protocol import Json, as_text, read_bytes, write_bytes
from .turn import Turn

Response = collections.namedtuple("Response", "status body headers")
QUERY_URL = "signet:query/"
CONTEXT_IN_EFFECT = (
    "an effect cannot use the context except to read inputs, because a replay skips it; return a result instead"
)
REQUEST_DIFFERS = (
    "the request differs from the one that was sent under this name; "
    "take times and random values from the context or from an effect"
)


def _check_may_start(execution: Execution) -> None:
    turn = execution.turn
    if execution.is_query:
        raise Error(READ_ONLY)
    if turn.lacking or turn.final_error:
        raise Lacking()
    if turn.is_in_effect:
        turn.fail_finally(CONTEXT_IN_EFFECT)


def run_effect(execution: Execution, name: str, call: Callable[[str], Any]) -> Any:
    """Returns the result as a replay will see it."""
    _check_may_start(execution)
    turn, entry = execution.turn, execution.journal.open(name)
    if entry.result is None:
        if not turn.is_live:
            raise Lacking()
        execution.check_moved_turn()
        if "check" in turn.request:
            turn.ask_node(begin=True, operations=[{"name": name, "key": entry.key()}])
        if not turn.request.get("begun"):
            turn.ask_node(begin=True)
        _record(execution, entry, _call_effect(turn, entry, call))
    answer = entry.answer()
    assert answer is not None
    return decode_result(answer)


def _call_effect(turn: Turn, entry: Entry, call: Callable[[str], Any]) -> Any:
    before = turn.summarise_changes()
    try:
        return turn.run_effect(entry.name, call, entry.key())
    except (Refused, FinalError):
        turn.fail_finally(CONTEXT_IN_EFFECT)
    finally:
        if turn.final_error or turn.has_changed_since(before):
            turn.fail_finally(CONTEXT_IN_EFFECT)


def _record(execution: Execution, entry: Entry, value: Any) -> None:
    turn = execution.turn
    try:
        result = encode_result(entry.name, value)
        execution.journal.record(entry, result)
    except Error as why:
        turn.fail_finally(str(why))
    if turn.request.get("checkpoints"):
        turn.checkpoint(lambda: checkpoint_socket.record(turn.request["id"], result))


def make_request(
    url: str, method: str = "GET", headers: Json | None = None, body: str | bytes = "", timeout_ms: int = 10_000
) -> Json:
    if not isinstance(url, str):
        raise Error("the URL of a request must be a str; pass method, headers and body as keywords")
    return {
        "url": url,
        "method": method,
        "headers": headers or {},
        "timeout_ms": timeout_ms,
        **write_bytes(body, "text"),
    }


def make_requests(function: str, requests: Iterable[tuple[str, Json | str]]) -> list[tuple[str, Json]]:
    out = [(name, make_request(each) if isinstance(each, str) else make_request(**each)) for name, each in requests]
    if len(out) > WAITS_MAX:
        raise FinalError(f"{function} has more than {WAITS_MAX} requests; send them in several groups")
    return out


def find_responses(
    execution: Execution, requests: list[tuple[str, Json]], one_suffices: bool = False
) -> tuple[dict[int, Response], list[Json]]:
    """The recorded responses by index, and the requests that the node still has to make."""
    responses: dict[int, Response] = {}
    missing: list[Json] = []
    for index, (name, request) in enumerate(requests):
        _check_may_start(execution)
        entry = execution.journal.open_request(name, request)
        _check_against_sent(execution.turn, name, request)
        if (raw := entry.answer()) is None:
            missing.append({"name": name, **request, "key": entry.key()})
        else:
            responses[index] = _read_response(raw)
    if not missing or (responses and one_suffices):
        return responses, []
    execution.check_moved_turn()
    if execution.turn.request.get("checkpoints"):
        missing = [{**each, "compare": True} for each in missing]
    return responses, missing


def _check_against_sent(turn: Turn, name: str, request: Json) -> None:
    """Otherwise the handler would continue with values that the service has never seen."""
    for sent in turn.request.get("sent", ()):
        if sent["name"] == name and _compared_parts(sent) != _compared_parts(request):
            turn.fail_finally(REQUEST_DIFFERS)


def _compared_parts(request: Json) -> tuple[str, str, bytes]:
    return request["method"], request["url"], read_bytes(request, "text")


def _read_response(raw: bytes) -> Response:
    head, _, body = raw.partition(b"\n\n")
    status, *lines = head.decode("latin-1").split("\n")
    return Response(int(status), body, dict(line.split(":", 1) for line in lines))


def ask_query(execution: Execution, actor: str, name: str, text: str | bytes) -> str | bytes:
    request = {"url": QUERY_URL + actor, "method": "POST", **write_bytes(text, "text")}
    _check_may_start(execution)
    earlier_queries = sum(each.startswith(QUERY_URL) for each in execution.journal.opened)
    entry = execution.journal.open(f"{QUERY_URL}{earlier_queries}")
    if (raw := entry.answer()) is None:
        headers = {"name": name, "about": execution.cause.user or ""}
        execution.turn.ask_node(http={"name": entry.name, "key": "", "headers": headers, **request})
    response = _read_response(raw)
    if response.status != 200:
        raise CallFailed(response.body.decode(errors="replace"))
    return as_text(response.body)
