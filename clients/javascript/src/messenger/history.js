import { SignetError } from '../errors.js'
import { Message, fromStored, toStored } from '../message.js'
import { notLoaded } from '../parts.js'
import { dayMs, isHexId, wrong } from '../values.js'
import { HandedUnsends } from './handed-unsends.js'
import { isExpired, orderOf } from './history-order.js'
import { IndexedRows } from './indexed-rows.js'
import { MemoryRows } from './memory-rows.js'
import { Restores } from './restores.js'

/** @typedef {import('../message.js').Facts} Facts */

/** How long after startup the deletion of expired messages waits for the cluster time. They are hidden meanwhile. */
const clockWaitMs = 20000
/** An unsend is remembered for this long, because a handover may still bring the message. */
const rememberedMs = 30 * dayMs

/**
 * The messages that this device keeps until they expire or are unsent. A message expires when both the local clock and the cluster's
 * have reached its expiry. If no node tells the time, the local clock decides, so that messages also disappear offline.
 *
 * Durable, besides the messages: `repeat/LINK`, the earlier link under which this device has a post that was sent again.
 */
export class History {
  static uses = /** @type {const} */ ([
    'client',
    'clock',
    'closed',
    'create',
    'emit',
    'heldFiles',
    'marks',
    'options',
    'report',
    'self',
    'state',
    'stop',
    'store',
    'unsends'
  ])

  #parts
  /** @type {MemoryRows | IndexedRows} */
  #rows = notLoaded
  /** @type {ReturnType<typeof setTimeout> | undefined} */
  #timer
  #nextExpiry = Infinity
  #isClosed = false
  #hasSwept = false

  /** @param {import('./messenger.js').MessengerParts<typeof History.uses>} parts */
  constructor(parts) {
    this.#parts = parts
    this.restores = new Restores(parts.state)
    this.handedUnsends = parts.create(HandedUnsends)
  }

