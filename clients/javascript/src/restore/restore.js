import { factsOf } from '../message.js'
import { hex } from '../crypto.js'
import { postIn } from '../receiver.js'
import { RecoveryReader } from './recovery-reader.js'
import { ReusedNumbers } from './reused-numbers.js'
import { UncheckedLanes } from './unchecked-lanes.js'

/** @typedef {import('../connection.js').Connection} Connection */

/**
 * Owns the recovery after a restore of the cluster. The other parts report here what they observe: a changed inbox, a shorter lane
 * or a message that is accepted again.
 */
export class Restore {
  static uses = /** @type {const} */ (['create', 'layers', 'readers', 'resends'])

  #parts
  #recoveryReader
  #reusedNumbers
  uncheckedLanes

  /** @param {import('../parts.js').Parts<typeof Restore.uses>} parts */
  constructor(parts) {
    this.#parts = parts
    this.#recoveryReader = parts.create(RecoveryReader)
    this.#reusedNumbers = parts.create(ReusedNumbers)
    this.uncheckedLanes = parts.create(UncheckedLanes)
  }

  /** @param {Uint8Array} cluster @param {string[]} records the key announcements of this identity, as a node shows them */
  keepOwnRecords(cluster, records) {
    this.#recoveryReader.keep(cluster, records)
  }

  /** @param {Connection} connection */
  publishLostKeys(connection) {
    return this.#recoveryReader.publishIfLost(connection)
  }

  /** @param {boolean} hasChanged false if the inbox is read again only because it was pruned */
  inboxIsReadAgain(hasChanged) {
    this.#parts.readers.distrustIndex()
    this.#parts.layers.tell('inboxIsReadAgain', hasChanged)
  }

  /** The inbox still has this entry, which was handled before. @param {any} entry */
  noteKnown(entry) {
    const post = postIn(factsOf(entry))
    if (post) this.#parts.layers.tell('knownPost', post.room)
  }

  /** The lane continues at the first of these numbers. @param {string} to @param {number} first @param {number} last */
  noteLostNumbers(to, first, last) {
    this.#reusedNumbers.add(to, first, last)
  }

  /** @param {string} to @param {import('./reused-numbers.js').LaneEnd} tail at the node */
  checkLane(to, tail) {
    this.#reusedNumbers.check(to, tail)
  }

  /**
   * A message that is accepted again after a restore of the cluster has no second outcome, but its room may refuse it.
   * @param {Connection} connection @param {{ messages: any[] }} batch @param {{ outcomes: any[] }} receipt
   */
  async noteResent(connection, { messages }, { outcomes }) {
    const { resends, layers } = this.#parts
    for (const [i, { message, n, link: bytes }] of messages.entries()) {
      const { code, index } = outcomes[i] ?? {}
      const isAgain = message.outcome === 'accepted'
      if (!['accepted', 'duplicate'].includes(code)) continue
      if (!(isAgain || message.replaces)) continue
      const link = hex(bytes)
      // If the receipt of the resend was lost, the message is a duplicate at its new index.
      const hasMoved = code === 'accepted' || link !== message.link || (index > 0 && index !== message.index)
      if (message.group && isAgain) layers.tell('acceptedAgain', connection, message, { link, index, n }, hasMoved)
      if (isAgain && !message.isQuiet) await resends.noteAcceptedAgain(message, { link, index })
      const earlier = isAgain ? message.link : message.replaces
      if (!message.isQuiet && earlier !== link) await resends.finish(earlier, message, { link, index })
    }
  }
}
