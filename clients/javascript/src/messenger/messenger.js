import { noteType } from '../box.js'
import { unbase64 } from '../crypto.js'
import { fileType } from '../files/tree.js'
import { Message } from '../message.js'
import { attempt, isHexId, readLine } from '../values.js'
import { Backlog } from './backlog.js'
import { Contacts } from './contacts.js'
import { Groups } from './groups.js'
import { Handover } from './handover.js'
import { History } from './history.js'
import { LateMembers } from './late-members.js'
import { Marks } from './marks.js'
import { OwnCopies } from './own-copies.js'
import { Posts } from './posts.js'
import { Unconfirmed } from './unconfirmed.js'

/** @typedef {import('../message.js').Facts} Facts */

/**
 * The recipient of an unsend cannot read notes, or is not in the cluster. `takeBack()` then sends a person an ordinary request, and
 * repeats the unsend of a post when the room bot is back.
 * @param {import('../errors.js').SignetError} error
 */
function ignoreIfNoReader(error) {
  if (!['not_for_here', 'not_private'].includes(error.code)) throw error
}

/** What `messenger: true` adds, and which of its parts takes which note (docs/protocol.md, 17.1). */
export class Messenger {
  #device
  #hasMissedMessages = false

  /** @param {import('../device.js').Device} device */
  constructor(device) {
    this.#device = device
    this.history = new History(device)
    this.marks = new Marks(device)
    this.ownCopies = new OwnCopies(device)
    this.contacts = new Contacts(device)
    this.groups = new Groups(device)
    this.posts = new Posts(device)
    this.unconfirmed = new Unconfirmed(device)
    this.lateMembers = new LateMembers(device)
    this.handover = new Handover(device)
    this.backlog = new Backlog(device)
  }

  /** The sections that a messenger adds to the account snapshot. */
  get snapshot() {
    const { state } = this.#device
    return {
      contacts: state.under('contact/').map(([, contact]) => contact),
      groups: this.groups.rosters.rows,
      recoveryParts: this.handover.recoveryParts,
      ...this.history.handedUnsends.section
    }
  }

  /** Returns the sections that it does not know. @param {Record<string, any>} sections */
  mergeSnapshot({ contacts = [], groups = [], recoveryParts = [], unsent = [], ...others }) {
    for (const contact of contacts) this.contacts.merge(contact)
    for (const [id, roster] of groups) this.groups.rosters.merge(id, roster)
    this.handover.mergeRecoveryParts(recoveryParts)
    this.history.handedUnsends.merge(unsent)
    return others
  }

