/**
 * Counts the restores of the cluster that this device has noticed. A restored cluster uses log indexes again, so the history is sorted by
 * this count first. Counting too often is harmless: it only sorts later arrivals after earlier ones.
 *
 * Durable: `restores`.
 *
 * @typedef {{ count: number, highestIndex: number, isInboxChecked: boolean, lastSent?: { to: string, n: number } }} Tally
 *   `highestIndex` is that of the messages that were added under this count. `isInboxChecked` is false from a restore that a receipt or
 *   a lane has shown until the inbox has shown it too, or has delivered a message. `lastSent` is the newest own message under this count.
 */
export class Restores {
  #state

  /** @param {import('../state.js').State} state */
  constructor(state) {
    this.#state = state
  }

  /** @returns {Tally} */
  get tally() {
    return this.#state.get('restores') ?? { count: 0, highestIndex: 0, isInboxChecked: true }
  }

  /** A message was added to the history. @param {import('../message.js').Facts} row */
  noteAdded({ restores = 0, index }) {
    if (restores === this.tally.count && index > this.tally.highestIndex) this.#update({ highestIndex: index })
  }

  noteDelivery() {
    if (!this.tally.isInboxChecked) this.#update({ isInboxChecked: true })
  }

  /** The inbox has lost messages that were read. */
  noteChangedInbox() {
    const { count, isInboxChecked } = this.tally
    this.#update(isInboxChecked ? { count: count + 1, highestIndex: 0, lastSent: undefined } : { isInboxChecked: true })
  }

  /** Call it before a batch is published. The receipt shows a restore if it has a log index that was used before. */
  watchIndexes() {
    const before = this.tally
    return (/** @type {{ outcomes: { code: string, index: number }[] }} */ { outcomes }) => {
      if (outcomes.some(({ code, index }) => code === 'accepted' && index <= before.highestIndex))
        this.noteRollback(before)
    }
  }

  /** @param {string} to @param {number} n */
  noteSent(to, n) {
    this.#update({ lastSent: { to, n } })
  }

  /** The cluster has lost messages of the history. @param {Tally} before the tally when the node was asked */
  noteRollback(before) {
    if (before.count === this.tally.count)
      this.#update({ count: before.count + 1, highestIndex: 0, isInboxChecked: false, lastSent: undefined })
  }

  /** @param {Partial<Tally>} changes */
  #update(changes) {
    this.#state.set({ restores: { ...this.tally, ...changes } })
  }
}
