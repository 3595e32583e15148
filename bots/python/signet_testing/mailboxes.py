"""The first layer of the test environment: its data, and how a committed turn changes it."""
from __future__ import annotations

import collections
import itertools
import re
from typing import Any

import signet_bot
from signet_bot.protocol import CALL_TIMER, read_bytes
from signet_bot.schedules import next_run

from .client_requests import as_message, is_response
from .records import Conversation, Invocation, Json, Letter, Task, id_of

CANCELLATION: Json = {"kind": "refusal", "cancelled": True, "type": "text", "text": "The invocation was cancelled."}
MESSAGE_FIELDS = {"to", "audience", "type", "content_type", "thread", "reply_to", "text", "base64", "file", "version"}
SCHEDULE_FIELDS = ("every_ms", "cron", "zone")


class Mailboxes:
    def __init__(self, bots: tuple[signet_bot.Bot, ...]) -> None:
        #: It starts on Monday, 1 January 2024, at 09:00 UTC.
        self.now_ms = 1_704_099_600_000
        self._bots = {bot.manifest["name"]: bot for bot in bots}
        self._count = itertools.count(1)
        self._conversations: dict[tuple[str, str], Conversation] = {}
        self._inboxes: dict[tuple[str, str], collections.deque[Json]] = collections.defaultdict(collections.deque)
        self._objects: dict[str, tuple[Json, bytes]] = {}
        self._letters: list[Letter] = []
        self._touched: dict[Conversation, None] = {}  # their next turns may have changed
        self._erased: set[str] = set()

    def _at(self, bot: str, name: str) -> Conversation:
        where = self._conversations.setdefault((bot, name), Conversation(bot, name))
        self._touched[where] = None
        return where

    def _add_task(self, where: Conversation, cause: Json, after_ms: int = 0, **more: Any) -> Task:
        where.waiting.append(Task(cause, self.now_ms + after_ms, next(self._count), **more))
        return where.waiting[-1]

    def _deliver(self, bot: str, author: str, message: Json) -> None:
        if author in self._erased:
            raise AssertionError("this person was erased and cannot send messages")
        number = next(self._count)
        place = {"link": id_of(str(number)), "position": number, "index": number, "time_ms": self.now_ms}
        self._add_task(self._at(bot, "user/" + author), {"message": {"type": "text", **message, **place}})

    def _validate(self, where: Conversation, result: Json) -> str | None:
        """Why the result cannot be committed."""
        for mail in result.get("mail", ()):
            bot, kind = mail.get("bot") or where.bot, mail["actor"].partition("/")[0]
            if bot not in self._bots:
                return f"there is no bot {bot}"
            is_answer = mail.get("kind") in ("answer", "refusal")
            if not is_answer and kind not in self._bots[bot].describe().get("actors", ()):
                return f'{"this bot" if bot == where.bot else "bot " + bot} has no actor_kind("{kind}")'
        for timer in result.get("timers", ()):
            if timer.keys() & SCHEDULE_FIELDS:
                try:
                    next_run(timer, self.now_ms, self.now_ms)
                except ValueError as why:
                    return str(why)
        for row in result.get("rows", ()):
            if "about" in row and not re.fullmatch("[0-9a-fA-F]{64}", str(row["about"])):
                return 'rows: "about" is not 64 hexadecimal digits'
        return self._validate_messages(result.get("send", ()))

    def _validate_messages(self, messages: list[Json]) -> str | None:
        newest = {name: version for name, (version, _) in self._objects.items()}
        known = {person for person, _ in self._inboxes} | set(map(id_of, self._bots))
        for message in messages:
            if unknown := message.keys() - MESSAGE_FIELDS:
                return f'send: "{min(unknown)}" is not known here'
            if "to" in message and message["to"] not in known:
                return "a message was refused: not_for_here"
            if version := message.get("version"):
                before = newest.get(version["object"], {"number": 0, "link": ""})
                follows = (version["number"], version["previous"]) == (before["number"] + 1, before["link"])
                if version != before and not follows:
                    return "a message was refused: object_fork"
                newest[version["object"]] = version
        return None

    def _commit(self, where: Conversation, request: Json, result: Json, is_unwanted: bool) -> None:
        delay_ms = self.now_ms - request["now_ms"]  # a turn that has acted keeps its time through retries
        where.state = result.get("state", where.state)
        for row in result.get("rows", ()):
            where.rows[row["key"]] = row
            if row["value"] is None or row.get("about") in self._erased:
                del where.rows[row["key"]]
        for timer in result.get("timers", ()):
            if "after_ms" in timer:
                timer["after_ms"] -= delay_ms
            self._change_timer(where, timer)
        for mail in result.get("mail", ()):
            if "deadline_ms" in mail:
                mail["deadline_ms"] += delay_ms
            self._post(where, mail, is_unwanted)
        for number in result.get("seal", ()):  # such a seal names the message, and proves nothing
            link = request["message"]["link"] if number == 0 else id_of(str(next(self._count)))
            self._add_task(where, {"sealed": {"message": link, "seal": {"message": link}}}, 2_000)
        for message in result.get("send", ()):
            self._send(where, message.pop("to", request["user"]), message)

    def _change_timer(self, where: Conversation, timer: Json) -> None:
        where.timers.pop(timer["name"], None)
        if schedule := {name: timer.pop(name) for name in SCHEDULE_FIELDS if name in timer}:
            self._set_timer(where, {**timer, "due_ms": next_run(schedule, self.now_ms, self.now_ms)}, schedule)
        elif "after_ms" in timer or "due_ms" in timer:
            self._set_timer(where, {"due_ms": self.now_ms + timer.pop("after_ms", 0), **timer}, None)

    def _set_timer(self, where: Conversation, timer: Json, schedule: Json | None) -> None:
        due_ms = max(timer["due_ms"], self.now_ms)
        where.timers[timer["name"]] = Task({"timer": timer}, due_ms, next(self._count), schedule=schedule)

    def _block(self, where: Conversation, awaits: str, due_ms: int, callees: list[str]) -> None:
        where.deadline, where.callees = self._make_deadline(where, awaits, due_ms), callees

    def _make_deadline(self, where: Conversation, awaits: str, due_ms: int) -> Task:
        order = next(self._count)
        timer = {"name": CALL_TIMER, "due_ms": due_ms, "text": awaits, "id": str(order)}
        due_ms += where.suspended.delay_ms if where.suspended else 0
        return Task({"timer": timer}, max(due_ms, self.now_ms), order, True)

    def _end_task(self, where: Conversation, task: Task) -> None:
        where.turns, where.attempts = where.turns + 1, None
        where.waiting = [each for each in where.waiting if each is not task]
        where.timers = {name: each for name, each in where.timers.items() if each is not task}
        if where.deadline is task:
            where.deadline = None
        if task.schedule:
            due_ms = next_run(task.schedule, task.cause["timer"]["due_ms"], self.now_ms)
            self._set_timer(where, {**task.cause["timer"], "due_ms": due_ms}, task.schedule)

    def _post(self, where: Conversation, mail: Json, is_unwanted: bool = False) -> None:
        to = self._at(mail.get("bot") or where.bot, mail["actor"])
        sender = {"bot": where.bot if mail.get("bot") else "", "actor": where.name}
        came: Json = {"kind": "tell", **mail, **sender, "id": str(next(self._count))}
        if is_response(came):
            return self._send(where, to.name.removeprefix("user/"), as_message(came))
        if came["kind"] == "cancel":
            return self._cancel_work(to, self._add_task(to, {"mail": {**came, **CANCELLATION}}))
        if came["kind"] == "call" and (deadlock := self._find_deadlock(where, to)):
            return self._refuse_call(to, came, deadlock)
        self._erase_from_mail(came)
        after_ms = max(0, came.pop("due_ms", 0) - self.now_ms)
        came = {name: value for name, value in came.items() if value or name != "about"}
        self._add_task(to, {"mail": came}, after_ms, is_unwanted=is_unwanted)

    def _refuse_call(self, callee: Conversation, call: Json, sentence: str) -> None:
        caller = {name: call[name] for name in ("bot", "actor", "call")}
        self._post(callee, {**caller, "kind": "refusal", "type": "text", "text": sentence})

    def _cancel_work(self, where: Conversation, cancellation: Task) -> None:
        """Removes the work that has not started. The cancellation then waits for its turn, to interrupt a suspended handler."""
        running = where.attempts and where.attempts.task
        for task in [each for each in where.waiting if cancellation.cancels(each)]:
            if task is not running and not task.letter:
                where.waiting.remove(task)
                if task.mail["kind"] == "call":
                    self._refuse_call(where, task.mail, "The call was cancelled.")

    def _find_deadlock(self, caller: Conversation, callee: Conversation) -> str | None:
        paths, seen = [[callee]], {callee}
        for path in paths:
            if path[-1] is caller:
                names = (each.name if each.bot == caller.bot else f"{each.bot}/{each.name}" for each in (caller, *path))
                return "This call would deadlock: " + " calls ".join(names)
            for other in itertools.starmap(self._at, path[-1].blocked_by()):
                if other not in seen:
                    seen.add(other)
                    paths.append([*path, other])
        return None

    def _send(self, where: Conversation, to: str, message: Json) -> None:
        if version := message.get("version"):
            head = version["number"].to_bytes(4, "big") + bytes.fromhex(version["link"])
            content = message.get("type", "text").encode() + b"\0" + read_bytes(message, "text")
            self._objects[version["object"]] = version, head + content
        if "audience" in message:
            for who in set(message.pop("audience")) - self._erased:
                self._inboxes[who, where.bot].append(message)
        elif bot := next((name for name in self._bots if id_of(name) == to), None):
            self._deliver(bot, id_of(where.bot), message)
        elif to not in self._erased:
            self._inboxes[to, where.bot].append(message)

    def _forget_letter(self, letter: Letter) -> None:
        self._letters.remove(letter)
        where = letter.where
        where.waiting = [each for each in where.waiting if each.letter is not letter]
        if where.attempts and where.attempts.task.letter is letter:
            where.attempts = None
        if where.stopped_by is letter:
            where.stopped_by = None

    def _erase(self, person: str) -> None:
        self._erased.add(person)
        for letter in [each for each in self._letters if each.where.name == "user/" + person]:
            self._forget_letter(letter)
        for key, where in self._conversations.items():
            if where.name == "user/" + person:
                answers = [each for each in where.waiting if each.resumes]
                where = self._conversations[key] = Conversation(where.bot, where.name, where.turns, waiting=answers)
            where.rows = {name: row for name, row in where.rows.items() if row.get("about") != person}
            for task in where.waiting:
                self._erase_from_mail(task.mail)
            self._erase_from_journal(where.suspended)
            if where.suspended and where.suspended.steps is None and where.deadline:  # it cannot resume
                where.deadline.due_ms = min(where.deadline.due_ms, self.now_ms)
        for letter in self._letters:
            self._erase_from_mail(letter.task.mail)
            self._erase_from_journal(letter.stopped)

    def _erase_from_mail(self, mail: Json) -> None:
        if mail.get("about") in self._erased and mail.get("personal", True):
            mail.pop("base64", None)
            mail.update(type="", text="")
        elif mail.get("about") in self._erased:
            del mail["about"]

    def _erase_from_journal(self, invocation: Invocation | None) -> None:
        if not invocation or invocation.steps is None:
            return
        kept = [[row for row in step["rows"] if row.get("about") not in self._erased] for step in invocation.steps]
        steps = [
            step if rows == step["rows"] else {**step, "rows": rows, "lacks_rows": True}
            for step, rows in zip(invocation.steps, kept)
        ]
        invocation.steps = None if {invocation.about, *invocation.signalled_by} & self._erased else steps
