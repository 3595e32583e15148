"""Bots in Python without a node: people, actors, and a clock that moves when the test says so.

    world = signet_testing.World(bot)
    alice = world.user("alice")
    alice.sends("hello")
    alice.got("hello yourself")

What does not hold raises AssertionError. The world keeps the rules of a node; tests/system/bots/conformance checks that.
One file, because people copy it beside their tests.
"""
import collections
import copy
import dataclasses
import hashlib
import itertools
import json
import pathlib
import random
import re
import shutil
import tempfile
import urllib.parse
import weakref
from typing import Any, Callable

import signet_bot
from signet_bot import CALL_TIMER

Json = dict[str, Any]
TURNS_AT_ONCE_MAX = 100_000
KIB = 1024
NEVER = float("inf")

# Errors of dead letters that no retry can resolve.
_LATE_ANSWER = "the actor has completed this call after the caller's deadline; drop this letter"
_NO_CALLER = "no handler waits for the end of this call; drop this letter"
_JOURNAL_DELETED = "the journal of this handler was deleted by erasure or retention; drop this letter"
_MAIL_ERASED = "the content of this mail was erased with its person, so no handler can run; drop this letter"
_REJECTIONS = (_LATE_ANSWER, _NO_CALLER, _JOURNAL_DELETED, _MAIL_ERASED)


def _id_of(name: str) -> str:
    return hashlib.sha256(name.encode()).hexdigest()


def _size(fields: Json, as_text: str = "text") -> int:
    return len(signet_bot._read_bytes(fields, as_text))


def _stored_size(value: Any) -> int:
    return len(json.dumps(value, separators=(",", ":"), ensure_ascii=False).encode())


def _row_size(row: Json) -> int:
    return 96 + len(row["key"].encode()) + _stored_size(row["value"])


def _find_excess(request: Json, result: Json) -> str | None:
    """The limits of signet/turn.hpp."""
    sent, timers, mail, rows = (result.get(name, []) for name in ("send", "timers", "mail", "rows"))
    limits = (
        (
            "bytes of outside calls and their answers",
            [sum(len(each["name"]) + _size(each, "answer") for each in result.get("outside", ()))],
            64 * KIB,
        ),
        ("bytes of state", [_stored_size(result.get("state"))], 64 * KIB),
        ("messages sent in one turn", [len(sent)], 256),
        (
            "bytes of a message's type",
            [len(each.get(name, "").encode()) for each in sent for name in ("type", "content_type")],
            128,
        ),
        ("bytes of one message", [_size(each) for each in sent], 190 * KIB),
        ("bytes of the messages of one turn", [sum(map(_size, sent))], 448 * KIB),
        ("people to whom one turn sends", [sum(len(each.get("audience", ())) for each in sent)], 10_000),
        ("tells in one turn", [len(mail)], 256),
        ("bytes in one tell, call or answer", [_size(each) for each in mail], 64 * KIB),
        ("rows changed in one turn", [len(rows)], 1024),
        ("bytes in one row", [_stored_size(each["value"]) for each in rows], 64 * KIB),
        (
            "bytes of a key with the name before it",
            [len(each.get("key", each.get("actor")).encode()) for each in rows + mail],
            250,
        ),
        (
            "bytes of mail and changed rows in one turn",
            [sum(len(each["actor"]) + _size(each) for each in mail) + sum(map(_row_size, rows))],
            448 * KIB,
        ),
        ("timers changed in one turn", [len(timers)], 256),
        ("bytes of a timer's name", [len(each["name"].encode()) for each in timers], 64),
        ("bytes of a timer's payload", [_size(each) for each in timers], 4 * KIB),
        ("reads in one turn", [len(request["ranges"])], 256),
        (
            "bytes of rows read in one turn",
            [sum(_row_size(row) for each in request["ranges"] for row in each["rows"])],
            768 * KIB,
        ),
    )
    return next(
        (
            f"{what}: {max(sizes)}, and {most} are allowed"
            for what, sizes, most in limits
            if max(sizes, default=0) > most
        ),
        None,
    )


