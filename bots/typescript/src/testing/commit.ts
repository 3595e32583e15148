// Validates the result of a turn against the cluster, and applies it.
import { readContent, splitOnce } from '../bytes.js'
import { isAnswer } from '../protocol.js'
import type { Mail, Outgoing, Row, TimerChange, TurnRequest, TurnResult } from '../protocol.js'
import { Cluster } from './cluster.js'
import { post } from './mail.js'
import type { Actor, Task } from './model.js'
import { nextRun } from '../schedule.js'

const SEAL_DELAY = 2_000

export function findRejection(cluster: Cluster, actor: Actor, result: TurnResult): string | undefined {
  const problems = [
    ...(result.mail ?? []).map((mail) => findBadAddress(cluster, actor, mail)),
    ...(result.timers ?? []).map((timer) => findBadSchedule(cluster, timer)),
    ...(result.rows ?? []).map(findBadRow),
    findBadMessage(cluster, result.send ?? [])
  ]
  return problems.find((problem) => problem !== undefined)
}

/** Removes a task that was handled, and sets the next run of a recurring timer. */
export function endTask(cluster: Cluster, actor: Actor, task: Task): void {
  actor.turns++
  actor.attempts = undefined
  actor.waiting = actor.waiting.filter((each) => each !== task)
  const { timer } = task.cause
  if (!timer || actor.timers.get(timer.name) !== task) return
  actor.timers.delete(timer.name)
  if (task.schedule) setTimer(cluster, actor, task.schedule, timer.due_ms)
}

export function commit(
  cluster: Cluster,
  actor: Actor,
  request: TurnRequest,
  result: TurnResult,
  isOptional: boolean
): void {
  if (result.state !== undefined) actor.state = result.state
  for (const row of result.rows ?? []) {
    if (row.value === null || cluster.erased.has(row.about ?? '')) actor.rows.delete(row.key)
    else actor.rows.set(row.key, row)
  }
  for (const timer of result.timers ?? []) setTimer(cluster, actor, timer, cluster.now)
  for (const mail of result.mail ?? []) {
    if (mail.deadline_ms) mail.deadline_ms += cluster.now - request.now_ms
    post(cluster, actor, mail, isOptional)
  }
  for (const number of result.seal ?? []) {
    const message = (number === 0 ? request.message?.link : undefined) ?? cluster.newLink()
    actor.waiting.push(cluster.task({ sealed: { message, seal: { message } } }, cluster.now + SEAL_DELAY))
  }
  for (const message of result.send ?? []) send(cluster, actor.bot, message)
}

function isRecurring(timer: TimerChange): boolean {
  return timer.every_ms !== undefined || timer.cron !== undefined
}

function setTimer(cluster: Cluster, actor: Actor, change: TimerChange, previous: number): void {
  const { name, text, base64 } = change
  const schedule = isRecurring(change) ? change : undefined
  const due_ms = schedule ? nextRun(schedule, previous, cluster.now) : change.due_ms
  actor.timers.delete(name)
  if (due_ms === undefined) return
  const timer = { name, due_ms, text, base64, id: String(cluster.nextNumber()) }
  actor.timers.set(name, { ...cluster.task({ timer }, due_ms), schedule })
}

function send(cluster: Cluster, sender: string, { to, audience, ...message }: Outgoing): void {
  const { version, type = 'text' } = message
  if (version) {
    const head = Buffer.from(version.number.toString(16).padStart(8, '0') + version.link, 'hex')
    const record = Buffer.concat([head, Buffer.from(`${type}\0`), readContent(message)])
    cluster.objects.set(version.object, { version, record })
  }
  const bot = to && findBot(cluster, to)
  if (bot) return cluster.deliver(bot, Cluster.permalinkOf(sender), message)
  for (const person of audience ?? [to ?? ''])
    if (!cluster.erased.has(person)) cluster.inbox(person, sender).push(message)
}

function findBot(cluster: Cluster, permalink: string): string | undefined {
  return [...cluster.bots.keys()].find((name) => Cluster.permalinkOf(name) === permalink)
}

function findBadAddress(cluster: Cluster, sender: Actor, mail: Mail): string | undefined {
  const program = cluster.bots.get(mail.bot || sender.bot)
  if (!program) return `there is no bot ${mail.bot}`
  const [kind] = splitOnce(mail.actor, '/')
  const followsCall = isAnswer(mail) || (mail.kind === 'cancel' && mail.call)
  if (followsCall || program.describe().actors?.includes(kind)) return undefined
  return `${mail.bot ? `bot ${mail.bot}` : 'this bot'} has no actor_kind("${kind}")`
}

function findBadRow({ about }: Row): string | undefined {
  return about && !/^[0-9a-f]{64}$/i.test(about) ? 'rows: "about" is not 64 hexadecimal digits' : undefined
}

function findBadSchedule(cluster: Cluster, timer: TimerChange): string | undefined {
  try {
    if (isRecurring(timer)) nextRun(timer, cluster.now, cluster.now)
    return undefined
  } catch (error) {
    return (error as Error).message
  }
}

function findBadMessage(cluster: Cluster, messages: Outgoing[]): string | undefined {
  const sent = new Map<string, { number: number; link: string }>()
  for (const { to, version } of messages) {
    if (to && !cluster.people.has(to) && !findBot(cluster, to)) return 'a message was refused: not_for_here'
    if (!version) continue
    const before = sent.get(version.object) ?? cluster.objects.get(version.object)?.version ?? { number: 0, link: '' }
    const follows = version.number === before.number + 1 && version.previous === before.link
    if (!follows && version.link !== before.link) return 'a message was refused: object_fork'
    sent.set(version.object, version)
  }
  return undefined
}
