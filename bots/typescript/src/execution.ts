// One run of a handler: from its first line, through the recorded turns, to the end of the current turn.
//
// A handler cannot catch its way out of a suspension. The outcome is recorded here, and the promise that the
// handler awaits stays pending. Unless the node has asked to cache the handler, the garbage collector then removes it.
import { AsyncLocalStorage } from 'node:async_hooks'
import { setImmediate as nextTask } from 'node:timers/promises'
import type { Changes } from './changes.js'
import { Checkpoints } from './checkpoints.js'
import { Diagnostics } from './diagnostics.js'
import { EarlierStates } from './earlier-states.js'
import { EffectScope } from './effect-scope.js'
import { BotError, CallFailed, FinalError, Refused, describeError } from './errors.js'
import { findDifference, fingerprintOf } from './fingerprint.js'
import { Group, type Plan } from './group.js'
import { MOVED_RECORD, findRepeatable, isContinuation, type PastTurn } from './journal.js'
import { LIMITS, checkLimit } from './limits.js'
import { CONTRACT_OF_OUTCOMES } from './protocol.js'
import type { Demand, Range, Recorded, RowsWanted, Suspension, TurnRequest } from './protocol.js'
import { findSetting, RecordedSettings } from './recorded-settings.js'
import { readRows } from './row-socket.js'
import type { StateFormat } from './state-format.js'
import { CONTEXT_IN_STEP, type StepFunction } from './step-function.js'
import { Step } from './step.js'
import type { TurnValues } from './turn-values.js'

export type Outcome =
  | { kind: 'ended'; returned: unknown }
  | { kind: 'suspended'; journal: Suspension }
  | { kind: 'refused'; reason: Refused | CallFailed }
  /** `origin` has the line at which a read fails if it exceeds the node's limit. */
  | { kind: 'demands'; demand: Demand; origin?: FinalError }
  | ({ kind: 'failed' } & Failure)

export interface Failure {
  error: unknown
  /** The name of the effect that has thrown. */
  outage?: string
  /** Another attempt would repeat an effect and then fail in the same way. */
  isFinal?: boolean
}

export interface Effect<T> {
  name: string
  work: (key: string) => T | PromiseLike<T>
  place: () => string
}

/** Leaves the calling code once the outcome is recorded. Catching it changes nothing. */
class TurnEnded extends Error {}

const CONTEXT_IN_EFFECT =
  'an effect cannot use the context except to read inputs, because a replay skips it; return a result instead'

const runningEffect = new AsyncLocalStorage<{ execution: Execution; scope: EffectScope }>()

export class Execution {
  step: Step
  /** The turn whose message, timer or mail the handler is working on. The answer of a person replaces it. */
  cause: TurnRequest
  /** The step in which the call that started this invocation was answered. */
  answeredIn?: Step
  /** A function that is not `async` may still return a promise. That shows when it first awaits the context. */
  canWait = false
  /** It has used the system's clock or randomness before that showed. */
  mustRestart = false
  isStarting = false
  turnsSeen = 1
  /** What the last wait has thrown. */
  lastFailure?: CallFailed
  /** In an earlier turn, since the person's last message. */
  hasRepliedToPerson = false
  readonly unawaited = new Set<object>()
  readonly runningSteps = new Set<Diagnostics | undefined>()
  /** Only while the node checks a journal: the number of steps of each name. */
  readonly stepCounts = new Map<string, number>()
  readonly earlierStates = new EarlierStates()
  readonly settings = new RecordedSettings()

  #past: PastTurn[]
  #checkpoints: Checkpoints
  #suspended?: { plan: Plan; resume: () => void }
  #position = 0
  #repeatable?: { from: number; before: number }
  /** The state that the previous step has left, as JSON. */
  #knownState?: string
  #outcome?: Outcome
  #onOutcome = (): void => {}
  #isClosed = false
  #isWaiting = false
  /** The invocation has been pinned to its release by a wait. */
  #hasBlocked = false
  #hasUsedSystemValues = false
  #queue?: Promise<void>
  /** A wait has failed or the handler has refused, so later work may be a compensation. */
  #hasFailed = false
  readonly #effects: Promise<unknown>[] = []

