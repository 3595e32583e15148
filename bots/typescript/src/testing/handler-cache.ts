// Gives a request its journal. A long journal is not replayed in every turn, because that would take quadratic time.
import type { JournalStep, TurnRequest, TurnResult } from '../protocol.js'

/** The first `length` of the steps. Turns share that list, which only grows. */
export interface Journal {
  steps: JournalStep[]
  length: number
  isResumable: boolean
}

/** Shorter journals are always replayed, so that a test notices a handler that is not deterministic. */
const CACHED_JOURNAL_MIN = 32
/** Several environments may share a bot. */
let lastKey = 0

export function copyJson<T>(value: T): T {
  return JSON.parse(JSON.stringify(value))
}

/** Serves either turns or steps. */
export class HandlerCache {
  readonly #known = new WeakMap<JournalStep[], { key: number; seen: number; config: string }>()

  /** The request and the result pass through JSON, as they do on a node. */
  async run(
    turn: (request: TurnRequest) => Promise<TurnResult>,
    request: TurnRequest,
    journal?: Journal
  ): Promise<TurnResult> {
    const runWith = async (fields: Partial<TurnRequest>) => copyJson(await turn(copyJson({ ...request, ...fields })))
    if (!journal?.isResumable || journal.length < CACHED_JOURNAL_MIN || request.given_up !== undefined)
      return runWith({ journal: journal?.steps.slice(0, journal.length) })
    const { steps, length } = journal
    const isStep = request.step !== undefined
    const config = JSON.stringify(request.config)
    const known = this.#known.get(steps)
    const key = known?.key ?? ++lastKey
    this.#known.set(steps, { key, seen: isStep ? length : length + 1, config })
    const runFrom = (from: number) => runWith({ journal: steps.slice(from, length), cache: { key, from, drop: [] } })
    const result = await runFrom(known?.config === config && (isStep || known.seen === length) ? known.seen : 0)
    return result.needs_journal ? runFrom(0) : result
  }
}
