"""Accounts of the gateway, each with a stock client in a thread of its own: Paho for MQTT, and urllib for HTTP.

A sender repeats a message until it is acknowledged, so all of its messages must arrive, in the order of submission.
"""
import base64
import collections
import contextlib
import dataclasses
import http.client
import http.server
import json
import random
import threading
import typing
import urllib.error
import urllib.request

import paho.mqtt.client as paho

from .environment import Environment
from .model import Finding, Message
from .people import Json, Person

IN_FLIGHT_MAX = 20
RETRY_PAUSE_S = 0.05
TEMPORARY_STATUSES = (429, 503, 504, 507)
open_directly = urllib.request.build_opener(urllib.request.ProxyHandler({})).open  # ignores http_proxy


@dataclasses.dataclass
class Account:
    name: str
    permalink: str
    password: str
    mqtt_port: int
    http_port: int
    host: str = "127.0.0.1"


class Client:
    """Calls `work` repeatedly in its thread, until `is_stopped` is set."""

    def __init__(self, env: Environment, account: Account) -> None:
        self.env, self.account = env, account
        self.is_stopped = threading.Event()
        self.thread = threading.Thread(target=env.guarded, args=(self.keep_working,), daemon=True)

    def work(self) -> None:
        raise NotImplementedError

    def note_gateway_restore(self) -> None:
        """The gateway has lost its sessions, its idempotency keys and its read histories."""

    def keep_working(self) -> None:
        while not self.is_stopped.is_set():
            self.work()


class MqttClient(Client):
    """Only its own thread calls Paho, which could otherwise send a new message before those that it has to repeat."""

    def __init__(self, env: Environment, account: Account, **options: typing.Any) -> None:
        super().__init__(env, account)
        self.has_socket = self.is_accepted = False
        self.mqtt = paho.Client(account.name, **options)
        self.mqtt.username_pw_set(account.name, account.password)
        self.mqtt.on_connect = lambda _client, _data, flags, code, *_: self.on_connack(flags["session present"], code)

    def on_connack(self, has_session: bool, code: object) -> None:
        self.is_accepted = code == 0
        if not self.is_accepted:
            self.env.note(f"{self.account.name}: the gateway refuses the connection with {code}")

    def on_connection_lost(self) -> None:
        raise NotImplementedError

    def connect(self) -> None:
        # Paho 1.6 forgets a PUBREC if it needs two attempts to reconnect. It would then repeat the PUBLISH in place of
        # the PUBREL, which MQTT forbids and which a server must treat as a new message.
        for packet in self.mqtt._out_messages.values():
            if packet.state == paho.mqtt_ms_resend_pubrel:
                packet.state = paho.mqtt_ms_wait_for_pubcomp
        with contextlib.suppress(OSError):
            self.has_socket = self.mqtt.connect("127.0.0.1", self.account.mqtt_port) == paho.MQTT_ERR_SUCCESS

    def exchange_packets(self, timeout_s: float) -> None:
        if not self.has_socket:
            self.connect()
        if self.has_socket and self.mqtt.loop(timeout_s) == paho.MQTT_ERR_SUCCESS:
            return
        if self.is_accepted:
            self.on_connection_lost()
        self.has_socket = self.is_accepted = False
        self.is_stopped.wait(RETRY_PAUSE_S)


class HttpClient(Client):
    def request(self, method: str, path: str, body: str | None = None, key: str | None = None) -> Json | None:
        """None means that the request must be repeated."""
        login = base64.b64encode(f"{self.account.name}:{self.account.password}".encode()).decode()
        headers = {"Authorization": f"Basic {login}"}
        if key:
            headers |= {"Idempotency-Key": key, "Content-Type": "text/plain"}
        url = f"http://{self.account.host}:{self.account.http_port}{path}"
        request = urllib.request.Request(url, body.encode() if body else None, headers, method=method)
        try:
            with open_directly(request, timeout=40) as response:
                if response.headers["Idempotent-Replayed"]:
                    self.env.counts["replayed idempotency keys"] += 1
                return json.loads(response.read() or "{}")
        except urllib.error.HTTPError as refusal:
            text = f"{self.account.name}: {method} {path} fails with {refusal.code}"
            with contextlib.suppress(OSError, http.client.HTTPException):
                text += f" {refusal.read().decode()}"
            if refusal.code not in TEMPORARY_STATUSES:
                raise Finding("gateway-refuses", text) from None
            self.env.note(text)
        except (OSError, http.client.HTTPException):
            pass  # the gateway is down; Gateway.check_running finds out whether it should be
        self.is_stopped.wait(RETRY_PAUSE_S)
        return None


class Sender(Client):
    def __init__(self, env: Environment, account: Account, **options: typing.Any) -> None:
        super().__init__(env, account, **options)
        self.backlog: collections.deque[Message] = collections.deque()  # not acknowledged yet, oldest first
        self.changed = threading.Condition()

    def submit(self, reader: Person) -> None:
        with self.changed:
            message = self.env.model.begin("gateway", self.account.name, [reader.name])
            message.is_pipelined = True
            self.backlog.append(message)
            self.changed.notify()

    def oldest(self, count: int) -> list[Message]:
        """Waits briefly if the backlog is empty."""
        with self.changed:
            self.changed.wait_for(lambda: self.backlog, 0.2)
            return list(self.backlog)[:count]

    def note_gateway_restore(self) -> None:
        with self.changed:
            for message in self.backlog:
                message.duplicates_max += 1

    def recipient_of(self, message: Message) -> str:
        return self.env.people[message.readers[0]].permalink

    def acknowledge(self, message: Message) -> None:
        message.acknowledged = self.env.now()
        self.env.counts[f"acknowledged to {self.account.name}"] += 1
        with self.changed:
            self.backlog.remove(message)


