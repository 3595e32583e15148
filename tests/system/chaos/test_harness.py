"""Tests of the chaos harness itself, without nodes: what faults do to the network, what can be drawn, what is read."""
import itertools
import json
import os
import pathlib
import random
import socket
import subprocess
import sys
import tempfile
import threading
import time
import unittest
from unittest import mock

from tools.chaos import clients
from tools.chaos import links
from tools.chaos import sandbox
from tools.chaos.whole_product import schedule
from tools.chaos.whole_product.environment import Environment
from tools.chaos.whole_product.model import Finding
from tools.chaos.whole_product.operations import partition
from tools.chaos.whole_product.setup import Setup

CHAOS = pathlib.Path(__file__).resolve().parents[3] / "tools/chaos"


class FakeNode:
    def __init__(self, number):
        self.name = "abcdefg"[number]


def plan(variant, count, seed):
    """(nodes, leader, cuts, minority), all by name."""
    nodes = list("abcde"[:count])
    leader = nodes[seed % count]
    cut = partition.plan(variant, leader, [node for node in nodes if node != leader], random.Random(seed))
    return nodes, leader, set(cut.pairs), cut.minority


def environment_without_nodes(count, operations):
    cluster = mock.Mock(nodes=[FakeNode(i) for i in range(count)])
    cluster.find_leader.return_value = cluster.nodes[0]
    with mock.patch.object(Setup, "start_cluster", return_value=mock.MagicMock()):
        env = Environment(Setup(1, count, ["histories"], operations))
    env.cluster = cluster
    return env


