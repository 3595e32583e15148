import { base64, join, unbase64 } from '../crypto.js'
import { SignetError } from '../errors.js'
import { fromStored } from '../message.js'
import { attempt, dayMs, inParts, textOf } from '../values.js'

const prefixes = ['chain/', 'readers/', 'contact/', 'group/', 'groupkey/', 'post/', 'history/']
const partBytes = 160000
const lifeMs = 30 * dayMs

/** What a new device gets from an old one, as private notes through their inbox. */
export class Handover {
  #device

  /** @param {import('../device.js').Device} device */
  constructor(device) {
    this.#device = device
  }

  /** Resolves with the position of the inbox that it covers. @param {string} to the key of the device, or of a paper */
  async give(to, isForPaper = false) {
    const {
      state,
      sender,
      self,
      inbox: { handled }
    } = this.#device
    const values = prefixes.flatMap((prefix) =>
      state
        .under(prefix)
        .filter(([, value]) => !(isForPaper && value.expires))
        .map((each) => [prefix, ...each])
    )
    const parts = inParts(join(JSON.stringify(values)), partBytes)
    const expires = isForPaper ? undefined : Date.now() + lifeMs
    await Promise.all(
      parts.map((bytes, part) =>
        sender.note(self.permalink, { what: 'handover', for: to, part, parts: parts.length }, bytes, { expires })
      )
    )
    return handled
  }

  /** @param {any} note @param {Uint8Array} bytes @param {import('../message.js').Facts} facts */
  async take(note, bytes, { index, link, expires }) {
    const { state, self, messenger, client } = this.#device
    if (note.for !== self.stored.joined?.as || state.get('isHandedOver')) return
    state.set({ [`handover/${String(note.part).padStart(9, '0')}`]: { bytes: base64(bytes), index, link } })
    if (note.part !== note.parts - 1) return
    const parts = state.under('handover/')
    const values =
      parts.length === note.parts &&
      attempt(() => JSON.parse(textOf(join(...parts.map(([, each]) => unbase64(each.bytes))))))
    if (!values)
      this.#device.report(new SignetError('withheld', 'A part of the history for this device is gone; invite it again'))
    for (const [prefix, key, value] of values || []) this.#merge(prefix, key, value)
    await state.save({ ...Object.fromEntries(parts.map(([key]) => [`handover/${key}`, null])), isHandedOver: true })
    for (const [, place] of expires ? parts : []) await client.erase(place).catch(() => {}) // else it ends by itself
    await messenger.groups.release()
    this.#device.emit('history')
  }

  #merge(prefix, key, value) {
    const {
      state,
      messenger: { contacts, groups, history }
    } = this.#device
    const standing = state.get(prefix + key)
    if (prefix === 'contact/') contacts.merge(value)
    else if (prefix === 'group/') groups.merge(key, value)
    else if (prefix === 'history/') history.add(fromStored(value))
    else if (prefix === 'readers/')
      state.set({
        [prefix + key]: { ...(standing ?? value), wasPrivate: value.wasPrivate || standing?.wasPrivate, at: 0 }
      })
    else if (
      prefixes.includes(prefix) &&
      (standing === undefined || (prefix === 'chain/' && value.versions > standing.versions))
    )
      state.set({ [prefix + key]: value })
  }
}
