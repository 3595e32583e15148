"""Bots for Signet in Python: the contract of bots/sdk/signet/turn_json.hpp, with the standard library alone.

    import signet_bot

    bot = signet_bot.Bot("echo")

    @bot.on("text")
    def text(c):
        c.reply(c.text)

    bot.run()

A handler runs once for everything that happens in a conversation with a user, and all it does through `c` becomes one entry
of the event log. If it raises, nothing of that has happened, and it runs again later. So it keeps nothing in memory and asks
nobody but `c`: neither the clock nor `random`, and other services only within `c.effect` and `c.http`.

Actors, calls and tables are those of docs/actors.md; signet_testing is a world for tests.
One file, because people copy it beside their bot.
"""
import base64
import collections
import hashlib
import json
import math
import os
import random
import re
import sys
import traceback
import types

CALL_TIMER = "signet:call"
CONTRACT_OF_JOURNALS = 3
HOUR_MS = 3_600_000
Response = collections.namedtuple("Response", "status body headers")


class Error(Exception):
    """Why a handler failed. Its sentence is kept for the operator; no message content belongs in it."""


class _Refused(BaseException):
    """No Exception, so that handlers do not catch it by chance."""


class _Lacking(BaseException):
    """The node must bring something first: rows, or the answer to a request."""


class CallFailed(Exception):
    """The actor has refused, has given the call up, or is `late`; or the call would deadlock. A handler that does not catch it refuses with its sentence."""

    def __init__(self, sentence, late=False):
        super().__init__(sentence)
        self.late = late


def encode_key(key, is_stored=False):
    """A text, a whole number, or a tuple of them, as the node orders it. A key that is stored must come back as it is."""
    if isinstance(key, (tuple, list)):
        return "\t".join(encode_key(part, is_stored) for part in key)
    if isinstance(key, int) and -2**63 <= key < 2**64:
        return f"{'-' * (key < 0)}{key % 2**64:020}"
    if isinstance(key, (int, float)):
        raise CallFailed("A number in a name must be whole and fit 64 bits.")
    if not isinstance(key, str) or re.search("[\0-\x1f\x7f\ud800-\udfff]", key) or len(key.encode()) > 128:
        raise CallFailed("A name must be one line of at most 128 bytes.")
    if is_stored and _decode_part(key) != key:
        raise CallFailed("A name must not be a text of twenty digits that reads as a 64-bit number.")
    return key


def decode_key(text):
    parts = [_decode_part(part) for part in text.split("\t")]
    return parts[0] if len(parts) == 1 else tuple(parts)


def _decode_part(part):
    if re.fullmatch("-?[0-9]{20}", part) and 2**63 * (part[0] == "-") <= (bits := int(part[-20:])) < 2**64:
        return bits - 2**64 * (part[0] == "-")
    return part


class Table:
    """Rows of JSON values, in the order of their keys. What is read is a copy: put() it back."""

    def __init__(self, c, name):
        if not re.fullmatch("[a-z0-9_-]{1,64}", name):
            raise Error("the name of a table has 1 to 64 of a-z 0-9 - _")
        self._c, self._name = c, name

    def find(self, key):
        return next((value for _, value in self._read(encode_key(key), encode_key(key) + "\1", 1)), None)

    def put(self, key, value, about=None):
        """The row is erased with the person whom it is `about`; say it each time."""
        _check_stored(value, "a row")
        key, about = f"{self._name}/{encode_key(key, value is not None)}", about if self._c.actor else self._c.user
        self._c._changed[key] = {"key": key, "value": _copy(value), **({"about": about} if about else {})}

    def erase(self, key):
        self.put(key, None)

    def all(self, limit=2**32 - 1):
        return self._read("", None, limit)

    def range(self, start, before, limit=2**32 - 1):
        return self._read(encode_key(start), encode_key(before), limit)

    def after(self, key, limit=2**32 - 1):
        return self._read(encode_key(key) + "\1", None, limit)

    def under(self, parts, limit=2**32 - 1):
        return self._read(encode_key(parts), encode_key(parts) + "\n", limit)

    def _read(self, start, before, limit):
        c, out = self._c, []
        at, end = f"{self._name}/{start}", f"{self._name}0" if before is None else f"{self._name}/{before}"  # 0 follows the slash
        while at < end and len(out) < limit:
            known = next((each for each in c.request.get("ranges", ()) if each["from"] <= at < each["before"]), None)
            if not known:
                c._ask_node(read={"from": at, "before": end, "max": limit - len(out)})
            rows = {**{row["key"]: row for row in known["rows"]}, **c._changed}
            out += [rows[key] for key in sorted(rows) if at <= key < min(end, known["before"]) and rows[key]["value"] is not None]
            at = known["before"]
        return [(decode_key(row["key"].partition("/")[2]), _copy(row["value"])) for row in out[:limit]]


