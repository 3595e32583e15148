import { unbase64 } from '../crypto.js'
import { directNoteIn } from '../repeatable-notes.js'
import { mayBeUnawaited } from '../values.js'

/**
 * A restored store drops the queued messages that it may have sent since its backup. The app learns of its own messages, but not of
 * notes, so those that cannot be repeated are replaced here. A handover is not: its recipient reports a missing part.
 *
 * Durable: `droppedCopy/LINK` for each message whose `sent` or `uncopied` note was dropped.
 */
export class DroppedNotes {
  static uses = /** @type {const} */ (['closed', 'history', 'messenger', 'ownCopies', 'state'])

  #parts

  /** @param {import('./messenger.js').MessengerParts<typeof DroppedNotes.uses>} parts */
  constructor(parts) {
    this.#parts = parts
  }

  /** Call it in the write that drops the message. @param {import('../message.js').Draft} message */
  replace(message) {
    const { messenger, state } = this.#parts
    const note = directNoteIn(message)
    if (!['sent', 'uncopied'].includes(note?.what) || !note.message.link) return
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
