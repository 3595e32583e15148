"""The examples in bots/python/examples on real nodes, checked by what their services see.

Without SIGNET_SMALL_SCALE, each step of the agent takes 3 s, and the fan-outs reach 10,000 actors.
"""
import collections
import http.server
import json
import os
import re
import socketserver
import threading
import time
import unittest

from tests.system.bots.cluster_bots import HERE, kill_processes

from tests.system.support.cluster import wait_for
from tests.system.support.operating import Operating
from tests.system.support.scale import scaled

EXAMPLES = HERE.parents[2] / "bots/python/examples"
STEP_S = scaled(small=0, full=3)
ACTORS = scaled(small=1_200, full=10_000)
READERS = scaled(small=600, full=10_000)  # whole pages of 200


class Patterns(Operating):
    def serve(self, handler):
        server = self.enterContext(socketserver.ThreadingTCPServer(("127.0.0.1", 0), handler))
        server.daemon_threads, server.handle_error = True, lambda *_: None  # a killed process reads no answer
        threading.Thread(target=server.serve_forever, args=(0.05,), daemon=True).start()
        self.addCleanup(server.shutdown)
        return f"127.0.0.1:{server.server_address[1]}"

    def serve_http(self, answer):
        requests = self.requests = []

        class Handler(http.server.BaseHTTPRequestHandler):
            def do_POST(self):
                body = self.rfile.read(int(self.headers["Content-Length"])).decode()
                requests.append((self.path, self.headers["Idempotency-Key"], body))
                status, text = answer(self.path, body)
                self.send_response_only(status)
                self.end_headers()
                self.wfile.write(text.encode())

        return "http://" + self.serve(Handler)

    def deploy(self, name, **settings):
        self.bot = name
        self.order("bot", "deploy", EXAMPLES / f"{name}.py", "--allow-network")
        if settings:
            self.order("bot", "config", name, *(f"{key}={value}" for key, value in settings.items()))

    def says(self, text, who="alice"):
        self.send(who, self.bot, text)

    def replies(self, count, who="alice"):
        self.wait_for_messages(who, count, 200)
        return self.inbox(who)

    def turns(self):
        return self.node.bot_stats(self.bot)["turns"]

    def state(self, actor):
        return self.try_order("actor", "state", self.bot, actor).stdout

    def kill_leader(self):
        self.cluster.leader().kill()
        self.node = self.cluster.leader()

    def test_a_saga_retries_an_outage_and_undoes_a_refusal(self):
        def answer(path, body):
            is_refused = path == "/book/hotel" and body.endswith("Rome")
            return (409, "No room.") if is_refused else (503 if len(self.requests) == 1 else 200, "")

        self.found("a")
        self.deploy("trip", service=self.serve_http(answer))
        self.says("Oslo")
        self.says("Rome")
        self.assertEqual(self.replies(2), ["Booked.", "Not booked: No room."])
        self.assertEqual(self.requests[0], self.requests[1])
        paths = "/book/flight /book/hotel /book/car /book/flight /book/hotel /undo/hotel /undo/flight"
        self.assertEqual([path for path, *_ in self.requests[1:]], paths.split())
        self.assertRegex(
            self.try_order("bot", "tail", "trip").stdout,
            r'(?s)"book flight" will be retried: HTTPError.*trip.py:\d+ in post',
        )

    def test_a_cancelled_step_is_not_started_again_after_a_crash(self):
        released = threading.Event()
        self.addCleanup(released.set)

        def answer(path, body):
            if path == "/book/flight":
                released.wait()
            return 200, ""

        self.found("a")
        self.deploy("trip", service=self.serve_http(answer))
        self.says("Oslo")
        wait_for("the step", lambda: self.requests)
        self.order("bot", "pause", "trip")  # so the cancellation is still waiting for its turn after the crash
        self.order("bot", "cancel", "trip", "--user", self.permalink_of("alice"))
        self.node.kill()
        self.serving(self.node)
        self.order("bot", "resume", "trip")
        self.assertRegex(self.replies(1)[0], "^Not booked")
        self.assertEqual([path for path, *_ in self.requests], ["/book/flight", "/undo/flight"])

    def test_an_approval_waits_through_a_restore(self):
        self.found("a")
        self.deploy("approval", manager=self.permalink_of("bob"))
        self.says("submit 7")
        self.wait_for_messages("bob", 1)
        self.assertIn("waits for a signal of type Decide", self.state("expense/7"))
        self.order("backup", self.here / "backup", "--keys-kept-elsewhere")
        self.assertEqual(self.restore(self.here / "backup").returncode, 0)
        self.serving(self.node)
        self.says("approve 7", "bob")
        self.says("reject 7", "bob")
        self.assertEqual(self.replies(2, "bob")[1], "This expense is not waiting for a decision.")
        self.assertEqual(self.replies(1), ["Approved."])

    def test_the_holders_of_a_mutex_never_overlap(self):
        self.found("a")
        self.deploy("mutex")
        for who in "alice", "bob", "alice":
            self.says("printer", who)
        periods = sorted(re.findall(r"\d+", each) for each in self.replies(2) + self.replies(1, "bob"))
        self.assertEqual(sum(periods, []), sorted(sum(periods, [])))

    def test_a_fan_out_survives_a_change_of_leader(self):
        self.found("abc")
        self.deploy("fan_out")
        self.says("1")
        self.wait_for_messages("alice", 1)
        self.order("actor", "stop", "fan_out", "square/#0")
        self.says(str(ACTORS))
        wait_for("many answers", lambda: self.turns() > 1.5 * ACTORS, 200)
        self.kill_leader()
        self.order("actor", "resume", "fan_out", "square/#0")
        self.assertEqual(self.replies(2)[1], str(sum(number**2 for number in range(ACTORS))))

    def test_a_topic_reaches_each_subscriber_once(self):
        self.found("a")
        self.deploy("topic")
        self.says(f"subscribe {READERS}")
        paging = READERS // 200 + 1
        wait_for("the subscriptions", lambda: self.turns() == 2 * READERS + paging, 200)
        self.says("publish hello")
        kill_processes(self.node)
        wait_for("the posts", lambda: self.turns() == 3 * READERS + 2 * paging + 2, 200)
        for number in 0, 200, READERS - 1:
            self.says(f"read {number}")
        self.assertEqual(self.replies(4), ["Published."] + ["hello"] * 3)

    def test_an_agent_repeats_one_step_when_the_leader_is_killed(self):
        is_killed = threading.Event()

        def answer(path, body):
            if len(self.requests) == 10:
                is_killed.wait()
            time.sleep(STEP_S)
            if path == "/model" and len(json.loads(body)) > 20:
                return 200, '{"answer": "42"}'
            return 200, json.dumps({"tool": "search", "text": os.urandom(10_000).hex()})

        self.found("abc")
        self.deploy("agent", service=self.serve_http(answer))
        self.says("Why?")
        wait_for("ten steps", lambda: len(self.requests) >= 10, 200)
        self.assertEqual(self.replies(5), ["Using search."] * 5)
        self.kill_leader()
        is_killed.set()
        self.assertEqual(self.replies(11), ["Using search."] * 10 + ["42"])
        self.assertEqual(list(collections.Counter(self.requests).values()), [1] * 9 + [2] + [1] * 11)

    def test_a_mailing_reaches_each_address_once(self):
        received = []

        class Smtp(socketserver.StreamRequestHandler):
            def handle(self):
                self.wfile.write(b"220\r\n")
                for line in map(bytes.upper, self.rfile):
                    if line.startswith(b"DATA"):
                        self.wfile.write(b"354\r\n")
                        received.extend(
                            re.findall(r"To: (\S+)", b"".join(iter(self.rfile.readline, b".\r\n")).decode())
                        )
                    self.wfile.write(b"221\r\n" if b"QUIT" in line else b"550\r\n" if b"GONE" in line else b"250\r\n")

        addresses = [f"reader{number}@example.org" for number in range(80)]
        self.found("a")
        self.deploy(
            "mailing",
            editor=self.permalink_of("alice"),
            smtp=self.serve(Smtp),
            list=" ".join(["gone@example.org", *addresses]),
        )
        self.says("News")
        self.assertEqual(self.replies(1), ["Sent 80 of 81."])
        self.assertEqual(received, addresses)

    def test_a_long_activity_is_stopped_and_closes_its_connection(self):
        events = []

        class Source(socketserver.StreamRequestHandler):
            def handle(self):
                events.append("opened")
                self.wfile.write(b"one\ntwo\n")
                if len(events) == 1:
                    self.rfile.read()
                    events.append("closed")

        self.found("a")
        self.deploy("long_activity", source=self.serve(Source))
        self.says("start")
        wait_for("the connection", lambda: events)
        self.assertIn("waits for a step", self.state("export/" + self.permalink_of("alice")))
        self.says("stop")
        wait_for("its end", lambda: "closed" in events)
        self.says("start")
        self.assertEqual(self.replies(2), ["Stopped.", "Exported 2 lines."])


if __name__ == "__main__":
    unittest.main()