  constructor(
    readonly botName: string,
    public now: TurnRequest,
    past: PastTurn[],
    /** The events for which the kind has handlers. */
    readonly handled: readonly string[],
    readonly openTo: readonly string[],
    readonly stateFormat: StateFormat
  ) {
    const requests = [...past.map((turn) => turn.request), now]
    const isGivenUp = now.given_up !== undefined
    this.#checkpoints = new Checkpoints(now)
    this.settings.load(requests)
    this.#past = isGivenUp ? [] : past
    this.cause = (isGivenUp ? requests.filter((each) => each.message).at(-1) : undefined) ?? requests[0] ?? now
    this.step = new Step(this.replayed?.request ?? now, stateFormat)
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

  get hasOutcomes(): boolean {
    return (this.now.contract ?? 1) >= CONTRACT_OF_OUTCOMES
  }

  /** Whether this turn has brought the input of the handler, or the answer to its question. */
  get hasNewInput(): boolean {
    return this.turnsSeen === 1 || this.step.request.message !== undefined
  }

  /** The changes of this step, for an operation that adds to them. */
  get changes(): Changes {
    this.checkUsable()
    return this.step.changes
  }

  get state(): unknown {
    return (this.#effectScope ?? this.step).state
  }

  get isInEffect(): boolean {
    return this.#effectScope !== undefined
  }

  get isInStep(): boolean {
    return this.#effectScope?.isOfStep ?? false
  }

  get isInHandlerCode(): boolean {
    return !this.#outcome && !this.now.query && this.now.given_up === undefined && !this.#effectScope
  }

  /** Whether another run executes the same code as part of a turn. */
  get isRepeating(): boolean {
    return this.replayed !== undefined || this.#outcome?.kind === 'demands'
  }

  get #effectScope(): EffectScope | undefined {
    const running = runningEffect.getStore()
    return running?.execution === this ? running.scope : undefined
  }

  readSetting(name: string, fallback?: string): string | undefined {
    return this.#effectScope ? (findSetting(this.now, name) ?? fallback) : this.settings.read(this.now, name, fallback)
  }

  takeValues(): TurnValues | undefined {
    this.#hasUsedSystemValues = !this.canWait
    return this.canWait ? this.step.values : undefined
  }

  checkUsable(): void {
    const scope = this.#effectScope
    if (scope?.isOfStep) {
      scope.hasUsedContext = true
      throw new BotError(CONTEXT_IN_STEP)
    }
    if (this.#isClosed) throw new BotError('the turn has ended; await everything that uses the context')
    if (scope) this.#failEffect({ error: new BotError(CONTEXT_IN_EFFECT), isFinal: true })
  }

  run(handler: () => unknown): Promise<Outcome> {
    return this.#untilOutcome(() => {
      this.isStarting = true
      void this.#drive(handler)
      this.isStarting = false
    })
  }

  /** Continues a suspended handler with the turns that it has not seen. */
  async resume(now: TurnRequest, past: PastTurn[]): Promise<Outcome> {
    this.now = now
    if (now.step !== undefined && past.length === 0) return this.#outcome as Outcome
    this.#past = past
    this.settings.load([...past.map((turn) => turn.request), now])
    this.#position = -1
    this.#repeatable = undefined
    this.#checkpoints = new Checkpoints(now)
    this.#outcome = undefined
    this.#isClosed = false
    const suspended = this.#suspended
    this.#suspended = undefined
    return this.#untilOutcome(() => suspended?.resume())
  }

  /** Returns a member of the wait at which the handler is suspended. */
  findStep(index: number): StepFunction | undefined {
    return this.#suspended?.plan.members[index]?.step
  }

  /** Runs the function of a step, and throws if that has used the context. */
  async isolate(work: () => unknown): Promise<PromiseSettledResult<unknown>> {
    const scope = new EffectScope(this.step, true)
    this.runningSteps.add(Diagnostics.current)
    const [ended] = await Promise.allSettled([
      runningEffect.run({ execution: this, scope }, async () => scope.start(work))
    ])
    this.runningSteps.delete(Diagnostics.current)
    if (scope.hasUsedContext || scope.hasChangedState) throw new BotError(CONTEXT_IN_STEP)
    return ended
  }

  /** Rejects further changes, which would be lost because the result has been built. */
  close(): void {
    this.#isClosed = this.#outcome?.kind === 'ended' || this.#outcome?.kind === 'suspended'
  }

  undo(): void {
    this.step.undo()
    if (this.answeredIn === this.step) this.answeredIn = undefined
  }

  end(outcome: Outcome): never {
    this.#record(outcome)
    throw new TurnEnded()
  }

