import { dayMs } from './calendar.js'
import { currentApp } from './instruments.js'

const refusalsMax = 3

/** The app on one device: the real client, its store and its clock, and a record of what the client has told it. */
export class App {
  /** The open client. @type {any} */
  client
  /** The contents of the store. @type {Map<string, string>} */
  stored = new Map()
  /** By how many days the clock is wrong. */
  skew = 0
  /** @type {{ index: number, link: string }[]} */
  gone = []
  /** @type {any[]} */
  errors = []
  /** Why the client has stopped by itself. @type {any} */
  failure
  /** Sends a request on the client's connection. @type {(topic: string, fields: object) => Promise<any>} */
  askNode
  /**
   * The encryption keys that this device has announced, oldest first.
   * @type {{ key: string, day: number, localDay: number }[]}
   */
  announced = []
  /** What the node shows in place of a group's record, until the client sends something to the room. @type {{ id: string, versions: any[] } | undefined} */
  falseRecord
  releaseHandler = () => {}
  #handling
  #world
  #library
  /** @type {Set<{ isRequest: boolean }>} */
  #work = new Set()
  /** @type {{ writesLeft: number, isDurable: boolean } | undefined} */
  #crash

  /** @param {import('./world.js').World} world @param {import('./instruments.js').Library} library */
  constructor(world, library) {
    this.#world = world
    this.#library = library
  }

  now() {
    return this.#world.server.now() + this.skew * dayMs
  }

  /** Calls the client with this device's clock. @template T @param {(client: any) => T} action @returns {T} */
  use(action) {
    return currentApp.run(this, action, this.client)
  }

  /** Resolves when the client is connected. @param {object} [options] */
  async open(options) {
    const store = {
      load: async () => Object.fromEntries(this.stored),
      write: (changes) => this.#write(changes),
      close: async () => {}
    }
    const all = { url: this.#world.server.url, store, messenger: true, timeoutMs: 0, ...options }
    this.failure = undefined
    this.#work = new Set()
    const client = await this.use(() => this.#library.Signet.open(all))
    this.client = client
    this.use(() => this.#listen(client))
    await this.#world.activity.until(() => client.isConnected || this.failure)
    if (this.failure) throw this.failure
  }

  #listen(client) {
    client.on('message', () => this.#handling)
    client.on('gone', (gone) => this.gone.push(gone))
    client.on('error', (error) => this.errors.push(error))
    client.on('outcome', (outcome) => this.#world.model.noteOutcome(outcome))
    let refusals = 0
    client.on('state', (state, reason) => {
      // The client would retry a refused login or identity change forever.
      const isRefused = state === 'connecting' && reason && reason.code !== 'disconnected' && ++refusals >= refusalsMax
      if ((state === 'closed' || isRefused) && client === this.client) this.failure = reason
      this.#world.activity.note()
    })
  }

  async close() {
    this.releaseHandler()
    const { client } = this
    this.client = undefined
    this.#crash = undefined
    await this.use(() => client?.close())
  }

  /** Makes a later write of the store fail, either before or after it has become durable. */
  crashAfter(/** @type {number} */ writes, /** @type {boolean} */ isDurable) {
    this.#crash = { writesLeft: writes, isDurable }
  }

  /** Returns whether the crash has happened. */
  cancelCrash() {
    const hasCrashed = this.#crash.writesLeft < 0
    this.#crash = undefined
    return hasCrashed
  }

  /** The message handler does not return until `releaseHandler` is called. */
  blockHandler() {
    this.#handling = new Promise((resolve) => (this.releaseHandler = () => resolve(null)))
  }

  async #write(changes) {
    const crash = this.#crash?.writesLeft === 0 ? this.#crash : undefined
    if (this.#crash) --this.#crash.writesLeft
    if (!crash || crash.isDurable) {
      for (const [key, text] of Object.entries(changes)) {
        if (text === null) this.stored.delete(key)
        else this.stored.set(key, text)
      }
    }
    this.#world.activity.note()
    if (!crash) return
    // A request that was still on its way could take effect during a later step.
    const end = this.beginWork()
    await this.#world.activity.until(() => ![...this.#work].some(({ isRequest }) => isRequest))
    end()
    throw new Error('simulated crash')
  }

  /** Returns the function that ends the work. */
  beginWork({ isRequest = false } = {}) {
    const work = { isRequest }
    this.#work.add(work)
    this.#world.activity.note()
    return () => {
      if (this.#work.delete(work)) this.#world.activity.note()
    }
  }

  /** The false answer to a query, if there is one. */
  lieAbout({ name, actor, text }) {
    const { id, versions } = this.falseRecord ?? {}
    if (name !== 'record' || actor !== `room/${id}`) return undefined
    const { number, link } = versions.at(-1)
    return {
      text: JSON.stringify({ newest: { number, link }, readable: number, versions: versions.slice(Number(text)) })
    }
  }

  /** @param {string | undefined} topic @param {any[]} parts */
  noteRequest(topic, parts) {
    if (topic === 'outbox') this.falseRecord = undefined
    this.#world.noteRequest(topic, parts)
    if (topic !== 'readers' || !parts[0].publish) return
    // docs/protocol.md, 16.1: the device key is at byte 33 of an announcement, and the encryption key at byte 85.
    const raw = Buffer.from(parts[0].publish, 'base64url')
    const key = raw.toString('hex', 85, 117)
    if (raw.toString('hex', 33, 65) !== this.client?.device || this.announced.at(-1)?.key === key) return
    const { day } = this.#world.server
    this.announced.push({ key, day, localDay: day + this.skew })
  }

  get isRunning() {
    return Boolean(this.client) && !this.failure
  }

  get isIdle() {
    return this.#work.size === 0 && this.client.isConnected && this.queued.length === 0
  }

  /** The stored messages that have no outcome yet. */
  get queued() {
    const keys = [...this.stored.keys()].filter((key) => key.startsWith('out/') || key.startsWith('wish/'))
    return keys.map((key) => this.stored.get(key))
  }

  /** The inbox position up to which the client has handled everything. */
  get position() {
    return Number(this.stored.get('inbox') ?? 0)
  }
}
