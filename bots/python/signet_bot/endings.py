"""What a refusal or a failed wait does when it leaves its handler: what still counts, and who is told."""
from __future__ import annotations

from .errors import CallFailed, Error, Refused
from .execution import Execution
from .failures import trace_of
from .messages import reply_object
from .protocol import REFUSAL_TYPES, Json
from .signals import answer_signal

NOBODY_TO_TELL = "the handler refused its input or did not catch a failed call, and no caller or user can be told"
INCOMPLETE = "did not finish after an earlier failure, so a compensation may be incomplete"


def refuse_input(execution: Execution, sentence: str) -> None:
    """For a first turn, and for the answer to a question. Nothing that the turn has done counts."""
    execution.undo_turn()
    if not _tell_sender(execution, sentence):
        raise Error(NOBODY_TO_TELL) from None


def refuse_signal(execution: Execution, signal: Json, sentence: str) -> bool:
    """Nothing that the turn has done counts, and its wait goes on. False: the sender cannot be told."""
    execution.undo_turn(keeps_wait=True)
    return answer_signal(execution, signal, "refusal", sentence)


def end_invocation(execution: Execution, why: Refused | CallFailed) -> Json:
    """For a later turn, all of which counts. Returns the fields that tell the node how the handler has ended."""
    turn, cause = execution.turn, execution.cause
    failure = why if isinstance(why, CallFailed) else None
    has_done_nothing = not turn.outputs.revision and not turn.has_changed_state() and not execution.journal.opened
    # A refusal also reaches a person who no longer waits for an answer. A failure needs somebody who can act on it.
    is_heard = execution.is_awaited or (not failure and not cause.is_call and bool(cause.user))
    was_told = _tell_sender(execution, str(why))
    ending: Json = {"as": "refused", "heard": is_heard}
    if failure:
        ending |= _describe_failure(execution, failure, is_heard)
        ending["repeatable"] = has_done_nothing and failure is execution.waits.last_failure
    if not execution.has_outcomes and not was_told and not ending["heard"]:
        raise Error(NOBODY_TO_TELL) from None
    return {"ending": ending, "trace": trace_of(why)} if execution.has_outcomes else {}


def _describe_failure(execution: Execution, failure: CallFailed, is_heard: bool) -> Json:
    kind = "cancelled" if failure.cancelled else "failed" if failure.is_given_up else "refused"
    # A finally block can await more work before the failure leaves the handler, and so replace the last one.
    for each in failure, execution.waits.last_failure:
        if each and each.follows_failure and (each.is_given_up or each.cancelled):
            return {"as": "failed", "heard": False, "uncaught": f"{each.subject} {INCOMPLETE}"}
    if not failure.subject:
        uncaught = "the handler raised CallFailed"
    else:
        what = "timed out" if failure.late else "ran out of attempts" if failure.is_given_up else "was refused"
        uncaught = f"{failure.subject} {'was cancelled' if failure.cancelled else what}, and that ended the handler"
    return {"as": kind, "heard": is_heard or failure.cancelled, "uncaught": uncaught}


def _tell_sender(execution: Execution, sentence: str) -> bool:
    """False: there is nobody to tell."""
    cause = execution.cause
    if not execution.has_answered and execution.answer("refusal", sentence):
        return True
    if cause.message and cause.message["type"] in REFUSAL_TYPES:  # two bots would refuse each other without end
        return True
    if cause.user:
        reply_object(execution, "Refusal", {"sentence": sentence}, {"to": cause.user} if cause.actor else {})
    return bool(cause.user)
