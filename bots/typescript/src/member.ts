import { readContent, splitOnce, textOrBytes } from './bytes.js'
import { BotError, Refused, failureOf, type CallFailed } from './errors.js'
import type { Mail } from './protocol.js'
import type { StepFunction } from './step-function.js'

export interface MemberOutcome {
  answer?: Mail
  failure?: CallFailed
}

/** A member of a wait. It is a sleep unless it has `mail`, `step` or `signal`. */
export class Member {
  readonly mail?: Mail
  readonly step?: StepFunction
  readonly signal?: string
  due = Infinity
  received?: Mail
  outcome?: MemberOutcome

  constructor(
    readonly duration: number,
    { mail, step, signal }: Pick<Member, 'mail' | 'step' | 'signal'> = {}
  ) {
    this.mail = mail
    this.step = step
    this.signal = signal
  }

  /** Names it for the operator. The key of an actor may be personal data. */
  get subject(): string {
    if (this.step) return `the step "${this.step.name}"`
    if (this.mail) return `the call of ${this.mail.type} to ${splitOnce(this.mail.actor, '/')[0]}`
    return this.signal ? `the signal ${this.signal}` : 'a sleep'
  }

  outcomeOf(answer: Mail): MemberOutcome {
    if (!answer.type) return { failure: failureOf(this.subject, 'The answer was erased.') }
    if (answer.kind !== 'refusal') return { answer }
    const text = readContent(answer).toString()
    if (!this.step || answer.type === 'text') return { failure: failureOf(this.subject, text) }
    const sentence = `The step "${this.step.name}" failed: ${text}`
    return { failure: failureOf(this.subject, sentence, { late: answer.type === 'late', isGivenUp: true }) }
  }

  result(): unknown {
    if (!this.outcome) throw new BotError('a call has no result until it was awaited')
    const { answer, failure } = this.outcome
    if (failure) throw failure
    if (!answer || (this.step && answer.type === 'nothing')) return undefined
    const body = readContent(answer)
    if (this.step && answer.type === 'bytes') return body
    if (answer.type === 'text') return textOrBytes(body)
    try {
      return JSON.parse(body.toString())
    } catch {
      if (this.signal) throw new Refused(`What you have sent as ${answer.type} cannot be read.`)
      throw new BotError(`the answer cannot be read as ${answer.type}`)
    }
  }
}
