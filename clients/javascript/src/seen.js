import { hex } from './crypto.js'

/**
 * @typedef {import('./state.js').State} State
 * @typedef {import('./message.js').InboxEntry} InboxEntry
 */

/** Of each lane the last 256 links are kept, in rows of 16, so that a message rewrites little. */
const rowLinks = 16
const rowsKept = 16
const marksKept = 16
const fingerprintOf = (/** @type {string} */ link) => link.slice(0, 16)

/**
 * Adds a high-water mark for dropped links, and removes the marks that it covers. Each restore can temporarily add one.
 * @param {{ n: number, time: number }[]} marks @param {{ n: number, time: number }} fields
 */
function withMark(marks, { n, time }) {
  if (marks.some((each) => each.n >= n && each.time >= time)) return marks
  return [...marks.filter((each) => each.n > n || each.time > time), { n, time }].slice(-marksKept)
}

/**
 * Which messages the application has handled. A number proves nothing: after a restore of the cluster, authors and bots use numbers again.
 * So recent messages are known by their links. An older one counts as handled only if a message with at least its number, and at least
 * the time that its author gave it, was handled and has been dropped from those links.
 *
 * Stored for each lane: `seen/LANE` {count, highest, dropped: [{n, time}]} and `links/LANE/ROW` {links, n, time}.
 */
export class Seen {
  #state

  /** @param {State} state */
  constructor(state) {
    this.#state = state
  }

  /**
   * Stored data: stores of 0.2.0 or earlier have only the last number of a lane, as `from/KEY` or `many/KEY`. Its time is that of
   * the next new message.
   * @param {string} lane
   */
  #summary(lane) {
    const stored = this.#state.peek(`seen/${lane}`)
    if (stored) return stored
    const last = this.#state.get(lane)
    const n = last?.n ?? last ?? 0
    return { count: 0, highest: n, dropped: n > 0 ? [{ n, link: last.link }] : [] }
  }

  /** What to store so that this lane no longer depends on `from/KEY` or `many/KEY`. @param {string} lane */
  keep(lane) {
    return { [`seen/${lane}`]: this.#summary(lane) }
  }

  /** @param {string} lane @param {InboxEntry} entry */
  has(lane, { n, link, timeMs }) {
    const { count, highest, dropped } = this.#summary(lane)
    if (n > highest) return false
    const fingerprint = fingerprintOf(hex(link))
    for (let row = Math.floor(count / rowLinks), left = rowsKept + 1; row >= 0 && left >= 0; --row, --left) {
      if (this.#state.get(`links/${lane}/${row}`)?.links.includes(fingerprint)) return true
    }
    return dropped.some((/** @type {any} */ mark) =>
      n === mark.n && mark.link ? mark.link === hex(link) : n <= mark.n && timeMs <= (mark.time ?? Infinity)
    )
  }

  /** Whether a message with this number, or a higher one, was handled. @param {string} lane @param {number} n */
  isUsed(lane, n) {
    return n <= this.#summary(lane).highest
  }

  /** @param {string} lane @param {InboxEntry} entry */
  add(lane, { n, link, timeMs }) {
    const summary = this.#summary(lane)
    const rowAt = (/** @type {number} */ count, back = 0) => `links/${lane}/${Math.floor(count / rowLinks) - back}`
    // A new row starts when numbers restart, because a row's mark must not cover messages that were never handled.
    const newest = this.#state.peek(rowAt(summary.count))
    const beginsAgain = n <= newest?.n
    const count = beginsAgain ? Math.ceil(summary.count / rowLinks) * rowLinks : summary.count
    const { links, time } = (count === summary.count ? newest : this.#state.get(rowAt(count))) ?? { links: [], time: 0 }
    const row = { links: [...links, fingerprintOf(hex(link))], n, time: Math.max(time, timeMs) }
    // Only a row that the next message extends is worth keeping parsed.
    if (row.links.length < rowLinks) this.#state.share(rowAt(count), row)
    else this.#state.set({ [rowAt(count)]: row })
    let dropped = summary.dropped.map((/** @type {any} */ mark) => ('time' in mark ? mark : { time: timeMs, ...mark }))
    const leaving = links.length === 0 && this.#state.get(rowAt(count, rowsKept + 1))
    if (leaving) {
      dropped = withMark(dropped, leaving)
      this.#state.set({ [rowAt(count, rowsKept + 1)]: null })
    }
    this.#state.share(`seen/${lane}`, { count: count + 1, highest: Math.max(summary.highest, n), dropped })
  }
}
