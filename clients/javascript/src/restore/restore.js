import { SignetError } from '../errors.js'
import { factsOf } from '../message.js'
import { hex } from '../crypto.js'
import { postIn } from '../receiver.js'
import { attempt } from '../values.js'
import { RecoveryReader } from './recovery-reader.js'
import { ReusedNumbers } from './reused-numbers.js'
import { UncheckedLanes } from './unchecked-lanes.js'

/** @typedef {import('../connection.js').Connection} Connection */

/**
 * Owns the recovery after a restore of the cluster. The other parts report here what they observe: a changed inbox, an outdated account
 * snapshot, a shorter lane or a message that is accepted again. This class decides what is repaired, and what the application is told.
 */
export class Restore {
  static uses = /** @type {const} */ ([
    'create',
    'groupKeys',
    'groupSync',
    'history',
    'lateMembers',
    'messenger',
    'readers',
    'report',
    'resends',
    'rosters',
    'self',
    'state',
    'unconfirmed'
  ])

  #parts
  #recoveryReader
  #reusedNumbers
  uncheckedLanes
  /** While the inbox is read again: the groups of which it has not shown an earlier post yet. @type {Set<string>} */
  #unseenGroups = new Set()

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

  /** Notices a restore that has rolled back only what this device has sent. @param {Connection} connection */
  async checkLastSent(connection) {
    const { history, readers } = this.#parts
    const before = history?.restores.tally
    if (!before?.lastSent) return
    const { to, n } = before.lastSent
    const tail = (await readers.refresh(connection, [], [to])).get(to)
    if (tail && tail.n < n) history?.restores.noteRollback(before)
  }

  /** @param {Record<string, any>} [outdated] the sections of the account snapshot; none if it is lost */
  snapshotIsOutdated(outdated) {
    const { messenger, groupSync } = this.#parts
    groupSync?.repairAfterRestore(outdated && (attempt(() => new Map(outdated.groups)) ?? new Map()))
    messenger?.tellOwn({ what: 'account' })
  }

  /**
   * A restored room does not list a member who was added after the backup, and forwards nothing to them until an admin repairs it.
   * It also uses its numbers again, so they show no gap. The only evidence is that the inbox has lost every earlier post.
   * @param {boolean} hasChanged false if the inbox is read again only because it was pruned
   */
  inboxIsReadAgain(hasChanged) {
    const { readers, groupKeys, rosters, self, state, history } = this.#parts
    readers.distrustIndex()
    groupKeys?.retire()
    if (!hasChanged) return
    const joined = rosters?.all.filter(({ id, owner }) => owner !== self.permalink && state.get(`post/${id}`))
    this.#unseenGroups = new Set(joined?.map(({ id }) => id))
    history?.restores.noteChangedInbox()
  }

  /** The inbox still has this entry, which was handled before. @param {any} entry */
  noteKnown(entry) {
    this.#unseenGroups.delete(postIn(factsOf(entry))?.room)
  }

  noteDelivery() {
    this.#parts.history?.restores.noteDelivery()
  }

  /** The inbox has been read to its end. */
  caughtUp() {
    const what =
      'The inbox has lost all earlier posts of a group, so posts that are sent before an admin has been online may be missing'
    for (const group of this.#unseenGroups) this.#parts.report(new SignetError('withheld', what, { group }))
    this.#unseenGroups.clear()
  }

  /** The lane continues at the first of these numbers. @param {string} to @param {number} first @param {number} last */
  noteLostNumbers(to, first, last) {
    this.#reusedNumbers.add(to, first, last)
  }

  /** @param {string} to @param {import('./reused-numbers.js').LaneEnd} tail at the node */
  checkLane(to, tail) {
    this.#reusedNumbers.check(to, tail)
  }

  /** A receipt shows a restore if it has a log index that was used before. @param {() => Promise<any>} publish */
  async watchIndexes(publish) {
    const { history } = this.#parts
    const before = history?.restores.tally
    const receipt = await publish()
    for (const { code, index } of receipt.outcomes)
      if (before && code === 'accepted') history?.restores.noteAccepted(index, before)
    return receipt
  }

  /**
   * A message that is accepted again after a restore of the cluster has no second outcome, but its room may refuse it.
   * @param {Connection} connection @param {{ messages: any[] }} batch @param {{ outcomes: any[] }} receipt
   */
  async noteResent(connection, { messages }, { outcomes }) {
    const { resends, lateMembers, unconfirmed } = this.#parts
    for (const [i, { message, n, link: bytes }] of messages.entries()) {
      const { code, index } = outcomes[i] ?? {}
      const isAgain = message.outcome === 'accepted'
      if (!['accepted', 'duplicate'].includes(code)) continue
      if (isAgain || message.isOfEarlierRun) lateMembers?.noteLateRequest(message)
      if (!(isAgain || message.replaces)) continue
      const link = hex(bytes)
      // If the receipt of the resend was lost, the message is a duplicate at its new index.
      const hasMoved = code === 'accepted' || link !== message.link || (index > 0 && index !== message.index)
      if (message.group && isAgain) {
        if (hasMoved) unconfirmed?.addResent(message, { link, index, n })
        lateMembers?.noteResentPost(connection, message)
      }
      if (isAgain && !message.isQuiet) await resends.noteAcceptedAgain(message, { link, index })
      const earlier = isAgain ? message.link : message.replaces
      if (!message.isQuiet && earlier !== link) await resends.finish(earlier, message, { link, index })
    }
  }
}
