import { fromStored } from '../message.js'
import { inTurn, sortable } from '../values.js'

/** An app that never listens reads the history instead. */
const waitingMax = 10000

/**
 * Passes messages to the app's listeners. Without a listener, a messenger still reads its inbox. The newest messages then wait in the
 * history for a listener that is added later, under `backlog/POSITION`.
 */
export class Backlog {
  #device
  #inTurn = inTurn()
  /** The keys of the rows, oldest first. @type {string[]} */
  #waiting

  /** @param {import('../device.js').Device} device */
  constructor(device) {
    this.#device = device
    this.#waiting = device.state.under('backlog/').map(([position]) => `backlog/${position}`)
  }

  /** @param {import('../message.js').Facts} kept */
  hand(kept) {
    const { events, receiver, state } = this.#device
    return this.#inTurn(async () => {
      await this.#drain()
      if (events.has('message')) return receiver.hand(kept)
      const key = `backlog/${sortable(kept.position)}`
      if (!state.get(key)) this.#waiting.push(key)
      state.set({ [key]: kept.link, ...(this.#waiting.length > waitingMax && { [this.#waiting.shift()]: null }) })
    })
  }

  /** There may be a listener now. */
  resume() {
    if (this.#waiting.length > 0) this.#inTurn(() => this.#drain()).catch(() => {}) // the client is closing
  }

  async #drain() {
    const { events, receiver, state, messenger } = this.#device
    while (this.#waiting.length > 0 && events.has('message')) {
      const stored = await messenger.history.find(state.get(this.#waiting[0]))
      if (stored) await receiver.hand(fromStored(stored))
      state.set({ [this.#waiting.shift()]: null })
    }
  }
}
