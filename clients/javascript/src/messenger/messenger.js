import { noteType } from '../box.js'
import { unbase64 } from '../crypto.js'
import { fileType } from '../files/tree.js'
import { Charters } from '../groups/charters.js'
import { Gaps } from '../groups/gaps.js'
import { GroupKeys } from '../groups/group-keys.js'
import { GroupNotes } from '../groups/group-notes.js'
import { GroupPosts } from '../groups/group-posts.js'
import { GroupSync } from '../groups/group-sync.js'
import { Proposals } from '../groups/proposals.js'
import { Rooms } from '../groups/rooms.js'
import { Rosters } from '../groups/rosters.js'
import { Unannounced } from '../groups/unannounced.js'
import { Message } from '../message.js'
import { isHexId, mayBeUnawaited, readLine } from '../values.js'
import { Backlog } from './backlog.js'
import { Contacts } from './contacts.js'
import { DroppedNotes } from './dropped-notes.js'
import { Groups } from '../groups/groups.js'
import { Handover } from './handover.js'
import { History } from './history.js'
import { LateMembers } from '../groups/late-members.js'
import { Marks } from './marks.js'
import { OwnCopies } from './own-copies.js'
import { PostConfirmations } from '../groups/post-confirmations.js'
import { Posts } from '../groups/posts.js'
import { Unconfirmed } from '../groups/unconfirmed.js'
import { UnprovenChanges } from '../groups/unproven-changes.js'

/** @typedef {import('../message.js').Facts} Facts */

/**
 * The recipient of an unsend cannot read notes, or is not in the cluster. `takeBack()` then sends a person an ordinary request, and
 * repeats the unsend of a post when the room bot is back.
 * @param {import('../errors.js').SignetError} error
 */
function ignoreIfNoReader(error) {
  if (!['not_for_here', 'not_private'].includes(error.code)) throw error
}

/** Creates the parts that `messenger: true` adds, and routes notes to them (docs/protocol.md, 17.1). */
export class Messenger {
  static uses = /** @type {const} */ ([
    'account',
    'attachment',
    'client',
    'clock',
    'confirmed',
    'create',
    'emit',
    'heldFiles',
    'inbox',
    'keyRequests',
    'onTheSide',
    'options',
    'readers',
    'self',
    'sender',
    'state',
    'unsends'
  ])

  #parts
  #hasMissedMessages = false

  /** @param {import('../parts.js').MessengerParts<typeof Messenger.uses>} parts */
  constructor(parts) {
    this.#parts = parts
    this.history = parts.create(History)
    this.marks = parts.create(Marks)
    this.ownCopies = parts.create(OwnCopies)
    this.droppedNotes = parts.create(DroppedNotes)
    this.contacts = parts.create(Contacts)
    this.rosters = parts.create(Rosters)
    this.groupKeys = parts.create(GroupKeys)
    this.groups = parts.create(Groups)
    this.charters = parts.create(Charters)
    this.proposals = parts.create(Proposals)
    this.rooms = parts.create(Rooms)
    this.groupNotes = parts.create(GroupNotes)
    this.groupPosts = parts.create(GroupPosts)
    this.groupSync = parts.create(GroupSync)
    this.unannounced = parts.create(Unannounced)
    this.posts = parts.create(Posts)
    this.gaps = parts.create(Gaps)
    this.postConfirmations = parts.create(PostConfirmations)
    this.unprovenChanges = parts.create(UnprovenChanges)
    this.unconfirmed = parts.create(Unconfirmed)
    this.lateMembers = parts.create(LateMembers)
    this.handover = parts.create(Handover)
    this.backlog = parts.create(Backlog)
  }

  /** The sections that a messenger adds to the account snapshot. */
  get snapshot() {
    const { state } = this.#parts
    const groups = this.rosters.rows
    return {
      contacts: state.under('contact/').map(([, contact]) => contact),
      groups,
      charters: groups.filter(([id]) => this.charters.versionOf(id) > 0).map(([id]) => [id, this.charters.rowOf(id)]),
      handoverLinks: this.handover.links,
      recoveryParts: this.handover.recoveryParts,
      ...this.history.handedUnsends.section
    }
  }

