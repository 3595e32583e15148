import { fromStored } from '../message.js'
import { sortable } from '../values.js'

/**
 * `message`: it is not stored here yet, and the inbox waits for it. `inboxPosition`: it must not be acknowledged yet.
 * @typedef {{ key: string, message?: import('../message.js').Facts, inboxPosition?: number }} Waiting
 */

/** An app that never listens reads the history instead. */
const waitingMax = 10000
/** Longer than the pause between two calls of `letInboxContinue`. */
const continueMs = 50

/**
 * Passes messages to the app's listeners, one at a time. The inbox normally waits for them. It continues without them if there is no
 * listener, or if the client needs what follows, such as a change of a group. The messages then wait in the history, under
 * `backlog/POSITION`.
 */
export class Backlog {
  static uses = /** @type {const} */ (['events', 'history', 'inbox', 'isClosing', 'receiver', 'report', 'state'])

  #parts
  /** Oldest first. @type {Waiting[]} */
  #waiting
  /** @type {Promise<void> | undefined} */
  #draining
  #continuesUntil = 0
  #releaseInbox = () => {}

  /** @param {import('./messenger.js').MessengerParts<typeof Backlog.uses>} parts */
  constructor(parts) {
    this.#parts = parts
    this.#waiting = parts.state.under('backlog/').map(([position]) => ({ key: `backlog/${position}` }))
  }

  /** The last position of the inbox before those that wait for a running handler. */
  get handledMax() {
    return (this.#waiting.find(({ inboxPosition }) => inboxPosition)?.inboxPosition ?? Infinity) - 1
  }

  /** @param {import('../message.js').Facts} message */
  async hand(message) {
    const { state, events, inbox } = this.#parts
    const key = `backlog/${sortable(message.position)}`
    if (state.get(key)) return
    /** @type {Waiting} */
    const waiting = { key, message, inboxPosition: events.has('message') ? inbox.begun : undefined }
    this.#waiting.push(waiting)
    this.resume()
    if (this.#draining && events.has('message') && performance.now() > this.#continuesUntil) {
      await new Promise((resolve, reject) => {
        this.#releaseInbox = () => resolve(null)
        this.#draining?.then(resolve, reject)
      })
    }
    if (this.#waiting.at(-1) !== waiting) return
    waiting.message = undefined
    state.set({ [key]: message.link })
    if (!this.#draining && this.#waiting.length > waitingMax) this.#removeFirst()
  }

  letInboxContinue() {
    this.#continuesUntil = performance.now() + continueMs
    this.#releaseInbox()
  }

  /** Without a listener, the history is all that the application gets. The handler of a closed tab never ends. */
  noteListenerRemoved() {
    if (this.#parts.events.has('message')) return
    for (const waiting of this.#waiting) waiting.inboxPosition = undefined
    this.#releaseInbox()
    this.#parts.inbox.acknowledgeMore()
  }

  /** There may be a listener now. */
  resume() {
    if (this.#draining || this.#waiting.length === 0 || !this.#parts.events.has('message')) return
    this.#draining = this.#drain()
    this.#draining.catch((error) => this.#parts.isClosing || this.#parts.report(error))
  }

  /** Resolves when no handler is running. */
  async whenIdle() {
    await Promise.allSettled([this.#draining])
  }

  async #drain() {
    const { events, history, state, receiver, inbox } = this.#parts
    await null // A listener is not called from inside on().
    try {
      while (this.#waiting.length > 0 && events.has('message')) {
        const [{ key, message }] = this.#waiting
        const next = message ?? (await history.find(state.get(key)).then((stored) => stored && fromStored(stored)))
        if (next) await receiver.hand(next)
        this.#removeFirst()
      }
      inbox.acknowledgeMore()
    } finally {
      this.#draining = undefined
    }
  }

  #removeFirst() {
    const { state, inbox } = this.#parts
    const [{ key, message }] = this.#waiting.splice(0, 1)
    if (message) return
    state.set({ [key]: null })
    inbox.acknowledgeMore()
  }
}