class Context:
    """What a handler is given: its conversation, at this moment."""

    def __init__(self, request, name="", now=None):
        self._name, self._now, self._answered = name, now or request, None
        self._known_state = None                       # as JSON: how the step before has left it
        self._earlier_states, self._earlier_parts = [], []
        self._has_read_settings = self._has_lacked_rows = False
        self.message, self.timer, self.mail = request.get("message"), request.get("timer"), request.get("mail")
        self.sealed = request.get("sealed")            #: {"message": its link, "seal": what anybody can check}
        self.bot, self.actor = request["bot"], request.get("actor")
        self.user = (self.mail or {}).get("about") if self.actor else request["user"]  #: in an actor: for whom it works, or None
        self.key = decode_key(self.actor.partition("/")[2]) if self.actor else self.user
        self.failure = self._now.get("given_up")       #: in the handler of on_dead_letter: the error of the last attempt
        self._begin(request)

    def _begin(self, request):
        self.request = request
        self.now_ms = request["now_ms"]                #: when this turn began, in ms since 1970
        self._random = None
        self._outside, self._asked, self._requests = list(request.get("outside", [])), set(), []
        self._state_before = json.dumps(_split(request)[0]) if request.get("has_state", True) else self._known_state or "null"
        self._failed_outside = self._lacking = None
        self._undo()

    def _undo(self):
        self.state = json.loads(self._state_before)    #: any JSON value, at most 64 KiB; None: nothing is remembered
        self._sent, self._timers, self._seals, self._mail, self._changed, self._calling = [], [], [], [], {}, None
        if self._answered is self.request:
            self._answered = None

    @property
    def random(self):
        """The same numbers again when the turn runs again."""
        self._random = self._random or random.Random(self.request["seed"])
        return self._random

    @random.setter
    def random(self, source):
        self._random = source

    @property
    def body(self):
        return _read_bytes(self.message or self.timer or self.mail or {}, "text")

    @property
    def text(self):
        """Of the message that came, or the payload of the timer. Bytes that are no text are refused."""
        try:
            return self.body.decode()
        except UnicodeDecodeError:
            self.refuse("What you have sent is no text.")

    def object(self, permalink=None):
        """The message as JSON; what is none is refused.

        With a permalink: the latest version of that object which the bot has, {"object", "number", "link", "type", "text"}. Number 0: none.
        """
        if permalink:
            raw = self._kept(url := "signet:object/" + permalink)
            if raw is None:
                self._ask_node(http={"name": url, "key": "", "url": url})
            kind, _, body = raw[36:].partition(b"\0")
            return {"object": permalink, "number": int.from_bytes(raw[:4], "big"), "link": raw[4:36].hex(), "type": kind.decode(), "text": _as_text(body)}
        try:
            return json.loads(self.body)
        except ValueError:
            self.refuse(f"What you have sent as {(self.message or self.mail)['type']} cannot be read.")

    def reply(self, text, **more):
        """To the user: text, or bytes. `more`: type, content_type, thread, reply_to. If an actor was called: the answer."""
        if "to" in more or not self._answer("answer", text, more.get("type", "text")):
            if self.actor and not more.setdefault("to", self.user):
                if self.mail and not self.mail.get("personal", True):  # its person was erased
                    return
                raise Error("no person is behind this turn of an actor")
            if self.message and "message" not in self.request and more.get("to", self.user) == self.user:  # behind a call
                more = {"reply_to": self.message["link"], "thread": self.message.get("thread", ""), **more}
            self._sent.append({**more, **_write_bytes(text, "text")})

    def send_to_many(self, people, what, type="text"):
        """One message, stored once, into the inboxes of all: a text, or with a `type` any JSON value."""
        body = _write_bytes(what, "text") if type == "text" else {"text": json.dumps(what), "content_type": "application/json"}
        if audience := sorted(people):
            self._sent.append({"audience": audience, "type": type, **body})

    def tell(self, kind, key, what, type="text", personal=True):
        """To an actor of this program, or of "BOT/KIND": a text, or with a `type` any JSON value. Mail that is not `personal`, and
        the answer to it, is delivered even if its person is erased meanwhile."""
        bot, _, kind = kind.rpartition("/")
        if type != "text":
            _check_value(what, "a tell or a call", False)
        self._mail.append({"bot": "" if bot == self._name else bot, "actor": f"{kind}/{encode_key(key, True)}", "about": self.user or "", "type": type,
                           **_write_bytes(what if type == "text" else json.dumps(what), "text"), **({} if personal else {"personal": False})})

    def call(self, kind, key, what, type="text", within_ms=24 * HOUR_MS, personal=True):
        """The same in an `async def`: `await` gives what the actor replies, or raises CallFailed. Waiting ends the turn; with the
        answer the handler runs again from its beginning, and what it does again has no effect."""
        if self._calling:
            raise Error("one call at a time: await each at once")
        self.tell(kind, key, what, type, personal)
        self._mail[-1].update(kind="call", call=self.request["number"], deadline_ms=self.now_ms + max(1, int(within_ms)))
        self._calling = _sender(self._mail[-1])
        if not self._uses_journal:
            self.remind(CALL_TIMER, max(1, within_ms), self._calling)
        return self._wait()

    @types.coroutine
    def _wait(self):
        yield
        mail = self.request.get("mail")
        if not mail:
            raise CallFailed("There was no answer in time.", late=True)
        text = _as_text(_read_bytes(mail, "text"))
        if mail["kind"] == "refusal" or not mail["type"]:
            raise CallFailed(text or "The answer was erased.")
        return text if mail["type"] == "text" else json.loads(text)

    def _answer(self, kind, text, type="text"):
        if not self.mail or self.mail["kind"] != "call":
            return False
        if self._answered:
            raise Error("a call has one answer; to write to the person, use c.send(c.user, …)")
        self._answered = self.request
        self._mail.append({**{name: self.mail[name] for name in ("bot", "actor", "call", "about", "personal") if name in self.mail},
                           "kind": kind, "type": type, **_write_bytes(text, "text")})
        return True

    def table(self, name):
        return Table(self, name)

    def config(self, name, usual=None):
        """What `signet bot config` has set."""
        self._has_read_settings = True
        if name not in self._now.get("config", {}) and usual is None:
            raise Error(f"a setting is missing: signet bot config {self._name} {name}=VALUE")
        return self._now.get("config", {}).get(name, usual)

    def http(self, name, url, method="GET", headers=None, body="", timeout_ms=10_000):
        """An effect that the node makes, to a host that the operator has granted. Gives a Response, whose body is bytes."""
        made = next((made for made in self._outside if made["name"] == name), None)
        self._requests.append([method, url, _write_bytes(body, "text")])
        if not made:
            self._need_recorded_calls()
            self._ask_node(http={"name": name, "key": self._key(name), "url": url, "method": method, "headers": headers or {},
                                 "timeout_ms": timeout_ms, **_write_bytes(body, "text")})
        self.effect(name, None)
        head, _, body = _read_bytes(made, "answer").partition(b"\n\n")
        status, *lines = head.decode("latin-1").split("\n")
        return Response(int(status), body, dict(line.split(":", 1) for line in lines))

    def _kept(self, name):
        self._asked.add(name)
        return next((_read_bytes(made, "answer") for made in self._outside if made["name"] == name), None)

    def send_version(self, to, after, text, **more):
        """The version behind that one. Several people may get the same."""
        link = hashlib.blake2b(repr((self.request["seed"], after["object"], after["link"], text)).encode(), digest_size=32).hexdigest()
        version = {"object": after["object"], "number": after["number"] + 1, "link": link, "previous": after["link"]}
        self.send(to, text, version=version, **more)
        return version

    def _lent(self, name):
        if "signet:files" not in self._now.get("config", {}):
            raise Error("there are no files here: all nodes must run a release that has them")
        return os.path.join(self._now["config"]["signet:files"], name)

    def file_name(self):
        """What its author calls the file of this message. Text, never a path. A message without one is refused."""
        card = self.object() if "file" in (self.message or {}) else None
        self.validate(isinstance(card, dict) and isinstance(card.get("name"), str) and "key" not in card, "Send a file, and not a private one.")
        return card["name"]

    def file(self):
        """A path at which it can be read; open it at once."""
        self.file_name()
        if not os.path.exists(path := self._lent(self.message["file"])):
            self._ask_node(http={"name": "", "key": "", "url": "signet:file/" + self.message["file"]})
        return path

    def reply_file(self, name, content, media_type="application/octet-stream"):
        """Text or bytes, to the user. The node stores it first."""
        content = content.encode() if isinstance(content, str) else content
        digest = hashlib.blake2b(content, digest_size=32).hexdigest()
        if (stored := self._kept(url := "signet:file/" + digest)) is None:
            at = os.path.getsize(path) if os.path.exists(path := self._lent(digest + ".made")) else 0
            end = at + 320 * 1024  # with base64 or escapes it fits one line
            how = {"name": url, "method": "POST"} if end >= len(content) else {"name": "", "method": "PUT"}
            self._ask_node(http={**how, "key": "", "url": url, "headers": {"at": str(at)}, **_write_bytes(content[at:end], "text")})
        card = {**json.loads(stored), "name": name}
        file = card.pop("file")
        self.send(self.user, json.dumps(card), type="signet.file", content_type=media_type, file=file)

    def _ask_node(self, **what):
        self._lacking = self._lacking or what
        raise _Lacking()

    def send(self, to, text, **more):
        self.reply(text, to=to, **more)

    def reply_object(self, type, value, **more):
        self.reply(json.dumps(value, separators=(",", ":"), ensure_ascii=False), type=type, content_type="application/json",
                   **more)

    def refuse(self, sentence):
        """Ends the handler: nothing it did counts, and the user is told this. That is no failure."""
        raise _Refused(sentence)

    def validate(self, holds, sentence):
        if not holds:
            self.refuse(sentence)

    def remind(self, name, after_ms, text=""):
        """Later, once: the handler of "timer:NAME". In place of the timer of that name, if one stands. In the past: at once."""
        when = {"after_ms": int(after_ms)} if after_ms >= 0 else {"due_ms": max(1, self.now_ms + int(after_ms))}
        self._timers.append({"name": name, **when, **_write_bytes(text, "text")})

    def cancel(self, name):
        self._timers.append({"name": name})

    def seal(self, link):
        """The cluster shall sign that it has accepted the message that came: the handler of "sealed" gets that, once."""
        if not self.message or link != self.message["link"]:
            raise Error("only the message that came can be sealed by its link; for one that is sent, see seal_sent()")
        self._ask_for_seal(0)

    def seal_sent(self):
        """The same for the message that was sent last."""
        if not self._sent:
            raise Error("a seal for the message sent last, and none was sent")
        self._ask_for_seal(len(self._sent))

    def _ask_for_seal(self, number):
        if number not in self._seals:
            self._seals.append(number)

    def effect(self, name, call):
        """Does something outside of Signet, once, and remembers its answer: later attempts get that. The answer is
        text, or bytes where they are none.

        A crash right after the call repeats it, so `call` is given a key that is the same at each repetition and nowhere else:
        hand it to the service. If `call` raises, the turn fails, even if the handler catches that.
        """
        if name in self._asked:
            raise Error("two outside calls of one name in one turn: the second would get the answer of the first")
        self._asked.add(name)
        made = next((made for made in self._outside if made["name"] == name), None)
        if not made:
            if self._lacking or self.request is not self._now:
                raise _Lacking()
            self._need_recorded_calls()
            if self.request.get("contract", 1) >= CONTRACT_OF_JOURNALS and not self.request.get("begun"):
                self._ask_node(begin=True)
            try:
                answer = call(self._key(name))
                made = {"name": name, **_write_bytes(answer, "answer")}
            except BaseException as why:
                self._failed_outside = name, why
                raise
            self._outside.append(made)
        return _as_text(_read_bytes(made, "answer"))

    def _key(self, name):
        return hashlib.blake2b(bytes.fromhex(self.bot + self.request["user"]) + self._cause() + name.encode(), digest_size=16).hexdigest()

    def _cause(self):
        """Names it for ever: also a dead letter that is tried again has the same."""
        came = self.request
        if "message" in came:
            return bytes.fromhex(came["message"]["link"])
        if "id" in came.get("timer", {}):
            return came["timer"]["id"].encode()
        if "timer" in came:
            name = came["timer"]["name"].encode()
            return came["timer"]["due_ms"].to_bytes(8, "big") + len(name).to_bytes(8, "big") + name
        if "sealed" in came:
            return bytes.fromhex(came["sealed"]["message"]) + b"sealed"
        return came["mail"]["id"].encode() if "mail" in came else came["number"].to_bytes(8, "big")

    def _need_recorded_calls(self):
        """A release must not pass over what another one has done outside in this turn."""
        if self._now.get("moved") and self.failure is None:
            for made in self.request.get("outside", ()):
                if made["name"] not in self._asked and not made["name"].startswith("signet:"):
                    raise Error(f'another release has made the outside call "{made["name"]}" in this turn, and this one does not ask for it first')

    def _fingerprint(self):
        """What this turn has asked for, the contents of its mail, and those of its requests."""
        mail = [each for each in self._mail if each.get("kind") in (None, "call")]
        asked = [sorted(name for name in self._asked if not name.startswith("signet:")), [(each.get("kind"), _sender(each), each["type"]) for each in mail]]
        parts = [asked, [each.get("text", each.get("base64")) for each in mail]]
        if self._requests and not self._has_read_settings:  # a request may hold a secret, and a hash of it would allow guessing
            parts.append(self._requests)
        return " ".join(hashlib.blake2b(repr(part).encode(), digest_size=6).hexdigest() for part in parts)

    def _check_step(self, then):
        """Raises Error if this turn asks for something else than it did then."""
        if self._calling != then["calls"]:
            raise Error(f"it has called {then['calls'].lstrip('/')}, and now does not")
        if "fingerprint" not in then:
            return
        self._has_lacked_rows |= then.get("lacks_rows", False)
        was, now = then["fingerprint"].split(), self._fingerprint().split()
        cause = "; if a setting has changed, set it back and retry" if self._has_read_settings else ""
        if self._has_lacked_rows:
            cause = "; rows that it read were erased"
        sentences = ("it makes other calls, tells or outside calls", "it sends other contents in a call or a tell",
                     "it makes another HTTP request under the same name")
        for before, again, sentence in zip(was, now, sentences):
            if before != again:
                raise Error(sentence + cause)

    def _play(self, handler, past):
        """Leads a handler through the turns in which it has called, up to now."""
        try:
            running = handler(self)
            waits = isinstance(running, types.CoroutineType) and _goes_on(running)
            for then, request in zip(past, [*past[1:], self._now]):
                if not waits:
                    raise Error("it ends")
                self._check_step(then)
                self._known_state = json.dumps(self.state)
                self._earlier_states.append(self.state)
                if request is self._now:
                    self._earlier_parts = [(part, part.copy()) for part in _containers(self._earlier_states).values()]
                self._begin(request)
                waits = _goes_on(running)
            if waits != bool(self._calling):
                raise Error("await every c.call(), and nothing else")
            self._check_earlier_states()
        except (_Refused, CallFailed) as why:
            self._undo()
            if self._answered or not self._answer("refusal", str(why)):
                if not self.user:
                    raise Error("it was refused, or its call has failed, and there is nobody to tell") from None
                self.reply_object("Refusal", {"sentence": str(why)}, **({"to": self.user} if self.actor else {}))
        self._need_recorded_calls()

    def _check_earlier_states(self):
        changed = [part for part, before in self._earlier_parts if part != before]
        if changed and not {id(part) for part in changed} <= _containers(self.state).keys():
            raise Error("what c.state gave before an await was written to after it; read c.state again")

    @property
    def _uses_journal(self):
        """False: the node has none, or this handler was suspended in its state by an earlier release."""
        return self._now.get("contract", 1) >= CONTRACT_OF_JOURNALS and ("journal" in self._now or not _find_past(self._now))

    def _result(self, past):
        state, waiting, journal = self.state, [] if past or self._calling else _split(self.request)[1], None
        if state != json.loads(self._state_before):
            _check_stored(state, "the state")
        if self._calling and self._uses_journal:
            journal = {"awaits": self._calling, "fingerprint": self._fingerprint(), "keeps_state": self._state_before != self._known_state}
        elif self._calling:
            this = {name: value for name, value in self.request.items() if name not in ("id", "config", "contract", "begun", "moved")}
            waiting = [*past, {**this, "state": _split(this)[0], "outside": self._outside, "calls": self._calling}]
        elif past and self._uses_journal:
            journal = "end"
        if not self._calling and not self._answered:
            self._answer(*(("answer", "") if self.failure is None else ("refusal", "This could not be done.")))
        if waiting:
            state = {"$state": state, "$past": waiting}
        timers = [{"name": CALL_TIMER}] * bool(past and not self._uses_journal) + self._timers
        out = {"send": self._sent, "timers": timers, "seal": self._seals, "mail": self._mail, "rows": list(self._changed.values()), "journal": journal}
        changed = json.dumps(state) != json.dumps(self.request.get("state"))
        return {**({"state": state} if changed else {}), **{name: value for name, value in out.items() if value}}


