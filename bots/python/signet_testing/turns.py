"""The fourth layer of the test environment: it chooses turns, and keeps their journals, attempts and dead letters."""
from __future__ import annotations

import copy
import dataclasses
import itertools
import json

import signet_bot

from .handler_cache import Journal
from .limits import KIB, find_excess, row_size
from .programs import CRASH_RATE, QUERY_URL
from .records import DISCARDS_LATE_ANSWER, JOURNAL_DELETED, LATE_ANSWER, MAIL_ERASED, NEVER, NO_CALLER
from .records import (
    QUESTION_TIMER,
    UNAWAITED_CALLBACK,
    Attempts,
    Conversation,
    Invocation,
    Json,
    Letter,
    Task,
    backoff_ms,
)
from .steps import Steps

TURNS_AT_ONCE_MAX = 100_000
JOURNAL_BYTES_MAX, RESUMABLE_JOURNAL_BYTES_MAX = 2048 * KIB, 16_384 * KIB
ABORTED = {"error": "an operator cancelled this turn while it was failing", "rule": {"attempts": 1}}


def _record_step(request: Json, update: Json) -> Json:
    keeps_state = update.get("keeps_state", False)
    recorded = {
        **{
            name: value
            for name, value in request.items()
            if name not in ("contract", "config", "journal", "begun", "moved", "checkpoints")
        },
        "state": request["state"] if keeps_state else None,
        "ranges": [{**each, "rows": []} for each in request["ranges"]],
    }
    return {
        "request": json.dumps(recorded, separators=(",", ":")),
        "awaits": update["awaits"],
        "fingerprint": update["fingerprint"],
        "has_state": keeps_state,
        "rows": [row for each in request["ranges"] for row in each["rows"]],
    }


