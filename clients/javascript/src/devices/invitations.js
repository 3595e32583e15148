import { withConnection } from '../attachment.js'
import { base64, hex, join, keyPair, readingPair } from '../crypto.js'
import { dayMs, wrong } from '../values.js'

/** @typedef {import('../connection.js').Connection} Connection */

const lifetimeMsDefault = 7 * dayMs
const lifetimeMsMax = 3650 * dayMs

/**
 * Invites devices, and removes the invitations that nobody has used in time. The key announcement of an invitation states its lifetime,
 * so senders and all devices of the identity know it.
 *
 * Durable: `invitation/KEY`, the expiry of an invitation that this device has made. It is 0 until the application has the invitation,
 * so an interrupted call is undone.
 */
export class Invitations {
  static uses = /** @type {const} */ (['account', 'attachment', 'clock', 'keys', 'layers', 'readers', 'self', 'state'])

  #parts
  /** The keys of the invitations that are being made. @type {Set<string>} */
  #making = new Set()

  /** @param {import('../parts.js').Parts<typeof Invitations.uses>} parts */
  constructor(parts) {
    this.#parts = parts
  }

  /** @param {{ expiresInMs?: number }} how */
  async make({ expiresInMs = lifetimeMsDefault }) {
    const { layers, attachment } = this.#parts
    if (!(typeof expiresInMs === 'number' && expiresInMs >= 60000 && expiresInMs <= lifetimeMsMax))
      throw wrong(`expiresInMs must be between one minute and ten years, not ${expiresInMs}`)
    return withConnection(attachment, async (current) => {
      // A messenger hands its history over, so it first reads all of it.
      const connection = (await layers.ask('readInbox')) ?? current
      const pair = keyPair()
      this.#making.add(hex(pair.publicKey))
      return this.#make(connection, pair, Math.ceil(expiresInMs / 60000)).finally(() =>
        this.#making.delete(hex(pair.publicKey))
      )
    })
  }

  /** @param {Connection} connection @param {import('../self.js').Pair} pair @param {number} minutes */
  async #make(connection, pair, minutes) {
    const { keys, state, readers, self, clock, account, layers } = this.#parts
    const key = hex(pair.publicKey)
    const reading = readingPair()
    await keys.announce(connection, { isRenewed: true })
    await this.removeExpired(connection)
    await state.save({ [`invitation/${key}`]: 0 })
    const earlier = keys.ended
    const isPrivate = keys.reads !== 0
    const retired = join(...earlier.map(({ publicKey }) => publicKey))
    const { equals } = await self.change(connection, {
      add: pair,
      retired,
      equals: isPrivate && self.stored.mayBeEqual
    })
    const { now } = clock
    await keys.publish(connection, pair, reading, 1, now, minutes)
    await account.save(connection)
    const old = readers.inboxEnd
    // The invitation has no key for the messages since the renewal above, so the handover must have them.
    await layers.ask('readInbox')
    const later = isPrivate && {
      update: equals ? self.stored.update : undefined,
      keys: [...earlier, reading].map(({ secret }) => hex(secret)),
      old,
      handed: await layers.ask('giveHistory', key)
    }
    const expires = now + minutes * 60000
    await state.save({ [`invitation/${key}`]: expires })
    return base64(join(JSON.stringify({ permalink: self.permalink, seed: hex(pair.seed), expires, ...later })))
  }

  /** Undefined unless this key may be an unused invitation. @param {string} key @returns {number | undefined} */
  expiryOf(key) {
    const { readers, self, state } = this.#parts
    const record = readers.of(self.permalink).records[key]
    const own = state.get(`invitation/${key}`)
    if (key === self.key || record?.step > 1) return undefined
    if (own === 0) return this.#making.has(key) ? undefined : 0
    const restored = state.peek('restoredMs') ?? 0
    return readers.expiryOf(record) ?? (own && Math.max(own, restored + lifetimeMsDefault))
  }

  /**
   * Stored data: a device that has joined with a client of 0.1.0 has announced no key, so only the node knows that its
   * invitation is used.
   * @param {Connection} connection @param {string} key
   */
  async wasUsed(connection, key) {
    const { acknowledged, lanes } = await connection.ask('account', { lanes_of: key })
    return acknowledged > 0 || lanes.length > 0
  }

  /** @param {Connection} connection @param {string} key */
  async isUnused(connection, key) {
    return this.expiryOf(key) !== undefined && !(await this.wasUsed(connection, key))
  }

  /** The node must have been asked about this identity on this connection. @param {Connection} connection */
  async removeExpired(connection) {
    const { self, clock, state } = this.#parts
    const listed = () => self.identity.devices
    for (const key of self.stored.update ? listed() : []) {
      const expiry = this.expiryOf(key) ?? Infinity
      if (expiry > clock.reached) continue
      if (await this.wasUsed(connection, key)) {
        state.set({ [`invitation/${key}`]: null })
        continue
      }
      await self.change(connection, { remove: key }).catch(async (error) => {
        if ((await self.newest(connection)).devices.includes(key)) throw error // Otherwise another device was faster.
      })
    }
    for (const [key] of state.under('invitation/')) {
      const isOpen = this.#making.has(key) || (listed().includes(key) && this.expiryOf(key) !== undefined)
      if (!isOpen) state.set({ [`invitation/${key}`]: null })
    }
  }
}
