"""The clients that ship, each with a short life on a node that lies once. `run` gives for each cell what came of it: a word
(`truth`, `delay`, or the error that the client names), and what it has believed although it is not so."""
import base64
import concurrent.futures
import json
import os
import pathlib
import subprocess
import tempfile
import threading
import time

from tests.system.client.signet_client import capnp, envelope
from tests.system.client.signet_client.client import READERS, ROLES, Client
from tests.system.client.signet_client.person import PROBLEMS, Person
from tests.system.support.cpp_driver import Driver
from tests.system.support.node import binary

# Errors that say no more than: later.
# Lives of one client at a time: a busy machine must not look like a node that does not answer.
from tests.vectors import boxes

DELAYS = ("disconnected", "unreachable", "delayed", "not_found", "io", "session_expired")
AT_ONCE = 16
SOURCE = pathlib.Path(__file__).resolve().parents[3]


class Friend:
    """An honest person, attached to the honest node, who writes to all clients under test and reads what they write."""

    def __init__(self, node):
        self.node, self.identity, self.lock = node, envelope.Identity(), threading.Lock()
        self.client = Client(node.address, self.identity, node_key=node.node_key)
        self.client.login()
        self.client.subscribe((*ROLES, READERS))
        self.permalink = self.identity.permalink
        for_plaintext = boxes.make_reader(self.client.key.seed, self.client.cluster, self.permalink, bytes(32), reads=0)
        answer = self.client.ask_desk(READERS, publish=base64.urlsafe_b64encode(for_plaintext).decode().rstrip("="))
        assert "error" not in answer, answer
        self.lanes, self.arrived = {}, {}

    def write(self, to, *texts):
        with self.lock:
            lane = self.lanes.setdefault(to, self.client.lane(to))
            for text in texts:  # each in a batch of its own
                receipt, _ = self.client.send(envelope.Batch(self.client.key, [lane.next(text.encode())]))
                assert receipt["outcomes"][0]["code"] == "accepted", receipt
                index, link = receipt["outcomes"][0]["index"], receipt["outcomes"][0]["link"]
        return index, link

    def texts_from(self, who, count=0, timeout=5):
        """What this person has written; waits for so many texts."""
        deadline = time.monotonic() + timeout
        while True:
            with self.lock:
                self.client.drain(0.02)
                for message in self.client.messages():
                    self.arrived.setdefault(message["author"], []).append(message["content"].decode())
                found = list(self.arrived.get(who, []))
            if len(found) >= count or time.monotonic() > deadline:
                return found
            time.sleep(0.05)

    def chain_of(self, who):
        with self.lock:
            answer, _ = self.client.ask_identity(byPermalink=who)
        return answer["versions"]


def expect(wrong, what, found, wanted):
    if found != wanted:
        wrong.append(f"{what}: {found} instead of {wanted}")


class InPython:
    name = "python"
    # How often its life comes to each step.
    steps = dict(
        challenge=1,
        login=1,
        subscribe=2,
        request=1,
        send=2,
        read=2,
        acknowledge=1,
        look_up=1,
        publish=1,
        prove=2,
        renew=1,
    )

    def run(self, world, cells):
        with concurrent.futures.ThreadPoolExecutor(AT_ONCE) as pool:
            return dict(zip(cells, pool.map(lambda cell: self.live(world, cell), cells.values())))

    def live(self, world, cell):
        wrong = []
        me = Person(("127.0.0.1", cell.port), envelope.Identity())
        try:
            me.until(lambda client: client)
            who, friend = me.identity.permalink, world.friend
            friend.write(who, "m1")
            me.send(friend.permalink, "s1")
            me.read(1)
            friend.write(who, "m2")
            keys = me.look_up(friend.permalink)
            expect(
                wrong,
                "keys of a friend",
                [key["key"] for key in keys if key["purpose"] == "sign"],
                [friend.client.key.public],
            )
            if cell.step == "renew":
                me.renew()
            me.publish(me.identity.next_version(extra=[("sign", envelope.SigningKey())]))
            me.send(friend.permalink, "s2")
            expect(wrong, "read", list(me.read(2)), ["m1", "m2"])
            expect(wrong, "arrived", friend.texts_from(who, 2), ["s1", "s2"])
            expect(wrong, "versions", len(friend.chain_of(who)), 2)
        except PROBLEMS as problem:
            wrong.append(f"ended: {problem}")
        me.close()
        named = [problem for problem in me.problems if problem != "delay"]
        return "refused" if named else "delay" if me.problems else "truth", wrong


