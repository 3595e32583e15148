import { isExpired, orderOf } from './history-order.js'

/** @typedef {import('../message.js').Facts} Facts */

/** The messages of a history without an index. They stay in the state, under `history/LINK`, and therefore in memory. */
export class MemoryRows {
  #state
  #clock
  /** Link → expiry of each disappearing message, so that an expiry does not scan the history. @type {Map<string, number>} */
  #expiries = new Map()

  /** @param {import('../state.js').State} state @param {import('../clock.js').Clock} clock */
  constructor(state, clock) {
    this.#clock = clock
    this.#state = state
    for (const key of state.keysUnder('history/')) this.#noteExpiry(state.get(key))
  }

  #noteExpiry(/** @type {Facts} */ { link, expires }) {
    if (Number.isFinite(expires)) this.#expiries.set(link, expires)
  }

  /** Calls `work` synchronously, so that `history()` shows the change at once. @type {<T>(link: string, work: (row?: Facts) => T) => Promise<T>} */
  async withRow(link, work) {
    return work(this.#state.get(`history/${link}`))
  }

  /** @param {Facts} row */
  put(row) {
    this.#state.set({ [`history/${row.link}`]: row })
    this.#noteExpiry(row)
  }

  /** @param {Facts} row */
  delete({ link }) {
    this.#state.shred({ [`history/${link}`]: null })
    this.#expiries.delete(link)
  }

  /** Calls `expire` for each expired message, and returns the next expiry. @param {(row: Facts) => void} expire */
  async sweep(expire) {
    let next = Infinity
    for (const [link, expires] of this.#expiries) {
      if (isExpired({ expires }, this.#clock)) expire(this.#state.get(`history/${link}`))
      else next = Math.min(next, expires)
    }
    return next
  }

  /** Oldest first. @param {string} [chat] @returns {Facts[]} */
  of(chat) {
    return this.#state
      .keysUnder('history/')
      .map((key) => this.#state.get(key))
      .filter((row) => (chat ?? row.chat) === row.chat && !isExpired(row, this.#clock))
      .map((row) => ({ row, order: orderOf(row) }))
      .sort((a, b) => (a.order < b.order ? -1 : 1))
      .map(({ row }) => row)
  }

  /** Oldest first. Each row is read when its turn comes, so one that is deleted meanwhile is skipped. */
  async *all() {
    for (const link of this.of().map((row) => row.link)) {
      const row = this.#state.get(`history/${link}`)
      if (row) yield row
    }
  }

  /** @param {string | undefined} chat @param {string | undefined} before an order @param {number} limit */
  async page(chat, before, limit) {
    return this.of(chat)
      .filter((row) => before === undefined || orderOf(row) < before)
      .slice(-limit)
  }

  async chats() {
    const counts = new Map()
    for (const { chat, isRead } of this.of()) counts.set(chat, (counts.get(chat) ?? 0) + (isRead ? 0 : 1))
    return [...counts].sort(([a], [b]) => (a < b ? -1 : 1)).map(([chat, unread]) => ({ chat, unread }))
  }
}
