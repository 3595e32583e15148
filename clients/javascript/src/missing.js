import { sortable } from './values.js'

/** @typedef {import('signet-client').Missing} Entry */

/** Anybody can send a message that cannot be read, so only the newest are listed. */
const listedMax = 1000

/** @param {import('./message.js').Facts} facts */
const keyOf = ({ index, link }) => `missing/${sortable(index)} ${link}`

/** The messages that have arrived and cannot be shown, under `missing/INDEX LINK`. */
export class Missing {
  static uses = /** @type {const} */ (['emit', 'state'])

  #parts

  /** @param {import('./parts.js').Parts<typeof Missing.uses>} parts */
  constructor(parts) {
    this.#parts = parts
  }

  /** @returns {Entry[]} */
  get all() {
    return this.#parts.state.under('missing/').map(([, stored]) => ({ ...stored, time: new Date(stored.time) }))
  }

  /** @param {import('./message.js').Facts} facts @param {string} reason @param {string} [chat] */
  add({ link, from, group, index, time }, reason, chat = group ?? from) {
    const { state } = this.#parts
    const key = keyOf({ index, link })
    if (state.get(key)?.reason === reason) return
    const entry = { link, from, chat, index, time, reason }
    const dropped = state.under('missing/').slice(0, 1 - listedMax)
    state.set({ ...Object.fromEntries(dropped.map(([name]) => [`missing/${name}`, null])), [key]: entry })
    this.#parts.emit('missing', { ...entry, time: new Date(time) })
  }

  /** @param {import('./message.js').Facts} facts */
  has(facts) {
    return Boolean(this.#parts.state.get(keyOf(facts)))
  }

  /** The message has been read after all. @param {import('./message.js').Facts} facts */
  remove(facts) {
    if (this.has(facts)) this.#parts.state.set({ [keyOf(facts)]: null })
  }
}
