"""The second half of tools/bench/compare, which says what it does: three Signet nodes, one Signet node, and a JetStream
stream of three replicas, the same work for each, on this machine. Standard library only."""
import os
import shutil
import statistics
import sys
import tempfile
import time

import compare  # adds tests/system/support to the path
from cluster import LIMITS_FOR_LOAD, Cluster
from jetstream import JetStream

RUNS, SECONDS, SIZE, BATCH = compare.RUNS, compare.SECONDS, compare.SIZE, compare.BATCH
WARMUP = 1
CATCH_UP_ENTRIES = int(os.environ["CATCH_UP"])
PAIRS = (1, 10)
# What each publisher may have under way; of several the best is taken. Signet: batches, of which it allows 32.
WINDOWS = {
    "three Signet nodes": {1: [32], 10: [4, 16]},
    "one Signet node": {1: [32], 10: [4, 16]},
    "JetStream, 3 replicas": {1: [500, 2000, 8000], 10: [100, 400]},
}
SIDES = tuple(WINDOWS)


class Signet(Cluster):
    """Nodes on loopback; clients attach to the leader."""

    def __init__(self, count):
        settings = {"node": {"echo_bot": False}, "limits": LIMITS_FOR_LOAD, "storage": {"map_bytes": 16 << 30}}
        super().__init__("abc"[:count], settings, linked=count > 1)

    def start(self, tries=3):
        super().start(tries)
        self.entry = self.leader()
        self.entry.wait_until_listening(self.entry.mqtt)
        self.entry.lift_quotas(check=False)

    def run(self, pairs, size, window, seconds, batch=BATCH):
        assert size == SIZE
        return compare.bench(self.entry, "--pairs", pairs, "--batch", batch, "--window", window, "--seconds", seconds,
                             "--warmup", WARMUP)


def make(side, root, serial):
    return JetStream(root, f"jetstream-{next(serial)}") if "JetStream" in side else Signet(3 if "three" in side else 1)


def cpu_seconds(servers):
    """What these processes have used so far."""
    return sum(each.cpu_seconds() for each in servers.running())


def one(servers, side, pairs, window, seconds, **more):
    before = cpu_seconds(servers)
    out = compare.checked(f"{side}, {pairs} pairs", servers.run(pairs, SIZE, window, seconds, **more))
    # All of the run, logins and warm-up too, for all that it carried.
    out["servers_us"] = 1e6 * (cpu_seconds(servers) - before) / max(1, out["received"])
    return out


def alone(servers, side):
    """One message at a time."""
    return one(servers, side, 1, 1, SECONDS, **({} if "JetStream" in side else {"batch": 1}))


def best_windows(side, root, serial):
    with make(side, root, serial) as servers:
        return {pairs: max(windows, key=lambda w: one(servers, side, pairs, w, 1)["acked_per_s"])
                for pairs, windows in WINDOWS[side].items()}


