import { errorFrom, plainError } from './values.js'

/**
 * Reports the outcomes of messages to the application at least once.
 *
 * Durable: `outcome/NUMBER`, from the write that ends a message until the listeners have finished without an error. An accepted
 * message needs no row if the application has no listener.
 */
export class Outcomes {
  static uses = /** @type {const} */ (['attachment', 'client', 'closed', 'events', 'isClosing', 'options', 'state'])

  #parts
  #lastNumber
  /** The rows that an earlier run has left. */
  #unreported
  /** A promise for each outcome whose asynchronous listeners are running. */
  #running = new Set()

  /** @param {import('./parts.js').Parts<typeof Outcomes.uses>} parts */
  constructor(parts) {
    this.#parts = parts
    this.#unreported = parts.state.under('outcome/')
    this.#lastNumber = Number(this.#unreported.at(-1)?.[0] ?? 0)
  }

  /**
   * Call it right before the write that ends the message, and call the returned function once that write is durable.
   * @param {any} facts @param {boolean} isAwaited whether a promise of `send` also has the outcome
   * @param {string} [queueId]
   */
  keep(facts, isAwaited, queueId) {
    const { state, events, options } = this.#parts
    const { error } = facts
    const name = error || events.has('outcome') ? String(++this.#lastNumber).padStart(15, '0') : undefined
    if (name) state.set({ [`outcome/${name}`]: { ...facts, error: error && plainError(error) } })
    const tellTab = queueId ? options.onOutcome?.(queueId, facts) : undefined
    return () => {
      tellTab?.()
      this.#report(name, facts, isAwaited)
    }
  }

  /** Reports the outcomes that an earlier run has stored, but may not have reported. */
  async resume() {
    if (this.#unreported.length === 0) return
    await this.#parts.attachment.pause(0) // the application adds its listeners
    for (const [name, facts] of this.#unreported.splice(0)) {
      if (this.#parts.closed) return
      if (facts.error) facts.error = errorFrom(facts.error)
      this.#report(name, facts, false)
    }
  }

  /** Resolves when the listeners that are running now have finished or failed. */
  whenReported() {
    return Promise.all(this.#running)
  }

  /** @param {string | undefined} name of its row @param {any} facts @param {boolean} isAwaited */
  #report(name, facts, isAwaited) {
    const { events, client } = this.#parts
    if (!facts.error) Object.defineProperty(facts, 'takeBack', { value: () => client.takeBack(facts) })
    else if (!isAwaited && !events.has('outcome')) events.report(facts.error)
    const wasClosing = this.#parts.isClosing
    const { hasThrown, results } = events.emit('outcome', facts)
    const finish = () => hasThrown || this.#remove(name)
    // A listener that has called close() may be waiting for it, so close() must not wait for the listener.
    const hasCalledClose = !wasClosing && this.#parts.isClosing
    if (hasCalledClose || !results.some((result) => typeof result?.then === 'function')) return finish()
    const running = Promise.all(results)
      .then(finish, (problem) => console.error('signet: the listener of outcome threw', problem))
      .finally(() => this.#running.delete(running))
    this.#running.add(running)
  }

  /** @param {string | undefined} name */
  #remove(name) {
    if (name) this.#parts.state.set({ [`outcome/${name}`]: null })
  }
}
