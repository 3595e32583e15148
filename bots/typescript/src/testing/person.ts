import { deepStrictEqual, fail } from 'node:assert'
import { readContent, textOrBytes, writeContent, type Body } from '../bytes.js'
import { composeMessage, composeObject } from '../messages.js'
import type { Mail, Outgoing } from '../protocol.js'
import { checkAccess } from './client-access.js'
import { CLIENT_CALL, takeCallback } from './client-requests.js'
import { Cluster } from './cluster.js'
import { post } from './mail.js'
import type { ActorName, World } from './world.js'

/** A simulated user, in conversation with one bot. */
export class Person {
  /** The permalink, which handlers see as `c.user`. */
  readonly id: string
  readonly #world: World
  readonly #cluster: Cluster

  /** @internal */
  constructor(
    world: World,
    cluster: Cluster,
    readonly name: string,
    readonly bot: string
  ) {
    this.id = Cluster.permalinkOf(`person ${name}`)
    this.#world = world
    this.#cluster = cluster
    this.#connect(0)
  }

  /** The bot handles the message when the test next waits for something. */
  sends(body: Body, type = 'text'): void {
    this.#send(composeMessage(body, { type }))
  }

  sendsObject(type: string, value: unknown): void {
    this.#send(composeObject(type, value))
  }

  sendsFile(name: string, content: Body): void {
    const metadata = composeObject('signet.file', { name, size: Buffer.byteLength(content) })
    this.#send({ ...metadata, file: this.#cluster.files.add(content) })
  }

  /** Sends a request to "KIND/KEY", as a gateway does. `got` and `gotObject` give the response. */
  requests(actor: string, body: Body, type = 'text', headers: Record<string, string> = {}): void {
    checkAccess(this.#cluster.newestOf(this.bot).describe(), this.name, actor, type, true)
    headers = { ...headers, 'signet-received-ms': String(this.#cluster.now) }
    this.#post(this.bot, {
      kind: 'call',
      actor,
      type,
      ...writeContent(body),
      call: CLIENT_CALL + this.#cluster.nextNumber(),
      deadline_ms: Number.MAX_SAFE_INTEGER,
      headers: Object.fromEntries(Object.entries(headers).map(([name, text]) => [name.toLowerCase(), text]))
    })
  }

  /** Posts a JSON value to a URL from `c.callback`. */
  async usesCallback(url: string, value: unknown): Promise<void> {
    await this.#world.settle()
    const { actor, type } = takeCallback(this.#cluster, url)
    this.#post(actor.bot, { kind: 'tell', actor: actor.name, type, text: JSON.stringify(value) })
    for (const signal of actor.waiting.slice(-1)) signal.callbackOf = actor.suspended?.origin
  }

  /** Connects one more device. Bots with which the person has spoken learn when the first connects and the last leaves. */
  connects(): void {
    this.#connect(1)
  }

  disconnects(): void {
    this.#connect(-1)
  }

  /** Takes the next message, which must be a text, and must equal `expected` if that is given. */
  async got(expected?: string): Promise<string> {
    const text = readContent(await this.#take('text')).toString()
    if (expected !== undefined) deepStrictEqual(text, expected)
    return text
  }

  /** Takes the next message, which must be an object of this type, and must equal `expected` if that is given. */
  async gotObject<T = unknown>(type: string, expected?: T): Promise<T> {
    const value: T = JSON.parse(readContent(await this.#take(type)).toString())
    if (expected !== undefined) deepStrictEqual(value, expected)
    return value
  }

  async gotFile(): Promise<{ name: string; content: Buffer }> {
    const { name, root } = await this.gotObject<{ name: string; root: string }>('signet.file')
    return { name, content: this.#cluster.files.read(root) }
  }

  async gotNothing(): Promise<void> {
    const [message] = await this.#inbox()
    if (message) fail(`${this.name} expects nothing more, but received ${describe(message)}`)
  }

  /** Takes all messages that have arrived, whatever their types. */
  async gotAll(): Promise<{ type: string; body: Buffer; replyTo?: string }[]> {
    const messages = (await this.#inbox()).splice(0)
    return messages.map((each) => ({ type: each.type ?? 'text', body: readContent(each), replyTo: each.reply_to }))
  }

  /** Runs a query as this person. Without an actor, it asks their own conversation. A refusal throws a CallFailed. */
  query(name: string, actor?: ActorName, text = ''): Promise<string> {
    return this.#world.queryAs(this, name, actor ?? this, text)
  }

  #post(bot: string, mail: Mail): void {
    post(this.#cluster, this.#cluster.actor(bot, `user/${this.id}`), { ...mail, about: this.id })
  }

  #send(message: Outgoing): void {
    if (this.#cluster.erased.has(this.id)) fail(`${this.name} was erased and cannot send messages`)
    this.#cluster.deliver(this.bot, this.id, message)
  }

  #connect(change: number): void {
    const cluster = this.#cluster
    const before = cluster.people.get(this.id) ?? 0
    const devices = Math.max(0, before + change)
    cluster.people.set(this.id, devices)
    if (before > 0 === devices > 0) return
    for (const program of cluster.bots.values()) {
      const conversation = cluster.actor(program.name, `user/${this.id}`)
      if (conversation.turns > 0 && program.describe().wants_presence)
        conversation.waiting.push(cluster.task({ presence: { online: devices > 0 } }))
    }
  }

  async #inbox(): Promise<Outgoing[]> {
    await this.#world.settle()
    return this.#cluster.inbox(this.id, this.bot)
  }

  async #take(type: string): Promise<Outgoing> {
    const message = (await this.#inbox()).shift()
    if (message && (message.type ?? 'text') === type) return message
    fail(
      `${this.name} expects a message of type ${type}, but received ${describe(message)}${describeFailures(this.#cluster)}`
    )
  }
}

function describe(message: Outgoing | undefined): string {
  return message ? `the ${message.type ?? 'text'} ${JSON.stringify(textOrBytes(readContent(message)))}` : 'nothing'
}

function describeFailures({ letters, actors }: Cluster): string {
  const failed = letters.map(({ shown }) => `\n${shown.actor} has failed: ${shown.error}\n${shown.trace}`)
  const waiting = [...actors.values()].flatMap(({ name, attempts }) =>
    attempts?.isOutage ? `\n${name} waits for the end of an outage: ${attempts.error}` : []
  )
  const steps = [...actors.values()].flatMap(({ name, failingSteps: [first] }) =>
    first ? `\nin ${name}, ${first.step.error}` : []
  )
  return [...failed, ...waiting, ...steps].join('')
}
