"""Computes the result for a request of the node: a turn, a query or a step."""
from __future__ import annotations

from .attachments import is_file_request
from .diagnostics import Run
from .errors import FinalError, Lacking, Refused
from .execution import READ_ONLY, Execution
from .failures import describe
from .handler_cache import HandlerCache, Slot
from .invocation import Invocation
from .journal import read_past_turns
from .protocol import HOUR_MS, Json, is_answer
from .routing import Handlers
from .step_closures import ContentSnapshot
from .steps import Attempt
from .turn import Turn
from .wrapped_state import SUSPENDED_IN_STATE, ends_call_in_state

ASSIGNED_IN_STEP = "changed a variable of its handler; return the value as its result instead"


class Runner:
    """Several threads may use it at once."""

    def __init__(self, manifest: Json, conversations: Handlers) -> None:
        self._manifest, self._conversations = manifest, conversations
        self._kinds: dict[str, Handlers] = {}
        self._cache = HandlerCache()

    def add_kind(self, name: str, handlers: Handlers) -> None:
        self._kinds[name] = handlers

    def turn(self, request: Json) -> Json:
        if "step" in request:
            attempt = self.prepare_step(request)
            out = attempt if isinstance(attempt, dict) else _run_watched(attempt)
        else:
            run = Run(request)
            out = run.perform(self._run_turn, request)
            run.note_result(out)
        return {"id": request["id"], **out}

    def prepare_step(self, request: Json) -> Attempt | Json:
        """Replays the handler up to the step. If that fails, it returns the result."""
        handlers = self._find_handlers(request)
        if "check" in request:
            return _check_journal(handlers, request) if handlers else {**_missing_kind(request), "operations": []}
        if not handlers:
            return _missing_kind(request)
        past = read_past_turns(request)
        slot, cached = self._take_cached(request)
        if cached and cached.was_altered and past:
            cached = None
        try:
            if not cached and slot and request["cache"]["from"]:
                return {"needs_journal": True}
            invocation = cached or _start(handlers, past, request)
            if past:
                out = Run(request).perform(_replay_to_step, invocation, past, request)
            else:
                out = _replay_to_step(invocation, past, request)
            if slot and isinstance(out, Attempt):
                slot.keep(invocation)
            return out
        finally:
            self._release(slot)

    def claim(self, attempt: Attempt) -> Slot | None:
        """Takes the handler of a step that has ended, if it can run the next turn exactly as a replay would."""
        if not attempt.may_continue():
            return None
        if "cache" not in attempt.request:
            return Slot(-1)
        slot = self._cache.take_if_kept(attempt.request["cache"]["key"], attempt.invocation)
        if slot and not attempt.may_continue():  # another request has used it in between
            slot.keep(attempt.invocation)
            return None
        return slot

    def continue_turn(self, attempt: Attempt, slot: Slot, result: Json) -> Json:
        """Runs the turn that the result of a step causes, in the handler that claim() has taken."""
        request, invocation = attempt.request["then"], attempt.invocation
        mail = request["mail"]
        mail.pop("text", None)
        mail.pop("base64", None)
        mail.update(result["mail"][0], actor=mail["actor"])
        request["now_ms"] += result["continued_ms"]
        request["begun"] = False  # the node may discard this turn, so it must stop before an effect
        request["config"] = attempt.request.get("config", {})
        handlers = self._find_handlers(request)
        assert handlers
        invocation.take_request(request)
        try:
            out = Run(request).perform(self._play, handlers, invocation, [], request, slot)
        except BaseException as why:  # such as SystemExit, which must not end the other steps
            out = describe(why)
        self._release(slot)
        return {"id": request["id"], **out}

    def _run_turn(self, request: Json) -> Json:
        if not (handlers := self._find_handlers(request)):
            return _missing_kind(request)
        if "query" in request:
            return _run_query(handlers, request)
        if "journal" not in request and "cache" not in request:
            if ends_call_in_state(request):
                return {"error": SUSPENDED_IN_STATE, "rule": {"attempts": 1, "pause": True}}
            if is_answer(request.get("mail", {})):  # nobody waits for it any more
                return {}
            return self._play(handlers, _start(handlers, [], request), [], request, None)
        slot, cached = self._take_cached(request)
        try:
            if not cached and slot and request["cache"]["from"]:
                return {"needs_journal": True}
            if cached and cached.step_that_assigned:  # only a test environment sends a turn to the copy of a step
                return {"error": f'the step "{cached.step_that_assigned}" {ASSIGNED_IN_STEP}', "rule": {"attempts": 1}}
            past = read_past_turns(request)
            invocation = cached or _start(handlers, past, request)
            return self._play(handlers, invocation, [] if "given_up" in request else past, request, slot)
        finally:
            self._release(slot)

    def _find_handlers(self, request: Json) -> Handlers | None:
        if "actor" not in request:
            return self._conversations
        return self._kinds.get(request["actor"].partition("/")[0])

    def _take_cached(self, request: Json) -> tuple[Slot | None, Invocation | None]:
        """Gives a handler only if it is what a replay of the omitted turns would give."""
        if not (order := request.get("cache")):
            return None, None
        slot, cached = self._cache.take(order)
        if not cached or cached.turns_seen != order["from"] or cached.has_altered_context or "given_up" in request:
            return slot, None
        if not cached.execution.settings.is_current(request.get("config", {})):
            return slot, None
        cached.take_request(request)
        return slot, cached

    def _release(self, slot: Slot | None) -> None:
        if slot:
            self._cache.release(slot)

    def _play(
        self, handlers: Handlers, invocation: Invocation, past: list[Json], request: Json, slot: Slot | None
    ) -> Json:
        execution = invocation.execution
        rule: Json = {}  # how this result changes the retry policy
        try:
            out = invocation.play(past, request)
        except (Exception, Lacking) as why:
            out = describe(why)
            if isinstance(why, FinalError) and invocation.is_at_live_turn:
                rule["attempts"] = 1
        if not invocation.is_at_live_turn:
            out = _describe_stopped_replay(invocation, past, out)
            if outside := request.get("outside"):
                out["outside"] = outside
        elif not invocation.is_within_wait:
            out = _end_live_turn(handlers, invocation, out, rule)
        if "error" in out or execution.failure is not None or _asks_node(out):
            out["rule"] = self._retry_policy(handlers, invocation) | rule
        execution.turn.finish()
        if slot and isinstance(out.get("journal"), dict):
            slot.keep(invocation)
        else:
            invocation.discard()
        return out

    def _retry_policy(self, handlers: Handlers, invocation: Invocation) -> Json:
        policy = self._conversations.rule | handlers.rule | invocation.route.rule
        counts_attempts = "attempts" in policy or "attempts_max" in self._manifest
        policy.setdefault("retry_ms", 0 if counts_attempts else 12 * HOUR_MS)
        return policy


