"""The gateway's HTTP interface. The client validates every response against the OpenAPI description."""

import concurrent.futures
import contextlib
import dataclasses
import http.client
import json
import os
import random
import re
import resource
import socket
import subprocess
import time
import unittest
import urllib.parse

import jsonschema
from tests.system.gateway.described_http import DESCRIPTION, Client, EventStream, payload_of, texts
from tests.system.gateway.gateway_fixture import GatewayTest, Json, body_of
from tests.system.gateway.webhook_endpoint import WebhookEndpoint
from tests.system.support.node import SOURCE, make_certificate
from tests.system.support.processes import wait_for

PAYLOAD_BYTES_MAX = 192_000
FILE_BYTES_MAX = 1 << 20
LARGE = random.Random(1).randbytes(700_001)
HOSTILE = 'a"\\\r\nX-Injected: 1\r\n\r\ndata: forged\n\nid: forged\r\x1b[2J\u2028<script>'


class HttpTest(GatewayTest):
    listeners = ("http",)

    def client(self, *options: object, allow: str = "*") -> Client:
        return Client(self.gateway, self.add_account(*options, allow=allow))

    def fill_inbox(self, client: Client, *contents: str) -> None:
        self.gateway.send(client.account.name, "--lines", input="".join(f"{each}\n" for each in contents))

    def send_to_self(self, client: Client, body: bytes, **options: object) -> Json:
        """Returns the message as the account receives it, and acknowledges it."""
        receipt = client.post(client.account.name, body, **options).json
        (message,) = client.drain()
        self.assertEqual(message["id"], receipt["id"])
        return message


