// The progress of one wait, from the turn that starts it to the turn that ends it: docs/reference/bot-protocol/journals.md.
import { failureOf, type CallFailed } from './errors.js'
import { GroupCalls, countUp } from './group-calls.js'
import type { Member, MemberOutcome } from './member.js'
import { idempotencyKey } from './outside.js'
import {
  AWAITS_GROUP,
  CANCELLED_SENTENCE,
  LATE_SENTENCE,
  RACING,
  SIGNAL_SENDER,
  STEP_SENDER,
  WAITS_MAX,
  addressOf
} from './protocol.js'
import type { Mail, Suspension, TurnRequest, WantedStep } from './protocol.js'

export interface Plan {
  mode: 'one' | 'all' | 'first' | 'ask'
  members: Member[]
  /** With `ask`: the type of the expected message. */
  type?: string
  timeout?: number
}

const late = (subject: string) => failureOf(subject, LATE_SENTENCE, { late: true })
const latestFirst = (members: Member[]) => [...members].sort((left, right) => left.due - right.due).reverse()

/** Each answer costs the same, however large the group is. */
export class Group {
  readonly #plan: Plan
  readonly #began: number
  #timeoutDue: number
  readonly #calls: GroupCalls
  /** The earliest is last, and that one is unfinished. */
  #byDeadline: Member[]
  readonly #signals = new Map<string, Member[]>()
  readonly #unstartedSteps: WantedStep[] = []
  #newSteps: WantedStep[] = []
  #runningSteps = 0
  /** Why the wait has ended before its members did. */
  #interruption?: CallFailed
  #winner?: Member
  #hasMessage = false

