"""The web console: what it may load, who may ask, that it shows what the node says, and sees a restart at once."""
import http.client
import json
import os
import pathlib
import re
import signal
import socket
import time
import unittest
from html.parser import HTMLParser

from tests.system.bots.cluster_bots import BOTS, children
from tests.system.support.node import SOURCE, Node


class Outside(HTMLParser):
    """What a page loads, and what it would run or style in place."""

    def __init__(self, text):
        super().__init__()
        self.loads, self.in_place = [], []
        self.feed(text)

    def handle_starttag(self, tag, attributes):
        given = dict(attributes)
        if tag in ("link", "script", "img"):
            self.loads.append(given.get("href") or given.get("src"))
        self.in_place += [name for name in given if name == "style" or name.startswith("on")]
        self.in_place += [tag] if tag == "style" or tag == "script" and "src" not in given else []


class Console(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.node = Node({"admin.listen": "127.0.0.1:0"})
        cls.addClassCleanup(lambda: cls.node.__exit__(None, None, None))
        cls.node.__enter__()
        cls.port = int(re.fullmatch(r"http://127\.0\.0\.1:(\d+)/", cls.node.ready["console"]).group(1))

    def ask(self, path, method="GET", **headers):
        connection = http.client.HTTPConnection("127.0.0.1", self.port, timeout=20)
        self.addCleanup(connection.close)
        connection.request(method, path, headers={name.replace("_", "-"): value for name, value in headers.items()})
        answer = connection.getresponse()
        answer.text = answer.read().decode()
        return answer

    def status(self):
        return json.loads(self.ask("/status").text)

    def test_the_page_loads_only_what_the_node_serves_and_holds_nothing_that_its_policy_forbids(self):
        page = self.ask("/")
        self.assertEqual((page.status, page.getheader("Content-Type")), (200, "text/html; charset=utf-8"))
        found = Outside(page.text)
        self.assertEqual(found.in_place, [])
        self.assertGreaterEqual(len(found.loads), 3)
        kinds = {".css": "text/css; charset=utf-8", ".js": "text/javascript; charset=utf-8", ".svg": "image/svg+xml"}
        for each in found.loads:
            file = self.ask("/" + each)  # beside the page: an address of another host would not be found
            self.assertEqual((file.status, file.getheader("Content-Type")), (200, kinds[pathlib.Path(each).suffix]), each)
            self.assertEqual(file.text, (SOURCE / "actors/admin/console" / each).read_text())

    def test_every_answer_keeps_other_pages_away(self):
        for path in ("/", "/console.js", "/status", "/healthz", "/nothing"):
            answer = self.ask(path, Origin="http://elsewhere.example")
            policy = answer.getheader("Content-Security-Policy")
            for rule in ("default-src 'none'", "script-src 'self'", "frame-ancestors 'none'"):
                self.assertIn(rule, policy.split("; "), path)
            self.assertEqual(answer.getheader("X-Content-Type-Options"), "nosniff")
            self.assertEqual(answer.getheader("Cross-Origin-Resource-Policy"), "same-origin")
            self.assertEqual([name for name, _ in answer.getheaders() if name.lower().startswith("access-control")], [])

    def test_one_can_only_look(self):
        for path in ("/", "/status", "/console.js"):
            for method in ("POST", "PUT", "DELETE", "OPTIONS"):
                self.assertEqual(self.ask(path, method).status, 405, (method, path))
        whole, head = self.ask("/"), self.ask("/", "HEAD")
        self.assertEqual((head.status, head.text), (200, ""))
        self.assertEqual(head.getheader("Content-Length"), str(len(whole.text.encode())))

    def test_a_name_that_somebody_has_pointed_here_gets_nothing(self):
        for host in ("console.example", f"127.0.0.1.example:{self.port}", "localhost.example", "", "[::1].example"):
            for path in ("/", "/console.js", "/status"):
                answer = self.ask(path, Host=host)
                self.assertEqual(answer.status, 421, (host, path))
                self.assertNotIn("node-1", answer.text)
            self.assertEqual(self.ask("/healthz", Host=host).status, 200)  # load balancers use any name
        for host in ("localhost", f"LOCALHOST:{self.port}", "127.0.0.1", "10.1.2.3:80", f"[::1]:{self.port}"):
            self.assertEqual(self.ask("/status", Host=host).status, 200, host)

    def test_a_page_gives_no_orders_through_a_tunnel_to_the_socket(self):
        connection = http.client.HTTPConnection("localhost")
        connection.sock = socket.socket(socket.AF_UNIX)
        connection.sock.connect(str(self.node.data / "admin.sock"))
        self.addCleanup(connection.close)
        connection.request("POST", "/cluster", '{"do":"status"}', {"Origin": "http://localhost:3000", "Content-Type": "text/plain"})
        self.assertEqual(connection.getresponse().status, 403)

    def test_page_and_command_have_one_source(self):
        told = json.loads(self.node.signet("status", "--data", self.node.data, "--json").stdout)
        self.assertEqual(told.keys(), self.status().keys())
        self.assertEqual((told["ready"], told["problems"]), (True, []))

    def test_everything_that_the_page_draws_is_in_the_status(self):
        status = self.status()
        paths = set(re.findall(r"'([a-z-]+(?:\.[a-z_]+)+)'", (SOURCE / "actors/admin/console/console.js").read_text()))
        self.assertGreater(len(paths), 25)
        # The first comes with the first seal, the second with the first peer.
        for path in paths - {"seals.age_s", "links.peers"}:
            at = status
            for key in path.split("."):
                self.assertIn(key, at, path)
                at = at[key]

    def test_the_restart_of_a_process_is_seen_within_two_seconds(self):
        self.node.signet("bot", "deploy", BOTS / "bot_counter", "--data", self.node.data)

        def counter():
            return next((bot["here"] for bot in self.status()["bots"] if bot["name"] == "counter" and bot["here"]), {})
        deadline = time.monotonic() + 30
        while counter().get("host") != "ready" and time.monotonic() < deadline:
            time.sleep(0.05)
        self.assertEqual((counter()["host"], counter()["hosts_lost"]), ("ready", 0))
        victims = children(self.node.process.pid)
        self.assertEqual(len(victims), 1)
        os.kill(victims[0], signal.SIGKILL)
        killed = time.monotonic()
        while (counter()["hosts_lost"], counter()["host"]) != (1, "ready"):
            self.assertLess(time.monotonic() - killed, 2)
            time.sleep(0.05)
        self.assertIn("signal 9", counter()["last_cause"])
        self.assertEqual(len(children(self.node.process.pid)), 1)


if __name__ == "__main__":
    unittest.main()