class Sending(HttpTest):
    listeners = ("http", "https")
    node_settings = {"storage.file_bytes_max": FILE_BYTES_MAX}

    def curl(self, client: Client, path: str, *words: object) -> subprocess.CompletedProcess:
        login = f"{client.account.name}:{client.account.password}"
        command = ["curl", "-q", "-sv", "--noproxy", "*", "--expect100-timeout", 600, "-u", login, *words]
        return subprocess.run(
            [*map(str, command), self.gateway.url(path)], capture_output=True, text=True, check=True, timeout=60
        )

    def test_bodies_and_content_types_arrive_unchanged(self) -> None:
        client = self.client(allow="bob")
        sent = [
            ("21 °C\r\n".encode(), "text/plain; charset=utf-8", "text"),
            (b"a=1&b=%20+", "application/x-www-form-urlencoded", "text"),
            (b'{ "t" : 1.50 }', "Application/JSON", "text"),
            (bytes(range(256)), "application/octet-stream", "data"),
            (b"", None, "text"),
            (LARGE[:PAYLOAD_BYTES_MAX], "image/png", "data"),
        ]
        receipts = [client.post("bob", body, content_type=content_type, ttl=777).json for body, content_type, _ in sent]
        received = self.gateway.inbox(count=len(sent))
        self.assertEqual([(body_of(each), each.get("content_type") or None, each["type"]) for each in received], sent)
        self.assertEqual(receipts, [{"id": each["link"], "recipient": self.bob, "private": True} for each in received])
        self.assertEqual({each["author"] for each in received}, {client.account.permalink})
        self.assertEqual({each["expires_ms"] - each["time_ms"] for each in received}, {777_000})

    def test_the_query_sets_the_type_and_the_answered_message(self) -> None:
        client = self.client()
        first = self.send_to_self(client, b"\xff\x00")
        self.assertEqual((first["type"], payload_of(first), first["from"]), ("data", b"\xff\x00", client.account.name))
        second = self.send_to_self(client, b"21", type="sensors/°C & more", reply_to=first["id"])
        self.assertEqual((second["type"], second["reply_to"]), ("sensors/°C & more", first["id"]))

    def test_chunked_bodies(self) -> None:
        client = self.client()
        self.assertEqual(self.send_to_self(client, iter([b"one ", b"two ", b"three"]))["text"], "one two three")
        chunks = (LARGE[at : at + 9_999] for at in range(0, len(LARGE), 9_999))
        file = self.send_to_self(client, chunks)["file"]
        self.assertEqual(client.request("GET", file["path"]).body, LARGE)

    def test_curl_is_told_to_continue_only_if_the_request_is_acceptable(self) -> None:
        client = self.client(allow="bob")
        upload = ("-H", "Expect: 100-continue", "-d", "hello")
        accepted = self.curl(client, "/v1/messages/bob", *upload)
        self.assertEqual(re.findall(r"< HTTP/1.1 (\d+)", accepted.stderr), ["100", "200"])
        refused = self.curl(client, f"/v1/messages/{client.account.name}", *upload)
        self.assertEqual(re.findall(r"< HTTP/1.1 (\d+)", refused.stderr), ["403"])
        self.assertEqual(
            [(each["link"], each["text"]) for each in self.gateway.inbox()],
            [(json.loads(accepted.stdout)["id"], "hello")],
        )

    def test_a_large_body_is_a_private_file(self) -> None:
        client = self.client(allow="bob")
        self.assertTrue(client.post("bob", LARGE, name="scan.bin").json["private"])
        saved = self.node.directory / "saved"
        saved.mkdir()
        self.gateway.inbox(count=1, options=("--save", saved))
        self.assertEqual([each.read_bytes() for each in saved.glob("*scan.bin")], [LARGE])
        stored = [each.read_bytes() for each in self.node.data.glob("files/*") if each.is_file()]
        self.assertTrue(any(len(each) >= len(LARGE) for each in stored))
        self.assertFalse(any(LARGE[:64] in each for each in stored))
        wait_for("an empty spool", lambda: not os.listdir(self.node.home / "gateway/spool"))

    def test_one_byte_above_the_payload_limit_makes_a_file(self) -> None:
        client, body = self.client(), LARGE[: PAYLOAD_BYTES_MAX + 1]
        message = self.send_to_self(client, body, content_type="image/png")
        download = client.request("GET", message["file"]["path"])
        self.assertEqual((message["file"]["size"], download.body), (len(body), body))
        self.assertEqual((message["content_type"], download.headers["Content-Type"]), ("image/png", "image/png"))

    def test_downloads_with_ranges_and_conditions(self) -> None:
        client, size = self.client(), len(LARGE)
        (self.node.directory / "scan.bin").write_bytes(LARGE)
        self.gateway.send(client.account.name, "--file", "scan.bin", "caption")
        (message,) = client.drain()
        path = message["file"]["path"]
        self.assertEqual((message["text"], message["private"]), ("caption", True))
        self.assertEqual(message["file"], {"name": "scan.bin", "size": size, "path": path})
        head = client.request("HEAD", path).headers
        self.assertEqual(int(head["Content-Length"]), size)
        for wanted, first, last in (
            ("0-0", 0, 0),
            ("65000-600000", 65_000, 600_000),
            ("699990-", 699_990, size - 1),
            ("-5", size - 5, size - 1),
            ("700000-900000", size - 1, size - 1),
        ):
            with self.subTest(wanted):
                part = client.request("GET", path, None, {"Range": f"bytes={wanted}", "If-Range": head["ETag"]}, 206)
                self.assertEqual(part.headers["Content-Range"], f"bytes {first}-{last}/{size}")
                self.assertEqual(part.body, LARGE[first : last + 1])
        self.assertEqual(client.request("GET", path, None, {"Range": "bytes=0-0", "If-Range": '"other"'}).body, LARGE)
        client.request("GET", path, None, {"Range": f"bytes={size}-"}, 416)
        client.request("GET", path, None, {"If-None-Match": head["ETag"]}, 304)
        client.request("GET", path, None, {"If-Match": '"other"'}, 412)
        self.client().request("GET", path, status=404)
        client.request("HEAD", path[:-4], status=404)
        self.gateway.talk("erase", "--as", client.account.name, "--inbox", "--home", self.node.home / "gateway")
        wait_for("the erasure", lambda: client.request("GET", path, status=None).status == 404)

    def test_oversized_input_is_refused_before_it_is_sent(self) -> None:
        client = self.client()
        declared = client.raw("POST", "/v1/messages/bob", f"Content-Length: {FILE_BYTES_MAX + 1}", status=413)
        self.assertIn(str(FILE_BYTES_MAX), declared.json["detail"])
        endless = b"7fffffff\r\n" + bytes(FILE_BYTES_MAX + 1)
        chunked = client.raw("POST", "/v1/messages/bob", "Transfer-Encoding: chunked", body=endless, status=413)
        self.assertEqual(chunked.json, declared.json)
        head = client.raw("GET", "/v1/inbox", "X-Padding: " + "x" * 17_000, status=431)
        self.assertIn("16,384", head.json["detail"])
        client.raw("GET", "/v1/inbox", *["X:" + "x" * 12] * 5_000, status=431)
        too_many = client.request("DELETE", "/v1/inbox/" + ",".join(["ab" * 32] * 201), status=400)
        self.assertIn("200", too_many.json["detail"])
        self.assertIn("255", client.post("bob", b"x", key="k" * 256, status=400).json["detail"])
        self.assertIn("128", client.post("bob", b"x", type="t" * 129, status=400).json["detail"])

    def test_an_interrupted_body_is_not_sent(self) -> None:
        client = self.client()
        path = f"/v1/messages/{client.account.name}"
        for header, part in (
            ("Content-Length: 100", b"half"),
            ("Content-Length: 700001", LARGE[:300_000]),
            ("Transfer-Encoding: chunked", b"4\r\nhalf\r\n"),
        ):
            with client.open_socket() as connection:
                connection.sendall(client.head_of("POST", path, header) + part)
        client.raw("POST", path, "Transfer-Encoding: chunked", body=b"4\r\nhalf\r\nzz\r\n", status=400)
        self.assertEqual(self.send_to_self(client, b"whole")["text"], "whole")

    def test_pipelined_requests_keep_their_order(self) -> None:
        client = self.client()
        path = f"/v1/messages/{client.account.name}"
        with client.open_socket() as connection:
            connection.sendall(
                b"".join(client.head_of("POST", path, "Content-Length: 1") + b"%d" % number for number in range(5))
                + client.head_of("GET", "/healthz", "Connection: close")
            )
            with connection.makefile("rb") as stream:
                answers = stream.read()
        received = client.drain()
        self.assertEqual(texts(received), list("01234"))
        self.assertEqual(re.findall(rb'"id":"(\w+)"', answers), [each["id"].encode() for each in received])

    def test_https(self) -> None:
        client = Client(self.gateway, self.add_account(allow="*"), tls=True)
        with EventStream(client) as stream:
            client.post(client.account.name, LARGE)
            self.assertEqual(client.request("GET", stream.next_message()["file"]["path"]).body, LARGE)
        plain = http.client.HTTPConnection("127.0.0.1", self.gateway.ports["https"], timeout=60)
        self.addCleanup(plain.close)
        plain.request("GET", "/healthz")
        self.assertRaises((ConnectionError, http.client.HTTPException), plain.getresponse)


