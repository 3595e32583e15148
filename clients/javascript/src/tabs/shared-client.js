import { connectMsMax, interruptions } from '../attachment.js'
import { ready } from '../crypto.js'
import { Events } from '../events.js'
import { Pace } from '../files/pace.js'
import { nextVersion } from '../objects.js'
import { cancelledError, closedError, mayBeUnawaited, needsMessengerError, plainError, wrong } from '../values.js'
import { HostLink } from './host-link.js'
import { fromWire, mirrored, mirroredOfMessengers } from './wire.js'

const closingMsMax = 5000
const begunMax = 1000
/** The methods that the host runs with the same arguments. */
const forwarded =
  `setProfile listDevices addDevice removeDevice makeRecoveryKey renewKey lookup pushKey cancel latest version findBot query
  signal openSigned erase askToErase takeBack emptyInbox historyPage catchUp chats setContact createGroup changeGroup leaveGroup`.split(
    /\s+/
  )

/** What `Signet.open({ shared: true })` returns: the interface of `Signet`, for the client that runs in one of the tabs. */
export class SharedClient {
  #events = new Events()
  #link
  #pace = new Pace(24)
  /** @type {boolean | undefined} */
  #inFront
  /** Until the application has had its turn to add listeners, its events wait here. @type {any[] | undefined} */
  #early = []
  /** The running listeners, and the calls that the application cannot await. @type {Set<Promise<unknown>>} */
  #unfinished = new Set()
  /** @type {Promise<void> | undefined} */
  #closing
  /** The host offers an event again if its listener is replaced meanwhile. @type {string[]} */
  #begun = []
  #hasOpened = false
  /** The message that this tab is handling, so that it gets one at a time even if another tab is faster. @type {Promise<unknown>} */
  #handling = Promise.resolve()
  #join = () => this.#link.join()

