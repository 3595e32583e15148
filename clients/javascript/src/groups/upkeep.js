import { SignetError } from '../errors.js'
import { unique } from '../values.js'
import { continued, listedBy } from './membership.js'
import { keysOf } from './names.js'
import { successorsMax } from './version.js'

/** @typedef {import('../connection.js').Connection} Connection */

const [retryMsMin, retryMsMax] = [1000, 600_000]

/**
 * Brings each room to the state that this device expects, one step at a time: it reads the record, supplies what the room lacks, makes
 * the stored changes, and releases the waiting posts. Every step follows from the store and the record, so any of them can be repeated.
 */
export class Upkeep {
  static uses = /** @type {const} */ ([
    'attachment',
    'changes',
    'closed',
    'conversion',
    'groupPosts',
    'messenger',
    'onTheSide',
    'posts',
    'records',
    'recordSync',
    'report',
    'roomRequests',
    'self',
    'state',
    'unconfirmed'
  ])

  #parts
  /** The groups that have work in progress or wait for a retry. @type {Map<string, { wake?: () => void, isDue: boolean }>} */
  #running = new Map()

  /** @param {import('./groups.js').GroupParts<typeof Upkeep.uses>} parts */
  constructor(parts) {
    this.#parts = parts
  }

  async startAll() {
    const { attachment, changes, records, recordSync, state } = this.#parts
    if (attachment.connection)
      await this.#parts.onTheSide(attachment.connection, recordSync.findNewGroups(attachment.connection))
    const unread = state.under('unread/').map(([id]) => id)
    for (const id of unique([...records.ids, ...unread, ...changes.of().map(([, { group }]) => group)])) this.start(id)
  }

  /** Without a connection, the next one starts it. @param {string} id */
  async start(id) {
    const { attachment } = this.#parts
    const running = this.#running.get(id)
    if (running) return Object.assign(running, { isDue: true }).wake?.()
    /** @type {{ wake?: () => void, isDue: boolean }} */
    const run = { isDue: true }
    this.#running.set(id, run)
    for (let retryMs = retryMsMin, isReported = false, connection; run.isDue && (connection = attachment.connection);) {
      run.isDue = false
      const obstacle = await this.#work(connection, id).catch((error) => error)
      if (!obstacle || this.#parts.closed) continue
      if (!connection.isOver) isReported = this.#noteObstacle(id, obstacle, isReported)
      await new Promise((resolve) => attachment.pause(retryMs).then((run.wake = () => resolve(null))))
      ;[run.isDue, retryMs] = [true, Math.min(2 * retryMs, retryMsMax)]
    }
    this.#running.delete(id)
  }

  /** Returns whether the application knows of it by now. @param {string} id @param {any} cause @param {boolean} isReported */
  #noteObstacle(id, cause, isReported) {
    const { changes, groupPosts, unconfirmed } = this.#parts
    const isMissing = ['not_found', 'not_for_here'].includes(cause.code)
    const advice = 'Ask the operator to deploy the current room bot: signet bot deploy /usr/lib/signet/bot_room'
    const what = 'The room bot is removed or too old, so the changes and unsends of a group wait for it'
    const error = isMissing ? new SignetError('not_for_here', what, { group: id, cause, advice }) : cause
    if (isMissing || error.code === 'delayed') changes.rejectCalls(id, error)
    const isNoticeable = groupPosts.has(id) || unconfirmed.hasRefused(id) || !(isMissing || error.code === 'delayed')
    if (isNoticeable && !isReported)
      this.#parts.report(isMissing ? new SignetError('delayed', what, { group: id, cause, advice }) : error)
    return isNoticeable || isReported
  }

