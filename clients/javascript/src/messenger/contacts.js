import { presenceType } from '../signals.js'
import { isHexId, wrong } from '../values.js'

const presenceMs = 60000
const goodbyeMsMax = 1000
const nameLengthMax = 1000

/** The user's names for contacts, stored under `contact/PERMALINK`, and their presence. */
export class Contacts {
  static uses = /** @type {const} */ ([
    'account',
    'attachment',
    'closed',
    'emit',
    'messenger',
    'onTheSide',
    'options',
    'readers',
    'signals',
    'state'
  ])

  #parts
  /** @type {ReturnType<typeof setTimeout> | undefined} */
  #timer
  #lastSeen = new Map() // device → {who, at}

  /** @param {import('./messenger.js').MessengerParts<typeof Contacts.uses>} parts */
  constructor(parts) {
    this.#parts = parts
  }

  end() {
    clearTimeout(this.#timer)
  }

  get all() {
    return this.#parts.state
      .under('contact/')
      .filter(([, { name }]) => name !== null)
      .map(([permalink, { name }]) => ({ permalink, name, isHere: this.#isHere(permalink) }))
  }

  /** @param {string} who @param {string | null} name */
  async set(who, name) {
    const { state, messenger, closed } = this.#parts
    if (closed) throw closed
    if (name !== null && (typeof name !== 'string' || name.length > nameLengthMax))
      throw wrong(`A name has at most ${nameLengthMax} characters; null removes the contact`)
    const contact = { who, name, time: Math.max(Date.now(), (state.get(`contact/${who}`)?.time ?? 0) + 1) }
    this.merge(contact)
    messenger.tellOwn({ what: 'contact', ...contact })
    await state.save({})
  }

  /** The last write wins. @param {{ who: string, name: string | null, time: number }} contact */
  merge({ who, name, time }) {
    const { state } = this.#parts
    if (!isHexId(who) || !(time > (state.get(`contact/${who}`)?.time ?? 0))) return
    state.set({ [`contact/${who}`]: { who, name, time } })
    this.#parts.account.changed()
    this.#parts.emit('contact', { permalink: who, name })
    this.#sendPresence(name === null ? 'away' : 'hello', [who])
  }

  /**
   * Discovers new devices of contacts, and announces that this device is online.
   * @param {import('../connection.js').Connection} connection
   */
  greet(connection) {
    this.#parts.onTheSide(
      connection,
      this.#parts.readers.refresh(
        connection,
        this.all.map(({ permalink }) => permalink)
      )
    )
    if (this.#parts.options.presence) this.#heartbeat('hello')
  }

  /** @param {string} status */
  #heartbeat(status) {
    clearTimeout(this.#timer)
    this.#timer = setTimeout(() => this.#heartbeat('here'), presenceMs)
    for (const [device, { who, at }] of this.#lastSeen)
      if (Date.now() - at > 2.5 * presenceMs) this.hear(who, device, 'away')
    this.#sendPresence(status)
  }

  async sayGoodbye() {
    await Promise.race([this.#sendPresence('away'), this.#parts.attachment.pause(goodbyeMsMax)])
  }

  /** @param {string} status */
  async #sendPresence(status, people = this.all.map(({ permalink }) => permalink)) {
    if (this.#parts.options.presence) await this.#parts.signals.send(people, presenceType, status)
  }

  /** @param {string} permalink */
  #isHere(permalink) {
    return [...this.#lastSeen.values()].some(({ who }) => who === permalink)
  }

  /** @param {string} who @param {string} device @param {string} status */
  hear(who, device, status) {
    if (
      !this.#parts.options.presence ||
      (status !== 'away' && typeof this.#parts.state.get(`contact/${who}`)?.name !== 'string')
    )
      return
    const was = this.#isHere(who)
    status === 'away' ? this.#lastSeen.delete(device) : this.#lastSeen.set(device, { who, at: Date.now() })
    if (status === 'hello') this.#sendPresence('here', [who])
    if (was !== this.#isHere(who)) this.#parts.emit('presence', { permalink: who, isHere: !was })
  }
}
