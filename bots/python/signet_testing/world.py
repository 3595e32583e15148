"""What a test does with the environment: the clock, the operator's commands, and inspection."""
from __future__ import annotations

import contextlib
import io
import weakref
from typing import Any, Callable

import signet_bot
from signet_bot.state_format import split_version
from signet_bot.protocol import Json, write_bytes

from .engine import Engine
from .person import Person, value_of


class World:
    def __init__(self, *bots: signet_bot.Bot, seed: int = 0) -> None:
        """With a seed, conversations are served in any order, and the node crashes between a handler and the log."""
        engine = Engine.shared()
        self._start(engine, engine.open(seed), bots)

    def _start(self, engine: Engine, opened: Json, bots: tuple[signet_bot.Bot, ...]) -> None:
        #: It starts on Monday, 1 January 2024, at 09:00 UTC.
        self.now_ms: int = opened["now"]
        #: What c.config gives.
        self.config: dict[str, str] = {}
        #: For c.http, by name: is given the request, and returns a signet_bot.Response or raises OSError.
        self.services: dict[str, Callable[[Json], Any]] = {}
        self._engine, self._id = engine, opened["world"]
        self._first_bots, self._first = bots, bots[0].manifest["name"]
        self._programs: list[signet_bot.Bot] = []
        self._permalinks: dict[str, str] = {}  # of the bots
        self._sent_config: dict[str, dict[str, str]] = {}
        weakref.finalize(self, engine.closed.append, self._id)
        for bot in bots:
            self.deploys(bot)

    def user(self, name: str, bot: str = "") -> Person:
        return Person(self, name, bot or self._first)

    def state(self, kind: str, key: Any) -> Any:
        return split_version(self._command("state", **self._address((kind, key))))[0]

    def set_state(self, kind: str, key: Any, state: Any) -> None:
        """Replaces the state after the bots have finished. The kind "user" with a person's id is their conversation."""
        self._command("set_state", **self._address((kind, key)), state=state)

    def rows(self, kind: str, key: Any, table: str) -> dict[Any, Any]:
        rows = self._command("rows", **self._address((kind, key)), table=table)
        return {signet_bot.decode_key(name): value for name, value in rows}

    def query(self, name: str, actor: Any, text: str = "") -> Any:
        """Asks as the operator, and returns the reply: a text, or the JSON value of an object. A refusal raises CallFailed.

        `actor` is "KIND/KEY", a pair of a kind ("BOT/KIND" for another bot) and a key, or a Person for their conversation.
        """
        return self._query(name, text, **self._address(actor))

    def cancel(self, actor: Any) -> None:
        """Cancels the suspended or failing invocation, as `signet bot cancel` does. `actor` is as for `query`."""
        self._command("cancel", **self._address(actor))

    def dead_letters(self) -> list[Json]:
        """Each has "letter", its number, and "bot", "actor", "error" and "trace"."""
        shown = "letter", "bot", "actor", "error", "trace"
        return [{name: each[name] for name in shown} for each in self._command("dead_letters")]

    def retry(self, letter: int, *, force: bool = False) -> None:
        """Fails where `signet bot retry` refuses the newest release."""
        self._command("retry", letter=letter, force=force)

    def drop(self, letter: int) -> None:
        self._command("drop", letter=letter)

    def cancel_letter(self, letter: int) -> None:
        """Resumes its handler with a cancellation, as `signet bot cancel --letter` does. Fails where that is refused."""
        self._command("cancel_letter", letter=letter)

    def deploys(self, bot: signet_bot.Bot) -> None:
        """Another release takes over. Invocations that have waited or acted outside continue on the release that began them."""
        if bot not in self._programs:
            self._programs.append(bot)
        deployed = self._command("deploy", program=self._programs.index(bot), manifest=bot.describe())
        self._permalinks[bot.manifest["name"]] = deployed

    def moves(self, bot: str = "", *, force: bool = False) -> None:
        """They continue on the newest release instead, as after `signet bot move --all`. Fails if that refuses one."""
        self._command("move", bot=bot or self._first, force=force)

    def erases(self, person: Person) -> None:
        """As `signet member erase` does: open invocations are cancelled, and have 60 s to end before the deletion."""
        self._command("erase", person=person.name)

    def settle(self) -> None:
        """Lets the bots finish. Time moves only while failed handlers wait; use advance() for timers, sleeps and outages."""
        self._command("settle")

    def advance(self, ms: int) -> None:
        self._command("advance", ms=ms)

    def check_replay(self) -> None:
        """Runs every finished turn again. It must do the same, and take the time and random numbers only from its context."""
        self._command("check_replay")

    def explore(self, runs: int, scenario: Callable[[World], None]) -> None:
        """Plays the scenario in new environments with the seeds 1, 2, 3 and so on, and simplifies the faults of a failure."""
        run, failure = self._command("explore", seed=1, runs=runs), None
        while "world" in run:
            world, outcome = World.__new__(World), {}
            world._start(self._engine, run, self._first_bots)
            world.config, world.services = dict(self.config), dict(self.services)
            try:
                scenario(world)
            except AssertionError as why:
                failure, outcome = why, {"error": str(why)}
            run = self._command("end_run", run=run["world"], **outcome)
        if run:
            raise AssertionError(f"{run['report']}\n  To reproduce it: World(…, seed={run['seed']})") from failure

    def _address(self, actor: Any, usual_bot: str = "") -> Json:
        if isinstance(actor, Person):
            return {"bot": actor._bot, "actor": "user/" + actor.id}
        if isinstance(actor, str):
            return {"bot": usual_bot or self._first, "actor": actor}
        bot, _, kind = actor[0].rpartition("/")
        return {"bot": bot or usual_bot or self._first, "actor": f"{kind}/{signet_bot.encode_key(actor[1])}"}

    def _query(self, name: str, text: str, **address: str) -> Any:
        reply = self._command("query", name=name, **write_bytes(text, "text"), **address)
        if reply["is_refused"]:
            raise signet_bot.CallFailed(reply["text"])
        return value_of(reply)

    def _command(self, command: str, /, **arguments: Any) -> Any:
        if (config := dict.fromkeys(self._permalinks, dict(self.config))) != self._sent_config:
            arguments["config"] = self._sent_config = config
        reply = self._engine.command(command, self._id, arguments, self._answer)
        self.now_ms = reply.get("now", self.now_ms)
        if "failure" in reply:
            raise AssertionError(reply["failure"])
        return reply["value"]

    def _answer(self, header: Json, request: Json) -> Json:
        self.now_ms = header["now"]
        if header["call"] == "http":
            return self._call_service(request)
        program = self._programs[header["program"]]
        if header["call"] == "check":  # the turn has printed its lines already
            with contextlib.redirect_stdout(io.StringIO()), contextlib.redirect_stderr(io.StringIO()):
                return program.turn(request)
        return program._witness(request) if header["call"] == "replay" else program.turn(request)

    def _call_service(self, request: Json) -> Json:
        if request["name"] not in self.services:
            raise AssertionError(f"the test environment makes no real requests: set services[{request['name']!r}]")
        try:
            status, body, headers = self.services[request["name"]](request)
        except OSError as why:
            return {"error": repr(why), "is_outage": True}
        return {"status": status, "headers": headers, **write_bytes(body, "text")}
