"""Watching a node: docs/protocol.md section 15. By this client, by mosquitto_sub, by `signet monitor`, and by whoever may not."""
import http.client
import json
import os
import re
import shutil
import socket
import subprocess
import threading
import time
import unittest

from tests.system.client.signet_client import mqtt
from tests.system.client.signet_client.client import METRICS, ROLES, STATUS
from tests.system.client.signet_client.envelope import Batch
from tests.system.client.world import World
from tests.system.support.node import Node

BOTH = (STATUS, METRICS)


class Relay:
    """A port in front of a node. Connections through it can be ended, or fall silent, as when a firewall has forgotten them."""

    def __init__(self, address):
        self.address = address
        self.pairs, self.silent = [], []
        self.server = socket.create_server(("127.0.0.1", 0))
        self.url = f"mqtt://127.0.0.1:{self.server.getsockname()[1]}"
        threading.Thread(target=self.accept, daemon=True).start()

    def accept(self):
        while True:
            try:
                client, _ = self.server.accept()
            except OSError:
                return
            pair = client, socket.create_connection(self.address)
            self.pairs.append(pair)
            for source, target in (pair, pair[::-1]):
                threading.Thread(target=self.carry, args=(pair, source, target), daemon=True).start()

    def carry(self, pair, source, target):
        try:
            while content := source.recv(65536):
                if pair not in self.silent:
                    target.sendall(content)
            if pair not in self.silent:
                target.shutdown(socket.SHUT_RDWR)
        except OSError:
            pass

    def end(self):
        self.pairs[-1][0].shutdown(socket.SHUT_RDWR)

    def silence(self):
        self.silent.append(self.pairs[-1])

    def close(self):
        for each in (self.server, *sum(self.pairs, ())):
            each.close()


class Watchers(World):
    def monitor(self, *arguments, **options):
        return self.node.signet("monitor", *arguments, "--data", self.node.data, "--json", **options)

    def watcher(self, **options):
        who = self.person()
        self.monitor("grant", who.permalink.hex(), "--days", "1")
        return self.attach(who, topics=BOTH, **options)

    def named(self, name):
        """An identity of this node's home, published."""
        self.node.signet("id", "new", name)
        self.node.signet("id", "publish", name, "--node", self.node.url)

    def window(self, name, url):
        """`signet monitor --listen`: its process, and what GET answers there."""
        process = subprocess.Popen([os.environ["SIGNET_BINARY"], "monitor", "--as", name, "--node", url, "--listen", "127.0.0.1:0", "--json"],
                                   stdout=subprocess.PIPE, stderr=subprocess.PIPE, env=self.node.environment(), text=True)
        self.addCleanup(process.communicate)
        self.addCleanup(process.kill)
        port = int(re.fullmatch(r"http://127\.0\.0\.1:(\d+)/", json.loads(process.stdout.readline())["console"]).group(1))

        def get(path):
            connection = http.client.HTTPConnection("127.0.0.1", port, timeout=10)
            try:
                connection.request("GET", path)
                answer = connection.getresponse()
                return answer.status, answer.read().decode()
            finally:
                connection.close()
        self.until(10, lambda: get("/readyz") == (200, "ready\n"))
        return process, get

    def until(self, seconds, condition):
        deadline = time.monotonic() + seconds
        while not condition():
            self.assertLess(time.monotonic(), deadline)
            time.sleep(0.05)


