import { nameOfKey } from '../box.js'
import { hex, unhex } from '../crypto.js'
import { dayMs, isHexId } from '../values.js'

/** So often the cluster is asked whether an object still exists. */
const checkMs = 30 * dayMs
const checkedAtOnceMax = 200

/**
 * The keys of private objects, under `objectkey/OBJECT/NAME`: {secret, checked, audience}. They open nothing but the versions of one
 * object, so they are kept for as long as it exists. `audience` is set on the keys that this device has made.
 */
export class ObjectKeys {
  #device

  /** @param {import('../device.js').Device} device */
  constructor(device) {
    this.#device = device
  }

  /** @param {string} object */
  of(object) {
    return this.#device.state.under(`objectkey/${object}/`).map(([, { secret }]) => unhex(secret))
  }

  /** The key that this device has used for the same devices, if any. @param {string} object @param {string} audience */
  reusable(object, audience) {
    const found = this.#device.state.under(`objectkey/${object}/`).find(([, key]) => key.audience === audience)
    return found && unhex(found[1].secret)
  }

  /** @param {string} object @param {Uint8Array} secret @param {string} [audience] */
  keep(object, secret, audience) {
    const { state, account, clock } = this.#device
    const name = `objectkey/${object}/${nameOfKey(secret)}`
    if (state.get(name)) return
    state.set({ [name]: { secret: hex(secret), checked: clock.times?.cluster ?? 0, audience } })
    account.changed()
  }

  /** For the account snapshot. @returns {[string, string, number][]} */
  get rows() {
    return this.#device.state.under('objectkey/').map(([name, key]) => [name.slice(0, 64), key.secret, key.checked])
  }

  /** @param {[string, string, number][]} rows */
  merge(rows) {
    const { state } = this.#device
    for (const [object, secret, checked] of rows.filter((row) => isHexId(row[0]) && isHexId(row[1]))) {
      const name = `objectkey/${object}/${nameOfKey(unhex(secret))}`
      const known = state.get(name)
      if (!(known?.checked >= checked)) state.set({ [name]: { ...known, secret, checked } })
    }
  }

  /**
   * Deletes the keys of objects that no longer exist. This precedes every snapshot, so another device does not bring them back.
   * @param {import('../connection.js').Connection} connection
   */
  async prune(connection) {
    const { state, clock, readers } = this.#device
    const now = clock.times?.cluster
    const due = this.rows.filter(([, , checked]) => Math.abs(now - checked) > checkMs)
    for (const permalink of [...new Set(due.map(([object]) => object))].slice(0, checkedAtOnceMax)) {
      const keys = state.under(`objectkey/${permalink}/`)
      const answer = await connection.ask('object', { permalink, index: readers.index }).catch((error) => error)
      for (const [name, key] of keys) {
        const row = `objectkey/${permalink}/${name}`
        if (!(answer instanceof Error)) state.set({ [row]: { ...key, checked: now } })
        else if (answer['code'] === 'not_found' && now - key.checked > checkMs) state.shred({ [row]: null })
      }
    }
  }
}