class Turns(Steps):
    def __init__(self, bots: tuple[signet_bot.Bot, ...], seed: int) -> None:
        super().__init__(bots, seed)
        self._letter_numbers = itertools.count(1)
        self._counted: list[tuple[signet_bot.Bot, Json, Json]] = []

    def _run_until(self, end_ms: int) -> None:
        while (
            first := min((each.next(self.now_ms)[0] for each in self._conversations.values()), default=NEVER)
        ) <= end_ms:
            self.now_ms = max(self.now_ms, int(first))
            self._run_due_turns()
        self.now_ms = max(self.now_ms, end_ms)

    def _run_due_turns(self) -> None:
        due: dict[Conversation, tuple[float, int, Conversation, Task]] = {}
        self._touched = dict.fromkeys(self._conversations.values())
        for _ in range(TURNS_AT_ONCE_MAX):
            for where in self._touched:
                at, task = where.next(self.now_ms)
                due.pop(where, None)
                if task and at <= self.now_ms:
                    due[where] = task.due_ms, task.order, where, task
            if not due:
                return
            _, _, where, task = self._draw.choice(list(due.values())) if self._seed else min(due.values())
            self._touched = {where: None}
            if where.suspended and task.step:
                self._run_step(where, where.suspended, task)
            elif where.suspended and where.deadline and not task.resumes:
                self._take_signal(where, where.suspended, task)
            else:
                self._turn(where, task)
        raise AssertionError("endless loop: turns keep running without time advancing")

    def _turn(self, where: Conversation, task: Task) -> None:
        resumed = (task.letter.stopped if task.letter else where.suspended) if task.resumes else None
        if where.suspended and where.suspended.update["awaits"] == task.cause.get("message", {}).get("type"):
            resumed = where.suspended
        is_new_answer = task.resumes and not task.is_deadline and not task.letter and not where.attempts
        if is_new_answer and task.mail.get("cancelled") and not self._take_cancellation(resumed, task):
            where.waiting.remove(task)
        elif is_new_answer and not task.mail.get("cancelled") and not where.awaits(task):
            if task.mail["kind"] == "refusal" or task.is_unwanted or task.mail["call"] & DISCARDS_LATE_ANSWER:
                self._end_task(where, task)
            else:
                self._add_letter(where, task, None, {"error": LATE_ANSWER})
        elif task.callback_of:
            self._add_letter(where, task, None, {"error": UNAWAITED_CALLBACK})
        elif resumed and resumed.steps == []:
            self._add_letter(where, task, None, {"error": NO_CALLER})
        elif resumed and resumed.steps is None:
            self._reject(where, task, resumed, JOURNAL_DELETED)
        elif task.mail and not task.mail["type"] and task.mail["kind"] != "refusal":
            self._reject(where, task, resumed, MAIL_ERASED)
        else:
            self._attempt(where, task, resumed)

    @staticmethod
    def _take_cancellation(suspended: Invocation | None, task: Task) -> bool:
        """Only the operator cancels an invocation twice, so that a caller does not interrupt its compensation."""
        if not suspended or not suspended.started_by or not task.cancels(suspended.started_by):
            return False
        is_first, suspended.was_cancelled = not suspended.was_cancelled, True
        return is_first or bool(task.operator_cancels)

    def _reject(self, where: Conversation, task: Task, resumed: Invocation | None, error: str) -> None:
        self._add_letter(where, task, resumed, {"error": error})
        first = resumed.started_by if resumed else task
        if first and first.mail.get("kind") == "call" and not task.letter:
            self._refuse_call(where, first.mail, "The call was erased.")

    def _attempt(self, where: Conversation, task: Task, resumed: Invocation | None) -> None:
        letter = task.letter
        attempts = where.attempts = where.attempts or Attempts(
            task, self.now_ms, letter.outside if letter else [], letter.fixed_inputs if letter else {}
        )
        pinned, newest = (
            attempts.pin or (resumed if resumed and resumed.is_pinned and not letter else None),
            self._bots[where.bot],
        )
        moved = bool(letter and (letter.stopped.moved or letter.stopped.program is not newest))
        release = pinned or Invocation(newest, moved)
        acted_on = attempts.fixed_inputs.get("outside", ())
        request: Json = {
            **self._common_fields(where),
            **attempts.fixed_inputs,
            "number": where.turns + 1,
            "attempt": attempts.count + 1,
            "outside": [
                each for each in attempts.outside if not each["name"].startswith(QUERY_URL) or each in acted_on
            ],
            "begun": bool(attempts.pin),
            "checkpoints": bool(self._seed),
            "moved": release.moved,
            **copy.deepcopy(task.cause),
        }
        if resumed and resumed.steps:
            request["journal"] = Journal(resumed.steps, len(resumed.steps), "resumable" in resumed.update)
        has_begun = pinned or attempts.count or letter
        if task.mail.get("kind") == "call" and task.mail["deadline_ms"] <= self.now_ms and has_begun:
            request["mail"]["deadline_ms"] = 2**53 - 1  # a deadline does not stop a callee that has begun
        result = ABORTED if attempts.is_aborted else self._run(where, release, request)
        if self._seed and self._draw.random() < CRASH_RATE:  # the node crashes before the commit
            attempts.outside = request["outside"]
            return
        error = result.get("error") or find_excess(request, result) or self._validate(where, result)
        if error := error or self._follow_journal(where, task, release, resumed, request, result):
            return self._fail(where, release, resumed, request, {**result, "error": error})
        self._counted.append((release.program, request, copy.deepcopy(result)))
        self._end_task(where, task)
        if letter:
            self._forget_letter(letter)
        self._commit(where, request, result, bool(letter or resumed and (resumed.retried or resumed.was_cancelled)))

    def _fail(
        self, where: Conversation, release: Invocation, resumed: Invocation | None, request: Json, result: Json
    ) -> None:
        attempts, rule, manifest = where.attempts, result.get("rule", {}), release.program.describe()
        assert attempts
        attempts.is_outage = bool(rule.get("outage") and rule["retry_ms"])
        attempts.next_ms = self.now_ms + backoff_ms(attempts.count)
        attempts.count += 1
        attempts.faults += not attempts.is_outage
        attempts.outside = request["outside"]
        faults_max = rule.get("attempts", manifest.get("attempts_max", 5))
        if self.now_ms < attempts.since_ms + rule["retry_ms"] if attempts.is_outage else attempts.faults < faults_max:
            return
        names = {each["name"] for each in attempts.outside}
        earlier = attempts.task.letter.of_dead_letter_handler if attempts.task.letter else []
        outside = attempts.outside + [each for each in earlier if each["name"] not in names]
        request = {**request, "given_up": result["error"], "begun": True, "outside": outside, "sent": []}
        handled = self._run(where, release, request)
        letter = self._add_letter(where, attempts.task, resumed, result)
        letter.outside, letter.stopped.moved = attempts.outside, letter.stopped.moved or release.moved
        letter.of_dead_letter_handler = request["outside"][len(names) :]
        letter.fixed_inputs = attempts.fixed_inputs
        if not attempts.task.letter:
            letter.stopped.program = release.program
        pauses = manifest.get("pause_on_dead_letter", True) and not attempts.is_aborted
        if not where.stopped_by and handled.get("rule", {}).get("pause", pauses):
            where.stopped_by = letter
        counted = {name: handled.get(name, []) for name in ("send", "mail", "timers")}
        self._commit(where, request, counted, bool(attempts.task.letter))

    def _add_letter(self, where: Conversation, task: Task, resumed: Invocation | None, result: Json) -> Letter:
        self._end_task(where, task)
        letter = task.letter
        if not letter:
            shown = {"letter": next(self._letter_numbers), "bot": where.bot, "actor": where.name}
            stopped = resumed if task.resumes else None  # a dialogue still waits if the answer of a person has failed
            self._letters.append(letter := Letter(shown, where, task, stopped or Invocation(self._bots[where.bot])))
            if stopped:
                where.end_wait()
        letter.shown.update(error=result["error"], trace=result.get("trace", ""))
        return letter

    def _follow_journal(
        self,
        where: Conversation,
        task: Task,
        release: Invocation,
        resumed: Invocation | None,
        request: Json,
        result: Json,
    ) -> str | None:
        """Suspends or ends the invocation, or returns an error."""
        update = result.get("journal")
        if not isinstance(update, dict):
            if resumed and resumed is where.suspended and update != "keep":
                where.end_wait()
            return None
        step = _record_step(request, update)
        before = resumed or Invocation(release.program, started_by=task.letter.task if task.letter else task)
        limit = RESUMABLE_JOURNAL_BYTES_MAX if update.get("resumable") else JOURNAL_BYTES_MAX
        if (size := before.size + len(step["request"]) + sum(map(row_size, step["rows"]))) > limit:
            return f"the journal of this handler would have {size} bytes, and {limit} are allowed"
        call = next((each for each in result.get("mail", ()) if each.get("kind") == "call"), None)
        has_acted = (resumed and resumed.is_pinned) or (where.attempts and where.attempts.pin)
        steps = before.steps or []
        steps.append(step)
        where.end_wait()
        where.suspended = dataclasses.replace(
            before,
            program=release.program,
            moved=False,
            steps=steps,
            update=update,
            is_pinned=bool(has_acted or call or update.get("blocks")),
            wait_number=before.wait_number if update.get("continues") else request["number"],
            size=size,
            delay_ms=before.delay_ms if update.get("continues") else self.now_ms - request["now_ms"],
            about=before.about or (task.mail.get("about") if task.mail.get("personal", True) else None),
            retried=before.retried or bool(task.letter),
        )
        self._start_steps(where.suspended, update)
        if update.get("blocks"):
            self._block(where, update["awaits"], update["deadline_ms"], update.get("callees", []))
        elif call:
            self._block(where, update["awaits"], call["deadline_ms"], [update["awaits"]])
        elif "deadline_ms" in update:
            where.timers[QUESTION_TIMER] = self._make_deadline(where, "", update["deadline_ms"])
        return None
