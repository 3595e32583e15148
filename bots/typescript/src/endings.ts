// What a refusal or a failed wait does when it leaves its handler: what still counts, and who is told.
import { BotError, CallFailed, type Refused } from './errors.js'
import type { Execution } from './execution.js'
import { answerCaller, answerSignal, composeObject, isCalled, sendMessage } from './messages.js'
import { REFUSAL_TYPES, type Ending, type Mail } from './protocol.js'
import type { Step } from './step.js'
import { toUnicode } from './unicode.js'

const NOBODY_TO_TELL = 'the handler refused its input or did not catch a failed call, and no caller or user can be told'

/** `keepsWait`: the turn was undone, so a handler that was waiting continues to wait. */
export function endWith(execution: Execution, reason: Refused | CallFailed): { ending: Ending; keepsWait: boolean } {
  const sentence = toUnicode(reason.message)
  const { signal } = execution.step
  if (signal && !(reason instanceof CallFailed))
    return { ending: { as: 'refused', heard: refuseSignal(execution, signal, sentence) }, keepsWait: true }
  if (!execution.hasNewInput) return { ending: endInvocation(execution, reason, sentence), keepsWait: false }
  execution.undo()
  if (!tellSender(execution, sentence)) throw new BotError(NOBODY_TO_TELL)
  return { ending: { as: 'refused', heard: true }, keepsWait: true }
}

/** Returns false if the sender cannot be told. */
function refuseSignal(execution: Execution, signal: Mail, sentence: string): boolean {
  execution.step.cancels = []
  execution.undo()
  const refusal = signal.from?.call ? { text: sentence } : composeObject('Refusal', { sentence })
  return answerSignal(execution, signal, 'refusal', refusal)
}

/** For a later turn, all of which counts. */
function endInvocation(execution: Execution, reason: Refused | CallFailed, sentence: string): Ending {
  execution.earlierStates.check(execution.step.changes.state?.value, false)
  const repeatable = reason === execution.lastFailure && hasDoneNothing(execution.step)
  const heard = isHeard(execution, reason)
  const ending: Ending =
    reason instanceof CallFailed
      ? { ...describeUncaught(execution, reason, heard), repeatable }
      : { as: 'refused', heard }
  if (!tellSender(execution, sentence) && !ending.heard && !execution.hasOutcomes) throw new BotError(NOBODY_TO_TELL)
  return ending
}

/** A refusal also reaches a person who no longer waits for an answer. A failure needs somebody who can act on it. */
function isHeard(execution: Execution, reason: Refused | CallFailed): boolean {
  if (isCalled(execution)) return !execution.answeredIn
  if (reason instanceof CallFailed) return execution.cause.message !== undefined && !execution.hasRepliedToPerson
  return execution.person !== undefined
}

function hasDoneNothing(step: Step): boolean {
  const { sent, timers, mail, rows, seals } = step.changes
  const count = sent.length + timers.length + mail.length + rows.size + seals.size + step.asked.size
  return count === 0 && step.stateAfter() === step.stateBefore
}

function describeUncaught({ lastFailure }: Execution, failure: CallFailed, heard: boolean): Ending {
  // A catch or finally block can await more work before the failure leaves the handler, and so replace the last one.
  for (const each of [failure, lastFailure]) {
    if (!each?.origin?.followsFailure || !(each.origin.isGivenUp || each.cancelled)) continue
    const uncaught = `${each.origin.subject} did not finish after an earlier failure, so a compensation may be incomplete`
    return { as: 'failed', heard: false, uncaught }
  }
  const { origin, cancelled } = failure
  return {
    as: cancelled ? 'cancelled' : origin?.isGivenUp ? 'failed' : 'refused',
    heard: heard || cancelled,
    uncaught: origin
      ? `${origin.subject} ${fateOf(failure)}, and that ended the handler`
      : 'the handler threw CallFailed'
  }
}

function fateOf({ cancelled, late, origin }: CallFailed): string {
  if (cancelled) return 'was cancelled'
  if (late) return 'timed out'
  return origin?.isGivenUp ? 'ran out of attempts' : 'was refused'
}

/** Returns false if there is nobody to tell. */
function tellSender(execution: Execution, sentence: string): boolean {
  const { cause, person } = execution
  if (isCalled(execution) && !execution.answeredIn) {
    answerCaller(execution, 'refusal', { text: sentence })
    return true
  }
  if (REFUSAL_TYPES.includes(cause.message?.type ?? '')) return true // Two bots would refuse each other without end.
  if (person) sendMessage(execution, person, composeObject('Refusal', { sentence }))
  return person !== undefined
}
