// What a node stores about conversations and actors.
import type { Program } from '../bot.js'
import { isAnswer } from '../protocol.js'
import type {
  Cause,
  JournalStep,
  Mail,
  Recorded,
  Row,
  Suspension,
  TimerChange,
  TurnRequest,
  WantedStep
} from '../protocol.js'

/** A cause that waits for its turn. */
export interface Task {
  cause: Cause
  due: number
  /** Orders the tasks that are due at the same time. */
  order: number
  isDeadline?: boolean
  /** An answer that nobody may be waiting for, because its invocation was retried or cancelled. */
  isOptional?: boolean
  /** The dead letter that this task retries. */
  letter?: Letter
  /** Only the invocation that this task has started may take the signal. */
  callbackOf?: Task
  /** The rule of a recurring timer. */
  schedule?: TimerChange
}

export interface StepAttempts extends WantedStep {
  failures: number
  firstFailure?: number
  error?: string
}

/** The next attempt of a step, which is no turn. */
export interface StepTask extends Task {
  step: StepAttempts
}

export interface Release {
  program: Program
  /** The journal or the effects were recorded by another release. */
  moved: boolean
}

export interface Invocation {
  release: Release
  /** Absent once the journal was erased. */
  steps?: JournalStep[]
  size: number
  /** The task that started the invocation. */
  origin: Task
  /** The person whose erasure deletes the journal. */
  about?: string
  /** The journal is also erased with these people. */
  signalledBy: Set<string>
  isPinned: boolean
  wasRetried: boolean
  wasCancelled: boolean
  wait: Pick<Suspension, 'awaits' | 'resumable' | 'signals' | 'senders'> & {
    /** Of the journal when the wait began. */
    length: number
    attempts: StepTask[]
    /** The number of the turn that started the wait. */
    number: number
    blocks: boolean
    callees: string[]
    deadline?: Task
    /** Is added to its deadlines, because a turn that has acted keeps its time through retries. */
    delay: number
  }
}

export interface DeadLetter {
  letter: number
  bot: string
  /** KIND/KEY, or user/PERMALINK for a conversation. */
  actor: string
  error: string
  trace: string
}

export interface Letter {
  shown: DeadLetter
  actor: Actor
  task: Task
  release: Release
  stopped?: Invocation
  /** A retry does not see these results. */
  ofDeadLetterHandler?: Recorded[]
  outside: Recorded[]
  fixedInputs?: FixedInputs
}

/** The time, seed and answers to queries with which a turn has acted. */
export type FixedInputs = Pick<TurnRequest, 'now_ms' | 'seed' | 'outside'>

/** A turn that has failed or has begun to act outside. Nothing else runs in its actor before it. */
export interface Attempts {
  task: Task
  since: number
  next: number
  count: number
  /** The failures that were not outages. */
  faults: number
  isOutage: boolean
  error?: string
  outside: Recorded[]
  fixedInputs?: FixedInputs
  isAborted?: boolean
  pin?: Release
}

/** Whether the task is an answer, a deadline or an accepted cancellation. */
export function endsWait(task: Task): boolean {
  return task.isDeadline === true || isAnswer(task.cause.mail)
}

export function isCancel(task: Task): boolean {
  return task.cause.mail?.kind === 'cancel'
}

export function backoff(earlierFailures: number): number {
  return Math.min(60_000, 200 * 2 ** earlierFailures)
}

function isSignal(
  { signals = [], senders = [] }: Invocation['wait'],
  { cause: { mail }, letter }: Task,
  now: number
): boolean {
  const isOpen = mail?.kind === 'tell' || (mail?.kind === 'call' && now < (mail.deadline_ms ?? Infinity))
  return isOpen && !letter && signals.includes(mail.type ?? '') && (!mail.bot || senders.includes(mail.bot))
}

export function byDueTime(left: Task, right: Task): number {
  return left.due - right.due || left.order - right.order
}

/** An actor, or a conversation if its name is user/PERMALINK. */
export class Actor {
  turns = 0
  state: unknown = null
  readonly rows = new Map<string, Row>()
  readonly timers = new Map<string, Task>()
  waiting: Task[] = []
  suspended?: Invocation
  attempts?: Attempts
  stoppedBy?: Letter

  constructor(
    readonly bot: string,
    readonly name: string
  ) {}

  /** The person of a conversation. */
  get person(): string | undefined {
    return this.name.startsWith('user/') ? this.name.slice('user/'.length) : undefined
  }

  next(now: number): { at: number; task: Task } | undefined {
    if (this.attempts) return { at: this.attempts.next, task: this.attempts.task }
    const task = this.#nextTask(now)
    return task && { at: task.due, task }
  }

  get failingSteps(): StepTask[] {
    return this.suspended?.wait.attempts.filter(({ step }) => step.failures > 0) ?? []
  }

  /** The times of the retries that are limited by a number of attempts. */
  get countedRetries(): number[] {
    if (this.attempts) return this.attempts.isOutage ? [] : [this.attempts.next]
    return this.failingSteps.flatMap(({ step, due }) => (step.attempts ? due : []))
  }

  /** The mail that has arrived and has not been handled. */
  get pendingMail(): Mail[] {
    return this.waiting.flatMap((task) => task.cause.mail ?? [])
  }

  /** Answers and cancellations overtake other work. */
  #nextTask(now: number): Task | undefined {
    const urgent = this.waiting.find((task) => !task.letter && (endsWait(task) || isCancel(task)))
    const wait = this.suspended?.wait
    if (wait?.blocks) return urgent ?? (this.suspended?.steps ? this.#nextInWait(wait, now) : wait.deadline)
    const retry = this.waiting.find((task) => task.letter)
    if (retry || this.stoppedBy) return retry
    const others = [...this.waiting, ...this.timers.values(), ...(wait?.deadline ? [wait.deadline] : [])]
    return urgent ?? others.sort(byDueTime)[0]
  }

  #nextInWait(wait: Invocation['wait'], now: number): Task | undefined {
    const isOwn = ({ callbackOf }: Task) => !callbackOf || callbackOf === this.suspended?.origin
    const signals = wait.signals ? this.waiting.filter((task) => isOwn(task) && isSignal(wait, task, now)) : []
    return [...signals, ...wait.attempts].concat(wait.deadline ?? []).sort((left, right) => left.due - right.due)[0]
  }
}
