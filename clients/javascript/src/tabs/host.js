import { browserStore } from '../browser-store.js'
import { errorFrom, unique } from '../values.js'
import { HostCalls } from './host-calls.js'
import { awaitedEvents, channelOf, mirrored, mirroredOfMessengers, tabLock, toWire } from './wire.js'

/**
 * @typedef {import('../device.js').Device} Device
 * @typedef {(options: any) => Promise<Device>} OpenDevice
 * @typedef {{ event: string, values: unknown[], tabs: Set<string>, error?: Error, resolve: (value?: unknown) => void, reject: (error: Error) => void }} Delivery
 */

/** Runs the one real client of a shared store, for all tabs. Its own tab uses it through the channel, like the others. */
export class Host {
  id = crypto.randomUUID()
  #channel
  #store
  /** Rises with each host, so that tabs ignore one that has been replaced. */
  #term = 0
  /** @type {Device | undefined} */
  #device
  /** @type {HostCalls | undefined} */
  #calls
  /** What each tab listens to. @type {Map<string, { events: string[], inFront: boolean }>} */
  #tabs = new Map()
  /** @type {Map<string, Function>} */
  #listeners = new Map()
  /** The events that no tab has handled yet. @type {Map<string, Delivery>} */
  #deliveries = new Map()
  /** @type {object[]} */
  #outgoing = []
  #isStopping = false
  #ended = new AbortController()

  /** @param {string} store */
  constructor(store) {
    this.#store = { ...browserStore(store), whenFree: undefined }
    this.#channel = channelOf(store)
    this.#channel.onmessage = ({ data }) => this.#receive(data)
  }

