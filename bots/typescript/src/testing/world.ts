import { fail } from 'node:assert'
import type { Program } from '../bot.js'
import { CallFailed } from '../errors.js'
import { decodeKey, encodeKey, splitKind, type Key } from '../keys.js'
import type { TurnRequest, WantedRequest } from '../protocol.js'
import { splitVersion } from '../state-format.js'
import { witnessTurn } from '../witness.js'
import { Engine, type Call, type Opened, type Reply } from './engine.js'
import { Person } from './person.js'
import { callService, type Service } from './services.js'

/** "KIND/KEY", or a kind and any key. The kind in a pair may be "BOT/KIND". */
export type ActorName = string | readonly [kind: string, key: Key]

export interface DeadLetter {
  letter: number
  bot: string
  actor: string
  error: string
  trace: string
}

interface WorldOptions {
  seed?: number
  /** @internal */
  run?: [Engine, Opened]
}

/**
 * A test environment: bots, simulated users, and a clock that the test controls. Handlers run in this process, and the
 * node's own engine schedules them, in a child process of the program `signet`.
 * Bots run while the test awaits one of its methods, and a failed expectation throws an AssertionError.
 */
export class World {
  /** The settings that `c.config` reads. */
  readonly config: Record<string, string> = {}
  /** The stubs for `c.http`, by the name of the request. */
  readonly services: Record<string, Service> = {}
  /** @internal */
  readonly permalinks = new Map<string, string>()
  readonly #firstBots: readonly Program[]
  readonly #programs: Program[] = []
  readonly #mainBot: string
  readonly #engine: Engine
  readonly #id: number
  #now: number
  #sentConfig = '{}'

