import { SignetError } from '../errors.js'
import { missingStore } from '../store-format.js'
import { attempt } from '../values.js'
import { Election } from './election.js'
import { resultsKeptMs } from './host-calls.js'
import { channelOf, tabLock, toWire } from './wire.js'

/**
 * @typedef {{ onStored?: (id: string) => void, onProgress?: (value: any) => void }} Callbacks
 * @typedef {Callbacks & { method: string, args: unknown[], at: number, wasSent?: boolean, resolve: (value: any) => void, reject: (error: unknown) => void }} Call
 * @typedef {{ decode: (value: any) => any, describe: () => { events: string[], inFront: boolean }, onEvent: (message: any) => void,
 *   onEnd: (error: SignetError) => void }} Ports
 */

const pingMs = 1000
/** A host that misses so many pings is taken to be frozen. They are counted and not timed, because this tab may have been frozen too. */
const missedPingsMax = 5
/** These may have taken effect at a host that has ended, and a repetition would do it twice. */
const unrepeatable = ['createGroup', 'leaveGroup', 'cancel', 'askToErase', 'removeDevice']

/** Connects a tab to whichever tab is the host, and repeats its unanswered calls when the host changes. */
export class HostLink {
  #tab = `tab-${crypto.randomUUID()}`
  #channel
  #election
  #ports
  #host = { id: '', term: 0 }
  /** @type {Map<string, Call>} */
  #calls = new Map()
  #lastCall = 0
  #missedPings = 0
  /** True if this tab opens the store with an invitation or a recovery key, which another host would not check. */
  #needsOwnHost
  #timer = setInterval(() => this.#ping(), pingMs)
  #releaseLock = () => {}
  /** @type {SignetError | undefined} */
  ended
  /** The host's properties. @type {Record<string, any>} */
  properties = {}

  /** @param {any} options @param {import('./host.js').OpenDevice} open @param {Ports} ports */
  constructor(options, open, ports) {
    this.#ports = ports
    this.#needsOwnHost = Boolean(options.identity || options.recoveryKey)
    this.#channel = channelOf(options.store)
    this.#election = new Election(options, open, (error) => void this.end(error))
  }

  async start() {
    await new Promise((locked) => {
      navigator.locks.request(
        tabLock(this.#tab),
        () => new Promise((resolve) => locked((this.#releaseLock = () => resolve(null))))
      )
    })
    this.#channel.onmessage = ({ data }) => this.#receive(data)
    this.#election.stand(this.#needsOwnHost)
    this.join()
  }

  /** @param {object} message */
  post(message) {
    if (this.#channel.onmessage) this.#channel.postMessage({ ...message, tab: this.#tab })
  }

  /** Tells the host what this tab listens to. */
  join() {
    this.post({ what: 'join', ...this.#ports.describe() })
  }

  #ping() {
    if (this.#election.hostId || (this.#calls.size === 0 && !this.#ports.describe().inFront)) return
    this.post({ what: 'ping' })
    if (++this.#missedPings <= missedPingsMax) return
    this.#missedPings = 0
    this.#election.stand(true)
  }

  /** @param {string} method @param {unknown[]} args @param {Callbacks} [callbacks] @returns {{ id: string, answer: Promise<any> }} */
  call(method, args, callbacks) {
    const id = `${this.#tab}-${++this.#lastCall}`
    const answer = new Promise((resolve, reject) => {
      if (this.ended) throw this.ended
      // The copy rejects what cannot be passed to another tab, and the caller may change its arguments.
      const call = { method, args: structuredClone(toWire(args)), at: Date.now(), resolve, reject, ...callbacks }
      this.#calls.set(id, call)
      if (this.#host.id) this.#send(id, call)
    })
    return { id, answer }
  }

  /** @param {string} id @param {Call} call */
  #send(id, call) {
    const { method, args, wasSent } = call
    if (wasSent && (unrepeatable.includes(method) || call.at + resultsKeptMs < Date.now())) {
      const advice = 'Check whether it has taken effect before you repeat it.'
      this.#calls.delete(id)
      return call.reject(new SignetError('disconnected', `The tab that was running ${method}() has closed`, { advice }))
    }
    call.wasSent = true
    this.post({ what: 'call', host: this.#host.id, id, method, args, isRepeated: wasSent })
  }

  /** @param {any} data */
  #receive(data) {
    if (data.pong) this.#missedPings = 0
    if (!data.messages || data.term < this.#host.term || (this.#needsOwnHost && data.host !== this.#election.hostId))
      return
    const { host, term, properties = this.properties, messages } = this.#ports.decode(data)
    if (properties.permalink !== (this.properties.permalink ?? properties.permalink))
      return void this.end(missingStore())
    this.properties = properties
    this.#missedPings = 0
    if (host !== this.#host.id) {
      this.#host = { id: host, term }
      this.#needsOwnHost = false
      this.#election.noteOpened()
      this.join()
      for (const [id, call] of this.#calls) this.#send(id, call)
    }
    for (const message of messages) this.#take(message)
  }

  /** @param {any} message */
  #take(message) {
    const { what, id, value, error } = message
    if (what === 'closed') return void this.end(error)
    if (what === 'event') return this.#ports.onEvent(message)
    const call = this.#calls.get(id)
    if (!call) return
    if (what === 'progress') return void attempt(() => call.onProgress?.(value))
    if (!error) attempt(() => call.onStored?.(id))
    call.onStored = undefined
    if (what !== 'answer') return
    this.#calls.delete(id)
    if (error) call.reject(error)
    else call.resolve(value)
    this.post({ what: 'received', id })
  }

  /** @param {SignetError} error */
  async end(error) {
    if (this.ended) return
    this.ended = error
    clearInterval(this.#timer)
    await this.#election.withdraw()
    this.properties = { ...this.properties, isConnected: false }
    this.#channel.onmessage = null
    this.#channel.close()
    this.#releaseLock()
    for (const { reject } of this.#calls.values()) reject(error)
    this.#ports.onEnd(error)
  }
}
