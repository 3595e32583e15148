import { isGeneratorFunction } from 'node:util/types'
import { readClientEntries, type ClientEntry, type OpenToClients } from './clients.js'
import type { Context, QueryContext } from './context.js'
import { BotError, placeOfCaller } from './errors.js'
import { isRouted } from './messages.js'
import { checkOptions } from './options.js'
import {
  isCallbackTimer,
  LATE_SENTENCE,
  NOTICE_TYPES,
  type FailureRule,
  type Mail,
  type TurnRequest
} from './protocol.js'
import { StateFormat, type StateOptions } from './state-format.js'
import { checkName } from './table.js'

/** A handler may be async. It answers a call with `c.reply`; returning a value instead fails the turn. */
export type Handler<State = unknown> = (c: Context<State>) => unknown
export type QueryHandler<State = unknown> = (c: QueryContext<State>) => unknown

/** The most specific setting applies: that of the handler, then of the kind, then of the bot. */
export interface RetryOptions {
  /** The number of attempts before the cause becomes a dead letter. The default is 5. */
  attempts?: number
  /** How long a failing effect is retried, in milliseconds. The default is 12 hours, unless `attempts` is set. */
  retryFor?: number
  /** Whether a dead letter stops the actor or conversation. The default is true. */
  pause?: boolean
}

export const RETRY_OPTIONS = ['attempts', 'retryFor', 'pause']

export interface KindOptions extends RetryOptions, StateOptions {
  /** The other bots that may tell and call these actors. */
  openTo?: readonly string[]
  /**
   * The types and queries that every client may use, or the names of the clients that may use each, as in
   * `{ Apply: ['*'], Review: ['desk'] }`. `signet bot config --allow-client` binds a name.
   */
  openToClients?: OpenToClients
}

interface Route<State> {
  handler: Handler<State>
  options?: RetryOptions
  /** Where the handler was declared. */
  place?: () => string
}

const skip = { handler: (): void => {} }

function refuseWith(sentence: string): { handler: (c: Pick<Context, 'refuse'>) => never } {
  return { handler: (c) => c.refuse(sentence) }
}

/** No fix of a bug would let this call in, so its caller is not left waiting. */
function refuseStranger(c: Pick<Context, 'mail' | 'refuse'>): void {
  if (c.mail?.kind === 'call') c.refuse('This actor is not open to your bot.')
}

function failWith(message: string): { handler: () => never } {
  return {
    handler: () => {
      throw new BotError(message)
    }
  }
}

function checkHandler(handler: unknown): void {
  if (typeof handler !== 'function' || isGeneratorFunction(handler))
    throw new BotError('a handler must be a function or an async function, and not a generator')
}

/** The handlers of one kind of actors, or of a bot's conversations. */
export class Kind<State = unknown> {
  /** @internal */
  readonly clientEntries: ClientEntry[]
  /** @internal */
  readonly stateFormat: StateFormat
  readonly #options: KindOptions
  readonly #routes = new Map<string, Route<State>>()
  readonly #queries = new Map<string, QueryHandler<State>>()
  #deadLetterHandler?: Handler<State>

  /** @internal */
  constructor(options: KindOptions) {
    checkOptions(options, ['openTo', 'openToClients', 'version', 'migrate', ...RETRY_OPTIONS], 'a kind')
    if (!Array.isArray(options.openTo ?? [])) throw new BotError('openTo must be an array of the names of bots')
    this.clientEntries = readClientEntries(options.openToClients)
    this.stateFormat = new StateFormat(options)
    this.#options = options
  }

