import { noteType } from '../box.js'
import { unbase64 } from '../crypto.js'
import { fileType } from '../files/tree.js'
import { Message } from '../message.js'
import { isHexId, mayBeUnawaited, readLine } from '../values.js'
import { Backlog } from './backlog.js'
import { Contacts } from './contacts.js'
import { DroppedNotes } from './dropped-notes.js'
import { Handover } from './handover.js'
import { History } from './history.js'
import { Marks } from './marks.js'
import { OwnCopies } from './own-copies.js'

/**
 * @typedef {import('../message.js').Facts} Facts
 * @typedef {'backlog' | 'contacts' | 'handover' | 'history' | 'marks' | 'ownCopies'} MessengerPart
 * @typedef {import('../parts.js').Core & Pick<Messenger, MessengerPart> & { messenger: Omit<Messenger, MessengerPart> }} UpToMessenger
 */
/** @template {readonly (keyof UpToMessenger)[]} Used @typedef {Pick<UpToMessenger, Used[number]>} MessengerParts */

/**
 * The recipient of an unsend cannot read notes, or is not in the cluster. `takeBack()` then sends a person an ordinary request, and
 * repeats the unsend of a post when the room bot is back.
 * @param {import('../errors.js').SignetError} error
 */
function ignoreIfNoReader(error) {
  if (!['not_for_here', 'not_private'].includes(error.code)) throw error
}

