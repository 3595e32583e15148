"""The section `node`: one Signet node, alone and against mosquitto with QoS 1. `signet bench` drives both."""
import json
import os
import subprocess
import tempfile
from typing import Any

from . import aims
from .figures import Ratio, Run, column, median, print_table, ratios, spread
from .plan import Plan
from .programs import in_build
from .servers import BATCH, Mosquitto, Signet, bench, generator_cells

MOSQUITTO, WIDE, SAVING = "mosquitto", "mosquitto, wide window", "mosquitto, save on change"
SIGNET, PRESIGNED = "Signet", "Signet, signed in advance"
PROBE = "commit probe"
# What a publisher keeps in flight, by the number of pairs: publishes for mosquitto, and batches for Signet.
# MQTT clients and mosquitto default to 20. The other windows gave the highest rates in trials.
WINDOWS = {
    1: {MOSQUITTO: 20, WIDE: 2000, SAVING: 1000, SIGNET: 32, PRESIGNED: 32},
    50: {MOSQUITTO: 20, WIDE: 200, SAVING: 100, SIGNET: 8, PRESIGNED: 4},
}
# Real clients sign on their own machines. For each second of a run, this many messages are signed before it starts.
PRESIGNED_PER_SECOND = 96_000
# The options of `signet bench` for the workloads that run only on Signet.
ALONE = {
    f"1 → 1, batches of {BATCH}": {"batch": BATCH, "window": 32},
    f"1 → 16, batches of {BATCH}": {"batch": BATCH, "window": 8, "fan-out": 16},
    "50 → 50, single messages": {"batch": 1, "window": 2, "pairs": 50},
    "one message at a time": {"batch": 1, "window": 1},
}


def on_fresh_server(side: str, **options: Any) -> Run:
    saving = "autosave_interval 1\nautosave_on_changes true\n" if side == SAVING else ""
    server: Any = Signet() if side in (SIGNET, PRESIGNED) else Mosquitto(saving)
    with server:
        return bench(server, **options)


def alone_rows(plan: Plan) -> list[dict[str, str]]:
    length = {"seconds": 2 * plan.seconds, "warmup": 2 * plan.warmup}
    rounds = plan.alternate(ALONE, lambda title: on_fresh_server(SIGNET, **ALONE[title], **length))
    return [
        {
            "Authors → readers": title,
            "Options": "`" + " ".join(f"--{name} {value}" for name, value in ALONE[title].items()) + "`",
            "msg/s": median(column(runs, "received_per_s")),
            "Server CPU µs/msg": median(column(runs, "server_us"), 1),
            "Ack p50 ms": median(column(runs, "ack", "p50_us"), 2, 1e3),
            **generator_cells(runs, 1),
        }
        for title, runs in rounds.items()
    ]


def throughput_rows(pairs: int, plan: Plan) -> list[dict[str, str]]:
    def measure(side: str) -> Run:
        length: dict[str, object] = {"seconds": plan.seconds, "warmup": plan.warmup}
        if side == PRESIGNED:
            batches = max(1, round(PRESIGNED_PER_SECOND * plan.seconds / pairs / BATCH))
            length = {"presign": True, "messages": batches * BATCH}
        return on_fresh_server(side, pairs=pairs, batch=BATCH, window=WINDOWS[pairs][side], **length)

    rounds = plan.alternate(WINDOWS[pairs], measure)
    rates = {side: column(runs, "received_per_s") for side, runs in rounds.items()}
    return [
        {
            "Workload": f"{pairs} → {pairs}, {side}",
            "Window": f"{WINDOWS[pairs][side]:,} {'batches' if side in (SIGNET, PRESIGNED) else 'publishes'}",
            "msg/s": median(rates[side]),
            "Min–max": spread(rates[side]),
            f"× {MOSQUITTO}": str(Ratio(rates[side], rates[MOSQUITTO])),
            f"× {WIDE}": str(Ratio(rates[side], rates[WIDE])),
            "Ack p50 ms": median(column(runs, "ack", "p50_us"), 2, 1e3),
            "End-to-end p99 ms": median(column(runs, "end_to_end", "p99_us"), 2, 1e3),
            "Server CPU µs/msg": median(column(runs, "server_us"), 1),
            **generator_cells(runs, 1),
        }
        for side, runs in rounds.items()
    ]


def report_latency(plan: Plan) -> None:
    probe = os.environ.get("COMMIT_PROBE") or in_build("tools/bench/bench_commit")

    def measure(side: str) -> Run:
        if side == PROBE:
            return json.loads(subprocess.check_output([probe, tempfile.mkdtemp()], timeout=120))
        return on_fresh_server(side, batch=1, window=1, seconds=plan.seconds, warmup=plan.warmup)

    rounds = plan.alternate([MOSQUITTO, SAVING, SIGNET] + ([PROBE] if os.path.exists(probe) else []), measure)
    probes = rounds.pop(PROBE, None)
    print_table(
        [
            {
                "One message at a time": side,
                "msg/s": median(column(runs, "received_per_s")),
                "Ack p50 µs": median(column(runs, "ack", "p50_us")),
                "Ack p99 µs": median(column(runs, "ack", "p99_us")),
            }
            for side, runs in rounds.items()
        ]
    )
    if probes:
        floors = [each["commit_p50_us"] + each["round_trip_p50_us"] for each in probes]
        times = Ratio(column(rounds[SIGNET], "ack", "p50_us"), floors)
        print(f"\nOne LMDB commit of 1 KiB and one loopback round trip take {median(floors)} µs together at p50.")
        print(f"Signet's acknowledgement takes {times} times as long ({times.spread_of_rounds()}).")
    else:
        print(f"\nThe time of a bare commit was not measured, because {probe} is not built.")


def idle_rows(plan: Plan) -> list[dict[str, str]]:
    rounds = plan.alternate(
        [MOSQUITTO, SIGNET], lambda side: on_fresh_server(side, idle=plan.idle_sessions, seconds=0.5, timeout=60)
    )
    return [
        {
            f"{plan.idle_sessions:,} idle, subscribed sessions": side,
            "Logins/s": median(ratios(column(runs, "idle_sessions"), column(runs, "attach_seconds"))),
            "Server memory per session": median(column(runs, "bytes_per_session"), 1, 1024) + " KiB",
        }
        for side, runs in rounds.items()
    ]


def run(plan: Plan) -> aims.Results:
    print_table(alone_rows(plan))
    print_table([row for pairs in WINDOWS for row in throughput_rows(pairs, plan)])
    report_latency(plan)
    print_table(idle_rows(plan))
    return {}
