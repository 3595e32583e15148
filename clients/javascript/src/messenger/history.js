import { Message, fromStored, toStored } from '../message.js'
import { dayMs } from '../values.js'

/** @typedef {import('../message.js').Facts} Facts */

/** So long it is remembered that a message was taken back: a handover may still bring it. */
const rememberedMs = 30 * dayMs

/** The messages that this device keeps, under `history/LINK`, until they end or are taken back. */
export class History {
  #device
  #timer
  #nextEnd = Infinity

  /** @param {import('../device.js').Device} device */
  constructor(device) {
    this.#device = device
  }

  async load() {
    this.#sweep()
  }

  async *all() {
    for (const [, stored] of this.#device.state.under('history/')) yield stored
  }

  async page(chat, { before = undefined, limit = 50 } = {}) {
    const all = this.of(chat)
    return (before ? all.slice(0, all.findIndex(({ link }) => link === before.link)) : all).slice(-limit)
  }

  async chats() {
    const unread = new Map()
    for (const { chat, isRead } of this.of()) unread.set(chat, (unread.get(chat) ?? 0) + Number(!isRead))
    return [...unread].map(([chat, unread]) => ({ chat, unread }))
  }

  async close() {
    clearTimeout(this.#timer)
  }

  /** As it is stored. @param {string} link @returns {Facts | undefined} */
  find(link) {
    return this.#device.state.get(`history/${link}`)
  }

  /** @param {Facts} stored */
  put(stored) {
    this.#device.state.set({ [`history/${stored.link}`]: stored })
  }

  /** Returns it as it is kept, or undefined if it is over already. @param {Facts} facts @returns {Facts | undefined} */
  add(facts) {
    const { state, self } = this.#device
    if (state.get(`back/${facts.link}${facts.from}`)) return void this.#eraseAtNodes(facts)
    if (facts.expires <= Date.now()) return undefined
    const chat = facts.group ?? (facts.from === self.permalink ? facts.to : facts.from)
    const { marks = [] } = state.get(`early/${facts.link}`) ?? {}
    const stored = {
      marks: marks.filter(({ from }) => from === chat),
      ...toStored(facts),
      chat,
      ...this.find(facts.link)
    }
    this.put(stored)
    this.#wakeAt(facts.expires)
    return { ...stored, bytes: facts.bytes }
  }

  /** In the order of the cluster. @param {string} [chat] @returns {any[]} */
  of(chat) {
    return this.#device.state
      .under('history/')
      .map(([, stored]) => stored)
      .filter((each) => (chat ?? each.chat) === each.chat && !(each.expires <= Date.now()))
      .sort((a, b) => a.index - b.index || (a.number ?? a.n) - (b.number ?? b.n))
      .map((each) => new Message(this.#device, fromStored(each)))
  }

  /** @param {string} from @param {string} link */
  takeBack(from, link) {
    this.#device.state.set({ [`back/${link}${from}`]: { expires: Date.now() + rememberedMs } })
    const stored = this.find(link)
    if (stored?.from !== from) return
    this.#delete(stored, 'taken_back')
    this.#eraseAtNodes(stored)
  }

  /** What our own inbox holds of it. If that fails, the box stays until the rules of retention take it. */
  #eraseAtNodes(/** @type {any} */ facts) {
    const place = facts.to === this.#device.self.permalink ? facts : facts.copy
    if (place) this.#device.client.erase(place).catch(() => {})
  }

  #delete(/** @type {Facts} */ { link, chat }, reason) {
    this.#device.state.shred({ [`history/${link}`]: null, [`aside/${link}`]: null })
    this.#device.messenger?.heldFiles?.release(link)
    this.#device.emit('deleted', { link, chat, reason })
  }

  #wakeAt(time) {
    if (!(time < this.#nextEnd) || this.#device.closed) return
    this.#nextEnd = time
    clearTimeout(this.#timer)
    this.#timer = setTimeout(() => this.#sweep(), Math.max(0, Math.min(time - Date.now(), dayMs)))
  }

  #sweep() {
    const { state } = this.#device
    this.#nextEnd = Infinity
    this.#wakeAt(Date.now() + dayMs)
    for (const [, stored] of state.under('history/'))
      stored.expires <= Date.now() ? this.#delete(stored, 'expired') : this.#wakeAt(stored.expires)
    for (const prefix of ['back/', 'early/']) {
      for (const [key, { expires }] of state.under(prefix))
        if (expires <= Date.now()) state.set({ [prefix + key]: null })
    }
  }
}
