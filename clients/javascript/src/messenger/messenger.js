import { noteType } from '../box.js'
import { unbase64 } from '../crypto.js'
import { Message } from '../message.js'
import { isHexId, readLine } from '../values.js'
import { Contacts } from './contacts.js'
import { Groups } from './groups.js'
import { Handover } from './handover.js'
import { History } from './history.js'
import { Marks } from './marks.js'

/** @typedef {import('../message.js').Facts} Facts */

/** A handler that holds a message longer may be waiting for us. */
const heldMsMax = 250

/** What `messenger: true` adds, and which of its parts takes which note (docs/protocol.md, 17.1). */
export class Messenger {
  #device

  /** @param {import('../device.js').Device} device */
  constructor(device) {
    this.#device = device
    this.history = new History(device)
    this.marks = new Marks(device)
    this.contacts = new Contacts(device)
    this.groups = new Groups(device)
    this.handover = new Handover(device)
  }

  /** @param {import('../connection.js').Connection} connection */
  begin(connection) {
    this.marks.flush()
    this.groups.flush()
    this.contacts.greet(connection)
  }

  /** @param {Error} error */
  end(error) {
    for (const part of [this.history, this.marks, this.contacts, this.groups]) part.end(error)
  }

  /** Waits until what is in the inbox now has been read. @param {import('../connection.js').Connection} connection */
  async catchUp(connection) {
    const { readers, inbox, receiver, attachment } = this.#device
    await readers.refresh(connection, [])
    const isBehind = (end) =>
      receiver.heldSince === undefined
        ? inbox.handled < end
        : inbox.begun < end && Date.now() - receiver.heldSince < heldMsMax
    for (const end = readers.inboxEnd; isBehind(end) && !connection.isOver; ) await attachment.pause(10)
  }

  /** A note to our other devices, if there are any. @param {object} fields @param {Uint8Array} [bytes] @param {object} [more] */
  tellOwn(fields, bytes, more) {
    const { self, directory, sender } = this.#device
    if (directory.known(self.permalink).devices.length > 1) sender.note(self.permalink, fields, bytes, more)
  }

  /** A message of ours stands. Posts come back from their room. @param {import('../message.js').Draft} draft @param {any} outcome */
  accepted(
    { to, type, contentType, body, thread, replyTo, time, expires, version, sealed, group, isQuiet },
    { link, index, n }
  ) {
    const { permalink, key } = this.#device.self
    if (isQuiet || group || to === permalink) return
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
    this.#keepOwn({ ...message, bytes: unbase64(body), from: permalink, device: key })
    try {
      this.tellOwn({ what: 'sent', message }, unbase64(body), { expires })
    } catch (error) {
      this.#device.report(error) // too large with what the note adds
    }
  }

  #keepOwn(facts) {
    const isNew = !this.history.find(facts.link)
    const kept = this.history.add({ ...facts, isRead: true })
    if (kept && isNew) this.#device.emit('sent', new Message(this.#device, kept))
  }

  /** @param {Facts} sent */
  takeBack({ to, link, group }) {
    const { sender, self } = this.#device
    const note = { what: 'back', link }
    if (group) this.groups.postNote(group, note)
    else sender.note(to, note)
    if (!group) this.tellOwn(note)
    this.history.takeBack(self.permalink, link)
  }

  /** A message or a note, opened. @param {Facts} facts */
  async take(facts) {
    const { self, receiver } = this.#device
    if (facts.private && facts.type === noteType) return this.#takeNote(facts)
    if (facts.group && facts.from === self.permalink) return this.#keepOwn(facts)
    const isOld = facts.position <= self.stored.joined?.old
    const kept = this.history.add({ ...facts, isRead: isOld })
    if (!kept) return
    if (!isOld) this.marks.note(kept, 'delivered')
    await receiver.hand(kept)
  }

  async #takeNote(facts) {
    const { fields: note, bytes } = readLine(facts.bytes)
    const { from, device, fromRemovedDevice, index, link } = facts
    const isOwn = from === this.#device.self.permalink
    // A node can make up for a removed device that it wrote in time. So that one changes nothing, and what it says is marked.
    if (note.what === 'sent' && isOwn && isHexId(note.message?.link)) {
      const { to, type, contentType, thread, replyTo, time, expires, version, n } = note.message
      const place = {
        link: note.message.link,
        index: note.message.index,
        private: note.message.private,
        copy: { index, link }
      }
      this.#keepOwn({
        to,
        type,
        contentType,
        thread,
        replyTo,
        time,
        expires,
        version,
        n,
        ...place,
        bytes,
        from,
        device,
        fromRemovedDevice
      })
    }
    await this.groups.takeNote(note, bytes, facts)
    if (fromRemovedDevice) return
    if (note.what === 'marks') this.marks.take(note, facts)
    if (note.what === 'back' && isHexId(note.link)) this.history.takeBack(from, note.link)
    if (note.what === 'contact' && isOwn) this.contacts.merge(note)
    if (note.what === 'handover' && isOwn) await this.handover.take(note, bytes, facts)
  }
}
