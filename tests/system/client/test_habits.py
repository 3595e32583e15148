"""What stock clients do, crowds behind one address, proxies, and what the terminal says of refusals."""
import concurrent.futures
import re
import socket
import struct
import time
import unittest

from tests.system.client.signet_client import envelope, mqtt
from tests.system.client.signet_client.client import INBOX, OUTBOX, Client
from tests.system.support.cluster import wait_for
from tests.system.support.node import Node
from tests.system.support.visitors import Visited, batch

SCHOOL = b"PROXY TCP4 192.0.2.7 127.0.0.1 40000 1883\r\n"


def binary_header(family, addresses, command=0x21):
    return b"\r\n\r\n\0\r\nQUIT\n" + struct.pack(">BBH", command, family, len(addresses)) + addresses


class Habits(Visited):
    def setUp(self):
        self.node = self.enterContext(Node({"listen.proxies": "127.0.0.1"}))

    def hello(self, identity, version=5, client_id="phone", keep_alive=60):
        token = envelope.make_token(
            self.node.cluster, identity.permalink, identity.devices[0], client_id, identity=identity.versions[0]
        )
        return mqtt.connect(version, client_id, keep_alive, username=identity.permalink.hex(), password=token)

    def knock(self, *parts, version=5):
        connection = mqtt.Connection(*self.node.address, version=version)
        self.addCleanup(connection.close)
        for part in parts:
            connection.send(part)
        return connection

    def told(self, words):
        wait_for(words, lambda: words in self.node.words())

    def test_a_tab_in_the_background_stays(self):
        tab = self.enterContext(socket.create_connection(("127.0.0.1", self.node.ports["ws"]), timeout=20))
        tab.sendall(
            b"GET /mqtt HTTP/1.1\r\nHost: localhost\r\nUpgrade: websocket\r\nConnection: upgrade\r\nSec-WebSocket-Version: 13\r\n"
            b"Sec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==\r\nSec-WebSocket-Protocol: mqtt\r\n\r\n"
        )
        self.assertIn(b" 101 ", tab.recv(1000))
        hello = self.hello(envelope.Identity(), version=4, keep_alive=1)
        tab.sendall(struct.pack(">BBHI", 0x82, 0xFE, len(hello), 0) + hello)
        self.assertEqual(tab.recv(100)[2:], b"\x20\2\0\0")
        time.sleep(2.5)
        tab.sendall(b"\x82\x82\0\0\0\0\xc0\0")
        self.assertEqual(tab.recv(100)[2:], b"\xd0\0")

    def test_a_publish_may_be_said_again(self):
        reader = self.attach(self.node)
        old = self.knock(self.hello(reader.identity, version=4), version=4)
        old.receive()
        once = batch(reader, reader.lane(reader.identity.permalink), b"once").serialised
        old.send(mqtt.publish(4, OUTBOX, once, 1, 7) + mqtt.publish(4, OUTBOX, once, 1, 7, dup=True))
        self.assertEqual((old.receive()["id"], len(reader.messages(1))), (7, 1))

    def test_one_open_publish_stops_no_inbox(self):
        alice, bob = self.attach(self.node), self.attach(self.node, auto_ack=False)
        lane = alice.lane(bob.identity.permalink)
        for i in range(1, 301):
            alice.send(batch(alice, lane, b"x"))
            bob.pump(lambda: len(bob.deliveries) == i)
            if i != 5:
                bob.connection.send(mqtt.puback(bob.deliveries[-1]["id"]))
        wait_for("the cursor before it", lambda: bob.cursor() == 4)
        bob.connection.send(mqtt.puback(bob.deliveries[4]["id"]))
        wait_for("the cursor behind all", lambda: bob.cursor() == 300)

    def test_what_went_into_a_dead_connection_with_qos_0_comes_again(self):
        alice, bob = self.attach(self.node), Client(self.node.address, envelope.Identity())
        self.addCleanup(bob.close)
        bob.login(session_expiry=60)
        bob.subscribe([INBOX], qos=0)
        alice.send(batch(alice, alice.lane(bob.identity.permalink), b"lost"))
        bob.pump(lambda: bob.deliveries)
        bob.close()
        self.assertTrue(bob.login(clean=False, session_expiry=60)["session_present"])
        bob.pump(lambda: len(bob.deliveries) == 2)
        self.assertEqual(bob.deliveries[0]["payload"], bob.deliveries[1]["payload"])

    def test_spent_passwords_cost_the_neighbours_nothing(self):
        spent = [self.hello(envelope.Identity(), version=4) for _ in range(10)]
        for again in range(40):
            tries = [self.knock(SCHOOL, each, version=4) for each in spent]
            self.assertEqual({each.receive()["code"] for each in tries}, {5 if again else 0})
            for each in tries:
                each.close()
            self.assertEqual(self.knock(SCHOOL, self.hello(envelope.Identity())).receive()["code"], 0)

    def test_a_school_logs_in_at_once_and_a_stranger_tries_ten_keys(self):
        hellos = [self.hello(envelope.Identity()) for _ in range(150)]
        begun = time.monotonic()
        pupils = [self.knock(SCHOOL) for _ in hellos]
        for pupil, hello in zip(pupils, hellos):
            pupil.send(hello)
        self.assertEqual([each.receive()["code"] for each in pupils], [0] * 150)
        print(f"150 newcomers behind one address within {time.monotonic() - begun:.2f} s")
        elsewhere, guess = SCHOOL.replace(b".7 ", b".8 "), mqtt.connect(5, "x", username="ab" * 32, password="guess")
        with concurrent.futures.ThreadPoolExecutor(50) as pool:
            answers = list(pool.map(lambda _: self.knock(elsewhere, guess).receive()["code"], range(100)))
        self.assertEqual(set(answers), {0x87, 0x9F})
        self.assertLess(answers.count(0x87), 20)
        self.assertEqual(self.knock(SCHOOL, self.hello(envelope.Identity())).receive()["code"], 0)
        wait_for("the event", lambda: {each["source"] for each in self.node.events("login_failed")} == {"192.0.2.8"})

    def test_only_a_named_proxy_says_who_connects(self):
        six, nobody = socket.inet_pton(socket.AF_INET6, "2001:db8::2"), mqtt.connect(5, "x")
        for header, source in (
            (b"PROXY TCP6 2001:db8::1 ::1 1 2\r\n", "2001:db8::1"),
            (binary_header(0x21, six + bytes(20) + b"\4\0\1x"), "2001:db8::2"),
            (binary_header(0x11, bytes([192, 0, 2, 3]) + bytes(8)), "192.0.2.3"),
            (binary_header(0, b"", 0x20), "127.0.0.1"),
            (b"PROXY UNKNOWN\r\n", "127.0.0.1"),
        ):
            self.assertEqual(self.knock(*[bytes([each]) for each in header], nobody).receive()["code"], 0x87)
            self.told(f"from={source} ")
        for broken in (
            b"PROXY TCP4 nobody 127.0.0.1 1 2\r\n",
            b"PROXY " + b"x" * 200,
            binary_header(0x11, b"\1"),
            SCHOOL + SCHOOL,
        ):
            self.assertRaises(mqtt.Closed, lambda: self.knock(broken + nobody).receive())
        self.told("reason=proxy_header")
        with socket.create_connection(self.node.address, source_address=("127.0.0.2", 0)) as unnamed:
            unnamed.sendall(SCHOOL + nobody)
            self.told("reason=not_mqtt count=1 from=127.0.0.2 ")

    def test_the_terminal_says_why_and_what_to_do(self):
        client = self.attach(self.node)
        client.request("secret/topic", b"secret")
        client.subscribe(["secret/#"])
        client.send(b"secret text")
        client.send(batch(client, client.lane(b"\7" * 32), b"secret"))
        client.publish(OUTBOX, b"secret", qos=2)
        self.knock(mqtt.packet(1, mqtt.data("MQTT") + b"\4\6\0\0" + mqtt.data("x") + mqtt.data("secret") * 2))
        for _ in range(100):
            self.knock(mqtt.connect(5, "x", username="secret", password="secret")).receive()
        for advice in (
            "to signet/v1/outbox",
            "without wildcards",
            "signet encode",
            "not published here",
            "with QoS 1",
            "without a will",
        ):
            self.told(advice)
        counts = r"kind=login_failed reason=malformed count=(\d+)"
        wait_for("all of them, counted", lambda: sum(map(int, re.findall(counts, self.node.words()))) == 100)
        self.assertNotIn("secret", self.node.words())


if __name__ == "__main__":
    unittest.main()
