// The function of a step (c.run): its options, and how it has ended.
import { sizeOfContent, writeContent } from './bytes.js'
import { BotError, CallFailed, describeError } from './errors.js'
import type { Execution } from './execution.js'
import { checkOptions } from './options.js'
import { STEP_SENDER, type Content, type StepPolicy, type TurnResult } from './protocol.js'
import { toJson, toMilliseconds } from './values.js'

/** Without `attempts` and `retryFor`, a step is retried for 12 hours, and then waits for an operator. */
export interface StepOptions {
  /** Of one attempt, in milliseconds. The default is 10 minutes, and the limit is 24 hours. */
  timeout?: number
  attempts?: number
  /** How long the step is retried after its first failure, in milliseconds. */
  retryFor?: number
}

export interface StepFunction {
  name: string
  work: (key: string, signal: AbortSignal) => unknown
  policy: StepPolicy
  place: () => string
  /** It is set when the wait starts. */
  key: string
}

const TIMEOUT_MAX = 86_400_000
const RESULT_BYTES_MAX = 64 * 1024
export const CONTEXT_IN_STEP =
  'a step cannot change the context, read tables or wait; return a result, or refuse with CallFailed'

export function makePolicy(options: StepOptions): StepPolicy {
  checkOptions(options, ['timeout', 'attempts', 'retryFor'], 'c.run')
  const { timeout = 600_000, attempts, retryFor } = options
  const timeout_ms = toMilliseconds(timeout)
  const retry_ms = retryFor === undefined ? undefined : toMilliseconds(retryFor)
  if (timeout_ms < 1 || timeout_ms > TIMEOUT_MAX)
    throw new BotError('the timeout of a step must be from 1 ms to 24 hours')
  if ([attempts ?? 1, retry_ms ?? 1].some((each) => !Number.isInteger(each) || each < 1))
    throw new BotError('the attempts and the retry time of a step must be at least 1')
  return { timeout_ms, attempts, retry_ms }
}

export async function runStep(execution: Execution, step: StepFunction, signal: AbortSignal): Promise<TurnResult> {
  const rule = { outage: step.name }
  try {
    const ended = await execution.isolate(() => step.work(step.key, signal))
    if (ended.status === 'fulfilled') return answer('answer', encode(ended.value))
    if (ended.reason instanceof CallFailed)
      return answer('refusal', { type: 'text', ...writeContent(ended.reason.message) })
    return { ...describeError(ended.reason), rule }
  } catch (error) {
    return { error: describeError(error).error, trace: step.place(), rule: { ...rule, attempts: 1 } }
  }
}

function encode(value: unknown): Content & { type: string } {
  if (value instanceof Uint8Array) return { type: 'bytes', ...writeContent(value) }
  if (value === undefined) return { type: 'nothing' }
  const json = toJson(value, 'its result')
  return typeof value === 'string' ? { type: 'text', text: value } : { type: 'json', text: json }
}

function answer(kind: 'answer' | 'refusal', content: Content & { type: string }): TurnResult {
  const size = sizeOfContent(content)
  if (size <= RESULT_BYTES_MAX) return { mail: [{ kind, actor: STEP_SENDER, ...content }] }
  const advice = 'store it elsewhere, and return a reference'
  throw new BotError(`its result has ${size} bytes, and ${RESULT_BYTES_MAX} are allowed; ${advice}`)
}