class InJavaScript:
    name = "javascript"
    steps = dict(
        challenge=1,
        login=1,
        subscribe=2,
        request=2,
        send=3,
        read=2,
        acknowledge=1,
        look_up=1,
        publish=2,
        prove=1,
        renew=1,
    )

    patience = 200  # seconds for all lives together

    def __init__(self, package=None):
        self.package = package or SOURCE / "clients/javascript"

    def run(self, world, cells):
        jobs = "".join(json.dumps({"cell": key, "url": cell.url}) + "\n" for key, cell in cells.items())
        life = SOURCE / "clients/javascript/tests/run"
        results = {}
        try:
            done = subprocess.run(
                [life, "life", world.node.url, self.package / "src/node.js"],
                input=jobs,
                capture_output=True,
                text=True,
                timeout=self.patience,
            )
        except subprocess.TimeoutExpired:
            return {key: ("hangs", ["it does not come to an end"]) for key in cells}
        for line in done.stdout.splitlines():
            said = json.loads(line)
            if "crash" in said:
                return {key: ("crash", [said["crash"]]) for key in cells}
            named = [code for code in said["errors"] if code not in DELAYS]
            results[tuple(said["cell"])] = ((named or ["delay" if said["errors"] else "truth"])[0], said["wrong"])
        if done.returncode:
            return {key: results.get(key, ("crash", [done.stderr[-2000:]])) for key in cells}
        return results


class Command:
    """The program `signet`: one command meets the lie, the same one again does not."""

    name = "signet"
    steps = dict(challenge=1, login=1, subscribe=1, request=1, send=1, read=1, look_up=1, publish=1, prove=1)

    def run(self, world, cells):
        with tempfile.TemporaryDirectory() as homes, concurrent.futures.ThreadPoolExecutor(AT_ONCE) as pool:
            return dict(
                zip(
                    cells,
                    pool.map(lambda cell: self.live(world, cell, pathlib.Path(homes) / str(cell.port)), cells.values()),
                )
            )

    def live(self, world, cell, home):
        def signet(*arguments, node=cell.url):
            environment = {"SIGNET_HOME": str(home), "HOME": str(home), "SIGNET_NODE": node, "PATH": os.environ["PATH"]}
            done = subprocess.run(
                [binary(), *arguments, "--json"], env=environment, capture_output=True, text=True, timeout=60
            )
            return done.returncode, [json.loads(line) for line in done.stdout.splitlines()], done.stderr

        _, (made,), _ = signet("id", "new", "me")
        who, wrong = bytes.fromhex(made["permalink"]), []
        step = {"challenge": "send", "login": "send", "subscribe": "send", "request": "read"}.get(cell.step, cell.step)
        first = getattr(self, step)(world.friend, who, signet, wrong, cell)
        code, said, complaint = first
        if code == 0:
            return "truth", wrong
        named = next((line["error"] for line in said if "error" in line), None) or next(
            (line["outcome"] for line in said if "outcome" in line), None
        )
        return "delay" if named in DELAYS else named or "refused", wrong + (
            [] if complaint else ["it ended without a word"]
        )

    def send(self, friend, who, signet, wrong, cell):
        first = signet("send", "--as", "me", "--to", friend.permalink.hex(), "one", "--timeout", "4")
        for _ in range(2):  # what a lie has held up goes first
            last = signet("send", "--as", "me", "--to", friend.permalink.hex(), "two")
            if last[0] == 0:
                break
        expect(wrong, "the next command", last[0], 0)
        arrived = friend.texts_from(who, 2 if first[0] == 0 else 1)
        if [text for text in arrived if text == "one"] != ["one"] * (first[0] == 0) and arrived[:1] != ["one"]:
            wrong.append(f"arrived {arrived}, after the first command said {first[1]}")
        expect(wrong, "arrived twice", sorted(set(arrived)), sorted(arrived))
        return first

    def read(self, friend, who, signet, wrong, cell):
        expect(wrong, "publish", signet("id", "publish", "me", node=friend.node.url)[0], 0)
        friend.write(who, "m1", "m2", "m3")
        read = ["inbox", "--as", "me", "--timeout", "4", "--wait", "0.4"] + ["--from", "1"] * (cell.step == "request")
        first, second = signet(*read), signet(*read)
        lines = [line for _, said, _ in (first, second) for line in said if "text" in line]
        if cell.step == "request":
            lines = [line for line in second[1] if "text" in line]  # each run shows all of it
        expect(wrong, "the next command", second[0], 0)
        expect(wrong, "read", [line["text"] for line in lines if line["verified"]], ["m1", "m2", "m3"])
        return first

    def look_up(self, friend, who, signet, wrong, cell):
        first = signet("id", "show", friend.permalink.hex())
        second = signet("id", "show", friend.permalink.hex())
        for code, said, _ in (first, second):
            if code == 0:
                expect(
                    wrong,
                    "keys",
                    [key["key"] for key in said[-1]["keys"] if key["purpose"] == "sign"],
                    [friend.client.key.public.hex()],
                )
        expect(wrong, "the next command", second[0], 0)
        return first

    def publish(self, friend, who, signet, wrong, cell):
        expect(wrong, "publish", signet("id", "publish", "me", node=friend.node.url)[0], 0)
        first = signet("id", "rotate", "me")
        after = signet("send", "--as", "me", "--to", friend.permalink.hex(), "with the keys that count")
        expect(wrong, "the next command", after[0], 0)
        kept = signet("id", "show", "me")[1][-1]
        standing = [
            envelope.H("identity", capnp.decode(envelope.VERSION, version)["body"]).hex()
            for version in friend.chain_of(who)
        ]
        expect(wrong, "newest version", kept["link"], standing[-1])
        if first[0] == 0:
            expect(wrong, "versions", len(standing), 2)
        return first

    def prove(self, friend, who, signet, wrong, cell):
        expect(wrong, "publish", signet("id", "publish", "me", node=friend.node.url)[0], 0)
        index, link = friend.write(who, "to be proved")
        ask = ["seal", link.hex(), "--index", str(index), "--as", "me"]
        first, second = signet(*ask), signet(*ask)
        for code, said, _ in (first, second):
            if code == 0:
                expect(wrong, "seal", said[-1]["message"], link.hex())
        expect(wrong, "the next command", second[0], 0)
        return first


