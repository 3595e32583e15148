/** Counts what the clients of one seed do, so that conditions can be awaited without polling. */
export class Activity {
  count = 0
  /** @type {Set<{ condition: () => unknown, resolve: (value?: unknown) => void }>} */
  #waiters = new Set()
  #isScheduled = false

  note() {
    ++this.count
    this.#schedule()
  }

  /** The condition is tested only when no promise continuation is left to run. @param {() => unknown} condition */
  until(condition) {
    return new Promise((resolve) => {
      this.#waiters.add({ condition, resolve })
      this.#schedule()
    })
  }

  #schedule() {
    if (this.#isScheduled || this.#waiters.size === 0) return
    this.#isScheduled = true
    setImmediate(() => {
      this.#isScheduled = false
      for (const waiter of this.#waiters) {
        if (!waiter.condition()) continue
        this.#waiters.delete(waiter)
        waiter.resolve()
      }
    })
  }
}