class Kind:
    """Handlers of one kind of actors. `rule`: attempts, retry_ms (how long an outage is tried), pause (at a dead letter)."""

    def __init__(self, open_to=(), **rule):
        self._handlers, self._open_to, self._rule = {}, {"", *open_to}, rule

    def on(self, what, **rule):
        """The type of a message ("text", or that of an object), "message" for all others, "timer:NAME", "timer:" for all others,
        "sealed", "online", "offline"."""
        def declare(handler):
            if what in self._handlers:
                raise ValueError(f"declared twice: {what}")
            self._handlers[what] = handler, rule
            return handler
        return declare

    def on_dead_letter(self, handler):
        """A last word: its messages, tells and timers count, state and rows do not."""
        return self.on(None)(handler)

    def _find_handler(self, request):
        usual = _pass_over
        if "timer" in request:
            wanted, usual = ["timer:" + request["timer"]["name"], "timer:"], _raising(Error("this bot has no handler for that timer"))
        elif mail := request.get("mail"):
            if mail.get("bot", "") not in self._open_to:
                return _raising(Error(f"bot {mail['bot']} has written to it, and is not in open_to")), {"attempts": 1, "pause": False}
            if mail["kind"] == "call" and (not mail["type"] or mail["deadline_ms"] <= request["now_ms"]):
                return _raising(_Refused("There was no answer in time." if mail["type"] else "The call was erased.")), {}
            wanted, usual = [mail["type"]], _raising(Error(f"this kind has no handler for {mail['type']}")) if mail["type"] else usual
        elif "sealed" in request:
            wanted = ["sealed"]
        elif "presence" in request:
            wanted = ["online" if request["presence"]["online"] else "offline"]
        else:
            wanted = [request["message"]["type"], "message"]
        return next((self._handlers[name] for name in wanted if name in self._handlers), (usual, {}))