class IdempotencyKeys(HttpTest):
    def test_a_repeat_gets_the_first_result_also_after_sigkill(self) -> None:
        client, other = self.client(), self.client()
        first = client.post("bob", b"once", key="7")
        self.assertNotIn("Idempotent-Replayed", first.headers)
        for _ in ("before SIGKILL", "after SIGKILL"):
            for key in ("7", '"7"'):
                repeat = client.post("bob", b"once", key=key)
                self.assertEqual((repeat.json, repeat.headers["Idempotent-Replayed"]), (first.json, "true"))
            self.assertEqual(client.post("bob", b"other", key="7", status=422).json["code"], "already_exists")
            client.post(other.account.name, b"once", key="7", status=422)
            client.post("bob", b"once", key="7", type="other", status=422)
            client.post("bob", b"once", key="7", content_type="text/csv", status=422)
            self.gateway.restart()
        other.post("bob", b"from another account", key="7")
        self.assertEqual(self.gateway.bodies(), [b"once", b"from another account"])

    def test_concurrent_repeats_send_one_message(self) -> None:
        client = self.client()
        for body in (b"small", LARGE):
            with concurrent.futures.ThreadPoolExecutor(6) as pool:
                posts = [pool.submit(client.post, client.account.name, body, key=str(len(body))) for _ in range(6)]
            (message,) = client.drain()
            self.assertEqual({each.result().json["id"] for each in posts}, {message["id"]})
            self.assertEqual(sum("Idempotent-Replayed" not in each.result().headers for each in posts), 1)

    def test_a_file_is_sent_once(self) -> None:
        client = self.client()
        message = self.send_to_self(client, LARGE, key="scan")
        self.gateway.restart()
        self.assertEqual(client.post(client.account.name, iter([LARGE]), key="scan").json["id"], message["id"])
        client.post(client.account.name, LARGE[:-1] + b"?", key="scan", status=422)
        self.assertEqual(client.inbox(), [])

    def test_the_key_of_a_refused_request_can_be_used_again(self) -> None:
        client = self.client()
        self.node.signet("id", "new", "carol")
        self.assertEqual(client.post("carol", b"early", key="k", status=404).json["code"], "unknown_identity")
        self.gateway.talk("id", "publish", "carol")
        self.assertNotIn("Idempotent-Replayed", client.post("carol", b"later", key="k").headers)
        self.assertEqual(self.gateway.bodies("carol"), [b"later"])