class Watching(Watchers):
    def test_status_and_metrics_come_at_once_and_again(self):
        carol = self.watcher()
        begin = time.monotonic()
        status, metrics = carol.watch()
        self.assertLess(time.monotonic() - begin, 1.5)
        self.assertEqual((status["node"], status["ready"], status["problems"]), ("node-1", True, []))
        self.assertEqual(status["cluster"], self.node.cluster.hex())
        self.assertIn("signet_ready 1", metrics.splitlines())
        before = status["replica"]["last_index"]
        self.person()
        self.assertGreater(carol.watch()[0]["replica"]["last_index"], before)
        self.assertLess(time.monotonic() - begin, 5)
        shown = json.loads(self.node.signet("status", "--data", self.node.data, "--json").stdout)
        self.assertEqual(shown.keys(), status.keys())

    def test_who_has_no_grant_cannot_tell_these_topics_from_any_other_and_not_whether_others_have_one(self):
        answers = []
        for others_watch in (False, True):
            if others_watch:
                self.watcher()
            stranger = self.attach(self.person(), topics=())
            answers.append([stranger.subscribe([topic]) for topic in (STATUS, METRICS, "signet/v1/nothing")])
            answers[-1].append([stranger.request(topic, b"{}")["code"] for topic in (STATUS, "signet/v1/nothing")])
            stranger.drain(2.5)
            self.assertEqual(stranger.pictures, {STATUS: [], METRICS: []})
        self.assertEqual(answers, [[[0x87]] * 3 + [[0x87] * 2]] * 2)
        old = self.client(self.person(), version=4)
        old.cluster = self.node.cluster
        old.login_by_token(old.token())
        self.assertEqual(old.subscribe([STATUS, "signet/v1/nothing", METRICS]), [0x80] * 3)

    def test_a_watcher_may_look_and_nothing_else(self):
        carol = self.watcher()
        self.assertEqual(carol.subscribe(["signet/v1/#", "#", STATUS + "/#", "signet/v1/outbox", "$SYS/#"]), [0xA2, 0xA2, 0xA2, 0x87, 0xA2])
        for topic in (STATUS, METRICS, "signet/v1/inbox"):
            self.assertEqual(carol.request(topic, b'{"do":"transfer"}')["code"], 0x87, topic)
        carol.subscribe(["signet/v1/admin"])
        self.assertIn("not_authorized", str(carol.ask_desk("signet/v1/admin", b'{"do":"transfer"}', path="/cluster")))

    def test_a_revoked_watcher_is_told_and_refused_and_may_be_granted_again(self):
        carol = self.watcher()
        carol.subscribe(["signet/v1/session"])
        carol.watch()
        who = carol.identity.permalink.hex()
        self.monitor("revoke", who)
        begin = time.monotonic()
        with self.assertRaises(mqtt.Closed):
            carol.pump(None, 10)
        self.assertLess(time.monotonic() - begin, 1)
        self.assertEqual((carol.disconnect_code, [n["closing"] for n in carol.notices]), (0x98, ["administrative"]))
        self.assertEqual(self.attach(carol.identity, topics=()).subscribe(BOTH), [0x87, 0x87])
        listed = {each["who"]: each for each in json.loads(self.monitor("list").stdout)}
        self.assertEqual((listed[who]["watches"], listed[who]["ends_ms"]), (False, None))
        self.monitor("grant", who)
        self.attach(carol.identity, topics=BOTH).watch()
        time.sleep(1.5)  # what clients do is counted for up to a second
        events = [event for entry in self.node.log() for event in entry["events"] if event.get("subject") == who]
        self.assertEqual([event["kind"] for event in events if event["kind"] in ("watch_granted", "watch_revoked")],
                         ["watch_granted", "watch_revoked", "watch_granted"])
        self.assertEqual(sum(event["count"] for event in events if event["kind"] == "watch_begun"), 2)
        refused = self.monitor("grant", "07" * 32, check=False)
        self.assertEqual(refused.returncode, 1)
        self.assertIn("signet id publish", refused.stderr)

    def test_a_grant_is_revoked_also_while_the_disk_is_nearly_full(self):
        with Node() as node:
            node.signet("id", "new", "carol")
            node.signet("id", "publish", "carol", "--node", node.url)
            node.signet("monitor", "grant", "carol", "--data", node.data)
            node.stop()
            node.settings = {"storage.free_bytes_min": min(4 * shutil.disk_usage(node.data).free, 1 << 40)}  # a sixteenth is the reserve
            node.start()
            refused = node.signet("monitor", "grant", "carol", "--data", node.data, "--json", check=False)
            self.assertEqual(json.loads(refused.stdout)["error"], "disk_full")
            node.signet("monitor", "revoke", "carol", "--data", node.data)
            listed, = json.loads(node.signet("monitor", "list", "--data", node.data, "--json").stdout)
            self.assertFalse(listed["watches"])

    def test_pictures_fit_the_smallest_packets_that_a_node_may_be_set_to(self):
        with Node(settings={"limits.outbound_packet_bytes": 4096}) as node:
            node.signet("id", "new", "carol")
            node.signet("id", "publish", "carol", "--node", node.url)
            node.signet("monitor", "grant", "carol", "--data", node.data)
            watching = ("monitor", "--as", "carol", "--node", node.url)
            self.assertIn("parts are omitted", json.loads(node.signet(*watching, "--json").stdout)["problems"][-1]["what"])
            self.assertIn("\nsignet_ready 1\n", node.signet(*watching, "--metrics").stdout)

    def test_stock_clients_need_only_a_subscription(self):
        self.named("dora")
        self.monitor("grant", "dora")
        for version in ("mqttv311", "mqttv5"):
            for topic, sign in ((STATUS, '"ready":true'), (METRICS, "signet_ready 1\n")):
                token = json.loads(self.node.signet("token", "--as", "dora", "--json", "--node", self.node.url).stdout)
                done = subprocess.run(["mosquitto_sub", "-h", "127.0.0.1", "-p", str(self.node.ports["mqtt"]), "-V", version, "-i", token["client_id"],
                                       "-u", token["user"], "-P", token["password"], "-t", topic, "-C", "1", "-W", "20"],
                                      capture_output=True, text=True, timeout=60)
                self.assertEqual((done.returncode, done.stderr), (0, ""))
                self.assertIn(sign, done.stdout)

    def test_the_command_shows_it_and_serves_the_console_and_prometheus_until_the_grant_is_revoked(self):
        self.named("emil")
        watching = ("monitor", "--as", "emil", "--node", self.node.url)
        refused = self.node.signet(*watching, check=False)
        self.assertEqual(refused.returncode, 1)
        self.assertIn("signet monitor grant ", refused.stderr)
        self.monitor("grant", "emil")
        self.assertIn("node node-1  cluster " + self.node.cluster.hex(), self.node.signet(*watching).stdout)
        self.assertEqual(json.loads(self.node.signet(*watching, "--json").stdout)["node"], "node-1")
        self.assertIn("\nsignet_ready 1\n", self.node.signet(*watching, "--metrics").stdout)

        window, get = self.window("emil", self.node.url)
        self.assertIn("<title>", get("/")[1])
        self.assertEqual(json.loads(get("/status")[1])["node"], "node-1")
        self.assertIn("\nsignet_ready 1\n", get("/metrics")[1])
        self.assertEqual([get(path)[0] for path in ("/cluster", "/bots", "/watchers", "/backup")], [404] * 4)
        self.monitor("revoke", "emil")
        _, told = window.communicate(timeout=10)
        self.assertEqual(window.returncode, 1)
        self.assertIn("signet monitor grant ", told)

    def test_the_window_survives_a_connection_that_ends_and_notices_one_that_is_dead(self):
        self.named("fred")
        self.monitor("grant", "fred")
        relay = Relay(self.node.address)
        self.addCleanup(relay.close)
        _, get = self.window("fred", relay.url)
        relay.end()  # like the node does at the end of a proof
        begin, seen = time.monotonic(), set()
        while time.monotonic() < begin + 4:
            seen.add(get("/readyz")[0])
            time.sleep(0.05)
        self.assertEqual((seen, len(relay.pairs)), ({200}, 2))
        relay.silence()
        self.until(15, lambda: get("/readyz")[0] == 503)
        self.until(40, lambda: get("/readyz")[0] == 200)
        self.assertEqual(len(relay.pairs), 3)


