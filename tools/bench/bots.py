"""The work of tools/bench/bots, which says what it does."""
import json
import os
import pathlib
import statistics
import subprocess
import sys
import time

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2]))
from tests.system.bots.cluster_bots import BOTS, bot, deploy, wait_for_work
from tests.system.client.signet_client import envelope, mqtt
from tests.system.client.signet_client.client import RECEIPTS, ROLES, Client
from tests.system.support.cluster import Cluster, wait_for

BUILD, PART = pathlib.Path(os.environ["BUILD"]), int(os.environ["PART"])
USERS, MESSAGES, TIMERS_EACH = 1000 // PART, 100, 250
TROUBLE = ("hang", "segfault", "leak", "print", "flood", "throw")
SETTINGS = {"storage": {"map_bytes": 8 << 30}, "limits": {"identities_loopback": 100000, "batches_per_second": 1000000}}


class Person:
    def __init__(self, node, to):
        self.client = Client(node.address, envelope.Identity(), node_key=bytes.fromhex(node.node_key))
        self.client.login()
        self.client.subscribe((RECEIPTS,))
        self.lane = self.client.lane(to)

    def says(self, texts):
        receipt, _ = self.client.send(envelope.Batch(self.client.key, [self.lane.next(text.encode()) for text in texts]))
        assert {outcome["code"] for outcome in receipt["outcomes"]} == {"accepted"}


def entries(cluster, node):
    """The log, entry by entry, with contents."""
    command = [os.environ["SIGNET_BINARY"], "log", str(node.data), "--json", "--contents"]
    with subprocess.Popen(command, stdout=subprocess.PIPE, env=cluster.environment()) as process:
        for line in process.stdout:
            yield json.loads(line)


def turns(cluster, node, name):
    return bot(cluster, node, "stats", name)["turns"]


def until_turns(cluster, node, name, wanted):
    """Seconds until so many are done. Asks seldom: asking costs, too."""
    begun = time.monotonic()
    while turns(cluster, node, name) < wanted:
        time.sleep(0.1)
        if time.monotonic() - begun > 600:
            raise SystemExit(f"bots: {name} has done {turns(cluster, node, name)} of {wanted} turns after 600 s")
    return time.monotonic() - begun


def check_counter(cluster, node, who):
    """Each user has got "1 1", "2 2"… in this order."""
    got = {}
    for entry in entries(cluster, node):
        for message in ((entry.get("entry") or {}).get("batch") or {}).get("messages", ()):
            if message.get("author") == who and message.get("accepted", True):
                got.setdefault(message["recipient"], []).append(bytes.fromhex(message["body"]).decode())
    wanted = [f"{n} {n}" for n in range(1, MESSAGES + 1)]
    assert len(got) == USERS and all(each == wanted for each in got.values()), "answers are lost, doubled or out of order"


def throughput(settings, program):
    """USERS × MESSAGES wait in a paused bot; how long it takes from there."""
    with Cluster("a", settings) as cluster:
        node = cluster.leader()
        if program:
            deploy(cluster, node, program)
        wait_for_work(cluster, "counter")
        who = bot(cluster, node, "stats", "counter")["bot"]
        bot(cluster, node, "pause", "counter")
        for _ in range(USERS):
            person = Person(node, bytes.fromhex(who))
            person.says(["1"] * MESSAGES)
            person.client.disconnect()
        bot(cluster, node, "resume", "counter")
        seconds = until_turns(cluster, node, "counter", USERS * MESSAGES)
        check_counter(cluster, node, who)
        return USERS * MESSAGES / seconds


def alarms():
    """All timers are due in the same second; each fires once, as the log tells."""
    with Cluster("a", SETTINGS) as cluster:
        node = cluster.leader()
        who = bytes.fromhex(deploy(cluster, node, BUILD / "tools/bench/bench_alarms")["identity"])
        setters = 100_000 // PART // TIMERS_EACH
        people = [Person(node, who) for _ in range(4)]
        due = int(time.time() * 1000) + 15_000 + 20_000 // PART
        for number in range(setters):
            people[number % 4].says([f"{number * TIMERS_EACH} {TIMERS_EACH} {due + number * 1000 // setters}"])
        until_turns(cluster, node, "alarms", setters)
        left = due / 1000 - time.time()
        if left < 0:
            raise SystemExit("bots: this machine is too slow to set the timers before they are due")
        time.sleep(left)
        seconds = until_turns(cluster, node, "alarms", setters * (1 + TIMERS_EACH))
        fired = [turn["timer"]["name"] for entry in entries(cluster, node) if entry["applied"]
                 for turn in (entry.get("entry") or {}).get("turns", ()) if turn["cause"] == "timer"]
        assert sorted(map(int, fired)) == list(range(setters * TIMERS_EACH)), "a timer has not fired, or twice"
        return setters * TIMERS_EACH, seconds


def pause_trouble(cluster, node):
    """What is at work ends, which takes a while with the brake on."""
    bot(cluster, node, "pause", "menace")
    wait_for("the bot's rest", lambda: bot(cluster, node, "stats", "menace")["here"]["running"] == 0, 60)