class Receiving(HttpTest):
    def test_messages_stay_until_they_are_acknowledged_in_any_order(self) -> None:
        client = self.client()
        self.assertEqual(client.inbox(), [])
        self.fill_inbox(client, *"abc")
        self.assertEqual(texts(client.inbox()), list("abc"))
        self.fill_inbox(client, *"de")
        a, b, c, d, e = client.inbox()
        self.assertEqual(texts([a, b, c, d, e]), list("abcde"))
        self.assertEqual((a["from"], a["author"], a["private"]), ("bob", self.bob, True))
        self.assertEqual(client.inbox(limit=2), [a, b])
        client.acknowledge(d, b)
        self.assertEqual(client.wait_for_inbox(3), [a, c, e])
        self.gateway.restart()
        client.acknowledge(e)  # this process has not read it
        self.gateway.restart()
        self.assertEqual(client.wait_for_inbox(2), [a, c])
        client.acknowledge(c, b, {"id": "ab" * 32}, a)
        self.gateway.restart()
        self.assertEqual(client.inbox(), [])

    def test_a_long_inbox_is_read_in_order(self) -> None:
        client, sent = self.client(), [str(number) for number in range(700)]
        self.fill_inbox(client, *sent)
        self.assertEqual(texts(client.drain()), sent)

    def test_a_long_poll_returns_a_message_that_arrives_later(self) -> None:
        client = self.client()
        self.assertEqual(client.inbox(wait=0), [])
        connection = client.connect()
        self.addCleanup(connection.close)
        connection.request("GET", "/v1/inbox?wait=300", headers=client.login)
        self.fill_inbox(client, "late")
        messages = client.read("GET", "/v1/inbox", connection.getresponse(), 200).json["messages"]
        self.assertEqual(texts(messages), ["late"])

    def test_every_event_stream_starts_with_the_unacknowledged_messages(self) -> None:
        client = self.client()
        self.fill_inbox(client, "a", "b")
        with EventStream(client) as stream:
            a, b = stream.take(2)
            client.post(client.account.name, b"\xff")
            c = stream.next_message()
        self.assertEqual([payload_of(each) for each in (a, b, c)], [b"a", b"b", b"\xff"])
        client.acknowledge(b)
        with EventStream(client, {"Last-Event-ID": c["id"]}) as stream:
            self.assertEqual(stream.take(2), [a, c])

    def test_a_new_password_ends_an_event_stream(self) -> None:
        client = self.client()
        with EventStream(client) as stream:
            self.gateway.command("gateway", "password", client.account.name)
            client.request("GET", "/v1/inbox", status=401)
            self.fill_inbox(client, "for the new password")
            self.assertRaisesRegex(AssertionError, "the stream has ended", stream.next_message)


