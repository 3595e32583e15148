import { fail } from 'node:assert'
import { isDeepStrictEqual } from 'node:util'
import type { Program } from '../bot.js'
import { readContent, writeContent } from '../bytes.js'
import { CallFailed } from '../errors.js'
import { compareKeys, decodeKey, encodeKey, splitKind, type Key } from '../keys.js'
import { witnessTurn } from '../witness.js'
import { checkAccess } from './client-access.js'
import { Cluster } from './cluster.js'
import { erasePerson } from './erasure.js'
import { HandlerCache, copyJson } from './handler-cache.js'
import type { Service } from './http.js'
import { forgetLetter, retryLetter } from './letters.js'
import { postOperatorCancel } from './mail.js'
import type { Actor, DeadLetter, Letter } from './model.js'
import { Person } from './person.js'
import { runQuery } from './runner.js'
import { runUntil } from './turns.js'

/** "KIND/KEY", or a kind and any key. The kind in a pair may be "BOT/KIND". */
export type ActorName = string | readonly [kind: string, key: Key]

/**
 * A test environment: bots, simulated users, and a clock that the test controls. It follows the rules of a node.
 * Bots run while the test awaits one of its methods, and a failed expectation throws an AssertionError.
 */
export class World {
  readonly #programs: readonly Program[]
  readonly #mainBot: string
  readonly #cluster: Cluster
  #running: Promise<unknown> = Promise.resolve()

  /** With a seed other than 0, actors are served in a random order, and nodes crash before a turn is committed. */
  constructor(bots: Program | readonly Program[], { seed = 0 } = {}) {
    this.#programs = [bots].flat()
    this.#mainBot = this.#programs[0]?.name ?? fail('a test environment needs at least one bot')
    this.#cluster = new Cluster(this.#programs, seed)
  }

  /** Milliseconds since 1970. The clock starts on Monday, 1 January 2024, at 09:00 UTC. */
  get now(): number {
    return this.#cluster.now
  }

  /** The settings that `c.config` reads. */
  get config(): Record<string, string> {
    return this.#cluster.config
  }

  /** The stubs for `c.http`, by the name of the request. */
  get services(): Record<string, Service> {
    return this.#cluster.services
  }

