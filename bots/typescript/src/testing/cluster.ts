import type { Program } from '../bot.js'
import { seededRandom, sha256 } from '../bytes.js'
import type { Cause, Message, Outgoing, TurnRequest, TurnResult, Version } from '../protocol.js'
import { FileStore } from './files.js'
import { HandlerCache, type Journal } from './handler-cache.js'
import type { Service } from './http.js'
import { Actor, type Letter, type Task } from './model.js'

/** Monday, 1 January 2024, 09:00 UTC. */
const START = 1_704_099_600_000

/** The state of the simulated cluster, which the other modules of this directory change. */
export class Cluster {
  now = START
  readonly bots: Map<string, Program>
  readonly actors = new Map<string, Actor>()
  letters: Letter[] = []
  lettersEver = 0
  readonly erased = new Set<string>()
  /** The number of connected devices of each known person. */
  readonly people = new Map<string, number>()
  readonly objects = new Map<string, { version: Version; record: Buffer }>()
  readonly files = new FileStore()
  readonly config: Record<string, string> = {}
  readonly services: Record<string, Service> = {}
  readonly committed: { program: Program; request: TurnRequest; journal?: Journal; result: TurnResult }[] = []
  readonly turnCache = new HandlerCache()
  readonly stepCache = new HandlerCache()
  /** Their next turns may have changed. */
  touched = new Set<Actor>()
  readonly random: () => number
  readonly #inboxes = new Map<string, Outgoing[]>()
  #count = 0

  /** With a seed other than 0, actors are served in a random order, and nodes crash before a turn is committed. */
  constructor(
    programs: readonly Program[],
    readonly seed: number
  ) {
    this.bots = new Map(programs.map((program) => [program.name, program]))
    this.random = seededRandom(String(seed))
  }

  static permalinkOf(name: string): string {
    return sha256(name)
  }

  nextNumber(): number {
    return ++this.#count
  }

  newLink(): string {
    return sha256(`link ${this.nextNumber()}`)
  }

  newestOf(bot: string): Program {
    const program = this.bots.get(bot)
    if (!program) throw new Error(`there is no bot ${bot}`)
    return program
  }

  actor(bot: string, name: string): Actor {
    const found = this.actors.get(`${bot}/${name}`) ?? new Actor(bot, name)
    this.actors.set(`${bot}/${name}`, found)
    this.touched.add(found)
    return found
  }

  inbox(person: string, bot: string): Outgoing[] {
    const found = this.#inboxes.get(`${person}/${bot}`) ?? []
    this.#inboxes.set(`${person}/${bot}`, found)
    return found
  }

  task(cause: Cause, due = this.now): Task {
    return { cause, due: Math.max(due, this.now), order: this.nextNumber() }
  }

  deliver(bot: string, author: string, { type = 'text', ...content }: Outgoing): void {
    const position = this.nextNumber()
    const message: Message = { ...content, type, link: this.newLink(), position, index: position, time_ms: this.now }
    this.actor(bot, `user/${author}`).waiting.push(this.task({ message }))
  }
}
