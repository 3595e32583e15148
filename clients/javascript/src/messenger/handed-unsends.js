import { isHexId } from '../values.js'

/** @typedef {import('../message.js').Facts} Facts */

/**
 * A handover stays on the nodes unchanged, but an erasure or a restore can delete the unsend of a message in it. The account snapshot
 * therefore lists such messages, and a new device leaves them out (docs/protocol.md, section 20.2).
 *
 * Durable: `handedUntil`, a time that no message in a handover exceeds; and `handedUnsend/LINK`.
 */
export class HandedUnsends {
  static uses = /** @type {const} */ (['account', 'state'])

  #parts

  /** @param {import('./messenger.js').MessengerParts<typeof HandedUnsends.uses>} parts */
  constructor(parts) {
    this.#parts = parts
  }

  /** @returns {number} */
  get #until() {
    return this.#parts.state.get('handedUntil') ?? 0
  }

  /** The section of the account snapshot. @returns {{ unsent?: [until: number, links: string[]] }} */
  get section() {
    const links = this.#parts.state.under('handedUnsend/').map(([link]) => link)
    return this.#until > 0 ? { unsent: [this.#until, links.sort()] } : {}
  }

  /** @param {[until?: number, links?: string[]]} section */
  merge([until = 0, links = []]) {
    if (Number.isFinite(until) && until > this.#until) this.#parts.state.set({ handedUntil: until })
    for (const link of links.filter(isHexId)) this.#add(link)
  }

  /** A handover includes this message. @param {Facts} message */
  noteHanded({ time }) {
    if (time > this.#until) this.#parts.state.set({ handedUntil: Math.max(time, Date.now()) })
  }

  /** A message of the history was unsent. @param {Facts} message */
  noteUnsent({ time, link }) {
    if (time > this.#until) return
    this.#add(link)
    this.#parts.account.changed()
  }

  /** @param {string} link */
  has(link) {
    return this.#parts.state.get(`handedUnsend/${link}`) !== undefined
  }

  /** @param {string} link */
  #add(link) {
    if (!this.has(link)) this.#parts.state.set({ [`handedUnsend/${link}`]: true })
  }
}
