// The fingerprints with which a replay is checked against its journal.
import { sha256 } from './bytes.js'
import { addressOf, isInternal, type Mail } from './protocol.js'
import type { Step } from './step.js'

/** In the order of the parts of a fingerprint. */
const DIFFERENCES = [
  'it makes other calls, tells or outside calls',
  'it sends other contents in a call or a tell',
  'it makes another HTTP request under the same name',
  'it sends other messages, or stores other timers, rows or state'
]
const OUTPUT_PART = 3
/** It is there if the turn has drawn any UUIDs or random values. If it was recorded, a replay must have it too. */
const DRAWS_PART = 4
const OTHER_DRAWS = 'it draws another number of UUIDs or random values'
/** A part that is not compared. Missing parts at the end mean the same. */
const OMITTED = '-'

export interface Coverage {
  requests: boolean
  /** Messages, answers, timers, rows and the state. */
  output: boolean
}

/** `shape` describes the wait, and is empty for a plain question to a person. */
export function fingerprintOf(step: Step, shape: string, covers: Coverage): string {
  const names = [...step.asked].filter((name) => !isInternal(name)).sort()
  const mail = step.changes.mail.filter(({ kind }) => kind === 'tell' || kind === 'call')
  const parts = ['', OMITTED, OMITTED, OMITTED]
  if (shape || names.length > 0) {
    parts[0] = digest([shape, names, mail.map((each) => [each.kind, addressOf(each), each.type])])
    parts[1] = mail.length > 0 ? digest(mail.map((each) => each.text ?? each.base64)) : NO_MAIL
    if (step.requests.length > 0 && covers.requests) parts[2] = digest(step.requests)
  }
  if (covers.output) parts[OUTPUT_PART] = digestOfOutput(step, parts[0] ? mail : [])
  if (step.draws.some((count) => count > 0)) parts[DRAWS_PART] = digest(step.draws)
  while (parts.at(-1) === OMITTED) parts.pop()
  return parts.join(' ')
}

export function findDifference(recorded: string, replayed: string, comparesOutput: boolean): string | undefined {
  const now = replayed.split(' ')
  const before = recorded.split(' ')
  const index = before.slice(0, DRAWS_PART).findIndex((part, at) => {
    const other = now[at] ?? OMITTED
    return part !== other && part !== OMITTED && other !== OMITTED
  })
  if (index >= 0 && index < OUTPUT_PART) return DIFFERENCES[index]
  if (before[DRAWS_PART] !== undefined && before[DRAWS_PART] !== now[DRAWS_PART]) return OTHER_DRAWS
  return comparesOutput ? DIFFERENCES[index] : undefined
}

/** `covered` is the mail that the other parts describe. */
function digestOfOutput({ changes, stateBefore }: Step, covered: Mail[]): string {
  const { sent, timers, rows, state } = changes
  const mail = changes.mail.filter((each) => !covered.includes(each))
  const stateAfter = state ? stringifyState(state.value) : stateBefore
  const newState = stateAfter === stateBefore ? '' : stateAfter
  if (sent.length + timers.length + rows.size + mail.length === 0 && !newState) return '0'
  return digest([sent, timers, [...rows.values()], mail.map(sentPartOf), newState])
}

/** The end of the turn reports a state that is not JSON. */
function stringifyState(value: unknown): string {
  try {
    return JSON.stringify(value ?? null)
  } catch {
    return ''
  }
}

/** Durations are left out, as they are for waits. */
function sentPartOf({ kind, bot, actor, type, text, base64 }: Mail): unknown[] {
  return [kind, bot, actor, type, text ?? base64]
}

function digest(part: unknown): string {
  return sha256(JSON.stringify(part)).slice(0, 12)
}

const NO_MAIL = digest([])
