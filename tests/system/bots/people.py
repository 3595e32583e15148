"""People who talk with the counter bot (bots/counter), each on a thread of its own, and keep on whatever happens to the nodes.
They know the right answer to each message: nothing lost, nothing done twice, nothing out of order shows in the sums."""
import datetime
import json
import random
import threading
import time

from tests.system.client.signet_client import capnp, envelope, mqtt
from tests.system.client.signet_client.client import ROLES, Client, LoginRefused
from tests.system.support.scale import scaled

LOST = (mqtt.Closed, mqtt.Timeout, LoginRefused, OSError, envelope.Refused, capnp.Malformed)
# Messages without an answer: on a busy machine, people write faster than calls are answered.
AHEAD_MAX = scaled(small=20, full=200)


class Counting(threading.Thread):
    """nodes: called for [(address, node key)] of those that may be tried, best first."""

    def __init__(self, nodes, bot, seed, pause_s=0.02):
        super().__init__(daemon=True)
        self.nodes, self.bot, self.pause_s = nodes, bot, pause_s
        self.draw = random.Random(seed)
        self.identity = envelope.Identity()
        self.client = self.lane = None
        self.unanswered = None        # (batch, answers), signed once and sent until it is answered
        self.expected = []            # the bot's answer to each message that was accepted
        self.answers = {}             # position -> text
        self.sum, self.seed = 0, seed
        self.enough = threading.Event()
        self.failure = None
        self.start()

    def run(self):
        try:
            while not self.done():
                try:
                    self.attach()
                    while not self.done():
                        self.step()
                except LOST:
                    self.detach()
                    time.sleep(0.05)
            self.detach()
        except Exception as unexpected:  # for whoever joins us
            self.failure = unexpected

    def done(self):
        return self.enough.is_set() and not self.unanswered and len(self.answers) >= len(self.expected)

    def attach(self):
        address, node_key = self.draw.choice(self.nodes())
        self.client = Client(address, self.identity, client_id="counting", node_key=node_key, auto_ack=False)
        self.client.login(timeout=5)
        self.client.subscribe(ROLES, timeout=5)
        if self.lane is None:
            self.lane = self.client.lane(self.bot)

    def detach(self):
        if self.client:
            self.client.close()
        self.client = None

    def wish(self):
        """The next message, and its answer."""
        number = self.draw.randrange(-1000, 1000)
        self.sum += number
        return self.lane.next(str(number).encode()), f"{self.lane.n} {self.sum}"

    def step(self):
        if not self.unanswered and not self.enough.is_set() and len(self.expected) - len(self.answers) < AHEAD_MAX:
            bodies, answers = zip(*(self.wish() for _ in range(self.draw.randrange(1, 5))))
            self.unanswered = envelope.Batch(self.client.key, list(bodies)), answers
        if self.unanswered:
            batch, answers = self.unanswered
            receipt, _ = self.client.send(batch, timeout=10)
            codes = {outcome["code"] for outcome in receipt["outcomes"]}
            if not codes <= {"accepted", "duplicate"}:  # duplicate: it was, before we were cut off
                raise RuntimeError(f"outcomes {codes}")
            self.unanswered = None
            self.expected += answers
        self.client.drain(self.pause_s)
        came = list(self.client.deliveries)
        for message in self.client.messages():
            text = message["content"].decode()
            if self.answers.setdefault(message["position"], text) != text:
                raise RuntimeError(f"position {message['position']} holds two messages")
        for delivery in came:  # written down: only now it may be forgotten
            self.client.connection.send(mqtt.puback(delivery["id"]))

    def finish(self, timeout=120):
        """Lets the last answers come, and compares all."""
        self.enough.set()
        self.join(timeout)
        if self.failure:
            raise self.failure
        got = [self.answers[position] for position in sorted(self.answers)]
        if got != self.expected:
            wrong = next((i for i, pair in enumerate(zip(got, self.expected)) if pair[0] != pair[1]), min(len(got), len(self.expected)))
            raise AssertionError(f"{len(got)} answers to {len(self.expected)} messages; from message {wrong + 1} on: "
                                 f"{got[wrong:wrong + 3]} instead of {self.expected[wrong:wrong + 3]}")
        return len(got)


class Booking(Counting):
    """The same with bots/clinic. All share the days, and each has a slot: books it, cancels, books it again. What counted twice, or was
    lost, would be refused."""

    def wish(self):
        day, slot = str(datetime.date(2100, 1, 1) + datetime.timedelta(self.lane.n // 3)), self.seed % 40
        kind, done = ("Cancel", "Cancelled") if self.lane.n % 3 == 1 else ("Book", "Booked")
        return self.lane.next(json.dumps({"day": day, "slot": slot}).encode(), kind=kind), f"{done}: {day}, slot {slot}"
