// One run of a handler: from its first line, through the recorded turns, to the end of the current turn.
//
// A turn never ends by an exception that the handler could catch. The outcome is recorded here, and the promise that the
// handler awaits stays pending. Nothing else refers to that promise, so the garbage collector removes the handler.
import { AsyncLocalStorage } from 'node:async_hooks'
import { setImmediate as nextTask } from 'node:timers/promises'
import { EarlierStates } from './earlier-states.js'
import { BotError, CallFailed } from './errors.js'
import { Group, type Plan } from './group.js'
import { findDifference, fingerprintOf, isContinuation, type PastTurn } from './journal.js'
import type { Demand, Range, RowsWanted, Suspension, TurnRequest } from './protocol.js'
import { readRows } from './row-socket.js'
import { Changes, Step } from './step.js'

export type Outcome =
  | { kind: 'ended' }
  | { kind: 'suspended'; journal: Suspension }
  | { kind: 'refused'; sentence: string; cancelled?: boolean }
  | { kind: 'demands'; demand: Demand }
  | { kind: 'failed'; error: unknown; outage?: string }

/** Leaves the calling code once the outcome is recorded. Catching it changes nothing. */
class TurnEnded extends Error {}

const runningEffect = new AsyncLocalStorage<Execution>()

export class Execution {
  step: Step
  /** The turn whose message, timer or mail the handler is working on. The answer of a person replaces it. */
  cause: TurnRequest
  /** The step in which the call that started this invocation was answered. */
  answeredIn?: Step
  hasReadSettings = false
  readonly unawaited = new Set<object>()
  readonly earlierStates = new EarlierStates()

  readonly #past: PastTurn[]
  #position = 0
  /** The state that the previous step has left, as JSON. */
  #knownState?: string
  #outcome?: Outcome
  #onOutcome = (): void => {}
  #isClosed = false
  #isWaiting = false
  #queue?: Promise<void>
  readonly #effects: Promise<unknown>[] = []

  constructor(
    readonly botName: string,
    readonly now: TurnRequest,
    past: PastTurn[],
    /** The events for which the kind has handlers. */
    readonly handled: readonly string[]
  ) {
    const requests = [...past.map((turn) => turn.request), now]
    const isGivenUp = now.given_up !== undefined
    this.#past = isGivenUp ? [] : past
    this.cause = (isGivenUp ? requests.filter((each) => each.message).at(-1) : undefined) ?? requests[0] ?? now
    this.step = new Step(this.replayed?.request ?? now)
  }

  /** The recorded turn that is being replayed. There is none in the current turn. */
  get replayed(): PastTurn | undefined {
    return this.#past[this.#position]
  }

  /** The person for whom the handler works. */
  get person(): string | undefined {
    const isConversation = !this.now.actor && !this.now.query
    return isConversation ? this.now.user : this.cause.mail?.about || undefined
  }

  /** The changes of this step, for an operation that adds to them. */
  get changes(): Changes {
    this.checkUsable()
    return this.step.changes
  }

