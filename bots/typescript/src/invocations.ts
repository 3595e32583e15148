// Runs turns and steps, and keeps the suspended handlers that the node has asked this process to cache.
import { Context } from './context.js'
import { Diagnostics } from './diagnostics.js'
import { Execution, type Outcome } from './execution.js'
import { readJournal } from './journal.js'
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
  readonly #cached = new Map<number, Invocation>()
  #lastPreparation: Promise<unknown> = Promise.resolve()

  constructor(botName: string, options: RetryOptions) {
    this.#botName = botName
    this.#options = options
  }

  async turn(kind: Kind, request: TurnRequest): Promise<TurnResult> {
    const invocation = await this.#advance(kind, request)
    if (!invocation) return { needs_journal: true }
    const { execution, outcome, rule, place } = invocation
    const result = request.query
      ? resultOfQuery(execution, outcome)
      : resultOfTurn(execution, checkReturnedValue(execution, outcome, place), rule)
    execution.close()
    if (request.cache && typeof result.journal === 'object') this.#cached.set(request.cache.key, invocation)
    return result
  }

  /** Steps are prepared in order, because each one may rely on the replay for the one before. */
  async step(kind: Kind, request: TurnRequest, signal: AbortSignal): Promise<TurnResult> {
    const preparation = this.#lastPreparation.then(() => this.#prepareStep(kind, request))
    this.#lastPreparation = preparation.catch(() => {})
    return (await preparation)(signal)
  }

  async #prepareStep(
    kind: Kind,
    request: TurnRequest
  ): Promise<(signal: AbortSignal) => TurnResult | Promise<TurnResult>> {
    const invocation = await this.#advance(kind, request)
    if (!invocation) return () => ({ needs_journal: true })
    const { execution, outcome } = invocation
    const step = execution.findStep(request.step as number)
    if (!step) return () => resultOfTurn(execution, outcome, {})
    if (request.cache) this.#cached.set(request.cache.key, invocation)
    return (signal) => runStep(execution, step, signal)
  }

  /** Returns nothing if the request omits turns of a handler that is not cached. */
  async #advance(kind: Kind, request: TurnRequest): Promise<Invocation | undefined> {
    const past = readJournal(request.journal)
    const cached = this.#takeCached(request)
    if (request.cache?.from && !cached) return undefined
    const first = cached?.execution.cause ?? past[0]?.request ?? request
    const now = request.step === undefined ? request : { ...request, bot: first.bot, user: first.user }
    const { events, openTo } = kind.declared
    const execution = cached?.execution ?? new Execution(this.#botName, now, past, events, openTo)
    if (Diagnostics.current) Diagnostics.current.handler = execution
    if (cached) return { ...cached, outcome: await execution.resume(now, past) }
    const { handler, rule, place } = kind.route(first, now, this.#options)
    return { execution, rule, place, outcome: await execution.run(() => handler(new Context(execution))) }
  }

  #takeCached({ cache }: TurnRequest): Invocation | undefined {
    if (!cache) return undefined
    const cached = this.#cached.get(cache.key)
    for (const key of [cache.key, ...cache.drop]) this.#cached.delete(key)
    return cached?.execution.turnsSeen === cache.from ? cached : undefined
  }
}
