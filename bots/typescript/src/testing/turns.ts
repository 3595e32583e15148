// Which turn runs next, how it starts, and what happens when it fails.
import { fail } from 'node:assert'
import { MEMBER_STEP, RACING, type TurnResult } from '../protocol.js'
import type { Cluster } from './cluster.js'
import { commit, endTask, findRejection } from './commit.js'
import { copyJson } from './handler-cache.js'
import { updateJournal, type Turn } from './journals.js'
import { REPORTS, addLetter, forgetLetter } from './letters.js'
import { findExcess } from './limits.js'
import { applyCancel, post, refusalOf } from './mail.js'
import { backoff, byDueTime, endsWait, isCancel } from './model.js'
import type { Actor, Attempts, Invocation, Release, Task } from './model.js'
import { CRASH_RATE, makeRequest, runProgram } from './runner.js'
import { runNextStep, takeSignal } from './steps.js'

const TURNS_AT_ONCE_MAX = 100_000
const ABORTED: TurnResult = { error: 'an operator cancelled this turn while it was failing', rule: { attempts: 1 } }

export async function runUntil(cluster: Cluster, end: number): Promise<void> {
  for (;;) {
    const next = [...cluster.actors.values()].reduce(
      (time, actor) => Math.min(time, actor.next(cluster.now)?.at ?? time),
      Infinity
    )
    cluster.now = Math.max(cluster.now, Math.min(next, end))
    if (next > end) return
    await runDueTurns(cluster)
  }
}

async function runDueTurns(cluster: Cluster): Promise<void> {
  const due = new Map<Actor, { actor: Actor; task: Task }>()
  cluster.touched = new Set(cluster.actors.values())
  for (let turns = 0; turns <= TURNS_AT_ONCE_MAX; turns++) {
    for (const actor of cluster.touched) {
      const next = actor.next(cluster.now)
      if (next && next.at <= cluster.now) due.set(actor, { actor, task: next.task })
      else due.delete(actor)
    }
    if (due.size === 0) return
    const work = [...due.values()]
    const drawn = cluster.seed ? work[Math.floor(cluster.random() * work.length)] : undefined
    const { actor, task } = drawn ?? work.reduce((first, each) => (byDueTime(each.task, first.task) < 0 ? each : first))
    cluster.touched = new Set([actor])
    await start(cluster, actor, task)
  }
  fail('endless loop: turns keep running without time advancing')
}

async function start(cluster: Cluster, actor: Actor, task: Task): Promise<void> {
  if (isCancel(task)) return applyCancel(cluster, actor, task)
  if (actor.suspended?.wait.blocks && !endsWait(task))
    return 'step' in task ? runNextStep(cluster, actor, actor.suspended) : takeSignal(cluster, actor, task)
  const { mail } = task.cause
  const resumed = findResumed(actor, task)
  if (endsWait(task) && !resumed) {
    const isReported = mail?.kind === 'answer' && !task.isOptional && (mail.call ?? 0) < RACING
    if (isReported) addLetter(cluster, actor, task, { error: REPORTS.lateAnswer }, false)
    endTask(cluster, actor, task)
  } else if (task.callbackOf) {
    reject(cluster, actor, task, undefined, REPORTS.unawaitedCallback)
  } else if (resumed && !resumed.steps) {
    reject(cluster, actor, task, resumed, REPORTS.journalDeleted)
  } else if (mail && !mail.type && mail.kind !== 'refusal') {
    reject(cluster, actor, task, resumed, REPORTS.mailErased)
  } else {
    await attempt(cluster, actor, task, resumed)
  }
}

function findResumed({ suspended }: Actor, task: Task): Invocation | undefined {
  const { message, mail } = task.cause
  const wait = suspended?.wait
  if (!endsWait(task)) return message && wait?.awaits === message.type ? suspended : undefined
  if (task.letter) return task.letter.stopped
  if (!mail || mail.cancelled) return suspended
  return wait?.blocks && (!suspended?.steps || wait.number === (mail.call ?? 0) % MEMBER_STEP) ? suspended : undefined
}

function reject(cluster: Cluster, actor: Actor, task: Task, resumed: Invocation | undefined, error: string): void {
  addLetter(cluster, actor, task, { error }, resumed !== undefined)
  endTask(cluster, actor, task)
  const { mail } = (resumed?.origin ?? task).cause
  if (mail?.kind === 'call' && !task.letter) post(cluster, actor, refusalOf(mail, 'The call was erased.'))
}

