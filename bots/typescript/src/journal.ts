// Reading a journal.
import { isWithin } from './keys.js'
import { AWAITS_GROUP, type JournalStep, type TurnRequest } from './protocol.js'

export interface PastTurn extends Omit<JournalStep, 'request'> {
  request: TurnRequest
}

/** A turn records this if another release has run the turns before it. The node says so only once. */
export const MOVED_RECORD = 'signet:moved'

export function readJournal(steps: JournalStep[] = []): PastTurn[] {
  return steps.map((step) => {
    const request: TurnRequest = JSON.parse(step.request)
    for (const range of request.ranges ?? []) range.rows = (step.rows ?? []).filter((row) => isWithin(row.key, range))
    return { ...step, request }
  })
}

/** Whether the turn only recorded an event of a group that had not ended yet. */
export function isContinuation(turn: PastTurn): boolean {
  return turn.awaits === AWAITS_GROUP && turn.fingerprint === ''
}

/**
 * The positions of the turns whose output a replay must repeat. Another release may word its messages differently, and
 * so may a handler whose rows, person or mail were erased.
 */
export function findRepeatable(past: PastTurn[], now: TurnRequest): { from: number; before: number } {
  const firstErased = past.findIndex(lacksErasedData)
  return {
    from: [...past.map((turn) => turn.request), now].map(wasMoved).lastIndexOf(true),
    before: firstErased < 0 ? past.length : firstErased
  }
}

function wasMoved({ moved, outside = [] }: TurnRequest): boolean {
  return Boolean(moved) || outside.some(({ name }) => name === MOVED_RECORD)
}

function lacksErasedData({ lacks_rows, request: { mail } }: PastTurn): boolean {
  return Boolean(lacks_rows) || (mail !== undefined && (!mail.type || (mail.personal === false && !mail.about)))
}
