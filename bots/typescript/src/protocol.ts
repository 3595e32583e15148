// The JSON protocol between a node and a program: docs/reference/bot-protocol/README.md.

export const CALLBACK_TIMER = 'signet:callback with the SHA-256 '
/** These names are longer than any other that a program may use. */
export const isCallbackTimer = (name: string): boolean => name.slice(0, -32) === CALLBACK_TIMER
export const AWAITS_GROUP = 'signet:wait'
export const WAITS_MAX = 100
/** Of c.all, which starts them over several turns. */
export const MEMBERS_MAX = 10_000
/** The senders of the answers with which steps and signals resume a handler. */
export const STEP_SENDER = 'signet:step/'
export const SIGNAL_SENDER = 'signet:signal/'
/** A call's number is its turn's number, plus its index times MEMBER_STEP, plus RACING if it is a member of `first`. */
export const MEMBER_STEP = 2 ** 40
export const RACING = 2 ** 50

/** From this contract on, a node takes endings, shielded waits and refused signals. */
export const CONTRACT_OF_OUTCOMES = 4
export const REFUSAL_TYPES = ['Refusal', 'signet.failure']
/** Messages of these types ask for nothing, so they are skipped if no handler takes them. */
export const NOTICE_TYPES = [...REFUSAL_TYPES, 'signet.gone', 'signet.erase']

export const LATE_SENTENCE = 'There was no answer in time.'
export const CANCELLED_SENTENCE = 'The invocation was cancelled.'

export interface Content {
  text?: string
  base64?: string
}

/** One version of an object. Number 0 means that there is none yet. */
export interface Version {
  object: string
  number: number
  link: string
  previous?: string
}

export interface Message extends Content {
  link: string
  position: number
  index: number
  time_ms: number
  type: string
  content_type?: string
  thread?: string
  reply_to?: string
  file?: string
  version?: Version
  signed?: string
}

export interface Timer extends Content {
  name: string
  due_ms: number
  id?: string
}

export interface Sealed {
  /** The link of the sealed message. */
  message: string
  seal: unknown
}

export interface Mail extends Content {
  kind: 'tell' | 'call' | 'answer' | 'refusal' | 'cancel'
  bot?: string
  actor: string
  type?: string
  about?: string
  personal?: boolean
  reply_to?: string
  call?: number
  deadline_ms?: number
  due_ms?: number
  cancelled?: boolean
  headers?: Record<string, string>
  id?: string
  /** The sender of a signal. `call` is 0 if it was a tell. */
  from?: { bot: string; actor: string; call: number }
}

export interface Cause {
  message?: Message
  timer?: Timer
  sealed?: Sealed
  presence?: { online: boolean }
  mail?: Mail
}

export interface Row {
  key: string
  value: unknown
  about?: string
}

export interface Range {
  from: string
  before: string
  rows: Row[]
}

export interface RowsWanted {
  from: string
  before: string
  max: number
}

/** The recorded result of an effect or a request. */
export interface Recorded {
  name: string
  answer?: string
  base64?: string
}

export interface JournalStep {
  request: string
  awaits: string
  fingerprint: string
  has_state?: boolean
  lacks_rows?: boolean
  rows?: Row[]
}

export interface TurnRequest extends Cause {
  id: number
  contract?: number
  bot: string
  user: string
  actor?: string
  number: number
  attempt: number
  now_ms: number
  seed: string
  state?: unknown
  outside?: Recorded[]
  ranges?: Range[]
  config?: Record<string, string>
  journal?: JournalStep[]
  begun?: boolean
  moved?: boolean
  checkpoints?: boolean
  sent?: WantedRequest[]
  given_up?: string
  query?: string
  cache?: { key: number; from: number; drop: number[] }
  /** The request runs this member of the wait in which its journal ends. It has no cause, time or state. */
  step?: number
  /** With `step`: the W3C headers that continue the trace of its invocation. */
  trace?: Record<string, string>
  /** The step with this id is to stop. The request has no other fields, and gets no result. */
  stop?: boolean
  /** With `step`: the turn that its outcome will cause. */
  then?: TurnRequest
  /** Replaces the cause in idempotency keys, and must then be recorded as KEY_ID_RECORD. */
  key_id?: string
  /** The result is discarded, and is to have `operations`. With `step`, only the journal is replayed. */
  check?: boolean
  /** An operator retries a turn whose ending was repeatable. The failed steps of its wait start again. */
  again?: boolean
}

