"""An HTTP client for the gateway that validates every response against the OpenAPI description."""

import base64
import dataclasses
import email.message
import http.client
import json
import pathlib
import re
import socket
import ssl
import urllib.parse
from collections.abc import Iterable

import jsonschema
from tests.system.gateway.gateway_fixture import Account, Gateway, Json
from tests.system.support.processes import wait_for

DESCRIPTION_FILE = pathlib.Path(__file__).resolve().parents[3] / "gateway/http/openapi.json"
DESCRIPTION = json.loads(DESCRIPTION_FILE.read_text())
# Clients must accept fields that later releases add, but this release must describe all that it sends.
CLOSED_SCHEMAS = {
    name: {**schema, "additionalProperties": False} for name, schema in DESCRIPTION["components"]["schemas"].items()
}
STATUSES_UNDER_DEFAULT = {431, 500}


def validate(value: object, schema: Json) -> None:
    jsonschema.Draft202012Validator({**schema, "components": {"schemas": CLOSED_SCHEMAS}}).validate(value)


def resolve(node: Json) -> Json:
    if "$ref" not in node:
        return node
    _, section, kind, name = node["$ref"].split("/")
    return DESCRIPTION[section][kind][name]


def find_operation(method: str, path: str) -> Json | None:
    for template, item in DESCRIPTION["paths"].items():
        if re.fullmatch(re.sub(r"{\w+}", "[^/]+", template), path.partition("?")[0]):
            return item.get(method.lower())
    return None


def check_headers(described: dict[str, Json], headers: email.message.Message) -> None:
    for name, header in described.items():
        if name in headers:
            validate(headers[name], resolve(header)["schema"])
        else:
            assert not resolve(header).get("required"), f"{name} is missing from\n{headers}"


@dataclasses.dataclass
class Response:
    status: int
    headers: email.message.Message
    body: bytes

    @property
    def json(self) -> Json:
        return json.loads(self.body)


def check_response(method: str, path: str, response: Response) -> None:
    operation = find_operation(method, path)
    if operation is None:
        assert response.status in (400, 404, 405), f"{method} {path} is not described, but returns {response.status}"
        described = DESCRIPTION["components"]["responses"]["OtherError"]
    elif str(response.status) in operation["responses"]:
        described = resolve(operation["responses"][str(response.status)])
    else:
        assert response.status in STATUSES_UNDER_DEFAULT or method == "HEAD", f"{method} {path}: {response}"
        described = resolve(operation["responses"]["default"])
    check_headers(described.get("headers", {}), response.headers)
    content, media_type = described.get("content", {}), response.headers.get_content_type()
    if not content:
        assert response.body == b"", response
    elif "*/*" not in content:
        assert media_type in content, response
        validate(
            response.json if media_type.endswith("json") else response.body.decode(), content[media_type]["schema"]
        )
    if media_type == "application/problem+json" and method != "HEAD":
        assert response.json["status"] == response.status and response.json["detail"], response


def payload_of(message: Json) -> bytes:
    return message["text"].encode() if "text" in message else base64.b64decode(message["base64"], validate=True)


def texts(messages: list[Json]) -> list[str]:
    return [each["text"] for each in messages]