  /** A turn that is undone has nothing to compensate, so its refusal counts whatever the handler does next. */
  refuse(reason: Refused): never {
    this.step.refusal = reason
    this.#hasFailed = true
    if (!this.replayed && (this.hasNewInput || this.step.signal)) this.#record({ kind: 'refused', reason })
    throw reason
  }

  fail(message: string): never {
    this.end({ kind: 'failed', error: new BotError(message) })
  }

  /** Unlike `fail`, it lets the calling code run on. Whatever that code does is discarded. */
  failOnce(error: FinalError): void {
    this.#record({ kind: 'failed', error })
  }

  demand(demand: Demand): never {
    this.end({ kind: 'demands', demand })
  }

  /** A recorded turn has all the rows that it may read. */
  readRows(wanted: RowsWanted): Range {
    checkLimit(LIMITS.reads, (this.step.request.ranges?.length ?? 0) + 1)
    if (this.replayed && this.#hasLackedRows())
      this.fail('it reads rows that it did not read then; rows that it read were erased')
    const range = this.replayed ? undefined : readRows(this.now, wanted)
    return range ?? this.end({ kind: 'demands', demand: { read: wanted }, origin: new FinalError('') })
  }

  /** Starts an operation at once, and delivers its result in order. */
  perform<T>(operation: () => T | Promise<T>): Promise<T> {
    this.#beginAsynchronousWork()
    if (this.#outcome) return new Promise(() => {})
    const started = (async () => operation())()
    started.catch(() => {})
    return this.#inOrder(() => started)
  }

  /** The turn does not end before `work` does, so that its result is recorded. If it throws, the turn fails. */
  runEffect<T>({ name, work, place }: Effect<T>, key: string, record: (result: T) => Recorded): Promise<void> {
    const scope = new EffectScope(this.step)
    const effect = runningEffect
      .run({ execution: this, scope }, async () => scope.start(() => work(key)))
      .then(
        (result) => {
          try {
            if (scope.hasChangedState) throw new BotError(CONTEXT_IN_EFFECT)
            return record(result)
          } catch (error) {
            this.#failEffect({ error: new BotError(`${place()}: ${describeError(error).error}`), isFinal: true })
          }
        },
        (error: unknown) => this.#failEffect({ error, outage: name })
      )
      .then(async (recorded) => {
        if (!(await this.#checkpoints.add(recorded))) this.demand({ begin: true })
      })
    this.#effects.push(effect)
    return effect
  }

  wait(plan: Plan): Promise<unknown> {
    this.#beginAsynchronousWork()
    if (this.#isWaiting) {
      const error = new BotError('two waits are awaited at the same time; use c.all or c.first, not those of Promise')
      this.#record({ kind: 'failed', error })
    }
    this.#isWaiting = true
    return this.#inOrder(() => this.#follow(plan))
  }

  #beginAsynchronousWork(): void {
    this.checkUsable()
    if (!this.isInHandlerCode) return
    this.canWait = true
    if (!this.#hasUsedSystemValues) return
    this.mustRestart = true
    this.#record({ kind: 'demands', demand: {} })
  }

  async #untilOutcome(start: () => void): Promise<Outcome> {
    await new Promise<void>((resolve) => {
      this.#onOutcome = resolve
      start()
    })
    await Promise.allSettled(this.#effects.splice(0))
    return this.#outcome as Outcome
  }

  async #drive(handler: () => unknown): Promise<void> {
    try {
      const returned = await handler()
      // A function that was called without await ends too, and its rejection ends the process before there is a result.
      let drained
      do {
        await (drained = this.#queue)
        await nextTask()
      } while (drained !== this.#queue)
      const reason = this.step.refusal
      this.#record(reason ? { kind: 'refused', reason } : { kind: 'ended', returned })
    } catch (error) {
      const isRefusal = error instanceof CallFailed || error instanceof Refused
      this.#record(isRefusal ? { kind: 'refused', reason: error } : { kind: 'failed', error })
    }
  }

  #record(outcome: Outcome): void {
    this.#outcome ??= outcome
    this.#onOutcome()
  }

  /** This failure replaces any outcome that was recorded while the effect was running, except a final failure. */
  #failEffect(failure: Failure): never {
    if (this.#outcome?.kind !== 'failed' || !this.#outcome.isFinal) this.#outcome = undefined
    this.end({ kind: 'failed', ...failure })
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
  async #follow(plan: Plan): Promise<unknown> {
    this.#isWaiting = false
    this.lastFailure = undefined
    if (plan.mode === 'all' && plan.members.length === 0) return []
    if (this.now.check) this.#countSteps(plan)
    const group = new Group(plan, this.step.request)
    this.step.changes.addMail(...group.start())
    if (group.needsRecordedSettings) this.settings.startRecording()
    this.#hasBlocked ||= plan.mode !== 'ask'
    const fingerprint = fingerprintOf(this.step, group.shape, {
      // A request may contain a secret, and a hash of it would allow the secret to be guessed.
      requests: !this.settings.wereRead,
      // A dialogue that is not pinned continues on the newest release, which may have reworded its messages.
      output: this.#hasBlocked && this.settings.areRepeatable
    })
    if (this.replayed) this.#checkReplay(this.replayed, group.awaits, fingerprint)
    const keeps_state = this.step.stateBefore !== this.#knownState
    let update: Omit<Suspension, 'awaits'> = { fingerprint, keeps_state, resumable: true }
    const mayCompensate = this.#hasFailed && group.awaitsWork
    this.#noteReplies(plan)
    for (;;) {
      if (mayCompensate && this.hasOutcomes) update.shielded = true
      const isLastTurn = this.#position === this.#past.length - (this.now.step === undefined ? 0 : 1)
      if (isLastTurn) await this.#suspend(plan, Object.assign(group.suspension(this.openTo), update))
      if (this.#takeNextTurn(group)) break
      this.step.changes.addMail(...group.proceed())
      update = { fingerprint: '', continues: true, resumable: true }
    }
    this.step.setCancels(group.close())
    if (this.step.request.message) this.cause = this.step.request
    if (this.hasOutcomes) this.step.signal = group.findLoneSignal(this.step.request)
    return this.#resultOf(group, mayCompensate)
  }

  #resultOf(group: Group, followsFailure: boolean): unknown {
    try {
      return group.result()
    } catch (error) {
      if (error instanceof Refused) this.refuse(error)
      if (error instanceof CallFailed && error.origin) {
        error.origin.followsFailure = followsFailure
        this.lastFailure = error
        this.#hasFailed = true
      }
      throw error
    }
  }

  /** The answer to a question is awaited like a new message. */
  #noteReplies({ mode }: Plan): void {
    const { person, step } = this
    this.hasRepliedToPerson =
      mode !== 'ask' && (this.hasRepliedToPerson || step.changes.sent.some(({ to }) => to === person))
  }

  #countSteps({ members }: Plan): void {
    for (const { step } of members) if (step) this.stepCounts.set(step.name, (this.stepCounts.get(step.name) ?? 0) + 1)
  }

  #suspend(plan: Plan, journal: Suspension): Promise<void> {
    const { outside, request } = this.step
    if (!journal.continues) outside.push(...this.settings.takeNew())
    if (request.moved && !this.step.findRecorded(MOVED_RECORD)) outside.push({ name: MOVED_RECORD, answer: '' })
    this.#record({ kind: 'suspended', journal: journal })
    return new Promise((resume) => (this.#suspended = { plan, resume }))
  }

  /** Returns whether that turn ends the wait. */
  #takeNextTurn(group: Group): boolean {
    this.#advance()
    group.receive(this.step.request)
    if (!this.replayed) return group.hasEnded
    if (isContinuation(this.replayed)) return false
    if (this.step.request.timer) group.expireUntilEnded()
    return group.hasEnded || this.fail('it still waits')
  }

  #checkReplay(recorded: PastTurn, awaits: string, fingerprint: string): void {
    if (awaits !== recorded.awaits) this.fail(`it asks for ${awaits}`)
    const { from, before } = (this.#repeatable ??= findRepeatable(this.#past, this.now))
    const comparesOutput = from <= this.#position && this.#position < before
    const difference = findDifference(recorded.fingerprint, fingerprint, comparesOutput)
    if (!difference) return
    if (this.#hasLackedRows()) this.fail(`${difference}; rows that it read were erased`)
    this.fail(difference + (this.settings.wereRead ? '; if a setting has changed, set it back and retry' : ''))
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
    const knownState = next && !next.has_state ? this.#knownState : undefined
    this.step = new Step(next?.request ?? this.now, this.stateFormat, knownState)
    this.turnsSeen++
  }
}
