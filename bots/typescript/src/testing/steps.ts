// Steps and signals, which both resume a handler as answers. A step takes no time.
import { SIGNAL_SENDER, STEP_SENDER, type Mail } from '../protocol.js'
import type { Cluster } from './cluster.js'
import { post } from './mail.js'
import { backoff, type Actor, type Invocation, type StepAttempts, type StepTask, type Task } from './model.js'
import { CRASH_RATE, makeRequest } from './runner.js'

const USUAL_RETRY = 12 * 3_600_000

export async function runNextStep(cluster: Cluster, actor: Actor, suspended: Invocation): Promise<void> {
  const { wait, release, steps = [] } = suspended
  const due = wait.attempts.filter((each) => each.due <= cluster.now)
  const task = due[cluster.seed ? Math.floor(cluster.random() * due.length) : 0] as StepTask
  const { step } = task
  const request = { ...makeRequest(cluster, actor, {}), step: step.index }
  const journal = { steps, length: wait.length, isResumable: true }
  const {
    error,
    trace = '',
    rule,
    mail
  } = await cluster.stepCache.run((each) => release.program.turn(each), request, journal)
  if (cluster.seed && cluster.random() < CRASH_RATE) return
  if (error !== undefined) {
    step.firstFailure ??= cluster.now
    const subject = rule?.outage ? `the step "${rule.outage}"` : 'a step'
    step.error = `${subject} is failing: ${error}\n${trace}`
    task.due = cluster.now + backoff(step.failures++)
    if (rule?.attempts !== 1 && hasAttemptsLeft(step, cluster.now)) return
  }
  wait.attempts = wait.attempts.filter((each) => each !== task)
  resume(cluster, actor, {
    ...(mail?.[0] ?? { kind: 'refusal', type: 'failed', text: error }),
    actor: STEP_SENDER + step.index
  })
}

export function takeSignal(cluster: Cluster, actor: Actor, task: Task): void {
  const mail = task.cause.mail as Mail
  actor.waiting = actor.waiting.filter((each) => each !== task)
  resume(cluster, actor, { ...mail, kind: 'answer', actor: SIGNAL_SENDER })
  if (mail.about && mail.personal !== false) actor.suspended?.signalledBy.add(mail.about)
  if (mail.kind === 'call')
    post(cluster, actor, { kind: 'answer', bot: mail.bot, actor: mail.actor, call: mail.call, type: 'text' })
}

function hasAttemptsLeft({ attempts, retry_ms, failures, firstFailure = 0 }: StepAttempts, now: number): boolean {
  return failures < (attempts ?? Infinity) && now < firstFailure + (retry_ms ?? (attempts ? Infinity : USUAL_RETRY))
}

function resume(cluster: Cluster, actor: Actor, answer: Mail): void {
  const mail = { ...answer, bot: '', call: actor.suspended?.wait.number, id: String(cluster.nextNumber()) }
  actor.waiting.push({ ...cluster.task({ mail }), isOptional: true })
}
