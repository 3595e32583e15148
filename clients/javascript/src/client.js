import { connectMsMax, withConnection } from './attachment.js'
import { hex, ready, unhex } from './crypto.js'
import { Device } from './device.js'
import { Events } from './events.js'
import { readInvitation } from './login.js'
import { checkPrivacy } from './message.js'
import { findVersion, nextVersion } from './objects.js'
import { runQuery } from './queries.js'
import { isGroup } from './queue.js'
import { checkOptions, closedError, isBotName, isHexId, mayBeUnawaited, needsMessengerError, permalinkOf, textOf, wrong } from './values.js'

const openOptions = [
  'url', 'store', 'shared', 'create', 'identity', 'recoveryKey', 'invitation', 'profile', 'nodeKey', 'channel', 'mqttOptions', 'timeoutMs',
  'privacy', 'attempts', 'messenger', 'marks', 'presence', 'pagedHistory', 'holdFilesMs', 'rooms'
]

/** What applications use. types/index.d.ts says what each member does. */
export class Signet {
  /** Makes a store from a name: a file in Node.js, a database in browsers. The entry points set it. */
  static namedStore
  /** Opens a client that shares its store with other tabs. Only the entry point for browsers sets it. */
  static openShared
  /** Resolves with the layers that `messenger: true` adds. The entry points set it. @type {() => Promise<Record<string, any>>} */
  static loadLayers = async () => { throw wrong("A messenger needs the import of 'signet-client', not of 'signet-client/core'") }

  #events = new Events()
  /** Another one each time that a tab gets its store back. @type {Device} */
  #device
  #goodbye = null
  #isWaiting = false

