import { merged } from './values.js'

/** @typedef {import('./message.js').Outgoing} Outgoing */

/** So many messages, and characters of theirs, are kept beyond their outcome; above it the oldest go. */
const countMax = 1000
const charactersMax = 8 * 1024 * 1024
/** A tree head covers a message some seconds after it was accepted. */
const proofMsMin = 3000
const patienceMsMax = 600000

/**
 * Messages that have an outcome, but no proof of it yet. What is durable: each of them under `answered/`, with its number, its
 * link and that of the message before, and with `outcome`: 'accepted' or 'refused'.
 */
export class Answered {
  #messages = new Map() // id → message, in order of the ids
  #characters = 0
  #refused = new Set()
  /** Recipient → the last accepted message. Undefined: it has to be found again. @type {Map<string, any> | undefined} */
  #newest

  /** @param {[string, any][]} saved */
  constructor(saved) {
    for (const [id, message] of saved) this.#put({ ...message, id, askAt: 0 })
  }

  get lastId() {
    return Math.max(0, ...[...this.#messages.keys()].map(Number))
  }

  /** @param {any} message */
  #put(message) {
    this.#remove(message.id)
    this.#messages.set(message.id, message)
    this.#characters += message.body.length
    if (message.outcome === 'refused') this.#refused.add(message)
    else this.#newest?.set(message.to, message)
  }

  /** @param {string} id */
  #remove(id) {
    const message = this.#messages.get(id)
    if (!message) return
    this.#characters -= message.body.length
    this.#messages.delete(id)
    this.#refused.delete(message)
    if (this.#newest?.get(message.to) === message) this.#newest = undefined
  }

  /** @param {(message: Outgoing) => boolean} condition */
  #find(condition) {
    return [...this.#messages.values()].filter(condition)
  }

  /** @param {Outgoing[]} messages */
  #drop(messages) {
    for (const { id } of messages) this.#remove(id)
    return Object.fromEntries(messages.map(({ id }) => [`answered/${id}`, null]))
  }

  /**
   * A message has come to its end. Returns what to store.
   * @param {any} message @param {{ error?: Error, index?: number }} fields
   */
  add(message, { error, index }) {
    const { id, notBefore, isSecondTry, isOfEarlierRun, askAt, pauseMs, asks, ...rest } = message
    // What a node refuses twice is refused.
    /** @type {Record<string, object | null>} */
    const changes = error && message.outcome ? this.#drop([message]) : {}
    if (!error)
      Object.assign(changes, this.#drop([...this.#refused].filter(({ to, n }) => to === message.to && n <= message.n)))
    if (!error || !message.outcome) {
      /** @type {any} */
      const kept = merged(rest, { outcome: error ? 'refused' : 'accepted', index: index ?? 0 })
      this.#put(merged(kept, { id, askAt: 0 }))
      changes[`answered/${id}`] = kept
    }
    while (this.#messages.size > countMax || this.#characters > charactersMax) {
      Object.assign(changes, this.#drop([this.#messages.values().next().value]))
    }
    return changes
  }

  /** There is proof of number n of this lane: of all up to it. Returns what to store. @param {string} to @param {number} n */
  forget(to, n) {
    return this.#drop(this.#find((each) => each.to === to && each.n <= n))
  }

  /**
   * A lane is sent again without gaps, so the messages before an expired one go with it. Returns what to store.
   * @param {number} now
   */
  dropExpired(now) {
    return Object.assign(
      {},
      ...this.#find(({ expires = Infinity }) => expires <= now).map(({ to, n }) => this.forget(to, n))
    )
  }

  /** The newest accepted message of a lane that it is time to ask about. @param {number} now */
  unproven(now) {
    this.#newest ??= new Map(this.#find(({ outcome }) => outcome === 'accepted').map((each) => [each.to, each]))
    let first
    for (const message of this.#newest.values()) {
      if (message.askAt === 0) message.askAt = now + proofMsMin
      if (!first || message.askAt < first.askAt) first = message
    }
    return first
  }

  /** There is no proof yet: longer and longer pauses. @param {Outgoing} message @param {number} now */
  askLater(message, now) {
    message.asks = (message.asks ?? 0) + 1
    message.pauseMs = Math.min((message.pauseMs ?? proofMsMin / 2) * 2, patienceMsMax)
    message.askAt = now + message.pauseMs
  }

  /** Its author has erased this message. Returns what to store. @param {string} link */
  markErased(link) {
    return Object.fromEntries(
      this.#find((each) => each.link === link).map((message) => {
        const { id, askAt, pauseMs, asks, ...kept } = Object.assign(message, { isErased: true })
        return [`answered/${id}`, kept]
      })
    )
  }

  /** @param {string} link */
  isRefused(link) {
    return this.#find((each) => each.outcome === 'refused' && each.link === link).length > 0
  }

  /** @param {string} to */
  firstAccepted(to) {
    return this.#find((each) => each.to === to && each.outcome === 'accepted')[0]
  }

  /**
   * Accepted messages of a lane from number n on; none if n itself is not here. They stay stored until they have another outcome.
   * @param {string} to @param {number} n
   */
  takeBack(to, n) {
    const first = this.#find((each) => each.to === to && each.outcome === 'accepted' && each.n >= n)[0]
    return first?.n === n ? this.takeAfter(to, n - 1) : []
  }

  /** The same of all that are here behind number n. @param {string} to @param {number} n */
  takeAfter(to, n) {
    const found = this.#find((each) => each.to === to && each.outcome === 'accepted' && each.n > n)
    for (const { id } of found) this.#remove(id)
    return found
  }

  /** Refused messages of a lane that may stand under this number or above. @param {string} to @param {number} n */
  takeRefused(to, n) {
    const found = this.#find((each) => each.to === to && each.outcome === 'refused' && each.n >= n)
    for (const { id } of found) this.#remove(id)
    return found
  }

  /** Accepted messages above the end of their lane: it went back for them before a crash. @param {(to: string) => number} lastOf */
  beyond(lastOf) {
    const found = this.#find((each) => each.outcome === 'accepted' && each.n > lastOf(each.to))
    for (const { id } of found) this.#remove(id)
    return found
  }
}
