"""Nodes as they are deployed: under the system call filter of the shipped systemd unit, and one of them behind a NAT."""
import contextlib
import os
import socket
import threading
import unittest

from tests.system.bots.system_calls import allowed_by_unit, only
from tests.system.support.cluster import free_ports, wait_for
from tests.system.support.node import SOURCE
from tests.system.support.operating import Operating, flip, flip_record, whole_files


def pour(source, sink):
    with contextlib.suppress(OSError):
        while data := source.recv(65536):
            sink.sendall(data)
    with contextlib.suppress(OSError):
        sink.shutdown(socket.SHUT_RDWR)


def forward(listener, port):
    with contextlib.suppress(OSError):
        while outside := listener.accept()[0]:
            with contextlib.suppress(ConnectionError):
                inside = socket.create_connection(("127.0.0.1", port))
                for ends in (outside, inside), (inside, outside):
                    threading.Thread(target=pour, args=ends, daemon=True).start()


@unittest.skipIf("ASAN_OPTIONS" in os.environ, "AddressSanitizer looks for leaks by tracing, which the unit forbids")
class Deployed(Operating):
    def prepare(self, cluster):
        for each in cluster.members:
            each.before_start = only(allowed_by_unit(SOURCE / "tools/systemd/signet@.service"))
        behind = cluster["b"]
        (behind.link_listener,) = free_ports(1)
        listener = self.enterContext(socket.create_server(("127.0.0.1", behind.link)))
        threading.Thread(target=forward, args=(listener, behind.link_listener), daemon=True).start()

    def test_they_repair_compact_and_claim_no_synchronised_clock(self):
        a, b, c = self.found("abc", self.prepare, scrub_interval_s=1)
        self.assertEqual([each.status()["clock"]["synchronised"] for each in (a, b, c)], [False] * 3)
        content = self.send_file("alice", "bob")
        b.stop()
        flip_record(b, 3)
        flip(whole_files(b)[0], 50_000)
        b.start()
        wait_for(
            "b has healed", lambda: b.status().get("healed") and "file_damaged" in b.words() and whole_files(b), 90
        )
        self.serving(a, b, c)
        self.assertEqual(self.signet("compact", "--data", b.data).stderr, "")
        self.assertEqual(self.saved("bob"), [content])
        b.stop()
        b.verify()


if __name__ == "__main__":
    unittest.main()
