"""Stock MQTT clients send and receive signed messages: batches from `signet encode`, checked by `signet decode`."""
import json
import os
import pathlib
import signal
import subprocess
import threading
import unittest

from tests.system.client.signet_client import envelope
from tests.system.client.signet_client.client import Client
from tests.system.support.node import SOURCE, Node
from tests.system.support.processes import wait_for

import paho.mqtt.client as paho

HERE = pathlib.Path(__file__).resolve().parent

INBOX, OUTBOX, RECEIPTS = "signet/v1/inbox", "signet/v1/outbox", "signet/v1/receipts"


# Large blocks go back when they are freed. Else holes in the heap, up to 15 MB by chance, look like memory that a node holds.
os.environ["MALLOC_MMAP_THRESHOLD_"] = "131072"


def setUpModule():
    Stock.node = node = unittest.enterModuleContext(Node(echo=True))
    node.signet("id", "new", "first")  # a lookup needs a login
    node.signet("id", "publish", "first", "--node", node.url)
    node.signet("id", "show", "echo", "--node", node.url)  # fetched and kept: `decode` has no network


class Stock(unittest.TestCase):
    def setUp(self):
        """Two published people of this test's own."""
        tag = self.id().rsplit(".", 1)[1].replace("test_", "").replace("_", "-")[:40]
        self.alice, self.bob = f"a-{tag}", f"b-{tag}"
        for name in (self.alice, self.bob):
            self.node.signet("id", "new", name)
            self.node.signet("id", "publish", name, "--node", self.node.url)

    def token(self, name, *options):
        return json.loads(self.node.signet("token", "--as", name, "--json", "--node", self.node.url, *options).stdout)

    def encode(self, sender, to, text):
        return self.node.signet("encode", "--as", sender, "--to", to, "--node", self.node.url, text, text=False).stdout

    def decode(self, payloads):
        """What `signet decode` says of payloads, one object each line."""
        done = self.node.signet("decode", "--hex", "--json", input="".join(p.hex() + "\n" for p in payloads))
        return [json.loads(line) for line in done.stdout.splitlines()]

    def assert_received(self, payloads, sender, texts):
        got = self.decode(payloads)
        self.assertEqual([m["text"] for m in got], texts)
        for m in got:
            self.assertEqual((m["author_name"], m["verified"]), (sender, True))
        self.assertEqual([m["position"] for m in got], list(range(got[0]["position"], got[0]["position"] + len(got))))


class Mosquitto(Stock):
    def run_both(self, version):
        def arguments(program, name):
            t = self.token(name)
            return [program, "-h", "127.0.0.1", "-p", str(self.node.ports["mqtt"]), "-V", version, "-i", t["client_id"],
                    "-u", t["user"], "-P", t["password"], "-q", "1"]

        def publish(text):
            batch = self.encode(self.alice, self.bob, text)
            done = subprocess.run(arguments("mosquitto_pub", self.alice) + ["-t", OUTBOX, "-s"], input=batch,
                                  capture_output=True, timeout=30)
            self.assertEqual((done.returncode, done.stderr), (0, b""))
            return batch

        def subscribed():
            line = arguments("mosquitto_sub", self.bob) + ["-t", INBOX, "-C", "1", "-W", "30", "-F", "%x"]
            return subprocess.Popen(line, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)

        def received(sub):
            out, err = sub.communicate(timeout=60)
            self.assertEqual((sub.returncode, err), (0, ""))
            return [bytes.fromhex(line) for line in out.split()]
        publish("while bob is away")
        self.assert_received(received(subscribed()), self.alice, ["while bob is away"])
        live = subscribed()
        batch = publish("while bob listens")
        self.assert_received(received(live), self.alice, ["while bob listens"])
        # The same bytes again are acknowledged and change nothing.
        done = subprocess.run(arguments("mosquitto_pub", self.alice) + ["-t", OUTBOX, "-s"], input=batch,
                              capture_output=True, timeout=30)
        self.assertEqual(done.returncode, 0)
        publish("last")
        self.assert_received(received(subscribed()), self.alice, ["last"])

    def test_mosquitto_3_1_1(self):
        self.run_both("mqttv311")

    def test_mosquitto_5(self):
        self.run_both("mqttv5")

    def test_a_long_login_stays_out_of_the_list_of_processes(self):
        flags = ("--as", self.bob, "--reusable", "--ttl", "43200", "--node", self.node.url)
        warned = self.node.signet("token", *flags, "--options")
        self.assertRegex(warned.stdout, "^-i .* -u .* -P ")  # scripts go on working
        self.assertIn("--save", warned.stderr)
        self.assertEqual(self.node.signet("token", *flags[:3], *flags[5:], "--options").stderr, "")
        options = self.node.directory / self.bob
        options.mkdir()
        self.node.signet("token", *flags, "--save", options / "mosquitto_sub")
        self.assertEqual((options / "mosquitto_sub").stat().st_mode & 0o777, 0o600)
        self.node.signet("send", "--as", self.alice, "--to", self.bob, "--node", self.node.url, "kept in a file")
        for _ in range(2):  # it is good again and again
            done = subprocess.run(["mosquitto_sub", "-p", str(self.node.ports["mqtt"]), "-q", "0", "-t", INBOX, "-C", "1", "-W", "30", "-F", "%x"],
                                  env={**self.node.environment(), "XDG_CONFIG_HOME": str(options)}, capture_output=True, text=True, timeout=60)
            self.assertEqual((done.returncode, done.stderr), (0, ""))
            self.assert_received([bytes.fromhex(done.stdout)], self.alice, ["kept in a file"])

    def test_a_spent_token_is_refused(self):
        t = self.token(self.bob)
        line = ["mosquitto_pub", "-h", "127.0.0.1", "-p", str(self.node.ports["mqtt"]), "-i", t["client_id"], "-u",
                t["user"], "-P", t["password"], "-q", "1", "-t", OUTBOX, "-s"]
        for code in (0, 5):  # 5: the CONNACK code of 3.1.1
            batch = self.encode(self.bob, self.alice, "once")
            done = subprocess.run(line, input=batch, capture_output=True, timeout=30)
            self.assertEqual(done.returncode, code, done.stderr)