class Bot(Kind):
    """`manifest`: the fields that --describe shows, for example attempts_max=3. An outage is tried for `retry_ms`: 12 hours, unless
    attempts alone are said."""

    def __init__(self, name, retry_ms=None, **manifest):
        super().__init__(**({} if retry_ms is None else {"retry_ms": retry_ms}))
        self.manifest = {"name": name, **manifest}
        self._kinds = {}

    def actor_kind(self, name, open_to=(), **rule):
        """Each key of it is an actor. `open_to`: other bots that may tell and call them."""
        return self._kinds.setdefault(name, Kind(open_to, **rule))

    def describe(self):
        follows = {"wants_presence": bool(self._handlers.keys() & {"online", "offline"}), "actors": list(self._kinds),
                   "last_word": bool(self._kinds) or None in self._handlers}
        return {**self.manifest, **{name: value for name, value in follows.items() if value}}

    def turn(self, request):
        """One request gives one result, both as in JSON lines."""
        kind = self._kinds.get(request["actor"].partition("/")[0]) if "actor" in request else self
        past = _find_past(request)
        if kind is None or past is None:
            return {"id": request["id"], **({} if kind else {"error": "this version of the bot has no such kind of actors"})}
        c = Context(past[0] if past else request, self.manifest["name"], request)
        handler, rule = kind._find_handler(c.request)
        rule = {**self._rule, **kind._rule, **rule}
        rule.setdefault("retry_ms", 0 if "attempts" in rule or "attempts_max" in self.manifest else 12 * HOUR_MS)
        if c.failure is not None:
            c._begin(request)
            handler, past = kind._handlers.get(None, [_pass_over])[0], []
        try:
            c._play(handler, past)
            out = c._result(past)
        except (Exception, _Lacking) as why:
            out = _describe(why)
        if c.request is not request:
            why = "it asks for something that it did not ask for then" if c._lacking or out.get("error") == "_Lacking" else out.get("error", "it ends")
            c._begin(request)
            out = {**({"trace": out["trace"]} if "trace" in out else {}), "error": f"this version of the bot does not go on with a call that has begun: {why}"}
        elif c._lacking:
            out = c._lacking
        elif c._failed_outside:
            rule["outage"], out = c._failed_outside[0], _describe(c._failed_outside[1])
        if c.failure is not None and ("error" in out or c._calling):  # who has called is told all the same
            c._undo()
            out = c._result(past)
        if c.failure is not None and c._answered:
            rule["pause"] = False
        if request.get("contract", 1) > 1 and (c.failure is not None or c._lacking or "error" in out):
            out["rule"] = rule
        if c._outside:
            out["outside"] = c._outside
        return {"id": request["id"], **out}

    def _witness(self, request):
        """A turn for a replay: it fails if the handler asks a clock or a source of randomness other than its context."""
        asked = []

        def watch(frame, event, function):
            if event == "c_call" and (advice := _advice_for(function)):
                callers = [each for each, _ in traceback.walk_stack(frame)]
                if not any(each.f_globals.get("__name__") == "logging" or each.f_code.co_name == "effect" for each in callers):
                    own = next((each for each in callers if each.f_globals.get("__name__") not in sys.stdlib_module_names), frame)
                    asked.append(f"{advice}; who asks: {own.f_code.co_filename}:{own.f_lineno}")
        before = sys.getprofile()
        sys.setprofile(watch)
        try:
            result = self.turn(request)
        finally:
            sys.setprofile(before)
        return {"id": request["id"], "error": "it is not deterministic", "trace": asked[0]} if asked else result

    def run(self):
        if sys.argv[1:] == ["--describe"]:
            print(json.dumps(self.describe()))
            return
        if sys.stdin.isatty():
            sys.exit(f"{self.manifest['name']} is a bot for Signet: a node starts it. --describe shows what it says of itself.")
        # What a handler prints joins the log, and what it reads has ended.
        requests, results = os.fdopen(os.dup(0), "rb"), os.fdopen(os.dup(1), "wb")
        os.dup2(2, 1)
        os.dup2(os.open(os.devnull, os.O_RDONLY), 0)
        for line in requests:
            request = json.loads(line)
            result = self._witness(request) if sys.argv[1:2] == ["--witness"] and sys.argv[2:] != ["0"] else self.turn(request)
            results.write(json.dumps(result).encode() + b"\n")
            results.flush()
            if result.get("error") == "MemoryError":  # what was leaked is gone until this process is
                sys.exit("no memory is left: this process ends, for another to begin")


