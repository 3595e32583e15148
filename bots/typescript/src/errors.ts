import { Diagnostics } from './diagnostics.js'
import { toUnicode } from './unicode.js'

/** Between a handler's line and the check of a limit. A trace has only 10 frames by default. */
const SDK_FRAMES_MAX = 12

/** Fails a turn. The message is stored for the operator, so it must not quote what a user wrote. */
export class BotError extends Error {
  override readonly name = 'BotError'
}

/** Another attempt would fail in the same way, so a turn that ends with this error is not retried. */
export class FinalError extends BotError {
  constructor(message: string) {
    Error.stackTraceLimit += SDK_FRAMES_MAX
    super(message)
    Error.stackTraceLimit -= SDK_FRAMES_MAX
  }
}

/** What an operator may have to know about a wait that has failed. */
export interface FailureOrigin {
  /** What has failed, without its content. */
  subject: string
  /** The work has timed out or run out of attempts, so its outcome is unknown. */
  isGivenUp: boolean
  /** It has ended a wait for steps or calls that came after another failure. */
  followsFailure?: boolean
}

/**
 * A wait has failed. If this error leaves the handler, the sender is refused with the same sentence. If nobody can act on
 * that, it becomes a dead letter.
 */
export class CallFailed extends Error {
  override readonly name = 'CallFailed'
  /** The deadline or the timeout has passed, so the outcome is unknown. */
  readonly late: boolean
  /** The wait was interrupted by a cancellation. */
  readonly cancelled: boolean
  /** @internal It is absent unless a wait has thrown this error. */
  origin?: FailureOrigin

  constructor(sentence: string, { late = false, cancelled = false } = {}) {
    super(sentence)
    this.late = late
    this.cancelled = cancelled
  }
}

export function failureOf(
  subject: string,
  sentence: string,
  { late = false, cancelled = false, isGivenUp = false } = {}
): CallFailed {
  return Object.assign(new CallFailed(sentence, { late, cancelled }), {
    origin: { subject, isGivenUp: isGivenUp || late }
  })
}

/** Thrown by `c.refuse` and `c.validate`. Catch it only to compensate, and then throw it again. */
export class Refused extends Error {
  override readonly name = 'Refused'
}

/** Returns a function that gives the file and line from which `callee` is being called now. */
export function placeOfCaller(callee: (...values: never[]) => unknown): () => string {
  const trace: { stack?: string } = {}
  const { stackTraceLimit } = Error
  Error.stackTraceLimit = 2 // The first frame has no line if a function such as Array.map is the caller.
  Error.captureStackTrace(trace, callee)
  Error.stackTraceLimit = stackTraceLimit
  return () => /([^\s(]+:\d+):\d+\)?$/m.exec(String(trace.stack))?.[1] ?? 'an unknown line'
}

/** These codes point to a rule or a limit of the sandbox, or to a file that was not deployed. */
const SANDBOX_CODES: unknown[] = [
  'EACCES',
  'EPERM',
  'ENOSYS',
  'EMFILE',
  'ENOMEM',
  'ERR_WORKER_INIT_FAILED',
  'ERR_MODULE_NOT_FOUND',
  'MODULE_NOT_FOUND'
]

function describeType(error: Error): string {
  const { code } = error as { code?: unknown }
  if (SANDBOX_CODES.includes(code)) return `${error.constructor.name}: ${String(code)}`
  if (error instanceof RangeError && error.message === 'Array buffer allocation failed') return String(error)
  return error.constructor.name
}

/** The message of any error other than a BotError may quote a user, so it is not reported in production. */
export function describeError(error: unknown): { error: string; trace: string } {
  if (!(error instanceof Error)) return { error: `a thrown ${typeof error}`, trace: '' }
  const stack = String(error.stack)
  const frames = stack.slice(stack.indexOf(error.message) + error.message.length).match(/(?<=^ {4}at ).*/gm) ?? []
  const isShown = Diagnostics.current?.isVerbose && error.message && !(error instanceof BotError)
  const message = isShown ? [`message: ${toUnicode(String(error.message).slice(0, 500)).replace(/\s+/g, ' ')}`] : []
  return {
    error: error instanceof BotError ? toUnicode(error.message) : describeType(error),
    trace: [...message, ...frames].join('\n')
  }
}