  static {
    for (const method of forwarded) {
      /** @this {SharedClient} @param {unknown[]} args */
      const forward = function (...args) {
        return this.#call(method, ...args)
      }
      Reflect.set(this.prototype, method, forward)
    }
    for (const name of [...mirrored, ...mirroredOfMessengers].filter((each) => each !== 'profile')) {
      /** @this {SharedClient} */
      const get = function () {
        if (!(name in this.#link.properties)) throw needsMessengerError(' in every tab')
        return this.#link.properties[name]
      }
      Object.defineProperty(this.prototype, name, { get })
    }
  }

  /** @param {import('signet-client').OpenOptions} options @param {import('./host.js').OpenDevice} openDevice */
  static async open(options, openDevice) {
    if (typeof options.store !== 'string' || !options.store) throw wrong('With shared: true, store must be a name')
    if (!navigator.locks) throw wrong('shared: true needs a page that is served over HTTPS or from the local machine')
    await ready()
    const { timeoutMs = connectMsMax } = options
    const me = new SharedClient(options, openDevice)
    const start = () =>
      me.#link.start().then(() => (timeoutMs > 0 ? me.#call('attached', timeoutMs) : me.#call('assign', {})))
    try {
      // A call with an invitation or a recovery key replaces the host, so two such calls must not overlap.
      await (options.identity || options.recoveryKey
        ? navigator.locks.request(`signet-open ${options.store}`, start)
        : start())
    } catch (/** @type {any} */ error) {
      await me.#link.end(error)
      throw error
    }
    me.#hasOpened = true
    setTimeout(() => me.#releaseEarlyEvents())
    return me
  }

  /** @param {object} options @param {import('./host.js').OpenDevice} openDevice */
  constructor(options, openDevice) {
    /** @type {any} */
    const parts = { client: this, options: { present: () => this.#fileAccess() } }
    this.#link = new HostLink(options, openDevice, {
      decode: (value) => fromWire(value, parts),
      describe: () => ({
        events: Object.keys(this.#events.listeners).filter((event) => this.#wants(event)),
        inFront: this.inFront
      }),
      onEvent: (message) => (this.#early ? this.#early.push(message) : this.#emit(message)),
      onEnd: (error) => this.#ended(error)
    })
    globalThis.document?.addEventListener('visibilitychange', this.#join)
  }

  /** @param {string} event */
  #wants(event) {
    return this.#events.has(event) || (event === 'outcome' && Boolean(this.#early))
  }

  #releaseEarlyEvents() {
    const early = this.#early ?? []
    this.#early = undefined
    for (const message of early) this.#emit(message)
    this.#join()
  }

  /** @param {import('../errors.js').SignetError} error */
  #ended(error) {
    globalThis.document?.removeEventListener('visibilitychange', this.#join)
    if (this.#hasOpened && error.code !== 'closed') this.#events.report(error)
    this.#events.emit('state', 'closed', error)
  }

  /** @param {string} method @param {unknown[]} args */
  #call(method, ...args) {
    return this.#link.call(method, args).answer
  }

  /** For what the application cannot await. @param {string} method @param {unknown[]} args */
  #callInBackground(method, ...args) {
    this.#track(this.#call(method, ...args).catch((error) => this.#link.ended || this.#events.report(error)))
  }

  /** @param {Promise<unknown>} work that never rejects */
  #track(work) {
    this.#unfinished.add(work)
    work.then(() => this.#unfinished.delete(work))
  }

  /** @param {{ id?: string, event: string, values: any[] }} message */
  #emit({ id, event, values }) {
    if (event === 'error') return this.#events.report(values[0])
    if (!id) return void this.#events.emit(event, ...values)
    const handle = async () => {
      if (!this.#events.has(event) || this.#closing || this.#begun.includes(id)) return
      this.#begun = [...this.#begun.slice(-begunMax), id]
      try {
        for (const listener of this.#events.listeners[event]) await listener(...values)
        this.#link.post({ what: 'handled', id })
      } catch (/** @type {any} */ error) {
        this.#link.post({ what: 'handled', id, error: { message: plainError(error).message } })
      }
    }
    this.#track(event === 'message' ? (this.#handling = this.#handling.then(handle)) : handle())
  }

  /** What a received file needs of a device. The host only passes on the requests, and this tab verifies and decrypts. */
  #fileAccess() {
    const attached = async () => {
      const connection = { url: await this.#call('attached'), down: this.#pace, isOver: false }
      /** @type {(topic: string, request: object) => Promise<any>} */
      const ask = (_, request) =>
        this.#call('askForFile', request).catch((error) => {
          connection.isOver = [...interruptions, 'unreachable'].includes(error.code)
          throw error
        })
      return Object.assign(connection, { ask })
    }
    const leave = (/** @type {{ isOver: boolean }} */ { isOver }) => isOver || this.#callInBackground('leaveNode')
    const release = (/** @type {string} */ link) => this.#callInBackground('releaseFile', link)
    return { attachment: { attached, leave, pause: async () => {} }, heldFiles: { release } }
  }

  /** @param {string} event @param {Function} listener */
  on(event, listener) {
    this.#events.on(event, listener)
    this.#join()
    return this
  }

  /** @param {string} event @param {Function} listener */
  off(event, listener) {
    this.#events.off(event, listener)
    this.#join()
    return this
  }

  /** @param {string} to @param {unknown} content @param {import('signet-client').SendOptions} options */
  send(to, content, { onStored, onProgress, signal, ...options } = {}) {
    const isFile = content instanceof Blob
    if (isFile && signal?.aborted) return Promise.reject(cancelledError())
    const { id, answer } = this.#link.call('send', [to, content, options], { onStored, onProgress })
    if (isFile) signal?.addEventListener('abort', () => this.#callInBackground('cancel', id), { once: true })
    /** @type {Promise<any>} */
    const sending = answer.catch((error) => {
      const isInvalid = ['invalid_argument', 'too_large', 'not_a_member'].includes(error.code)
      if (error === this.#link.ended || error.code === 'aborted' || (this.#events.has('outcome') && !isInvalid))
        mayBeUnawaited(sending)
      throw error
    })
    return sending
  }

  get profile() {
    return this.#link.properties.profile
  }

  set profile(profile) {
    this.#callInBackground('assign', { profile })
  }

  get inFront() {
    return this.#inFront ?? !globalThis.document?.hidden
  }

  set inFront(value) {
    this.#inFront = value
    this.#join()
  }

  get setAside() {
    return this.#link.properties.setAside.map((/** @type {any} */ { message }) => ({
      message,
      done: () => this.#call('finishSetAside', message.link)
    }))
  }

  /** @param {any} subscription */
  setPush(subscription) {
    return this.#call('setPush', subscription?.toJSON?.() ?? subscription)
  }

  /** @param {{ link: string }} message */
  markRead({ link }) {
    this.#callInBackground('markRead', { link })
  }

  /** @param {import('signet-client').Version} [before] */
  nextVersion(before) {
    return nextVersion(before)
  }

  /** @param {string} permalink */
  async *versions(permalink, { index = 0 } = {}) {
    for (
      let found, upTo;
      (found = await this.#call('findVersion', permalink, { upTo, index }));
      upTo = found.version.number - 1
    )
      yield found
  }

  history() {
    throw wrong('history() is not available with shared: true; use await historyPage()')
  }

  close() {
    this.#closing ??= Promise.race([
      Promise.all(this.#unfinished),
      new Promise((resolve) => setTimeout(resolve, closingMsMax))
    ])
      .then(() => Promise.allSettled([this.#call('whenStored')])) // The host runs calls in order, so this covers every send.
      .then(() => this.#link.end(closedError()))
    return this.#closing
  }
}
