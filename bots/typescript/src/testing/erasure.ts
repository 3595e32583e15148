import type { Mail } from '../protocol.js'
import type { Cluster } from './cluster.js'
import { forgetLetter } from './letters.js'
import { Actor, endsWait, type Invocation } from './model.js'

export function erasePerson(cluster: Cluster, person: string): void {
  cluster.erased.add(person)
  for (const bot of cluster.bots.keys()) cluster.inbox(person, bot).length = 0
  for (const letter of cluster.letters.filter(({ actor }) => actor.person === person)) forgetLetter(cluster, letter)
  for (const [address, actor] of cluster.actors) {
    for (const row of actor.rows.values()) if (row.about === person) actor.rows.delete(row.key)
    for (const mail of actor.pendingMail) eraseFromMail(cluster, mail)
    eraseFromJournal(person, actor.suspended)
    const { steps, wait } = actor.suspended ?? {}
    if (!steps && wait?.blocks && wait.deadline) wait.deadline.due = Math.min(wait.deadline.due, cluster.now)
    if (actor.person !== person) continue
    const kept = { turns: actor.turns, waiting: actor.waiting.filter(endsWait) }
    cluster.actors.set(address, Object.assign(new Actor(actor.bot, actor.name), kept))
  }
  for (const { task, stopped } of cluster.letters) {
    if (task.cause.mail) eraseFromMail(cluster, task.cause.mail)
    eraseFromJournal(person, stopped)
  }
}

export function eraseFromMail(cluster: Cluster, mail: Mail): void {
  if (!mail.about || !cluster.erased.has(mail.about)) return
  if (mail.personal === false) mail.about = undefined
  else Object.assign(mail, { type: '', text: '', base64: undefined })
}

function eraseFromJournal(person: string, invocation: Invocation | undefined): void {
  if (invocation?.about === person || invocation?.signalledBy.has(person)) invocation.steps = undefined
  if (!invocation?.steps) return
  invocation.steps = invocation.steps.map((step) => {
    const rows = step.rows?.filter((row) => row.about !== person)
    return rows?.length === step.rows?.length ? step : { ...step, rows, lacks_rows: true }
  })
}
