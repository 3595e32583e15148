// Runs turns and steps, in a cached handler or in one that is replayed from its journal.
import { isAsyncFunction } from 'node:util/types'
import { Context } from './context.js'
import { Diagnostics } from './diagnostics.js'
import { Execution, type Outcome } from './execution.js'
import { HandlerCache } from './handler-cache.js'
import { readJournal, type PastTurn } from './journal.js'
import type { Kind, RetryOptions } from './kind.js'
import type { FailureRule, TurnRequest, TurnResult } from './protocol.js'
import { checkReturnedValue, resultOfQuery, resultOfTurn } from './results.js'
import { runStep } from './step-function.js'

interface Invocation {
  execution: Execution
  outcome: Outcome
  rule: FailureRule
  place?: () => string
}

export class Invocations {
  readonly #botName: string
  readonly #options: RetryOptions
  readonly #cache = new HandlerCache<Invocation>()
  readonly #preparations = new Map<number | undefined, Promise<unknown>>()

  constructor(botName: string, options: RetryOptions) {
    this.#botName = botName
    this.#options = options
  }

  async turn(kind: Kind, request: TurnRequest): Promise<TurnResult> {
    const invocation = await this.#advance(kind, request)
    const result = invocation ? conclude(invocation, request) : { needs_journal: true }
    this.#cache.release(request, typeof result.journal === 'object' ? invocation : undefined)
    return result
  }

  /** The steps of one handler are prepared in order, because each one may rely on the replay for the one before. */
  async step(kind: Kind, request: TurnRequest, signal: AbortSignal): Promise<TurnResult> {
    if (request.check) return this.#checkJournal(kind, request)
    const key = request.cache?.key
    const prepare = () => this.#prepareStep(kind, request)
    const preparation = this.#preparations.get(key)?.then(prepare, prepare) ?? prepare()
    if (key !== undefined) this.#preparations.set(key, preparation)
    try {
      return (await preparation)(signal)
    } finally {
      if (this.#preparations.get(key) === preparation) this.#preparations.delete(key)
    }
  }

  /** Returns the `cache` of a turn in the handler whose step has just ended, unless other steps are using that handler. */
  findContinuation({ cache, journal = [] }: TurnRequest): TurnRequest['cache'] {
    if (!cache || this.#preparations.has(cache.key)) return undefined
    const from = cache.from + journal.length
    const isIdle = this.#cache.peek(cache.key, from)?.execution.runningSteps.size === 0
    return isIdle ? { key: cache.key, from, drop: [] } : undefined
  }

  async #checkJournal(kind: Kind, request: TurnRequest): Promise<TurnResult> {
    const { execution, outcome } = (await this.#advance(kind, request)) as Invocation
    const operations = [...execution.stepCounts].map(([name, count]) => ({ name, count }))
    return outcome.kind === 'suspended' ? { operations } : { ...resultOfTurn(execution, outcome, {}), operations }
  }

  async #prepareStep(
    kind: Kind,
    request: TurnRequest
  ): Promise<(signal: AbortSignal) => TurnResult | Promise<TurnResult>> {
    const invocation = await this.#advance(kind, request)
    const step = invocation?.execution.findStep(request.step as number)
    this.#cache.release(request, step && invocation)
    if (!invocation) return () => ({ needs_journal: true })
    const { execution, outcome } = invocation
    return step ? (signal) => runStep(execution, step, signal) : () => resultOfTurn(execution, outcome, {})
  }

  /** Returns nothing if the request omits turns of a handler that is not cached. */
  async #advance(kind: Kind, request: TurnRequest): Promise<Invocation | undefined> {
    const past = readJournal(request.journal)
    const cached = this.#cache.take(request)
    if (request.cache?.from && !cached) return undefined
    const first = cached?.execution.cause ?? past[0]?.request ?? request
    const now = request.step === undefined ? request : Object.assign({}, request, { bot: first.bot, user: first.user })
    if (!cached) return this.#start(kind, now, past, past.length > 0)
    if (Diagnostics.current) Diagnostics.current.handler = cached.execution
    cached.outcome = await cached.execution.resume(now, past)
    return cached
  }

  async #start(kind: Kind, now: TurnRequest, past: PastTurn[], isKnownToWait: boolean): Promise<Invocation> {
    const { events, openTo } = kind.declared
    const { handler, rule, place } = kind.route(past[0]?.request ?? now, now, this.#options)
    const execution = new Execution(this.#botName, now, past, events, openTo, kind.stateFormat)
    execution.canWait = !now.query && now.given_up === undefined && (isKnownToWait || isAsyncFunction(handler))
    const diagnostics = Diagnostics.current as Diagnostics
    diagnostics.handler = execution
    const outcome = await execution.run(() => handler(new Context(execution)))
    if (execution.mustRestart) return diagnostics.repeat(() => this.#start(kind, now, past, true))
    return { execution, rule, place, outcome }
  }
}

function conclude({ execution, outcome, rule, place }: Invocation, request: TurnRequest): TurnResult {
  const result = request.query
    ? resultOfQuery(execution, outcome)
    : resultOfTurn(execution, checkReturnedValue(execution, outcome, place), rule)
  execution.close()
  return result
}