class BusyNode(Watchers):
    def test_nobody_is_in_what_a_busy_node_says_of_itself(self):
        canaries = ["canary-client", "canary-content", "127.0.0.77"]
        people = [self.attach(self.person(), client_id=f"canary-client-{i}") for i in range(3)]
        for one in people:
            canaries += [one.identity.permalink.hex(), one.key.public.hex()]
        carol = self.watcher(client_id="canary-client-carol")
        canaries += [carol.identity.permalink.hex(), carol.key.public.hex()]

        # What they write; a fork; a bot that fails, and quotes them; strangers.
        lane = people[0].lane(people[1].identity.permalink)
        bodies = [lane.next(b"canary-content-%d" % i) for i in range(20)]
        people[0].send(Batch(people[0].key, bodies))
        people[1].messages(20)
        other = people[0].lane(people[1].identity.permalink).next(b"canary-content, forked")
        people[0].send(Batch(people[0].key, [other]))
        self.node.signet("bot", "deploy", os.environ["SIGNET_MENACE"], "--data", self.node.data, timeout=120)
        bot, = json.loads(self.node.signet("bot", "list", "--data", self.node.data, "--json").stdout)
        to_bot = people[2].lane(bytes.fromhex(bot["bot"]))
        people[2].send(Batch(people[2].key, [to_bot.next(b"quote canary-content")]))
        for _ in range(3):
            with socket.create_connection(self.node.address, source_address=("127.0.0.77", 0)) as stranger:
                stranger.sendall(b"\x10\xff\xff\xff\xff\x7f")
                stranger.settimeout(10)
                while stranger.recv(100):
                    pass
        deadline = time.monotonic() + 30
        while "canary-content" not in self.node.signet("bot", "stats", bot["name"], "--data", self.node.data).stdout:
            self.assertLess(time.monotonic(), deadline, "the bot has not failed")
            time.sleep(0.1)
        # Reports from before the failure may still be waiting in the socket.
        self.until(30, lambda: any(each["failures"] for each in carol.watch()[0]["bots"]))
        status, metrics = carol.watch(2)
        self.assertGreater(status["bots"][0]["failures"], 0)
        self.assertGreaterEqual(status["security_events"]["fork"], 1)
        self.assertEqual(sum(status["senders"]["messages"].values()), 22)
        text = json.dumps(status) + metrics + "".join(carol.pictures[STATUS] + carol.pictures[METRICS])
        for canary in canaries:
            self.assertNotIn(canary, text)
        ids = set(re.findall("[0-9a-f]{32,}", text))
        self.assertEqual(ids, {self.node.cluster.hex(), self.node.node_key.hex()})


if __name__ == "__main__":
    unittest.main()