  /** With a seed other than 0, actors are served in a random order, and nodes crash before a turn is committed. */
  constructor(bots: Program | readonly Program[], { seed = 0, run }: WorldOptions = {}) {
    this.#firstBots = [bots].flat()
    this.#mainBot = this.#firstBots[0]?.name ?? fail('a test environment needs at least one bot')
    this.#engine = run?.[0] ?? Engine.shared()
    const opened = run?.[1] ?? this.#engine.open(this, seed)
    this.#id = opened.world
    this.#now = opened.now
    for (const bot of this.#firstBots) this.deploys(bot)
  }

  /** Milliseconds since 1970. The clock starts on Monday, 1 January 2024, at 09:00 UTC. */
  get now(): number {
    return this.#now
  }

  /** Returns a user who talks to the first bot, or to the one that is named. */
  user(name: string, bot = this.#mainBot): Person {
    return new Person(this, name, bot)
  }

  /** Lets the bots finish. The clock advances only as far as failed turns need; timers and outages need `advance`. */
  async settle(): Promise<void> {
    await this.run('settle', {})
  }

  async advance(milliseconds: number): Promise<void> {
    await this.run('advance', { ms: milliseconds })
  }

  async state<State = unknown>(kind: string, key: Key): Promise<State | undefined> {
    const [state] = splitVersion(await this.run('state', this.#address([kind, key])))
    return (state ?? undefined) as State | undefined
  }

  /** Replaces the state after the bots have finished. The kind "user" with a person's id is their conversation. */
  async setState(kind: string, key: Key, state: unknown): Promise<void> {
    await this.run('set_state', { ...this.#address([kind, key]), state: state ?? null })
  }

  /** Returns the rows of a table in the order of their keys. */
  async rows<Value = unknown>(kind: string, key: Key, table: string): Promise<[Key, Value][]> {
    const rows = await this.run<[string, Value][]>('rows', { ...this.#address([kind, key]), table })
    return rows.map(([name, value]) => [decodeKey(name), value])
  }

  /** Runs a query as the operator. A refusal throws a CallFailed. */
  query(name: string, target: ActorName | Person, text = ''): Promise<string> {
    return this.queryAs(undefined, name, target, text)
  }

  /** @internal */
  async queryAs(asker: Person | undefined, name: string, target: ActorName | Person, text: string): Promise<string> {
    const fields = { ...this.#address(target, asker?.bot), person: asker?.name, name, text }
    const reply = await this.run<{ is_refused: boolean; text: string }>('query', fields)
    if (reply.is_refused) throw new CallFailed(reply.text)
    return reply.text
  }

  /** Cancels the invocation that is suspended in an actor or a conversation, as `signet bot cancel` does. */
  async cancel(target: ActorName | Person): Promise<void> {
    await this.run('cancel', this.#address(target))
  }

  async deadLetters(): Promise<DeadLetter[]> {
    const letters = await this.run<DeadLetter[]>('dead_letters', {})
    return letters.map(({ letter, bot, actor, error, trace }) => ({ letter, bot, actor, error, trace }))
  }

  /** Fails where `signet bot retry` refuses the newest release. */
  async retry(letter: number, { force = false } = {}): Promise<void> {
    await this.run('retry', { letter, force }, true)
  }

  drop(letter: number): void {
    this.command('drop', { letter })
  }

  /** Resumes its handler with a cancellation, as `signet bot cancel --letter` does. Fails where that is refused. */
  async cancelLetter(letter: number): Promise<void> {
    await this.run('cancel_letter', { letter }, true)
  }

  /** Deploys another release of a bot. Pinned invocations finish on the release that started them. */
  deploys(bot: Program): void {
    if (!this.#programs.includes(bot)) this.#programs.push(bot)
    const fields = { program: this.#programs.indexOf(bot), manifest: bot.describe() }
    this.permalinks.set(bot.name, this.command('deploy', fields))
  }

  /** Moves pinned invocations to the newest release, as `signet bot move --all` does. Fails if that refuses one. */
  async moves(bot = this.#mainBot, { force = false } = {}): Promise<void> {
    await this.run('move', { bot, force }, true)
  }

  /** As `signet member erase` does: open invocations are cancelled, and have 60 s to end before the deletion. */
  erases(person: Person): void {
    this.command('erase', { person: person.name })
  }

  /** Runs every finished turn again. Each must give the same result, and use no clock or randomness but its context's. */
  async checkReplay(): Promise<void> {
    await this.run('check_replay', {})
  }

  /** Runs a scenario in new test environments with the seeds 1, 2, 3 and so on, and with the same settings and stubs. */
  async explore(runs: number, scenario: (world: World) => Promise<void>): Promise<void> {
    let cause: unknown
    let next = this.command<Opened | { report?: string; seed?: number }>('explore', { seed: 1, runs })
    while ('world' in next) {
      const world = new World(this.#firstBots, { run: [this.#engine, next] })
      Object.assign(world.config, this.config)
      Object.assign(world.services, this.services)
      let error: string | undefined
      try {
        await scenario(world)
      } catch (thrown) {
        error = String((cause = thrown))
      }
      next = await this.run('end_run', { run: next.world, error })
    }
    if (next.report !== undefined)
      throw new Error(`the scenario fails in new World(bot, { seed: ${next.seed} }): ${next.report}`, { cause })
  }

  /** @internal Gives a command that runs no handler. */
  command<Value>(name: string, fields: object): Value {
    return this.#valueOf(this.#start(name, fields))
  }

  /** @internal Gives a command that lets the bots run. */
  async run<Value>(name: string, fields: object, startsAtOnce = false): Promise<Value> {
    const start = () => this.#start<Value>(name, fields)
    return this.#valueOf(await this.#engine.run(start, (call, request) => this.#answer(call, request), startsAtOnce))
  }

  #start<Value>(name: string, fields: object): Reply<Value> {
    const config = Object.fromEntries([...this.permalinks.keys()].map((bot) => [bot, this.config]))
    const sent = this.#sentConfig
    this.#sentConfig = JSON.stringify(config)
    return this.#engine.command(name, this.#id, sent === this.#sentConfig ? fields : { ...fields, config })
  }

  #valueOf<Value>({ value, failure, now }: Reply<Value>): Value {
    this.#now = now ?? this.#now
    return failure === undefined ? value : fail(failure)
  }

  async #answer({ call, program, now }: Call, request: TurnRequest & WantedRequest): Promise<object> {
    this.#now = now
    if (call === 'http') return callService(this.services, request)
    const bot = this.#programs[program] ?? fail(`there is no program ${program}`)
    return { id: request.id, ...(await (call === 'replay' ? witnessTurn(bot, request) : bot.turn(request))) }
  }

  #address(target: ActorName | Person, usualBot = this.#mainBot): { bot: string; actor: string } {
    if (target instanceof Person) return { bot: target.bot, actor: `user/${target.id}` }
    if (typeof target === 'string') return { bot: usualBot, actor: target }
    const [bot, kind] = splitKind(target[0])
    return { bot: bot || usualBot, actor: `${kind}/${encodeKey(target[1])}` }
  }
}