def _judge_request(asked: Json) -> str | None:
    token = "[!#$%&'*+.^_`|~0-9A-Z-]+"
    if not re.fullmatch(token, asked["method"]) or asked["method"] in ("CONNECT", "TRACE"):
        return "a request has an unknown method"
    if _size(asked) and asked["method"] in ("GET", "HEAD"):
        return f"a {asked['method']} request has a body; use POST, or put the values into the URL"
    for name, text in asked["headers"].items():
        if not re.fullmatch(token, name, re.IGNORECASE) or re.search("[\0-\x08\n-\x1f\x7f]", text):
            return "a request has a header that is not one line, or whose name is no token"
        if name.lower() in ("host", "content-length", "transfer-encoding", "connection", "upgrade"):
            return f"a request has the header {name}, which the node sets itself"
    return None


@dataclasses.dataclass(eq=False)
class _Task:
    """Something that waits for its turn."""

    cause: Json
    due_ms: float
    order: int
    is_deadline: bool = False
    follows_retry: bool = False  # an answer whose caller has already had a refusal
    letter: "_Letter | None" = None

    @property
    def mail(self) -> Json:
        mail: Json = self.cause.get("mail", {})
        return mail

    @property
    def ends_call(self) -> bool:
        return self.is_deadline or self.mail.get("kind") in ("answer", "refusal")


@dataclasses.dataclass
class _Invocation:
    program: signet_bot.Bot  # on which it continues
    moved: bool = False
    steps: list[Json] | None = dataclasses.field(default_factory=list[Json])  # None: they were erased
    last_number: int = 0
    size: int = 0
    about: str | None = None
    call: Json | None = None  # that has begun it
    retried: bool = False


@dataclasses.dataclass(eq=False)
class _Letter:
    shown: Json
    where: "_Conversation"
    task: _Task
    stopped: _Invocation
    outside: list[Json] = dataclasses.field(default_factory=list)


@dataclasses.dataclass
class _Attempts:
    """A turn that has failed, or has begun to act outside. Nothing else runs before it."""

    task: _Task
    since_ms: int
    outside: list[Json]
    count: int = 0
    faults: int = 0
    next_ms: int = 0
    is_outage: bool = False
    pin: _Invocation | None = None


@dataclasses.dataclass(eq=False)
class _Conversation:
    bot: str
    name: str
    turns: int = 0
    state: Any = None
    rows: dict[str, Json] = dataclasses.field(default_factory=dict)
    timers: dict[str, _Task] = dataclasses.field(default_factory=dict)
    waiting: list[_Task] = dataclasses.field(default_factory=list)
    deadline: _Task | None = None
    suspended: _Invocation | None = None
    attempts: _Attempts | None = None
    stopped_by: _Letter | None = None

    def answer(self) -> _Task | None:
        return next((each for each in self.waiting if each.ends_call and not each.letter), None)

    def next(self) -> tuple[float, _Task | None]:
        """When, and what."""
        if self.attempts:
            return self.attempts.next_ms, self.attempts.task
        if self.deadline:
            ready = [self.answer() or self.deadline]
        else:
            ready = [each for each in self.waiting if each.letter]
        if not ready and not self.stopped_by:
            ready = sorted([*self.waiting, *self.timers.values()], key=lambda each: (each.due_ms, each.order))
        return (ready[0].due_ms, ready[0]) if ready else (NEVER, None)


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
        self._world._deliver(
            self._bot,
            self.id,
            {"type": "signet.file", "file": file, "text": json.dumps({"name": name, "size": len(content)})},
        )

    def connects(self) -> None:
        """Told to bots with a handler for "online" or "offline", with which the person has spoken before. Devices are counted."""
        self._world._connect(self.id, 1)

    def disconnects(self) -> None:
        self._world._connect(self.id, -1)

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
        troubles = "".join(
            f"; {each['actor']} has failed: {each['error']}\n{each['trace']}" for each in self._world.dead_letters()
        )
        raise AssertionError(f"{self.name} expects the {type} {expected!r} but received {came or 'nothing'}{troubles}")

    def got_nothing(self) -> None:
        self._world.settle()
        if self._inbox:
            raise AssertionError(f"{self.name} expects nothing more but received {self._inbox[0]}")


