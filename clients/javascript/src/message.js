// Messages as the application sends and receives them.
import { noteType } from './box.js'
import { base64, hex, join, unbase64 } from './crypto.js'
import { isToMany } from './envelope.js'
import { ReceivedFile, readCard } from './files/received.js'
import { fileType } from './files/tree.js'
import { hintAtFindBot, isHexId, textOf, wrong } from './values.js'

/**
 * A queued message, with its body in base64. `isQuiet`: it is internal to the client. `quiet`: whose devices it does not wake.
 * @typedef {{ to: string, type: string, contentType: string, body: string, thread: string, replyTo: string, time: number, tag: string,
 *   expires?: number, privacy?: string, group?: string, sealed?: import('./encryption.js').StoredKey, isQuiet?: boolean, forDevice?: string,
 *   quiet?: string, queueId?: string, forVersions?: number,
 *   replaces?: string, file?: string, version?: import('signet-client').Version }} Draft
 *
 * A draft with what the outbox has added to it.
 * @typedef {Draft & { id: string, sealed: any, outcome: any, link: string, index: number } & Record<string, any>} Outgoing
 *
 * A verified message, as envelope.js reads it from a delivery.
 * @typedef {{ n: number, link: Uint8Array, recipient: Uint8Array, timeMs: number } & Record<string, any>} InboxEntry
 *
 * The fields of a Message, with the time as a number.
 * @typedef {Record<string, any>} Facts
 */

/** @param {string | undefined} privacy */
export function checkPrivacy(privacy) {
  if (![undefined, 'required', 'preferred', 'off'].includes(privacy))
    throw wrong(`privacy must be 'required', 'preferred' or 'off', not ${privacy}`)
}

/** @type {(to: string, content: unknown, options?: import('signet-client').SendOptions) => Draft} */
export function draftOf(
  to,
  content,
  { type, contentType = '', thread = '', replyTo = '', tag = '', expires, privacy, version } = {}
) {
  if (!isHexId(to))
    throw wrong(`The recipient must be a permalink of 64 lowercase hexadecimal digits, not ${to}${hintAtFindBot(to)}`)
  if (![thread, replyTo].every((link) => link === '' || isHexId(link)))
    throw wrong('thread and replyTo must be links of messages')
  const end = expires === undefined ? undefined : Math.round(Number(expires))
  if (end !== undefined && !(Number.isSafeInteger(end) && end > Date.now()))
    throw wrong('expires must be a Date, or ms since 1970, in the future')
  const isText = typeof content === 'string'
  if (!isText && !(content instanceof Uint8Array)) throw wrong('The content must be a string, a Uint8Array or a file')
  type ??= isText ? 'text' : 'data'
  checkPrivacy(privacy)
  if (
    version &&
    !(
      [version.permalink, version.link, version.previous || version.link].every(isHexId) &&
      version.number > 0 &&
      version.number === version.number >>> 0
    )
  ) {
    throw wrong('version must be a value that me.nextVersion() has returned')
  }
  return {
    to,
    type,
    contentType,
    body: base64(join(content)),
    thread,
    replyTo,
    time: Date.now(),
    expires: end,
    tag,
    privacy,
    version: version && { ...version, previous: version.previous ?? '' }
  }
}

/** A control message for the client of `to`. It is always encrypted. @type {(to: string, fields: object, bytes?: Uint8Array) => Draft} */
export const noteOf = (to, fields, bytes) => ({
  ...draftOf(to, join(JSON.stringify(fields), '\n', bytes ?? ''), { type: noteType, privacy: 'required' }),
  isQuiet: true,
  quiet: 'all'
})

const versionOf = (/** @type {any} */ { permalink, version, link = new Uint8Array(0), previous }) => ({
  permalink: hex(permalink),
  number: version,
  link: hex(link),
  previous: hex(previous)
})

/** Extracts the message fields from a verified inbox entry. @returns {Facts} */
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
  version: entry.object.version > 0 ? versionOf(entry.object) : undefined,
  device: hex(entry.signingKey)
})

/** @type {(facts: Facts) => Facts} */
export const toStored = (facts) => ({ ...facts, bytes: base64(facts.bytes) })
/** @type {(stored: Facts) => Facts} */
export const fromStored = (stored) => ({ ...stored, bytes: unbase64(stored.bytes) })

export class Message {
  #client
  #facts
  #fileMetadata

  /** @param {Pick<import('./device.js').Device, 'client' | 'options'>} parts @param {Facts} facts */
  constructor({ client, options }, facts) {
    this.#client = client
    this.#facts = facts
    Object.assign(this, facts, { time: new Date(facts.time) })
    this.#fileMetadata = facts.type === fileType ? readCard(facts.bytes) : undefined
    const onOpened = () => options.present().heldFiles.release(facts.link)
    this.file =
      this.#fileMetadata &&
      new ReceivedFile(this.#fileMetadata, facts.contentType, () => options.present().attachment, onOpened)
  }

  /** @param {Message} message */
  static factsOf(message) {
    return message.#facts
  }

  get text() {
    return this.#fileMetadata?.text ?? textOf(this.#facts.bytes)
  }

  /** @param {any} content @param {import('signet-client').SendOptions} options */
  reply(content, options = {}) {
    const { group, from, to, thread, link } = this.#facts
    return this.#client.send(group ?? (from === this.#client.permalink ? to : from), content, {
      thread: thread || link,
      replyTo: link,
      ...options
    })
  }

  markRead() {
    this.#client.markRead(this.#facts)
  }

  takeBack() {
    return this.#client.takeBack(this.#facts)
  }
}