  /** Returns a user who talks to the first bot, or to the one that is named. */
  user(name: string, bot = this.#mainBot): Person {
    return new Person(this, this.#cluster, name, bot)
  }

  /** Lets the bots finish. The clock advances only as far as failed turns need; timers and outages need `advance`. */
  settle(): Promise<void> {
    return this.#exclusively(async (cluster) => {
      for (let until = cluster.now; until < Infinity; ) {
        await runUntil(cluster, until)
        until = Math.min(...[...cluster.actors.values()].flatMap((actor) => actor.countedRetries))
      }
    })
  }

  advance(milliseconds: number): Promise<void> {
    return this.#exclusively((cluster) => runUntil(cluster, cluster.now + milliseconds))
  }

  async state<State = unknown>(kind: string, key: Key): Promise<State | undefined> {
    await this.settle()
    return (copyJson(this.#find([kind, key]).state) ?? undefined) as State | undefined
  }

  /** Returns the rows of a table in the order of their keys. */
  async rows<Value = unknown>(kind: string, key: Key, table: string): Promise<[Key, Value][]> {
    await this.settle()
    const rows = [...this.#find([kind, key]).rows.values()].filter((row) => row.key.startsWith(`${table}/`))
    rows.sort((left, right) => compareKeys(left.key, right.key))
    return rows.map((row) => [decodeKey(row.key.slice(table.length + 1)), copyJson(row.value) as Value])
  }

  /** Runs a query as the operator. A refusal throws a CallFailed. */
  query(name: string, target: ActorName | Person, text = ''): Promise<string> {
    return this.queryAs(undefined, name, target, text)
  }

  /** @internal */
  async queryAs(asker: Person | undefined, name: string, target: ActorName | Person, text: string): Promise<string> {
    await this.settle()
    const actor = this.#find(target, asker?.bot)
    if (asker && actor.name !== `user/${asker.id}`)
      checkAccess(this.#cluster.newestOf(actor.bot).describe(), asker.name, actor.name, name)
    const { error, trace = '', mail } = await runQuery(this.#cluster, actor, name, writeContent(text), asker?.id)
    const reply = mail?.[0] ?? fail(`the query ${name} has failed: ${error}\n${trace}`)
    if (reply.kind === 'refusal') throw new CallFailed(readContent(reply).toString())
    return readContent(reply).toString()
  }

  /** Cancels the invocation that is suspended in an actor or a conversation, as `signet bot cancel` does. */
  async cancel(target: ActorName | Person): Promise<void> {
    await this.settle()
    const actor = this.#find(target)
    const canBeTold = actor.suspended && !actor.pendingMail.some((mail) => !mail.actor)
    if (actor.attempts?.count && !canBeTold) {
      Object.assign(actor.attempts, { isAborted: true, next: this.#cluster.now })
      return
    }
    if (!actor.suspended) fail(`no invocation is suspended in ${actor.name}`)
    postOperatorCancel(this.#cluster, actor)
  }

  async deadLetters(): Promise<DeadLetter[]> {
    await this.settle()
    return this.#cluster.letters.map(({ shown }) => ({ ...shown }))
  }

  retry(letter: number): void {
    retryLetter(this.#cluster, this.#findLetter(letter))
  }

  drop(letter: number): void {
    forgetLetter(this.#cluster, this.#findLetter(letter))
  }

  /** Deploys another release of a bot. Pinned invocations finish on the release that started them. */
  deploys(bot: Program): void {
    this.#cluster.bots.set(bot.name, bot)
  }

  /** Moves pinned invocations to the newest release, as `signet bot move --all` does. */
  moves(bot = this.#mainBot): void {
    const program = this.#cluster.newestOf(bot)
    for (const actor of this.#cluster.actors.values())
      for (const release of [actor.suspended?.release, actor.attempts?.pin])
        if (actor.bot === bot && release && release.program !== program)
          Object.assign(release, { program, moved: true })
  }

  /** Erases a person at once, as `signet member erase` does. The bots do not finish first. */
  erases(person: Person): void {
    erasePerson(this.#cluster, person.id)
  }

  /** Runs every committed turn again. Each must give the same result, and use no clock or randomness but its context's. */
  async checkReplay(): Promise<void> {
    await this.settle()
    const cache = new HandlerCache()
    for (const { program, request, journal, result } of this.#cluster.committed) {
      const again = await cache.run((each) => witnessTurn(program, each), request, journal)
      if (isDeepStrictEqual(again, result)) continue
      const why = again.trace || 'the program keeps state between turns, or uses a nondeterministic input'
      fail(
        `turn ${request.number} of ${request.actor ?? `user/${request.user}`} behaves differently when it is replayed: ${why}`
      )
    }
  }

  /** Runs a scenario in new test environments with the seeds 1, 2, 3 and so on, and with the same settings and stubs. */
  async explore(runs: number, scenario: (world: World) => Promise<void>): Promise<void> {
    for (let seed = 1; seed <= runs; seed++) {
      const world = new World(this.#programs, { seed })
      Object.assign(world.config, this.config)
      Object.assign(world.services, this.services)
      try {
        await scenario(world)
      } catch (cause) {
        throw new Error(`the scenario fails in new World(bot, { seed: ${seed} }): ${cause}`, { cause })
      }
    }
  }

  /** A test may await several expectations at once, but only one of them may run turns. */
  #exclusively(work: (cluster: Cluster) => Promise<void>): Promise<void> {
    const done = this.#running.then(() => work(this.#cluster))
    this.#running = done.catch(() => {})
    return done
  }

  #find(target: ActorName | Person, usualBot = this.#mainBot): Actor {
    if (target instanceof Person) return this.#cluster.actor(target.bot, `user/${target.id}`)
    if (typeof target === 'string') return this.#cluster.actor(usualBot, target)
    const [bot, kind] = splitKind(target[0])
    return this.#cluster.actor(bot || usualBot, `${kind}/${encodeKey(target[1])}`)
  }

  #findLetter(number: number): Letter {
    return (
      this.#cluster.letters.find(({ shown }) => shown.letter === number) ?? fail(`there is no dead letter ${number}`)
    )
  }
}