class StandingStill(Stock):
    """mosquitto_sub, stopped by SIGSTOP: it neither reads nor closes, and more waits for it than may be on its way."""
    batches, each, size = 60, 5, 190_000  # far more than the freed buffers that the node keeps

    @classmethod
    def setUpClass(cls):
        cls.node = cls.enterClassContext(Node({"test.output_stalled_ms": 5_000}))

    def reader(self):
        """Its positions and contents, as they come. It logs in again by itself (with MQTT 5 it ends when it is told why)."""
        t = self.token(self.bob, "--reusable", "--ttl", "3600")
        line = ["mosquitto_sub", "-h", "127.0.0.1", "-p", str(self.node.ports["mqtt"]), "-V", "mqttv311", "-k", "10",
                "-i", t["client_id"], "-u", t["user"], "-P", t["password"], "-q", "1", "-t", INBOX, "-N", "-F", "%l\\n%p"]
        process = subprocess.Popen(line, stdout=subprocess.PIPE)
        who, got = bytes.fromhex(t["user"]), {}

        def read():
            for length in process.stdout:
                payload = process.stdout.read(int(length))
                for message in envelope.read_delivery(payload, who, self.node.cluster, lambda *_: True):
                    got.setdefault(message["position"], message["content"])
        thread = threading.Thread(target=read)
        thread.start()

        def end():
            process.kill()  # also when it stands still
            process.wait()
            thread.join()
            process.stdout.close()
        self.addCleanup(end)
        return process, who, got

    def attached(self):
        return self.node.status()["sessions"]["attached"]

    def test_a_client_that_stands_still_is_let_go_and_finds_everything_when_it_goes_on(self):
        sender = Client(self.node.address, envelope.Identity(), node_key=self.node.node_key)
        self.addCleanup(sender.close)
        sender.login()
        sender.subscribe([RECEIPTS])

        def send(lane, first):
            texts = [b"%06d" % (first + at) + bytes(self.size) for at in range(self.each)]
            receipt, _ = sender.send(envelope.Batch(sender.key, [lane.next(text) for text in texts]))
            self.assertEqual({outcome["code"] for outcome in receipt["outcomes"]}, {"accepted"})
        process, who, got = self.reader()
        lane, aside = sender.lane(who), sender.lane(sender.identity.permalink)
        send(lane, 0)
        wait_for("the first messages", lambda: len(got) == self.each, 120)
        for _ in range(5):
            send(aside, 0)  # what the node needs for sending is not what this is about
        self.assertEqual(self.attached(), 2)
        before = self.node.memory()
        process.send_signal(signal.SIGSTOP)
        for batch in range(1, self.batches):
            send(lane, batch * self.each)
        # Whichever comes first: it takes nothing, if the buffers of both sockets are full, or it says nothing.
        wait_for("the end of its connection", lambda: self.attached() == 1, 120)
        count = self.batches * self.each
        self.assertLess(self.node.memory() - before, count * self.size // 2, "what waits for it is held in memory")
        process.send_signal(signal.SIGCONT)
        wait_for("all messages", lambda: len(got) == count, 120)
        self.assertEqual([int(got[position][:6]) for position in range(1, count + 1)], list(range(count)))


class Paho(Stock):
    """paho-mqtt 1.6, one network loop in a thread for each client."""

    def attach(self, name, version):
        t = self.token(name)
        client = paho.Client(client_id=t["client_id"], protocol=version,
                             **({} if version == paho.MQTTv5 else {"clean_session": True}))
        client.username_pw_set(t["user"], t["password"])
        client.payloads, client.receipts, client.codes = [], [], []
        client.ready, client.arrived = threading.Event(), threading.Semaphore(0)

        def on_connect(c, data, flags, code, properties=None):
            client.codes.append(int(getattr(code, "value", code)))
            c.subscribe([(RECEIPTS, 1), (INBOX, 1)] if version != paho.MQTTv5 else
                        [(RECEIPTS, paho.SubscribeOptions(qos=1)), (INBOX, paho.SubscribeOptions(qos=1))])

        def on_message(c, data, message):
            (client.payloads if message.topic == INBOX else client.receipts).append(message.payload)
            if message.topic == INBOX:
                client.arrived.release()
        client.on_connect, client.on_message = on_connect, on_message
        client.on_subscribe = lambda *_: client.ready.set()
        client.connect("127.0.0.1", self.node.ports["mqtt"], keepalive=60)
        client.loop_start()
        self.addCleanup(client.loop_stop)
        self.addCleanup(client.disconnect)
        self.assertTrue(client.ready.wait(30), "not subscribed in time")
        self.assertEqual(client.codes, [0])
        return client

    def run_both(self, version):
        alice, bob = self.attach(self.alice, version), self.attach(self.bob, version)
        texts = [f"message {i}" for i in range(5)]
        for text in texts:
            alice.publish(OUTBOX, self.encode(self.alice, self.bob, text), qos=1).wait_for_publish(30)
        for _ in texts:
            self.assertTrue(bob.arrived.acquire(timeout=30), "a delivery is missing")
        self.assert_received(bob.payloads, self.alice, texts)
        self.assertEqual([o["outcome"] for r in self.decode(alice.receipts) for o in r["outcomes"]], ["accepted"] * 5)
        # And back, to the bot and its answer.
        bob.publish(OUTBOX, self.encode(self.bob, "echo", "are you there?"), qos=1).wait_for_publish(30)
        self.assertTrue(bob.arrived.acquire(timeout=30), "the bot does not answer")
        self.assert_received(bob.payloads[-1:], "echo", ["are you there?"])

    def test_paho_3_1_1(self):
        self.run_both(paho.MQTTv311)

    def test_paho_5(self):
        self.run_both(paho.MQTTv5)


class MqttJs(Stock):
    def attach(self, **order):
        """Runs attach.js to its end. Returns its lines."""
        done = subprocess.run(["node", HERE.parent / "mqttjs/attach.js"], capture_output=True, text=True, timeout=60,
                              env={**os.environ, "NODE_PATH": str(SOURCE / "clients/javascript/node_modules")},
                              input=json.dumps({"url": self.node.ws, "subscribe": [RECEIPTS, INBOX], "publish": [],
                                                "count": 0, "version": 5, **order}))
        lines = [json.loads(line) for line in done.stdout.splitlines()]
        self.assertEqual(done.returncode, 0, done.stdout[-500:] + done.stderr[-2000:])
        return lines

    def payloads(self, lines, topic):
        return [bytes.fromhex(line["payload"]) for line in lines if line.get("topic") == topic]

    def credentials(self, name):
        t = self.token(name)
        return dict(clientId=t["client_id"], username=t["user"], password=t["password"])

    def run_both(self, version):
        texts = ["one", "two", "three"]
        batches = [self.encode(self.alice, self.bob, text).hex() for text in texts]
        sent = self.attach(version=version, publish=batches, **self.credentials(self.alice))
        self.assertEqual([line["event"] for line in sent].count("published"), 3)
        # Each batch repeats the messages that the node did not have when it was encoded.
        self.assertEqual([o["outcome"] for r in self.decode(self.payloads(sent, RECEIPTS)) for o in r["outcomes"]],
                         ["accepted", "duplicate", "accepted", "duplicate", "duplicate", "accepted"])
        got = self.attach(version=version, count=1, **self.credentials(self.bob))
        self.assert_received(self.payloads(got, INBOX), self.alice, texts)

    def test_mqttjs_3_1_1_over_websocket(self):
        self.run_both(4)

    def test_mqttjs_5_over_websocket(self):
        self.run_both(5)

    def test_mqttjs_with_enhanced_authentication(self):
        me = envelope.Identity()
        first = Client(self.node.address, me, node_key=self.node.node_key)
        first.login()
        first.disconnect()
        self.node.signet("send", "--as", self.alice, "--to", me.permalink.hex(), "--node", self.node.url,
                         "--privacy", "off", "to a browser")
        lane = envelope.Lane(self.node.cluster, me.permalink, me.permalink)
        lines = self.attach(clientId="browser", count=2, publish=[
            envelope.Batch(me.devices[0], [lane.next(b"to myself")]).serialised.hex()],
            login={"seed": me.devices[0].seed.hex(), "permalink": me.permalink.hex(),
                   "deviceKey": me.devices[0].public.hex(), "nodeKey": self.node.node_key.hex()})
        got = [m for p in self.payloads(lines, INBOX)
               for m in envelope.read_delivery(p, me.permalink, self.node.cluster, lambda author, key: True)]
        self.assertEqual([m["content"] for m in got], [b"to a browser", b"to myself"])


if __name__ == "__main__":
    unittest.main()
