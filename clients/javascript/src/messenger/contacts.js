import { presenceType } from '../signals.js'
import { isHexId, wrong } from '../values.js'

const presenceMs = 60000
const goodbyeMsMax = 1000
const nameLengthMax = 1000

/** Names of one's own for others, under `contact/PERMALINK`; and which of them are here. */
export class Contacts {
  #device
  #timer
  #heard = new Map() // device → {who, at}

  /** @param {import('../device.js').Device} device */
  constructor(device) {
    this.#device = device
  }

  end() {
    clearTimeout(this.#timer)
  }

  get all() {
    return this.#device.state
      .under('contact/')
      .filter(([, { name }]) => name !== null)
      .map(([permalink, { name }]) => ({ permalink, name, isHere: this.#isHere(permalink) }))
  }

  /** @param {string} who @param {string | null} name */
  async set(who, name) {
    const { state, messenger, closed } = this.#device
    if (closed) throw closed
    if (name !== null && (typeof name !== 'string' || name.length > nameLengthMax))
      throw wrong(`A name has at most ${nameLengthMax} characters; null removes the contact`)
    const contact = { who, name, time: Math.max(Date.now(), (state.get(`contact/${who}`)?.time ?? 0) + 1) }
    this.merge(contact)
    messenger.tellOwn({ what: 'contact', ...contact })
    await state.save({})
  }

  /** The later one counts. @param {{ who: string, name: string | null, time: number }} contact */
  merge({ who, name, time }) {
    const { state } = this.#device
    if (!isHexId(who) || !(time > (state.get(`contact/${who}`)?.time ?? 0))) return
    state.set({ [`contact/${who}`]: { who, name, time } })
    this.#device.account.changed()
    this.#device.emit('contact', { permalink: who, name })
    this.#say(name === null ? 'away' : 'hello', [who])
  }

  /** Finds new devices of contacts, and tells them that we are here. @param {import('../connection.js').Connection} connection */
  greet(connection) {
    this.#device.onTheSide(
      connection,
      this.#device.readers.refresh(
        connection,
        this.all.map(({ permalink }) => permalink)
      )
    )
    if (this.#device.options.presence) this.#stay('hello')
  }

  #stay(word) {
    clearTimeout(this.#timer)
    this.#timer = setTimeout(() => this.#stay('here'), presenceMs)
    for (const [device, { who, at }] of this.#heard)
      if (Date.now() - at > 2.5 * presenceMs) this.hear(who, device, 'away')
    this.#say(word)
  }

  async sayGoodbye() {
    await Promise.race([this.#say('away'), this.#device.attachment.pause(goodbyeMsMax)])
  }

  async #say(word, people = this.all.map(({ permalink }) => permalink)) {
    if (this.#device.options.presence) await this.#device.signals.send(people, presenceType, word)
  }

  #isHere(permalink) {
    return [...this.#heard.values()].some(({ who }) => who === permalink)
  }

  /** @param {string} who @param {string} device @param {string} word */
  hear(who, device, word) {
    if (
      !this.#device.options.presence ||
      (word !== 'away' && typeof this.#device.state.get(`contact/${who}`)?.name !== 'string')
    )
      return
    const was = this.#isHere(who)
    word === 'away' ? this.#heard.delete(device) : this.#heard.set(device, { who, at: Date.now() })
    if (word === 'hello') this.#say('here', [who])
    if (was !== this.#isHere(who)) this.#device.emit('presence', { permalink: who, isHere: !was })
  }
}
