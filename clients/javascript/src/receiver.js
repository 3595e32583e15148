import { noteType, openBox, privateType } from './box.js'
import { equal, unbase64 } from './crypto.js'
import { readDelivery } from './envelope.js'
import { SignetError } from './errors.js'
import { Message, factsOf, fromStored, toStored } from './message.js'
import { attempt, textOf, wrong } from './values.js'

const handlerRetryMs = [500, 60000]

/** Takes checked entries of the inbox to the application: opens them, keeps notes from it, and tries its handler until that is done. */
export class Receiver {
  #device
  #wake = () => {}
  /** Since when the application has the present message; undefined: it has none. @type {number | undefined} */
  heldSince

  /** @param {import('./device.js').Device} device */
  constructor(device) {
    this.#device = device
  }

  /** There is a listener now, or the client ends. */
  wake() {
    this.#wake()
  }

  /** Throws `unreadable`. @param {any} entry @param {Uint8Array} [box] @param {Uint8Array} [ofGroup] @returns {import('./message.js').Facts} */
  open(entry, box = entry.object.type === privateType ? entry.object.body : undefined, ofGroup = undefined) {
    const facts = factsOf(entry)
    facts.fromRemovedDevice = !this.#device.directory.known(facts.from).devices.includes(facts.device)
    return box
      ? { ...facts, ...openBox(box, entry, { pairs: this.#device.keys.pairs, ofGroup }), private: true }
      : facts
  }

  /** The entry of a message that somebody passes on, if its author has signed it. @param {string} signed */
  async check(signed) {
    const raw = attempt(() => unbase64(signed))
    if (!raw) throw wrong('A signed message is a text in base64url')
    const [entry] = readDelivery(raw)
    const connection = await this.#device.attachment.attached()
    if (
      entry.isReference ||
      !equal(entry.clusterId, connection.cluster) ||
      !(await this.#device.directory.isSignKey(connection, entry.author, entry.signingKey))
    ) {
      throw new SignetError('bad_signature', 'Its author has not signed this message for this cluster')
    }
    return entry
  }

  /** @param {any} entry */
  async take(entry) {
    const {
      messenger,
      self: {
        stored: { joined }
      }
    } = this.#device
    if (messenger && entry.position <= joined?.handed) return
    let facts
    try {
      facts = this.open(entry)
    } catch (error) {
      const { from, position, index, link } = factsOf(entry)
      if (!(position <= joined?.old)) this.#device.report(Object.assign(error, { from, position, index, link }))
      return
    }
    const said = facts.toMany && facts.type === 'Said' && attempt(() => JSON.parse(textOf(facts.bytes)))
    if (typeof said?.room === 'string' && /^[0-9a-f]{64}\/[0-9a-f]{32}$/.test(said.room))
      await messenger?.groups.takeSaid(said, facts)
    else if (messenger) await messenger.take(facts)
    else if (!(facts.private && facts.type === noteType)) await this.hand(facts)
  }

  /** Resolves when all listeners are done with it, or it is set aside; rejects when the client ends before. @param {import('./message.js').Facts} facts */
  async hand(facts) {
    const { events, state, attachment, options } = this.#device
    const message = new Message(this.#device, facts)
    let isGivenUp = false
    const setAside = () => {
      isGivenUp = true
      this.wake()
    }
    const woken = () =>
      new Promise((resolve) => {
        this.#wake = () => resolve(null)
      })
    this.heldSince = Date.now()
    for (let attempts = 0; ; ) {
      if (this.#device.isClosing) throw new SignetError('closed', 'The message was not handled, and comes again')
      if (!events.has('message')) {
        await woken()
        continue
      }
      try {
        for (const listener of events.listeners.message) await listener(message)
        if (!this.#device.closed) break
      } catch (cause) {
        isGivenUp ||= ++attempts >= options.attempts
        const what = `The handler of messages threw: ${cause?.message ?? cause}`
        events.report(
          new SignetError(isGivenUp ? 'set_aside' : 'handler_failed', what, {
            cause,
            position: facts.position,
            setAside
          })
        )
        if (!isGivenUp)
          await Promise.race([
            woken(),
            attachment.pause(Math.min(handlerRetryMs[0] * 2 ** (attempts - 1), handlerRetryMs[1]))
          ])
        if (!isGivenUp) continue
        state.set({ [`aside/${facts.link}`]: toStored(facts) })
        break
      }
    }
    this.heldSince = undefined
  }

  /** @returns {{ message: any, done: () => Promise<void> }[]} */
  get setAside() {
    const { state } = this.#device
    return state
      .under('aside/')
      .sort(([, a], [, b]) => a.position - b.position)
      .map(([link, stored]) => ({
        message: new Message(this.#device, fromStored(stored)),
        done: () => state.save({ [`aside/${link}`]: null })
      }))
  }
}