  checkUsable(): void {
    if (runningEffect.getStore() === this)
      throw new BotError('an effect cannot use the context, because a replay skips the effect; return a result instead')
    if (this.#isClosed) throw new BotError('the turn has ended; await everything that uses the context')
  }

  async run(handler: () => unknown): Promise<Outcome> {
    await new Promise<void>((resolve) => {
      this.#onOutcome = resolve
      void this.#drive(handler)
    })
    await Promise.allSettled(this.#effects)
    return this.#outcome as Outcome
  }

  /** Rejects further changes, which would be lost because the result has been built. */
  close(): void {
    this.#isClosed = this.#outcome?.kind === 'ended' || this.#outcome?.kind === 'suspended'
  }

  undo(): void {
    this.step.changes = new Changes()
    if (this.answeredIn === this.step) this.answeredIn = undefined
  }

  end(outcome: Outcome): never {
    this.#record(outcome)
    throw new TurnEnded()
  }

  fail(message: string): never {
    this.end({ kind: 'failed', error: new BotError(message) })
  }

  demand(demand: Demand): never {
    this.end({ kind: 'demands', demand })
  }

  /** A recorded turn has all the rows that it may read. */
  readRows(wanted: RowsWanted): Range {
    if (this.replayed && this.#hasLackedRows())
      this.fail('it reads rows that it did not read then; rows that it read were erased')
    return (this.replayed ? undefined : readRows(this.now, wanted)) ?? this.demand({ read: wanted })
  }

  /** Starts an operation at once, and delivers its result in order. */
  perform<T>(operation: () => T | Promise<T>): Promise<T> {
    this.checkUsable()
    if (this.#outcome) return new Promise(() => {})
    const started = (async () => operation())()
    started.catch(() => {})
    return this.#inOrder(() => started)
  }

  /** The turn does not end before `work` does, so that its result is recorded. If it throws, the turn fails. */
  runEffect<T>(name: string, work: () => T | PromiseLike<T>, record: (result: T) => void): Promise<void> {
    const effect = runningEffect
      .run(this, async () => work())
      .then(
        (result) => {
          try {
            record(result)
          } catch (error) {
            this.#failEffect(error)
          }
        },
        (error: unknown) => this.#failEffect(error, name)
      )
    this.#effects.push(effect)
    return effect
  }

  wait(plan: Plan): Promise<unknown> {
    this.checkUsable()
    if (this.#isWaiting) {
      const error = new BotError('two waits are awaited at the same time; use c.all or c.first, not those of Promise')
      this.#record({ kind: 'failed', error })
    }
    this.#isWaiting = true
    return this.#inOrder(() => this.#follow(plan))
  }

  async #drive(handler: () => unknown): Promise<void> {
    try {
      await handler()
      // A function that was called without await ends too, and its rejection ends the process before there is a result.
      let drained
      do {
        await (drained = this.#queue)
        await nextTask()
      } while (drained !== this.#queue)
      this.#record({ kind: 'ended' })
    } catch (error) {
      if (error instanceof CallFailed)
        this.#record({ kind: 'refused', sentence: error.message, cancelled: error.cancelled })
      else this.#record({ kind: 'failed', error })
    }
  }

  #record(outcome: Outcome): void {
    this.#outcome ??= outcome
    this.#onOutcome()
  }

  /** This failure replaces any outcome that was recorded while the effect was running. */
  #failEffect(error: unknown, outage?: string): never {
    this.#outcome = undefined
    this.end({ kind: 'failed', error, outage })
  }

  /**
   * Results reach the handler one at a time, in the order in which it asked for them. Concurrent branches of a handler
   * therefore interleave in the same way in a replay, where the results of effects are available immediately.
   */
  #inOrder<T>(action: () => T | Promise<T>): Promise<T> {
    return new Promise((resolve, reject) => {
      const deliver = async (): Promise<void> => {
        await nextTask()
        if (this.#outcome) return
        try {
          const value = await action()
          if (!this.#outcome) resolve(value)
        } catch (error) {
          if (!this.#outcome) reject(error)
        }
      }
      this.#queue = this.#queue?.then(deliver) ?? deliver()
    })
  }

  /** Starts a wait, and gives it the events that the journal and the current turn hold. Suspends if they do not end it. */
  #follow(plan: Plan): unknown {
    this.#isWaiting = false
    if (plan.mode === 'all' && plan.members.length === 0) return []
    const group = new Group(plan, this.step.request)
    this.step.changes.mail.push(...group.calls)
    const fingerprint = fingerprintOf(this.step, group.shape, this.hasReadSettings)
    if (!this.replayed) {
      const keeps_state = this.step.stateBefore !== this.#knownState
      this.end({ kind: 'suspended', journal: { ...group.suspension(), fingerprint, keeps_state } })
    }
    this.#checkReplay(this.replayed, group.awaits, fingerprint)
    do {
      this.#advance()
      group.receive(this.step.request)
    } while (this.replayed && isContinuation(this.replayed))
    // Durations may have changed since, so the journal decides at which deadline a recorded wait has ended.
    while (this.replayed && this.step.request.timer && !group.hasEnded) group.expire()
    if (!group.hasEnded)
      this.end({ kind: 'suspended', journal: { ...group.suspension(), fingerprint: '', continues: true } })
    this.step.cancels = group.close()
    if (this.step.request.message) this.cause = this.step.request
    return group.result()
  }

  #checkReplay(recorded: PastTurn, awaits: string, fingerprint: string): void {
    if (awaits !== recorded.awaits) this.fail(`it asks for ${awaits}`)
    const difference = findDifference(recorded.fingerprint, fingerprint)
    if (!difference) return
    if (this.#hasLackedRows()) this.fail(`${difference}; rows that it read were erased`)
    this.fail(difference + (this.hasReadSettings ? '; if a setting has changed, set it back and retry' : ''))
  }

  #hasLackedRows(): boolean {
    return this.#past.slice(0, this.#position + 1).some((turn) => turn.lacks_rows)
  }

  #advance(): void {
    const { state } = this.step.changes
    if (state) this.earlierStates.add(state.value)
    this.#knownState = state ? JSON.stringify(state.value ?? null) : this.step.stateBefore
    this.#position++
    const next = this.replayed
    this.step = new Step(next?.request ?? this.now, next && !next.has_state ? this.#knownState : undefined)
    if (!next) this.earlierStates.freeze()
  }
}
