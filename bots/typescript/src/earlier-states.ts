import { BotError } from './errors.js'
import { containersOf } from './values.js'

/** With more, a turn that suspends checks only the newest state, which keeps the cost linear. The last turn checks all. */
const CHECKED_EACH_TURN_MAX = 256

/** Detects writes to the objects that `c.state` returned before a wait, because such writes would be lost. */
export class EarlierStates {
  readonly #snapshots = new Map<object, [string, unknown][]>()
  #newest = new Set<object>()

  add(state: unknown): void {
    this.#newest = containersOf(state)
    for (const part of this.#newest) this.#snapshots.set(part, Object.entries(part))
  }

  check(current: unknown, canCheckLater: boolean): void {
    const parts = canCheckLater && this.#snapshots.size > CHECKED_EACH_TURN_MAX ? this.#newest : this.#snapshots.keys()
    const changed = [...parts].filter((part) => !hasEntries(part, this.#snapshots.get(part) ?? []))
    if (changed.length === 0) return
    const kept = containersOf(current)
    if (changed.some((part) => !kept.has(part)))
      throw new BotError('what c.state gave before an await was written to after it; read c.state again')
  }
}

function hasEntries(part: object, before: [string, unknown][]): boolean {
  const now = Object.entries(part)
  return (
    now.length === before.length && now.every(([key, value], at) => key === before[at]?.[0] && value === before[at][1])
  )
}
