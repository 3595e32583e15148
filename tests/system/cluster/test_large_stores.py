"""Stores beyond the 64 GiB that commands map by themselves. A hook lowers that: LIMIT_MIB=1024 makes a store of 3 GiB."""
import os
import signal
import struct
import subprocess
import sys
import unittest

from tests.system.support.cluster import wait_for
from tests.system.support.node import Node, binary
from tests.system.support.talking import Talking

LIMIT = int(os.environ.get("LIMIT_MIB", 16)) << 20


class LargeStores(Talking):
    def setUp(self):
        self.node = self.enterContext(Node({"storage.map_bytes": 128 << 30}))
        self.file = self.node.data / "data.mdb"
        self.meet()
        self.order("member", "quota", "--bytes-per-day", 1 << 40, "--inbox-bytes", 1 << 40)

    def signet(self, *words):
        return self.node.signet(*words, timeout=900)

    def grow_to(self, size):
        while self.file.stat().st_size < size:
            self.send("alice", "bob", "x" * 100_000, "--count", min(500, LIMIT // 400_000))

    def begin(self, *words):
        process = self.enterContext(
            subprocess.Popen(
                [binary(), *words], env=self.node.environment(), cwd=self.node.directory, stdout=subprocess.PIPE
            )
        )
        self.addCleanup(process.kill)
        return process

    def verified(self, data, *words):
        self.assertIn("verify OK", self.signet("verify", data, *words).stdout)

    def test_three_times_the_limit(self):
        usual = self.node.environment()
        self.node.environment = lambda: {**usual, "SIGNET_MAP_BYTES": str(LIMIT)}
        self.grow_to(LIMIT // 2)
        early = self.begin("backup", "early", "--data", self.node.data)
        wait_for("it reads", lambda: any(self.node.directory.glob("early*")))
        early.send_signal(signal.SIGSTOP)
        log = self.begin("log", self.node.data, "--contents", "--limit", "40")
        log.stdout.readline()
        self.grow_to(3 * LIMIT)  # out of the maps of both
        early.send_signal(signal.SIGCONT)
        self.assertEqual((len(log.stdout.readlines()), log.wait(), early.wait()), (39, 0, 0))

        late = self.begin("backup", "late", "--data", self.node.data)
        self.grow_to(3 * LIMIT + LIMIT // 4)
        self.assertEqual(late.wait(), 0)
        self.signet("restore", "late", "--data", "restored", "--new-keys")
        self.signet("encryption", "new-key", "key")
        self.signet("encryption", "on", "--data", "restored", "--key-file", "key")
        self.verified("restored", "--key-file", "key")
        self.node.stop()
        self.verified(self.node.data)
        print(
            f"limit {LIMIT >> 20} MiB, store {self.file.stat().st_size >> 20} MiB: backup, restore, encryption, verify OK",
            file=sys.stderr,
        )

    def test_the_newest_pages_lie_beyond_64_gib(self):
        self.node.stop()
        with open(self.file, "r+b") as file:
            page = struct.unpack_from("<I", file.read(44), 40)[0]
            for meta in (0, page):
                os.pwrite(file.fileno(), struct.pack("<Q", (65 << 30) // page - 1), meta + 136)  # the last page in use
            file.truncate(65 << 30)
        self.node.start()
        self.grow_to((65 << 30) + (1 << 20))
        sent = self.send("alice", "him", "far out")
        self.assertIn(sent["link"], self.signet("log", self.node.data, "--from", sent["index"]).stdout)
        self.order("backup", "far")
        self.node.stop()
        self.verified(self.node.data)
        self.assertLess(self.order("compact")[0]["after_bytes"], 1 << 30)
        self.node.start()
        self.assertEqual(self.inbox("him"), ["far out"])


if __name__ == "__main__":
    unittest.main()