  /** Resolves when another tab should take over, and rejects if the store cannot be opened. @param {any} options @param {OpenDevice} open */
  async run(options, open) {
    const store = this.#store
    /** @type {HostCalls['noteOutcome']} */
    const onOutcome = (id, outcome) => this.#calls?.noteOutcome(id, outcome)
    try {
      const device = await open({ ...options, store, timeoutMs: 0, onOutcome })
      const closed = new Promise((resolve) =>
        device.events.on('state', (/** @type {string} */ state) => state === 'closed' && resolve(null))
      )
      // The store may have been deleted and created again, so the time is a floor.
      this.#term = Math.max(Date.now(), (device.state.get('hostTerm') ?? 0) + 1)
      this.#device = device
      this.#calls = new HostCalls(device, (message) => this.#post(message))
      device.state.set({ hostTerm: this.#term })
      this.#followTabs()
      this.#post({ what: 'started' })
      if (this.#isStopping) device.client.close()
      await closed
      const isReplaced = this.#isStopping || (device.closed?.code === 'taken_over' && !(await store.isOwner()))
      if (!isReplaced) this.#send([{ what: 'closed', error: device.closed }])
    } catch (/** @type {any} */ error) {
      if (error.code !== 'taken_over' && !this.#isStopping) throw error
    } finally {
      this.#ended.abort()
      this.#channel.close()
    }
  }

  stop() {
    this.#isStopping = true
    this.#device?.client.close()
  }

  /** Stops at once, as a crash would. */
  abandon() {
    this.#isStopping = true
    this.#channel.onmessage = null
    this.#store.abandon()
  }

  /** @param {any} message */
  #receive(message) {
    const { what, tab, id } = message
    // A frozen tab still receives messages, but runs no timers.
    if (what === 'ping')
      return setTimeout(() => this.#ended.signal.aborted || this.#channel.postMessage({ pong: true }))
    if (what === 'join') return this.#join(message)
    if (what === 'received') return this.#calls?.noteReceived(id)
    if (what === 'handled') return this.#noteHandled(id, tab, message.error)
    if (what === 'call' && message.host === this.id && !this.#device?.isClosing) this.#calls?.run(message)
  }

  /** @param {{ tab: string, events: string[], inFront: boolean }} message */
  #join({ tab, events, inFront }) {
    const leave = () => {
      this.#tabs.delete(tab)
      this.#followTabs()
    }
    if (!this.#tabs.has(tab))
      navigator.locks.request(tabLock(tab), { signal: this.#ended.signal }, leave).catch(() => {}) // It is only ever aborted.
    this.#tabs.set(tab, { events, inFront })
    this.#followTabs()
    this.#post({ what: 'joined' })
  }

  /** The client has a listener for an event while a tab has one, so it keeps what nobody listens to yet. */
  #followTabs() {
    const client = this.#device?.client
    if (!client) return
    const tabs = [...this.#tabs.values()]
    const wanted = unique(['state', 'change', 'presence', 'error', 'outcome', ...tabs.flatMap(({ events }) => events)])
    for (const [event, listener] of this.#listeners)
      if (!wanted.includes(event) && this.#listeners.delete(event)) client.off(event, listener)
    for (const event of wanted.filter((each) => !this.#listeners.has(each))) {
      this.#listeners.set(event, (/** @type {unknown[]} */ ...values) => this.#emit(event, values))
      client.on(event, this.#listeners.get(event))
    }
    const inFront = tabs.some((each) => each.inFront)
    if (client.inFront !== inFront || inFront) client.inFront = inFront
    for (const [id, delivery] of this.#deliveries) this.#deliver(id, delivery)
  }

  /** @param {string} event @param {unknown[]} values */
  #emit(event, values) {
    if (!awaitedEvents.includes(event)) return this.#post({ what: 'event', event, values })
    return new Promise((resolve, reject) => {
      const [id, delivery] = [crypto.randomUUID(), { event, values, tabs: new Set(), resolve, reject }]
      this.#deliveries.set(id, delivery)
      this.#deliver(id, delivery)
    })
  }

  /** An event is handled when one tab has finished with it, and has failed when all have failed. @param {string} id @param {Delivery} delivery */
  #deliver(id, delivery) {
    const { event, values, tabs, error } = delivery
    const listening = [...this.#tabs].filter(([, { events }]) => events.includes(event)).map(([tab]) => tab)
    if (listening.some((tab) => tabs.has(tab))) return
    if (error) {
      this.#deliveries.delete(id)
      return delivery.reject(error)
    }
    delivery.tabs = new Set(listening)
    if (listening.length > 0) this.#post({ what: 'event', id, event, values })
    else if (event === 'outcome' && this.#tabs.size > 0) this.#dropOutcome(id, values[0])
  }

  /** No tab has a listener for it. @param {string} id @param {any} outcome */
  #dropOutcome(id, { error }) {
    if (error && error.code !== 'aborted') this.#emit('error', [error])
    this.#noteHandled(id, '', undefined)
  }

  /** @param {string} id @param {string} tab @param {any} error */
  #noteHandled(id, tab, error) {
    const delivery = this.#deliveries.get(id)
    if (!delivery) return
    if (error) {
      delivery.tabs.delete(tab)
      delivery.error = errorFrom(error)
      return this.#deliver(id, delivery)
    }
    this.#deliveries.delete(id)
    delivery.resolve()
  }

  /** Errors during shutdown are not posted, so that the next host handles those calls. @param {any} message */
  #post(message) {
    if (!this.#device || (this.#device.isClosing && message.error) || (this.#device.closed && message.what === 'event'))
      return
    if (this.#outgoing.push(message) === 1) queueMicrotask(() => this.#send(this.#outgoing.splice(0)))
  }

  /** The properties go with the messages, so a listener sees what its event has changed. @param {any[]} messages */
  #send(messages) {
    if (!this.#device || this.#ended.signal.aborted) return
    const { client, options } = this.#device
    const names = [...mirrored, 'setAside', ...(options.messenger ? mirroredOfMessengers : [])]
    const isFilePart = (/** @type {any} */ { what, value }) => what === 'progress' || value?.count > 0
    const properties = messages.every(isFilePart)
      ? undefined
      : Object.fromEntries(names.map((name) => [name, Reflect.get(client, name)]))
    this.#channel.postMessage(toWire({ host: this.id, term: this.#term, properties, messages }))
  }
}
