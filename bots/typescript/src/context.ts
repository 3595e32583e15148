import { readFileSync } from 'node:fs'
import { lendFile, readObject, sendFile, sendVersion, type ObjectVersion } from './attachments.js'
import { readContent, splitOnce, textOrBytes, writeContent, type Body } from './bytes.js'
import { createCallback } from './callbacks.js'
import { checkMail } from './changes.js'
import { Diagnostics } from './diagnostics.js'
import { BotError, Refused, placeOfCaller } from './errors.js'
import type { Execution } from './execution.js'
import { decodeKey, type Key } from './keys.js'
import { LIMITS, checkLimit } from './limits.js'
import { Member } from './member.js'
import {
  addressMail,
  composeMail,
  composeMessage,
  composeObject,
  composePublish,
  reply,
  sendMessage
} from './messages.js'
import type { MailOptions, MessageOptions } from './messages.js'
import { checkOptions } from './options.js'
import { effect, query, requestAll, requestFirst } from './outside.js'
import type { HttpRequest, HttpResponse, NamedRequest } from './outside.js'
import type { Mail, Message, Sealed, Timer, TimerChange, Version } from './protocol.js'
import { checkSchedule } from './schedule.js'
import { makePolicy, type StepOptions } from './step-function.js'
import { Table } from './table.js'
import { tellMany, type Keys } from './tell-many.js'
import { toUnicode } from './unicode.js'
import { toMilliseconds } from './values.js'
import { Call, Signal, Wait, type Results } from './wait.js'

const DAY = 86_400_000

export interface TellOptions extends MailOptions {
  /** Delays the delivery by this many milliseconds. */
  after?: number
}

export interface CallOptions extends MailOptions {
  /** The deadline, in milliseconds from the start of the wait. The default is 24 hours. */
  within?: number
}

/** One field of a form, from which the person's client builds the object that a handler asks for. */
export interface FormField {
  name: string
  kind: 'text' | 'number' | 'yesno' | 'data' | 'choice' | 'list' | 'object'
  choices?: string[]
}

type Waits = readonly Wait<unknown>[]

/** Everything that a handler reads and does. Durations are in milliseconds. */
export class Context<State = unknown> {
  readonly #execution: Execution

  /** @internal */
  constructor(execution: Execution) {
    this.#execution = execution
  }

  // The cause

  /** The permalink of this bot. */
  get bot(): string {
    return this.#execution.now.bot
  }

  /** The permalink of the person. An actor has none in a timer handler, or after the person was erased. */
  get user(): string | undefined {
    return this.#execution.person
  }

  /** The key of this actor. In a conversation, it is the permalink of the person. */
  get key(): Key {
    const { actor, user } = this.#execution.now
    return actor ? decodeKey(splitOnce(actor, '/')[1]) : user
  }

  get message(): Readonly<Message> | undefined {
    return this.#execution.cause.message
  }

  get timer(): Readonly<Timer> | undefined {
    return this.#execution.cause.timer
  }

  get mail(): Readonly<Mail> | undefined {
    return this.#execution.cause.mail
  }

  get sealed(): Readonly<Sealed> | undefined {
    return this.#execution.cause.sealed
  }

  /** In a dead-letter handler: the error of the last attempt. */
  get failure(): string | undefined {
    return this.#execution.now.given_up
  }

