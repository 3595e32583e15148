import { deepStrictEqual, fail } from 'node:assert'
import { readContent, textOrBytes, writeContent, type Body } from '../bytes.js'
import { composeMessage, composeObject } from '../messages.js'
import type { Outgoing } from '../protocol.js'
import type { ActorName, World } from './world.js'

type Received = Outgoing & { type: string }

/** A simulated user, in conversation with one bot. */
export class Person {
  /** The permalink, which handlers see as `c.user`. */
  readonly id: string
  readonly #world: World

  /** @internal */
  constructor(
    world: World,
    readonly name: string,
    readonly bot: string
  ) {
    this.#world = world
    this.id = this.#command('user', {})
  }

  /** The bot handles the message when the test next waits for something. */
  sends(body: Body, type = 'text'): void {
    this.#command('send', { type, ...composeMessage(body, { type }) })
  }

  sendsObject(type: string, value: unknown): void {
    this.#command('send', composeObject(type, value))
  }

  sendsFile(name: string, content: Body): void {
    this.#command('send_file', { name, ...writeContent(content) })
  }

  /** Sends a request to "KIND/KEY", as a gateway does. `got` and `gotObject` give the response. */
  requests(actor: string, body: Body, type = 'text', headers: Record<string, string> = {}): void {
    this.#command('request', { actor, type, headers, ...writeContent(body) })
  }

  /** Posts a JSON value to a URL from `c.callback`. */
  async usesCallback(url: string, value: unknown): Promise<void> {
    await this.#run('use_callback', { url, text: JSON.stringify(value) })
  }

  /** Connects one more device. Bots with which the person has spoken learn when the first connects and the last leaves. */
  connects(): void {
    this.#command('connect', { devices: 1 })
  }

  disconnects(): void {
    this.#command('connect', { devices: -1 })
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
    const message = await this.#take('signet.file')
    const { name } = JSON.parse(readContent(message).toString())
    return { name, content: readContent(this.#command('read_file', { file: message.file })) }
  }

  async gotNothing(): Promise<void> {
    const [message] = await this.#run<Received[]>('take', { count: 1, peek: true })
    if (message) fail(`${this.name} expects nothing more, but received ${describe(message)}`)
  }

  /** Takes all messages that have arrived, whatever their types. */
  async gotAll(): Promise<{ type: string; body: Buffer; replyTo?: string }[]> {
    const messages = await this.#run<Received[]>('take', {})
    return messages.map((each) => ({ type: each.type, body: readContent(each), replyTo: each.reply_to }))
  }

  /** Runs a query as this person. Without an actor, it asks their own conversation. A refusal throws a CallFailed. */
  query(name: string, actor?: ActorName, text = ''): Promise<string> {
    return this.#world.queryAs(this, name, actor ?? this, text)
  }

  async #take(type: string): Promise<Received> {
    const [message] = await this.#run<Received[]>('take', { count: 1 })
    if (message?.type === type) return message
    const trouble = await this.#run<string>('trouble', {})
    fail(`${this.name} expects a message of type ${type}, but received ${describe(message)}${trouble}`)
  }

  #command<Value>(name: string, fields: object): Value {
    return this.#world.command(name, { person: this.name, bot: this.bot, ...fields })
  }

  #run<Value>(name: string, fields: object): Promise<Value> {
    return this.#world.run(name, { person: this.name, bot: this.bot, ...fields })
  }
}

function describe(message: Received | undefined): string {
  return message ? `the ${message.type} ${JSON.stringify(textOrBytes(readContent(message)))}` : 'nothing'
}
