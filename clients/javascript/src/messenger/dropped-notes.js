import { noteType } from '../box.js'
import { unbase64 } from '../crypto.js'
import { mayBeUnawaited, readLine } from '../values.js'

/** These notes have the same effect however often, and however late, they arrive. */
const idempotent = ['account', 'back', 'contact', 'marks']

/**
 * A restored store drops the queued messages that it may have sent since its backup. The app learns of its own messages, but not of
 * notes, so they are replaced here.
 *
 * Durable: `droppedCopy/LINK` for each message whose `sent` or `uncopied` note was dropped.
 */
export class DroppedNotes {
  static uses = /** @type {const} */ (['closed', 'history', 'messenger', 'ownCopies', 'rooms', 'sender', 'state'])

  #parts

  /** @param {import('../parts.js').MessengerParts<typeof DroppedNotes.uses>} parts */
  constructor(parts) {
    this.#parts = parts
  }

  /** Call it in the write that drops the message. @param {import('../message.js').Draft} message */
  replace(message) {
    const { messenger, rooms, sender, state } = this.#parts
    const { to, type, body, isQuiet, group } = message
    rooms.noteDropped(message)
    if (!isQuiet || group || type !== noteType) return
    const note = readLine(unbase64(body)).fields
    if (idempotent.includes(note.what)) sender.note(to, note)
    if (!['sent', 'uncopied'].includes(note.what)) return
    state.set({ [`droppedCopy/${note.message.link}`]: true })
    mayBeUnawaited(messenger.readInbox().then(() => this.sendCopies()))
  }

  /** The inbox has been read, so the history shows which messages already have a copy, and which were unsent since the backup. */
  async sendCopies() {
    const { history, ownCopies, state } = this.#parts
    for (const [link] of state.under('droppedCopy/')) {
      const stored = await history.find(link)
      if (this.#parts.closed || !state.get(`droppedCopy/${link}`)) continue
      state.set({ [`droppedCopy/${link}`]: null })
      if (stored && !stored.copy) ownCopies.send(stored, unbase64(stored.bytes))
    }
  }
}
