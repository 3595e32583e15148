import { BotError, FinalError } from './errors.js'
import type { Execution } from './execution.js'
import type { Plan } from './group.js'
import type { Member } from './member.js'
import { MEMBERS_MAX, WAITS_MAX } from './protocol.js'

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

/** A wait starts in a task of its own, so the trace of a limit that it exceeds would lack the handler's line. */
function throwAtAwait(error: unknown): never {
  if (error instanceof FinalError) Error.captureStackTrace(error, throwAtAwait)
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

/** The results of a list of waits. */
export type Results<Waits extends readonly Wait<unknown>[]> = {
  -readonly [Index in keyof Waits]: Awaited<Waits[Index]>
}
