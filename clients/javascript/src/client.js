import { connectMsMax } from './attachment.js'
import { hex, ready, unhex } from './crypto.js'
import { Device } from './device.js'
import { SignetError } from './errors.js'
import { Events } from './events.js'
import { ReceivedFile } from './files/received.js'
import { Tree, fileType } from './files/tree.js'
import { readInvitation } from './login.js'
import { checkPrivacy, draftOf } from './message.js'
import { findVersion, nextVersion } from './objects.js'
import { runQuery } from './queries.js'
import { isHexId, merged, permalinkOf, textOf, wrong } from './values.js'

/** @param {import('signet-client').Place} message */
function placeOf (message) {
  if (!isHexId(message?.link) || !Number.isSafeInteger(message.index)) throw wrong('Pass a received message or the result of send(): { index, link }')
  return message
}

/** The recipient may also have a message that the cluster has pruned, or has lost in a restore. @param {SignetError} error */
function ignoreIfTooLate (error) {
  if (!['acknowledged', 'not_found'].includes(error.code)) throw error
}

const isGroup = (/** @type {unknown} */ to) => typeof to === 'string' && to[64] === '/'

/** What applications use. types/index.d.ts says what each member does. */
export class Signet {
  /** Makes a store from a name: a file in Node.js, a database in browsers. The entry points set it. */
  static namedStore

  #events = new Events()
  /** Another one each time that a tab gets its store back. @type {Device} */
  #device
  #goodbye = null
  #isWaiting = false

  /** @param {import('signet-client').OpenOptions} options */
  static async open ({ url, store, invitation = '', nodeKey = [], timeoutMs = connectMsMax, messenger = false, privacy, attempts, ...others }) {
    const invited = readInvitation(invitation)
    const urls = [url ?? invited.url].flat()
    const nodeKeys = [nodeKey].flat()
    if (urls.length === 0 || !urls.every((each) => URL.canParse(each))) throw wrong(`${url} is not a URL`)
    if (!nodeKeys.every(isHexId)) throw wrong('nodeKey must be 64 hexadecimal digits')
    if (!store) throw wrong('store is missing; pass a name, or memoryStore() for a temporary identity')
    checkPrivacy(privacy)
    if (!((others.holdFilesMs ?? 0) >= 0)) throw wrong(`holdFilesMs must be a number of milliseconds, not ${others.holdFilesMs}`)
    privacy ??= messenger ? 'required' : 'preferred'
    attempts ??= messenger ? 3 : Infinity
    await ready()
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
    return me
  }

  async #load (store, options) {
    const device = new Device(this, this.#events, store, options, (error, isHeard) => device === this.#device && this.#ended(error, isHeard))
    try {
      await device.load()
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
    store.whenFree().then(() => this.#goodbye ?? this.#load(store, options)).catch((problem) => {
      this.#isWaiting = false
      this.#events.emit('state', 'closed', problem)
    })
  }

  close () {
    if (this.#isWaiting && !this.#goodbye) this.#events.emit('state', 'closed', new SignetError('closed', 'The client was closed'))
    this.#goodbye ??= this.#device.close()
    return this.#goodbye
  }

  get #open () {
    if (this.#device.closed) throw this.#device.closed
    return this.#device
  }

  get #messenger () {
    if (!this.#device.messenger) throw wrong('This needs Signet.open({ messenger: true })')
    return this.#device.messenger
  }

  #attached () {
    return this.#device.attachment.attached()
  }

  on (event, listener) {
    this.#events.on(event, listener)
    if (event === 'message') this.#device.read()
    return this
  }

  off (event, listener) {
    this.#events.off(event, listener)
    return this
  }

