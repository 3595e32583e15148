// docs/protocol.md, section 17.1: the `sent` and `uncopied` notes.
import { SignetError } from '../errors.js'
import { directNoteIn } from '../repeatable-notes.js'
import { isHexId } from '../values.js'

/** @typedef {import('../message.js').Facts} Facts */

const copiedFields = [
  'to',
  'type',
  'contentType',
  'thread',
  'replyTo',
  'time',
  'expires',
  'version',
  'link',
  'index',
  'n',
  'private'
]

/** The copies of a sent message for the author's other devices. A copy is a little larger than its message, so it can be too large. */
export class OwnCopies {
  static uses = /** @type {const} */ (['clock', 'closed', 'history', 'messenger', 'missing', 'report'])

  #parts

  /** @param {import('../parts.js').MessengerParts<typeof OwnCopies.uses>} parts */
  constructor(parts) {
    this.#parts = parts
  }

  /** @param {Partial<Facts>} sent @param {Uint8Array} bytes */
  send(sent, bytes) {
    const { clock, messenger } = this.#parts
    const message = Object.fromEntries(copiedFields.map((name) => [name, sent[name]]))
    const { expires } = message
    // A message that has expired in the queue needs no copy.
    if (expires <= clock.reached) return
    try {
      messenger.tellOwn({ what: 'sent', message }, bytes, { expires })
    } catch (/** @type {any} */ error) {
      if (error.code === 'too_large') this.#announceMissing(message)
      else this.#parts.report(error)
    }
  }

  /** A control message was refused, as one can be once it is encrypted. @param {import('../message.js').Draft} draft @param {SignetError} error */
  noteRefusal(draft, { code }) {
    const note = code === 'too_large' && directNoteIn(draft)
    if (note?.what === 'sent' && !this.#parts.closed) this.#announceMissing(note.message)
  }

  /** @param {Partial<Facts>} message */
  #announceMissing({ to, link, index, time, expires }) {
    this.#parts.messenger.tellOwn({ what: 'uncopied', message: { to, link, index, time } }, undefined, { expires })
    const what = 'A message was accepted, but its copy for the other devices of its author is too large'
    const advice = 'Those devices list it as missing. Send content of this size as a file.'
    this.#parts.report(new SignetError('too_large', what, { to, link, advice }))
  }

  /** Returns the message that a `sent` note of this identity holds. @param {any} note @param {Uint8Array} bytes @param {Facts} facts */
  read({ message }, bytes, { from, device, fromRemovedDevice, index, link }) {
    const { to, type, contentType, thread, replyTo, time, expires, version, n } = message
    const place = { link: message.link, index: message.index, private: message.private, copy: { index, link } }
    const contents = { type, contentType, thread, replyTo, time, expires, version, bytes }
    return { to, n, ...place, ...contents, from, device, fromRemovedDevice }
  }

  /** @param {any} note of this identity @param {Facts} facts */
  async takeUncopied({ message: { to, link, index, time } }, facts) {
    const { missing, history } = this.#parts
    if (!isHexId(to) || ![index, time].every(Number.isSafeInteger) || (await history.find(link))) return
    missing.add({ ...facts, link, index, time }, 'too_large', to)
  }
}
