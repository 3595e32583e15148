import { SignetError } from '../errors.js'
import { orderOf, padded } from './history-order.js'

/**
 * @typedef {import('../message.js').Facts} Facts
 *
 * A durable map of texts, ordered by key. Calls must not overlap.
 * @typedef {object} OrderedStore
 * @property {(keys: string[]) => Promise<(string | undefined)[]>} get
 * @property {(range: { gt: string, lt: string, limit: number, reverse?: boolean }) => Promise<[string, string][]>} range
 * @property {(changes: Record<string, string | null>, shredded?: string[]) => Promise<void>} write
 *   Atomic. It removes earlier values of the `shredded` keys from the disk, where the backend can.
 * @property {() => Promise<void>} [close]
 *
 * Identifies an index and counts the batches that it contains.
 * @typedef {{ id: string, batches: number }} Stamp
 */

/** Sorts after every key suffix that the index uses. */
const end = '\uffff'
/** The quotes keep one chat from being a prefix of another. */
const quoted = (/** @type {string} */ chat) => JSON.stringify(String(chat))
const parse = (/** @type {string | undefined} */ text) => (text === undefined ? undefined : JSON.parse(text))

/** The keys that make up one message, with their texts. @param {Facts} row @returns {[string, string][]} */
function entriesOf(row) {
  const order = orderOf(row)
  /** @type {[string, string][]} */
  const entries = [
    [`row/${order}`, JSON.stringify(row)],
    [`link/${row.link}`, order],
    [`chat/${quoted(row.chat)}${order}`, order]
  ]
  if (Number.isFinite(row.expires)) entries.push([`expiry/${padded(Math.ceil(row.expires))}${row.link}`, ''])
  return entries
}

/** @param {OrderedStore} store @param {(error: SignetError) => void} fail @returns {OrderedStore} */
function reportingFailures(store, fail) {
  const rethrow = (/** @type {any} */ cause) => {
    const code = cause.code === 'LEVEL_CORRUPTION' ? 'store_damaged' : 'store_failed'
    const what = `The history index cannot be used (${cause.message})`
    const error = cause instanceof SignetError ? cause : new SignetError(code, what, { cause })
    fail(error)
    throw error
  }
  return {
    get: (keys) => store.get(keys).catch(rethrow),
    range: (range) => store.range(range).catch(rethrow),
    write: (changes, shredded) => store.write(changes, shredded).catch(rethrow),
    close: store.close
  }
}

/**
 * The layout of a paged history:
 *
 *   row/ORDER          the message; the newest ones are adjacent
 *   link/LINK          its ORDER
 *   chat/"CHAT"ORDER   its ORDER
 *   expiry/TIMELINK    present for a disappearing message
 *   count/"CHAT"       { chat, messages, unread }
 *   stamp              a Stamp
 */
export class HistoryIndex {
  #store

  /** @param {OrderedStore} store @param {(error: SignetError) => void} fail is told when the store fails */
  constructor(store, fail) {
    this.#store = reportingFailures(store, fail)
  }

  async close() {
    await this.#store.close?.()
  }

  /** @returns {Promise<Stamp | undefined>} */
  async stamp() {
    return parse((await this.#store.get(['stamp']))[0])
  }

  /** The stored messages among these. @param {string[]} links */
  async find(links) {
    const orders = await this.#store.get(links.map((link) => `link/${link}`))
    return this.#rowsAt(orders.filter((order) => order !== undefined))
  }

  /** @param {string[]} orders @returns {Promise<Facts[]>} */
  async #rowsAt(orders) {
    if (orders.length === 0) return []
    return (await this.#store.get(orders.map((order) => `row/${order}`))).map(parse).filter(Boolean)
  }

  /** Oldest first. @param {string} after an order, or '' @param {number} limit @returns {Promise<Facts[]>} */
  async after(after, limit) {
    return (await this.#store.range({ gt: `row/${after}`, lt: `row/${end}`, limit })).map(([, text]) => parse(text))
  }

  /** Newest first. @param {string | undefined} chat @param {string | undefined} before @param {number} limit */
  async before(chat, before, limit) {
    const prefix = chat === undefined ? 'row/' : `chat/${quoted(chat)}`
    const found = await this.#store.range({ gt: prefix, lt: prefix + (before ?? end), limit, reverse: true })
    const texts = found.map(([, text]) => text)
    return chat === undefined ? texts.map(parse) : this.#rowsAt(texts)
  }

  async chats() {
    const found = await this.#store.range({ gt: 'count/', lt: `count/${end}`, limit: Infinity })
    return found.map(([, text]) => parse(text)).map(({ chat, unread }) => ({ chat, unread }))
  }

  /** The disappearing messages that expire first. @param {number} limit */
  async expiries(limit) {
    const found = await this.#store.range({ gt: 'expiry/', lt: `expiry/${end}`, limit })
    return found.map(([key]) => ({ expires: Number(key.slice(7, 23)), link: key.slice(23) }))
  }

  /**
   * Writes and deletes messages atomically. Applying a batch again changes nothing.
   * @param {Facts[]} rows
   * @param {{ link: string, order: string }[]} deleted
   * @param {Stamp} stamp
   */
  async apply(rows, deleted, stamp) {
    const replaced = await this.find([...rows, ...deleted].map(({ link }) => link))
    const shredded = deleted.map(({ order }) => `row/${order}`)
    /** @type {Record<string, string | null>} */
    const changes = { stamp: JSON.stringify(stamp), ...(await this.#recount(replaced, rows)) }
    for (const key of shredded) changes[key] = null
    for (const [key] of replaced.flatMap(entriesOf)) changes[key] = null
    for (const [key, text] of rows.flatMap(entriesOf)) changes[key] = text
    await this.#store.write(changes, shredded)
  }

  /** @param {Facts[]} removed @param {Facts[]} added */
  async #recount(removed, added) {
    const keyOf = (/** @type {Facts} */ { chat }) => `count/${quoted(chat)}`
    const keys = [...new Set([...removed, ...added].map(keyOf))]
    const texts = await this.#store.get(keys)
    const counts = new Map(keys.map((key, i) => [key, parse(texts[i]) ?? { messages: 0, unread: 0 }]))
    const count = (/** @type {Facts} */ row, /** @type {number} */ step) => {
      const entry = counts.get(keyOf(row))
      entry.chat = row.chat
      entry.messages += step
      if (!row.isRead) entry.unread += step
    }
    for (const row of removed) count(row, -1)
    for (const row of added) count(row, 1)
    return Object.fromEntries([...counts].map(([key, entry]) => [key, entry.messages ? JSON.stringify(entry) : null]))
  }
}
