"""The typed admin API: a node refuses fields of a wrong type, and the command line works with other releases."""
import http.server
import json
import os
import socketserver
import subprocess
import tempfile
import threading
import unittest
from typing import Any

from tests.system.support.cluster import AdminConnection, wait_for
from tests.system.support.node import Node, binary

WRONG_TYPES: list[tuple[str, dict[str, Any], str]] = [
    ("/backup", {"files_missing": "none"}, "files_missing"),
    ("/bots", {"do": "show", "bot": 5}, "bot"),
    ("/bots", {"do": "store", "part": -1}, "part"),
    ("/bots", {"do": "configure", "bot": "echo", "set": {"a": 1}}, "set.a"),
    ("/clock", {"do": ["accept"]}, "do"),
    ("/cluster", {"do": "transfer", "node": 5}, "node"),
    ("/cluster", {"do": "add", "node": "b", "votes": "yes"}, "votes"),
    ("/files", {"do": "repair", "files": [1]}, "files[]"),
    ("/retention", {"do": "set", "read": 2**32 + 1}, "read"),
    ("/roster", {"do": "quota", "who": None, "inbox_bytes": 1}, "who"),
    ("/settings", {"do": None}, "do"),
    ("/watchers", {"do": "grant", "days": 1.5}, "days"),
]


class Requests(unittest.TestCase):
    def test_a_field_of_a_wrong_type_is_refused_by_name(self) -> None:
        with Node(echo=True) as node:
            wait_for("the echo bot", lambda: "echo" in node.signet("bot", "list", "--data", node.data, "--json").stdout)
            for path, request, field in WRONG_TYPES:
                connection = AdminConnection(node.data / "admin.sock")
                self.addCleanup(connection.close)
                connection.request("POST", path, json.dumps(request))
                answer = connection.getresponse()
                refusal = json.loads(answer.read())
                self.assertEqual((answer.status, refusal["error"]), (409, "configuration"), request)
                self.assertIn(f'the field "{field}" must be', refusal["context"])
            self.assertTrue(node.status()["ready"])


class OtherReleases(unittest.TestCase):
    def run_against(self, answer: object, *command: str) -> str:
        """Runs a command against a fake node that gives this answer to every request."""

        class Handler(http.server.BaseHTTPRequestHandler):
            def do_POST(self) -> None:
                self.rfile.read(int(self.headers.get("Content-Length", 0)))
                body = json.dumps(answer).encode()
                self.wfile.write(b"HTTP/1.1 200 OK\r\nContent-Length: %d\r\n\r\n%s" % (len(body), body))

            do_GET = do_POST

        with tempfile.TemporaryDirectory() as data:
            with socketserver.UnixStreamServer(os.path.join(data, "admin.sock"), Handler) as server:
                threading.Thread(target=server.handle_request, daemon=True).start()
                return subprocess.check_output([binary(), *command, "--data", data], text=True, timeout=60)

    def test_json_output_keeps_unknown_fields_and_adds_no_missing_ones(self) -> None:
        answer = {"node": "a", "added_later": {"list": [1, 2.5]}}
        for command in (["status"], ["cluster", "status"], ["retention", "show"], ["bot", "stats", "echo"]):
            self.assertEqual(json.loads(self.run_against(answer, *command, "--json")), answer, command)

    def test_text_output_tolerates_missing_and_changed_fields(self) -> None:
        shown = self.run_against({"node": "a", "replica": {"role": "leader", "term": "7"}, "bots": {}}, "status")
        self.assertIn("role leader  term 0", shown)
        members = [{"node": "a", "role": "voter", "linked": True, "alive": True}]
        shown = self.run_against({"leader": "a", "members": members}, "cluster", "status")
        self.assertIn("a  id 0  voter  linked", shown)
        self.assertNotIn("does not answer", shown)


if __name__ == "__main__":
    unittest.main()