class Partitions(unittest.TestCase):
    def each(self, *variants):
        for variant, count, seed in itertools.product(variants or partition.VARIANTS, (3, 5), range(10)):
            with self.subTest(variant, count=count, seed=seed):
                yield plan(variant, count, seed)

    def test_each_cuts_something(self):
        for _, _, cuts, _ in self.each():
            self.assertGreater(len(cuts), 0)

    def test_a_partition_is_measured_and_healed(self):
        env = environment_without_nodes(3, [])
        env.cluster.stopped.return_value = 7
        with mock.patch.multiple(partition, unfinished_turns=mock.MagicMock(), occasional_kill=mock.MagicMock()), \
                mock.patch("time.sleep") as sleep:
            partition.run(env, random.Random(0), "isolate_leader")
        self.assertGreater(sleep.call_args[0][0], 0.3)
        self.assertEqual([call[0] for call in env.cluster.method_calls],
                         ["find_leader", *["cut"] * 4, "stopped", "history.write", "heal"])
        recorded = env.cluster.history.write.call_args.kwargs
        self.assertEqual((recorded["effect"]["value"], recorded["minority"]), (7, ["a"]))

    def test_a_minority_is_one_that_reaches_no_majority(self):
        for nodes, _, cuts, minority in self.each():
            for name in minority:
                with_it = [n for n in nodes if n != name and (name, n) not in cuts and (n, name) not in cuts]
                self.assertLess(1 + len(with_it), len(nodes) // 2 + 1)

    def test_leaders_are_cut_off_or_kept_as_the_name_says(self):
        for _, leader, _, minority in self.each("isolate_leader", "split_leader_in_minority"):
            self.assertIn(leader, minority)
        for _, leader, _, minority in self.each("isolate_follower", "split_leader_in_majority"):
            self.assertNotIn(leader, minority)
            self.assertTrue(minority)

    def test_one_way_cuts_are_one_way(self):
        for _, _, cuts, _ in self.each("leader_hears_nobody", "nobody_hears_leader", "follower_hears_nobody",
                                       "nobody_hears_follower"):
            self.assertFalse({(b, a) for a, b in cuts} & cuts)

    def test_over_a_bridge_everybody_is_reached(self):
        for nodes, _, cuts, _ in self.each("bridge_over_leader", "bridge_over_follower"):
            self.assertEqual(len(set(nodes) - {name for pair in cuts for name in pair}), 1)

    def test_in_a_ring_everybody_is_heard_by_somebody(self):
        for nodes, _, cuts, _ in self.each("ring"):
            for node in nodes:
                heard = [n for n in nodes if n != node and (node, n) not in cuts]
                self.assertEqual(len(heard), 1 if len(nodes) == 3 else 2)

    def test_the_same_seed_draws_the_same(self):
        for variant in partition.VARIANTS:
            self.assertEqual(plan(variant, 5, 4), plan(variant, 5, 4))


class Proxy(unittest.TestCase):
    """One connection through the proxy to a server that echoes."""

    def setUp(self):
        self.server = socket.create_server(("127.0.0.1", 0))
        self.addCleanup(self.server.close)
        threading.Thread(target=self.echo, daemon=True).start()
        self.links = links.Links(1)
        self.addCleanup(self.links.close)
        self.a, self.b = FakeNode(0), FakeNode(1)
        for node in (self.a, self.b):
            node.host = sandbox.Host(0)
            node.link_address = "127.0.0.1:%d" % self.server.getsockname()[1]
        self.links.add(self.a, [self.b])

    def echo(self):
        def serve(connection):
            try:
                while content := connection.recv(65536):
                    connection.sendall(content)
            except OSError:
                pass
        while True:
            try:
                connection, _ = self.server.accept()
            except OSError:
                return
            threading.Thread(target=serve, args=(connection,), daemon=True).start()

    def dial(self):
        host, port = self.links.address(self.a, self.b).split(":")
        connection = socket.create_connection((host, int(port)), 10)
        self.addCleanup(connection.close)
        return connection

    def exchange(self, connection, content):
        connection.sendall(content)
        got = b""
        while len(got) < len(content):
            more = connection.recv(65536)
            if not more:
                break
            got += more
        return got

    def test_it_passes_what_it_gets(self):
        content = os.urandom(3 << 20)
        connection = self.dial()
        threading.Thread(target=connection.sendall, args=(content,), daemon=True).start()
        self.assertEqual(self.exchange(connection, b""), b"")
        got = b""
        while len(got) < len(content):
            got += connection.recv(1 << 16)
        self.assertEqual(got, content)

    def test_slices_and_delays_keep_bytes_and_order(self):
        self.links.set(self.a, self.b, {"slice": 3})
        self.links.set(self.b, self.a, {"delay_ms": 20, "jitter_ms": 20})
        content = os.urandom(5000)
        begun = time.monotonic()
        self.assertEqual(self.exchange(self.dial(), content), content)
        self.assertGreaterEqual(time.monotonic() - begun, 0.02)
        self.assertGreater(self.links.count("sliced"), 1000)
        self.assertGreater(self.links.count("delayed"), 0)

    def test_what_is_held_comes_later_whole(self):
        connection = self.dial()
        self.assertEqual(self.exchange(connection, b"one"), b"one")
        self.links.set(self.a, self.b, {"hold": True})
        connection.sendall(b"two")
        connection.settimeout(0.3)
        with self.assertRaises(TimeoutError):
            connection.recv(10)
        self.assertGreater(self.links.count("held"), 0)
        self.links.pass_all()
        connection.settimeout(10)
        self.assertEqual(self.exchange(connection, b""), b"")
        self.assertEqual(connection.recv(10), b"two")

    def test_what_is_sunk_never_comes(self):
        connection = self.dial()
        self.assertEqual(self.exchange(connection, b"one"), b"one")
        self.links.set(self.a, self.b, {"sink": True})
        connection.sendall(b"two")
        while self.links.count("sunk") == 0:
            time.sleep(0.01)
        self.links.pass_all()
        self.assertEqual(self.exchange(connection, b"three"), b"three")

    def test_a_reset_is_one(self):
        connection = self.dial()
        self.assertEqual(self.exchange(connection, b"one"), b"one")
        self.links.reset(self.a)
        with self.assertRaises(ConnectionResetError):
            connection.recv(10)
        self.assertGreater(self.links.count("resets"), 0)


class Schedule(unittest.TestCase):
    def draw(self, count, operations, rounds):
        drawing = schedule.Schedule(environment_without_nodes(count, operations))
        for _ in range(rounds):
            drawing.executed.append(drawing.next_operation())
        return sorted(drawing.executed)

    def test_what_is_impossible_is_not_drawn(self):
        self.assertEqual(self.draw(1, ["partition", "kill"], 4), ["kill:one"] * 2 + ["kill:storm"] * 2)
        with self.assertRaises(SystemExit):
            self.draw(3, ["recover_node:two_lost"], 1)

    def test_every_variant_runs_before_one_is_repeated(self):
        self.assertEqual(self.draw(3, ["partition"], 12), sorted(schedule.variants_of("partition")))

    def test_every_operation_has_a_workload(self):
        histories = schedule.WORKLOADS["histories"]
        self.assertLessEqual({*histories.SHARED_OPERATIONS, *histories.OWN_OPERATIONS}, set(schedule.OPERATIONS))
        for operation, expected in ("kill:all", [True, True]), ("restore", [False, True]), ("fence", [True, False]):
            self.assertEqual([schedule.is_pair(name, operation) for name in ("histories", "plain")], expected)

    def test_a_fault_without_an_effect_is_a_finding(self):
        with self.assertRaisesRegex(Finding, "fault-without-effect"):
            environment_without_nodes(3, []).show_effect("packets dropped", 0)

    def test_an_unknown_operation_is_an_error(self):
        done = subprocess.run([sys.executable, CHAOS / "product", "--operations", "kill:nobody"], capture_output=True, text=True)
        self.assertEqual(done.returncode, 2)
        self.assertIn("kill:majority", done.stderr)


class Histories(unittest.TestCase):
    def test_a_tail_gives_whole_lines_once(self):
        with tempfile.TemporaryDirectory() as folder:
            path = pathlib.Path(folder) / "x.jsonl"
            tail = clients.Tail(path)
            self.assertEqual(tail.lines(), [])
            path.write_text('{"a": 1}\n{"a"')
            self.assertEqual(tail.lines(), [{"a": 1}])
            self.assertEqual(tail.lines(), [])
            path.write_text('{"a": 1}\n{"a": 2}\n')
            self.assertEqual(tail.lines(), [{"a": 2}])

    def test_the_checker_reads_files_alone(self):
        with tempfile.TemporaryDirectory() as folder:
            folder = pathlib.Path(folder)
            (folder / "x.history.jsonl").write_text(json.dumps({"t": 1, "kind": "unexpected", "what": "a test"}) + "\n")
            (folder / "log.jsonl").write_text("")
            done = subprocess.run([sys.executable, CHAOS / "check.py", folder, folder / "log.jsonl"],
                                  capture_output=True, text=True)
        self.assertEqual(done.returncode, 1)
        self.assertIn("client: a test", done.stdout)
        self.assertIn("this run shows nothing", done.stdout)


INSIDE = """
import sys; sys.path.insert(0, sys.argv[1])
import socket, subprocess
from tools.chaos import sandbox
sandbox.enter()
if not sandbox.has_namespaces():
    print("SKIP"); sys.exit()
a, b = sandbox.Host(0), sandbox.Host(1)
def reaches():
    server = subprocess.Popen([*b.enter_command(), sys.executable, "-c",
        "import socket; s = socket.create_server(('', 9)); print(1, flush=True); s.settimeout(5); s.accept()"],
        stdout=subprocess.PIPE, stderr=subprocess.DEVNULL)
    server.stdout.readline()
    done = subprocess.run([*a.enter_command(), sys.executable, "-c",
        f"import socket; socket.create_connection(('{b.address}', 9), 0.5)"], stderr=subprocess.DEVNULL)
    server.kill(); server.wait()
    return done.returncode == 0
before = reaches()
b.drop_from(a.address)
during, dropped = reaches(), b.dropped()
b.pass_all()
print(before, during, dropped > 0, reaches())
"""


class Sandbox(unittest.TestCase):
    def test_hosts_reach_each_other_unless_cut(self):
        env = {k: v for k, v in os.environ.items() if k != "SIGNET_CHAOS_INSIDE"}
        with tempfile.NamedTemporaryFile("w", suffix=".py") as program:
            program.write(INSIDE)
            program.flush()
            done = subprocess.run([sys.executable, program.name, CHAOS.parents[1]], env=env, capture_output=True,
                                  text=True, timeout=50)
        if "SKIP" in done.stdout:
            self.skipTest("no namespaces here")
        self.assertEqual(done.stdout.split(), ["True", "False", "True", "True"], done.stderr)


if __name__ == "__main__":
    unittest.main()