def _run_watched(attempt: Attempt) -> Json:
    """For a test environment, which has the time to compare all that the step's variables hold."""
    contents = ContentSnapshot(attempt.step.variables)
    out = attempt.run(lambda progress: None)
    if contents.has_changed() and not attempt.invocation.has_altered_context:
        attempt.invocation.note_alteration(assigning_step=attempt.step.name)
    return out


def _asks_node(result: Json) -> bool:
    return "begin" in result or "read" in result or "http" in result


def _missing_kind(request: Json) -> Json:
    return {"error": f'this version of the bot has no actor_kind("{request["actor"].partition("/")[0]}")'}


def _start(handlers: Handlers, past: list[Json], request: Json) -> Invocation:
    first = past[0] if past else request
    execution = Execution(handlers.declared, first, request)
    if execution.failure is None:
        return Invocation(execution, handlers.find(first))
    # The dead-letter handler gets the cause of the invocation, and the other inputs of the turn that has failed.
    for turn in *past, request:
        if "message" in turn:
            execution.cause.take_message(turn)
    execution.settings.load(past)
    execution.begin_turn(Turn(request, handlers.declared.state_format, True, None, []))
    return Invocation(execution, handlers.find_for_dead_letter(first))


def _end_live_turn(handlers: Handlers, invocation: Invocation, out: Json, rule: Json) -> Json:
    """What has stopped the turn overrides its result, even if the handler has caught the exception. Changes `rule`."""
    execution = invocation.execution
    turn = execution.turn
    if turn.final_error:
        rule["attempts"], out = 1, {"error": turn.final_error}
    elif turn.lacking and "read" in turn.lacking:
        # Only the node can tell that the rows exceed its limit. That failure is final, and belongs to this line.
        rule["attempts"], out = 1, {**turn.lacking, "trace": out.get("trace", "")}
    elif turn.lacking:
        rule.clear()
        out = dict(turn.lacking)
    elif turn.failed_effect:
        rule.clear()
        rule["outage"], out = turn.failed_effect[0], describe(turn.failed_effect[1])
    if execution.failure is not None:
        if "error" in out or execution.waits.suspension:  # the caller is refused all the same
            execution.undo_turn()
            out = invocation.result()
        keeps_order = execution.cause.is_routed and (handlers.rule | invocation.route.rule).get("pause")
        if execution.has_answered and not keeps_order:
            rule["pause"] = False
    if execution.journal.outside:
        out["outside"] = execution.journal.outside
    return out


def _run_query(handlers: Handlers, request: Json) -> Json:
    if not (route := handlers.queries.get(request["query"])):
        return {"error": f'this version of the bot has no on_query("{request["query"]}") there'}
    invocation = Invocation(Execution(handlers.declared, request, request), route)
    try:
        out = invocation.play([], request)
    except (Exception, Lacking) as why:
        out = describe(why)
    if lacking := invocation.execution.turn.lacking:
        out = lacking if "read" in lacking else {"error": READ_ONLY}
    invocation.discard()
    return out


def _replay_to_step(invocation: Invocation, past: list[Json], request: Json) -> Attempt | Json:
    try:
        return Attempt(invocation, invocation.find_step(past, request["step"]), request)
    except (Exception, Lacking, Refused) as why:
        return _describe_stopped_replay(invocation, past, describe(why))


def _check_journal(handlers: Handlers, request: Json) -> Json:
    from .step_inputs import StepInputs  # most processes do not need to pay for its imports

    past, inputs = read_past_turns(request), StepInputs()
    invocation = _start(handlers, past, request)
    invocation.execution.observe_step = inputs.add
    try:
        Run(request).perform(invocation.replay, past)
        out = {"operations": inputs.describe()}
    except (Exception, Lacking, Refused) as why:
        out = {**_describe_stopped_replay(invocation, past, describe(why)), "operations": []}
    invocation.discard()
    return out


def _describe_stopped_replay(invocation: Invocation, past: list[Json], failure: Json) -> Json:
    lacking, why = invocation.execution.turn.lacking, failure["error"]
    if lacking and is_file_request(lacking):
        return dict(lacking)
    if lacking or why == Lacking.__name__:
        why = "it asks for something that it did not ask for then"
    if lacking and "read" in lacking and any(turn["lacks_rows"] for turn in past[: invocation.turns_seen]):
        why = "it reads rows that it did not read then; rows that it read were erased"
    where = f"at step {invocation.turns_seen} of its journal"
    return {**failure, "error": f"this version of the bot cannot resume a suspended handler: {where}, {why}"}
