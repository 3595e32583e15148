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
import os
import random
import re
import sys
import traceback
import types

CALL_TIMER = "signet:call"
HOUR_MS = 3_600_000
Response = collections.namedtuple("Response", "status body headers")


class Error(Exception):
    """Why a handler failed. Its sentence is kept for the operator; no message content belongs in it."""


class _Refused(BaseException):
    """No Exception, so that handlers do not catch it by chance."""


class _Lacking(BaseException):
    """The node must bring something first: rows, or the answer to a request."""


class CallFailed(Exception):
    """The actor has refused, has given the call up, or is `late`. A handler that does not catch it refuses with its sentence."""

    def __init__(self, sentence, late=False):
        super().__init__(sentence)
        self.late = late


def encode_key(key):
    """A text, a whole number, or a tuple of them, as the node orders it."""
    if isinstance(key, (tuple, list)):
        return "\t".join(map(encode_key, key))
    if isinstance(key, int) and -2**63 <= key < 2**64:
        return f"{'-' * (key < 0)}{key % 2**64:020}"
    if not isinstance(key, str) or re.search("[\0-\x1f\x7f\ud800-\udfff]", key) or len(key.encode()) > 128:
        raise CallFailed("A name must be one line of at most 128 bytes.")
    return key


def decode_key(text):
    """A text of twenty digits comes back as a number."""
    parts = [int(part[-20:]) - 2**64 * (part[0] == "-") if re.fullmatch("-?[0-9]{20}", part) else part for part in text.split("\t")]
    return parts[0] if len(parts) == 1 else tuple(parts)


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
        key, about = f"{self._name}/{encode_key(key)}", about if self._c.actor else self._c.user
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
        self.random = random.Random(request["seed"])   #: the same numbers again when the turn runs again
        self._outside, self._asked = list(request.get("outside", [])), set()
        self._failed_outside = self._lacking = None
        self._undo()

    def _undo(self):
        self.state = _copy(_split(self.request)[0])    #: any JSON value, at most 64 KiB; None: nothing is remembered
        self._sent, self._timers, self._seals, self._mail, self._changed, self._calling = [], [], [], [], {}, None
        if self._answered is self.request:
            self._answered = None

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
                raise Error("no person is behind this turn of an actor")
            if self.message and "message" not in self.request and more.get("to", self.user) == self.user:  # behind a call
                more = {"reply_to": self.message["link"], "thread": self.message.get("thread", ""), **more}
            self._sent.append({**more, **_write_bytes(text, "text")})

    def send_to_many(self, people, what, type="text"):
        """One message, stored once, into the inboxes of all: a text, or with a `type` any JSON value."""
        body = _write_bytes(what, "text") if type == "text" else {"text": json.dumps(what), "content_type": "application/json"}
        if audience := sorted(people):
            self._sent.append({"audience": audience, "type": type, **body})

    def tell(self, kind, key, what, type="text"):
        """To an actor of this program, or of "BOT/KIND": a text, or with a `type` any JSON value."""
        bot, _, kind = kind.rpartition("/")
        self._mail.append({"bot": "" if bot == self._name else bot, "actor": f"{kind}/{encode_key(key)}", "about": self.user or "", "type": type,
                           **_write_bytes(what if type == "text" else json.dumps(what), "text")})

    def call(self, kind, key, what, type="text", within_ms=24 * HOUR_MS):
        """The same in an `async def`: `await` gives what the actor replies, or raises CallFailed. Waiting ends the turn; with the
        answer the handler runs again from its beginning, and what it does again has no effect."""
        if self._calling:
            raise Error("one call at a time: await each at once")
        self.tell(kind, key, what, type)
        self._mail[-1].update(kind="call", call=self.request["number"], deadline_ms=self.now_ms + int(within_ms))
        self._calling = _sender(self._mail[-1])
        self.remind(CALL_TIMER, within_ms, self._calling)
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
        self._mail.append({**{name: self.mail[name] for name in ("bot", "actor", "call", "about") if name in self.mail},
                           "kind": kind, "type": type, **_write_bytes(text, "text")})
        return True

    def table(self, name):
        return Table(self, name)

    def config(self, name, usual=None):
        """What `signet bot config` has set."""
        if name not in self._now.get("config", {}) and usual is None:
            raise Error(f"a setting is missing: signet bot config {self._name} {name}=VALUE")
        return self._now.get("config", {}).get(name, usual)

    def http(self, name, url, method="GET", headers=None, body="", timeout_ms=10_000):
        """An effect that the node makes, to a host that the operator has granted. Gives a Response, whose body is bytes."""
        made = next((made for made in self._outside if made["name"] == name), None)
        if not made:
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
        return os.path.join(self.config("signet:files"), name)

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
        """Later, once: the handler of "timer:NAME". In place of the timer of that name, if one stands."""
        self._timers.append({"name": name, "after_ms": int(after_ms), **_write_bytes(text, "text")})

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
        if "timer" in came:
            name = came["timer"]["name"].encode()
            return came["timer"]["due_ms"].to_bytes(8, "big") + len(name).to_bytes(8, "big") + name
        if "sealed" in came:
            return bytes.fromhex(came["sealed"]["message"]) + b"sealed"
        return came["mail"]["id"].encode() if "mail" in came else came["number"].to_bytes(8, "big")

    def _play(self, handler, past):
        """Leads a handler through the turns in which it has called, up to now."""
        try:
            running = handler(self)
            waits = isinstance(running, types.CoroutineType) and _goes_on(running)
            for then, request in zip(past, [*past[1:], self._now]):
                if not waits or self._calling != then["calls"]:
                    raise Error("this version of the bot does not go on with a call that has begun")
                self._begin(request)
                waits = _goes_on(running)
            if waits != bool(self._calling):
                raise Error("await every c.call(), and nothing else")
        except (_Refused, CallFailed) as why:
            self._undo()
            if self._answered or not self._answer("refusal", str(why)):
                self.reply_object("Refusal", {"sentence": str(why)}, **({"to": self.user} if self.actor else {}))

    def _result(self, past):
        state, waiting = self.state, [] if past else _split(self.request)[1]
        if self._calling:
            this = {name: value for name, value in self.request.items() if name not in ("id", "config", "contract")}
            waiting = [*past, {**this, "state": _split(this)[0], "outside": self._outside, "calls": self._calling}]
        elif not self._answered:
            self._answer(*(("answer", "") if self.failure is None else ("refusal", "This could not be done.")))
        if waiting:
            state = {"$state": state, "$past": waiting}
        out = {"send": self._sent, "timers": [{"name": CALL_TIMER}] * bool(past) + self._timers, "seal": self._seals, "mail": self._mail,
               "rows": list(self._changed.values())}
        changed = json.dumps(state, allow_nan=False) != json.dumps(self.request.get("state"))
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
            c._begin(request)
            out = {"error": "this version of the bot does not go on with a call that has begun"}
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
            result = self.turn(json.loads(line))
            results.write(json.dumps(result).encode() + b"\n")
            results.flush()
            if result.get("error") == "MemoryError":  # what was leaked is gone until this process is
                sys.exit("no memory is left: this process ends, for another to begin")


def _copy(value):
    return json.loads(json.dumps(value, allow_nan=False))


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


def _find_past(request):
    """The turns that have waited for this answer or deadline. None: nobody waits for it any more."""
    mail, past = request.get("mail", {}), _split(request)[1]
    if mail.get("kind") in ("answer", "refusal"):
        return past if past and (past[-1]["number"], past[-1]["calls"]) == (mail.get("call"), _sender(mail)) else None
    return (past or None) if request.get("timer", {}).get("name") == CALL_TIMER else []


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