class Replies(HttpTest):
    echo = True

    def test_the_reply_is_returned_acknowledged_and_kept_with_the_key(self) -> None:
        client = self.client(allow="echo")
        self.fill_inbox(client, "unrelated")
        first = client.post("echo", b"hello", key="call", wait="").json
        self.assertEqual((first["reply"]["text"], first["reply"]["reply_to"]), ("hello", first["id"]))
        wait_for("the acknowledgement of the reply", lambda: texts(client.inbox()) == ["unrelated"])
        self.gateway.restart()
        self.assertEqual(client.post("echo", b"hello", key="call", wait=30).json, first)

    def test_concurrent_calls_get_their_own_replies(self) -> None:
        client, sent = self.client(allow="echo"), [f"call {number}" for number in range(24)]
        with concurrent.futures.ThreadPoolExecutor(8) as pool:
            replies = list(pool.map(lambda text: client.post("echo", text.encode(), wait=30).json["reply"], sent))
        self.assertEqual(texts(replies), sent)

    def test_a_keyed_actor_replies(self) -> None:
        tutorial = (SOURCE / "docs/learn/tutorials/first-messages.md").read_text()
        program = re.search(r"```python poll.py\n(.*?)```", tutorial, re.DOTALL)[1]
        (self.node.directory / "poll.py").write_text(program)
        self.node.signet("bot", "deploy", "poll.py", "--data", self.node.data)
        client = self.client(allow="poll")
        replies = [client.post("poll", vote, wait=30).json["reply"] for vote in (b"tea", b"coffee", b"tea")]
        self.assertEqual(texts(replies), ["Votes for tea: 1", "Votes for coffee: 1", "Votes for tea: 2"])
        client.post("poll", b"juice")
        self.assertEqual(client.post("poll", b"tea", wait=30).json["reply"]["text"], "Votes for tea: 3")
        # The reply to impersonal mail does not name the message.
        (self.node.directory / "poll.py").write_text(program.replace('"vote")', '"vote", personal=False)'))
        self.node.signet("bot", "deploy", "poll.py", "--data", self.node.data)
        self.assertNotIn("reply", client.post("poll", b"water", wait=1, status=202).json)
        unawaited = [f"Votes for {option}: 1" for option in ("juice", "water")]
        self.assertEqual(sorted(texts(client.wait_for_inbox(2))), unawaited)

    def test_only_a_message_that_names_the_request_is_its_reply(self) -> None:
        client, other = self.client(), self.client()
        with concurrent.futures.ThreadPoolExecutor() as pool:
            posted = pool.submit(client.post, "bob", b"question", key="q", wait=60)
            (question,) = self.gateway.inbox(count=1)
            self.fill_inbox(client, "tick")
            self.gateway.send(client.account.name, "for another question", "--reply-to", "ab" * 32)
            other.post(client.account.name, b"from another author", reply_to=question["link"])
            self.gateway.send(client.account.name, "answer", "--reply-to", question["link"])
        self.assertEqual(posted.result().json["reply"]["text"], "answer")
        self.assertEqual(client.post("bob", b"question", key="q", wait=60).json, posted.result().json)
        left = ["tick", "for another question", "from another author"]
        wait_for("the acknowledgement of the reply", lambda: texts(client.inbox()) == left)

    def test_without_a_reply_the_message_is_accepted_and_a_repeat_finds_a_later_reply(self) -> None:
        client = self.client(allow="bob")
        self.fill_inbox(client, "written before the question")
        receipt = client.post("bob", b"question", key="q", wait=1, status=202).json
        self.assertNotIn("reply", receipt)
        self.assertIn("no reply has come", receipt["detail"])
        self.assertEqual(self.gateway.bodies(), [b"question"])
        self.gateway.send(client.account.name, "answer", "--reply-to", receipt["id"])
        self.assertEqual(client.post("bob", b"question", key="q", wait=10).json["reply"]["text"], "answer")