class InCpp:
    """The C++ library, in a program that repeats a call after an error."""

    name = "cpp"
    steps = dict(challenge=1, login=1, subscribe=3, request=1, send=2, read=2, acknowledge=2, look_up=1)
    attempts = 4

    def run(self, world, cells):
        with concurrent.futures.ThreadPoolExecutor(AT_ONCE) as pool:
            return dict(zip(cells, pool.map(lambda cell: self.live(world.friend, cell), cells.values())))

    def live(self, friend, cell):
        program = pathlib.Path(binary()).parent / "tests/system/cpp_client_driver"
        errors = []
        with tempfile.TemporaryDirectory() as home:
            for _ in range(self.attempts):
                me = Driver(program, {**os.environ, "SIGNET_HOME": home}, "me", "off", [cell.url])
                try:
                    if me.id:
                        wrong = self.converse(me, friend, errors)
                        break
                    errors.append(me.greeting[1])
                finally:
                    me.kill()
            else:
                wrong = ["it never logs in"]
        named = [code for code in errors if code not in DELAYS]
        return (named or ["delay" if errors else "truth"])[0], wrong

    def converse(self, me, friend, errors):
        who, read, accepted, wrong = bytes.fromhex(me.id), [], [], []
        for texts, reply in ((["m1"], "s1"), (["m2", "m3"], "s2")):
            friend.write(who, *texts)
            accepted += [reply] if self.send(me, friend, reply, errors) else []
            read += self.receive(me, len(texts), errors)
            expect(wrong, "acknowledge", me.ask("acknowledge", len(read) - 1) if read else [], [])
        expect(wrong, "read", read, ["m1", "m2", "m3"])
        arrived = friend.texts_from(who, len(accepted))
        # A node can say that it refused a message that it has, so more may arrive than was accepted.
        expect(wrong, "arrived", [text for text in arrived if text in accepted], accepted)
        expect(wrong, "arrived twice", sorted(set(arrived)), sorted(arrived))
        return wrong

    def send(self, me, friend, text, errors):
        """Whether the library reports the message as accepted."""
        command = ["send", friend.permalink.hex(), text]
        for _ in range(self.attempts):
            status, *details = me.ask(*command)[-1]
            if status == "accepted":
                return True
            errors.append(details[0] if status == "error" else status)
            if status == "refused":
                break
            command = ["flush"] if status == "queued" else command
        return False

    def receive(self, me, count, errors):
        texts = []
        for _ in range(self.attempts):
            lines = me.ask("receive", max(0, count - len(texts)))
            errors += [line[1] for line in lines if line[0] == "error"]
            texts += [line[0] for line in lines if line[0] != "error"]
        return texts


CLIENTS = [InJavaScript(), Command(), InPython(), InCpp()]