  async load() {
    const { state, clock, options } = this.#parts
    const { openIndex } = /** @type {any} */ (this.#parts.store)
    const isPaged = state.get('historyIndex') !== undefined
    if (isPaged && !options.pagedHistory)
      throw wrong('This store has a paged history; open it with pagedHistory: true and use historyPage()')
    if (isPaged && !openIndex)
      throw new SignetError('store_damaged', 'This is a copy of a paged store that lacks its history index')
    if (options.pagedHistory && openIndex) {
      const rows = new IndexedRows(state, clock, await openIndex(), (error) => this.#parts.stop(error))
      this.#rows = rows
      if (this.#isClosed) await rows.close() // The client stopped while the index was opening, so `load` rejects.
      await rows.load()
    } else this.#rows = new MemoryRows(state, clock)
    this.#wakeAt(clock.reached + clockWaitMs)
    clock.heard.then(() => this.#wakeAt(0))
  }

  async close() {
    this.#isClosed = true
    clearTimeout(this.#timer)
    if (this.#rows && !this.#hasSwept) await this.#sweep().catch(() => {}) // the next start does it if the store has failed
    if (this.#rows instanceof IndexedRows) await this.#rows.close()
  }

  /** Returns the message as it is stored. @param {string} link @returns {Promise<Facts | undefined>} */
  find(link) {
    return this.withRow(link, (stored) => stored)
  }

  /**
   * Returns whether this device has had the post under an earlier link. An unsend can then name either link.
   * @param {Facts} post @param {string[]} earlier links that its author has named
   */
  async noteRepeat({ link, from }, earlier) {
    const { state } = this.#parts
    for (const each of earlier.filter((named) => named !== link)) {
      if (state.get(`back/${each}${from}`)) return true
      if ((await this.find(each))?.from !== from) continue
      state.set({ [`repeat/${link}`]: each })
      return true
    }
    return false
  }

  /**
   * Calls `work` with the stored message, or with undefined. Nothing else changes the history in between.
   * @type {<T>(link: string, work: (stored?: Facts) => T) => Promise<T>}
   */
  withRow(link, work) {
    return this.#rows.withRow(link, work)
  }

  /** Only for callbacks of `withRow`. @param {Facts} stored */
  put(stored) {
    this.#rows.put(stored)
  }

  /**
   * Returns the message as it is kept, or undefined if it has expired or was unsent. Any later write of the state makes it durable.
   * @param {Facts} facts
   * @param {number} [restores] for a message that another device has handed over
   * @returns {Promise<Facts | undefined>}
   */
  add(facts, restores = this.restores.tally.count) {
    const { state, self } = this.#parts
    return this.withRow(facts.link, (known) => {
      if (state.get(`back/${facts.link}${facts.from}`)) return void this.#eraseAtNodes(facts)
      if (isExpired(facts, this.#parts.clock) || this.handedUnsends.has(facts.link)) return undefined
      const chat = facts.group ?? (facts.from === self.permalink ? facts.to : facts.from)
      const period = restores !== 0 && !known && { restores }
      const stored = { marks: [], ...toStored(facts), chat, ...period, ...known }
      this.#parts.marks.applyEarly(stored)
      this.put(stored)
      this.restores.noteAdded(stored)
      this.#wakeAt(facts.expires)
      return { ...stored, bytes: facts.bytes }
    })
  }

  /** Yields the stored messages, oldest first. @returns {AsyncIterable<Facts>} */
  all() {
    return this.#rows.all()
  }

  /** In the order of the cluster. @param {string} [chat] @returns {any[]} */
  of(chat) {
    if (this.#parts.options.pagedHistory || this.#rows instanceof IndexedRows)
      throw wrong('history() is not available with pagedHistory; use await historyPage()')
    return this.#toMessages(this.#rows.of(chat))
  }

  /**
   * The newest `limit` messages before `before`, oldest first.
   * @param {string} [chat]
   * @param {{ before?: Facts, limit?: number }} [range]
   */
  async page(chat, { before, limit = 50 } = {}) {
    if (!Number.isSafeInteger(limit) || limit < 1) throw wrong(`limit is a positive integer, not ${limit}`)
    if (before !== undefined && !(isHexId(before?.link) && Number.isSafeInteger(before.index)))
      throw wrong('before is a message that historyPage() has returned')
    // The stored row is preferred, because the result of send() lacks the number of a post.
    const order = before && orderOf((await this.find(before.link)) ?? before)
    return this.#toMessages(await this.#rows.page(chat ?? undefined, order, limit))
  }

  /** @returns {Promise<{ chat: string, unread: number }[]>} */
  async chats() {
    if (this.#nextExpiry <= this.#parts.clock.reached) await this.#sweep()
    return this.#rows.chats()
  }

  /** @param {Facts[]} rows @returns {any[]} */
  #toMessages(rows) {
    return rows.map((stored) => new Message(this.#parts, fromStored(stored)))
  }

  /** @param {string} from @param {string} named the link of the message, or of its repetition */
  takeBack(from, named) {
    const { state, self } = this.#parts
    const link = state.get(`repeat/${named}`) ?? named
    return this.withRow(link, (stored) => {
      for (const each of [named, link]) state.set({ [`back/${each}${from}`]: { expires: Date.now() + rememberedMs } })
      if (stored?.from !== from) return
      this.#delete(stored, 'taken_back')
      this.#eraseAtNodes(stored)
      this.handedUnsends.noteUnsent(stored)
      if (from === self.permalink) this.#shredOutboxCopies(stored)
    })
  }

  /** The outbox keeps a message, and the note about it for our other devices, until the cluster has proved that it stored them. */
  #shredOutboxCopies(/** @type {Facts} */ { time }) {
    const { state } = this.#parts
    const ids = ['out/', 'answered/'].flatMap((prefix) => state.under(prefix)).filter(([, row]) => row.time >= time)
    state.shredOnDelete(ids.map(([id]) => `answered/${id}`))
  }

  /** Erases the copy in our own inbox. */
  #eraseAtNodes(/** @type {any} */ facts) {
    const place = facts.to === this.#parts.self.permalink ? facts : facts.copy
    if (place) this.#parts.unsends.eraseLater(place)
  }

  #delete(/** @type {Facts} */ stored, /** @type {string} */ reason) {
    const { link, chat } = stored
    this.#rows.delete(stored)
    this.#parts.state.shred({ [`aside/${link}`]: null })
    this.#parts.heldFiles?.release(link)
    this.#parts.emit('deleted', { link, chat, reason })
  }

  #wakeAt(/** @type {number} */ time) {
    if (!(time < this.#nextExpiry) || this.#isClosed) return
    this.#nextExpiry = time
    clearTimeout(this.#timer)
    const sweep = () => this.#sweep().catch((error) => this.#parts.closed || this.#parts.report(error))
    this.#timer = setTimeout(sweep, Math.max(0, Math.min(time - this.#parts.clock.reached, dayMs)))
  }

  async #sweep() {
    const { state, clock } = this.#parts
    this.#hasSwept = true
    this.#nextExpiry = Infinity
    this.#wakeAt(clock.reached + dayMs)
    for (const key of [...state.keysUnder('back/'), ...state.keysUnder('early/')])
      if (isExpired(state.get(key), clock)) state.set({ [key]: null })
    this.#wakeAt(await this.#rows.sweep((stored) => this.#delete(stored, 'expired')))
    for (const [link, earlier] of state.under('repeat/'))
      if (!(await this.find(earlier))) state.set({ [`repeat/${link}`]: null })
  }
}