  /**
   * `what` is "text" or the type of an object, "message" for all other messages, "timer:NAME", "timer:" for all other
   * timers, "sealed", "online" or "offline".
   */
  on(what: string, handler: Handler<State>, options?: RetryOptions): this {
    checkHandler(handler)
    checkOptions(options ?? {}, RETRY_OPTIONS, 'a handler')
    if (this.#routes.has(what)) throw new BotError(`the handler of ${what} is declared twice`)
    this.#routes.set(what, { handler, options, place: placeOfCaller(this.on) })
    return this
  }

  /** Declares a read-only handler, which does not wait behind a suspended one. */
  onQuery(name: string, handler: QueryHandler<State>): this {
    checkName(name, 'a query')
    checkHandler(handler)
    if (this.#queries.has(name)) throw new BotError(`the query ${name} is declared twice`)
    this.#queries.set(name, handler)
    return this
  }

  /** The handler's messages, tells and timers are committed with the dead letter. Its state and rows are discarded. */
  onDeadLetter(handler: Handler<State>): this {
    checkHandler(handler)
    if (this.#deadLetterHandler) throw new BotError('the dead-letter handler is declared twice')
    this.#deadLetterHandler = handler
    return this
  }

  /** @internal */
  get declared(): { events: string[]; queries: string[]; hasDeadLetterHandler: boolean; openTo: readonly string[] } {
    const hasDeadLetterHandler = this.#deadLetterHandler !== undefined
    return {
      events: [...this.#routes.keys()],
      queries: [...this.#queries.keys()],
      hasDeadLetterHandler,
      openTo: this.#options.openTo ?? []
    }
  }

  /** @internal `first` is the turn that started the invocation. */
  route(first: TurnRequest, now: TurnRequest, ofBot: RetryOptions): Route<State> & { rule: FailureRule } {
    const { handler, options, place } = this.#find(first)
    const attempts = options?.attempts ?? this.#options.attempts ?? ofBot.attempts
    const retry_ms = options?.retryFor ?? this.#options.retryFor ?? ofBot.retryFor ?? (attempts ? 0 : 12 * 3_600_000)
    const deadLetterHandler = this.#isUnauthorized(first.mail?.bot) ? refuseStranger : this.#deadLetterHandler
    return {
      handler: now.given_up === undefined ? handler : (deadLetterHandler ?? skip.handler),
      place,
      rule: { attempts, retry_ms, pause: options?.pause ?? this.#options.pause }
    }
  }

  /** `bot` has sent the mail. It is absent for this bot's own mail. */
  #isUnauthorized(bot: string | undefined): boolean {
    return Boolean(bot && !this.#options.openTo?.includes(bot))
  }

  #find({ query, timer, mail, message, presence, now_ms }: TurnRequest): Route<State> {
    const routes = this.#routes
    if (query) return { handler: this.#queries.get(query) ?? failWith(`there is no query ${query}`).handler }
    if (mail) return this.#findForMail(mail, now_ms)
    if (message) return this.#findForMessage(message.type)
    if (presence) return routes.get(presence.online ? 'online' : 'offline') ?? skip
    if (!timer) return routes.get('sealed') ?? skip
    if (isCallbackTimer(timer.name)) return skip // A callback has expired.
    return (
      routes.get(`timer:${timer.name}`) ?? routes.get('timer:') ?? failWith('this bot has no handler for that timer')
    )
  }

  #findForMessage(type: string): Route<State> {
    const route = this.#routes.get(type) ?? this.#routes.get('message')
    return route ?? (NOTICE_TYPES.includes(type) ? skip : refuseWith(`This bot takes no message of the type ${type}.`))
  }

  #findForMail(mail: Mail, now: number): Route<State> {
    const { kind, bot, type, deadline_ms = Infinity } = mail
    if (this.#isUnauthorized(bot)) {
      const { handler } = failWith(`bot ${bot} has written to it, and is not in its openTo (open_to) list`)
      return { handler, options: { attempts: 1, pause: false } }
    }
    if (!type) return kind === 'call' ? refuseWith('The call was erased.') : skip
    if (kind === 'call' && deadline_ms <= now) return refuseWith(LATE_SENTENCE)
    const route = this.#routes.get(type)
    if (route) return route
    const failure = failWith(`this kind has no handler for ${type}`)
    // The publisher on a route would not hear a refusal.
    if (isRouted(mail)) return { ...failure, options: { attempts: 1, pause: false } }
    if (kind !== 'call') return failure
    return refuseWith(`This actor has no handler for the type ${type}, and nothing waits for it.`)
  }
}
