"""Exported spans, parsed with OpenTelemetry's own protocol definitions."""
import base64
import http.server
import importlib
import json
import os
import pathlib
import re
import ssl
import subprocess
import sys
import tempfile
import threading
import unittest.mock

from tests.system.gateway.described_http import Client
from tests.system.gateway.gateway_fixture import Gateway
from tests.system.support.desk import PROGRAM, Desk
from tests.system.support.node import Node, make_certificate
from tests.system.support.operating import Operating
from tests.system.support.processes import poll, wait_for
from tests.system.support.talking import Talking

INCLUDE = pathlib.Path("/usr/include")
TRACE, PARENT = "1f" * 16, "2e" * 8


def with_base64_ids(fields):
    """OTLP writes ids in hexadecimal, which is its one difference from the JSON mapping of Protocol Buffers."""
    for name in fields.keys() & {"traceId", "spanId", "parentSpanId"}:
        fields[name] = base64.b64encode(bytes.fromhex(fields[name])).decode()
    return fields


class Export(Desk, Operating):
    def setUp(self):
        bodies, traceparents, is_answering = self.bodies, self.traceparents, self.is_answering = (
            [],
            [],
            threading.Event(),
        )

        class Handler(http.server.BaseHTTPRequestHandler):
            def do_POST(self):
                body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
                if (self.path, self.headers["Content-Type"]) != ("/v1/traces", "application/json"):
                    traceparents.append(self.headers["traceparent"])
                elif is_answering.is_set():
                    bodies.append(body.decode())
                else:  # it hangs, and then loses the request
                    return is_answering.wait()
                self.send_response_only(200)
                self.send_header("Content-Length", "0")
                self.end_headers()

        collector, service = [
            self.enterContext(http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler)) for _ in "12"
        ]
        files = make_certificate(pathlib.Path(self.enterContext(tempfile.TemporaryDirectory())))
        self.enterContext(unittest.mock.patch.dict(os.environ, SSL_CERT_FILE=files["certificate"]))
        tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        tls.load_cert_chain(files["certificate"], files["key"])
        service.socket = tls.wrap_socket(service.socket, server_side=True)
        for server in collector, service:
            threading.Thread(target=server.serve_forever, args=(0.05,), daemon=True).start()
            self.addCleanup(server.shutdown)
        self.addCleanup(is_answering.set)
        tracing, host = {"endpoint": f"http://127.0.0.1:{collector.server_port}"}, f"127.0.0.1:{service.server_port}"
        self.found("abc", lambda cluster: cluster.settings.update(tracing=tracing))
        self.order("bot", "deploy", PROGRAM)
        self.order(
            "bot", "config", "desk", f"service=https://{host}/", "--allow-host", host, "--allow-address", "127.0.0.1"
        )
        definitions = INCLUDE.glob("opentelemetry/proto/**/*.proto")
        subprocess.run(["protoc", f"-I{INCLUDE}", f"--python_out={self.here}", *definitions], check=True)
        sys.path.insert(0, str(self.here))

    def spans(self):
        service = importlib.import_module("opentelemetry.proto.collector.trace.v1.trace_service_pb2")
        parse = importlib.import_module("google.protobuf.json_format").ParseDict
        found = {}
        for body in list(self.bodies):
            request = parse(json.loads(body, object_hook=with_base64_ids), service.ExportTraceServiceRequest())
            for span in (span for each in request.resource_spans for scope in each.scope_spans for span in scope.spans):
                self.assertEqual(found.setdefault(span.span_id, span), span, "a repeated span is identical")
        return {id.hex(): span for id, span in found.items() if span.trace_id.hex() == TRACE}

    def test_a_saga_is_one_tree_across_a_failover_and_a_hanging_collector(self):
        gateway = Gateway(self.cluster, [each.url for each in self.cluster.members])
        self.addCleanup(gateway.shut_down)
        client = Client(gateway, gateway.add_account("web", "--allow", "desk"))
        gateway.start()
        headers = {"traceparent": f"00-{TRACE}-{PARENT}-01", "Idempotency-Key": "1"}
        client.request("POST", "/v1/actors/desk/job/oslo?wait=0", b"saga", headers, 202)
        self.wait_for_state("job/oslo-hotel", "waiting")
        self.cluster.leader().kill()
        self.node = self.cluster.leader()
        client.request("POST", "/v1/actors/desk/job/oslo-hotel?type=Go", b"{}")
        reply = client.request("POST", "/v1/actors/desk/job/oslo?wait=50", b"saga", headers).json["reply"]
        self.assertRegex(reply["text"], "^saga 1 ")

        self.is_answering.set()
        wait_for("the last span", lambda: sum(each.name == "job continue" for each in self.spans().values()) >= 4, 60)
        spans = self.spans()
        roots = [each for each in spans.values() if each.parent_span_id.hex() not in spans]
        self.assertEqual([(each.name, each.parent_span_id.hex()) for each in roots], [("user request", PARENT)])
        names = [each.name for each in spans.values()]
        self.assertEqual([names.count(f"job {each}") for each in ("start", "step", "continue")], [3, 1, 4])
        self.assertTrue(all(0 < each.start_time_unix_nano <= each.end_time_unix_nano for each in spans.values()))
        (traceparent,) = self.traceparents
        self.assertIn(re.fullmatch(f"00-{TRACE}-(.{{16}})-01", traceparent)[1], spans)
        self.assertNotRegex("".join(self.bodies), "oslo|saga|Not today|[0-9a-f]{64}")
        self.assertEqual(self.order("trace", TRACE)[0]["trace_id"], TRACE)