class Webhooks(HttpTest):
    def setUp(self) -> None:
        self.endpoint = self.enterContext(WebhookEndpoint())

    def change(self, client: Client, *options: str) -> None:
        self.gateway.command("gateway", "set", client.account.name, *options)
        client.inbox()  # a login applies the change at once

    def test_signed_deliveries_are_retried_in_order_and_redirects_are_not_followed(self) -> None:
        client = self.client("--webhook", self.endpoint.url())
        self.fill_inbox(client, "first", "second")
        deliveries, before = [], self.gateway.metrics()["messages_acknowledged_total"]
        for status in (307, 204, 500, 200):
            deliveries.append(self.endpoint.next_delivery())
            deliveries[-1].answer(status, Location=self.endpoint.url("/elsewhere"))
        self.gateway.wait_until_acknowledged(before + 2)
        self.assertEqual(texts([each.message for each in deliveries]), ["first", "first", "second", "second"])
        self.assertEqual({each.path for each in deliveries}, {"/hook"})
        self.assertTrue(all(each.is_signed_with(client.account.webhook_secret) for each in deliveries))
        self.assertEqual(client.inbox(), [])

    def assert_answer_settles(self, delivery, client: Client) -> None:
        before = self.gateway.metrics()["messages_acknowledged_total"]
        delivery.answer(200)
        self.gateway.wait_until_acknowledged(before + 1)
        self.assertEqual(client.inbox(), [])

    def test_the_contents_of_an_expired_message_are_neither_posted_nor_listed(self) -> None:
        client = self.client()
        client.post(client.account.name, b"stale", ttl=1)
        expiry = time.time() + 1
        wait_for("the expiry", lambda: time.time() > expiry)
        (listed,) = client.inbox()
        self.gateway.command("gateway", "set", client.account.name, "--webhook", self.endpoint.url())
        posted = self.endpoint.next_delivery()
        for each in (listed, posted.message):
            self.assertEqual((each.get("unreadable"), each.get("text")), ("gone", None))
        client.acknowledge(listed)
        self.assert_answer_settles(posted, client)

    def test_https_needs_a_trusted_certificate(self) -> None:
        tls = make_certificate(self.node.directory)
        endpoint = self.enterContext(WebhookEndpoint(tls))
        client = self.client("--webhook", endpoint.url(scheme="https"))
        self.fill_inbox(client, "over TLS")
        self.gateway.wait_for_log("webhook_failed", client.account.name, "certificate")
        self.assertTrue(endpoint.deliveries.empty())
        self.gateway.restart(SSL_CERT_FILE=tls["certificate"])
        delivery = endpoint.next_delivery()
        self.assertEqual(delivery.message["text"], "over TLS")
        self.assert_answer_settles(delivery, client)

    def test_410_disables_the_webhook_until_it_is_set_again(self) -> None:
        client = self.client("--webhook", self.endpoint.url("/secret-path"))
        self.fill_inbox(client, "kept")
        self.endpoint.next_delivery().answer(410)
        self.gateway.wait_for_log("webhook_disabled", client.account.name)
        self.assertEqual(texts(client.inbox()), ["kept"])
        self.change(client, "--webhook", self.endpoint.url("/new"))
        delivery = self.endpoint.next_delivery()
        delivery.answer(200)
        self.assertEqual((delivery.path, delivery.message["text"]), ("/new", "kept"))
        self.assertTrue(delivery.is_signed_with(client.account.webhook_secret))
        self.assertEqual(self.gateway.log_lines("secret-path"), [])

    def test_a_private_address_behind_a_name_must_be_granted(self) -> None:
        host = "hook.localhost"  # libcurl resolves it to loopback without asking a name server
        client = self.client("--webhook", self.endpoint.url(host=host, scheme="https"))
        self.fill_inbox(client, "waits")
        self.gateway.wait_for_log("webhook_failed", client.account.name, "not granted", "--webhook-address")
        self.change(client, "--webhook", self.endpoint.url(host=host), "--webhook-address", "127.0.0.1")
        delivery = self.endpoint.next_delivery()
        delivery.answer(200)
        self.assertEqual(delivery.message["text"], "waits")