/** The layer of messengers: it creates their parts, answers the core's hooks, and routes notes (docs/protocol.md, 17.1). */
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
    'layers',
    'onTheSide',
    'options',
    'readers',
    'resends',
    'self',
    'sender',
    'state',
    'unsends'
  ])

  #parts

  /** @param {MessengerParts<typeof Messenger.uses>} parts */
  constructor(parts) {
    this.#parts = parts
    this.history = parts.create(History)
    this.marks = parts.create(Marks)
    this.ownCopies = parts.create(OwnCopies)
    this.droppedNotes = parts.create(DroppedNotes)
    this.contacts = parts.create(Contacts)
    this.handover = parts.create(Handover)
    this.backlog = parts.create(Backlog)
  }

  /** @type {import('../hooks.js').Hooks} */
  hooks = {
    load: () => this.history.load(),
    prepare: (connection) => this.#checkLastSent(connection),
    begin: (connection) => {
      this.marks.flush()
      this.contacts.greet(connection)
    },
    caughtUp: () => {
      this.handover.caughtUp()
      mayBeUnawaited(this.droppedNotes.sendCopies())
    },
    devicesChanged: () => this.handover.eraseUnowed(),
    finishWork: (msMax) =>
      Promise.all([
        Promise.race([this.backlog.whenIdle(), this.#parts.attachment.pause(msMax)]),
        this.contacts.sayGoodbye()
      ]),
    end: () => {
      this.marks.end()
      this.contacts.end()
    },
    close: () => this.history.close(),

    mayDeliver: () => this.backlog.resume(),
    handledMax: () => this.backlog.handledMax,
    takeMessage: (facts, standing) => this.take(facts, standing).then(() => true),
    delivered: () => this.history.restores.noteDelivery(),
    expectsGone: (link) => this.handover.isPart(link),
    inboxIsReadAgain: (hasChanged) => void (hasChanged && this.history.restores.noteChangedInbox()),
    needsRestricted: (facts) => this.handover.mayBeLatePart(facts),
    unreadable: (facts) => this.handover.noteUnreadable(facts),
    presence: (who, device, status) => this.contacts.hear(who, device, status),
    catchUp: (connection) => this.catchUp(connection),
    readInbox: () => this.readInbox(),

    copyOf: (draft) => this.ownCopies.draftFor(draft),
    publishing: () => this.history.restores.watchIndexes(),
    accepted: (message, place, copy) => this.#accepted(message, place, copy),
    refused: (message, error) => this.ownCopies.noteRefusal(message, error),
    dropped: (message) => this.droppedNotes.replace(message),
    takeBack: (sent) => this.takeBack(sent),
    deleteCopies: (link) => this.deleteCopies(link),

    snapshot: () => ({
      contacts: this.#parts.state.under('contact/').map(([, contact]) => contact),
      handoverLinks: this.handover.links,
      recoveryParts: this.handover.recoveryParts,
      ...this.history.handedUnsends.section
    }),
    mergeSnapshot: ({ contacts = [], handoverLinks = [], recoveryParts = [], unsent = [] }) => {
      for (const contact of contacts) this.contacts.merge(contact)
      this.handover.mergeLinks(handoverLinks)
      this.handover.mergeRecoveryParts(recoveryParts)
      this.history.handedUnsends.merge(unsent)
      return ['contacts', 'handoverLinks', 'recoveryParts', 'unsent']
    },
    snapshotIsOutdated: () => void this.tellOwn({ what: 'account' }),
    findInHistory: (link) => this.history.find(link),
    giveHistory: (key) => this.handover.give(key),
    giveHistoryToRecoveryKey: (key) => this.handover.giveToRecoveryKey(key),
    lostHistoryOfRecoveryKey: (key) => this.handover.requestRepeat(key)
  }

  /** Notices a restore that has rolled back only what this device has sent. @param {import('../connection.js').Connection} connection */
  async #checkLastSent(connection) {
    const before = this.history.restores.tally
    if (!before.lastSent) return
    const { to, n } = before.lastSent
    const tail = (await this.#parts.readers.refresh(connection, [], [to])).get(to)
    if (tail && tail.n < n) this.history.restores.noteRollback(before)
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
   * @param {import('../message.js').Draft} draft @param {import('../hooks.js').Place} place
   * @param {import('../hooks.js').Place} [copy] that was accepted in the same batch
   */
  async #accepted(draft, { link, index, n }, copy) {
    const { to, type, contentType, body, thread, replyTo, time, expires, version, sealed, group, isQuiet } = draft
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
    const place = copy && { copy: { index: copy.index, link: copy.link } }
    await this.#keepOwn({ ...message, ...place, bytes: unbase64(body), from: permalink, device: key })
    await this.ownCopies.withdraw(draft, link)
    if (!copy) this.ownCopies.send(message, unbase64(body))
  }

  /** The sending device waits for the outcome. A later copy corrects the log index of one that was accepted without its message. @param {Facts} sent */
  async #takeCopy(sent) {
    const { sender, resends } = this.#parts
    if (sender.isWaiting(sent.link)) return
    const known = await this.history.find(sent.link)
    if (known && known.index !== sent.index && sent.index !== sent.copy.index)
      resends.noteMoved({ ...known, link: sent.link, index: sent.index })
    await this.#keepOwn(sent)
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
    const notes = group
      ? [this.#parts.layers.ask('postNote', group, note)]
      : [sender.note(to, note), this.tellOwn(note)]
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
      if (note.what === 'sent') await this.#takeCopy(this.ownCopies.read(note, bytes, facts))
      if (note.what === 'uncopied') await this.ownCopies.takeUncopied(note, facts)
    }
    if (note.what === 'handover' && isOwn) await this.handover.take(note, bytes, facts)
    // Only the node says that such a note precedes the removal of its device.
    if (standing === 'unknown') return
    if (note.what === 'account' && isOwn) this.#parts.account.changed()
    if (note.what === 'marks') await this.marks.take(note, facts)
    if (note.what === 'back' && isHexId(note.link)) {
      this.#parts.keyRequests.drop(note.link, from)
      if (isOwn && device !== this.#parts.self.key) await this.#parts.unsends.followOtherDevice(note.link, facts)
      await this.history.takeBack(from, note.link)
    }
    if (note.what === 'contact' && isOwn) this.contacts.merge(note)
  }
}