class Refusals(Talking):
    """The answers are those of the OTLP specification."""

    def test_a_collector_with_its_own_authority_and_key_throttles_and_rejects(self):
        answers = [
            (429, '{"code":8,"message":"too many requests for key-0123456789"}'),
            (200, '{"partialSuccess":{"rejectedSpans":"2","errorMessage":"over the limit"}}'),
        ]
        keys = []

        class Handler(http.server.BaseHTTPRequestHandler):
            def do_POST(self):
                self.rfile.read(int(self.headers["Content-Length"]))
                status, body = answers[min(len(keys), 1)]
                keys.append(self.headers["X-Api-Key"])
                self.send_response_only(status)
                self.send_header("Retry-After", "600")
                self.send_header("Content-Length", str(len(body)))
                self.end_headers()
                self.wfile.write(body.encode())

        here = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        collector, files = self.enterContext(http.server.HTTPServer(("127.0.0.1", 0), Handler)), make_certificate(here)
        tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        tls.load_cert_chain(files["certificate"], files["key"])
        collector.socket = tls.wrap_socket(collector.socket, server_side=True)
        threading.Thread(target=collector.serve_forever, args=(0.05,), daemon=True).start()
        self.addCleanup(collector.shutdown)
        (here / "headers").write_text("\ufeff# the tenant\r\nX-Api-Key: key-0123456789\r\n\r\n")
        settings = {
            "tracing.endpoint": f"https://127.0.0.1:{collector.server_port}",
            "tracing.headers_file": here / "headers",
            "tracing.ca_file": files["certificate"],
        }
        self.node = self.enterContext(Node(settings, echo=True))
        self.signet = self.node.signet
        self.signet("id", "new", "alice")
        self.send("alice", "echo", "hello")
        wait_for(
            "the refusal", lambda: "status 429: { code :8, message : too many requests for key-*" in self.node.words()
        )
        self.assertFalse(poll(lambda: len(keys) > 1, 2.5), "it has not waited")
        self.node.stop()
        self.node.start()
        wait_for("the rejection", lambda: "rejected 2 spans: over the limit" in self.node.words())
        self.assertEqual(set(keys), {"key-0123456789"})


if __name__ == "__main__":
    if not (INCLUDE / "opentelemetry/proto").exists():
        print("skipped: the protocol definitions are missing. Next: tools/setup ci")
        sys.exit(77)
    unittest.main()