  /** Returns the sections that it does not know. @param {Record<string, any>} sections */
  mergeSnapshot({
    contacts = [],
    groups = [],
    charters = [],
    handoverLinks = [],
    recoveryParts = [],
    unsent = [],
    ...others
  }) {
    for (const contact of contacts) this.contacts.merge(contact)
    this.handover.mergeLinks(handoverLinks)
    for (const [id, row] of charters) this.charters.merge(id, row)
    for (const [id, roster] of groups) this.rosters.merge(id, roster)
    this.handover.mergeRecoveryParts(recoveryParts)
    this.history.handedUnsends.merge(unsent)
    return others
  }

  /** A message was deleted before it was delivered. It may have changed a group. */
  noteGone() {
    this.#hasMissedMessages = true
  }

  /** All that was in the inbox at this time has been read. @param {import('../clock.js').Times | undefined} time */
  caughtUp(time) {
    this.posts.askForEarlierKeys() // before an incomplete handover counts as finished
    this.handover.caughtUp()
    this.postConfirmations.ask()
    this.unconfirmed.dropExpired()
    this.proposals.resume()
    this.rooms.replaceDropped()
    mayBeUnawaited(this.droppedNotes.sendCopies())
    this.charters.watchAdmins()
    this.groupSync.introduceDevice()
    for (const { id } of this.#hasMissedMessages ? this.rosters.all : []) this.groupSync.ask(id)
    this.#hasMissedMessages = false
    if (time) this.groupKeys.forget(time)
  }

  /** @param {import('../connection.js').Connection} connection */
  begin(connection) {
    this.marks.flush()
    this.groupPosts.flush()
    this.contacts.greet(connection)
    this.lateMembers.checkResentPosts(connection)
  }

  /** @param {Error} error */
  end(error) {
    for (const part of [this.marks, this.contacts, this.groupPosts, this.proposals]) part.end(error)
  }

  /**
   * Waits until what is in the inbox now has been read, or the connection has ended. It never waits for a message handler, which may be
   * the caller.
   * @param {import('../connection.js').Connection} connection
   */
  async catchUp(connection) {
    const { readers, inbox, attachment } = this.#parts
    await readers.refresh(connection, [])
    const end = readers.inboxEnd
    while ((inbox.handled < end || inbox.isUnconfirmed) && !connection.isOver) {
      this.backlog.letInboxContinue()
      await attachment.pause(10)
    }
  }

  /** Repeats `catchUp` across connections. Resolves with the connection on which it has finished. */
  async readInbox() {
    for (;;) {
      const connection = await this.#parts.confirmed()
      await this.#parts.onTheSide(connection, this.catchUp(connection))
      if (!connection.isOver) return connection
    }
  }

  /** A note to our other devices, if there are any. @param {object} fields @param {Uint8Array} [bytes] @param {object} [more] */
  tellOwn(fields, bytes, more) {
    const { self, sender } = this.#parts
    if (self.identity.devices.length > 1) return sender.note(self.permalink, fields, bytes, more)
  }

  /**
   * Records a message that the cluster has accepted. A post enters the history only when its room forwards it.
   * @param {import('../message.js').Draft} draft @param {any} outcome
   */
  async accepted(draft, { link, index, n }) {
    const { to, type, contentType, body, thread, replyTo, time, expires, version, sealed, group, isQuiet } = draft
    if (group) this.unconfirmed.add(draft, { link, index, n })
    const { permalink, key } = this.#parts.self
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

  /** @param {Facts} facts */
  async #keepOwn(facts, holdsFile = false) {
    const isNew = !(await this.history.find(facts.link))
    const kept = await this.history.add({ ...facts, isRead: true })
    if (kept && holdsFile) this.#parts.heldFiles.hold(facts)
    if (kept && isNew) this.#parts.emit('sent', new Message(this.#parts, kept))
  }

  /** Resolves once the notes are queued. `answered` resolves when the cluster has them, and rejects if it refuses one. @param {Facts} sent */
  async takeBack({ to, link, group }) {
    const { sender, self } = this.#parts
    const note = { what: 'back', link }
    const notes = group ? [this.groupPosts.postNote(group, note)] : [sender.note(to, note), this.tellOwn(note)]
    const accepted = Promise.all(notes.map((each) => each?.catch(ignoreIfNoReader)))
    const deleteOwnCopy = () => this.history.takeBack(self.permalink, link)
    // The author may have been removed from the group. The members then keep the post, and so does the author.
    /** @type {Promise<unknown>} */
    const answered = group ? accepted.then(deleteOwnCopy) : accepted
    mayBeUnawaited(answered) // The caller may fail before it waits for this.
    if (!group) await deleteOwnCopy()
    return { answered }
  }

  /** The nodes have erased a message. If it is ours, the devices that have read it delete their copies. @param {string} link */
  async deleteCopies(link) {
    const { permalink } = this.#parts.self
    const { from, to, group } = (await this.history.find(link)) ?? {}
    if (from !== permalink || to === permalink || group) return
    const { answered } = await this.takeBack({ to, link })
    await answered
  }

  /**
   * Handles a message or a note after decryption.
   * @param {Facts} facts @param {import('../cutoff.js').Standing} standing
   */
  async take(facts, standing) {
    const { self, clock } = this.#parts
    const { position, index, link } = facts
    if (facts.private && facts.type === noteType) return this.#takeNote(facts, standing)
    if ((await this.unconfirmed.takeRefusal(facts)) || (await this.rooms.takeRefusal(facts))) return
    const isOwnPost = facts.group && facts.from === self.permalink
    // After a recovery, `read` is how far the lost devices had come. Their read marks follow the stored history.
    const { old = 0, read } = self.stored.joined ?? {}
    const isOld = position <= Math.min(old, read ?? old)
    const isRead = isOld && !(read !== undefined && this.#parts.state.get('isHandedOver'))
    const isUnacknowledged = this.#parts.heldFiles.isUnacknowledged(facts)
    const isNewFile = isUnacknowledged && facts.type === fileType && !(isOwnPost && facts.device === self.key)
    if (isNewFile) await this.#parts.heldFiles.refreshRule()
    if (isOwnPost) return this.#keepOwn(facts, isNewFile)
    const kept = await this.history.add({ ...facts, isRead })
    if (!kept && facts.expires <= clock.reached) this.#parts.emit('gone', { position, index, link })
    if (!kept) return
    if (!isOld) this.marks.note(kept, 'delivered')
    if (isNewFile) this.#parts.heldFiles.hold(facts)
    await this.backlog.hand(kept)
  }

  /** @param {Facts} facts @param {import('../cutoff.js').Standing} standing */
  async #takeNote(facts, standing) {
    const { fields: note, bytes } = readLine(facts.bytes)
    const { from, device } = facts
    const isOwn = from === this.#parts.self.permalink
    if (isOwn && isHexId(note.message?.link)) {
      if (note.what === 'sent') await this.#keepOwn(this.ownCopies.read(note, bytes, facts))
      if (note.what === 'uncopied') await this.ownCopies.takeUncopied(note, facts)
    }
    await this.groupNotes.takeNote(note, bytes, facts, standing)
    if (note.what === 'handover' && isOwn) await this.handover.take(note, bytes, facts)
    // Only the node says that such a note precedes the removal of its device.
    if (standing === 'unknown') return
    if (note.what === 'account' && isOwn) this.#parts.account.changed()
    if (note.what === 'post') await this.posts.takeForwarded(note, bytes, facts)
    if (note.what === 'marks') await this.marks.take(note, facts)
    if (note.what === 'back' && isHexId(note.link)) {
      this.#parts.keyRequests.drop(note.link, from)
      if (isOwn && device !== this.#parts.self.key) await this.#parts.unsends.followOtherDevice(note.link, facts)
      await this.history.takeBack(from, note.link)
    }
    if (note.what === 'contact' && isOwn) this.contacts.merge(note)
  }
}
