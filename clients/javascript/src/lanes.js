import { equal, hex, unhex } from './crypto.js'
import { SignetError } from './errors.js'

/**
 * The lanes of an inbox: for each signing key the last message that was handled. Numbers rise by one and each message names
 * the one before, signed by its author; no node can change that. So lanes tell what is new, and whether a node leaves out or
 * repeats something.
 *
 * Normally an inbox goes on where it was left. If its positions turn out not to be true, it is read again from the beginning:
 * then each lane, too, must begin anew and rise without gap, and what was handled before is passed over.
 */
export class Lanes {
  #state
  #isWhole
  /** While the inbox is read again: signing key → {n, link} of the last message that this reading has shown. */
  #shown = null
  /** Lanes that this reading has not shown as far as they were handled: signing key → n. */
  #behind = new Map()
  /** Links of messages that were too large to be delivered. */
  #leftOut = new Set()
  /** While the inbox is read again: link of the last message that was handled → its signing key. */
  #ends = new Map()
  /** Positions that were said to be gone, and that no lane has missed yet. Each explains one number that is left out. */
  gone

  /** isWhole: this store has read the inbox from its beginning, so every lane begins with 1. isAgain: it is to be read again. */
  constructor (state, { isWhole, isAgain }) {
    this.#state = state
    this.#isWhole = isWhole
    this.gone = state.get('gone') ?? 0
    if (isAgain) this.begin()
  }

  #handled (key) {
    return this.#state.get(`from/${key}`)
  }

  /** The inbox is read from its beginning from now on. */
  begin () {
    this.#behind = new Map(this.#state.under('from/').map(([key, { n }]) => [key, n]))
    this.#shown = this.#behind.size > 0 ? new Map() : null
    this.#ends = new Map(this.#state.under('from/').map(([key, { link }]) => [link, key]))
    this.#leftOut.clear()
    this.gone = 0
  }

  /** Is the inbox still read again, and not yet as far as it was? */
  get isAgain () {
    return this.#behind.size > 0
  }

  leaveOut ({ link }) {
    this.#leftOut.add(hex(link))
  }

  /** @param {{ link: Uint8Array }} entry */
  passGone ({ link }) {
    ++this.gone
    const key = this.#ends.get(hex(link))
    if (key && this.#shown) this.follow({ signingKey: unhex(key), n: this.#handled(key).n, link })
  }

  /** Why a node that tells the truth would not show this message here, or undefined. */
  judge (entry) {
    const key = hex(entry.signingKey)
    const last = this.#shown ? this.#shown.get(key) : this.#handled(key)
    const follows = last
      ? entry.n === last.n + 1 && equal(entry.previous, unhex(last.link))
      : entry.n === 1 || !this.#isWhole
    if (follows || (entry.n > (last?.n ?? 0) && this.#leftOut.has(hex(entry.previous)))) return undefined
    const missing = entry.n - 1 - (last?.n ?? 0)
    if (missing > 0 && missing <= this.gone) return undefined
    const facts = { position: entry.position, from: hex(entry.author) }
    const who = `of ${hex(entry.author)}`
    return entry.n <= (last?.n ?? 0)
      ? new SignetError('withheld', `In place of another message, position ${entry.position} shows n = ${entry.n} ${who} again`, facts)
      : new SignetError('withheld', `After n = ${last?.n ?? 0} ${who} comes n = ${entry.n}`, facts)
  }

  /** Was it handled before? Only what is read again can be. */
  isKnown (entry) {
    return this.#shown !== null && entry.n <= (this.#handled(hex(entry.signingKey))?.n ?? 0)
  }

  /** Two messages of one author under one number: the second one is not passed on. */
  findContradiction (entry) {
    const handled = this.#handled(hex(entry.signingKey))
    if (entry.n !== handled.n || handled.link === hex(entry.link)) return undefined
    return new SignetError('withheld', `${hex(entry.author)} has signed two messages as n = ${entry.n}; the second one, ${hex(entry.link)}, is not passed on`,
      { position: entry.position, from: hex(entry.author), link: hex(entry.link) })
  }

  /** This message has been shown. Returns whether the inbox has with it been read again as far as it was. */
  follow (entry) {
    const key = hex(entry.signingKey)
    const last = this.#shown ? this.#shown.get(key) : this.#handled(key)
    if (last || this.#isWhole) this.gone -= Math.min(this.gone, Math.max(0, entry.n - 1 - (last?.n ?? 0)))
    if (!this.#shown) return false
    this.#shown.set(key, { n: entry.n, link: hex(entry.link) })
    if (!(entry.n >= this.#behind.get(key))) return false
    this.#behind.delete(key)
    if (this.#behind.size > 0) return false
    this.#shown = null
    return true
  }
}
