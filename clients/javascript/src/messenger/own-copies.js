// docs/protocol.md, section 17.1: the `sent` and `uncopied` notes.
import { unbase64 } from '../crypto.js'
import { SignetError } from '../errors.js'
import { noteOf } from '../message.js'
import { directNoteIn } from '../repeatable-notes.js'
import { isHexId, mayBeUnawaited } from '../values.js'

/** @typedef {import('../message.js').Facts} Facts */

/** In base64. Two larger messages might not fit in one batch. */
const earlyCopyCharactersMax = 128 * 1024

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
  static uses = /** @type {const} */ (['clock', 'closed', 'history', 'messenger', 'missing', 'report', 'self'])

  #parts

  /** @param {import('./messenger.js').MessengerParts<typeof OwnCopies.uses>} parts */
  constructor(parts) {
    this.#parts = parts
  }

  /** The copy that leaves in the batch of its message, which gives it the link (copies.js). @param {import('../message.js').Draft} draft */
  draftFor({ to, type, contentType, thread, replyTo, time, expires, version, body, isQuiet, group }) {
    const { permalink, identity } = this.#parts.self
    if (isQuiet || group || to === permalink || identity.devices.length < 2 || body.length > earlyCopyCharactersMax)
      return undefined
    const message = { to, type, contentType, thread, replyTo, time, expires, version }
    return { ...noteOf(permalink, { what: 'sent', message }, unbase64(body)), expires }
  }

  /** The cluster can accept a copy, and refuse its message or accept it under another link. @param {any} message of the outbox @param {string} [link] */
  async withdraw({ copiedAs }, link) {
    const { history, messenger, self } = this.#parts
    if (!copiedAs || copiedAs === link) return
    messenger.tellOwn({ what: 'back', link: copiedAs })
    await history.takeBack(self.permalink, copiedAs)
  }

  /** For a message that was accepted without its copy. @param {Partial<Facts>} sent @param {Uint8Array} bytes */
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

  /** A copy can be too large once it is encrypted. @param {import('../message.js').Draft & { outcome?: string }} draft @param {SignetError} error */
  noteRefusal(draft, { code }) {
    if (this.#parts.closed) return
    const mayHaveArrived = code === 'fork' || draft.outcome === 'accepted' // The latter precedes a restore of the cluster.
    if (!mayHaveArrived) mayBeUnawaited(this.withdraw(draft))
    const note = code === 'too_large' && directNoteIn(draft)
    if (note?.what === 'sent' && note.message.index) this.#announceMissing(note.message)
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
    const place = { link: message.link, index: message.index ?? index, private: message.private, copy: { index, link } }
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