class Limits(HttpTest):
    @classmethod
    def setUpClass(cls) -> None:
        allowed = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
        resource.setrlimit(resource.RLIMIT_NOFILE, (allowed, allowed))
        super().setUpClass()

    def test_an_account_has_512_requests_at_a_time(self) -> None:
        client, other = self.client(), self.client()
        streams = [self.enterContext(EventStream(client)) for _ in range(512)]
        self.assertEqual(client.post("bob", b"refused", status=429).json["code"], "overloaded")
        other.post(client.account.name, b"for all")
        self.assertEqual({each.next_message()["text"] for each in streams}, {"for all"})
        streams[0].__exit__()
        wait_for("a free place", lambda: client.post("bob", b"accepted", status=None).status == 200)
        self.assertEqual(self.gateway.bodies(), [b"accepted"])

    def test_the_gateway_has_12288_connections_at_a_time(self) -> None:
        if resource.getrlimit(resource.RLIMIT_NOFILE)[0] < 12_500:
            self.skipTest("this user may not open enough descriptors")
        client = self.client()
        self.gateway.restart()
        login = client.head_of("DELETE", "/v1/inbox/invalid")  # logs in, and needs no node
        connections = []
        for _ in range(12_287):
            connections.append(self.enterContext(client.open_socket()))
            connections[-1].sendall(login)
            self.assertEqual(connections[-1].recv(12, socket.MSG_WAITALL), b"HTTP/1.1 400")
        connections.append(self.enterContext(contextlib.closing(client.connect())))
        connections[-1].request("DELETE", "/v1/inbox/invalid", headers=client.login)
        connections[-1].getresponse().read()
        self.assertRaises(ConnectionError, client.request, "GET", "/healthz")
        self.gateway.wait_for_log("connection_refused", "http_connections")
        self.assertLessEqual(self.gateway.threads(), 64)
        connections[-1].request("GET", "/metrics")
        self.assertIn(b"signet_gateway_http_connections 12288", connections[-1].getresponse().read())
        connections[0].close()

        def has_a_free_place() -> bool:
            connections[-1].request("GET", "/metrics")
            return b"signet_gateway_http_connections 12287" in connections[-1].getresponse().read()

        wait_for("a free place", has_a_free_place)
        client.post(client.account.name, b"accepted")