  get permalink () { return this.#device.self.permalink }
  get device () { return this.#device.self.key }
  get pending () { return this.#device.sender.pending + this.#device.uploads.pending + (this.#device.messenger?.groups.pending ?? 0) }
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
    await this.#device.self.publishProfile(await this.#attached())
  }

  addDevice () { return this.#device.self.addDevice() }
  removeDevice (publicKey) { return this.#device.self.removeDevice(String(publicKey)) }
  makeRecoveryKey (how = {}) { return this.#device.self.makeRecoveryKey(how) }

  async renewKey () {
    await this.#device.keys.announce(await this.#attached(), { isRenewed: true })
  }

  async lookup (permalink) {
    const who = unhex(permalinkOf(permalink))
    const versions = await this.#device.directory.fetch(await this.#attached(), who)
    const { version, profile, devices, paper } = versions.at(-1)
    const oldestFirst = [...new Set(versions.flatMap((each) => each.devices))]
    return { permalink, version, profile: textOf(profile), devices: oldestFirst.filter((each) => devices.includes(each) && each !== paper) }
  }

  // ---- messages -----------------------------------------------------------------------------------------------------

  send (to, content, options = {}) {
    const device = this.#device
    let queued
    try {
      queued = this.#queue(to, content, options)
    } catch (error) {
      return Promise.reject(error)
    }
    const sending = queued.catch((error) => {
      // A send need not be awaited, so an error that an event also reports must not end the process as an unhandled rejection.
      if (error === device.closed || (!device.closed && this.#events.has('outcome'))) sending.catch(() => {})
      throw error
    })
    return sending
  }

  #queue (to, content, options) {
    const device = this.#open
    const group = isGroup(to) ? to : undefined
    if (group && options.version) throw wrong('Versions can be sent to people and bots, but not to groups')
    const draft = (body, more) => merged(draftOf(group ? this.#messenger.groups.rosters.joined(to).bot : to, body, { ...options, ...more }), { group })
    const ofFile = { type: fileType, contentType: options.contentType ?? content?.type }
    if (content instanceof ReceivedFile) {
      const card = { ...ReceivedFile.cardOf(content), name: options.name ?? content.name, text: options.text }
      return device.send({ ...draft(JSON.stringify(card), { ...ofFile, ...card.key && { privacy: 'required' } }), file: new Tree(card).id })
    }
    return Number.isInteger(content?.size) && content.slice ? device.uploads.send(draft('', ofFile), content, options) : device.send(draft(content))
  }

  nextVersion (before = undefined) { return nextVersion(before) }
  latest (permalink, { index = 0 } = {}) { return findVersion(this.#device, permalink, { index }) }

  async version (permalink, number, { index = 0 } = {}) {
    const found = await findVersion(this.#device, permalink, { upTo: number, index })
    return found?.version.number === number ? found : undefined
  }

  async * versions (permalink, { index = 0 } = {}) {
    for (let found, upTo; (found = await findVersion(this.#device, permalink, { upTo, index })); upTo = found.version.number - 1) yield found
  }

  query (bot, name, options = {}) { return runQuery(this.#device.attachment, bot, name, options) }

  async signal (to, type, text = '') {
    const people = isGroup(to) ? this.#messenger.groups.closeCircle(to) : [permalinkOf(to)]
    await this.#device.signals.send(people, type, text)
  }

  async openSigned (signed) {
    const { author, recipient, link, object } = await this.#device.receiver.check(signed)
    return { from: hex(author), to: hex(recipient), link: hex(link), type: object.type, bytes: object.body, text: textOf(object.body) }
  }

  /** @param {import('signet-client').Place} message */
  async erase (message) { await this.#eraseAllCopies(message) }

  /** Resolves with false if the nodes had pruned the message, so that its recipient may have read it. */
  async #eraseAllCopies (message) {
    const resent = this.#device.resends.find(placeOf(message).link)
    if (!resent) return this.#erase(message)
    const wasStored = await this.#eraseAllCopies(resent)
    await this.#erase(message).catch(ignoreIfTooLate)
    return wasStored
  }

  async #erase (message) {
    const { link } = placeOf(message)
    const connection = await this.#attached()
    const reason = await connection.request({ which: 'erase', erase: { index: this.#device.resends.indexOf(message), link: unhex(link) } })
    this.#device.keyRequests.drop(link)
    if ((message.from ?? this.permalink) === this.permalink) this.#device.keyRequests.noteUnsent(link)
    await this.#device.sender.noteErased(link)
    await this.#device.messenger?.deleteCopies(link)
    return reason !== 'pruned'
  }

  /** @param {import('signet-client').Place & { to: string }} sent */
  async askToErase (sent) {
    const { link } = placeOf(sent)
    this.#device.keyRequests.noteUnsent(link)
    return this.send(sent.to, String(this.#device.resends.indexOf(sent)), { type: 'signet.erase', replyTo: link })
  }

  async emptyInbox ({ unread = false } = {}) {
    const connection = await (unread ? this.#attached() : this.#device.confirmed())
    await connection.request({ which: 'emptyInbox', emptyInbox: unread ? Number.MAX_SAFE_INTEGER : this.#device.inbox.handled })
  }

  async takeBack (sent) {
    const { unsends } = this.#open
    if ((sent.from ?? this.permalink) !== this.permalink) throw wrong('Only its author can unsend a message')
    placeOf(sent)
    // The index of a post in the history is that of the room's copy, but the cluster erases a post by its original.
    const { to, group, link, originalIndex } = sent
    const original = originalIndex ? { to, group, link, index: originalIndex } : sent
    return unsends.run(original, () => this.#unsend(original))
  }

  async #unsend (sent) {
    const { attachment, messenger, resends, sender, unsends } = this.#device
    const { link } = sent
    await unsends.retry(() => attachment.attached())
    const resent = resends.find(link)
    await sender.noteErased(link)
    if (resent) {
      await this.takeBack({ to: sent.to, group: sent.group, ...resent })
      resends.drop(link)
    }
    await unsends.unsendEarlierLinks(sent)
    const { answered } = await messenger?.takeBack(sent) ?? {}
    const result = await this.#eraseOrAsk(sent)
    await answered
    return result
  }

  async #eraseOrAsk (sent) {
    const { attachment, messenger, readers, unsends } = this.#device
    const erase = () => unsends.retry(() => this.#eraseAllCopies(sent))
    if (sent.group) {
      // Members delete their own copies when asked. Those on the nodes are erased as well.
      await unsends.retryForNewPost(erase).catch(ignoreIfTooLate)
      return 'asked'
    }
    try {
      if (await erase()) return 'erased'
    } catch (error) {
      ignoreIfTooLate(error)
    }
    await unsends.retry(async () => readers.refresh(await attachment.attached(), [sent.to]))
    if (!messenger || !readers.of(sent.to).readsNotes) await this.askToErase(sent)
    return 'asked'
  }

  // ---- of messengers ------------------------------------------------------------------------------------------------

  get contacts () { return this.#messenger.contacts.all }
  get groups () { return this.#messenger.groups.rosters.all }
  history (chat = undefined) { return this.#messenger.history.of(chat) }
  async historyPage (chat = undefined, page = {}) { return this.#messenger.history.page(chat, page) }
  async chats () { return this.#messenger.history.chats() }
  markRead (message) { this.#messenger.marks.read(message.link) }
  async setContact (permalink, name) { await this.#messenger.contacts.set(permalinkOf(permalink), name) }
  async createGroup (name, members = []) { return this.#messenger.groups.create(name, members) }
  async changeGroup (id, change) { await this.#messenger.groups.change(id, change) }
  async leaveGroup (id) { await this.#messenger.groups.leave(id) }
}
