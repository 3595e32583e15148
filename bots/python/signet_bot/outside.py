"""The second layer of a context: effects, HTTP requests and queries, whose results the node records."""
from __future__ import annotations

import collections
import hashlib
from typing import Any, Callable, Iterable, NoReturn

from .checkpoint_socket import checkpoint_socket
from .effect_results import decode_result, encode_result, recorded_size
from .errors import CallFailed, Error, Lacking, Refused, place_of_caller
from .protocol import WAITS_MAX, Json, as_text, read_bytes, write_bytes
from .tables import encode_key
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
READ_ONLY = "a query is read-only: it can only read, and reply or refuse once"


def _request(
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


def _compared_parts(request: Json) -> tuple[str, str, bytes]:
    return request["method"], request["url"], read_bytes(request, "text")


def _read_response(raw: bytes) -> Response:
    head, _, body = raw.partition(b"\n\n")
    status, *lines = head.decode("latin-1").split("\n")
    return Response(int(status), body, dict(line.split(":", 1) for line in lines))


class Outside(Turn):
    def effect(self, name: str, call: Callable[[str], Any]) -> Any:
        """Does something outside of Signet once, and makes its result durable: a JSON value, None or bytes.

        A crash right after the call repeats it, so `call` is given an idempotency key: pass it to the service. If `call`
        raises, the turn fails, even if the handler catches the exception. It may read from the context, but not change it.
        """
        self._claim(name)
        if (answer := self._kept(name)) is not None:
            return decode_result(answer)
        if self.request is not self._now:
            raise Lacking()
        self._need_recorded_calls()
        if not self.request.get("begun"):
            self._ask_node(begin=True)
        return self._record(name, self._run_effect(name, call))

    def _record(self, name: str, result: Any) -> Any:
        """Returns the result as a replay will see it."""
        if self._recorded_bytes is None:
            self._recorded_bytes = sum(map(recorded_size, self._outside))
        try:
            record = encode_result(name, result, self._recorded_bytes)
        except Error as why:
            self._fail_finally(str(why))
        self._outside.append(record)
        self._recorded_bytes += recorded_size(record)
        if self.request.get("checkpoints"):
            # The turn must not continue, even if the handler catches an error from here.
            self._lacking = {"begin": True}
            if not checkpoint_socket.record(self.request["id"], record):
                raise Lacking()
            self._lacking = None
        return decode_result(read_bytes(record, "answer"))

    def _run_effect(self, name: str, call: Callable[[str], Any]) -> Any:
        before, self._is_in_effect = self._summarise_changes(), True
        try:
            return call(self._key(name))
        except Refused:
            self._fail_finally(CONTEXT_IN_EFFECT)
        except BaseException as why:
            self._failed_outside = name, why
            raise
        finally:
            self._is_in_effect = False
            if self._final_error or self._summarise_changes() != before:
                self._fail_finally(CONTEXT_IN_EFFECT)

    def _fail_finally(self, reason: str) -> NoReturn:
        """For a mistake that another attempt would meet again, after repeating the effect."""
        self._final_error = self._final_error or f"{place_of_caller()}: {reason}"
        raise Lacking()

    def http(
        self,
        name: str,
        url: str,
        method: str = "GET",
        headers: Json | None = None,
        body: str | bytes = "",
        timeout_ms: int = 10_000,
    ) -> Response:
        """A request that the node makes, to a host that the operator has granted. The body of the Response is bytes."""
        responses, missing = self._find_responses([(name, _request(url, method, headers, body, timeout_ms))])
        if missing:
            self._ask_node(http=missing[0])
        return responses[0]

    def http_all(self, requests: Iterable[tuple[str, Json | str]]) -> list[Response]:
        """Sends requests concurrently. Each is a pair of a name and either a URL or a dict with the arguments of `http`."""
        responses, missing = self._find_responses(self._read_requests("c.http_all", requests))
        if missing:
            self._ask_node(http=missing)
        return list(responses.values())

    def http_first(self, requests: Iterable[tuple[str, Json | str]]) -> tuple[int, Response]:
        """Like `http_all`, but returns the index and the Response of the request that is answered first."""
        responses, missing = self._find_responses(self._read_requests("c.http_first", requests), one_suffices=True)
        if missing:
            self._ask_node(http=missing, http_first=True)
        if not responses:
            raise Error("c.http_first needs at least one request")
        return next(iter(responses.items()))

    def query(self, kind: str, key: Any, name: str, text: str | bytes = "") -> str | bytes:
        """The reply of a query of an actor of this bot. It does not wait behind a suspended handler. A refusal raises CallFailed."""
        request = {"url": f"{QUERY_URL}{kind}/{encode_key(key, True)}", "method": "POST", **write_bytes(text, "text")}
        self._claim(own := QUERY_URL + str(sum(each.startswith(QUERY_URL) for each in self._asked)))
        if (raw := self._kept(own)) is None:
            self._ask_node(
                http={"name": own, "key": "", "headers": {"name": name, "about": self.user or ""}, **request}
            )
        response = _read_response(raw)
        if response.status != 200:
            raise CallFailed(response.body.decode(errors="replace"))
        return as_text(response.body)

    def _read_requests(self, function: str, requests: Iterable[tuple[str, Json | str]]) -> list[tuple[str, Json]]:
        out = [(name, _request(each) if isinstance(each, str) else _request(**each)) for name, each in requests]
        if len(out) > WAITS_MAX:
            raise Error(f"{function} has more than {WAITS_MAX} requests")
        return out

    def _find_responses(
        self, requests: list[tuple[str, Json]], one_suffices: bool = False
    ) -> tuple[dict[int, Response], list[Json]]:
        """The recorded responses by index, and the requests that the node still has to make."""
        responses, missing = {}, []
        for index, (name, request) in enumerate(requests):
            self._claim(name)
            self._check_against_sent(name, request)
            body = {field: request[field] for field in ("text", "base64") if field in request}
            self._requests.append([request["method"], request["url"], body])
            if (raw := self._kept(name)) is None:
                missing.append({"name": name, **request})
            else:
                responses[index] = _read_response(raw)
        if not missing or (responses and one_suffices):
            return responses, []
        self._need_recorded_calls()
        compare = {"compare": True} if self.request.get("checkpoints") else {}
        return responses, [{**each, **compare, "key": self._key(each["name"])} for each in missing]

    def _check_against_sent(self, name: str, request: Json) -> None:
        """Otherwise the handler would continue with values that the service has never seen."""
        for sent in self.request.get("sent", ()):
            if sent["name"] == name and _compared_parts(sent) != _compared_parts(request):
                self._fail_finally(REQUEST_DIFFERS)

    def _claim(self, name: str) -> None:
        if "query" in self._now:
            raise Error(READ_ONLY)
        if self._lacking or self._final_error:
            raise Lacking()
        if self._is_in_effect:
            self._fail_finally(CONTEXT_IN_EFFECT)
        if name in self._asked:
            raise Error("two outside calls of one name in one turn: the second would get the answer of the first")
        self._asked.add(name)

    def _kept(self, name: str) -> bytes | None:
        return read_bytes(self._results[name], "answer") if name in self._results else None

    def _key(self, name: str) -> str:
        source = bytes.fromhex(self.bot + self.request["user"]) + self._cause() + name.encode()
        return hashlib.blake2b(source, digest_size=16).hexdigest()

    def _cause(self) -> bytes:
        """Identifies the cause of this turn permanently, also when a dead letter is retried."""
        came = self.request
        if "message" in came:
            return bytes.fromhex(came["message"]["link"])
        if "id" in came.get("timer", {}):
            return came["timer"]["id"].encode()
        if "timer" in came:
            name = came["timer"]["name"].encode()
            return came["timer"]["due_ms"].to_bytes(8, "big") + len(name).to_bytes(8, "big") + name
        if "sealed" in came:
            return bytes.fromhex(came["sealed"]["message"]) + b"sealed"
        return came["mail"]["id"].encode() if "id" in came.get("mail", {}) else came["number"].to_bytes(8, "big")

    def _need_recorded_calls(self) -> None:
        """A release must not skip what another one has done outside in this turn."""
        if self._now.get("moved") and self.failure is None:
            for made in self.request.get("outside", ()):
                if made["name"] not in self._asked and not made["name"].startswith("signet:"):
                    raise Error(
                        f'another release has made the outside call "{made["name"]}" in this turn, and this one does not ask for it first'
                    )