async function attempt(cluster: Cluster, actor: Actor, task: Task, resumed: Invocation | undefined): Promise<void> {
  const { now } = cluster
  const outside = task.letter?.outside ?? []
  const attempts = (actor.attempts ??= { task, since: now, next: now, count: 0, faults: 0, isOutage: false, outside })
  attempts.fixedInputs ??= task.letter?.fixedInputs
  const turn = prepare(cluster, actor, attempts, resumed)
  const { release, request, journal } = turn
  const result = attempts.isAborted ? ABORTED : await runProgram(cluster, actor, release.program, request, journal)
  attempts.outside = request.outside ?? []
  if (cluster.seed && cluster.random() < CRASH_RATE) return
  const error =
    result.error ??
    findExcess(request, result) ??
    findRejection(cluster, actor, result) ??
    updateJournal(cluster, turn, result)
  if (error !== undefined) return noteFailure(cluster, turn, attempts, { ...result, error })
  cluster.committed.push({ program: release.program, request, journal, result: copyJson(result) })
  endTask(cluster, actor, task)
  if (task.letter) forgetLetter(cluster, task.letter)
  commit(cluster, actor, request, result, Boolean(task.letter || resumed?.wasRetried || resumed?.wasCancelled))
}

function prepare(cluster: Cluster, actor: Actor, attempts: Attempts, resumed: Invocation | undefined): Turn {
  const { task } = attempts
  const { letter } = task
  const pinned = attempts.pin ?? (!letter && resumed?.isPinned ? resumed.release : undefined)
  const program = cluster.newestOf(actor.bot)
  const release: Release = pinned ?? {
    program,
    moved: Boolean(letter && (letter.release.moved || letter.release.program !== program))
  }
  const actedOn = new Set(attempts.fixedInputs?.outside?.map(({ name }) => name))
  const request = {
    ...makeRequest(cluster, actor, task.cause),
    ...attempts.fixedInputs,
    attempt: attempts.count + 1,
    outside: attempts.outside.filter(({ name }) => !name.startsWith('signet:query/') || actedOn.has(name)),
    begun: attempts.pin !== undefined,
    checkpoints: Boolean(cluster.seed),
    moved: release.moved
  }
  const hasStarted = pinned || attempts.count > 0 || letter
  if (request.mail?.kind === 'call' && hasStarted) request.mail.deadline_ms = Number.MAX_SAFE_INTEGER
  const steps = resumed?.steps
  const journal = steps && { steps, length: steps.length, isResumable: Boolean(resumed.wait.resumable) }
  return { actor, task, release, resumed, request, journal }
}

async function noteFailure(cluster: Cluster, turn: Turn, attempts: Attempts, result: TurnResult): Promise<void> {
  const {
    outage,
    retry_ms = 0,
    attempts: faultsMax = turn.release.program.describe().attempts_max ?? 5
  } = result.rule ?? {}
  attempts.isOutage = outage !== undefined && retry_ms > 0
  attempts.error = result.error
  attempts.next = cluster.now + backoff(attempts.count++)
  attempts.faults += attempts.isOutage ? 0 : 1
  const isLast = attempts.isOutage ? cluster.now >= attempts.since + retry_ms : attempts.faults >= faultsMax
  if (isLast) await giveUp(cluster, turn, result)
}

async function giveUp(
  cluster: Cluster,
  { actor, task, release, resumed, request, journal }: Turn,
  failure: TurnResult
): Promise<void> {
  const results = request.outside ?? []
  const earlier = task.letter?.ofDeadLetterHandler?.filter(({ name }) => !results.some((each) => each.name === name))
  const last = {
    ...request,
    outside: [...results, ...(earlier ?? [])],
    ranges: undefined,
    sent: undefined,
    given_up: failure.error,
    begun: true
  }
  const { send, mail, timers, rule } = await runProgram(cluster, actor, release.program, last, journal)
  const letter = addLetter(cluster, actor, task, failure, resumed !== undefined)
  const pauses = (release.program.describe().pause_on_dead_letter ?? true) && !actor.attempts?.isAborted
  letter.fixedInputs = actor.attempts?.fixedInputs
  endTask(cluster, actor, task)
  letter.outside = results
  letter.ofDeadLetterHandler = last.outside.slice(results.length)
  letter.release = {
    program: task.letter ? letter.release.program : release.program,
    moved: letter.release.moved || release.moved
  }
  if (rule?.pause ?? pauses) actor.stoppedBy ??= letter
  const kept = { send, mail, timers }
  if (!findExcess(last, kept) && !findRejection(cluster, actor, kept))
    commit(cluster, actor, last, kept, task.letter !== undefined)
}
