"""A webhook endpoint on loopback, whose test decides how each request is answered."""

import base64
import dataclasses
import email.message
import hmac
import http.server
import json
import queue
import ssl
import threading

from tests.system.gateway.described_http import DESCRIPTION, check_headers, validate
from tests.system.gateway.gateway_fixture import Json


@dataclasses.dataclass
class Delivery:
    path: str
    headers: email.message.Message
    body: bytes
    answers: queue.Queue = dataclasses.field(default_factory=queue.Queue)

    @property
    def message(self) -> Json:
        return json.loads(self.body)

    def answer(self, status: int, **headers: str) -> None:
        self.answers.put((status, headers))

    def is_signed_with(self, secret: str) -> bool:
        """Verifies the signature as Standard Webhooks 1.0 specifies."""
        signed = f"{self.headers['webhook-id']}.{self.headers['webhook-timestamp']}.".encode() + self.body
        proof = hmac.digest(base64.b64decode(secret.removeprefix("whsec_"), validate=True), signed, "sha256")
        return "v1," + base64.b64encode(proof).decode() in self.headers["webhook-signature"].split(" ")


class Handler(http.server.BaseHTTPRequestHandler):
    def do_POST(self) -> None:
        delivery = Delivery(self.path, self.headers, self.rfile.read(int(self.headers.get("Content-Length", 0))))
        self.server.deliveries.put(delivery)
        status, headers = delivery.answers.get()
        self.send_response(status)
        for name, value in {**headers, "Content-Length": "0"}.items():
            self.send_header(name, value)
        self.end_headers()

    do_GET = do_POST  # a client that follows a redirect may change the method

    def log_message(self, *arguments: object) -> None:
        """The tests report what matters."""


class WebhookEndpoint(http.server.ThreadingHTTPServer):
    """A request hangs until the test has answered its Delivery. `tls` is a result of make_certificate."""

    def __init__(self, tls: dict[str, str] | None = None) -> None:
        super().__init__(("127.0.0.1", 0), Handler)
        if tls:
            context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
            context.load_cert_chain(tls["certificate"], tls["key"])
            self.socket = context.wrap_socket(self.socket, server_side=True)
        self.deliveries: queue.Queue[Delivery] = queue.Queue()
        threading.Thread(target=self.serve_forever, args=(0.02,), daemon=True).start()

    def __exit__(self, *exception: object) -> None:
        self.shutdown()
        self.server_close()

    def url(self, path: str = "/hook", host: str = "127.0.0.1", scheme: str = "http") -> str:
        return f"{scheme}://{host}:{self.server_port}{path}"

    def next_delivery(self) -> Delivery:
        """Also validates it against the OpenAPI description."""
        delivery = self.deliveries.get(timeout=30)
        described = DESCRIPTION["webhooks"]["message"]["post"]
        check_headers({each["name"]: each for each in described["parameters"]}, delivery.headers)
        validate(delivery.message, described["requestBody"]["content"][delivery.headers["Content-Type"]]["schema"])
        assert delivery.headers["webhook-id"].removesuffix("-unreadable") == delivery.message["id"]
        return delivery