  /** @param {import('signet-client').OpenOptions} options */
  static async open (options) {
    checkOptions('open', options, openOptions)
    if (!options.shared) return Signet.#openAlone(options)
    if (!Signet.openShared) throw wrong('The option shared is for the tabs of a browser; in Node.js, one process opens a store')
    return Signet.openShared(options, async (own) => (await Signet.#openAlone(own)).#device)
  }

  static async deleteStore (named) {
    if (!named) throw wrong('Pass the name of a store, or a custom store')
    const store = typeof named === 'string' ? Signet.namedStore(named) : named
    if (typeof named === 'string') return store.destroy()
    const rows = await store.load()
    await store.write(Object.fromEntries(Object.keys(rows).map((key) => [key, null])), { shred: true }).finally(() => store.close())
  }

  /** @param {import('signet-client').OpenOptions} options */
  static async #openAlone ({ url, store, invitation = '', nodeKey = [], timeoutMs = connectMsMax, messenger, privacy, attempts, ...others }) {
    const invited = readInvitation(invitation)
    const urls = [url ?? invited.url].flat()
    const nodeKeys = [nodeKey].flat()
    if (urls.length === 0 || !urls.every((each) => URL.canParse(each))) throw wrong(`${url} is not a URL`)
    if (!nodeKeys.every(isHexId)) throw wrong('nodeKey must be 64 hexadecimal digits')
    if (!store) throw wrong('store is missing; pass a name, or memoryStore() for a temporary identity')
    checkPrivacy(privacy)
    if (!((others.holdFilesMs ?? 0) >= 0)) throw wrong(`holdFilesMs must be a number of milliseconds, not ${others.holdFilesMs}`)
    await Promise.all([messenger && Signet.loadLayers(), ready()])
    const me = new Signet()
    const options = { ...others, urls, nodeKeys, invited, messenger, privacy, attempts, present: () => me.#device }
    await me.#load(typeof store === 'string' ? Signet.namedStore(store) : store, options)
    const device = me.#device
    try {
      if (timeoutMs > 0) await device.attachment.attached(timeoutMs)
    } catch (error) {
      await device.stop(error, true)
      if (!me.#isWaiting) throw error
    }
    device.reportLostStore()
    return me
  }

  async #load (store, options) {
    const device = new Device(this, this.#events, store, options, (error, isHeard) => device === this.#device && this.#ended(error, isHeard))
    try {
      await device.load(Signet.loadLayers)
    } catch (error) {
      await device.stop(error, true)
      if (error.code === 'taken_over' && store.whenFree) return this.#load(store, options)  // two tabs were making the identity
      throw error
    }
    if (this.#goodbye) return device.close()
    this.#device = device
    this.#isWaiting = false
    device.attachment.run()
    device.unsends.resume()
  }

  /** A tab that has lost its store to another one takes it again when that one is closed. */
  #ended (error, isHeard) {
    const { store, options } = this.#device
    this.#isWaiting = error.code === 'taken_over' && !this.#goodbye && Boolean(store.whenFree)
    if (!isHeard) this.#events.report(error)
    this.#events.emit('state', this.#isWaiting ? 'connecting' : 'closed', error)
    if (!this.#isWaiting) return
    store.whenFree().then(() => this.#goodbye ?? this.#load(store, { ...options, create: false, identity: undefined, recoveryKey: undefined })).catch((problem) => {
      this.#isWaiting = false
      this.#events.emit('state', 'closed', problem)
    })
  }

  close () {
    if (this.#isWaiting && !this.#goodbye) this.#events.emit('state', 'closed', closedError())
    this.#goodbye ??= this.#device.close()
    return this.#goodbye
  }

  get #open () {
    if (this.#device.closed) throw this.#device.closed
    return this.#device
  }

  /** @param {'messenger' | 'groups'} name @returns {any} */
  #layer (name) {
    const layer = this.#device.layers.all.find((each) => name in each)
    if (!layer) throw needsMessengerError()
    return layer
  }

  get #messenger () { return this.#layer('messenger') }
  get #groups () { return this.#layer('groups') }

  /** @template T @param {(connection: import('./connection.js').Connection) => Promise<T>} work */
  #attached (work) {
    return withConnection(this.#device.attachment, work)
  }

  on (event, listener) {
    this.#events.on(event, listener)
    if (event === 'message') this.#device.read()
    if (event.startsWith('device')) queueMicrotask(() => this.#device.ownDevices.reportChanges())
    return this
  }

  off (event, listener) {
    this.#events.off(event, listener)
    if (event === 'message' && !this.#device.closed && this.#device.options.messenger) this.#messenger.backlog.noteListenerRemoved()
    return this
  }

  get permalink () { return this.#device.self.permalink }
  get device () { return this.#device.self.key }
  get pending () { return this.#device.queue.size }
  get outbox () { return this.#device.queue.all }
  get isConnected () { return this.#device.attachment.connection !== null }
  get inFront () { return this.#device.attachment.inFront }
  set inFront (value) { this.#device.attachment.inFront = value }
  get setAside () { return this.#device.receiver.setAside }
  get missing () { return this.#device.missing.all }

  // ---- identity -----------------------------------------------------------------------------------------------------

  get profile () { return this.#device.self.profile }

  set profile (profile) {
    const { self, attachment: { connection } } = this.#open
    self.wishProfile(profile)
    if (connection) this.#device.onTheSide(connection, self.publishProfile(connection))
  }

  async setProfile (profile) {
    this.#open.self.wishProfile(profile)
    await this.#attached((connection) => this.#device.self.publishProfile(connection))
  }

  listDevices () { return this.#attached((connection) => this.#device.ownDevices.list(connection)) }
  async addDevice (how = {}) { return this.#device.invitations.make(checkOptions('addDevice', how ?? {}, ['expiresInMs'])) }
  removeDevice (publicKey) { return this.#device.ownDevices.remove(String(publicKey)) }
  pushKey () { return this.#attached((connection) => this.#device.push.key(connection)) }
  setPush (subscription) { return this.#device.push.set(subscription) }

  async makeRecoveryKey (how = {}) {
    const { recoveryKeys } = this.#device
    return recoveryKeys.noteReturned(await recoveryKeys.make(checkOptions('makeRecoveryKey', how, ['history', 'replace'])))
  }

  async renewKey () {
    await this.#attached((connection) => this.#device.keys.announce(connection, { isRenewed: true }))
  }

  async lookup (permalink) {
    const who = unhex(permalinkOf(permalink))
    const versions = await this.#attached((connection) => this.#device.directory.fetch(connection, who))
    const { version, profile, devices, paper } = versions.at(-1)
    const oldestFirst = [...new Set(versions.flatMap((each) => each.devices))]
    return { permalink, version, profile: textOf(profile), devices: oldestFirst.filter((each) => devices.includes(each) && each !== paper) }
  }

  // ---- messages -----------------------------------------------------------------------------------------------------

  send (to, content, options = {}) {
    const device = this.#device
    let queued
    try {
      queued = this.#open.queue.add(to, content, options)
    } catch (error) {
      return Promise.reject(error)
    }
    const sending = queued.catch((error) => {
      // A send need not be awaited, so an error that an event also reports must not end the process as an unhandled rejection.
      if (error === device.closed || error.code === 'aborted' || (!device.closed && this.#events.has('outcome'))) mayBeUnawaited(sending)
      throw error
    })
    return sending
  }

  async cancel (id) { return this.#open.queue.cancel(id) }

  nextVersion (before = undefined) { return nextVersion(before) }
  latest (permalink, { index = 0 } = {}) { return findVersion(this.#device, permalink, { index }) }

  async version (permalink, number, { index = 0 } = {}) {
    const found = await findVersion(this.#device, permalink, { upTo: number, index })
    return found?.version.number === number ? found : undefined
  }

  async * versions (permalink, { index = 0 } = {}) {
    for (let found, upTo; (found = await findVersion(this.#device, permalink, { upTo, index })); upTo = found.version.number - 1) yield found
  }

  async findBot (name) {
    if (!isBotName(name)) throw wrong(`${name} is not the name of a bot`)
    const { bot } = await this.#attached((connection) => connection.ask('readers', { bot: name }))
    return isHexId(bot) ? bot : undefined
  }

  async query (bot, name, options = {}) { return runQuery(this.#device.attachment, bot, name, checkOptions('query', options, ['text', 'actor'])) }

  async signal (to, type, text = '') {
    const people = isGroup(to) ? this.#groups.records.closeCircle(to) : [permalinkOf(to)]
    await this.#device.signals.send(people, type, text)
  }

  async openSigned (signed) {
    const { author, recipient, link, object } = await this.#attached(() => this.#device.receiver.check(signed))
    return { from: hex(author), to: hex(recipient), link: hex(link), type: object.type, bytes: object.body, text: textOf(object.body) }
  }

  /** @param {import('signet-client').Place} message */
  async erase (message) { await this.#open.unsends.erase(message) }
  async askToErase (sent) { return this.#open.unsends.askToErase(sent) }
  takeBack (sent) { return this.#device.unsends.takeBack(sent) }

  async emptyInbox ({ unread = false } = {}) {
    // It is not repeated on the next connection, where it could delete messages that have arrived since.
    const connection = await (unread ? this.#device.attachment.attached() : this.#device.confirmed())
    await connection.request({ which: 'emptyInbox', emptyInbox: unread ? Number.MAX_SAFE_INTEGER : this.#device.handled })
  }

  // ---- of messengers ------------------------------------------------------------------------------------------------

  get contacts () { return this.#messenger.contacts.all }
  get groups () { return this.#groups.all }
  history (chat = undefined) { return this.#messenger.history.of(chat) }
  async historyPage (chat = undefined, page = {}) { return this.#messenger.history.page(chat, checkOptions('historyPage', page, ['before', 'limit'])) }
  async catchUp () { await this.#messenger.readInbox() }
  async chats () { return this.#messenger.history.chats() }
  markRead (message) { this.#messenger.marks.read(message.link) }
  async setContact (permalink, name) { await this.#messenger.contacts.set(permalinkOf(permalink), name) }
  async createGroup (name, members = []) { return this.#groups.create(name, members) }
  async changeGroup (id, change) { await this.#groups.change(id, change) }
  async leaveGroup (id) { await this.#groups.leave(id) }
}
