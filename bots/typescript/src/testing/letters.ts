// Dead letters.
import type { TurnResult } from '../protocol.js'
import type { Cluster } from './cluster.js'
import { endsWait, type Actor, type Letter, type Task } from './model.js'

/** The errors of the dead letters that only report something, and that no retry can resolve. */
export const REPORTS = {
  lateAnswer: "the actor has completed this call after the caller's deadline; drop this letter",
  unawaitedCallback: 'a callback was used, but its handler ended without waiting for that signal; drop this letter',
  journalDeleted: 'the journal of this handler was deleted by erasure or retention; drop this letter',
  mailErased: 'the content of this mail was erased with its person, so no handler can run; drop this letter'
}

/** If the task was to end the wait of a handler, the letter takes over that handler's journal. */
export function addLetter(cluster: Cluster, actor: Actor, task: Task, result: TurnResult, resumes: boolean): Letter {
  const failure = { error: result.error ?? '', trace: result.trace ?? '' }
  if (task.letter) {
    Object.assign(task.letter.shown, failure)
    return task.letter
  }
  const shown = { letter: ++cluster.lettersEver, bot: actor.bot, actor: actor.name, ...failure }
  const release = { program: cluster.newestOf(actor.bot), moved: false }
  const letter: Letter = { shown, actor, task, release, outside: [] }
  if (resumes && endsWait(task)) {
    letter.stopped = actor.suspended
    actor.suspended = undefined
  }
  cluster.letters.push(letter)
  return letter
}

export function retryLetter(cluster: Cluster, letter: Letter): void {
  const { actor, task, shown } = letter
  if (Object.values(REPORTS).includes(shown.error) || actor.waiting.some((each) => each.letter === letter)) return
  letter.outside = letter.outside.filter(({ name }) => !name.startsWith('signet:rejected-safe/'))
  actor.waiting.push({ ...cluster.task(task.cause), isDeadline: task.isDeadline, letter })
}

export function forgetLetter(cluster: Cluster, letter: Letter): void {
  const { actor } = letter
  cluster.letters = cluster.letters.filter((each) => each !== letter)
  actor.waiting = actor.waiting.filter((task) => task.letter !== letter)
  if (actor.attempts?.task.letter === letter) actor.attempts = undefined
  if (actor.stoppedBy === letter) actor.stoppedBy = undefined
}
