"""What a test does with the environment: the clock, the operator's commands, and inspection."""
from __future__ import annotations

import collections
from typing import Any, Callable

import signet_bot

from .handler_cache import HandlerCache
from .mailboxes import CANCELLATION
from .person import Person, value_of
from .records import REJECTIONS, Conversation, Json, Letter
from .turns import Turns


class World(Turns):
    def __init__(self, *bots: signet_bot.Bot, seed: int = 0) -> None:
        """With a seed, conversations are served in any order, and the node crashes between a handler and the log."""
        super().__init__(bots, seed)
        self._first_bots, self._first = bots, next(iter(self._bots))
        self._devices: collections.Counter[str] = collections.Counter()

    def user(self, name: str, bot: str = "") -> Person:
        return Person(self, name, bot or self._first)

    def state(self, kind: str, key: Any) -> Any:
        return self._find((kind, key)).state

    def rows(self, kind: str, key: Any, table: str) -> dict[Any, Any]:
        return {
            signet_bot.decode_key(name.partition("/")[2]): row["value"]
            for name, row in sorted(self._find((kind, key)).rows.items())
            if name.startswith(table + "/")
        }

    def query(self, name: str, actor: Any, text: str = "") -> Any:
        """Asks as the operator, and returns the reply: a text, or the JSON value of an object. A refusal raises CallFailed.

        `actor` is "KIND/KEY", a pair of a kind ("BOT/KIND" for another bot) and a key, or a Person for their conversation.
        """
        return self._ask(self._find(actor), name, text, "")

    def cancel(self, actor: Any) -> None:
        """Cancels the suspended or failing invocation, as `signet bot cancel` does. `actor` is as for `query`."""
        where = self._find(actor)
        can_be_told = where.suspended and not any(each.operator_cancels for each in where.waiting)
        if where.attempts and where.attempts.count and not can_be_told:
            where.attempts.is_aborted, where.attempts.next_ms = True, self.now_ms
            return
        if not where.suspended:
            raise AssertionError(f"no invocation is suspended in {where.name}")
        mail = {**CANCELLATION, "bot": "", "actor": "", "id": str(next(self._count))}
        self._add_task(where, {"mail": mail}, operator_cancels=where.suspended.started_by)

    def dead_letters(self) -> list[Json]:
        """Each has "letter", its number, and "bot", "actor", "error" and "trace"."""
        self.settle()
        return [each.shown for each in self._letters]

    def retry(self, letter: int) -> None:
        found = self._letter(letter)
        if found.shown["error"] in REJECTIONS:
            return
        found.outside = [each for each in found.outside if not each["name"].startswith("signet:rejected-safe/")]
        if not any(each.letter is found for each in found.where.waiting):
            self._add_task(found.where, found.task.cause, is_deadline=found.task.is_deadline, letter=found)

    def drop(self, letter: int) -> None:
        self._forget_letter(self._letter(letter))

    def deploys(self, bot: signet_bot.Bot) -> None:
        """Another release takes over. Invocations that have waited or acted outside continue on the release that began them."""
        self._bots[bot.manifest["name"]] = bot

    def moves(self, bot: str = "") -> None:
        """They continue on the newest release instead, as after `signet bot move --all`."""
        newest = self._bots[bot or self._first]
        for where in self._conversations.values():
            for pinned in where.suspended, where.attempts and where.attempts.pin:
                if pinned and where.bot == (bot or self._first) and pinned.program is not newest:
                    pinned.program, pinned.moved = newest, True

    def erases(self, person: Person) -> None:
        """As `signet member erase` does, at once: the bots do not finish first."""
        person._inbox.clear()
        self._erase(person.id)

    def settle(self) -> None:
        """Lets the bots finish. Time moves only while failed handlers wait; use advance() for timers, sleeps and outages."""
        self._run_until(self.now_ms)
        while waits := [at for each in self._conversations.values() for at in each.counted_retries()]:
            self._run_until(min(waits))

    def advance(self, ms: int) -> None:
        self._run_until(self.now_ms + ms)

    def check_replay(self) -> None:
        """Runs every committed turn again. It must do the same, and take the time and random numbers only from its context."""
        self.settle()
        cache = HandlerCache()
        for program, request, result in self._counted:
            again = cache.run(program._witness, request)
            if again != result:
                turn = f"turn {request['number']} of {request.get('actor', request['user'])}"
                usual = "the program keeps state between turns, or uses an untraceable nondeterministic source"
                raise AssertionError(f"{turn} behaves differently when it is replayed: {again.get('trace') or usual}")

    def explore(self, runs: int, scenario: Callable[[World], None]) -> None:
        """Plays the scenario in new environments with the seeds 1, 2, 3 and so on."""
        for seed in range(1, runs + 1):
            world = World(*self._first_bots, seed=seed)
            world.config, world.services = dict(self.config), dict(self.services)
            try:
                scenario(world)
            except AssertionError as why:
                raise AssertionError(f"{why}; to reproduce it: World(…, seed={seed})") from why

    def _find(self, actor: Any, usual_bot: str = "") -> Conversation:
        self.settle()
        if isinstance(actor, Person):
            return self._at(actor._bot, "user/" + actor.id)
        if isinstance(actor, str):
            return self._at(usual_bot or self._first, actor)
        bot, _, kind = actor[0].rpartition("/")
        return self._at(bot or usual_bot or self._first, f"{kind}/{signet_bot.encode_key(actor[1])}")

    def _ask(self, where: Conversation, name: str, text: str, asker: str) -> Any:
        reply = self._query(where, name, text, asker)
        if "error" in reply:
            raise AssertionError(f"{reply['error']}\n{reply['trace']}".rstrip())
        if reply["kind"] == "refusal":
            raise signet_bot.CallFailed(value_of(reply))
        return value_of(reply)

    def _letter(self, number: int) -> Letter:
        if found := next((each for each in self._letters if each.shown["letter"] == number), None):
            return found
        raise AssertionError(f"there is no dead letter {number}")

    def _connect(self, person: str, devices: int) -> None:
        before, self._devices[person] = self._devices[person], max(0, self._devices[person] + devices)
        if bool(before) == bool(self._devices[person]):
            return
        for name, bot in self._bots.items():
            where = self._conversations.get((name, "user/" + person))
            if where and where.turns and bot.describe().get("wants_presence"):
                self._add_task(where, {"presence": {"online": not before}})
