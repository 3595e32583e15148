import { SignetError } from './errors.js'
import { checkSeal, isSealOf, makeSealRequest, readSealAnswer } from './seals.js'

/**
 * @typedef {import('./state.js').State} State
 * @typedef {import('./outbox.js').Outbox} Outbox
 * @typedef {import('./connection.js').Connection} Connection
 * @typedef {import('./message.js').Outgoing} Outgoing
 */

/** So often a node may say that there is no proof yet: some minutes. */
const asksMax = 6

/**
 * A receipt is a node's word. So the cluster is asked for the seal of what was accepted, the newest message of a lane at a time.
 * Until there is one the outbox keeps these messages; if the node does not have them after all, they leave again.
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

  /**
   * nodeKeys: those that the application names. report(error) tells of a lie; flush() sends what leaves again.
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

  /** What comes on the topic `seal`, right before the PUBACK of a request. @param {Uint8Array} payload */
  take(payload) {
    this.#answer = readSealAnswer(payload)
  }

  /** Asks on this connection whenever it is time, one request after the other. @param {Connection | null} connection */
  async ask(connection) {
    this.#connection = connection
    clearTimeout(this.#timer)
    const message = this.#outbox.unproven(Date.now())
    if (this.#isAsking || this.#isHalted || !connection || connection.isOver || !message) return
    const inMs = message.askAt - Date.now()
    if (inMs > 0) {
      this.#timer = setTimeout(() => this.ask(connection), inMs)
      return
    }
    this.#isAsking = true
    this.#outbox.askLater(message, Date.now())
    try {
      await connection.subscribeToSeals()
      this.#answer = null
      await connection.publish('seal', makeSealRequest(message))
      await this.#judge(connection, message, this.#answer)
    } catch (/** @type {any} */ error) {
      if (!connection.isOver && !this.#isHalted) this.#report(error)
    }
    this.#isAsking = false
    this.ask(this.#connection)
  }

  /** @param {Connection} connection @param {Outgoing} message @param {any} answer */
  async #judge(connection, message, answer) {
    if (answer?.seal) {
      if (this.#holds(connection, message, answer.seal))
        await this.#state.save({ ...this.#outbox.prove(message), [`healed/${message.to}`]: null })
      return
    }
    if (answer?.error === 'folded') return // no proof, and no lie: the seal of the next message of its lane will do
    const isGone = answer?.error === 'not_found' && !(answer.retryAfterMs > 0)
    // Who puts us off again and again may never have had it. To send it once more harms nobody.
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
  #holds(connection, message, seal) {
    try {
      if (!isSealOf(seal, message, connection.cluster)) throw new SignetError('untrue', 'it is of something else')
      checkSeal(seal, [...this.#nodeKeys, ...Object.values(this.#state.get('trust').nodes)])
      return true
    } catch (/** @type {any} */ cause) {
      if (cause.code === 'not_authorized') return false // by another node of the cluster, maybe: no proof for us, and no lie
      throw new SignetError('untrue', `The node answers with an invalid seal (${cause.what ?? cause.message})`, {
        cause
      })
    }
  }
}