  /** The body of the message or the mail, or the payload of the timer. */
  get body(): Buffer {
    const file = this.header('signet-body-file')
    if (file) return readFileSync(lendFile(this.#execution, file))
    return readContent(this.message ?? this.timer ?? this.mail ?? {})
  }

  /** The body as text. Input that is not UTF-8 is refused. */
  get text(): string {
    const text = textOrBytes(this.body)
    return typeof text === 'string' ? text : this.refuse('What you have sent is no text.')
  }

  /** Parses the body as JSON, and refuses the input if that fails. The shape of the value is not checked. */
  object<T = unknown>(): T
  /** Returns the latest version of an object that the bot has. */
  object(permalink: string): Promise<ObjectVersion>
  object(permalink?: string): unknown {
    if (permalink) return this.#execution.perform(() => readObject(this.#execution, permalink))
    const { text } = this
    try {
      return JSON.parse(text)
    } catch {
      return this.refuse(`What you have sent as ${(this.message ?? this.mail)?.type ?? 'JSON'} cannot be read.`)
    }
  }

  /** An HTTP header that a hook has passed on with the request, the "topic" of a route, or else an empty text. */
  header(name: string): string {
    return Object.entries(this.mail?.headers ?? {}).find(([each]) => each === name.toLowerCase())?.[1] ?? ''
  }

  /** A parameter of the URL with which a hook was called, or else an empty text. */
  parameter(name: string): string {
    return new URLSearchParams(this.header('signet-query')).get(name) ?? ''
  }

  // State and other inputs

  /** Any JSON value. Changes are saved with the turn, and `undefined` deletes it. Read it again after each wait. */
  get state(): State | undefined {
    return (this.#execution.state ?? undefined) as State | undefined
  }

  set state(value: State | undefined) {
    this.#execution.changes.state = { value }
  }

  table<Value = unknown>(name: string): Table<Value> {
    return new Table(this.#execution, name)
  }

  /** When this turn began, in milliseconds since 1970. */
  get now(): number {
    return this.#execution.step.request.now_ms
  }

  /** Like Math.random, but a replay draws the same numbers in every kind of handler. */
  random(): number {
    this.#execution.checkUsable()
    return this.#execution.step.random()
  }

  /** Returns a value that `signet bot config` has set. Without a fallback, a missing setting fails the turn. */
  config(name: string, fallback?: string): string {
    const { botName } = this.#execution
    const value = this.#execution.readSetting(name, fallback)
    if (value === undefined) throw new BotError(`a setting is missing: signet bot config ${botName} ${name}=VALUE`)
    return value
  }

  // Messages

  /** Answers the caller if this actor was called, and the person otherwise. */
  reply(body: Body, options: MessageOptions = {}): void {
    reply(this.#execution, composeMessage(body, options))
  }

  replyObject(type: string, value: unknown, options: Pick<MessageOptions, 'thread' | 'replyTo'> = {}): void {
    reply(this.#execution, composeObject(type, value, options))
  }

  /** `to` is a permalink. It may be `c.user` even if that person was erased; the message is then skipped. */
  send(to: string | undefined, body: Body, options: MessageOptions = {}): void {
    sendMessage(this.#execution, to, composeMessage(body, options))
  }

  /** Stores one message, and adds it to the inbox of each person. */
  sendToMany(people: Iterable<string>, body: Body): void
  sendToMany(people: Iterable<string>, value: unknown, options: { type: string }): void
  sendToMany(people: Iterable<string>, what: unknown, options: { type?: string } = {}): void {
    checkOptions(options, ['type'], 'c.sendToMany')
    const { type = 'text' } = options
    const message = type === 'text' ? writeContent(what as Body) : composeObject(type, what)
    const audience = [...new Set(people)].sort()
    if (audience.length > 0) this.#execution.changes.addMessage({ audience, ...message })
  }

  /** Publishes to MQTT clients, once, through the gateway account whose permalink is in the setting `topics`. */
  publish(topic: string, body: Body, options: { retain?: boolean; expiresIn?: number } = {}): void {
    checkOptions(options, ['retain', 'expiresIn'], 'c.publish')
    const { retain, expiresIn } = options
    const expiry = expiresIn === undefined ? undefined : this.now + Math.max(0, toMilliseconds(expiresIn))
    const message = composePublish(topic, body, retain === true, expiry)
    const to = this.config('topics', '')
    if (!/^[0-9a-f]{64}$/.test(to))
      throw new BotError(
        'c.publish needs the permalink of a gateway account, which signet gateway list shows: ' +
          `signet bot config ${this.#execution.botName} topics=PERMALINK`
      )
    this.#execution.changes.addMessage({ ...message, to })
  }

  /** Sends the version of an object that follows `after`. Several people may receive the same version. */
  sendVersion(to: string | undefined, after: Version, body: Body, options: MessageOptions = {}): Version {
    return sendVersion(this.#execution, to, after, composeMessage(body, options))
  }

  /** Sends a signed statement that the bot has checked the message with this link. */
  verify(link: string, how: string): void {
    sendMessage(this.#execution, this.user, composeObject('Verification', { what: link, how }))
  }

  /**
   * Throws Refused, which refuses the message, mail, answer or signal that has just arrived: this turn is undone, and its
   * sender is told. After an answer or a signal, the handler waits again. After any other wait, the turn counts, and the
   * handler may compensate before it ends.
   */
  refuse(sentence: string): never {
    this.#execution.checkUsable()
    this.#execution.refuse(new Refused(sentence))
  }

  /** Refuses the input unless the condition holds. */
  validate(holds: unknown, sentence: string): void {
    // Each of these mistakes would pass every check.
    if (typeof (holds as Partial<PromiseLike<unknown>> | undefined)?.then === 'function')
      throw new BotError('the condition of c.validate is a promise; await it')
    if (typeof sentence === 'boolean') throw new BotError('c.validate takes the condition first, and then the sentence')
    if (!holds) this.refuse(sentence)
  }

  /** Requests a seal for the message that caused this turn. The handler of "sealed" receives it. */
  seal(link: string): void {
    if (!link || link !== this.#execution.step.request.message?.link)
      throw new BotError('only the message that came can be sealed by its link; for one that is sent, see sealSent()')
    this.#execution.changes.seals.add(0)
  }

  /** Requests a seal for the message that was sent last. */
  sealSent(): void {
    const { sent, seals } = this.#execution.changes
    if (sent.length === 0) throw new BotError('a seal for the message sent last, and none was sent')
    seals.add(sent.length)
  }

  // Files

  /** The name that the author gave the attached file. It is not a path. A message without a file is refused. */
  fileName(): string {
    const metadata = this.message?.file ? this.object<{ name?: unknown; key?: unknown } | null>() : undefined
    if (typeof metadata?.name !== 'string' || 'key' in metadata) this.refuse('Send a file, and not a private one.')
    return metadata.name
  }

  /** Returns a path at which the attached file can be read. Open it at once. */
  file(): Promise<string> {
    this.fileName()
    return this.#execution.perform(() => lendFile(this.#execution, this.message?.file as string))
  }

  replyFile(name: string, content: Body, mediaType = 'application/octet-stream'): Promise<void> {
    return this.#execution.perform(() => sendFile(this.#execution, name, content, mediaType))
  }

  // Timers

  /** Runs the handler of "timer:NAME" once. It replaces any timer of that name. */
  remind(name: string, after: number, payload: Body = ''): void {
    const due_ms = Math.max(1, this.now + toMilliseconds(after))
    this.#setTimer({ name, due_ms, ...writeContent(payload) })
  }

  /** Sets a recurring timer. The interval is at least one second. */
  every(name: string, interval: number, payload: Body = ''): void {
    this.#setTimer({ name, every_ms: Math.max(0, toMilliseconds(interval)), ...writeContent(payload) })
  }

  /** Sets a recurring timer with a cron rule, in a zone such as "Europe/Berlin". Throws a BotError if either is invalid. */
  cron(name: string, rule: string, zone = 'UTC', payload: Body = ''): void {
    this.#setTimer({ name, cron: rule, zone, ...writeContent(payload) })
  }

  #setTimer(timer: TimerChange): void {
    const { handled, changes, now } = this.#execution
    if (!now.query && !handled.includes(`timer:${timer.name}`) && !handled.includes('timer:'))
      throw new BotError(`there is no handler for this timer; declare one with on('timer:${timer.name}', …)`)
    if (timer.due_ms === undefined) checkSchedule(timer, this.now)
    changes.addTimer(timer)
  }

  /** Cancels a timer. */
  cancel(name: string): void
  /** Cancels all work that this actor or conversation has sent to that actor. */
  cancel(kind: string, key: Key): void
  cancel(...[name, ...key]: [string] | [string, Key]): void {
    const { changes } = this.#execution
    if (key.length === 0) changes.addTimer({ name })
    else changes.addMail({ kind: 'cancel', ...addressMail(this.#execution, name, key[0]) })
  }

  // Actors and waits

  /** Sends mail to an actor of this bot, or of another one if `kind` is "BOT/KIND". */
  tell(kind: string, key: Key, body: Body, options?: TellOptions): void
  tell(kind: string, key: Key, value: unknown, options: TellOptions & { type: string }): void
  tell(kind: string, key: Key, what: unknown, options: TellOptions = {}): void {
    checkOptions(options, ['type', 'personal', 'about', 'after'], 'c.tell')
    const delay = toMilliseconds(options.after ?? 0)
    const { bot, actor } = addressMail(this.#execution, kind, key)
    const due_ms = delay > 0 ? this.now + delay : undefined
    const tell: Mail = { kind: 'tell', bot, actor, due_ms, ...composeMail(this.#execution, what, options) }
    this.#execution.changes.addMail(tell)
  }

  /** Awaiting the call sends it. The result is the actor's reply: a text, or the value of `replyObject`. */
  call<Reply = string>(kind: string, key: Key, body: Body, options?: CallOptions): Call<Reply>
  call<Reply = string>(kind: string, key: Key, value: unknown, options: CallOptions & { type: string }): Call<Reply>
  call(kind: string, key: Key, what: unknown, options: CallOptions = {}): Call<unknown> {
    checkOptions(options, ['type', 'personal', 'about', 'within'], 'c.call')
    const within = Math.max(1, toMilliseconds(options.within ?? DAY))
    const { bot, actor } = addressMail(this.#execution, kind, key)
    const call: Mail = { kind: 'call', bot, actor, ...composeMail(this.#execution, what, options) }
    checkMail(call)
    return new Call(this.#execution, new Member(within, { mail: call }))
  }

  /** Tells each actor in a list, or one for each key of a table, over as many turns as that takes. Await it. */
  tellMany(kind: string, keys: Keys, body: Body, options?: MailOptions): Promise<void>
  tellMany(kind: string, keys: Keys, value: unknown, options: MailOptions & { type: string }): Promise<void>
  tellMany(kind: string, keys: Keys, what: unknown, options: MailOptions = {}): Promise<void> {
    checkOptions(options, ['type', 'personal', 'about'], 'c.tellMany')
    return tellMany(this.#execution, kind, keys, composeMail(this.#execution, what, options))
  }

  /**
   * A step: awaiting it runs `work` outside of the turn, and gives its recorded result, which is a JSON value, a Uint8Array
   * or nothing. If `work` throws a CallFailed, so does the await. Other errors and timeouts are retried with the same
   * idempotency key. It runs in another process, on a replayed copy of the handler, so only its result reaches the handler.
   */
  run<T>(
    name: string,
    work: (key: string, signal: AbortSignal) => T | PromiseLike<T>,
    options: StepOptions = {}
  ): Call<T> {
    if (typeof name !== 'string' || !name || typeof work !== 'function')
      throw new BotError("c.run takes a name and a function, as in c.run('charge', (key) => charge(order, key))")
    const step = { name, work, policy: makePolicy(options), place: placeOfCaller(this.run), key: '' }
    return new Call(this.#execution, new Member(Infinity, { step }))
  }

  /** Awaiting it gives the text or JSON value of the next tell or call of this type, which may already be in the mailbox. */
  signal<T = unknown>(type: string): Signal<T> {
    if (!this.#execution.now.actor) throw new BotError('only an actor receives signals; in a conversation, use c.ask')
    if (typeof type !== 'string' || !type)
      throw new BotError("c.signal takes the type of a mail, as in c.signal('Decide')")
    checkLimit(LIMITS.typeBytes, Buffer.byteLength(type))
    return new Signal(this.#execution, new Member(Infinity, { signal: type }))
  }

  /** A secret URL that works once, while this invocation runs. `c.signal(type)` gives the JSON value that is posted to it. */
  callback(type: string, expiresIn = 7 * DAY): string {
    const token = createCallback(this.#execution, type, toMilliseconds(expiresIn))
    return `${this.config('callback_url').replace(/\/+$/, '')}/${token}`
  }

  /** In the function of a step: sends a text to the user's open connections. It is not stored, and can be lost. */
  progress(text: string): void {
    // A shared connection can call back in the asynchronous context of another user's step.
    const diagnostics = Diagnostics.current
    const running = this.#execution.runningSteps
    const isOwnContext = diagnostics?.handler === this.#execution
    if (isOwnContext && running.size === 0 && !this.#execution.isInStep)
      throw new BotError('c.progress works only in the function of a step; use c.run, or send a message')
    const own = isOwnContext ? diagnostics : [...running].at(-1)
    for (const part of toUnicode(String(text ?? '')).match(/.{1,1024}/gsu) ?? []) own?.sendProgress?.(part)
  }

  /** In the function of a step: the W3C headers that continue this trace in another service, if anybody follows it. */
  traceHeaders(): Record<string, string> {
    if (this.#execution.runningSteps.size === 0)
      throw new BotError('c.traceHeaders works only in the function of a step; c.http passes on the trace by itself')
    return { ...this.#execution.now.trace }
  }

  /** A durable sleep. The actor handles nothing else meanwhile. */
  sleep(duration: number): Wait<void> {
    return new Wait(this.#execution, { mode: 'one', members: [new Member(Math.max(0, toMilliseconds(duration)))] })
  }

  /** Sends a question to the person at once. Awaiting it gives their next text, or their next object of this type. */
  ask(question: string): Wait<string>
  ask<T = unknown>(question: string, form: { type: string; fields?: FormField[] }): Wait<T>
  ask(question: string, form: { type?: string; fields?: FormField[] } = {}): Wait<unknown> {
    checkOptions(form, ['type', 'fields'], 'c.ask')
    const { type = 'text', fields = [] } = form
    if (this.#execution.now.actor) throw new BotError('an actor cannot wait for a person; ask in the conversation')
    if (type === 'text') this.reply(question)
    else this.replyObject('Ask', { type, question, fields })
    const readAnswer = () => (type === 'text' ? this.text : this.object())
    return new Wait(this.#execution, { mode: 'ask', members: [], type }, readAnswer)
  }

  /** Runs up to 10,000 waits in parallel until all have ended. Gives their results, or throws the first failure. */
  all<const W extends Waits>(waits: W): Wait<Results<W>>
  all<W extends Waits>(...waits: W): Wait<Results<W>>
  all(...waits: unknown[]): Wait<unknown> {
    return Wait.group(this.#execution, 'all', waits.flat())
  }

  /** Runs up to 100 waits in parallel until one has ended, and cancels the others. */
  first<const W extends Waits>(waits: W): Wait<[index: number, result: Awaited<W[number]>]>
  first<W extends Waits>(...waits: W): Wait<[index: number, result: Awaited<W[number]>]>
  first(...waits: unknown[]): Wait<unknown> {
    return Wait.group(this.#execution, 'first', waits.flat())
  }

  /** Gives the result of the wait, or cancels its unfinished calls and throws a CallFailed with `late` set. */
  timeout<T>(wait: Wait<T>, duration: number): Wait<T> {
    return Wait.limit(wait, Math.max(0, toMilliseconds(duration)))
  }

  /** Runs a query of an actor of this bot, without waiting behind its other work. A refusal throws a CallFailed. */
  query(kind: string, key: Key, name: string, text = ''): Promise<string> {
    return this.#execution.perform(() => query(this.#execution, kind, key, name, text))
  }

  // External systems

  /**
   * Runs `work` once and records its result, which is a JSON value, a Uint8Array or nothing. After a crash, `work` runs
   * again with the same idempotency key. If it throws, the turn fails and is retried; the handler cannot catch that.
   */
  effect<T>(name: string, work: (key: string) => T | PromiseLike<T>): Promise<T> {
    const place = placeOfCaller(this.effect)
    return this.#execution.perform(() => effect(this.#execution, { name, work, place }))
  }

  /** An effect that the node performs: an HTTPS request to a host that the operator has granted. */
  async http(name: string, request: HttpRequest): Promise<HttpResponse> {
    const [response] = await this.httpAll([[name, request]])
    return response as HttpResponse
  }

  /** Sends the requests concurrently, and gives all responses. */
  httpAll(requests: readonly NamedRequest[]): Promise<HttpResponse[]> {
    return this.#execution.perform(() => requestAll(this.#execution, requests))
  }

  /** Sends the requests concurrently, and gives the first response. */
  httpFirst(requests: readonly NamedRequest[]): Promise<[index: number, response: HttpResponse]> {
    return this.#execution.perform(() => requestFirst(this.#execution, requests))
  }
}

type QueryInput = 'bot' | 'user' | 'key' | 'body' | 'text' | 'object' | 'state' | 'now' | 'config'
type QueryOutput = 'reply' | 'replyObject' | 'refuse' | 'validate'

/** What a query handler may use. */
export interface QueryContext<State = unknown> extends Readonly<Pick<Context<State>, QueryInput | QueryOutput>> {
  table<Value = unknown>(name: string): Omit<Table<Value>, 'put' | 'erase'>
}
