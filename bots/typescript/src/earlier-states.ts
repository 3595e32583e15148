import { BotError } from './errors.js'
import { containersOf } from './values.js'

/** Detects writes to the objects that `c.state` returned before a wait, because such writes would be lost. */
export class EarlierStates {
  readonly #states: unknown[] = []
  #snapshots: [object, unknown[]][] = []

  add(state: unknown): void {
    this.#states.push(state)
  }

  /** Call this when the current turn begins. Earlier turns were checked when they ran. */
  freeze(): void {
    this.#snapshots = [...containersOf(this.#states)].map((part) => [part, Object.entries(part).flat()])
  }

  check(current: unknown): void {
    const changed = this.#snapshots.filter(([part, before]) => !hasEntries(part, before))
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
