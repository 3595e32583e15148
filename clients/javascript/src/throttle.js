/** Allows `burst` actions at once, and after that one in each interval. */
export class Throttle {
  #burst
  #intervalMs
  /** When the whole burst is available again. */
  #fullAt = 0
  /** @type {ReturnType<typeof setTimeout> | undefined} */
  #timer

  /** @param {number} burst @param {number} intervalMs */
  constructor(burst, intervalMs) {
    this.#burst = burst
    this.#intervalMs = intervalMs
  }

  /** Whether the action may happen now. If not, the first `retry` is called when it may. @param {() => void} retry */
  admits(retry) {
    const now = performance.now()
    const waitMs = this.#fullAt - (this.#burst - 1) * this.#intervalMs - now
    if (waitMs <= 0) {
      this.#fullAt = Math.max(this.#fullAt, now) + this.#intervalMs
      return true
    }
    this.#timer ??= setTimeout(() => {
      this.#timer = undefined
      retry()
    }, Math.ceil(waitMs))
    return false
  }

  /** Cancels the retry, and allows a new burst. */
  reset() {
    clearTimeout(this.#timer)
    this.#timer = undefined
    this.#fullAt = 0
  }
}
