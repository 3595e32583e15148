// Messages as the application gives and sees them.
import { base64, hex, join, unbase64 } from './crypto.js'
import { isToMany } from './envelope.js'
import { isHexId, textOf, wrong } from './values.js'

/**
 * What waits in the outbox; the body in base64.
 * @typedef {{ to: string, type: string, contentType: string, body: string, thread: string, replyTo: string, time: number, tag: string,
 *   expires?: number, privacy?: string, group?: string, sealed?: object, isQuiet?: boolean }} Draft
 *
 * The fields of a Message, with the time as a number.
 * @typedef {Record<string, any>} Facts
 */

/** @param {string | undefined} privacy */
export function checkPrivacy (privacy) {
  if (![undefined, 'required', 'preferred', 'off'].includes(privacy)) throw wrong(`privacy is 'required', 'preferred' or 'off', not ${privacy}`)
}

/** @type {(to: string, content: unknown, options?: import('signet-client').SendOptions) => Draft} */
export function draftOf (to, content, { type, contentType = '', thread = '', replyTo = '', tag = '', expires, privacy } = {}) {
  if (!isHexId(to)) throw wrong(`The recipient is a permalink of 64 hexadecimal digits, not ${to}`)
  if (![thread, replyTo].every((link) => link === '' || isHexId(link))) throw wrong('thread and replyTo are links of messages')
  const end = expires === undefined ? undefined : Math.round(Number(expires))
  if (end !== undefined && !(Number.isSafeInteger(end) && end > Date.now())) throw wrong('expires is a Date, or ms since 1970, in the future')
  const isText = typeof content === 'string'
  if (!isText && !(content instanceof Uint8Array)) throw wrong('The content is a string or a Uint8Array')
  type ??= isText ? 'text' : 'data'
  checkPrivacy(privacy)
  return { to, type, contentType, body: base64(join(content)), thread, replyTo, time: Date.now(), expires: end, tag, privacy }
}

/** Of a checked entry of the inbox. @returns {Facts} */
export const factsOf = (/** @type {any} */ entry) => ({
  from: hex(entry.author),
  to: hex(entry.recipient),
  toMany: isToMany(entry),
  private: false,
  type: entry.object.type,
  contentType: entry.object.contentType,
  bytes: entry.object.body,
  time: Math.min(entry.timeMs, 8.64e15),
  link: hex(entry.link),
  thread: hex(entry.thread),
  replyTo: hex(entry.replyTo),
  expires: entry.expiresMs === 0 ? undefined : entry.expiresMs,
  position: entry.position,
  index: entry.index,
  n: entry.n,
  device: hex(entry.signingKey)
})

/** @type {(facts: Facts) => Facts} */
export const toStored = (facts) => ({ ...facts, bytes: base64(facts.bytes) })
/** @type {(stored: Facts) => Facts} */
export const fromStored = (stored) => ({ ...stored, bytes: unbase64(stored.bytes) })

export class Message {
  #client
  #facts

  /** @param {import('./client.js').Signet} client @param {Facts} facts */
  constructor (client, facts) {
    this.#client = client
    this.#facts = facts
    Object.assign(this, facts, { time: new Date(facts.time) })
  }

  get text () {
    return textOf(this.#facts.bytes)
  }

  /** @param {any} content @param {import('signet-client').SendOptions} options */
  reply (content, options = {}) {
    const { group, from, to, thread, link } = this.#facts
    return this.#client.send(group ?? (from === this.#client.permalink ? to : from), content, { thread: thread || link, replyTo: link, ...options })
  }

  markRead () {
    this.#client.markRead(this.#facts)
  }

  takeBack () {
    return this.#client.takeBack(this.#facts)
  }
}