  /** @param {Connection} connection @param {string} id */
  async #work(connection, id) {
    const { changes, conversion, recordSync, messenger, groupPosts, unconfirmed, posts } = this.#parts
    const isDue = () => recordSync.isUnread(id) || changes.of(id).length > 0 || unconfirmed.hasRefused(id)
    if (!isDue() && !conversion.isDue(id) && !this.#needsVersion(id) && !groupPosts.blocked.includes(id)) return
    await messenger.catchUp(connection)
    for (let isFirst = true; !connection.isOver; isFirst = false) {
      const [name, change] = changes.of(id)[0] ?? []
      if (isFirst || recordSync.isUnread(id)) await recordSync.read(id, change?.bot)
      await posts.release(id)
      if (recordSync.versionsInRoom(id) !== undefined) await this.#bringBack(connection, id)
      else if (conversion.isDue(id)) await conversion.advance(connection, id)
      else {
        unconfirmed.settle(id)
        if (groupPosts.has(id)) groupPosts.flush()
        if (name) await changes.advance(connection, name, change)
        else if (!(await this.#mend(connection, id))) return
      }
    }
  }

  /** @param {Connection} connection @param {string} id */
  async #bringBack(connection, id) {
    const { records, recordSync } = this.#parts
    const record = /** @type {import('./membership.js').GroupRecord} */ (records.find(id))
    const versions = record.versions.slice(recordSync.versionsInRoom(id))
    const isRenamed = versions.some(({ name }) => name !== '')
    const people = records
      .peopleOf(id)
      .members.filter((who) => isRenamed || versions.some(({ add }) => add.includes(who)))
    await records.refresh(connection, people)
    const keys = keysOf(
      record,
      people.filter((who) => !records.isErased(who))
    )
    const what = 'The room has lost the record of a group, which waits until an admin has been online'
    await this.#parts.roomRequests.submitOrDelay(id, { versions, keys }, what).catch((error) => {
      // The room cannot verify these versions. Their removals hold on this device, and an admin or their signer brings them back.
      const length = recordSync.versionsInRoom(id)
      if (!error.isRefused || !length) throw error
      records.put(id, continued(records.find(id) ?? record, length, []))
    })
  }

  /** An erased person or a device that this identity has removed signed the last vouched version. Those who have not read it may not trust it. @param {string} id */
  #needsVouching(id) {
    const { records, self } = this.#parts
    const { versions = [], vouched = 0 } = records.find(id) ?? {}
    const last = versions[vouched - 1]
    return last?.by === self.permalink ? !self.identity.devices.includes(last.device) : records.isErased(last?.by)
  }

  /** The removals that a restore has lost, and that the room still lacks. @param {string} id */
  #openRevocations(id) {
    const { revoked = [], versions = [], isOutside } = this.#parts.records.find(id) ?? {}
    const listed = listedBy(revoked.length > 0 && !isOutside ? versions : [])
    return revoked.filter((each) => listed.lacks(each))
  }

  /** @param {string} id */
  #needsVersion(id) {
    const { records, self } = this.#parts
    const { added, admins, successors } = records.peopleOf(id)
    if (!records.isWhole(id) || !admins.includes(self.permalink) || !records.isMember(id))
      return this.#openRevocations(id).some(({ isRefused }) => !isRefused)
    const lacksSuccessors = successors.length < Math.min(successorsMax, added.size - admins.length)
    return lacksSuccessors || this.#needsVouching(id) || this.#openRevocations(id).length > 0
  }

  /** Appends a version that no call has asked for. Resolves with false if none is needed. @param {Connection} connection @param {string} id */
  async #mend(connection, id) {
    const { changes, records, self } = this.#parts
    if (!this.#needsVersion(id)) return false
    const what = 'The room has not accepted a change of a group'
    if (records.peopleOf(id).admins.includes(self.permalink)) {
      const submission = await changes.plan(connection, { group: id, vouches: this.#needsVouching(id) })
      if (submission) await this.#parts.roomRequests.submitOrDelay(id, submission, what)
      return Boolean(submission)
    }
    // The room believes any present or former member who shows a lost version. If it does not, only this device keeps the removal until an admin repeats it.
    const open = this.#openRevocations(id).filter(({ isRefused }) => !isRefused)
    const { lost } = open.findLast(({ who }) => who !== self.permalink) ?? open[0]
    const repeated = open.filter((each) => each.lost.link === lost.link)
    const [demote, remove] = [true, false].map((kind) =>
      repeated.filter(({ isDemotion }) => isDemotion === kind).map(({ who }) => who)
    )
    await this.#parts.roomRequests
      .submitOrDelay(id, { versions: changes.sign(id, [{ remove, demote }]), lost: [lost] }, what)
      .catch((error) => {
        if (!error.isRefused) throw error
        const record = /** @type {import('./membership.js').GroupRecord} */ (records.find(id))
        const revoked = record.revoked.map((each) =>
          each.lost.link === lost.link ? { ...each, isRefused: true } : each
        )
        records.put(id, { ...record, revoked })
      })
    return true
  }
}
