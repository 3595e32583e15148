import { nameOfKey } from '../box.js'
import { hex, unhex } from '../crypto.js'
import { dayMs, isHexId } from '../values.js'

/** The interval between checks that an object still exists. */
const checkMs = 30 * dayMs
const checkedAtOnceMax = 200
/** About 2 MiB in the snapshot. */
export const strangerKeysMax = 10000

/** @typedef {[object: string, secret: string, checked: number, from?: string, index?: number]} Row */

/**
 * The keys of private objects, under `objectkey/OBJECT/NAME`: {secret, checked, audience, from, index}. They open nothing but the versions
 * of one object, so they are kept for as long as it exists. `audience` is set on the keys that this device has made. A key that was received
 * has the author and the log index of its first message.
 */
export class ObjectKeys {
  static uses = /** @type {const} */ (['account', 'clock', 'options', 'readers', 'self', 'state'])

  #parts

  /** @param {import('../parts.js').Parts<typeof ObjectKeys.uses>} parts */
  constructor(parts) {
    this.#parts = parts
  }

  /** @param {string} object */
  of(object) {
    return this.#parts.state.under(`objectkey/${object}/`).map(([, { secret }]) => unhex(secret))
  }

  /** The key that this device has used for the same devices, if any. @param {string} object @param {string} audience */
  reusable(object, audience) {
    const found = this.#parts.state.under(`objectkey/${object}/`).find(([, key]) => key.audience === audience)
    return found && unhex(found[1].secret)
  }

  /** @param {string} object @param {Uint8Array} secret @param {{ audience: string } | { from: string, index: number }} origin */
  keep(object, secret, origin) {
    const { state, account, clock } = this.#parts
    const name = `objectkey/${object}/${nameOfKey(secret)}`
    if (state.get(name)) return
    state.set({ [name]: { secret: hex(secret), checked: clock.times?.cluster ?? 0, ...origin } })
    account.changed()
  }

  get isEmpty() {
    return this.#parts.state.keysUnder('objectkey/').length === 0
  }

  /** @returns {Row[]} */
  get #rows() {
    const { state, self } = this.#parts
    return state.under('objectkey/').map(([name, { secret, checked, from, index }]) => {
      const object = name.slice(0, 64)
      return from && from !== self.permalink ? [object, secret, checked, from, index] : [object, secret, checked]
    })
  }

  /**
   * The keys for the account snapshot. Anybody can send an object, so those of strangers have a budget. The oldest are kept, so that
   * a flood displaces none.
   * @returns {{ rows: Row[], omitted: number }}
   */
  get snapshot() {
    const { state, options } = this.#parts
    const contacts = options.messenger
      ? state.under('contact/').map(([, each]) => each)
      : state.get('account/others')?.contacts
    const known = new Set(Array.isArray(contacts) ? contacts.map((contact) => contact?.name && contact.who) : [])
    const all = this.#rows
    const ofStrangers = all
      .filter(([, , , from]) => from && !known.has(from))
      .sort((a, b) => Number(a[4]) - Number(b[4]))
    const omitted = new Set(ofStrangers.slice(strangerKeysMax))
    return { rows: all.filter((row) => !omitted.has(row)), omitted: omitted.size }
  }

  /** @param {Row[]} rows */
  merge(rows) {
    const { state } = this.#parts
    for (const [object, secret, checked, from, index] of rows.filter((row) => isHexId(row[0]) && isHexId(row[1]))) {
      const name = `objectkey/${object}/${nameOfKey(unhex(secret))}`
      const known = state.get(name)
      // All devices then write the same snapshot.
      const origin = isHexId(from) &&
        Number.isSafeInteger(index) &&
        (!known || Number(index) < known.index) && { from, index }
      if (origin || !(known?.checked >= checked))
        state.set({
          [name]: { ...known, ...origin, secret, checked: known?.checked >= checked ? known.checked : checked }
        })
    }
  }

  /**
   * Deletes the keys of objects that no longer exist. This precedes every snapshot, so another device does not bring them back.
   * @param {import('../connection.js').Connection} connection
   */
  async prune(connection) {
    const { state, clock, readers } = this.#parts
    const now = clock.times?.cluster
    if (now === undefined) return
    const due = this.#rows.filter(([, , checked]) => Math.abs(now - checked) > checkMs)
    for (const permalink of [...new Set(due.map(([object]) => object))].slice(0, checkedAtOnceMax)) {
      const keys = state.under(`objectkey/${permalink}/`)
      const answer = await connection.ask('object', { permalink, index: readers.index }).catch((error) => error)
      for (const [name, key] of keys) {
        const row = `objectkey/${permalink}/${name}`
        if (!(answer instanceof Error)) state.set({ [row]: { ...key, checked: now } })
        else if (Reflect.get(answer, 'code') === 'not_found' && now - key.checked > checkMs)
          state.shred({ [row]: null })
      }
    }
  }
}
