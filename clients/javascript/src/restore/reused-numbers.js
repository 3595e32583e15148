import { SignetError } from '../errors.js'

/** @typedef {{ n: number, link: string }} LaneEnd */

const rangesMax = 8

/**
 * A lane uses the numbers of its lost messages again. A newer backup still has those messages, so its restore replaces the later ones,
 * and the length of the lane does not show that.
 *
 * Durable: `reused/TO`: {restoredMs, ranges: [{first, last}]}, where `restoredMs` names the restore for which the lane was last checked.
 */
export class ReusedNumbers {
  static uses = /** @type {const} */ (['report', 'state'])

  #parts

  /** @param {import('../parts.js').Parts<typeof ReusedNumbers.uses>} parts */
  constructor(parts) {
    this.#parts = parts
  }

  /** @param {string} to @param {number} first @param {number} last */
  add(to, first, last) {
    const { state } = this.#parts
    const ranges = [...(state.get(`reused/${to}`)?.ranges ?? []), { first, last }].slice(-rangesMax)
    state.set({ [`reused/${to}`]: { restoredMs: state.get('restoredMs'), ranges } })
  }

  /** Reports the messages that a further restore may have replaced. @param {string} to @param {LaneEnd} tail at the node */
  check(to, tail) {
    const { state } = this.#parts
    const [reused, lane] = [state.get(`reused/${to}`), state.get(`lane/${to}`)]
    if (!reused || reused.restoredMs === state.get('restoredMs') || tail.link === lane.link) return
    /** @type {{ first: number }[]} */
    const matching = reused.ranges.filter((/** @type {any} */ { first, last }) => first <= tail.n && tail.n <= last)
    const first = Math.min(...matching.map((range) => range.first))
    if (first > lane.n) return
    this.add(to, first, lane.n)
    const what = `The cluster was restored again, and may have lost the messages n = ${first} to ${lane.n} to ${to}, which it had accepted`
    this.#parts.report(new SignetError('gap', what, { to }))
  }
}
