// The progress of one wait, from the turn that starts it to the turn that ends it: docs/workflows.md.
import { readContent, textOrBytes } from './bytes.js'
import { BotError, CallFailed } from './errors.js'
import { AWAITS_GROUP, CANCELLED_SENTENCE, LATE_SENTENCE, MEMBER_STEP, RACING, addressOf } from './protocol.js'
import type { Cause, Mail, Suspension, TurnRequest } from './protocol.js'

/** A call, or a sleep if it has no mail. */
export class Member {
  due = Infinity
  outcome?: { answer?: Mail; failure?: CallFailed }

  constructor(
    readonly duration: number,
    readonly mail?: Mail
  ) {}

  result(): unknown {
    if (!this.outcome) throw new BotError('a call has no result until it was awaited')
    const { answer, failure } = this.outcome
    if (failure) throw failure
    if (!answer) return undefined
    const body = readContent(answer)
    if (answer.type === 'text') return textOrBytes(body)
    try {
      return JSON.parse(body.toString())
    } catch {
      throw new BotError(`the answer cannot be read as ${answer.type}`)
    }
  }
}

export interface Plan {
  mode: 'one' | 'all' | 'first' | 'ask'
  members: Member[]
  /** With `ask`: the type of the expected message. */
  type?: string
  timeout?: number
}

const late = () => new CallFailed(LATE_SENTENCE, { late: true })

export class Group {
  readonly #plan: Plan
  readonly #timeoutDue: number
  /** Why the wait has ended before its members did. */
  #interruption?: CallFailed
  #winner?: Member
  #hasMessage = false

  constructor(plan: Plan, start: TurnRequest) {
    this.#plan = plan
    this.#timeoutDue = start.now_ms + (plan.timeout ?? Infinity)
    plan.members.forEach((member, index) => {
      member.due = start.now_ms + member.duration
      if (!member.mail) return
      member.mail.call = start.number + index * MEMBER_STEP + (plan.mode === 'first' ? RACING : 0)
      member.mail.deadline_ms = member.due
    })
  }

  get calls(): Mail[] {
    return this.#plan.members.flatMap((member) => member.mail ?? [])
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
    return [mode, timeout !== undefined, ...members.map((member) => (member.mail ? 'call' : 'sleep'))].join()
  }

  get hasEnded(): boolean {
    return this.#interruption !== undefined || this.#isComplete
  }

  suspension(): Omit<Suspension, 'fingerprint'> {
    const { awaits } = this
    const deadline = Number.isFinite(this.#nextDue) ? this.#nextDue : undefined
    if (this.#plan.mode === 'ask') return { awaits, deadline_ms: deadline }
    if (awaits !== AWAITS_GROUP) return { awaits }
    const callees = this.#unfinished.flatMap(({ mail }) => (mail ? addressOf(mail) : []))
    return { awaits, blocks: true, deadline_ms: deadline, callees: this.#plan.mode === 'first' ? undefined : callees }
  }

  receive({ mail, timer }: Cause): void {
    if (mail?.cancelled) this.#interruption = new CallFailed(CANCELLED_SENTENCE, { cancelled: true })
    else if (mail) this.#receiveAnswer(mail)
    else if (timer) this.expire(timer.due_ms)
    else this.#hasMessage = true
  }

  /** A deadline always ends something, even if a changed setting or release has made a duration longer meanwhile. */
  expire(due = 0): void {
    due = Math.max(due, this.#nextDue)
    for (const member of this.#unfinished)
      if (member.due <= due) this.#settle(member, member.mail ? { failure: late() } : {})
    if (!this.#isComplete && this.#timeoutDue <= due) this.#interruption = late()
  }

  /** Ends the unfinished members, and returns the mail that cancels their calls. */
  close(): Mail[] {
    return this.#unfinished.flatMap((member): Mail[] => {
      member.outcome = { failure: this.#interruption ?? late() }
      const { mail } = member
      return mail ? [{ kind: 'cancel', bot: mail.bot, actor: mail.actor, call: mail.call }] : []
    })
  }

  result(): unknown {
    const { mode, members } = this.#plan
    if (this.#interruption) throw this.#interruption
    if (mode === 'first' && this.#winner) return [members.indexOf(this.#winner), this.#winner.result()]
    const results = members.map((member) => member.result())
    return mode === 'all' ? results : results[0]
  }

  get #unfinished(): Member[] {
    return this.#plan.members.filter((member) => !member.outcome)
  }

  get #nextDue(): number {
    return Math.min(this.#timeoutDue, ...this.#unfinished.map((member) => member.due))
  }

  get #isComplete(): boolean {
    if (this.#plan.mode === 'ask') return this.#hasMessage
    return this.#plan.mode === 'first' ? this.#winner !== undefined : this.#unfinished.length === 0
  }

  #receiveAnswer(answer: Mail): void {
    const member = this.#plan.members[Math.floor(((answer.call ?? 0) % RACING) / MEMBER_STEP)]
    if (!member) return
    const isRefused = answer.kind === 'refusal' || !answer.type
    const sentence = answer.type ? readContent(answer).toString() : 'The answer was erased.'
    this.#settle(member, isRefused ? { failure: new CallFailed(sentence) } : { answer })
  }

  #settle(member: Member, outcome: Member['outcome']): void {
    member.outcome = outcome
    this.#winner ??= member
    if (this.#isComplete) this.#interruption = undefined
  }
}
