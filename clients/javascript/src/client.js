// One file, because it is the public class, and its private fields cannot be shared between files.

import { base64, equal, hex, keyPair, random, ready, unbase64, unhex } from './crypto.js'
import { Connection } from './connection.js'
import { Directory } from './directory.js'
import { isAbout, isToMany, readDelivery, readReceipt } from './envelope.js'
import { SignetError } from './errors.js'
import { makeVersion } from './identity.js'
import { Inbox } from './inbox.js'
import { readInvitation } from './login.js'
import { Outbox } from './outbox.js'
import { Prover } from './prover.js'
import { State } from './state.js'

/** Reconnecting: full jitter below a bound that doubles from the first value to the second. */
const backoffMs = [500, 60000]
/** An attachment that lasted so long was a good one: the next attempt begins with a short wait again. */
const steadyMs = 10000
const handlerRetryMs = [500, 60000]
const connectMsMax = 20000
const closingMsMax = 5000
const publishHeaderBytes = 32
/** After these the client does not come back by itself: a person has to look. */
const final = ['store_failed', 'invalid_argument', 'closed']
/** So do these, from a node of ours: to come back would put out whoever has come instead. */
const farewells = ['taken_over', 'revoked_key']
/** These end it only if every node says so in turn: one that lies must not keep us from the others. */
const refusals = ['login_refused', 'not_invited', 'banned', 'node_key', 'other_cluster', 'protocol_error']

const utf8 = new TextEncoder()
const text = new TextDecoder()
const isHexId = (value) => /^[0-9a-f]{64}$/.test(value)
const wrong = (what) => new SignetError('invalid_argument', what)

/** @param {import('signet-client').Place} message */
function placeOf (message) {
  if (!isHexId(message?.link) || !Number.isSafeInteger(message.index)) throw wrong('Name a message that came, or what send() resolved to: { index, link }')
  return message
}

/** A message as the application sees it. */
class Message {
  #client

  constructor (client, entry) {
    this.#client = client
    const { object } = entry
    this.from = hex(entry.author)
    this.toMany = isToMany(entry)
    this.type = object.type
    this.contentType = object.contentType
    this.bytes = object.body
    this.time = new Date(Math.min(entry.timeMs, 8.64e15))
    this.link = hex(entry.link)
    this.thread = hex(entry.thread)
    this.replyTo = hex(entry.replyTo)
    this.expires = entry.expiresMs === 0 ? undefined : entry.expiresMs
    this.position = entry.position
    this.index = entry.index
    this.n = entry.n
    this.device = hex(entry.signingKey)
  }

  get text () {
    return text.decode(this.bytes)
  }

  reply (content, options = {}) {
    return this.#client.send(this.from, content, { thread: this.thread || this.link, replyTo: this.link, ...options })
  }
}

export class Signet {
  /** Makes a store from a name: a file in Node.js, a database in browsers. The entry points set it. */
  static namedStore

  #options
  #state
  #identity
  #device
  #outbox
  #inbox
  #directory
  #latest = null      // the connection, or the attempt at one
  #connection = null  // the same while it is attached
  #connectedAt = 0
  #sent = null         // the batch that waits for its receipt
  #receipt = null
  #prover
  #isSending = false
  #wake = null
  #waiters = new Map()   // id of a message → {resolve, reject} of its send()
  #awaiting = new Set()  // {resolve, reject} of whoever waits for a connection
  #pauses = new Set()
  #listeners = { message: [], gone: [], outcome: [], state: [], error: [] }
  #hasListener = () => {}
  #lastError = null
  #isClosing = false
  #closed = null
  #goodbye = null
  #stopped = null

  /** See types/index.d.ts. Resolves when this device is logged in. */
  static async open ({ url, store, identity, invitation = '', profile = '', nodeKey = [], channel, mqttOptions, timeoutMs = connectMsMax }) {
    const invited = readInvitation(invitation)
    const urls = [url ?? invited.url].flat()
    const nodeKeys = [nodeKey].flat()
    if (urls.length === 0 || !urls.every((each) => URL.canParse(each))) throw wrong(`${url} is no URL`)
    if (!nodeKeys.every(isHexId)) throw wrong('A nodeKey is 64 hexadecimal digits')
    if (!store) throw wrong('There is no store: give it a name, or memoryStore() to forget the identity at the end')
    await ready()
    const me = new Signet()
    me.#options = { urls, nodeKeys, invited, channel, mqttOptions }
    me.#state = await State.open(typeof store === 'string' ? Signet.namedStore(store) : store)
    me.#state.failed.then((error) => me.#stop(error))
    try {
      await me.#load(identity, profile)
      me.#run()
      if (timeoutMs > 0) await me.#attached(timeoutMs)
    } catch (error) {
      await me.#stop(error, true)
      throw error
    }
    return me
  }