def prepare_trouble(cluster, node, who, kinds):
    """Messages that harm their bot wait in it, more than it gets through within a measurement."""
    bot(cluster, node, "pause", "menace")
    for number in range(30):
        person = Person(node, who)
        person.says([kinds[number % len(kinds)]])
        person.client.disconnect()


def receipt_p99(cluster, node, seconds):
    measured = cluster.signet("bench", "--pairs", 4, "--batch", 1, "--window", 8, "--rate", 800, "--seconds", seconds, "--warmup", 0.3,
                              "--node", node.url, "--json")
    return json.loads(measured.stdout.splitlines()[-1])["ack"]["p99_us"] / 1000


def answer_times(person):
    """In ms, of the echo bot, which runs within the node."""
    took = []
    for number in range(300):
        begun = time.perf_counter()
        person.says([str(number)])
        person.client.messages(1)
        took.append(1000 * (time.perf_counter() - begun))
    return took


def p99(times):
    return sorted(times)[int(len(times) * 0.99)]


def neighbours(kinds):
    """What others notice of a bad bot: p99 in ms alone, and how many times that beside it, at first, and by chance; of receipts, and of
    answers of another bot. In turns: alone, beside a bot in which 30 harmful messages wait, beside it again, alone again. `at first`: the
    first 3 s after 30 new ones, when it is not known yet who harms. `chance`: the larger one of the two times alone by the smaller one.
    Receipts: medians of rounds, some 2,400 in each. Answers: all rounds together, 300 in each."""
    rounds, first_rounds = (6, 4) if PART == 1 else (1, 1)
    with Cluster("a", {**SETTINGS, "node": {"echo_bot": True}}) as cluster:
        node = cluster.leader()
        bad = bytes.fromhex(deploy(cluster, node, BUILD / "tests/system/bots/menace")["identity"])
        echo = next(each for each in bot(cluster, node, "list") if each["name"] == "echo")
        person = Person(node, bytes.fromhex(echo["bot"]))
        person.client.subscribe(ROLES)
        receipt_p99(cluster, node, 1)  # the first one finds everything cold
        prepare_trouble(cluster, node, bad, kinds)

        def measure(seconds=3):
            return receipt_p99(cluster, node, seconds), answer_times(person)

        alone, beside, at_first = [], [], []
        bot(cluster, node, "resume", "menace")
        time.sleep(6)  # all of them have been found out
        pause_trouble(cluster, node)
        for _ in range(rounds):
            before = measure()
            bot(cluster, node, "resume", "menace")
            beside.append((measure(), measure()))
            pause_trouble(cluster, node)
            alone.append((before, measure()))
        for _ in range(first_rounds):
            prepare_trouble(cluster, node, bad, kinds)
            bot(cluster, node, "resume", "menace")
            at_first.append(measure())
            pause_trouble(cluster, node)

    def judge(of_all):
        """`of_all`: measurements → one p99."""
        firsts, lasts = [pair[0] for pair in alone], [pair[1] for pair in alone]
        usual, one, other = of_all(firsts + lasts), of_all(firsts), of_all(lasts)
        return usual, of_all([each for pair in beside for each in pair]) / usual, of_all(at_first) / usual, max(one, other) / min(one, other)
    return (judge(lambda some: statistics.median(each[0] for each in some)),
            judge(lambda some: p99([time for each in some for time in each[1]])))


def measure_throughput():
    within = throughput({**SETTINGS, "node": {"trusted_bots": [str(BOTS / "counter/bot_counter.so")]}}, None)
    beside = throughput(SETTINGS, BOTS / "bot_counter")
    print(f"| {USERS:,} users × {MESSAGES} queued messages | answers per second |\n|---|---|")
    print(f"| in a separate process | {beside:,.0f} |\n| inside the node | {within:,.0f} |\n", flush=True)


def measure_timers():
    count, seconds = alarms()
    print(f"{count:,} timers due within one second: each fired once, the last one {seconds:.1f} s after the first was due\n", flush=True)


def measure_neighbours(kinds_in_turn):
    print("| fault | receipt: baseline p99 ms | × steady | × initial | × noise | answer of another bot: baseline p99 ms | × steady "
          "| × initial | × noise |")
    print("|---|---|---|---|---|---|---|---|---|")
    for kinds in kinds_in_turn:
        cells = [f"{usual:.1f} | {beside:.2f} | {at_first:.2f} | {chance:.2f}" for usual, beside, at_first, chance in neighbours(kinds)]
        print(f"| {', '.join(kinds) if len(kinds) == 1 else 'all faults'} | {' | '.join(cells)} |", flush=True)


def main():
    wanted = sys.argv[1:]
    if not wanted:
        measure_throughput()
        measure_timers()
    measure_neighbours([TROUBLE if kind == "all" else (kind,) for kind in wanted or (*TROUBLE, "all")])


if __name__ == "__main__":
    main()