class MqttSender(Sender, MqttClient):
    """Uses MQTT 3.1.1, where a refusal ends the connection. With MQTT 5, Paho would report it as an acknowledgement."""

    def __init__(self, env: Environment, account: Account, qos: int) -> None:
        super().__init__(env, account, clean_session=qos < 2)
        self.qos, self.expects_session = qos, False
        self.in_flight: dict[int, Message] = {}
        self.mqtt.on_publish = lambda _client, _data, packet_id: self.acknowledge(self.in_flight.pop(packet_id))

    def on_connack(self, has_session: bool, code: object) -> None:
        super().on_connack(has_session, code)
        if self.is_accepted and self.qos == 2:
            if self.expects_session and not has_session:
                raise Finding("session-lost", f"the gateway has lost the persistent session of {self.account.name}")
            self.expects_session = True

    def note_gateway_restore(self) -> None:
        super().note_gateway_restore()
        self.expects_session = False

    def on_connection_lost(self) -> None:
        for message in self.in_flight.values():
            self.env.counts[f"repeated by {self.account.name}"] += 1
            if self.qos == 1:
                message.duplicates_max += 1

    def work(self) -> None:
        for message in self.oldest(IN_FLIGHT_MAX)[len(self.in_flight) :]:
            if self.is_accepted:
                sent = self.mqtt.publish(f"to/{self.recipient_of(message)}", message.token, self.qos)
                self.in_flight[sent.mid] = message
        self.exchange_packets(0.01)


class HttpSender(Sender, HttpClient):
    def work(self) -> None:
        for message in self.oldest(1):
            if self.request("POST", f"/v1/messages/{self.recipient_of(message)}", message.token, key=message.token):
                self.acknowledge(message)


class MqttReceiver(MqttClient):
    """A PUBACK may be lost with its connection, so a later connection may get the same message id again."""

    def __init__(self, env: Environment, account: Account, reader: Person) -> None:
        super().__init__(env, account, protocol=paho.MQTTv5)
        self.reader = reader
        self.ids_of_connection: set[str] = set()
        self.earlier_ids: set[str] = set()
        self.mqtt.on_message = lambda _client, _data, packet: self.take(packet)

    def on_connack(self, has_session: bool, code: object) -> None:
        super().on_connack(has_session, code)
        self.mqtt.subscribe("from/#", qos=1)

    def on_connection_lost(self) -> None:
        self.earlier_ids |= self.ids_of_connection
        self.ids_of_connection.clear()

    def take(self, packet: paho.MQTTMessage) -> None:
        message_id = dict(packet.properties.UserProperty)["signet-id"]
        if message_id not in self.earlier_ids:
            self.reader.take(packet.payload.decode(), is_copy=False)
        self.ids_of_connection.add(message_id)

    def work(self) -> None:
        self.exchange_packets(0.2)


class HttpReceiver(HttpClient):
    """It polls again only after its acknowledgement has succeeded, so it must never get a message twice."""

    def __init__(self, env: Environment, account: Account, reader: Person) -> None:
        super().__init__(env, account)
        self.reader = reader
        self.unacknowledged: list[str] = []
        self.ids: set[str] = set()
        self.may_repeat: set[str] = set()

    def note_gateway_restore(self) -> None:
        self.may_repeat = set(self.ids)

    def work(self) -> None:
        if self.unacknowledged:
            if self.request("DELETE", f"/v1/inbox/{','.join(self.unacknowledged)}") is not None:
                self.unacknowledged.clear()
            return
        for message in (self.request("GET", "/v1/inbox?wait=5") or {}).get("messages", ()):
            self.unacknowledged.append(message["id"])
            if "unreadable" in message:
                self.env.note(f"{self.account.name}: {message}")
            elif message["id"] not in self.may_repeat:
                self.ids.add(message["id"])
                self.reader.take(message["text"], is_copy=False)


class WebhookReceiver(Client):
    """Its endpoint fails now and then, before or after its work, and discards repeated ids as the manual advises."""

    def __init__(self, env: Environment, account: Account, reader: Person, port: int) -> None:
        super().__init__(env, account)
        self.reader, self.rng = reader, random.Random(account.name)
        self.ids: set[str] = set()
        receiver = self

        class Handler(http.server.BaseHTTPRequestHandler):
            def do_POST(self) -> None:
                body = self.rfile.read(int(self.headers["Content-Length"]))
                self.send_response_only(receiver.take(self.headers["webhook-id"], json.loads(body)))
                self.end_headers()

        self.server = http.server.HTTPServer(("127.0.0.1", port), Handler)
        self.server.timeout = 0.2

    def take(self, message_id: str, message: Json) -> int:
        if self.rng.random() < 0.02:
            return 503
        if message_id not in self.ids and "text" in message:
            self.ids.add(message_id)
            self.env.counts["webhook deliveries"] += 1
            self.env.guarded(self.reader.take, message["text"], False)
        return 500 if self.rng.random() < 0.02 else 204

    def work(self) -> None:
        self.server.handle_request()