export const KEY_ID_RECORD = 'signet:key'

/** All steps of one name in the journal, or the effect with which a turn asks to begin. */
export interface CheckedOperation {
  name: string
  key?: string
  count?: number
}

export interface Outgoing extends Content {
  to?: string
  audience?: string[]
  type?: string
  content_type?: string
  thread?: string
  reply_to?: string
  file?: string
  version?: Version
}

export interface TimerChange extends Content {
  name: string
  due_ms?: number
  every_ms?: number
  cron?: string
  zone?: string
}

export interface WantedRequest extends Content {
  name: string
  key: string
  url: string
  method?: string
  headers?: Record<string, string>
  timeout_ms?: number
  compare?: boolean
}

export interface StepPolicy {
  timeout_ms: number
  attempts?: number
  retry_ms?: number
}

export interface WantedStep extends StepPolicy {
  index: number
  name: string
}

export interface Suspension {
  awaits: string
  fingerprint: string
  keeps_state?: boolean
  deadline_ms?: number
  blocks?: boolean
  callees?: string[]
  continues?: boolean
  resumable?: boolean
  steps?: WantedStep[]
  signals?: string[]
  senders?: readonly string[]
  /** The wait may belong to a compensation, so a cancellation waits for a later one. */
  shielded?: boolean
}

/** The handler has ended by a refusal or a failed wait, or has refused a signal. */
export interface Ending {
  as: 'refused' | 'cancelled' | 'failed'
  /** For the operator, if a failed wait has left the handler. */
  uncaught?: string
  /** The result tells somebody who can act on it. Otherwise it leaves a dead letter. */
  heard: boolean
  /** The turn has done nothing but pass the failure on, so it can be tried again. */
  repeatable?: boolean
}

export interface FailureRule {
  attempts?: number
  retry_ms?: number
  outage?: string
  pause?: boolean
}

/** What the node must provide before it runs the turn again. */
export interface Demand {
  read?: RowsWanted
  http?: WantedRequest | WantedRequest[]
  http_first?: boolean
  begin?: boolean
  operations?: CheckedOperation[]
}

export interface TurnResult extends Demand {
  state?: unknown
  send?: Outgoing[]
  timers?: TimerChange[]
  seal?: number[]
  mail?: Mail[]
  rows?: Row[]
  journal?: Suspension | 'end' | 'keep'
  ending?: Ending
  outside?: Recorded[]
  rule?: FailureRule
  needs_journal?: boolean
  continued_ms?: number
  error?: string
  trace?: string
}

export interface Manifest {
  name: string
  version?: string
  parallel?: number
  attempts_max?: number
  pause_on_dead_letter?: boolean
  turn_timeout_ms?: number
  memory_mib?: number
  network?: boolean
  wants_presence?: boolean
  wants_signatures?: boolean
  last_word?: boolean
  actors?: string[]
  queries?: string[]
  open_to_clients?: string[]
  open_to_named_clients?: Record<string, readonly string[]>
  state_versions?: Record<string, number>
}

/** The other end of the mail, as BOT/KIND/KEY. */
export function addressOf(mail: Mail): string {
  return `${mail.bot ?? ''}/${mail.actor}`
}

export function isAnswer(mail: Mail | undefined): boolean {
  return mail?.kind === 'answer' || mail?.kind === 'refusal'
}

/** Whether the node answers this request or writes this record itself. */
export function isInternal(nameOrUrl: string): boolean {
  return nameOrUrl.startsWith('signet:')
}
