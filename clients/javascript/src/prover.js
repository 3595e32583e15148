import { SignetError } from './errors.js'
import { checkSeal, isSealOf, makeSealRequest, readSealAnswer } from './seals.js'

/**
 * @typedef {import('./state.js').State} State
 * @typedef {import('./outbox.js').Outbox} Outbox
 * @typedef {import('./connection.js').Connection} Connection
 * @typedef {import('./message.js').Outgoing} Outgoing
 */

/** How many times a node may answer that there is no proof yet. With backoff, this takes a few minutes. */
const asksMax = 6

/**
 * A receipt is only a node's claim, so this class requests a seal for the newest accepted message of each lane. The
 * outbox keeps the messages until they have a seal, and sends them again if the node turns out not to have them.
 */
export class Prover {
  #state
  #outbox
  #nodeKeys
  #report
  #flush
  /** @type {Connection | null} */
  #connection = null
  /** @type {ReturnType<typeof readSealAnswer> | null} */
  #answer = null
  #isAsking = false
  #isHalted = false
  /** @type {ReturnType<typeof setTimeout> | undefined} */
  #timer
  #timerAt = Infinity

  /**
   * `nodeKeys` are the keys that the application trusts. `report` receives errors such as a false claim. `flush` sends
   * requeued messages.
   * @param {State} state @param {Outbox} outbox @param {{ nodeKeys: string[], report: (error: Error) => void, flush: () => void }} fields
   */
  constructor(state, outbox, { nodeKeys, report, flush }) {
    this.#state = state
    this.#outbox = outbox
    this.#nodeKeys = nodeKeys
    this.#report = report
    this.#flush = flush
  }

  halt() {
    this.#isHalted = true
    clearTimeout(this.#timer)
  }

  /**
   * Handles a payload on the topic `seal`, which arrives right before the PUBACK of its request.
   * @param {Uint8Array} payload
   */
  take(payload) {
    this.#answer = readSealAnswer(payload)
  }

  /** Requests seals on this connection as they become due, one at a time. @param {Connection | null} connection */
  async ask(connection) {
    this.#connection = connection
    const message = this.#outbox.unproven(Date.now())
    if (this.#isAsking || this.#isHalted || !connection || connection.isOver || !message) return
    const inMs = message.askAt - Date.now()
    if (inMs > 0) return this.#askWithin(inMs)
    this.#isAsking = true
    this.#outbox.askLater(message, Date.now())
    try {
      await connection.subscribeToSeals()
      this.#answer = null
      await connection.publish('seal', makeSealRequest(message))
      await this.#handleAnswer(connection, message, this.#answer)
    } catch (/** @type {any} */ error) {
      if (!connection.isOver && !this.#isHalted) this.#report(error)
    }
    this.#isAsking = false
    this.ask(this.#connection)
  }

  /** Each batch postpones the request, so an earlier timer is left to run instead of being replaced. @param {number} ms */
  #askWithin(ms) {
    const time = performance.now() + ms
    if (this.#timerAt <= time) return
    clearTimeout(this.#timer)
    this.#timerAt = time
    this.#timer = setTimeout(() => {
      this.#timerAt = Infinity
      this.ask(this.#connection)
    }, ms)
  }

  /** @param {Connection} connection @param {Outgoing} message @param {any} answer */
  async #handleAnswer(connection, message, answer) {
    if (answer?.seal) {
      if (this.#verifySeal(connection, message, answer.seal))
        await this.#state.save({ ...this.#outbox.prove(message), [`healed/${message.to}`]: null })
      return
    }
    if (answer?.error === 'folded') return // The entry was pruned. The seal of the lane's next message will cover it.
    const isGone = answer?.error === 'not_found' && !(answer.retryAfterMs > 0)
    // A node that keeps deferring may never have had the message. Sending it again is safe.
    if (!isGone && !(answer?.error && message.asks > asksMax)) return
    await this.#state.save(this.#outbox.disprove(message))
    if (isGone) {
      this.#report(
        new SignetError(
          'untrue',
          `The message to ${message.to} was reported as accepted, but the cluster does not have it. It is sent again`,
          { to: message.to, tag: message.tag, link: message.link }
        )
      )
    }
    this.#flush()
  }

  /** @param {Connection} connection @param {Outgoing} message @param {any} seal */
  #verifySeal(connection, message, seal) {
    try {
      if (!isSealOf(seal, message, connection.cluster)) throw new SignetError('untrue', 'it is of something else')
      checkSeal(seal, [...this.#nodeKeys, ...Object.values(this.#state.get('trust').nodes)])
      return true
    } catch (/** @type {any} */ cause) {
      if (cause.code === 'not_authorized') return false // The signer may be another node of the cluster: not a proof, but not an error.
      throw new SignetError('untrue', `The node answers with an invalid seal (${cause.what ?? cause.message})`, {
        cause
      })
    }
  }
}
