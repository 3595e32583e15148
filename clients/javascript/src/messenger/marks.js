import { dayMs, inParts, isHexId } from '../values.js'

/** @typedef {import('../message.js').Facts} Facts */
/** @typedef {import('signet-client').Mark} Mark */

const kinds = /** @type {const} */ (['delivered', 'read'])
/** Receipts within this interval are sent as one note. */
const batchMs = 200
const linksMax = 1000
const earlyMax = 10000

/**
 * Delivery and read receipts. One can arrive before its message's outcome, or before the copy from the device that sent the message.
 *
 * Durable: `mark/TO/KIND/LINK` for the receipts to send, and `early/LINK` for those that wait for their message, for a day at most.
 */
export class Marks {
  static uses = /** @type {const} */ ([
    'attachment',
    'closed',
    'emit',
    'history',
    'layers',
    'messenger',
    'options',
    'readers',
    'report',
    'self',
    'sender',
    'state'
  ])

  #parts
  /** @type {ReturnType<typeof setTimeout> | undefined} */
  #timer
  /** The receipts that have begun to wait since that time, and still do. */
  #early = { count: 0, since: 0 }

  /** @param {import('./messenger.js').MessengerParts<typeof Marks.uses>} parts */
  constructor(parts) {
    this.#parts = parts
  }

  end() {
    clearTimeout(this.#timer)
  }

  /** @param {string} link */
  read(link) {
    const { history, self } = this.#parts
    const marking = history.withRow(link, (stored) => {
      if (!stored || stored.isRead) return
      history.put({ ...stored, isRead: true })
      this.note(stored, 'read')
      this.#enqueue(self.permalink, 'read', link)
    })
    marking.catch((error) => this.#parts.closed || this.#parts.report(error))
  }

  /** Queues a receipt for the author of the message. @param {Facts} message @param {string} kind */
  note({ from, link, group, private: isPrivate }, kind) {
    const {
      options: { marks = true },
      layers
    } = this.#parts
    if (marks && isPrivate && (!group || layers.ask('closeCircle', group)?.includes(from)))
      this.#enqueue(from, kind, link)
  }

  /** @param {string} to @param {string} kind @param {string} link */
  #enqueue(to, kind, link) {
    this.#parts.state.set({ [`mark/${to}/${kind}/${link}`]: true })
    if (this.#parts.closed) return
    this.#timer ??= setTimeout(() => this.flush(), batchMs)
  }

  async flush() {
    const {
      state,
      attachment: { connection },
      readers,
      sender,
      messenger,
      self
    } = this.#parts
    clearTimeout(this.#timer)
    this.#timer = undefined
    const people = [...new Set(state.under('mark/').map(([key]) => key.slice(0, 64)))]
    if (
      people.length === 0 ||
      !connection ||
      !(await readers.refresh(connection, people).catch(() => null)) ||
      this.#parts.closed
    )
      return
    for (const to of people) {
      for (const keys of inParts(
        state.under(`mark/${to}/`).map(([key]) => key),
        linksMax
      )) {
        const note = {
          what: 'marks',
          ...Object.fromEntries(
            kinds.map((kind) => [kind, keys.filter((key) => key.startsWith(kind)).map((key) => key.slice(-64))])
          )
        }
        state.set(Object.fromEntries(keys.map((key) => [`mark/${to}/${key}`, null])))
        if (to === self.permalink) messenger.tellOwn(note)
        else if (readers.of(to).readsNotes) sender.note(to, note)
      }
    }
  }

  /** @param {any} note @param {Facts} by */
  async take(note, { from, device }) {
    for (const kind of kinds) {
      for (const link of [note[kind]].flat().filter(isHexId))
        await this.#parts.history.withRow(link, (stored) => this.#takeOne(link, stored, { from, device, kind }))
    }
  }

  /** Adds the waiting receipts to a message that is about to be stored. @param {Facts} stored */
  applyEarly(stored) {
    const { state } = this.#parts
    const key = `early/${stored.link}`
    const { marks } = state.get(key) ?? {}
    if (!marks) return
    for (const mark of marks) this.#apply(stored, mark)
    this.#early.count -= marks.length
    state.set({ [key]: null })
  }

  /** @param {string} link @param {Facts | undefined} stored @param {Mark} mark */
  #takeOne(link, stored, mark) {
    if (!stored) return this.#keepEarly(link, mark)
    if (!this.#apply(stored, mark)) return
    this.#parts.history.put(stored)
    this.#parts.emit('mark', { link, chat: stored.chat, ...mark })
  }

  /** @param {string} link @param {Mark} mark */
  #keepEarly(link, mark) {
    const { state } = this.#parts
    const now = Date.now()
    if (now > this.#early.since + dayMs) this.#early = { count: 0, since: now }
    if (this.#early.count >= earlyMax) return
    ++this.#early.count
    const key = `early/${link}`
    state.set({ [key]: { marks: [...(state.get(key)?.marks ?? []), mark], expires: now + dayMs } })
  }

  /** Returns whether the receipt has changed the message. @param {Facts} stored @param {Mark} mark */
  #apply(stored, mark) {
    const { self, layers } = this.#parts
    const isReader =
      stored.from === self.permalink &&
      (stored.group ? layers.ask('closeCircle', stored.group) : [stored.to])?.includes(mark.from)
    const isSame = (/** @type {Mark} */ { device, kind }) => device === mark.device && kind === mark.kind
    if (mark.from === self.permalink && mark.kind === 'read' && !stored.isRead) stored.isRead = true
    else if (isReader && !stored.marks.some(isSame)) stored.marks.push(mark)
    else return false
    return true
  }
}
