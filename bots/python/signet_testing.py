"""Bots in Python without a node: people, actors, and a clock that moves when the test says so.

    world = signet_testing.World(bot)
    alice = world.user("alice")
    alice.sends("hello")
    alice.got("hello yourself")

What does not hold raises AssertionError. It keeps the rules of a node for order, calls, tables, timers, attempts and outages.
It has no presence and no seals, and does not judge the limits of a turn.
"""
import collections
import copy
import dataclasses
import hashlib
import itertools
import json
import pathlib
import random
import shutil
import tempfile
import weakref
from typing import Any, Callable

import signet_bot
from signet_bot import CALL_TIMER

Json = dict[str, Any]
TURNS_AT_ONCE_MAX = 100_000


def _id_of(name: str) -> str:
    return hashlib.sha256(name.encode()).hexdigest()


@dataclasses.dataclass
class _Conversation:
    bot: str
    name: str
    turns: int = 0
    state: Any = None
    rows: dict[str, Json] = dataclasses.field(default_factory=dict)
    timers: dict[str, Json] = dataclasses.field(default_factory=dict)
    waiting: list[Json] = dataclasses.field(default_factory=list)
    failed: Json | None = None  # cause, attempt, faults, outside, since, at, is_outage
    stopped: bool = False

    def answer(self) -> Json | None:
        return next((each for each in self.waiting if each.get("mail", {}).get("kind") in ("answer", "refusal")), None)

    def next(self) -> tuple[float, Json]:
        """When, and what."""
        if self.stopped:
            return float("inf"), {}
        if self.failed:
            return self.failed["at"], self.failed["cause"]
        call = self.timers.get(CALL_TIMER)
        if cause := self.answer() if call else next(iter(self.waiting), None):
            return 0, cause
        timers: list[Json] = [call] if call else [*self.timers.values(), {"due_ms": float("inf")}]
        timer = min(timers, key=lambda each: each["due_ms"])
        return timer["due_ms"], {"timer": timer}


class Person:
    def __init__(self, world: "World", name: str, bot: str) -> None:
        self.name, self.id, self._world, self._bot = name, _id_of("person " + name), world, bot
        self._inbox = world._inboxes[self.id, bot]

    def sends(self, what: Any, type: str = "text") -> None:
        """A text, or with a `type` any JSON value."""
        self._world._deliver(self._bot, self.id, {"type": type, "text": what if type == "text" else json.dumps(what)})

    def sends_file(self, name: str, content: bytes) -> None:
        file = hashlib.sha256(content).hexdigest()
        self._world._file(file).write_bytes(content)
        self._world._deliver(self._bot, self.id, {"type": "signet.file", "file": file, "text": json.dumps({"name": name, "size": len(content)})})

    def got_file(self) -> tuple[str, bytes]:
        """Name and content."""
        card = self.got(type="signet.file")
        return card["name"], self._world._file(card["root"] + ".made").read_bytes()

    def got(self, expected: Any = None, type: str = "text") -> Any:
        """The next message, which must be of this type, and `expected` if that is given."""
        self._world.settle()
        came = self._inbox.popleft() if self._inbox else None
        if came is not None and came.get("type", "text") == type:
            body = signet_bot._as_text(signet_bot._read_bytes(came, "text"))
            value = body if type == "text" else json.loads(body)
            if expected in (None, value):
                return value
        troubles = "".join(f"; {each['actor']} has failed: {each['error']}\n{each['trace']}" for each in self._world.dead_letters())
        raise AssertionError(f"{self.name} expects the {type} {expected!r} and has got {came or 'nothing'}{troubles}")

    def got_nothing(self) -> None:
        self._world.settle()
        if self._inbox:
            raise AssertionError(f"{self.name} expects nothing more and has got {self._inbox[0]}")


