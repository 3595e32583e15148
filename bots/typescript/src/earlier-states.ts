import { BotError } from './errors.js'
import { containersOf } from './values.js'

/** With more, only the last turn of a resumable handler checks them, which keeps the cost linear. */
const CHECKED_EACH_TURN_MAX = 256

/** Detects writes to the objects that `c.state` returned before a wait, because such writes would be lost. */
export class EarlierStates {
  readonly #snapshots = new Map<object, unknown[]>()

  add(state: unknown): void {
    for (const part of containersOf(state)) this.#snapshots.set(part, Object.entries(part).flat())
  }

  check(current: unknown, canCheckLater: boolean): void {
    if (canCheckLater && this.#snapshots.size > CHECKED_EACH_TURN_MAX) return
    const changed = [...this.#snapshots].filter(([part, before]) => !hasEntries(part, before))
    if (changed.length === 0) return
    const kept = containersOf(current)
    if (changed.some(([part]) => !kept.has(part)))
      throw new BotError('what c.state gave before an await was written to after it; read c.state again')
  }
}

function hasEntries(part: object, before: unknown[]): boolean {
  const now = Object.entries(part).flat()
  return now.length === before.length && now.every((item, index) => item === before[index])
}
