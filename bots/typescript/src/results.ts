// Turns the outcome of an execution into the result that the node receives.
import { endWith } from './endings.js'
import { BotError, FinalError, describeError, type CallFailed, type Refused } from './errors.js'
import type { Execution, Failure, Outcome } from './execution.js'
import { answerCaller, isCalled, isRouted } from './messages.js'
import { checkRecordedCalls } from './outside.js'
import type { Demand, FailureRule, TurnResult } from './protocol.js'

export function resultOfTurn(execution: Execution, outcome: Outcome, rule: FailureRule): TurnResult {
  const { now, replayed } = execution
  if (replayed && outcome.kind === 'demands' && asksForAttachment(outcome.demand))
    return { ...outcome.demand, rule, outside: now.outside }
  if (replayed) return { ...describeDivergence(replayed.awaits, outcome), rule, outside: now.outside }
  const conclude = now.given_up === undefined ? concludeHandler : concludeDeadLetter
  return Object.assign(conclude(execution, outcome, rule), { outside: unlessEmpty(execution.step.outside) })
}

/** A caller would otherwise receive an empty reply in place of the value. */
export function checkReturnedValue(execution: Execution, outcome: Outcome, place?: () => string): Outcome {
  if (outcome.kind !== 'ended' || outcome.returned === undefined || outcome.returned === null) return outcome
  if (!place || !isCalled(execution) || execution.answeredIn || execution.now.given_up !== undefined) return outcome
  const reason = 'the handler returned a value, which its caller does not receive'
  return { kind: 'failed', error: new BotError(`${place()}: ${reason}; pass it to c.reply, or return nothing`) }
}

export function resultOfQuery(execution: Execution, outcome: Outcome): TurnResult {
  if (outcome.kind === 'failed') return describeError(outcome.error)
  if (outcome.kind === 'demands' && outcome.demand.read) return outcome.demand
  const readOnly = { error: 'a query is read-only: it can read state, tables and settings, and reply or refuse once' }
  if (outcome.kind === 'demands' || outcome.kind === 'suspended') return readOnly
  const hasReplied = outcome.kind === 'refused' || execution.answeredIn !== undefined
  const result = concludeHandler(execution, outcome, {})
  const { mail, error, trace, ...changes } = result
  if (error !== undefined) return { error, trace }
  if (mail?.length !== 1 || Object.values(changes).some((each) => each !== undefined)) return readOnly
  return hasReplied ? { mail } : { error: 'the query handler ended without a reply; end it with c.reply or c.refuse' }
}

function concludeHandler(execution: Execution, outcome: Outcome, rule: FailureRule): TurnResult {
  if (outcome.kind === 'demands' && outcome.origin)
    return { ...outcome.demand, trace: describeError(outcome.origin).trace, rule: { ...rule, attempts: 1 } }
  if (outcome.kind === 'demands') return { ...outcome.demand, rule }
  if (outcome.kind === 'failed') return describeFailure(outcome, rule)
  try {
    checkRecordedCalls(execution)
    if (outcome.kind === 'refused') return concludeRefusal(execution, outcome.reason)
    if (outcome.kind === 'ended' || !outcome.journal.continues)
      execution.earlierStates.check(execution.step.changes.state?.value, outcome.kind === 'suspended')
    if (outcome.kind === 'ended') finish(execution)
    const journal = outcome.kind === 'suspended' ? outcome.journal : ifJournal(execution, 'end')
    return Object.assign(changesOf(execution), { journal })
  } catch (error) {
    return describeFailure({ error }, rule)
  }
}

function concludeRefusal(execution: Execution, reason: Refused | CallFailed): TurnResult {
  const { ending, keepsWait } = endWith(execution, reason)
  const result = Object.assign(changesOf(execution), { journal: ifJournal(execution, keepsWait ? 'keep' : 'end') })
  if (!execution.hasOutcomes || execution.now.query) return result
  return { ...result, ending, trace: execution.hasNewInput ? undefined : describeError(reason).trace }
}

function describeFailure({ error, outage, isFinal }: Failure, rule: FailureRule): TurnResult {
  const isLastAttempt = isFinal || error instanceof FinalError
  return { ...describeError(error), rule: isLastAttempt ? { ...rule, attempts: 1 } : { ...rule, outage } }
}

/** The node decides when the caller gets the default refusal. After a call, the actor continues with its next mail. */
function concludeDeadLetter(execution: Execution, outcome: Outcome, rule: FailureRule): TurnResult {
  if (outcome.kind === 'demands') return { ...outcome.demand, rule }
  try {
    if (outcome.kind === 'refused' && (execution.person || isCalled(execution))) endWith(execution, outcome.reason)
    else if (outcome.kind !== 'ended') execution.undo()
    refuseUnansweredCall(execution)
  } catch (error) {
    if (!(error instanceof FinalError)) throw error
    execution.undo() // The refusal does not fit the limits of the turn.
    refuseUnansweredCall(execution)
  }
  execution.step.changes.state = undefined
  const { send, timers, mail } = changesOf(execution)
  const keepsOrder = rule.pause === true && isRouted(execution.cause.mail)
  return { send, timers, mail, rule: isCalled(execution) && !keepsOrder ? { ...rule, pause: false } : rule }
}

function refuseUnansweredCall(execution: Execution): void {
  if (isCalled(execution) && !execution.answeredIn)
    answerCaller(execution, 'refusal', { text: 'This could not be done.' })
}

function finish(execution: Execution): void {
  if (execution.unawaited.size > 0)
    throw new BotError(
      'a wait was never awaited; await every step, signal, call and sleep, or use c.tell for what needs no answer'
    )
  if (isCalled(execution) && !execution.answeredIn) answerCaller(execution, 'answer', { text: '' })
}

function changesOf({ step, stateFormat }: Execution): TurnResult {
  const { sent, timers, seals, mail, rows } = step.changes
  const state = step.stateAfter()
  const stored = state === step.stateBefore ? undefined : stateFormat.store(state)
  if (stored) step.changes.checkState(stored)
  return {
    state: stored && JSON.parse(stored),
    send: unlessEmpty(sent),
    timers: unlessEmpty(timers),
    seal: unlessEmpty([...seals]),
    mail: unlessEmpty([...step.cancels, ...mail]),
    rows: unlessEmpty([...rows.values()])
  }
}

/** A handler that has never waited has no journal to keep or to end. */
function ifJournal({ turnsSeen }: Execution, update: 'keep' | 'end'): TurnResult['journal'] {
  return turnsSeen > 1 ? update : undefined
}

/** The journal does not hold the file of a message, so a replayed step may need it from the node again. */
function asksForAttachment({ http }: Demand): boolean {
  return http !== undefined && !Array.isArray(http) && http.url.startsWith('signet:file/') && !http.method
}

/** The handler has not reached the current turn. */
function describeDivergence(awaited: string, outcome: Outcome): TurnResult {
  const ways = {
    ended: 'it ends',
    suspended: 'it still waits',
    refused: 'it refuses what was accepted',
    demands: 'it asks for something that it did not ask for then'
  }
  const { error, trace } =
    outcome.kind === 'failed' ? describeError(outcome.error) : { error: ways[outcome.kind], trace: '' }
  return {
    error: `this version of the bot cannot resume a suspended handler: where ${awaited} was asked for, ${error}`,
    trace
  }
}

/** Returns a copy, because a handler that has caught its refusal may still be adding to the list. */
function unlessEmpty<T>(list: readonly T[]): T[] | undefined {
  return list.length > 0 ? [...list] : undefined
}
