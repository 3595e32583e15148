import { Activity } from './activity.js'
import { App } from './app.js'
import { retentionOf } from './calendar.js'
import { Model } from './model.js'
import { Random } from './random.js'
import { containsPlaintext } from './secrecy.js'

/**
 * @typedef {import('./model.js').Device} Device
 * @typedef {import('./instruments.js').Library} Library
 * @typedef {{ code: string, circumstances: string[], step: number, detail: string }} Finding
 */

/** One seed: its model, its apps and its findings. */
export class World {
  activity = new Activity()
  /** The first finding for each code and circumstances. @type {Map<string, Finding>} */
  findings = new Map()
  /** Every batch that a client has published. @type {Uint8Array[]} */
  batches = []
  /** Stores as they were when their person left a group. @type {{ device: Device, stored: Map<string, string> }[]} */
  keptStores = []
  /** How often each kind of step was taken and each check applied. @type {Record<string, number>} */
  counts = {}
  #batchesAtBotIdle = 0
  /** How many batches there were when a client last had its whole inbox. @type {WeakMap<object, number>} */
  #batchesAtInboxEnd = new WeakMap()
  #endIndex = 0

  /** @param {number} seed @param {import('./server.js').Server} server @param {Library} library */
  constructor(seed, server, library) {
    this.seed = seed
    this.server = server
    this.library = library
    this.random = new Random(seed)
    this.model = new Model(retentionOf(seed))
  }

  get day() {
    return this.server.day
  }

  get online() {
    return this.model.devices.filter(({ app }) => app.isRunning)
  }

  /** @param {string} name */
  count(name) {
    this.counts[name] = (this.counts[name] ?? 0) + 1
  }

  /** @param {string} code @param {Iterable<string>} circumstances @param {string} detail */
  report(code, circumstances, detail) {
    const finding = { code, circumstances: [...circumstances].sort(), step: this.model.now, detail }
    const key = `${code} ${finding.circumstances}`
    if (!this.findings.has(key)) this.findings.set(key, finding)
  }

  /** @param {string | undefined} topic @param {any[]} parts */
  noteRequest(topic, parts) {
    if (topic === 'outbox') this.batches.push(parts[0])
    const isPlain = (part) => containsPlaintext(Buffer.from(part instanceof Uint8Array ? part : JSON.stringify(part)))
    if (parts.some(isPlain))
      this.report('plaintext-sent', [], `a request on the topic ${topic} contains a private text`)
  }

  /** @param {import('./model.js').Person} person @param {Device['origin']} origin @param {Partial<Device>} [fields] */
  addDevice(person, origin, fields) {
    return this.model.addDevice({ person, origin, app: new App(this, this.library), ...fields })
  }

  /**
   * Starts the app unless it is running. It has not read its inbox yet when this resolves.
   * @param {Device} device
   * @param {object} [options]
   */
  async open(device, options) {
    const { app } = device
    if (app.client) return
    if (this.day >= device.skewUntil) app.skew = 0
    device.latestLocalDay = Math.max(device.latestLocalDay, this.day + app.skew)
    // Marks add a message for each message and reader, so only one person sends them.
    await app.open({ marks: device.person === this.model.people[0], ...options })
    device.key = app.client.device
    this.count('connections')
  }

  /**
   * Records a step, performs it, and waits until it has had all its effects.
   * @param {string} text
   * @param {() => unknown} action
   */
  async step(text, action) {
    const { model } = this
    const step = { day: this.day, text, endIndex: Infinity }
    model.steps.push(step)
    await action()
    await this.settle()
    step.endIndex = this.#endIndex
    for (const device of model.devices) {
      if (device.app.client && device.app.failure) throw device.app.failure
      if (!device.app.client) continue
      device.onlineAt = device.person.onlineAt = model.now
      for (const { name } of device.app.use((client) => client.groups)) device.person.titlesShown.add(name)
    }
  }

  /** Waits until every client is idle, the bot is idle, and every online device has read its inbox to the end. */
  async settle() {
    const { activity, server } = this
    for (const { app } of this.online) app.releaseHandler()
    for (let before; before !== activity.count;) {
      await activity.until(() => this.online.every(({ app }) => app.isIdle))
      before = activity.count
      const batches = this.batches.length
      if (this.#batchesAtBotIdle < batches) {
        await server.botIdle()
        if (this.online.length === 0) this.#endIndex = await server.index()
        this.#batchesAtBotIdle = batches
      }
      await Promise.all(this.online.map(({ app }) => this.#readToEnd(app, batches)))
    }
  }

  /** @param {App} app @param {number} batches */
  async #readToEnd(app, batches) {
    if (this.#batchesAtInboxEnd.get(app.client) === batches) return
    const answer = await app.askNode('readers', {}).catch(() => undefined)
    if (!answer) return this.activity.note() // The connection has ended, so the next round asks again.
    this.#endIndex = Math.max(this.#endIndex, answer.index)
    await this.activity.until(() => !app.isRunning || app.position >= answer.inbox_end)
    this.#batchesAtInboxEnd.set(app.client, batches)
  }

  /** @param {number} index the end of the restored log */
  noteRestore(index) {
    this.#endIndex = index
  }

  async closeAll() {
    await Promise.all(this.model.devices.map(({ app }) => app.close()))
  }
}