class Client:
    """Each request has its own connection, so threads can share a client. `operations` are those that it has called."""

    def __init__(self, gateway: Gateway, account: Account | None = None, tls: bool = False) -> None:
        self.gateway, self.account, self.tls = gateway, account, tls
        self.operations: set[str] = set()
        self.login: dict[str, str] = {}
        if account:
            secret = base64.b64encode(f"{account.name}:{account.password}".encode()).decode()
            self.login = {"Authorization": f"Basic {secret}"}

    def connect(self) -> http.client.HTTPConnection:
        if not self.tls:
            return http.client.HTTPConnection("127.0.0.1", self.gateway.ports["http"], timeout=60)
        trust = ssl.create_default_context(cafile=self.gateway.certificate)
        return http.client.HTTPSConnection("127.0.0.1", self.gateway.ports["https"], timeout=60, context=trust)

    def read(self, method: str, path: str, answer: http.client.HTTPResponse, status: int | None) -> Response:
        response = Response(answer.status, answer.headers, answer.read())
        check_response(method, path, response)
        assert status in (None, response.status), f"{method} {path}: expected {status}, got {response}"
        if operation := find_operation(method, path):
            self.operations.add(operation["operationId"])
        return response

    def request(
        self,
        method: str,
        path: str,
        body: bytes | Iterable[bytes] | None = None,
        headers: dict[str, str] | None = None,
        status: int | None = 200,
    ) -> Response:
        """An iterable body is sent chunked. With `status=None`, any described status is accepted."""
        connection = self.connect()
        try:
            connection.request(method, path, body, {**self.login, **(headers or {})})
            return self.read(method, path, connection.getresponse(), status)
        finally:
            connection.close()

    def head_of(self, method: str, path: str, *headers: str) -> bytes:
        login = [f"{name}: {value}" for name, value in self.login.items()]
        return "\r\n".join([f"{method} {path} HTTP/1.1", "Host: gateway", *login, *headers, "", ""]).encode()

    def open_socket(self) -> socket.socket:
        return socket.create_connection(("127.0.0.1", self.gateway.ports["http"]), 60)

    def raw(self, method: str, path: str, *headers: str, body: bytes = b"", status: int) -> Response:
        """For requests that http.client does not send."""
        with self.open_socket() as connection:
            connection.sendall(self.head_of(method, path, *headers) + body)
            with http.client.HTTPResponse(connection, method=method) as answer:
                answer.begin()
                return self.read(method, path, answer, status)

    def post(
        self,
        to: str,
        body: bytes | Iterable[bytes],
        key: str | None = None,
        content_type: str | None = None,
        status: int | None = 200,
        **query: object,
    ) -> Response:
        headers = {"Idempotency-Key": key, "Content-Type": content_type}
        path = f"/v1/messages/{urllib.parse.quote(to, safe='')}"
        if query:
            path += "?" + urllib.parse.urlencode(query, quote_via=urllib.parse.quote)
        return self.request("POST", path, body, {name: text for name, text in headers.items() if text}, status)

    def inbox(self, **query: object) -> list[Json]:
        return self.request("GET", "/v1/inbox" + ("?" + urllib.parse.urlencode(query) if query else "")).json[
            "messages"
        ]

    def wait_for_inbox(self, count: int) -> list[Json]:
        """A response may have fewer messages than exist."""
        return wait_for(f"{count} messages", lambda: found if len(found := self.inbox(wait=30)) >= count else None)

    def acknowledge(self, *messages: Json) -> None:
        self.request("DELETE", "/v1/inbox/" + ",".join(each["id"] for each in messages), status=204)

    def drain(self) -> list[Json]:
        """Reads and acknowledges messages until the inbox is empty."""
        found = []
        while messages := self.inbox(limit=200):
            self.acknowledge(*messages)
            found += messages
        return found


class EventStream:
    """The inbox as server-sent events, parsed by the rules of the HTML standard."""

    def __init__(self, client: Client, headers: dict[str, str] | None = None) -> None:
        self.connection = client.connect()
        self.connection.request(
            "GET", "/v1/inbox", None, {**client.login, "Accept": "text/event-stream", **(headers or {})}
        )
        self.answer = self.connection.getresponse()
        check_response("GET", "/v1/inbox", Response(self.answer.status, self.answer.headers, b""))
        assert self.answer.headers.get_content_type() == "text/event-stream"

    def __enter__(self) -> "EventStream":
        return self

    def __exit__(self, *exception: object) -> None:
        self.answer.close()
        self.connection.close()

    def next_message(self) -> Json:
        fields: dict[str, str] = {}
        while True:
            line = self.answer.readline().decode()
            assert line.endswith("\n"), "the stream has ended"
            assert "\r" not in line, "a carriage return also ends a line"
            if line == "\n" and "data" in fields:
                break
            name, _, value = line[:-1].partition(":")
            if name not in ("", "retry"):
                assert name in ("id", "data") and name not in fields, line
                fields[name] = value.removeprefix(" ")
        message = json.loads(fields["data"])
        validate(message, CLOSED_SCHEMAS["Message"])
        assert fields["id"] == message["id"]
        return message

    def take(self, count: int) -> list[Json]:
        return [self.next_message() for _ in range(count)]
