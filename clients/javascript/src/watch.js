/** Without a byte while an answer is due. With the pause before a ping, a dead network is noticed within 30 s. */
export const silenceMsMax = 20000
const pingAfterMs = 8000
/** However alive it looks. The largest packet takes a quarter of this at 2 kB/s. */
const answerMsMax = 600000
/** The node wants to hear of us, also while a long packet comes. */
const speakEveryMs = 30000

/** Says when a connection is dead. What counts is whether bytes arrive, not how long an answer takes. In the background an idle one has no timer. */
export class Watch {
  #ports
  #heardAt = performance.now()
  #spokeAt = performance.now()
  #answeredAt = 0
  /** Since when an answer, or anything after a ping, is awaited. @type {number | undefined} */
  #dueSince
  #isAsking = false
  /** @type {ReturnType<typeof setTimeout> | undefined} */
  #timer
  #hasEnded = false

  /** @param {{ isInFront: () => boolean, ping: () => void, onDead: () => void }} ports */
  constructor(ports) {
    this.#ports = ports
  }

  heard() {
    this.#heardAt = performance.now()
    if (!this.#isAsking) this.#dueSince = undefined
    if (this.#heardAt - this.#spokeAt > speakEveryMs) this.#ports.ping()
  }

  spoke() {
    this.#spokeAt = performance.now()
  }

  /** A request has left, or one was answered. @param {number} unanswered @param {boolean} isAnswer */
  count(unanswered, isAnswer) {
    if (isAnswer || !this.#isAsking) this.#answeredAt = performance.now()
    this.#isAsking = unanswered > 0
    this.#dueSince = this.#isAsking ? (this.#dueSince ?? performance.now()) : undefined
    if (this.#timer === undefined) this.look()
  }

  /** Also when the application has come to the front. */
  look() {
    clearTimeout(this.#timer)
    this.#timer = undefined
    const now = performance.now()
    if (this.#hasEnded || (this.#dueSince === undefined && !this.#ports.isInFront())) return
    if (this.#dueSince === undefined && now >= this.#heardAt + pingAfterMs) {
      this.#dueSince = now
      this.#ports.ping()
    }
    const at =
      this.#dueSince === undefined
        ? this.#heardAt + pingAfterMs
        : Math.max(this.#heardAt, this.#dueSince) + silenceMsMax
    if (at <= now || (this.#isAsking && now > this.#answeredAt + answerMsMax)) return this.#ports.onDead()
    this.#timer = setTimeout(() => this.look(), Math.min(at - now, pingAfterMs))
  }

  end() {
    this.#hasEnded = true
    this.look()
  }
}
