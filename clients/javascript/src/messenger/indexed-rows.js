import { hex, random } from '../crypto.js'
import { SignetError } from '../errors.js'
import { inTurn } from '../values.js'
import { HistoryIndex } from './history-index.js'
import { isExpired, orderOf } from './history-order.js'

/** @typedef {import('../message.js').Facts} Facts */

/** Limits of one batch, and so of the rows that wait in memory. */
const batchRowsMax = 256
const batchBytesMax = 2 * 1024 * 1024
const gatherMs = 250
/** Rows that `all` reads at a time. */
const readRowsMax = 64

/**
 * The messages of a paged history.
 *
 * A change is first written to the state, under `history/LINK`, so it is durable no later than the inbox cursor that covers it.
 * A deletion is written as `{ link, order, isDeleted }`. These rows move to the index in batches and leave the state afterwards.
 * After a crash the last batch is applied again. The history of an unpaged store has the same form and is migrated in the same way.
 *
 * The state keeps the stamp of the index under `historyIndex`, which reveals an index that is missing, older or from another store.
 */
export class IndexedRows {
  #state
  #clock
  #index
  #inTurn = inTurn()
  /** Keys of the state that have not moved to the index yet. @type {Set<string>} */
  #waiting
  #waitingBytes = 0
  /** @type {ReturnType<typeof setTimeout> | undefined} */
  #timer
  #isClosed = false

  /**
   * @param {import('../state.js').State} state
   * @param {import('../clock.js').Clock} clock
   * @param {import('./history-index.js').OrderedStore} store
   * @param {(error: SignetError) => void} fail is told when the index cannot be read or written
   */
  constructor(state, clock, store, fail) {
    this.#state = state
    this.#clock = clock
    this.#index = new HistoryIndex(store, fail)
    this.#waiting = new Set(state.keysUnder('history/'))
  }

  async load() {
    const expected = this.#state.get('historyIndex')
    const found = await this.#run(() => this.#index.stamp())
    if (found && found.id !== expected?.id) {
      const what =
        'The history index (STORE.history) belongs to another store; restore both from one backup, or delete it'
      throw new SignetError('store_damaged', what)
    }
    if ((found?.batches ?? 0) < expected?.batches) {
      const what = 'The history index (STORE.history) is missing or older than the store; restore both from one backup'
      throw new SignetError('store_damaged', what)
    }
    if (!expected) await this.#state.save({ historyIndex: { id: hex(random(16)), batches: 0 } })
    const isMigration = this.#waiting.size > batchRowsMax
    await this.#run(() => this.#flush())
    if (isMigration) this.#state.shred({}) // shrinks the store's file
  }

  /** Finishes the work that was requested before. If the store has failed, the next `load` moves the remaining rows. */
  async close() {
    const flushed = this.#run(() => this.#flush())
    this.#isClosed = true
    await flushed.catch(() => {})
    clearTimeout(this.#timer)
    await this.#index.close()
  }

  /** Runs one operation at a time. @type {<T>(work: () => Promise<T>) => Promise<T>} */
  #run(work) {
    const advice = "The client was closed, or has stopped with the error of its last 'state' event."
    if (this.#isClosed) return Promise.reject(new SignetError('closed', 'The store is closed', { advice }))
    return this.#inTurn(work)
  }

  /**
   * Calls `work` with the stored message. Nothing else changes the history in between.
   * @type {<T>(link: string, work: (row?: Facts) => T) => Promise<T>}
   */
  withRow(link, work) {
    return this.#run(async () => {
      if (this.#waiting.size >= batchRowsMax || this.#waitingBytes >= batchBytesMax) await this.#flush()
      const row = this.#state.get(`history/${link}`) ?? (await this.#index.find([link]))[0]
      return work(row?.isDeleted ? undefined : row)
    })
  }

  /** Only for callbacks of `withRow` and `sweep`. @param {Facts} row */
  put(row) {
    this.#state.set({ [`history/${row.link}`]: row })
    this.#waiting.add(`history/${row.link}`)
    this.#waitingBytes += row.bytes?.length ?? 0
    // A failure of the flush has already stopped the client.
    this.#timer ??= setTimeout(() => this.#run(() => this.#flush()).catch(() => {}), gatherMs)
  }

  /** Only for callbacks of `withRow` and `sweep`. @param {Facts} row */
  delete(row) {
    this.put({ link: row.link, order: orderOf(row), isDeleted: true })
  }

  async #flush() {
    clearTimeout(this.#timer)
    this.#timer = undefined
    while (this.#waiting.size > 0) await this.#moveBatch()
    this.#waitingBytes = 0
  }

  async #moveBatch() {
    const keys = []
    for (const key of this.#waiting) if (keys.push(key) === batchRowsMax) break
    const rows = keys.map((key) => this.#state.get(key))
    const deleted = rows.filter((row) => row.isDeleted)
    const kept = rows.filter((row) => !row.isDeleted)
    const { id, batches } = this.#state.get('historyIndex')
    const stamp = { id, batches: batches + 1 }
    await this.#state.save({}) // A deletion must be durable first, or a crash could interrupt its shredding for good.
    await this.#index.apply(kept, deleted, stamp)
    for (const key of keys) this.#waiting.delete(key)
    const changes = { ...Object.fromEntries(keys.map((key) => [key, null])), historyIndex: stamp }
    if (deleted.length > 0) this.#state.shred(changes)
    else this.#state.set(changes)
  }

  /** Runs a query on an index that contains every change. @type {<T>(query: () => Promise<T>) => Promise<T>} */
  #read(query) {
    return this.#run(() => this.#flush().then(query))
  }

  /** Calls `expire` for each expired message, and returns the next expiry. @param {(row: Facts) => void} expire */
  sweep(expire) {
    return this.#read(async () => {
      for (;;) {
        const first = await this.#index.expiries(batchRowsMax)
        const links = first.filter((each) => isExpired(each, this.#clock)).map(({ link }) => link)
        if (links.length === 0) return first[0]?.expires ?? Infinity
        for (const row of await this.#index.find(links)) expire(row)
        if (this.#waiting.size === 0)
          throw new SignetError('store_damaged', 'The history index lists an absent message')
        await this.#flush()
      }
    })
  }

  /** Oldest first. */
  async *all() {
    for (let after = ''; ;) {
      const rows = await this.#read(() => this.#index.after(after, readRowsMax))
      if (rows.length === 0) return
      after = orderOf(rows[rows.length - 1])
      yield* rows.filter((row) => !isExpired(row, this.#clock))
    }
  }

  /** @param {string | undefined} chat @param {string | undefined} before an order @param {number} limit */
  page(chat, before, limit) {
    return this.#read(async () => {
      /** @type {Facts[]} */
      let newestFirst = []
      while (newestFirst.length < limit) {
        const rows = await this.#index.before(chat, before, Math.min(limit - newestFirst.length, batchRowsMax))
        if (rows.length === 0) break
        before = orderOf(rows.at(-1))
        newestFirst = newestFirst.concat(rows.filter((row) => !isExpired(row, this.#clock)))
      }
      return newestFirst.reverse()
    })
  }

  chats() {
    return this.#read(() => this.#index.chats())
  }
}