def _copy(value):
    return json.loads(json.dumps(value, allow_nan=False))


def _check_value(value, where, limits_numbers):
    """Raises Error for what JSON would not give back as it is. Tuples come back as lists."""
    if isinstance(value, dict):
        for key, item in value.items():
            if not isinstance(key, str):
                raise Error(f"{where} has a dict with a key of type {type(key).__name__}, which would come back as text; use str(key)")
            _check_value(key, where, limits_numbers)
            _check_value(item, where, limits_numbers)
    elif isinstance(value, (list, tuple)):
        for item in value:
            _check_value(item, where, limits_numbers)
    elif isinstance(value, str):
        if not value.isascii() and re.search("[\ud800-\udfff]", value):
            raise Error(f"{where} has a text with a lone surrogate, which is not Unicode")
    elif isinstance(value, float):
        if limits_numbers and not math.isfinite(value):
            raise Error(f"{where} has a float that is infinite or not a number")
    elif isinstance(value, int):
        if limits_numbers and not -2**63 <= value < 2**64:
            raise Error(f"{where} has a whole number that does not fit 64 bits; keep it as text")
    elif value is not None:
        raise Error(f"{where} has a value of type {type(value).__name__}, which JSON cannot hold")


def _check_stored(value, where):
    _check_value(value, where, True)
    if isinstance(value, dict) and value.keys() == {"$state", "$past"}:
        raise Error(f'{where} has just the keys "$state" and "$past", which the SDK uses; add another key')


