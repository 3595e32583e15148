// Mail between actors: delivery, deadlocks and cancellation.
import { splitOnce } from '../bytes.js'
import { CANCELLED_SENTENCE, addressOf, isAnswer, type Mail } from '../protocol.js'
import { asMessage, isResponse } from './client-requests.js'
import type { Cluster } from './cluster.js'
import { eraseFromMail } from './erasure.js'
import type { Actor, Task } from './model.js'

export function post(cluster: Cluster, sender: Actor, mail: Mail, isOptional = false): void {
  const receiver = cluster.actor(mail.bot || sender.bot, mail.actor)
  if (receiver.person && isResponse(mail)) {
    if (!cluster.erased.has(receiver.person)) cluster.inbox(receiver.person, sender.bot).push(asMessage(mail))
    return
  }
  const id = String(cluster.nextNumber())
  const cycle = mail.kind === 'call' && findCycle(cluster, sender, [receiver], new Set())
  if (cycle) {
    const names = [sender, ...cycle].map(({ bot, name }) => (bot === sender.bot ? name : `${bot}/${name}`))
    const refusal = refusalOf(mail, `This call would deadlock: ${names.join(' calls ')}`)
    sender.waiting.push(cluster.task({ mail: { ...refusal, id } }))
    return
  }
  const { due_ms, ...rest } = mail
  const arrived = { ...rest, bot: mail.bot ? sender.bot : '', actor: sender.name, id }
  eraseFromMail(cluster, arrived)
  receiver.waiting.push({ ...cluster.task({ mail: arrived }, due_ms), isOptional })
}

export function refusalOf({ bot, actor, call }: Mail, text: string): Mail {
  return { kind: 'refusal', bot, actor, call, type: 'text', text }
}

/** The operator's cancellation names no sender. */
export function postOperatorCancel(cluster: Cluster, actor: Actor): void {
  actor.waiting.push(cluster.task({ mail: { kind: 'cancel', actor: '', id: String(cluster.nextNumber()) } }))
}

/** Removes the cancelled mail. If the suspended invocation is cancelled too, the task becomes the cause that resumes it. */
export function applyCancel(cluster: Cluster, actor: Actor, task: Task): void {
  const cancel = task.cause.mail as Mail
  const matches = ({ cause: { mail }, order, letter }: Task): boolean =>
    (mail?.kind === 'tell' || mail?.kind === 'call') &&
    !letter &&
    order < task.order &&
    addressOf(mail) === addressOf(cancel) &&
    (!cancel.call || cancel.call === mail.call)
  const removed = actor.waiting.filter(matches)
  actor.waiting = actor.waiting.filter((each) => !matches(each))
  for (const { cause } of removed)
    if (cause.mail?.kind === 'call') post(cluster, actor, refusalOf(cause.mail, 'The call was cancelled.'))
  const { suspended } = actor
  const isByOperator = cancel.actor === ''
  if (suspended && (isByOperator || (!suspended.wasCancelled && matches({ ...suspended.origin, letter: undefined })))) {
    suspended.wasCancelled = true
    task.cause = { mail: { ...refusalOf(cancel, CANCELLED_SENTENCE), call: undefined, cancelled: true, id: cancel.id } }
  } else {
    actor.waiting = actor.waiting.filter((each) => each !== task)
  }
}

/** Extends a chain of waiting actors until it reaches the caller. */
function findCycle(cluster: Cluster, caller: Actor, chain: Actor[], visited: Set<Actor>): Actor[] | undefined {
  const last = chain.at(-1) as Actor
  if (last === caller) return chain
  if (visited.has(last)) return undefined
  visited.add(last)
  const answered = last.pendingMail.filter(isAnswer).map(addressOf)
  for (const callee of last.suspended?.wait.callees ?? []) {
    if (answered.includes(callee)) continue
    const [bot, name] = splitOnce(callee, '/')
    const cycle = findCycle(cluster, caller, [...chain, cluster.actor(bot || last.bot, name)], visited)
    if (cycle) return cycle
  }
  return undefined
}