  constructor(plan: Plan, start: TurnRequest) {
    this.#plan = plan
    this.#began = start.now_ms
    this.#timeoutDue = start.now_ms + (plan.timeout ?? Infinity)
    const counts = new Map<string, number>()
    for (const [index, member] of plan.members.entries()) {
      const { step, signal } = member
      member.due = Math.min(start.now_ms + member.duration, Number.MAX_SAFE_INTEGER)
      if (signal && !this.#signals.get(signal)?.push(member)) this.#signals.set(signal, [member])
      if (!step) continue
      step.key = idempotencyKey(start, `${STEP_SENDER}${countUp(counts, step.name)}/${step.name}`)
      this.#unstartedSteps.push({ index, name: step.name, ...step.policy })
    }
    this.#calls = new GroupCalls(plan.members, start.number + (plan.mode === 'first' ? RACING : 0))
    this.#byDeadline = latestFirst(plan.members)
  }

  get awaits(): string {
    const { mode, type, members, timeout } = this.#plan
    const loneCall = mode === 'one' && timeout === undefined && members[0]?.mail
    return type ?? (loneCall ? addressOf(loneCall) : AWAITS_GROUP)
  }

  /** What a fingerprint covers of the wait. */
  get shape(): string {
    const { mode, members, timeout } = this.#plan
    if (mode === 'ask') return ''
    return [mode, timeout !== undefined, ...members.map((member) => this.#shapeOf(member))].join()
  }

  /** A changed setting could give the outcome of one such member to another. */
  get needsRecordedSettings(): boolean {
    return this.#calls.isLarge || this.#plan.members.some(({ step, signal }) => step ?? signal)
  }

  /** It ends only with steps or calls, so it may belong to a compensation. */
  get awaitsWork(): boolean {
    return this.#signals.size === 0 && this.#plan.members.some(({ step, mail }) => step ?? mail)
  }

  get hasEnded(): boolean {
    return this.#interruption ? this.#calls.canCancelInOneTurn : this.#isComplete
  }

  /** Returns the mail of the first turn. That of a large group may not fit it. */
  start(): Mail[] {
    this.#startSteps()
    return this.#calls.isLarge ? [] : this.#calls.send()
  }

  /** Returns the mail of a later turn that has not ended the wait. */
  proceed(): Mail[] {
    this.#startSteps()
    if (!this.#calls.isLarge) return []
    return this.#interruption ? this.#calls.cancel() : this.#calls.send()
  }

  /** `senders` are the other bots that may send signals. */
  suspension(senders: readonly string[]): Omit<Suspension, 'fingerprint'> {
    const { awaits } = this
    const deadline_ms = Number.isFinite(this.#nextDue) ? this.#nextDue : undefined
    if (this.#plan.mode === 'ask') return { awaits, deadline_ms }
    if (awaits !== AWAITS_GROUP) return { awaits }
    if (this.#interruption) return { awaits, blocks: true, deadline_ms: this.#began }
    const signals = [...this.#signals].flatMap(([type, waiting]) => (waiting.length > 0 ? type : []))
    return {
      awaits,
      blocks: true,
      deadline_ms,
      callees: this.#plan.mode === 'first' ? undefined : this.#calls.callees,
      ...(this.#newSteps.length > 0 && { steps: this.#newSteps }),
      ...(signals.length > 0 && { signals, senders })
    }
  }

  receive({ mail, timer, again }: TurnRequest): void {
    const isCancellingCalls = this.#interruption && this.#calls.isLarge
    if (mail?.cancelled)
      this.#interruption = failureOf(this.#unfinishedSubject, CANCELLED_SENTENCE, { cancelled: true })
    else if (isCancellingCalls && mail?.kind !== 'answer') return
    else if (mail) this.#receiveAnswer(mail)
    else if (timer) this.#expire(timer.due_ms)
    else this.#hasMessage = true
    if (again && !this.#interruption && this.#plan.mode !== 'first') this.#restartFailedSteps()
  }

  /** Returns the mail that has ended the wait, if that is a signal and its whole result. */
  findLoneSignal({ mail }: TurnRequest): Mail | undefined {
    const { mode, members } = this.#plan
    return mail?.actor === SIGNAL_SENDER && (mode !== 'all' || members.length === 1) ? mail : undefined
  }

  /** Durations may have changed, so the journal decides at which deadline a recorded wait has ended. */
  expireUntilEnded(): void {
    while (!this.#interruption && !this.#isComplete && !this.#calls.hasUnsent) this.#expire(0)
  }

  /** Ends the unfinished members, and returns the mail that cancels their calls. */
  close(): Mail[] {
    for (const member of this.#plan.members) member.outcome ??= { failure: this.#interruption ?? late(member.subject) }
    return this.#calls.cancel()
  }

  result(): unknown {
    const { mode, members } = this.#plan
    if (this.#interruption) throw this.#interruption
    if (mode === 'first' && this.#winner) return [members.indexOf(this.#winner), this.#winner.result()]
    const results = members.map((member) => member.result())
    return mode === 'all' ? results : results[0]
  }

  /** A time in the past asks for another turn, in which more calls are sent. */
  get #nextDue(): number {
    return this.#calls.hasUnsent ? this.#began : Math.min(this.#timeoutDue, this.#byDeadline.at(-1)?.due ?? Infinity)
  }

  get #isComplete(): boolean {
    if (this.#plan.mode === 'ask') return this.#hasMessage
    return this.#plan.mode === 'first' ? this.#winner !== undefined : this.#byDeadline.length === 0
  }

  get #unfinishedSubject(): string {
    const { members } = this.#plan
    const unfinished = members.filter(({ outcome }) => !outcome)
    return (unfinished.find(({ step, mail }) => step ?? mail) ?? unfinished[0] ?? members[0])?.subject ?? 'a question'
  }

  /** An operator has decided so, perhaps long after the timeout of the wait. */
  #restartFailedSteps(): void {
    for (const [index, member] of this.#plan.members.entries()) {
      if (!member.step || !member.outcome?.failure) continue
      member.outcome = member.received = undefined
      this.#unstartedSteps.push({ index, name: member.step.name, ...member.step.policy })
      this.#timeoutDue = Infinity
    }
    this.#byDeadline = latestFirst(this.#plan.members.filter(({ outcome }) => !outcome))
  }

  #shapeOf({ mail, step, signal }: Member): string {
    if (!mail) return step ? `step ${step.name}` : signal ? `signal ${signal}` : 'sleep'
    // The calls of a large group are not in the mail of the first turn.
    return this.#calls.isLarge ? JSON.stringify([addressOf(mail), mail.type, mail.text, mail.base64]) : 'call'
  }

  #startSteps(): void {
    this.#newSteps = this.#unstartedSteps.splice(0, WAITS_MAX - this.#runningSteps)
    this.#runningSteps += this.#newSteps.length
  }

  /** A deadline always ends something, even if a changed setting or release has made a duration longer meanwhile. */
  #expire(due: number): void {
    due = Math.max(due, this.#nextDue)
    const first = this.#plan.mode === 'first' ? this.#plan.members.find((member) => member.due <= due) : undefined
    this.#winner ??= first
    for (let member; (member = this.#byDeadline.at(-1)) && member.due <= due;)
      this.#settle(member, member.mail ? { failure: late(member.subject) } : {})
    if (!this.#isComplete && this.#timeoutDue <= due) this.#interruption = late(this.#unfinishedSubject)
  }

  #receiveAnswer(answer: Mail): void {
    const member = this.#findAnswered(answer)
    if (member?.step) this.#runningSteps--
    // A callee that fails or is retried after its answer sends a second one, which does not count.
    if (!member || member.received) return
    member.received = answer
    this.#settle(member, member.outcomeOf(answer))
  }

  #findAnswered(answer: Mail): Member | undefined {
    if (answer.actor.startsWith(STEP_SENDER)) return this.#plan.members[Number(answer.actor.slice(STEP_SENDER.length))]
    if (answer.actor === SIGNAL_SENDER) return this.#signals.get(answer.type ?? '')?.shift()
    return this.awaits === AWAITS_GROUP ? this.#calls.find(answer) : this.#plan.members[0]
  }

  #settle(member: Member, outcome: MemberOutcome): void {
    member.outcome = outcome
    this.#winner ??= member
    this.#calls.end(member)
    while (this.#byDeadline.at(-1)?.outcome) this.#byDeadline.pop()
    if (this.#isComplete && !this.#calls.isLarge) this.#interruption = undefined
  }
}