class Interface(HttpTest):
    def test_every_described_operation_works(self) -> None:
        client = self.client()
        path = self.send_to_self(client, b"small", name="note.txt")["file"]["path"]
        self.assertEqual(client.request("GET", path).body, b"small")
        client.request("HEAD", path)
        client.login = {}
        for public in ("/healthz", "/readyz", "/metrics"):
            client.request("GET", public)
        self.assertEqual(client.request("GET", "/openapi.json").json, DESCRIPTION)
        described = [
            each for item in DESCRIPTION["paths"].values() for key, each in item.items() if key != "parameters"
        ]
        self.assertEqual(client.operations, {each["operationId"] for each in described if each["tags"] != ["Actors"]})
        for schema in DESCRIPTION["components"]["schemas"].values():
            jsonschema.Draft202012Validator.check_schema(schema)

    def test_errors_are_problem_details(self) -> None:
        self.gateway.add_person("dave", private=False)
        client = self.client("--privacy", "required", "--allow", "dave", allow="bob")
        for method, path, status, code in (
            ("POST", f"/v1/messages/{client.account.name}", 403, "not_authorized"),
            ("POST", "/v1/messages/dave", 409, "not_private"),
            ("POST", "/v1/messages/bob?type=text", 400, "configuration"),
            ("POST", "/v1/messages/bob?type=signet.key", 400, "configuration"),
            ("POST", "/v1/messages/bob?reply_to=12", 400, "configuration"),
            ("POST", "/v1/messages/bob?ttl=-1", 400, "configuration"),
            ("POST", "/v1/messages/bob?wait=301", 400, "configuration"),
            ("GET", "/v1/inbox?limit=0", 400, "configuration"),
            ("GET", "/v1/inbox?limit=1001", 400, "configuration"),
            ("GET", "/v1/inbox?%FF=1", 400, "configuration"),
            ("DELETE", "/v1/inbox/12", 400, "configuration"),
            ("GET", "/v1/files/unknown", 404, "not_found"),
            ("GET", "/v1/unknown", 404, "not_found"),
        ):
            with self.subTest(path):
                problem = client.request(method, path, b"\xff" if method == "POST" else None, status=status).json
                self.assertEqual((problem["type"], problem["code"]), ("about:blank", code))
        self.assertEqual(client.request("GET", "/v1/messages/bob", status=405).headers["Allow"], "POST")
        client.request("POST", "/v1/messages/bob", b"from a page", {"Origin": "http://localhost"}, 403)
        self.assertEqual(self.gateway.bodies(), [])

    def test_failed_logins_are_logged_and_limited(self) -> None:
        account, other = self.add_account(), self.client()
        Client(self.gateway).request("GET", "/v1/inbox", status=401)
        wrong = Client(self.gateway, dataclasses.replace(account, password="wrong-password"))
        self.assertEqual([wrong.post("bob", b"x", status=None).status for _ in range(11)], [401] * 10 + [429])
        self.assertEqual(other.inbox(), [])
        self.gateway.wait_for_log("login_failed", account.name)
        self.assertEqual(self.gateway.log_lines("wrong-password"), [])

    def test_hostile_text_stays_text(self) -> None:
        client = self.client()
        with EventStream(client) as stream:
            self.gateway.send(client.account.name, HOSTILE, "--type", HOSTILE[:40], "--content-type", HOSTILE[:40])
            message = stream.next_message()
        self.assertEqual([message[each] for each in ("text", "type", "content_type")], [HOSTILE, *[HOSTILE[:40]] * 2])
        client.acknowledge(message)

        page = self.node.directory / HOSTILE
        page.write_text("<script>1</script>")
        for content_type in ("text/html", "text/html\r\nX-Injected: 1"):
            self.gateway.send(client.account.name, "--file", page, "--content-type", content_type)
            (message,) = client.drain()
            download = client.request("GET", message["file"]["path"])
            self.assertEqual(download.body, page.read_bytes())
            self.assertNotIn("X-Injected", download.headers)
            self.assertEqual(download.headers["Content-Security-Policy"], "sandbox; default-src 'none'")
            self.assertEqual(download.headers["X-Content-Type-Options"], "nosniff")

        client.post(HOSTILE, b"x", status=404)
        client.post("bob", b"x", type=HOSTILE, status=400)
        client.request("GET", "/" + urllib.parse.quote(HOSTILE, safe="") + "%FF", status=404)
        client.request("GET", "/v1/inbox?limit=%FF%00", status=400)
        Client(self.gateway, dataclasses.replace(client.account, name=HOSTILE)).post("bob", b"x", status=401)
        self.gateway.wait_for_log("login_failed", "unknown_account")
        self.assertNotRegex(self.gateway.logfile.read_bytes(), rb"[\r\x1b]|\n(X-Injected|data|id):")

    def test_metrics_count_messages(self) -> None:
        client, before = self.client(), self.gateway.metrics()
        self.send_to_self(client, b"counted", key="k")
        client.post(client.account.name, b"counted", key="k")
        client.post("nobody", b"refused", status=404)
        after = self.gateway.metrics()
        counters = [f"messages_{each}_total" for each in ("sent", "repeated", "refused", "acknowledged")]
        self.assertEqual({name: after[name] - before[name] for name in counters}, dict.fromkeys(counters, 1))
        self.assertGreaterEqual(after["http_connections"], 1)


if __name__ == "__main__":
    unittest.main()
