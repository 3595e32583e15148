"""signet send --file and inbox --save on three nodes, under kill -9. MB=1000 and KILLS=100 are the long forms."""
import collections
import filecmp
import json
import os
import pathlib
import random
import re
import shutil
import signal
import subprocess
import time
import unittest

from tests.system.files.filing import Filing, on_disk
from tests.system.support.cluster import wait_for
from tests.system.support.node import binary
from tests.system.support.scale import scaled


def own_memory(process):
    found = re.search(r"RssAnon:\s*(\d+)", pathlib.Path(f"/proc/{process.pid}/status").read_text())
    return int(found[1]) / 1000 if found and "ASAN_OPTIONS" not in os.environ else 0


def bytes_in(directory):
    try:
        return sum(each.stat().st_size for each in directory.glob("*"))
    except FileNotFoundError:  # it has just got its name
        return bytes_in(directory)


class Transfers(Filing):
    def setUp(self):
        self.three_nodes(file_bytes_max=2**31)
        self.order("member", "quota", "--bytes-per-day", "unlimited", "--inbox-bytes", "unlimited")
        self.here, self.nodes, self.draw = self.cluster.directory, self.cluster.members, random.Random(19)

    def add_people(self, readers):
        for who in ("alice", *map(str, range(1, readers + 1))):
            self.signet("id", "new", "p" + who)
            self.talk("inbox", "--as", "p" + who, "--wait", 0)

    def write(self, name, megabytes):
        with open(self.here / name, "wb") as file:
            file.writelines(self.draw.randbytes(10**6) for _ in range(megabytes))

    def begin(self, at, *words):
        process = self.enterContext(
            subprocess.Popen(
                [binary(), *words, "--node", at.url],
                env=self.cluster.environment(),
                cwd=self.here,
                stdout=subprocess.DEVNULL,
            )
        )
        self.addCleanup(process.kill)
        return process

    def end_with(self, count):
        wait_for(
            "every copy", lambda: all([len(name) for name in on_disk(each)] == [64] * count for each in self.nodes), 120
        )
        for each in self.nodes:
            each.stop()
            self.assertEqual(each.verify()["files"], count)

    def test_a_large_file_to_several_readers_while_the_leader_is_killed_twice(self):
        readers = scaled(small=3, full=5)  # each node serves at least one
        self.add_people(readers)
        megabytes, idle = int(os.environ.get("MB", 70)), min(own_memory(each.process) for each in self.nodes)
        self.write("film", megabytes)
        kills_at, most = [megabytes * 2e6 / 3, megabytes * 1e6 / 3], {"node": 0, "client": 0}

        def watch(process):
            while process.poll() is None:
                most.update(
                    client=max(most["client"], own_memory(process)),
                    node=max(most["node"], *(own_memory(each.process) - idle for each in self.nodes)),
                )
                if kills_at and bytes_in(self.node.data / "files") > kills_at[-1]:
                    process.send_signal(signal.SIGSTOP)  # or it may be through before there is a leader to kill
                    kills_at.pop()
                    leader = self.cluster.leader()
                    leader.kill(), leader.start()
                    process.send_signal(signal.SIGCONT)
                time.sleep(0.005 if kills_at else 0.02)
            self.assertEqual(process.returncode, 0)

        for number in range(1, readers + 1):
            watch(
                self.begin(
                    self.node, "send", "--as", "palice", "--to", f"p{number}", "--file", "film", "--privacy", "required"
                )
            )
            self.cluster.wait_until_all_follow()
            watch(
                self.begin(
                    self.nodes[number % 3], "inbox", "--as", f"p{number}", "--save", "saved", "--follow", "--limit", "1"
                )
            )
            self.assertTrue(filecmp.cmp(self.here / "film", self.here / "saved/film", shallow=False))
            shutil.rmtree(self.here / "saved")
        self.end_with(1)
        print(
            f"{megabytes} MB, equal at {readers} readers, once on each node; a node took {most['node']:.0f} MB above idle, a client {most['client']:.0f} in all"
        )
        self.assertTrue(not kills_at and max(most.values()) < 50)

    def under_fire(self, killed, watched, *words):
        """Until it has ended well. Each time it has moved a little, somebody dies."""
        while True:
            self.cluster.wait_until_all_follow()
            at, leader = self.draw.choice(self.nodes), self.cluster.leader()
            directory, process = watched(at), self.begin(at, *words)
            goal = bytes_in(directory) + self.draw.randrange(6 * 10**6)
            while process.poll() is None and not (bytes_in(directory) > goal and any(directory.glob("*.part"))):
                time.sleep(0.002)
            victim = None
            if process.poll() is None:
                kind, victim = self.draw.choice(
                    [("clients", process), ("clients", process), ("nodes", at), ("leaders", leader)]
                )
                killed[kind] += 1
                victim.kill()
                if victim is not process:
                    victim.start()
            self.assertTrue(process.wait(120) == 0 or victim)  # only the file is tried again by itself, not its message
            for each in self.here.glob("saved/[0-9]*"):
                self.assertTrue(filecmp.cmp(each, self.here / each.name, shallow=False))
            if process.returncode == 0:
                return

    def test_kills_lose_nothing_and_leave_nothing_half_there(self):
        self.add_people(1)
        killed, names = collections.Counter(), set()
        while killed.total() < int(os.environ.get("KILLS", 8)):
            names.add(name := str(len(names)))
            self.write(name, 20)
            self.under_fire(
                killed, lambda at: at.data / "files", "send", "--as", "palice", "--to", "p1", "--file", name
            )
            self.under_fire(
                killed, lambda _: self.here / "saved", "inbox", "--as", "p1", "--save", "saved", "--wait", "2"
            )
            self.assertEqual(set(os.listdir(self.here / "saved")), names)
        self.end_with(len(names))
        print(f"{len(names)} files, each whole at its reader and once on each node; killed: {json.dumps(killed)}")


if __name__ == "__main__":
    unittest.main()
