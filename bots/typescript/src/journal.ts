// Reading a journal, and the fingerprints with which a replay is checked against it.
import { sha256 } from './bytes.js'
import { isWithin } from './keys.js'
import { AWAITS_GROUP, addressOf, isInternal, type JournalStep, type TurnRequest } from './protocol.js'
import type { Step } from './step.js'

export interface PastTurn extends Omit<JournalStep, 'request'> {
  request: TurnRequest
}

const DIFFERENCES = [
  'it makes other calls, tells or outside calls',
  'it sends other contents in a call or a tell',
  'it makes another HTTP request under the same name'
]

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
 * The parts are in the order of DIFFERENCES. `shape` describes the wait, and is empty for a plain question to a person.
 * Once a setting was read, a request may contain a secret, and a hash of it would allow the secret to be guessed.
 */
export function fingerprintOf(step: Step, shape: string, hasReadSettings: boolean): string {
  const names = [...step.asked].filter((name) => !isInternal(name)).sort()
  if (!shape && names.length === 0) return ''
  const mail = step.changes.mail.filter(({ kind }) => kind === 'tell' || kind === 'call')
  const parts: unknown[] = [
    [shape, names, mail.map((each) => [each.kind, addressOf(each), each.type])],
    mail.map((each) => each.text ?? each.base64)
  ]
  if (step.requests.length > 0 && !hasReadSettings) parts.push(step.requests)
  return parts.map((part) => sha256(JSON.stringify(part)).slice(0, 12)).join(' ')
}

export function findDifference(recorded: string, replayed: string): string | undefined {
  const now = replayed.split(' ')
  return DIFFERENCES[recorded.split(' ').findIndex((part, index) => part !== (now[index] ?? part))]
}
