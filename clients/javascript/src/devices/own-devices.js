import { withConnection } from '../attachment.js'
import { unhex } from '../crypto.js'
import { presenceType } from '../signals.js'
import { ignoring, unique, wrong } from '../values.js'

/** @typedef {import('../connection.js').Connection} Connection */

/** How long a device that removes itself waits for its messages to be sent. */
const sendingMsMax = 5000

/**
 * Lists and removes the devices of this identity, and reports their changes.
 *
 * Durable: `reported/EVENT`, the version of the identity up to which a listener has had that event.
 */
export class OwnDevices {
  static uses = /** @type {const} */ ([
    'account',
    'attachment',
    'directory',
    'emit',
    'events',
    'invitations',
    'layers',
    'onTheSide',
    'readers',
    'recoveryKeys',
    'self',
    'sender',
    'signals',
    'state'
  ])

  #parts
  #hasUntoldChange = false

  /** @param {import('../parts.js').Parts<typeof OwnDevices.uses>} parts */
  constructor(parts) {
    this.#parts = parts
  }

  /** Oldest first. @param {Connection} connection @returns {Promise<import('signet-client').OwnDevice[]>} */
  async list(connection) {
    const { readers, self, directory, recoveryKeys, invitations } = this.#parts
    await readers.refresh(connection, [self.permalink])
    const versions = await directory.fetch(connection, unhex(self.permalink))
    const { devices, paper } = versions.at(-1)
    /** @type {(key: string) => Promise<import('signet-client').OwnDevice>} */
    const describe = async (key) => {
      if (key === paper)
        return {
          key,
          kind: 'recoveryKey',
          readsHistory: readers.of(self.permalink).able.includes(key),
          isInterrupted: recoveryKeys.isUnreturned(key)
        }
      const expires = invitations.expiryOf(key)
      return (await invitations.isUnused(connection, key))
        ? { key, kind: 'invitation', expires }
        : { key, kind: 'device' }
    }
    const oldestFirst = unique(versions.flatMap((/** @type {any} */ each) => each.devices))
    return Promise.all(oldestFirst.filter((key) => devices.includes(key)).map(describe))
  }

  /** @param {string} key */
  remove(key) {
    const { attachment, layers, self, account } = this.#parts
    let wasListed = false
    return withConnection(attachment, async (connection) => {
      await layers.ask('catchUp', connection)
      if (key === self.key) return this.#removeThisDevice(connection)
      await this.#parts.onTheSide(connection, account.load(connection))
      const isListed = (await self.newest(connection)).devices.includes(key)
      wasListed ||= isListed
      // An earlier attempt may have succeeded. Otherwise `change` refuses a key that is not listed.
      if (isListed || !wasListed) await self.change(connection, { remove: key })
      await account.save(connection)
    })
  }

  /** @param {Connection} connection */
  async #removeThisDevice(connection) {
    const { account, self, sender } = this.#parts
    const others = (await this.list(connection)).filter(({ key }) => key !== self.key)
    if (others.every(({ kind, isInterrupted }) => kind === 'invitation' || isInterrupted))
      throw wrong(
        'The last device of an identity cannot be removed, and neither an unused invitation nor an interrupted recovery key counts; add another device or a recovery key first'
      )
    await account.save(connection, self.key)
    await sender.whenIdle(sendingMsMax)
    // The node may close the connection before it answers.
    await self.change(connection, { remove: self.key }).catch(ignoring('revoked_key'))
  }

  /** On a new connection. */
  begin() {
    if (this.#hasUntoldChange) this.tellOthers()
  }

  /** The devices that are online would otherwise notice a change only within an hour. */
  tellOthers() {
    const { attachment, signals, self } = this.#parts
    const { connection } = attachment
    this.#hasUntoldChange = !connection
    if (connection) this.#parts.onTheSide(connection, signals.send([self.permalink], presenceType, 'devices'))
  }

  /** Reports each version of the identity once to the listeners, also if it was published while there were none. */
  reportChanges() {
    const { directory, self, state, events } = this.#parts
    /** @type {{ devices: string[] }[]} */
    const versions = directory.versions(self.permalink)
    for (const event of ['device', 'deviceRemoved']) {
      const reported = state.peek(`reported/${event}`)
      // A new device starts with the version in which it has replaced its invitation.
      const isStart = reported === undefined || self.stored.entry || self.stored.spent
      const known = self.identity.versions
      if (isStart && known > 0) state.set({ [`reported/${event}`]: known })
      if (isStart || reported >= versions.length || !events.has(event)) continue
      state.set({ [`reported/${event}`]: versions.length })
      for (let i = reported; i < versions.length; ++i) {
        const [having, lacking] = event === 'device' ? [versions[i], versions[i - 1]] : [versions[i - 1], versions[i]]
        for (const device of having.devices)
          if (!lacking.devices.includes(device)) this.#parts.emit(event, { who: self.permalink, device })
      }
    }
  }
}