def catch_up(leader_restarted):
    """An empty node takes over a log of entries with one message each."""
    with Signet(3) as cluster:
        empty = cluster.followers()[0]
        empty.stop()
        held = empty.log()[-1]["index"]
        side = cluster.leader(10)
        compare.checked("filling the log", compare.bench(side, "--pairs", 16, "--batch", 1, "--window", 32, "--presign",
                                                         "--messages", CATCH_UP_ENTRIES // 16, "--patience", 60))
        if leader_restarted:
            for node in cluster.running():
                node.stop()
            for node in cluster.members:
                if node is not empty:
                    node.start()
        leader = cluster.leader(30)
        goal = leader.replica()["applied_index"]
        begun = time.monotonic()
        empty.start()
        first = None
        while (at := empty.replica().get("applied_index", 0)) < goal:
            if first is None and at > held:
                first = (time.monotonic(), at)
            if time.monotonic() > begun + 120:
                raise SystemExit(f"compare: the empty node has {at} of {goal} entries after 2 minutes")
            time.sleep(0.01)
        end = time.monotonic()
        since, there = first or (begun, held)
        return {"entries": goal - held, "seconds": end - begun, "per_s": (goal - there) / max(0.001, end - since),
                "us_empty": 1e6 * empty.cpu_seconds() / (goal - held)}


def main():
    # On the disk that nodes would use, not in /tmp, which may be memory.
    root = tempfile.mkdtemp(prefix="signet-compare-", dir=os.environ.get("COMPARE_DIR", "/var/tmp"))
    tempfile.tempdir = root
    say = lambda text: print(text, file=sys.stderr, flush=True)
    serial = iter(range(10_000))
    before, load = compare.steal(), os.getloadavg()[0]
    results, caught_up = {}, {}
    try:
        windows = {}
        for side in SIDES:
            say(f"{side}: choosing the window size")
            windows[side] = best_windows(side, root, serial)

        def all_work(side):
            with make(side, root, serial) as servers:
                return {**{pairs: one(servers, side, pairs, windows[side][pairs], SECONDS) for pairs in PAIRS},
                        "alone": alone(servers, side)}

        say(f"{RUNS} rounds of {len(SIDES)} systems")
        results = compare.in_rounds(SIDES, all_work)
        for restarted in (False, True):
            say(f"an empty node catches up on {CATCH_UP_ENTRIES} entries")
            caught_up[restarted] = catch_up(restarted)
    finally:
        shutil.rmtree(root, ignore_errors=True)
    report(results, windows, caught_up, load, before)
    if compare.faults:
        print("\nFAULTS\n  " + "\n  ".join(compare.faults))
        return 1
    return 0


def report(results, windows, caught_up, load, before):
    after = compare.steal()
    idle = (after[3] + after[4] - before[3] - before[4]) / (sum(after) - sum(before))
    print(f"{SIZE} B, medians of {RUNS} rounds of {SECONDS:g} s, alternating, with fresh servers in each round; ratios are "
          f"medians of the per-round ratios; {os.cpu_count()} cores, load average {load:.1f} before, idle {100 * idle:.0f} % of "
          "the time")
    base = results["JetStream, 3 replicas"]
    median = lambda values: statistics.median(list(values))
    print("\n| workload | in flight per publisher | acknowledged msg/s | min–max | × JetStream | ack p50 ms | ack p99 ms | "
          "CPU of all servers µs/msg |")
    print("|---|---|---|---|---|---|---|---|")
    for work in (*PAIRS, "alone"):
        for side in SIDES:
            runs = [each[work] for each in results[side]]
            rates = [run["acked_per_s"] for run in runs]
            unit = "publishes" if "JetStream" in side else f"batches of {BATCH}"
            title, under_way = (("one message at a time", "1") if work == "alone" else
                                (f"{work} → {work}", f"{windows[side][work]} {unit}"))
            ack = lambda which: median(run["ack"][which] for run in runs) / 1e3
            print(f"| {title}, {side} | {under_way} | {median(rates):,.0f} | {min(rates):,.0f}–{max(rates):,.0f} | "
                  f"{median(a / b[work]['acked_per_s'] for a, b in zip(rates, base)):.2f} | "
                  f"{ack('p50_us'):.2f} | {ack('p99_us'):.2f} | {median(run['servers_us'] for run in runs):.1f} |")
    print("\n| catch-up of an empty node | entries | entries/s during the transfer | seconds from the node's start | the node's CPU µs/entry |")
    print("|---|---|---|---|---|")
    for restarted, r in caught_up.items():
        print(f"| leader {'restarted' if restarted else 'not restarted'} | {r['entries']:,} | {r['per_s']:,.0f} | "
              f"{r['seconds']:.1f} | {r['us_empty']:.1f} |")
    print("""
Durability: Signet acknowledges after it has checked the author's signature and a majority has synced the batch to disk.
Its reader checks signatures, links, order and completeness. JetStream acknowledges once a majority has passed the
message to the kernel. It syncs files on a timer (strace shows no sync call during thousands of acknowledgements), and
nats-server 2.9 has no setting to change that. Its reader checks order and completeness, and has no durable cursor.""")


if __name__ == "__main__":
    sys.exit(main())
