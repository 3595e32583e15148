import { splitOnce } from './bytes.js'
import { describeClients, type ClientEntry } from './clients.js'
import { Diagnostics } from './diagnostics.js'
import { BotError } from './errors.js'
import { Invocations } from './invocations.js'
import { Kind, RETRY_OPTIONS, type KindOptions, type RetryOptions } from './kind.js'
import { checkOptions } from './options.js'
import { isAnswer, type Manifest, type TurnRequest, type TurnResult } from './protocol.js'
import { serve } from './serve.js'
import { checkName } from './table.js'

export interface BotOptions extends RetryOptions {
  version?: string
  /** The number of turns that run concurrently, for different actors and conversations. The default is 1. */
  parallel?: number
  /** A turn that takes longer fails. In milliseconds; the default is 10 seconds. */
  timeout?: number
  /** The memory limit of the process. The default is 256 MiB. */
  memoryMib?: number
  /** Steps or effects open sockets. The operator must grant that with --allow-network. */
  network?: boolean
  /** Messages arrive with `signed`, their author's signed copy. */
  signatures?: boolean
}

const BOT_OPTIONS = ['version', 'parallel', 'timeout', 'memoryMib', 'network', 'signatures', ...RETRY_OPTIONS]

/** What a node or the test environment needs of a bot, whatever the type of its state. */
export interface Program {
  readonly name: string
  describe(): Manifest
  turn(request: TurnRequest, signal?: AbortSignal, sendProgress?: (text: string) => void): Promise<TurnResult>
}

/** A bot. Its own handlers serve conversations, and `State` is what it remembers for each person. */
export class Bot<State = unknown> extends Kind<State> implements Program {
  readonly #options: BotOptions
  readonly #invocations: Invocations
  readonly #kinds = new Map<string, Kind>()

  constructor(
    readonly name: string,
    options: BotOptions = {}
  ) {
    super({})
    checkName(name, 'a bot')
    checkOptions(options, BOT_OPTIONS, 'a bot')
    this.#options = options
    this.#invocations = new Invocations(name, options)
  }

  /** Declares a kind of actors. Each of its keys is one actor, with a state of this type. */
  actorKind<ActorState = unknown>(name: string, options: KindOptions = {}): Kind<ActorState> {
    checkName(name, 'a kind')
    if (this.#kinds.has(name)) throw new BotError(`the kind ${name} is declared twice`)
    const kind = new Kind<ActorState>(options)
    this.#kinds.set(name, kind as Kind)
    return kind
  }

  /** Serves the node that started this process, and exits when that closes the standard input. */
  run(): Promise<never> {
    return serve(this)
  }

  /** Returns the manifest, which `--describe` prints. */
  describe(): Manifest {
    const { events, queries, hasDeadLetterHandler } = this.declared
    const ofKinds = [...this.#kinds].flatMap(([name, kind]) => kind.declared.queries.map((query) => `${name}/${query}`))
    const clientEntries = [...this.#kinds].flatMap(([name, kind]) =>
      kind.clientEntries.map(([entry, names]): ClientEntry => [`${name}/${entry}`, names])
    )
    const versions = [...this.#kinds]
      .map(([name, kind]): [string, number] => [name, kind.stateFormat.version])
      .filter(([, version]) => version > 1)
    const options = this.#options
    return {
      name: this.name,
      version: options.version,
      parallel: options.parallel,
      attempts_max: options.attempts,
      pause_on_dead_letter: options.pause,
      turn_timeout_ms: options.timeout,
      memory_mib: options.memoryMib,
      network: options.network,
      wants_signatures: options.signatures,
      wants_presence: events.includes('online') || events.includes('offline'),
      last_word: hasDeadLetterHandler || this.#kinds.size > 0,
      actors: [...this.#kinds.keys()],
      ...describeClients(clientEntries),
      ...(versions.length > 0 && { state_versions: Object.fromEntries(versions) }),
      queries: queries.length + ofKinds.length > 0 ? [...queries, ...ofKinds] : undefined
    }
  }

  /** Runs a turn of the JSON protocol, or a step that `signal` can stop. The result lacks only the `id`. */
  turn(request: TurnRequest, signal?: AbortSignal, sendProgress?: (text: string) => void): Promise<TurnResult> {
    return new Diagnostics(request, sendProgress).perform(() => this.#turn(request, signal))
  }

  /** @internal */
  findContinuation(step: TurnRequest): TurnRequest['cache'] {
    return this.#invocations.findContinuation(step)
  }

  async #turn(request: TurnRequest, signal?: AbortSignal): Promise<TurnResult> {
    const kindName = request.actor && splitOnce(request.actor, '/')[0]
    const kind = kindName ? this.#kinds.get(kindName) : (this as Kind<State> as Kind)
    if (!kind) return { error: `this version of the bot has no actorKind("${kindName}")`, outside: request.outside }
    if (request.step !== undefined) return this.#invocations.step(kind, request, signal ?? new AbortController().signal)
    if (!request.journal?.length && !request.cache && isAnswer(request.mail)) return {}
    return this.#invocations.turn(kind, request)
  }
}