class World:
    def __init__(self, *bots: signet_bot.Bot, seed: int = 0) -> None:
        """With a seed, conversations are served in any order, and nodes die between a handler and the log."""
        self.now_ms = 1_704_099_600_000  #: a Monday in 2024, nine in the morning
        self._files = tempfile.mkdtemp(prefix="signet-world-")
        weakref.finalize(self, shutil.rmtree, self._files)
        self._objects: dict[str, tuple[Json, bytes]] = {}
        self.config: dict[str, str] = {}
        #: for c.http, by name: is given the request, and gives a signet_bot.Response or raises OSError
        self.services: dict[str, Callable[[Json], Any]] = {}
        self._first_bots = bots
        self._bots = {bot.manifest["name"]: bot for bot in bots}
        self._first, self._seed, self._draw, self._count = (
            next(iter(self._bots)),
            seed,
            random.Random(seed),
            itertools.count(1),
        )
        self._conversations: dict[tuple[str, str], _Conversation] = {}
        self._inboxes: dict[tuple[str, str], collections.deque[Json]] = collections.defaultdict(collections.deque)
        self._letters: list[_Letter] = []
        self._letter_numbers = itertools.count(1)
        self._devices: collections.Counter[str] = collections.Counter()
        self._erased: set[str] = set()
        self._counted: list[tuple[signet_bot.Bot, Json, Json]] = []

    def user(self, name: str, bot: str = "") -> Person:
        return Person(self, name, bot or self._first)

    def state(self, kind: str, key: Any) -> Any:
        return self._actor(kind, key).state

    def rows(self, kind: str, key: Any, table: str) -> dict[Any, Any]:
        return {
            signet_bot.decode_key(name.partition("/")[2]): row["value"]
            for name, row in sorted(self._actor(kind, key).rows.items())
            if name.startswith(table + "/")
        }

    def dead_letters(self) -> list[Json]:
        """Each has "letter", its number, and "bot", "actor", "error" and "trace"."""
        self.settle()
        return [each.shown for each in self._letters]

    def retry(self, letter: int) -> None:
        found = self._letter(letter)
        if found.shown["error"] in _REJECTIONS:
            return
        found.outside = [each for each in found.outside if not each["name"].startswith("signet:rejected-safe/")]
        if not any(each.letter is found for each in found.where.waiting):
            found.where.waiting.append(
                _Task(found.task.cause, self.now_ms, next(self._count), found.task.is_deadline, letter=found)
            )

    def drop(self, letter: int) -> None:
        self._forget_letter(self._letter(letter))

    def deploys(self, bot: signet_bot.Bot) -> None:
        """Another version takes over. Invocations that have called an actor or acted outside continue on the version that began them."""
        self._bots[bot.manifest["name"]] = bot

    def moves(self, bot: str = "") -> None:
        """They continue on the newest version instead, as after `signet bot move --all`."""
        newest = self._bots[bot or self._first]
        for where in self._conversations.values():
            for pinned in where.suspended, where.attempts and where.attempts.pin:
                if pinned and where.bot == (bot or self._first) and pinned.program is not newest:
                    pinned.program, pinned.moved = newest, True

    def erases(self, person: Person) -> None:
        """As `signet member erase` does, at once: bots do not finish first."""
        self._erased.add(person.id)
        person._inbox.clear()
        for letter in [each for each in self._letters if each.where.name == "user/" + person.id]:
            self._forget_letter(letter)
        for key, where in self._conversations.items():
            if where.name == "user/" + person.id:
                answers = [each for each in where.waiting if each.ends_call]
                where = self._conversations[key] = _Conversation(where.bot, where.name, where.turns, waiting=answers)
            where.rows = {name: row for name, row in where.rows.items() if row.get("about") != person.id}
            for task in where.waiting:
                self._erase_from_mail(task.mail)
            self._erase_from_journal(where.suspended)
        for letter in self._letters:
            self._erase_from_mail(letter.task.mail)
            self._erase_from_journal(letter.stopped)

    def settle(self) -> None:
        """Lets the bots finish. Time moves as far as failed handlers wait; timers and outages are for advance()."""
        self._run_until(self.now_ms)
        while waits := [
            each.attempts.next_ms
            for each in self._conversations.values()
            if each.attempts and not each.attempts.is_outage
        ]:
            self._run_until(min(waits))

    def advance(self, ms: int) -> None:
        self._run_until(self.now_ms + ms)

    def check_replay(self) -> None:
        """Runs every turn that counted again. It must do the same, and ask no clock and no source of randomness but its context."""
        self.settle()
        for program, request, result in self._counted:
            again = json.loads(json.dumps(program._witness(copy.deepcopy(request))))
            if again != result:
                why = (
                    again.get("trace")
                    or "the program keeps state between turns, or uses an untraceable nondeterministic source"
                )
                raise AssertionError(
                    f"turn {request['number']} of {request.get('actor', request['user'])} behaves differently when it is replayed: {why}"
                )

    def explore(self, runs: int, scenario: Callable[["World"], None]) -> None:
        """Plays it in new worlds with the seeds 1, 2, 3…"""
        for seed in range(1, runs + 1):
            world = World(*self._first_bots, seed=seed)
            world.config, world.services = dict(self.config), dict(self.services)
            try:
                scenario(world)
            except AssertionError as why:
                raise AssertionError(f"{why}; to reproduce it: World(…, seed={seed})") from why

    def _at(self, bot: str, name: str) -> _Conversation:
        return self._conversations.setdefault((bot, name), _Conversation(bot, name))

    def _actor(self, kind: str, key: Any) -> _Conversation:
        self.settle()
        bot, _, kind = kind.rpartition("/")
        return self._at(bot or self._first, f"{kind}/{signet_bot.encode_key(key)}")

    def _letter(self, number: int) -> _Letter:
        if found := next((each for each in self._letters if each.shown["letter"] == number), None):
            return found
        raise AssertionError(f"there is no dead letter {number}")

    def _forget_letter(self, letter: _Letter) -> None:
        self._letters.remove(letter)
        where = letter.where
        where.waiting = [each for each in where.waiting if each.letter is not letter]
        if where.attempts and where.attempts.task.letter is letter:
            where.attempts = None
        if where.stopped_by is letter:
            where.stopped_by = None

    def _erase_from_mail(self, mail: Json) -> None:
        if mail.get("about") in self._erased and mail.get("personal", True):
            mail.pop("base64", None)
            mail.update(type="", text="")
        elif mail.get("about") in self._erased:
            del mail["about"]

    def _erase_from_journal(self, invocation: _Invocation | None) -> None:
        if not invocation or invocation.steps is None:
            return
        kept = [[row for row in step["rows"] if row.get("about") not in self._erased] for step in invocation.steps]
        steps = [
            step if rows == step["rows"] else {**step, "rows": rows, "lacks_rows": True}
            for step, rows in zip(invocation.steps, kept)
        ]
        invocation.steps = None if invocation.about in self._erased else steps

    def _add_task(self, where: _Conversation, cause: Json, after_ms: int = 0, follows_retry: bool = False) -> None:
        where.waiting.append(_Task(cause, self.now_ms + after_ms, next(self._count), follows_retry=follows_retry))

    def _deliver(self, bot: str, author: str, message: Json) -> None:
        if author in self._erased:
            raise AssertionError("this person was erased and cannot send messages")
        number = next(self._count)
        place = {"link": _id_of(str(number)), "position": number, "index": number, "time_ms": self.now_ms}
        self._add_task(self._at(bot, "user/" + author), {"message": {"type": "text", **message, **place}})

    def _connect(self, person: str, devices: int) -> None:
        before, self._devices[person] = self._devices[person], max(0, self._devices[person] + devices)
        for name, bot in self._bots.items():
            where = self._conversations.get((name, "user/" + person))
            if (
                bool(before) != bool(self._devices[person])
                and where
                and where.turns
                and bot.describe().get("wants_presence")
            ):
                self._add_task(where, {"presence": {"online": not before}})

    def _run_until(self, end_ms: int) -> None:
        turns = 0
        while (first := min((each.next()[0] for each in self._conversations.values()), default=NEVER)) <= end_ms:
            turns, self.now_ms = (0, int(first)) if first > self.now_ms else (turns + 1, self.now_ms)
            if turns > TURNS_AT_ONCE_MAX:
                raise AssertionError("endless loop: turns keep running without time advancing")
            due = [
                (each, task)
                for each in self._conversations.values()
                for at, task in [each.next()]
                if task and at <= self.now_ms
            ]
            self._turn(
                *(self._draw.choice(due) if self._seed else min(due, key=lambda each: (each[1].due_ms, each[1].order)))
            )
        self.now_ms = max(self.now_ms, end_ms)

    def _turn(self, where: _Conversation, task: _Task) -> None:
        resumed = (task.letter.stopped if task.letter else where.suspended) if task.ends_call else None
        is_late = (
            task.mail
            and task.ends_call
            and not task.letter
            and (not resumed or resumed.steps and resumed.last_number != task.mail["call"])
        )
        if is_late and (task.mail["kind"] == "refusal" or task.follows_retry):
            self._end_task(where, task)
        elif is_late:
            self._add_letter(where, task, None, {"error": _LATE_ANSWER})
        elif resumed and resumed.steps == []:
            self._add_letter(where, task, None, {"error": _NO_CALLER})
        elif resumed and resumed.steps is None:
            self._reject(where, task, resumed, _JOURNAL_DELETED)
        elif task.mail and not task.mail["type"] and task.mail["kind"] != "refusal":
            self._reject(where, task, resumed, _MAIL_ERASED)
        else:
            self._attempt(where, task, resumed)

    def _reject(self, where: _Conversation, task: _Task, resumed: _Invocation | None, error: str) -> None:
        self._add_letter(where, task, resumed, {"error": error})
        call = task.mail if task.mail.get("kind") == "call" else resumed and resumed.call
        if call and not task.letter:
            self._post(
                where,
                {
                    "kind": "refusal",
                    "bot": call["bot"],
                    "actor": call["actor"],
                    "call": call["call"],
                    "type": "text",
                    "text": "The call was erased.",
                },
                False,
            )

    def _attempt(self, where: _Conversation, task: _Task, resumed: _Invocation | None) -> None:
        attempts = where.attempts = where.attempts or _Attempts(
            task, self.now_ms, task.letter.outside if task.letter else []
        )
        pinned, newest = attempts.pin or (None if task.letter else resumed), self._bots[where.bot]
        release = pinned or _Invocation(
            newest, bool(task.letter and (task.letter.stopped.moved or task.letter.stopped.program is not newest))
        )
        who = (
            {"user": where.name[5:]}
            if where.name.startswith("user/")
            else {"user": _id_of(where.name), "actor": where.name}
        )
        request = {
            "id": 0,
            "contract": 3,
            "bot": _id_of(where.bot),
            "number": where.turns + 1,
            "attempt": attempts.count + 1,
            "now_ms": self.now_ms,
            "seed": self._draw.randbytes(32).hex(),
            "state": where.state,
            "outside": attempts.outside,
            "begun": bool(pinned),
            "moved": release.moved,
            "config": {**self.config, "signet:files": self._files},
            "ranges": [],
            **who,
            **copy.deepcopy(task.cause),
            **({"journal": resumed.steps} if resumed else {}),
        }
        if (
            task.mail.get("kind") == "call"
            and task.mail["deadline_ms"] <= self.now_ms
            and (pinned or attempts.count or task.letter)
        ):
            request["mail"]["deadline_ms"] = 2**53 - 1  # a deadline does not stop a callee that has begun
        result = self._run(where, release, request)
        if self._seed and self._draw.random() < 0.1:
            return
        error = result.get("error") or _find_excess(request, result) or self._judge(where, result)
        if error := error or self._follow_journal(where, release, resumed, request, result):
            return self._fail(where, release, resumed, request, {**result, "error": error})
        self._counted.append((release.program, request, copy.deepcopy(result)))
        self._end_task(where, task)
        if task.letter:
            self._forget_letter(task.letter)
        self._commit(where, request, result, bool(task.letter or resumed and resumed.retried))

    def _fail(
        self, where: _Conversation, release: _Invocation, resumed: _Invocation | None, request: Json, result: Json
    ) -> None:
        attempts, rule, manifest = where.attempts, result.get("rule", {}), release.program.describe()
        assert attempts
        attempts.is_outage = bool(rule.get("outage") and rule["retry_ms"])
        attempts.next_ms = self.now_ms + min(60_000, 200 << min(attempts.count, 9))
        attempts.count, attempts.faults, attempts.outside = (
            attempts.count + 1,
            attempts.faults + (not attempts.is_outage),
            request["outside"],
        )
        faults_max = rule.get("attempts", manifest.get("attempts_max", 5))
        if self.now_ms < attempts.since_ms + rule["retry_ms"] if attempts.is_outage else attempts.faults < faults_max:
            return
        request = {**request, "given_up": result["error"], "begun": True}
        word = self._run(where, release, request)
        letter = self._add_letter(where, attempts.task, resumed, result)
        letter.outside, letter.stopped.moved = request["outside"], letter.stopped.moved or release.moved
        if not attempts.task.letter:
            letter.stopped.program = release.program
        if not where.stopped_by and word.get("rule", {}).get("pause", manifest.get("pause_on_dead_letter", True)):
            where.stopped_by = letter
        self._commit(
            where,
            request,
            {name: word.get(name, []) for name in ("send", "mail", "timers")},
            bool(attempts.task.letter),
        )

    def _end_task(self, where: _Conversation, task: _Task) -> None:
        where.turns, where.attempts = where.turns + 1, None
        where.waiting = [each for each in where.waiting if each is not task]
        where.timers = {name: each for name, each in where.timers.items() if each is not task}

    def _add_letter(self, where: _Conversation, task: _Task, resumed: _Invocation | None, result: Json) -> _Letter:
        self._end_task(where, task)
        letter = task.letter
        if not letter:
            shown = {"letter": next(self._letter_numbers), "bot": where.bot, "actor": where.name}
            self._letters.append(letter := _Letter(shown, where, task, resumed or _Invocation(self._bots[where.bot])))
            if resumed:
                where.suspended = where.deadline = None
        letter.shown.update(error=result["error"], trace=result.get("trace", ""))
        return letter

    def _follow_journal(
        self, where: _Conversation, release: _Invocation, resumed: _Invocation | None, request: Json, result: Json
    ) -> str | None:
        assert where.attempts
        task, update = where.attempts.task, result.get("journal")
        if not isinstance(update, dict):
            if resumed and not task.letter:
                where.suspended = where.deadline = None
            return None
        recorded = {
            **{
                name: value
                for name, value in request.items()
                if name not in ("contract", "config", "journal", "begun", "moved")
            },
            "state": request["state"] if update["keeps_state"] else None,
            "ranges": [{**each, "rows": []} for each in request["ranges"]],
        }
        step = {
            "request": json.dumps(recorded, separators=(",", ":")),
            "awaits": update["awaits"],
            "fingerprint": update["fingerprint"],
            "has_state": update["keeps_state"],
            "rows": [row for each in request["ranges"] for row in each["rows"]],
        }
        before = resumed or _Invocation(release.program, call=task.mail if task.mail.get("kind") == "call" else None)
        if (size := before.size + len(step["request"]) + sum(map(_row_size, step["rows"]))) > 2048 * KIB:
            return f"the journal of this handler would have {size} bytes, and {2048 * KIB} are allowed"
        about = before.about or (task.mail.get("about") if task.mail.get("personal", True) else None)
        where.suspended = _Invocation(
            release.program,
            False,
            [*(before.steps or []), step],
            request["number"],
            size,
            about,
            before.call,
            before.retried or bool(task.letter),
        )
        due_ms = next(each for each in result["mail"] if each.get("kind") == "call")["deadline_ms"]
        where.deadline = _Task(
            {"timer": {"name": CALL_TIMER, "due_ms": due_ms, "text": update["awaits"]}}, due_ms, next(self._count), True
        )
        return None

    def _run(self, where: _Conversation, release: _Invocation, request: Json) -> Json:
        while True:
            result: Json = json.loads(json.dumps(release.program.turn(json.loads(json.dumps(request)))))
            request["outside"] = result.get("outside", [])
            asked = result.get("http")
            if (
                where.attempts
                and not request["begun"]
                and (result.get("begin") or asked and not asked["url"].startswith("signet:"))
            ):
                request["begun"], where.attempts.pin = True, _Invocation(release.program, release.moved)
            elif read := result.get("read"):
                keys = sorted(key for key in where.rows if read["from"] <= key < read["before"])[: read["max"]]
                before = keys[-1] + "\1" if len(keys) == read["max"] else read["before"]
                request["ranges"].append(
                    {"from": read["from"], "before": before, "rows": [where.rows[key] for key in keys]}
                )
            elif asked and asked["url"].startswith("signet:"):
                answer = self._answer_itself(asked)
                request["outside"] += (
                    [{"name": asked["name"], **signet_bot._write_bytes(answer, "answer")}] if asked["name"] else []
                )
            elif not asked:
                return result
            elif failure := self._fetch(asked, request["outside"]):
                return {"error": failure.pop("error"), "rule": {**result["rule"], **failure}}

    def _fetch(self, asked: Json, outside: list[Json]) -> Json | None:
        """Adds the answer to `outside`, or gives the error and what it changes of the rule."""
        name = asked["name"]
        if name not in self.services:
            raise AssertionError(f"the test environment makes no real requests: set services[{name!r}]")
        if earlier := next(
            (each for each in outside if re.fullmatch("signet:rejected(-safe)?/" + re.escape(name), each["name"])), None
        ):
            return {"error": earlier["answer"], "attempts": 1}
        if error := _judge_request(asked):
            return {"error": error}
        for redirects in itertools.count():
            try:
                status, body, headers = self.services[name](asked)
                if status in (429, 502, 503, 504):
                    raise OSError(status)
            except OSError as why:
                return {"error": repr(why), "outage": name}
            headers = {key.lower(): text for key, text in headers.items()}
            if len(body) > 64 * KIB or status not in (301, 302, 303, 307, 308) or "location" not in headers:
                error = f"the service answers with more than {64 * KIB} bytes" if len(body) > 64 * KIB else None
                break
            asked = {**asked, "url": urllib.parse.urljoin(asked["url"], headers["location"])}
            if status == 303 and asked["method"] != "HEAD" or status < 303 and asked["method"] == "POST":
                asked = {**{key: value for key, value in asked.items() if key != "base64"}, "method": "GET", "text": ""}
            if error := "the service redirects more than 5 times" if redirects == 5 else None:
                break
        if error:  # the service has acted, so no later attempt sends the request again
            outside.append(
                {"name": f"signet:rejected{'-safe' * (asked['method'] in ('GET', 'HEAD'))}/{name}", "answer": error}
            )
            return {"error": error, "attempts": 1}
        head = f"{status}\n" + "".join(f"{key}:{text}\n" for key, text in headers.items()) + "\n"
        outside.append({"name": name, **signet_bot._write_bytes(head.encode() + body, "answer")})
        return None

    def _file(self, name: str) -> pathlib.Path:
        return pathlib.Path(self._files, name)

    def _answer_itself(self, asked: Json) -> bytes:
        kind, _, name = asked["url"].partition("/")
        if kind == "signet:object":
            return self._objects.get(name, ({}, b""))[1]
        with self._file(name + ".made").open("ab") as made:
            made.write(signet_bot._read_bytes(asked, "text"))
        size = self._file(name).write_bytes(self._file(name + ".made").read_bytes())
        return json.dumps({"file": name, "root": name, "size": size}).encode()

    def _judge(self, where: _Conversation, result: Json) -> str | None:
        for mail in result.get("mail", ()):
            bot, kind = mail.get("bot") or where.bot, mail["actor"].partition("/")[0]
            if bot not in self._bots:
                return f"there is no bot {bot}"
            if mail.get("kind") not in ("answer", "refusal") and kind not in self._bots[bot].describe().get(
                "actors", ()
            ):
                return f'{"this bot" if bot == where.bot else "bot " + bot} has no actor_kind("{kind}")'
        newest = {name: version for name, (version, _) in self._objects.items()}
        known = {person for person, _ in self._inboxes} | set(map(_id_of, self._bots))
        for message in result.get("send", ()):
            if "to" in message and message["to"] not in known:
                return "a message was refused: not_for_here"
            if version := message.get("version"):
                before = newest.get(version["object"], {"number": 0, "link": ""})
                if version != before and (version["number"], version["previous"]) != (
                    before["number"] + 1,
                    before["link"],
                ):
                    return "a message was refused: object_fork"
                newest[version["object"]] = version
        return None

    def _find_deadlock(self, where: _Conversation, call: Json) -> str | None:
        """Answers of this turn come before its call, so their receivers no longer wait."""
        cycle = [self._at(call.get("bot") or where.bot, call["actor"])]
        while cycle[-1] is not where and (deadline := cycle[-1].deadline) and not cycle[-1].answer():
            bot, _, name = deadline.cause["timer"]["text"].partition("/")
            cycle.append(self._at(bot or cycle[-1].bot, name))
        names = (each.name if each.bot == where.bot else f"{each.bot}/{each.name}" for each in (where, *cycle))
        return "This call would deadlock: " + " calls ".join(names) if cycle[-1] is where else None

    def _post(self, where: _Conversation, mail: Json, follows_retry: bool) -> None:
        came = {
            "kind": "tell",
            **mail,
            "bot": where.bot if mail.get("bot") else "",
            "actor": where.name,
            "id": str(next(self._count)),
        }
        to = self._at(mail.get("bot") or where.bot, mail["actor"])
        if deadlock := came["kind"] == "call" and self._find_deadlock(where, mail):
            to, came = where, {
                **{name: mail[name] for name in ("bot", "actor", "call")},
                "kind": "refusal",
                "type": "text",
                "text": deadlock,
                "id": came["id"],
            }
        self._erase_from_mail(came)
        self._add_task(
            to,
            {"mail": {name: value for name, value in came.items() if value or name != "about"}},
            follows_retry=follows_retry,
        )

    def _commit(self, where: _Conversation, request: Json, result: Json, follows_retry: bool) -> None:
        where.state = result.get("state", where.state)
        for row in result.get("rows", ()):
            where.rows[row["key"]] = row
            if row["value"] is None or row.get("about") in self._erased:
                del where.rows[row["key"]]
        for timer in result.get("timers", ()):
            where.timers.pop(timer["name"], None)
            if "after_ms" in timer or "due_ms" in timer:
                fired = {"due_ms": self.now_ms + timer.pop("after_ms", 0), **timer}
                where.timers[timer["name"]] = _Task(
                    {"timer": fired}, max(fired["due_ms"], self.now_ms), next(self._count)
                )
        for mail in result.get("mail", ()):
            self._post(where, mail, follows_retry)
        for number in result.get("seal", ()):  # such a seal names the message, and proves nothing
            link = request["message"]["link"] if number == 0 else _id_of(str(next(self._count)))
            self._add_task(where, {"sealed": {"message": link, "seal": {"message": link}}}, 2_000)
        for message in result.get("send", ()):
            self._send(where, message.pop("to", request["user"]), message)

    def _send(self, where: _Conversation, to: str, message: Json) -> None:
        if version := message.get("version"):
            head = (
                version["number"].to_bytes(4, "big")
                + bytes.fromhex(version["link"])
                + message.get("type", "text").encode()
            )
            self._objects[version["object"]] = version, head + b"\0" + signet_bot._read_bytes(message, "text")
        if "audience" in message:
            for who in set(message.pop("audience")) - self._erased:
                self._inboxes[who, where.bot].append(message)
        elif bot := next((name for name in self._bots if _id_of(name) == to), None):
            self._deliver(bot, _id_of(where.bot), message)
        elif to not in self._erased:
            self._inboxes[to, where.bot].append(message)
