import { createHash } from 'node:crypto'

/** Random choices that depend only on the seed and on the number of earlier choices. */
export class Random {
  #seed
  #count = 0

  /** @param {number} seed */
  constructor(seed) {
    this.#seed = seed
  }

  /** A number in [0, 1). */
  next() {
    return createHash('sha256').update(`${this.#seed}/${this.#count++}`).digest().readUInt32BE() / 2 ** 32
  }

  /** @param {number} probability */
  chance(probability) {
    return this.next() < probability
  }

  /** Undefined if there are no items. @template T @param {T[]} items @returns {T} */
  pick(items) {
    return items[Math.floor(this.next() * items.length)]
  }

  /** @template T @param {[number, T][]} items weights and values @returns {T} */
  weighted(items) {
    let rest = this.next() * items.reduce((sum, [weight]) => sum + weight, 0)
    return items.find(([weight]) => (rest -= weight) < 0)[1]
  }
}