def _containers(value):
    """All dicts and lists in a value, by their ids."""
    out, left = {}, [value]
    while left:
        if isinstance(part := left.pop(), (dict, list)) and id(part) not in out:
            out[id(part)] = part
            left.extend(part.values() if isinstance(part, dict) else part)
    return out


def _advice_for(function):
    """For a built-in function that a handler must not call."""
    owner, name = getattr(function, "__self__", None), function.__name__
    if getattr(owner, "__name__", "") in ("time", "datetime", "date") and re.fullmatch("(time|monotonic|perf_counter)(_ns)?|(utc)?now|today", name):
        return "it asks the system clock: use c.now_ms"
    if owner is random.random.__self__ or name in ("urandom", "getrandom"):
        return "it asks a source of randomness: use c.random"
    return None


def _pass_over(c):
    pass


def _raising(why):
    def handler(c):
        raise why
    return handler


def _goes_on(coroutine):
    """Until it waits; False: it has ended."""
    try:
        coroutine.send(None)
        return True
    except StopIteration:
        return False


def _split(request):
    """The state, and the turns of a handler that waits for an answer."""
    state = request.get("state")
    return (state["$state"], state["$past"]) if isinstance(state, dict) and state.keys() == {"$state", "$past"} else (state, [])


def _sender(mail):
    return f"{mail.get('bot', '')}/{mail['actor']}"


