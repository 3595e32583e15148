import { wrong } from './values.js'

const names = [
  'message',
  'gone',
  'missing',
  'outcome',
  'state',
  'error',
  'clear',
  'device',
  'deviceRemoved',
  'change',
  'healed',
  'signal',
  'progress',
  'sent',
  'mark',
  'deleted',
  'contact',
  'group',
  'history',
  'presence'
]
/** @type {Record<string, string>} */
const plaintextReasons = {
  bot: 'it is a bot, and the nodes that run it can read them',
  no_key: 'its client has asked for that'
}

/** The application's listeners. They are kept when the store is reopened. */
export class Events {
  /** @type {Record<string, Function[]>} */
  listeners = Object.fromEntries(names.map((name) => [name, []]))
  #warnedOf = new Set()

  /** @param {string} event @param {Function} listener */
  on(event, listener) {
    if (!names.includes(event)) throw wrong(`There is no event ${event}; there are ${names.join(', ')}`)
    this.listeners[event].push(listener)
  }

  /** @param {string} event @param {Function} listener */
  off(event, listener) {
    this.listeners[event] = this.listeners[event].filter((each) => each !== listener)
  }

  /** @param {string} event */
  has(event) {
    return this.listeners[event].length > 0
  }

  /**
   * @param {string} event @param {unknown[]} values
   * @returns {{ hasThrown: boolean, results: any[] }} `results` are the values that the listeners have returned
   */
  emit(event, ...values) {
    const emitted = { hasThrown: false, results: /** @type {any[]} */ ([]) }
    for (const listener of this.listeners[event]) {
      try {
        emitted.results.push(listener(...values))
      } catch (/** @type {any} */ problem) {
        emitted.hasThrown = true
        console.error(`signet: the listener of ${event} threw`, problem)
      }
    }
    return emitted
  }

  /** Emits the error, or logs it if there is no listener. @param {unknown} error */
  report(error) {
    if (this.listeners.error.length === 0) console.error(error)
    this.emit('error', error)
  }

  /** @param {{ to: string, tag: string, reason: string }} what */
  tellClear(what) {
    if (this.has('clear')) return this.emit('clear', what)
    if (!this.#warnedOf.has(what.to))
      console.warn(`signet: messages to ${what.to} are sent as plaintext: ${plaintextReasons[what.reason]}`)
    this.#warnedOf.add(what.to)
  }
}
