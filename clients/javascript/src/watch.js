/**
 * The longest silence while a response is due. Including the delay before a ping, a dead network is detected within 30
 * s.
 */
export const silenceMsMax = 20000
const pingAfterMs = 8000
/** The response timeout even if bytes keep arriving. The largest packet takes a quarter of this at 2 kB/s. */
const answerMsMax = 600000
/** The node expects keep-alive traffic, even while the client is receiving a long packet. */
const keepAliveMs = 30000

/**
 * Detects a dead connection by whether bytes arrive, rather than by response time. An idle connection in the background
 * has no timer.
 */
export class Watch {
  #ports
  #receivedAt = performance.now()
  #sentAt = performance.now()
  #answeredAt = 0
  /** Since when an answer, or anything after a ping, is awaited. @type {number | undefined} */
  #dueSince
  #hasPendingRequests = false
  /** @type {ReturnType<typeof setTimeout> | undefined} */
  #timer
  #hasEnded = false

  /** @param {{ isInFront: () => boolean, ping: () => void, onDead: () => void }} ports */
  constructor(ports) {
    this.#ports = ports
  }

  heard() {
    this.#receivedAt = performance.now()
    if (!this.#hasPendingRequests) this.#dueSince = undefined
    if (this.#receivedAt - this.#sentAt > keepAliveMs) this.#ports.ping()
  }

  spoke() {
    this.#sentAt = performance.now()
  }

  /** Called when a request is sent or answered. @param {number} unanswered @param {boolean} isAnswer */
  count(unanswered, isAnswer) {
    if (isAnswer || !this.#hasPendingRequests) this.#answeredAt = performance.now()
    this.#hasPendingRequests = unanswered > 0
    this.#dueSince = this.#hasPendingRequests ? (this.#dueSince ?? performance.now()) : undefined
    if (this.#timer === undefined) this.look()
  }

  /** Checks liveness and schedules the next check. Also called when the application comes to the foreground. */
  look() {
    clearTimeout(this.#timer)
    this.#timer = undefined
    const now = performance.now()
    if (this.#hasEnded || (this.#dueSince === undefined && !this.#ports.isInFront())) return
    if (this.#dueSince === undefined && now >= this.#receivedAt + pingAfterMs) {
      this.#dueSince = now
      this.#ports.ping()
    }
    const at =
      this.#dueSince === undefined
        ? this.#receivedAt + pingAfterMs
        : Math.max(this.#receivedAt, this.#dueSince) + silenceMsMax
    if (at <= now || (this.#hasPendingRequests && now > this.#answeredAt + answerMsMax)) return this.#ports.onDead()
    this.#timer = setTimeout(() => this.look(), Math.min(at - now, pingAfterMs))
  }

  end() {
    this.#hasEnded = true
    this.look()
  }
}
