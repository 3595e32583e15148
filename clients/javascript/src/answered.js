import { newChanges } from './values.js'

/** @typedef {import('./message.js').Outgoing} Outgoing */

/** Limits on the number and total size of messages kept after their outcome. The oldest are dropped first. */
const countMax = 1000
const charactersMax = 8 * 1024 * 1024
/** A tree head covers a message some seconds after it was accepted. */
const proofMsMin = 3000
const backoffMsMax = 600000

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
  #drop(messages, changes = newChanges()) {
    for (const { id } of messages) {
      this.#remove(id)
      changes[`answered/${id}`] = null
    }
    return changes
  }

  /**
   * Records the outcome of a message, and adds what to store to `changes`.
   * @param {any} message @param {{ n: number, previous: string, link: string }} place
   * @param {{ error?: Error, index?: number }} how @param {Record<string, any>} changes
   */
  add(message, place, { error, index }, changes) {
    const { id, notBefore, isSecondTry, isOfEarlierRun, askAt, pauseMs, asks, earlier, ...kept } = message
    if (!error && this.#refused.size > 0) {
      const overtaken = [...this.#refused].filter(({ to, n }) => to === message.to && n <= place.n)
      this.#drop(overtaken, changes)
    }
    if (error && message.outcome) {
      this.#drop([message], changes) // A second refusal is final.
    } else {
      kept.n = place.n
      kept.previous = place.previous
      kept.link = place.link
      kept.outcome = error ? 'refused' : 'accepted'
      kept.index = index ?? 0
      this.#put({ ...kept, id, askAt: 0 })
      changes[`answered/${id}`] = kept
    }
    while (this.#messages.size > countMax || this.#characters > charactersMax)
      this.#drop([this.#messages.values().next().value], changes)
  }

  /**
   * Drops the messages of a lane up to n, because a proof of n covers them all. Returns the changes to store.
   * @param {string} to @param {number} n
   */
  forget(to, n) {
    return this.#drop(this.#find((each) => each.to === to && each.n <= n))
  }

  /**
   * A lane is sent again without gaps, so the messages before an expired one are dropped too. Returns what to store.
   * @param {number} now
   */
  dropExpired(now) {
    return Object.assign(
      {},
      ...this.#find(({ expires = Infinity }) => expires <= now).map(({ to, n }) => this.forget(to, n))
    )
  }

  /** Among the newest accepted messages of each lane, the one whose proof request is due first. @param {number} now */
  unproven(now) {
    this.#newest ??= new Map(this.#find(({ outcome }) => outcome === 'accepted').map((each) => [each.to, each]))
    let first
    for (const message of this.#newest.values()) {
      if (message.askAt === 0) message.askAt = now + proofMsMin
      if (!first || message.askAt < first.askAt) first = message
    }
    return first
  }

  /** Schedules the next proof request with exponential backoff. @param {Outgoing} message @param {number} now */
  askLater(message, now) {
    message.asks = (message.asks ?? 0) + 1
    message.pauseMs = Math.min((message.pauseMs ?? proofMsMin / 2) * 2, backoffMsMax)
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
   * Removes and returns the accepted messages of a lane from number n on, or none if n itself is missing. They stay in
   * the store until they have another outcome.
   * @param {string} to @param {number} n
   */
  takeBack(to, n) {
    const first = this.#find((each) => each.to === to && each.outcome === 'accepted' && each.n >= n)[0]
    return first?.n === n ? this.takeAfter(to, n - 1) : []
  }

  /** Like `takeBack`, for all accepted messages after number n. @param {string} to @param {number} n */
  takeAfter(to, n) {
    const found = this.#find((each) => each.to === to && each.outcome === 'accepted' && each.n > n)
    for (const { id } of found) this.#remove(id)
    return found
  }

  /**
   * Removes and returns the refused messages of a lane with number n or higher, which the cluster may have after all.
   * @param {string} to @param {number} n
   */
  takeRefused(to, n) {
    const found = this.#find((each) => each.to === to && each.outcome === 'refused' && each.n >= n)
    for (const { id } of found) this.#remove(id)
    return found
  }

  /**
   * Removes and returns accepted messages past the end of their lane, which was rewound for them before a crash.
   * @param {(to: string) => number} lastOf
   */
  beyond(lastOf) {
    const found = this.#find((each) => each.outcome === 'accepted' && each.n > lastOf(each.to))
    for (const { id } of found) this.#remove(id)
    return found
  }
}