  /**
   * The snapshot was outdated or lost, so the cluster may have been restored from a backup.
   * @param {Record<string, any>} [outdated] the sections of an outdated snapshot; none if it cannot be read
   */
  repairAfterRestore(outdated) {
    const rosters = attempt(() => new Map(outdated.groups))
    for (const { id, owner } of this.groups.rosters.all) {
      if (owner !== this.#device.self.permalink) continue
      if (outdated) this.lateMembers.begin(id, rosters?.get(id)?.counts)
      this.groups.requestRepair(id)
    }
    for (const [id] of this.groups.rosters.rows) this.groups.repeatLostLeave(id, rosters?.get(id)?.counts)
    this.tellOwn({ what: 'account' })
  }

  /** Notices a restore that has rolled back only what this device has sent. @param {import('../connection.js').Connection} connection */
  async checkLastSent(connection) {
    const { restores } = this.history
    const before = restores.tally
    if (!before.lastSent) return
    const tails = await this.#device.readers.refresh(connection, [], [before.lastSent.to])
    if (tails.get(before.lastSent.to)?.n < before.lastSent.n) restores.noteRollback(before)
  }

  /** A message was deleted before it was delivered. It may have changed a group. */
  noteGone() {
    this.#hasMissedMessages = true
  }

  /** All that was in the inbox at this time has been read. @param {import('../clock.js').Times | undefined} time */
  caughtUp(time) {
    this.posts.askForEarlierKeys() // before an incomplete handover counts as finished
    this.handover.caughtUp()
    this.posts.finishRecheck()
    this.unconfirmed.dropExpired()
    for (const { id } of this.#hasMissedMessages ? this.groups.rosters.all : []) this.groups.askOwner(id)
    this.#hasMissedMessages = false
    if (time) this.groups.keys.forget(time)
  }

  /** @param {import('../connection.js').Connection} connection */
  begin(connection) {
    this.marks.flush()
    this.groups.flush()
    this.contacts.greet(connection)
    this.lateMembers.checkResentPosts(connection)
  }

  /** @param {Error} error */
  end(error) {
    for (const part of [this.marks, this.contacts, this.groups]) part.end(error)
  }

  /**
   * Waits until what is in the inbox now has been read. Resolves with false if the connection ends first, or a handler may be waiting.
   * @param {import('../connection.js').Connection} connection
   */
  async catchUp(connection) {
    const { readers, inbox, receiver, attachment } = this.#device
    await readers.refresh(connection, [])
    const isBehind = (/** @type {number} */ end) =>
      receiver.isHolding ? inbox.begun < end : inbox.handled < end || inbox.isUnconfirmed
    const end = readers.inboxEnd
    while (isBehind(end) && !receiver.mayBeWaiting && !connection.isOver) await attachment.pause(10)
    return !isBehind(end)
  }

  /** A note to our other devices, if there are any. @param {object} fields @param {Uint8Array} [bytes] @param {object} [more] */
  tellOwn(fields, bytes, more) {
    const { self, directory, sender } = this.#device
    if (directory.known(self.permalink).devices.length > 1) return sender.note(self.permalink, fields, bytes, more)
  }

  /** A message of ours stands. Posts come back from their room. @param {import('../message.js').Draft} draft @param {any} outcome */
  async accepted(draft, { link, index, n }) {
    const { to, type, contentType, body, thread, replyTo, time, expires, version, sealed, group, isQuiet } = draft
    if (group) this.unconfirmed.add(draft, { link, index, n })
    const { permalink, key } = this.#device.self
    if (isQuiet || group || to === permalink) return
    this.history.restores.noteSent(to, n)
    const message = {
      to,
      type,
      contentType,
      thread,
      replyTo,
      time,
      expires,
      version,
      link,
      index,
      n,
      private: Boolean(sealed)
    }
    await this.#keepOwn({ ...message, bytes: unbase64(body), from: permalink, device: key })
    this.ownCopies.send(message, unbase64(body))
  }

  async #keepOwn(facts, holdsFile = false) {
    const isNew = !(await this.history.find(facts.link))
    const kept = await this.history.add({ ...facts, isRead: true })
    if (kept && holdsFile) this.#device.heldFiles.hold(facts)
    if (kept && isNew) this.#device.emit('sent', new Message(this.#device, kept))
  }

  /** Resolves once the notes are queued. `answered` resolves when the cluster has them, and rejects if it refuses one. @param {Facts} sent */
  async takeBack({ to, link, group }) {
    const { sender, self } = this.#device
    const note = { what: 'back', link }
    const notes = group ? [this.groups.postNote(group, note)] : [sender.note(to, note), this.tellOwn(note)]
    const answered = Promise.all(notes.map((each) => each?.catch(ignoreIfNoReader)))
    answered.catch(() => {}) // The caller may fail before it waits for this.
    await this.history.takeBack(self.permalink, link)
    return { answered }
  }

  /** The nodes have erased a message. If it is ours, the devices that have read it delete their copies. @param {string} link */
  async deleteCopies(link) {
    const { permalink } = this.#device.self
    const { from, to, group } = (await this.history.find(link)) ?? {}
    if (from !== permalink || to === permalink || group) return
    const { answered } = await this.takeBack({ to, link })
    await answered
  }

  /** A message or a note, opened. @param {Facts} facts @param {import('../cutoff.js').Standing} standing */
  async take(facts, standing) {
    const { self, clock } = this.#device
    const { position, index, link } = facts
    if (facts.private && facts.type === noteType) return this.#takeNote(facts, standing)
    if (await this.unconfirmed.takeRefusal(facts)) return
    const isOwnPost = facts.group && facts.from === self.permalink
    const isOld = position <= (self.stored.joined?.old ?? 0)
    const isUnacknowledged = this.#device.heldFiles.isUnacknowledged(facts)
    const isNewFile = isUnacknowledged && facts.type === fileType && !(isOwnPost && facts.device === self.key)
    if (isNewFile) await this.#device.heldFiles.refreshRule()
    if (isOwnPost) return this.#keepOwn(facts, isNewFile)
    const kept = await this.history.add({ ...facts, isRead: isOld })
    if (!kept && facts.expires <= clock.reached) this.#device.emit('gone', { position, index, link })
    if (!kept) return
    if (!isOld) this.marks.note(kept, 'delivered')
    if (isNewFile) this.#device.heldFiles.hold(facts)
    await this.backlog.hand(kept)
  }

  /** @param {Facts} facts @param {import('../cutoff.js').Standing} standing */
  async #takeNote(facts, standing) {
    const { fields: note, bytes } = readLine(facts.bytes)
    const { from, device } = facts
    const isOwn = from === this.#device.self.permalink
    if (isOwn && isHexId(note.message?.link)) {
      if (note.what === 'sent') await this.#keepOwn(this.ownCopies.read(note, bytes, facts))
      if (note.what === 'uncopied') await this.ownCopies.takeUncopied(note, facts)
    }
    await this.groups.takeNote(note, bytes, facts, standing)
    if (note.what === 'handover' && isOwn) await this.handover.take(note, bytes, facts)
    // Only the node says that such a note precedes the removal of its device.
    if (standing === 'unknown') return
    if (note.what === 'account' && isOwn) this.#device.account.changed()
    if (note.what === 'post') await this.posts.takeForwarded(note, bytes, facts)
    if (note.what === 'marks') await this.marks.take(note, facts)
    if (note.what === 'back' && isHexId(note.link)) {
      this.#device.keyRequests.drop(note.link, from)
      if (isOwn && device !== this.#device.self.key) await this.#device.unsends.followOtherDevice(note.link, facts)
      await this.history.takeBack(from, note.link)
    }
    if (note.what === 'contact' && isOwn) this.contacts.merge(note)
  }
}