class World:
    def __init__(self, *bots: signet_bot.Bot, seed: int = 0) -> None:
        """With a seed, conversations are served in any order, and nodes die between a handler and the log."""
        self.now_ms = 1_704_099_600_000  #: a Monday in 2024, nine in the morning
        self._files = tempfile.mkdtemp(prefix="signet-world-")
        weakref.finalize(self, shutil.rmtree, self._files)
        self._objects: dict[str, bytes] = {}
        self.config: dict[str, str] = {}
        #: for c.http, by name: is given the request, and gives a signet_bot.Response or raises OSError
        self.services: dict[str, Callable[[Json], Any]] = {}
        self._bots = {bot.manifest["name"]: bot for bot in bots}
        self._first, self._seed, self._draw, self._count = next(iter(self._bots)), seed, random.Random(seed), itertools.count(1)
        self._conversations: dict[tuple[str, str], _Conversation] = {}
        self._inboxes: dict[tuple[str, str], collections.deque[Json]] = collections.defaultdict(collections.deque)
        self._letters: list[Json] = []

    def user(self, name: str, bot: str = "") -> Person:
        return Person(self, name, bot or self._first)

    def state(self, kind: str, key: Any) -> Any:
        return signet_bot._split({"state": self._actor(kind, key).state})[0]

    def rows(self, kind: str, key: Any, table: str) -> dict[Any, Any]:
        return {signet_bot.decode_key(name.partition("/")[2]): row["value"]
                for name, row in sorted(self._actor(kind, key).rows.items()) if name.startswith(table + "/")}

    def dead_letters(self) -> list[Json]:
        self.settle()
        return self._letters

    def settle(self) -> None:
        """Lets the bots finish. Time moves as far as failed handlers wait; timers and outages are for advance()."""
        self._run_until(self.now_ms)
        while waits := [each.failed["at"] for each in self._conversations.values() if each.failed and not each.failed["is_outage"]]:
            self._run_until(min(waits))

    def advance(self, ms: int) -> None:
        self._run_until(self.now_ms + ms)

    def explore(self, runs: int, scenario: Callable[["World"], None]) -> None:
        """Plays it in new worlds with the seeds 1, 2, 3…"""
        for seed in range(1, runs + 1):
            world = World(*self._bots.values(), seed=seed)
            world.config, world.services = dict(self.config), dict(self.services)
            try:
                scenario(world)
            except AssertionError as why:
                raise AssertionError(f"{why}; again: World(…, seed={seed})") from why

    def _at(self, bot: str, name: str) -> _Conversation:
        return self._conversations.setdefault((bot, name), _Conversation(bot, name))

    def _actor(self, kind: str, key: Any) -> _Conversation:
        self.settle()
        bot, _, kind = kind.rpartition("/")
        return self._at(bot or self._first, f"{kind}/{signet_bot.encode_key(key)}")

    def _deliver(self, bot: str, author: str, message: Json) -> None:
        number = next(self._count)
        self._at(bot, "user/" + author).waiting.append(
            {"message": {"type": "text", **message, "link": _id_of(str(number)), "position": number, "index": number, "time_ms": self.now_ms}})

    def _run_until(self, end_ms: int) -> None:
        turns = 0
        while (first := min((each.next()[0] for each in self._conversations.values()), default=end_ms + 1)) <= end_ms:
            turns, self.now_ms = (0, int(first)) if first > self.now_ms else (turns + 1, self.now_ms)
            if turns > TURNS_AT_ONCE_MAX:
                raise AssertionError("this never ends: turns go on and on, and no time passes")
            due = [each for each in self._conversations.values() if each.next()[0] <= self.now_ms]
            self._turn(self._draw.choice(due) if self._seed else due[0])
        self.now_ms = end_ms

    def _turn(self, where: _Conversation) -> None:
        cause, manifest = where.next()[1], self._bots[where.bot].describe()
        failed: Json = where.failed or {"cause": cause, "attempt": 0, "faults": 0, "outside": [], "since": self.now_ms}
        who = {"user": where.name[5:]} if where.name.startswith("user/") else {"user": _id_of(where.name), "actor": where.name}
        request = {"id": 0, "contract": 2, "bot": _id_of(where.bot), "number": where.turns + 1, "attempt": failed["attempt"] + 1,
                   "now_ms": self.now_ms, "seed": self._draw.randbytes(32).hex(), "state": where.state, "outside": failed["outside"],
                   "config": {**self.config, "signet:files": self._files}, "ranges": [], **who, **cause}
        result = self._run(where, request)
        if self._seed and self._draw.random() < 0.1:
            return
        if error := result.get("error") or self._judge(where, result):
            rule = result.get("rule", {})
            is_outage = bool(rule.get("outage") and rule["retry_ms"])
            failed.update(attempt=request["attempt"], faults=failed["faults"] + (not is_outage), outside=request["outside"], is_outage=is_outage,
                          at=self.now_ms + min(60_000, 200 << min(failed["attempt"], 9)))
            where.failed = failed
            attempts = rule.get("attempts", manifest.get("attempts_max", 5))
            if self.now_ms < failed["since"] + rule["retry_ms"] if is_outage else failed["faults"] < attempts:
                return
            self._letters.append({"bot": where.bot, "actor": where.name, "error": error, "trace": result.get("trace", "")})
            where.timers.pop(CALL_TIMER, None)
            word = self._run(where, {**request, "given_up": error})
            where.stopped = word.get("rule", {}).get("pause", manifest.get("pause_on_dead_letter", True))
            result = {name: word.get(name, []) for name in ("send", "mail", "timers")}
        where.turns, where.failed = where.turns + 1, None
        if "timer" in cause:
            where.timers.pop(cause["timer"]["name"], None)
        else:
            where.waiting.remove(cause)
        self._commit(where, request["user"], result)

    def _run(self, where: _Conversation, request: Json) -> Json:
        while True:
            result = json.loads(json.dumps(self._bots[where.bot].turn(copy.deepcopy(request))))
            request["outside"] = result.get("outside", [])
            if read := result.get("read"):
                keys = sorted(key for key in where.rows if read["from"] <= key < read["before"])[:read["max"]]
                before = keys[-1] + "\1" if len(keys) == read["max"] else read["before"]
                request["ranges"].append({"from": read["from"], "before": before, "rows": [where.rows[key] for key in keys]})
            elif (asked := result.get("http")) and asked["url"].startswith("signet:"):
                answer = self._answer_itself(asked)
                request["outside"] += [{"name": asked["name"], **signet_bot._write_bytes(answer, "answer")}] if asked["name"] else []
            elif asked:
                if asked["name"] not in self.services:
                    raise AssertionError(f"a world makes no requests: set services[{asked['name']!r}]")
                try:
                    status, body, headers = self.services[asked["name"]](asked)
                    if status in (429, 502, 503, 504):
                        raise OSError(status)
                except OSError as why:
                    return {"error": repr(why), "rule": {**result["rule"], "outage": asked["name"]}}
                head = f"{status}\n" + "".join(f"{name.lower()}:{text}\n" for name, text in headers.items()) + "\n"
                request["outside"].append({"name": asked["name"], **signet_bot._write_bytes(head.encode() + body, "answer")})
            else:
                return result

    def _file(self, name: str) -> pathlib.Path:
        return pathlib.Path(self._files, name)

    def _answer_itself(self, asked: Json) -> bytes:
        kind, _, name = asked["url"].partition("/")
        if kind == "signet:object":
            return self._objects.get(name, b"")
        with self._file(name + ".made").open("ab") as made:
            made.write(signet_bot._read_bytes(asked, "text"))
        size = self._file(name).write_bytes(self._file(name + ".made").read_bytes())
        return json.dumps({"file": name, "root": name, "size": size}).encode()

    def _judge(self, where: _Conversation, result: Json) -> str | None:
        answered = []
        for mail in result.get("mail", ()):
            bot, kind = mail.get("bot") or where.bot, mail["actor"].partition("/")[0]
            ring = [self._at(bot, mail["actor"])]
            if mail.get("kind") in ("answer", "refusal"):
                answered += ring
            elif bot not in self._bots or kind not in self._bots[bot].describe().get("actors", ()):
                return f"bot {bot} has no actor_kind({kind!r})"
            while ring[-1] not in (where, *answered) and CALL_TIMER in ring[-1].timers and not ring[-1].answer():
                bot, _, name = ring[-1].timers[CALL_TIMER]["text"].partition("/")
                ring.append(self._at(bot or ring[-1].bot, name))
            if mail.get("kind") == "call" and ring[-1] is where:
                return "a ring of calls, of which one must be a tell: " + " calls ".join(each.name for each in (where, *ring))
        return None

    def _commit(self, where: _Conversation, user: str, result: Json) -> None:
        where.state = result.get("state", where.state)
        for row in result.get("rows", ()):
            where.rows[row["key"]] = row
            if row["value"] is None:
                del where.rows[row["key"]]
        for timer in result.get("timers", ()):
            where.timers.pop(timer["name"], None)
            if "after_ms" in timer:
                where.timers[timer["name"]] = {"due_ms": self.now_ms + timer.pop("after_ms"), **timer}
        for mail in result.get("mail", ()):
            came = {"kind": "tell", **mail, "bot": where.bot if mail.get("bot") else "", "actor": where.name, "id": str(next(self._count))}
            self._at(mail.get("bot") or where.bot, mail["actor"]).waiting.append({"mail": came})
        for message in result.get("send", ()):
            to = message.pop("to", user)
            if version := message.get("version"):
                head = version["number"].to_bytes(4, "big") + bytes.fromhex(version["link"]) + message.get("type", "text").encode()
                self._objects[version["object"]] = head + b"\0" + signet_bot._read_bytes(message, "text")
            if "audience" in message:
                for who in set(message.pop("audience")):
                    self._inboxes[who, where.bot].append(message)
            elif bot := next((name for name in self._bots if _id_of(name) == to), None):
                self._deliver(bot, _id_of(where.bot), message)
            else:
                self._inboxes[to, where.bot].append(message)