  /** What others write to: 64 hexadecimal digits, for ever. */
  get permalink () {
    return this.#identity.permalink
  }

  /** Public key of this device. */
  get device () {
    return hex(this.#device.publicKey)
  }

  /** Messages on their way. */
  get pending () {
    return this.#outbox.size
  }

  get isConnected () {
    return this.#connection !== null
  }

  // ---- identity -----------------------------------------------------------------------------------------------------

  async #load (invitation, profile) {
    const state = this.#state
    this.#identity = state.get('identity')
    if (!this.#identity) {
      this.#identity = invitation ? this.#accept(invitation) : this.#create(profile)
      await state.save({ identity: this.#identity })
    } else if (invitation && this.#accept(invitation).permalink !== this.permalink) {
      throw wrong(`The store holds ${this.permalink}, the invitation is for another identity`)
    }
    this.#device = keyPair(unhex(this.#identity.seeds[0]))
    const self = unhex(this.permalink)
    this.#directory = new Directory(state)
    this.#outbox = new Outbox(self, this.#device, {
      messages: state.under('out/'), answered: state.under('answered/'), lanes: state.under('lane/')
    })
    this.#prover = new Prover(state, this.#outbox, {
      nodeKeys: this.#options.nodeKeys, report: (error) => this.#report(error), flush: () => this.#flush()
    })
    this.#inbox = new Inbox(state, self, this.#directory, {
      handle: (entry) => this.#handle(new Message(this, entry)),
      tellGone: (gone) => this.#emit('gone', gone),
      report: (error) => this.#report(error),
      isFirstDevice: this.#identity.update !== undefined
    })
  }

  /** seeds: of this device first, then of those that it invited. Each key of an identity signs each of its versions. */
  #create (profile) {
    const [update, device] = [keyPair(), keyPair()]
    const first = makeVersion({
      keys: [{ purpose: 'update', pair: update }, { purpose: 'sign', pair: device }],
      profile: typeof profile === 'string' ? utf8.encode(profile) : profile
    })
    return {
      permalink: hex(first.link),
      seeds: [hex(device.seed)],
      update: hex(update.seed),
      unpublished: base64(first.bytes),
      clientId: hex(random(8))
    }
  }

  #accept (invitation) {
    try {
      const { permalink, seed } = JSON.parse(text.decode(unbase64(invitation)))
      if (isHexId(permalink) && isHexId(seed)) return { permalink, seeds: [seed], clientId: hex(random(8)) }
    } catch {}
    throw wrong('The identity is not an invitation as addDevice() makes them')
  }

  /**
   * Publishes this identity with one key more. Returns an invitation: a secret that makes another store, on another
   * machine or in another browser, a device of this identity. Each invitation is for one store.
   */
  async addDevice () {
    const device = keyPair()
    // Durable first: an identity with a key that nobody has could never change again.
    this.#identity = { ...this.#identity, seeds: [...this.#identity.seeds, hex(device.seed)] }
    await this.#state.save({ identity: this.#identity })
    await this.#change((keys) => [...keys, { purpose: 'sign', pair: device }])
    return base64(utf8.encode(JSON.stringify({ permalink: this.permalink, seed: hex(device.seed) })))
  }

  /** Publishes this identity without that key: the device is logged out, and can neither send nor read any more. */
  async removeDevice (publicKey) {
    await this.#change((keys) => {
      const others = keys.filter(({ purpose, pair }) => purpose !== 'sign' || hex(pair.publicKey) !== publicKey)
      if (others.length === keys.length) throw wrong(`${publicKey} is no device of this identity`)
      return others
    })
  }

  async #change (change) {
    const connection = await this.#attached()
    const self = unhex(this.permalink)
    const previous = (await this.#directory.fetch(connection, self)).at(-1)
    const { seeds, update = [] } = this.#identity
    const pairs = new Map([seeds, update].flat().map((seed) => keyPair(unhex(seed))).map((pair) => [hex(pair.publicKey), pair]))
    const keys = previous.keys.map(({ purpose, publicKey }) => ({ purpose, pair: pairs.get(hex(publicKey)) }))
    const updateKey = keys.find(({ purpose, pair }) => purpose === 'update' && pair)?.pair
    if (!updateKey || keys.some(({ pair }) => !pair)) {
      throw new SignetError('not_authorized', 'This device does not have the keys of all devices; the first device does')
    }
    const { bytes } = makeVersion({ keys: change(keys), profile: previous.profile, previous, updateKey })
    await this.#directory.publish(connection, self, bytes)
    await this.#state.save({ published: base64(bytes) })
  }

  /** A node can show a version that it keeps to itself. So each one that we attach to is asked for our newest, and told of it. */
  async #publishAgain (connection) {
    const published = this.#state.get('published')
    if (!published) return
    const self = unhex(this.permalink)
    try {
      if (await this.#directory.shows(connection, self, unbase64(published))) return
      await this.#directory.publish(connection, self, unbase64(published))
      this.#report(new SignetError('untrue', 'The newest version of this identity had not been published, although a node said so. It is now'))
    } catch (error) {
      if (error.code === 'version_conflict') await this.#state.save({ published: null })
      else if (!connection.isOver) this.#report(error)
    }
  }

  /** What an identity says of itself, checked: {permalink, version, profile, devices}. */
  async lookup (permalink) {
    if (!isHexId(permalink)) throw wrong('A permalink is 64 hexadecimal digits')
    const versions = await this.#directory.fetch(await this.#attached(), unhex(permalink))
    const { version, profile, keys } = versions.at(-1)
    const devices = keys.filter((key) => key.purpose === 'sign').map((key) => hex(key.publicKey))
    return { permalink, version, profile: text.decode(profile), devices }
  }

  /** @param {string} signed */
  async openSigned (signed) {
    let raw
    try {
      raw = unbase64(signed)
    } catch {
      throw wrong('A signed message is a text in base64url')
    }
    const [{ isReference, clusterId, author, signingKey, recipient, link, object }] = readDelivery(raw)
    const connection = await this.#attached()
    if (isReference || !equal(clusterId, connection.cluster) || !await this.#directory.isSignKey(connection, author, signingKey)) {
      throw new SignetError('bad_signature', 'Its author has not signed this message for this cluster')
    }
    return { from: hex(author), to: hex(recipient), link: hex(link), type: object.type, bytes: object.body, text: text.decode(object.body) }
  }

  // ---- erasing ------------------------------------------------------------------------------------------------------

  /** @param {import('signet-client').Place} message */
  async erase (message) {
    const { index, link } = placeOf(message)
    await (await this.#attached()).request({ which: 'erase', erase: { index, link: unhex(link) } })
  }

  /** @param {import('signet-client').Place & { to: string }} sent */
  async askToErase (sent) {
    const { index, link } = placeOf(sent)
    return this.send(sent.to, String(index), { type: 'signet.erase', replyTo: link })
  }

  async emptyInbox ({ unread = false } = {}) {
    const connection = await this.#attached()
    await connection.request({ which: 'emptyInbox', emptyInbox: unread ? Number.MAX_SAFE_INTEGER : this.#inbox.handled })
  }

  // ---- events -------------------------------------------------------------------------------------------------------

  on (event, listener) {
    if (!this.#listeners[event]) throw wrong(`There is no event ${event}; there are ${Object.keys(this.#listeners).join(', ')}`)
    this.#listeners[event].push(listener)
    if (event === 'message') {
      this.#hasListener()
      if (this.#listeners.message.length === 1) this.#read()
    }
    return this
  }

  off (event, listener) {
    this.#listeners[event] = this.#listeners[event].filter((each) => each !== listener)
    return this
  }

  #emit (event, ...values) {
    for (const listener of this.#listeners[event]) {
      try {
        listener(...values)
      } catch (problem) {
        console.error(`signet: the listener of ${event} threw`, problem)
      }
    }
  }

  /** Nothing goes wrong silently. */
  #report (error) {
    if (this.#listeners.error.length === 0) console.error(error)
    this.#emit('error', error)
  }

  /** Resolves when all listeners are done with the message; rejects when the client ends before. */
  async #handle (message) {
    let limit = handlerRetryMs[0]
    while (!this.#isClosing) {
      if (this.#listeners.message.length === 0) {
        await new Promise((resolve) => { this.#hasListener = () => resolve(null) })
        continue
      }
      try {
        for (const listener of this.#listeners.message) await listener(message)
        if (!this.#closed) return
      } catch (cause) {
        const what = `The handler of messages threw: ${cause?.message ?? cause}`
        this.#report(new SignetError('handler_failed', what, { cause, position: message.position }))
        await this.#pause(limit)
        limit = Math.min(limit * 2, handlerRetryMs[1])
      }
    }
    throw new SignetError('closed', 'The message was not handled, and comes again')
  }

  // ---- sending ------------------------------------------------------------------------------------------------------

  /**
   * Resolves when a majority of the cluster has the message in the recipient's inbox; rejects when it was refused. In
   * between it is in the store, and survives everything: it is sent again until there is an outcome.
   * @param {string} to
   * @param {string | Uint8Array} content
   * @param {import('signet-client').SendOptions} options
   * @returns {Promise<any>}
   */
  async send (to, content, { type, contentType = '', thread = '', replyTo = '', tag = '', expires } = {}) {
    if (this.#closed) throw this.#closed
    if (!isHexId(to)) throw wrong(`The recipient is a permalink of 64 hexadecimal digits, not ${to}`)
    if (![thread, replyTo].every((link) => link === '' || isHexId(link))) throw wrong('thread and replyTo are links of messages')
    const end = expires === undefined ? undefined : Math.round(Number(expires))
    if (end !== undefined && !(Number.isSafeInteger(end) && end > Date.now())) throw wrong('expires is a Date, or ms since 1970, in the future')
    const isText = typeof content === 'string'
    if (!isText && !(content instanceof Uint8Array)) throw wrong('The content is a string or a Uint8Array')
    type ??= isText ? 'text' : 'data'
    const body = base64(isText ? utf8.encode(content) : content)
    const message = { to, type, contentType, body, thread, replyTo, time: Date.now(), expires: end, tag }
    this.#outbox.check(message)
    const { id, changes } = this.#outbox.add(message)
    const outcome = new Promise((resolve, reject) => this.#waiters.set(id, { resolve, reject }))
    outcome.catch(() => {})  // whoever waits below hears of it
    await this.#state.save(changes)
    this.#flush()
    return outcome
  }

  /** Sends what waits, a batch at a time. */
  async #flush () {
    const connection = this.#connection
    if (this.#isSending || !connection) return
    this.#isSending = true
    clearTimeout(this.#wake)
    try {
      for (let batch; (batch = this.#outbox.next(connection.cluster, connection.packetBytesMax, Date.now()));) {
        await this.#state.save({})  // what the batch follows from is durable before it leaves
        const receipt = await this.#publish(connection, batch)
        const { changes, ended, untrue, delayed } = this.#outbox.judge(batch, receipt, Date.now())
        if (delayed) this.#report(new SignetError('delayed', `The node takes no messages in (${delayed})`))
        if (receipt.quota) {
          const { quota, retryAfterMs } = receipt
          this.#report(new SignetError('quota', `The quota ${quota} is used up`, { quota, retryAt: new Date(Date.now() + retryAfterMs) }))
        }
        if (delayed === 'no_quorum') this.#leave(connection)
        await this.#state.save(changes)
        for (const error of untrue) this.#report(error)
        for (const { message, error, ...outcome } of ended) this.#finish(message, error, outcome)
      }
    } catch (error) {
      // Without an answer the outcome is unknown: the next connection sends the same messages with the same numbers.
      if (error !== this.#closed && !connection.isOver) await this.#stop(error)
    }
    this.#isSending = false
    const wakeAt = this.#outbox.wakeAt(Date.now())
    if (wakeAt && !this.#closed) this.#wake = setTimeout(() => this.#flush(), wakeAt - Date.now())
    if (connection !== this.#connection) this.#flush()
    this.#prover.ask(this.#connection)
  }

  /** Publishes a batch. Resolves with its receipt, or with what stands for it where the node gives none. */
  async #publish (connection, batch) {
    const without = (problem) => ({ problem, outcomes: [], retryAfterMs: 0, quota: '' })
    if (batch.bytes.length + publishHeaderBytes > connection.packetBytesMax) return without('too_large')
    this.#sent = batch
    this.#receipt = null
    const { reason } = await connection.publish('outbox', batch.bytes)
    return this.#receipt ?? without(reason.startsWith('quota ') ? 'rate_limited' : reason || 'unknown_outcome')
  }

  #takeReceipt (payload) {
    const receipt = readReceipt(payload)
    if (!this.#sent || !isAbout(receipt, this.#sent)) throw new SignetError('untrue', 'The node sends a receipt that is not for what we sent')
    this.#receipt = receipt
  }

  #finish (message, error, outcome) {
    const { to, tag } = message
    const waiter = this.#waiters.get(message.id)
    this.#waiters.delete(message.id)
    const facts = error ? { to, tag, status: 'refused', error } : { to, tag, ...outcome }
    if (error && !waiter && this.#listeners.outcome.length === 0) this.#report(error)
    error ? waiter?.reject(error) : waiter?.resolve(facts)
    this.#emit('outcome', facts)
  }

  // ---- the connection -----------------------------------------------------------------------------------------------

  /** One attempt after the other, each with a new proof, until the client is closed or a person has to look. */
  async #run () {
    const { urls } = this.#options
    let failures = 0
    let refused = 0
    for (let attempt = 0; !this.#closed; ++attempt) {
      const error = await this.#stay(urls[attempt % urls.length]).catch((problem) => problem)
      if (this.#connection && Date.now() - this.#connectedAt > steadyMs) failures = 0
      this.#connection = null
      this.#inbox.detach()
      if (this.#isClosing) return
      refused = this.#isRefusal(error) ? refused + 1 : 0
      // One refusal of a login may come from a node that has not heard of a new device yet.
      const isRefused = refused >= Math.max(urls.length, error.code === 'login_refused' ? 2 : 1)
      const isFarewell = farewells.includes(error.code) && this.#latest.nodeKey !== undefined
      if (!(error instanceof SignetError) || final.includes(error.code) || isFarewell || isRefused) return this.#stop(error)
      this.#lastError = error
      this.#emit('state', 'connecting', error)
      await this.#pause(Math.random() * Math.min(backoffMs[0] * 2 ** failures++, backoffMs[1]))
    }
  }

  /**
   * Is this for a person? Who has proved no key can only keep us waiting; and once we were let in, so can everybody who is not
   * our node.
   */
  #isRefusal ({ code }) {
    const isOurs = this.#latest.nodeKey !== undefined
    return refusals.includes(code) && (isOurs || (this.#connectedAt === 0 && (this.#latest.isProven || code === 'protocol_error')))
  }

  /** Attaches, and resolves with the reason when that is over. */
  async #stay (url) {
    const { unpublished, clientId } = this.#identity
    const connection = new Connection()
    this.#latest = connection
    await connection.open(url, {
      login: { permalink: unhex(this.permalink), device: this.#device, clientId, channel: this.#options.channel },
      known: this.#knownAt(url),
      isTrusted: (nodeKey, cluster, isVouched) => this.#trust(url, hex(nodeKey), hex(cluster), isVouched),
      invitation: this.#options.invited.word,
      identity: unpublished && unbase64(unpublished),
      mqttOptions: this.#options.mqttOptions,
      on: {
        receipts: (payload) => this.#takeReceipt(payload),
        seal: (payload) => this.#prover.take(payload),
        identity: (payload) => this.#directory.take(payload),
        inbox: (payload) => this.#inbox.take(payload),
        session: ({ which, stale }) => { if (which === 'stale' && stale) this.#leave(connection) }
      }
    })
    delete this.#identity.unpublished
    const nodes = { ...this.#state.get('trust')?.nodes, [url]: hex(connection.nodeKey) }
    for (const key of connection.vouched) nodes[`vouched:${key}`] = key  // for their seals
    await this.#state.save({ identity: this.#identity, trust: { cluster: hex(connection.cluster), nodes } })
    this.#connection = connection
    this.#connectedAt = Date.now()
    for (const { resolve } of this.#awaiting) resolve(connection)
    this.#emit('state', 'connected')
    if (this.#listeners.message.length > 0) this.#read()
    this.#publishAgain(connection)
    this.#flush()
    return connection.ended
  }

  /** The node keys that the application has named, else the one that we have met there, else that of the invitation. */
  #knownAt (url) {
    const { nodeKeys, invited } = this.#options
    return nodeKeys.length > 0 ? nodeKeys : [this.#state.get('trust')?.nodes[url] ?? invited.nodeKey ?? []].flat()
  }

  /** Throws if this is no node that we know, and none that such a one vouches for. */
  #trust (url, nodeKey, cluster, isVouched) {
    const known = this.#state.get('trust')
    const trusted = this.#knownAt(url)
    if (trusted.length > 0 && !trusted.includes(nodeKey) && !isVouched) {
      throw new SignetError('node_key', `The node at ${url} has the key ${nodeKey}, not ${trusted.join(' or ')}`)
    }
    if (known && known.cluster !== cluster) {
      throw new SignetError('other_cluster', `The node at ${url} belongs to cluster ${cluster}, the store to ${known.cluster}`)
    }
  }

  /** Another node may have a majority, if we know another one. */
  #leave (connection) {
    if (this.#options.urls.length > 1) connection.drop(new SignetError('disconnected', 'The node has no majority'))
  }

  #read () {
    const connection = this.#connection
    if (connection) this.#inbox.attach(connection).catch((error) => connection.drop(error))
  }

  /** The connection, as soon as there is one. */
  async #attached (timeoutMs = connectMsMax) {
    if (this.#closed) throw this.#closed
    if (this.#connection) return this.#connection
    let waiter
    let late
    const giveUp = () => {
      const cause = this.#lastError
      const what = `Nobody lets us in at ${this.#options.urls.join(', ')}: ${cause?.what ?? 'no answer yet'}`
      waiter.reject(new SignetError('unreachable', what, { cause }))
    }
    try {
      return await new Promise((resolve, reject) => {
        waiter = { resolve, reject }
        this.#awaiting.add(waiter)
        late = setTimeout(giveUp, timeoutMs)
      })
    } finally {
      clearTimeout(late)
      this.#awaiting.delete(waiter)
    }
  }

  /** Waits, but not when the network comes back or the client is closed. */
  #pause (ms) {
    return new Promise((resolve) => {
      const timer = setTimeout(() => end(), ms)
      const end = () => {
        clearTimeout(timer)
        this.#pauses.delete(end)
        globalThis.removeEventListener?.('online', end)
        resolve()
      }
      this.#pauses.add(end)
      globalThis.addEventListener?.('online', end)
    })
  }

  // ---- the end ------------------------------------------------------------------------------------------------------

  /**
   * Lets the handler that is at work finish, says goodbye and closes the store. What was not sent leaves at the next open.
   * Inside a handler do not await it: it waits for the handler.
   */
  close () {
    this.#goodbye ??= this.#sayGoodbye()
    return this.#goodbye
  }

  async #sayGoodbye () {
    const error = new SignetError('closed', 'The client was closed')
    if (!this.#closed) {
      this.#interrupt()
      await this.#inbox.stop(closingMsMax)
      await this.#connection?.close(error)
    }
    await this.#stop(error)
  }

  /** Whoever waits looks again. */
  #interrupt () {
    this.#isClosing = true
    for (const end of this.#pauses) end()
    this.#hasListener()
  }

  /** Ends everything, once; the first reason counts. */
  #stop (error, isHeard = error.code === 'closed' || this.#awaiting.size > 0) {
    this.#stopped ??= this.#end(error, isHeard)
    return this.#stopped
  }

  async #end (error, isHeard) {
    this.#closed = error
    this.#interrupt()
    this.#latest?.drop(error)
    this.#connection = null
    clearTimeout(this.#wake)
    this.#prover?.halt()
    for (const { reject } of [...this.#waiters.values(), ...this.#awaiting]) reject(error)
    this.#waiters.clear()
    this.#inbox?.halt()
    await this.#state.close()
    if (!isHeard) this.#report(error)
    this.#emit('state', 'closed', error)
  }
}
