import { hex } from './crypto.js'
import { isToMany } from './envelope.js'
import { SignetError } from './errors.js'
import { Seen } from './seen.js'

/**
 * @typedef {import('./state.js').State} State
 * @typedef {import('./message.js').InboxEntry} InboxEntry
 */

/** A bot's messages to multiple recipients form a separate lane, of which each recipient sees only some numbers. */
const laneOf = (/** @type {InboxEntry} */ entry) =>
  (entry.lane ??= `${isToMany(entry) ? 'many' : 'from'}/${hex(entry.signingKey)}`)

/**
 * The lanes of an inbox: for each signing key the last message that the inbox has shown. Numbers rise by one and each message names
 * the one before, signed by its author; no node can change that. So lanes tell whether a node leaves out or repeats something.
 *
 * Normally an inbox resumes at its stored position. If its positions turn out to be invalid, it is read again from the beginning:
 * then each lane, too, must begin again and rise without gap, and what was handled before is skipped (seen.js).
 */
export class Lanes {
  #state
  #seen
  #isWhole
  /** Links of messages that were too large to be delivered. */
  #leftOut = new Set()
  /** Lanes of which the application was told that their numbers are used again. */
  #reused = new Set()
  /**
   * The number of positions reported as deleted and not yet matched to a gap. Each accounts for one missing number in a
   * lane.
   */
  gone

  /**
   * isWhole: this store has read the inbox from its beginning, so every lane begins with 1. isAgain: it is to be read again.
   * @param {State} state @param {{ isWhole: boolean, isAgain: boolean }} fields
   */
  constructor(state, { isWhole, isAgain }) {
    this.#state = state
    this.#seen = new Seen(state)
    this.#isWhole = isWhole
    this.gone = state.get('gone') ?? 0
    if (isAgain) this.begin()
  }

  /** Resets the lanes before the inbox is read again from the start. */
  begin() {
    for (const kind of ['from/', 'many/']) {
      for (const [key] of this.#state.under(kind))
        this.#state.set({ ...this.#seen.keep(kind + key), [kind + key]: null })
    }
    this.#leftOut.clear()
    this.#reused.clear()
    this.gone = 0
  }

  /** @param {InboxEntry} entry */
  leaveOut({ link }) {
    this.#leftOut.add(hex(link))
  }

  passGone() {
    ++this.gone
  }

  /**
   * Returns an error if an honest node would not deliver this message here, and otherwise undefined.
   * @param {InboxEntry} entry
   */
  judge(entry) {
    const last = this.#state.peek(laneOf(entry))
    const lastN = last?.n ?? last ?? 0
    const follows = last
      ? entry.n === lastN + 1 && !isToMany(entry) && hex(entry.previous) === last.link
      : entry.n === 1 || !this.#isWhole
    if (follows || (entry.n > lastN && (isToMany(entry) || this.#leftOut.has(hex(entry.previous))))) return undefined
    const missing = entry.n - 1 - lastN
    if (missing > 0 && missing <= this.gone) return undefined
    const facts = { position: entry.position, from: hex(entry.author) }
    const who = `of ${hex(entry.author)}`
    return entry.n <= lastN
      ? new SignetError(
          'withheld',
          `In place of another message, position ${entry.position} shows n = ${entry.n} ${who} again`,
          facts
        )
      : new SignetError('withheld', `After n = ${lastN} ${who} comes n = ${entry.n}`, facts)
  }

  /** Was it handled before? @param {InboxEntry} entry */
  isKnown(entry) {
    return this.#seen.has(laneOf(entry), entry)
  }

  /**
   * Returns an error to report, once per lane, if this new message reuses the number of a handled one.
   * @param {InboxEntry} entry
   */
  findReuse(entry) {
    const lane = laneOf(entry)
    if (!this.#seen.isUsed(lane, entry.n) || this.#reused.has(lane)) return undefined
    this.#reused.add(lane)
    return new SignetError(
      'withheld',
      `${hex(entry.author)} has signed another message as n = ${entry.n}, which is passed on as a new one`,
      { position: entry.position, from: hex(entry.author), link: hex(entry.link) }
    )
  }

  /** The application has handled this message. @param {InboxEntry} entry */
  noteHandled(entry) {
    this.#seen.add(laneOf(entry), entry)
  }

  /** Advances the lane to this message. @param {InboxEntry} entry */
  follow(entry) {
    const lane = laneOf(entry)
    if (isToMany(entry)) return this.#state.share(lane, entry.n)
    const last = this.#state.peek(lane)
    if (last || this.#isWhole) this.gone -= Math.min(this.gone, Math.max(0, entry.n - 1 - (last?.n ?? 0)))
    this.#state.share(lane, { n: entry.n, link: hex(entry.link) })
  }
}
