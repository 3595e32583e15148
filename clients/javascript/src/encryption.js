import { keyForDevices } from './box.js'
import { base64, hash, hex, unbase64 } from './crypto.js'
import { SignetError } from './errors.js'
import { mayShare } from './lineage.js'
import { wrong } from './values.js'

/**
 * The key of a queued message. `at`: when it was last validated. `audience`: a digest of its recipients. `version`: of a group.
 * @typedef {{ secret: string, head: string, at: number, audience?: string, devices?: string, version?: { number: number, link: string } }} StoredKey
 * @typedef {{ sealed?: StoredKey, unreadableOn?: string[] }} Choice
 */

/** @type {(key: import('./box.js').BoxKey) => StoredKey} */
export const storedKey = ({ secret, head }) => ({ secret: base64(secret), head: base64(head), at: Date.now() })
const digestOf = (/** @type {unknown[]} */ ...values) => hex(hash('audience', JSON.stringify(values)).subarray(0, 16))

/** Chooses for whom a message is encrypted, from what `Readers` knows now. docs/security/privacy.md has the table. */
export class Encryption {
  static uses = /** @type {const} */ (['directory', 'events', 'keyRequests', 'layers', 'objectKeys', 'readers', 'self'])

  #parts

  /** @param {import('./parts.js').Parts<typeof Encryption.uses>} parts */
  constructor(parts) {
    this.#parts = parts
  }

  /**
   * Keeps the message's current key if it is still valid. Throws if the message must be refused.
   * @param {any} message @returns {Choice}
   */
  choose(message) {
    if (message.group) return this.#forGroup(message)
    if (message.privacy === 'off') return {}
    const isForBot = message.privacy === 'preferred' && this.#parts.readers.isBot(message.to)
    return isForBot ? this.#inPlaintext(message, 'bot') : this.#forPerson(message)
  }

  /** @param {{ to: string, tag: string }} message @param {string} reason @returns {Choice} */
  #inPlaintext({ to, tag }, reason) {
    this.#parts.events.tellClear({ to, tag, reason })
    return { sealed: undefined }
  }

  /** @param {any} message @returns {Choice} */
  #forGroup(message) {
    const choice = this.#parts.layers.ask('keyForPost', message) ?? { sealed: message.sealed }
    if (!choice.sealed) throw wrong('A post needs Signet.open({ messenger: true })')
    return choice
  }

  /** @param {any} message @returns {Choice} */
  #forPerson({ to, tag, privacy, version, sealed, forDevice, forVersions, isQuiet }) {
    const { readers, self, objectKeys } = this.#parts
    const { versions, keys, unable, asksForPlaintext, isBot, readsNotes } = readers.of(to)
    if (versions === 0)
      throw new SignetError('not_for_here', `The message to ${to} was refused (not_for_here)`, { to, tag })
    const reason = isBot ? 'bot' : 'no_key'
    if (privacy === 'preferred' && asksForPlaintext) return this.#inPlaintext({ to, tag }, reason)
    if (keys.length === 0) {
      const what = `${to} cannot read private messages (${reason}); nothing was sent`
      throw new SignetError('not_private', what, { to, tag, reason })
    }
    // A messenger asks for the key of such a message. A message that has a key may have been sent already.
    if (!readsNotes && !sealed && !isQuiet && readers.hasOnlyStaleKeys(to)) {
      const what = `${to} has not connected since the cluster was restored from an old backup, and may have deleted the announced encryption key; nothing was sent`
      const advice = 'Ask the recipient to connect, and then send the message again.'
      throw new SignetError('not_private', what, { to, tag, reason: 'stale_key', advice })
    }
    this.#parts.keyRequests.noteAddressed(to)
    if (forDevice) return this.#forDevice(to, forDevice, sealed)
    const ours = readers.of(self.permalink)
    // A key that opens earlier posts must not reach a device that was recovered while its note was queued.
    if (forVersions < versions + ours.versions)
      throw new SignetError('not_private', 'The devices have changed since a key was queued; it was not sent', {
        to,
        reason: 'stale_key'
      })
    const audience = digestOf(keys, ours.able)
    if (sealed?.audience === audience) return { sealed }
    // The versions of an object share a key for as long as they go to the same devices.
    const devices = version && digestOf(to, versions, ours.versions)
    const secret = version && objectKeys.reusable(version.permalink, devices)
    const key = storedKey(keyForDevices([...new Set([...keys, ...ours.keys])], secret))
    return { sealed: { ...key, audience, devices }, unreadableOn: unable }
  }

  /**
   * History and old keys must not reach a device that was recovered without them. The other devices are included, because the
   * `signet` command reports every note that it cannot decrypt. This device is included, so that it can answer a
   * request for the key.
   * @param {string} to @param {string} target @param {StoredKey} [sealed] @returns {Choice}
   */
  #forDevice(to, target, sealed) {
    const { directory, readers, self } = this.#parts
    const { lineages } = directory.known(to)
    const { able, records } = readers.of(to)
    const entitled = able.filter((device) => mayShare(lineages, device, target))
    if (entitled.length === 0)
      throw new SignetError('not_private', `The device ${target} cannot read private messages; nothing was sent`, {
        to,
        reason: 'no_key'
      })
    const isAuthor = (/** @type {string} */ device) => to === self.permalink && device === self.key
    const keys = able.filter((device) => entitled.includes(device) || isAuthor(device)).map((each) => records[each].key)
    const audience = digestOf(keys)
    return { sealed: sealed?.audience === audience ? sealed : { ...storedKey(keyForDevices(keys)), audience } }
  }

  /** The cluster has accepted this message. @param {any} message */
  accepted({ version, sealed }) {
    if (version && sealed)
      this.#parts.objectKeys.keep(version.permalink, unbase64(sealed.secret), { audience: sealed.devices })
  }
}
