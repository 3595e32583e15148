import type { Body } from './bytes.js'
import { BotError, CallFailed, FinalError } from './errors.js'
import type { Execution } from './execution.js'
import type { Plan } from './group.js'
import type { Member } from './member.js'
import { answerSignal, composeMessage, composeObject } from './messages.js'
import { MEMBERS_MAX, WAITS_MAX, type Mail, type Outgoing } from './protocol.js'

/** Something that a handler can wait for. It starts nothing until it is awaited, alone or in a group, exactly once. */
export class Wait<T> implements PromiseLike<T> {
  readonly #execution: Execution
  readonly #plan: Plan
  readonly #convert: (result: unknown) => T
  #isClaimed = false

  /** @internal */
  constructor(execution: Execution, plan: Plan, convert = (result: unknown) => result as T) {
    execution.checkUsable()
    this.#execution = execution
    this.#plan = plan
    this.#convert = convert
    if (plan.mode !== 'ask' || plan.timeout !== undefined) execution.unawaited.add(this)
  }

  then<Fulfilled = T, Rejected = never>(
    onFulfilled?: ((value: T) => Fulfilled | PromiseLike<Fulfilled>) | null,
    onRejected?: ((reason: unknown) => Rejected | PromiseLike<Rejected>) | null
  ): Promise<Fulfilled | Rejected> {
    return this.#execution.wait(Wait.#claim(this)).then(this.#convert, throwAtAwait).then(onFulfilled, onRejected)
  }

  catch<Rejected>(onRejected: (reason: unknown) => Rejected | PromiseLike<Rejected>): Promise<T | Rejected> {
    return this.then(undefined, onRejected)
  }

  /** @internal */
  static group<T>(execution: Execution, mode: 'all' | 'first', waits: unknown[]): Wait<T> {
    const limit = mode === 'all' ? MEMBERS_MAX : WAITS_MAX
    if (waits.length > limit)
      throw new FinalError(`a group has ${waits.length} waits, and ${limit} are allowed; split it`)
    if (mode === 'first' && waits.length === 0) throw new BotError('c.first needs at least one wait')
    const members = waits.flatMap((wait) => {
      const plan = Wait.#claim(wait)
      if (plan.mode !== 'one' || plan.timeout !== undefined)
        throw new BotError('the members of a group are calls, steps, signals and sleeps; groups cannot be nested')
      return plan.members
    })
    return new Wait(execution, { mode, members })
  }

  /** @internal */
  static limit<T>(wait: Wait<T>, duration: number): Wait<T> {
    const plan = Wait.#claim(wait)
    return new Wait(wait.#execution, { ...plan, timeout: Math.min(duration, plan.timeout ?? Infinity) }, wait.#convert)
  }

  static #claim(wait: unknown): Plan {
    if (!(wait instanceof Wait))
      throw new BotError('this is not a wait; pass the value of c.call or c.sleep without await')
    if (wait.#isClaimed) throw new BotError('a wait is awaited at most once')
    wait.#isClaimed = true
    wait.#execution.unawaited.delete(wait)
    return wait.#plan
  }
}

/** A wait starts in a task of its own, so the trace of its error would lack the handler's line. */
function throwAtAwait(error: unknown): never {
  if (error instanceof FinalError || error instanceof CallFailed) Error.captureStackTrace(error, throwAtAwait)
  throw error
}

/** The wait for a call, a step or a signal. Once its group has ended in any way, it tells what became of it. */
export class Call<T> extends Wait<T> {
  readonly #member: Member

  /** @internal */
  constructor(execution: Execution, member: Member) {
    super(execution, { mode: 'one', members: [member] })
    this.#member = member
  }

  /** Whether the call was answered. */
  succeeded(): boolean {
    return this.#member.outcome?.answer !== undefined
  }

  /** Returns the answer, or throws the CallFailed of this call. */
  result(): T {
    return this.#member.result() as T
  }
}

/** The wait for a signal. Once that has arrived, it tells who has sent it, and can answer them. */
export class Signal<T> extends Call<T> {
  readonly #execution: Execution
  readonly #member: Member
  #isAnswered = false

  /** @internal */
  constructor(execution: Execution, member: Member) {
    super(execution, member)
    this.#execution = execution
    this.#member = member
  }

  /** The person or client on whose behalf it was sent. */
  get user(): string | undefined {
    return this.#received.about || undefined
  }

  /** The actor that has sent it, as KIND/KEY or BOT/KIND/KEY. A conversation or a client is user/PERMALINK. */
  get sender(): string | undefined {
    const { from } = this.#received
    return from?.bot ? `${from.bot}/${from.actor}` : from?.actor
  }

  /** Answers a call or a request, which is possible until the next wait. After a tell, it writes to the person. */
  reply(body: Body): void {
    this.#answer(composeMessage(body, {}))
  }

  replyObject(type: string, value: unknown): void {
    this.#answer(composeObject(type, value))
  }

  get #received(): Mail {
    if (!this.#member.received) throw new BotError('a signal has no sender before it has arrived')
    return this.#member.received
  }

  #answer(message: Outgoing): void {
    const signal = this.#received
    if (signal.from?.call && (this.#isAnswered || signal !== this.#execution.step.request.mail))
      throw new BotError(
        'this signal has had its answer, which is empty unless the handler replies before its next wait; ' +
          'to write to the person later, use c.send(signal.user, …)'
      )
    this.#isAnswered = true
    if (!answerSignal(this.#execution, signal, 'answer', message) && signal.personal !== false)
      throw new BotError('no person is behind this signal')
  }
}

/** The results of a list of waits. */
export type Results<Waits extends readonly Wait<unknown>[]> = {
  -readonly [Index in keyof Waits]: Awaited<Waits[Index]>
}