def _read_step(step):
    """The request of that turn, with what the journal says about it."""
    then = {**json.loads(step["request"]), "calls": step["awaits"], "fingerprint": step["fingerprint"],
            "has_state": step.get("has_state", False), "lacks_rows": step.get("lacks_rows", False)}
    for known in then.get("ranges", ()):
        known["rows"] = [row for row in step.get("rows", ()) if known["from"] <= row["key"] < known["before"]]
    return then


def _find_past(request):
    """The turns that have waited for this answer or deadline. None: nobody waits for it any more."""
    if "journal" in request:
        return [_read_step(step) for step in request["journal"]]
    mail, timer, past = request.get("mail", {}), request.get("timer", {}), _split(request)[1]
    if mail.get("kind") in ("answer", "refusal"):
        return past if past and (past[-1]["number"], past[-1]["calls"]) == (mail.get("call"), _sender(mail)) else None
    if timer.get("name") != CALL_TIMER or not re.match("[a-z0-9_-]*/[a-z0-9_-]+/", timer.get("text", "")):
        return []
    return past if past and past[-1]["calls"] == timer["text"] else None if request.get("contract") == 2 else []


def _read_bytes(fields, as_text):
    if "base64" in fields:
        return base64.urlsafe_b64decode(fields["base64"] + "===")
    return fields.get(as_text, "").encode()


def _write_bytes(value, as_text):
    if isinstance(value, str):
        value.encode()  # raises for what no line can carry
        return {as_text: value}
    return {"base64": base64.urlsafe_b64encode(value).rstrip(b"=").decode()}


def _as_text(answer):
    try:
        return answer.decode()
    except UnicodeDecodeError:
        return answer


def _describe(why):
    """Other exceptions than Error may quote a message: their type and their place say enough."""
    place = "".join(f"{at.filename}:{at.lineno} in {at.name}\n" for at in traceback.extract_tb(why.__traceback__))
    return {"error": str(why) if isinstance(why, Error) else type(why).__name__, "trace": place}
