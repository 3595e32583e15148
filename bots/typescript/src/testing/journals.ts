import { DEADLINE_TIMER, addressOf } from '../protocol.js'
import type { JournalStep, Suspension, TurnRequest, TurnResult } from '../protocol.js'
import type { Cluster } from './cluster.js'
import type { Journal } from './handler-cache.js'
import { KIB, rowSize, sum } from './limits.js'
import { endsWait, type Actor, type Invocation, type Release, type Task } from './model.js'

const JOURNAL_BYTES_MAX = 2048 * KIB
const RESUMABLE_JOURNAL_BYTES_MAX = 16_384 * KIB

export interface Turn {
  actor: Actor
  task: Task
  release: Release
  resumed?: Invocation
  request: TurnRequest
  journal?: Journal
}

/** Suspends, continues or ends the invocation. Returns an error, and changes nothing, if the journal gets too large. */
export function updateJournal(cluster: Cluster, turn: Turn, result: TurnResult): string | undefined {
  const { actor, task, resumed, request } = turn
  const update = result.journal
  const endsRetriedJournal = task.letter && endsWait(task)
  if (update === 'end' && !endsRetriedJournal) actor.suspended = undefined
  if (typeof update !== 'object') return undefined
  const step = makeStep(request, update)
  const size = (resumed?.size ?? 0) + Buffer.byteLength(step.request) + sum(step.rows ?? [], rowSize)
  const limit = update.resumable ? RESUMABLE_JOURNAL_BYTES_MAX : JOURNAL_BYTES_MAX
  if (size > limit) return `the journal of this handler would have ${size} bytes, and ${limit} are allowed`
  const wait = makeWait(cluster, turn, update, result)
  const { mail } = task.cause
  const steps = resumed?.steps ?? []
  steps.push(step)
  actor.suspended = {
    release: { program: turn.release.program, moved: false },
    steps,
    size,
    origin: resumed?.origin ?? task,
    about: resumed?.about ?? (mail?.personal === false ? undefined : mail?.about),
    signalledBy: resumed?.signalledBy ?? new Set(),
    isPinned: Boolean(resumed?.isPinned || wait.blocks || actor.attempts?.pin),
    wasRetried: Boolean(resumed?.wasRetried || task.letter),
    wasCancelled: Boolean(resumed?.wasCancelled),
    wait
  }
  return undefined
}

function makeStep(request: TurnRequest, { awaits, fingerprint, keeps_state }: Suspension): JournalStep {
  const { contract, config, journal, begun, moved, checkpoints, state, ranges = [], ...inputs } = request
  const recorded = {
    ...inputs,
    state: keeps_state ? state : null,
    ranges: ranges.map((range) => ({ ...range, rows: [] }))
  }
  const rows = new Map(ranges.flatMap((range) => range.rows.map((row) => [row.key, row])))
  return { request: JSON.stringify(recorded), awaits, fingerprint, has_state: keeps_state, rows: [...rows.values()] }
}

function makeWait(cluster: Cluster, turn: Turn, update: Suspension, result: TurnResult): Invocation['wait'] {
  const loneCall = update.blocks ? undefined : result.mail?.find(({ kind }) => kind === 'call')
  const due_ms = loneCall?.deadline_ms ?? update.deadline_ms
  const continued = update.continues ? turn.resumed?.wait : undefined
  const delay = continued?.delay ?? cluster.now - turn.request.now_ms
  const started = (update.steps ?? []).map((step) => ({ ...cluster.task({}), step: { ...step, failures: 0 } }))
  return {
    ...update,
    length: continued?.length ?? (turn.journal?.length ?? 0) + 1,
    attempts: [...(continued?.attempts ?? []), ...started],
    number: continued?.number ?? turn.request.number,
    blocks: Boolean(update.blocks || loneCall),
    callees: loneCall ? [addressOf(loneCall)] : (update.callees ?? []),
    deadline: due_ms ? makeDeadline(cluster, due_ms, delay) : undefined,
    delay
  }
}

function makeDeadline(cluster: Cluster, due_ms: number, delay: number): Task {
  const timer = { name: DEADLINE_TIMER, due_ms, id: String(cluster.nextNumber()) }
  return { ...cluster.task({ timer }, due_ms + delay), isDeadline: true }
}
