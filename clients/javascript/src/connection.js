import { connect } from 'mqtt'
import { decode, encode } from './capnp.js'
import { equal, hex, join, random } from './crypto.js'
import { SignetError, expiredInvitationError } from './errors.js'
import { Pace } from './files/pace.js'
import { answerChallenge, channels, makeHello, method, vouchedBy } from './login.js'
import { publishHeader } from './publish-header.js'
import * as schema from './schema.js'
import { GatheredWrites, joinFields } from './socket-writes.js'
import { readLine } from './values.js'
import { Watch, silenceMsMax } from './watch.js'

/** The topics that speak JSON. */
const desks = ['readers', 'signal', 'file', 'object', 'account', 'query', 'progress', 'push']
/** All that an application in the background sends. */
const keepAliveS = 240
const busyMs = 200
const goodbyeMsMax = 2000
/** No node takes smaller packets: its message would be that everything is too large. */
const packetBytesMin = 16384
const topicPrefix = 'signet/v1/'
const topic = (name) => topicPrefix + name
/** The default logger of MQTT.js is slow even when it is disabled. */
const noLog = () => {}

/** What CONNACK and DISCONNECT codes of MQTT 5 mean to a client; all others mean: come back later. */
const codes = {
  0x81: 'protocol_error', 0x82: 'protocol_error', 0x84: 'protocol_error', 0x85: 'protocol_error', 0x8C: 'protocol_error',
  0x87: 'login_refused', 0x8A: 'banned', 0x8E: 'taken_over'
}
const closings = { banned: 'banned', revoked_key: 'revoked_key', taken_over: 'taken_over', inbox_taken: 'taken_over', protocol_error: 'protocol_error' }

/**
 * One attached MQTT connection. It never reconnects: every attempt is a new one, with a new proof. Until whoever answers has
 * proved a key that we trust, nothing that he says is passed on, and later only what was asked for.
 *
 * `ended` resolves with a SignetError that says why it is over. `on` takes what comes: {receipts, inbox, identity, seal,
 * session}, each a function that gets the payload.
 */
export class Connection {
  cluster
  nodeKey
  /** Keys of the other nodes of its cluster, in hex. */
  vouched = []
  /** Bytes of the largest packet that the node takes. */
  packetBytesMax
  /** Has whoever answers proved the key that he names? Else his reasons are nobody's. */
  isProven = false
  url
  /** Resolves when the node has answered the first subscription, or the connection is over. */
  subscribed
  /** Of files. What comes down must leave the node room for deliveries. */
  up = new Pace(64)
  down = new Pace(24)
  /** @type {Watch} */
  watch
  #client
  #writes
  #login
  #on
  #topics = new Set()
  #end
  #error = null
  #unanswered = new Set()
  #questions = new Map()  // id → who takes the answer
  #lastQuestion = 0
  #pubacks = new Map()  // packet id → who takes the PUBACK
  ended = new Promise((resolve) => { this.#end = resolve })

  /**
   * Attaches. login: {permalink, device, clientId, channel}; known: node keys, in hex; isTrusted(nodeKey, cluster, isVouched) throws if
   * not; identity: first version, to hand in, with the word of an invitation. Rejects with a SignetError.
   */
  async open (url, { login, known = [], isTrusted, identity, invitation, mqttOptions, on, isInFront = () => false }) {
    this.url = url
    this.#on = on
    const channel = channels[login.channel ?? new URL(url).protocol.slice(0, -1)]
    if (!channel) throw new SignetError('invalid_argument', `${url} must begin with ws, wss, mqtt or mqtts`)
    this.#login = { ...login, nonce: random(32), channel }
    const userProperties = { 'known-nodes': known.join() || 'none', offers: '?', pulse: '1' }
    const client = connect(url, {
      log: noLog,
      ...mqttOptions,
      protocolVersion: 5,
      clientId: login.clientId,
      clean: true,
      reconnectPeriod: 0,
      resubscribe: false,
      reschedulePings: false,  // done below, at most once a second
      connectTimeout: silenceMsMax,
      keepalive: mqttOptions?.keepalive ?? keepAliveS,
      properties: { authenticationMethod: method, authenticationData: makeHello(this.#login), userProperties }
    })
    this.#client = client
    client.stream['setNoDelay']?.(true)
    joinFields(client.stream)
    this.#writes = new GatheredWrites(client.stream)
    client.on('packetsend', (packet) => this.#writes.notePacket(packet))
    client.handleAuth = (packet, answer) => {
      try {
        if (packet.reasonCode === 0) return answer(null)  // a renewal has come to its end
        const { nonce } = this.#login
        if (!nonce) throw new SignetError('untrue', 'The node asks for a proof that was not offered')
        const proof = answerChallenge(this.#login, packet.properties?.authenticationData ?? new Uint8Array(0), (nodeKey, cluster) => {
          this.isProven = true
          if (!this.nodeKey) isTrusted(nodeKey, cluster, vouchedBy(known, cluster, packet).includes(hex(nodeKey)))
          else if (!equal(this.nodeKey, nodeKey) || !equal(this.cluster, cluster)) {
            throw new SignetError('untrue', 'A different node answered the renewal of the login')
          }
          Object.assign(this, { nodeKey, cluster })
        }, identity)
        this.#login.nonce = null
        const shown = identity && invitation && { userProperties: { invitation } }
        identity = undefined
        const authenticationData = /** @type {Buffer} */ (proof)
        answer(null, { cmd: 'auth', reasonCode: 0x18, properties: { authenticationMethod: method, authenticationData, ...shown } })
      } catch (problem) {
        this.#over(problem)
        answer(problem)
      }
    }
    client.on('packetreceive', (packet) => {
      if (packet.cmd === 'puback') this.#takePuback(packet)
      if (packet.cmd === 'connack' && packet.properties?.reasonString === 'not_invited') this.#over(new SignetError('not_invited', 'The cluster refused to admit this identity'))
      if (packet.cmd === 'connack' && packet.properties?.reasonString === 'invitation_expired') this.#over(expiredInvitationError())
    })
    client.on('error', (/** @type {any} */ problem) => this.#over(this.#explain(problem.code, problem.message || problem.code, problem)))
    client.on('disconnect', ({ reasonCode, properties }) => {
      this.#over(this.#explain(reasonCode, properties?.reasonString ?? `reason code 0x${reasonCode.toString(16)}`))
    })
    client.on('close', () => this.#over(new SignetError('disconnected', 'The connection was closed')))
    client.on('message', (name, payload, { qos }) => {
      try {
        if (qos > 0) this.#writes.noteDelivery(payload.length)
        this.#take(name.slice(topicPrefix.length), payload)
      } catch (problem) {
        this.#over(problem)
      }
    })
    const connack = await Promise.race([
      new Promise((resolve) => client.on('connect', resolve)),
      this.ended.then((error) => { throw error })
    ])
    if (!this.nodeKey) throw this.#over(new SignetError('untrue', `The server at ${url} accepted the login without proving that it is a node`))
    this.vouched = vouchedBy([hex(this.nodeKey)], this.cluster, connack)
    this.packetBytesMax = connack.properties?.maximumPacketSize ?? packetBytesMin
    if (this.packetBytesMax < packetBytesMin) throw this.#over(new SignetError('untrue', 'The node reports a maximum packet size below the minimum of the protocol'))
    const onDead = () => this.#over(new SignetError('disconnected', 'The node does not answer'))
    this.watch = new Watch({ isInFront, ping: () => client.sendPing(), onDead })
    client.on('packetsend', () => this.watch.spoke())
    let rescheduledAt = 0
    client.stream.on('data', () => {
      this.watch.heard()
      if (performance.now() - rescheduledAt < 1000) return
      rescheduledAt = performance.now()
      client.reschedulePing(true)  // its own watch knows only whole packets
    })
    const offers = String(connack.properties?.userProperties?.offers).split(',')
    // The node handles packets in order, so requests need not wait for this.
    this.subscribed = this.#subscribe('receipts', 'session', 'identity', ...desks.filter((name) => offers.includes(name))).catch((error) => this.#over(error))
  }

  #explain (code, what, cause) {
    return new SignetError(codes[code] ?? 'disconnected', `The connection has ended (${what})`, { cause })
  }

  get isOver () {
    return this.#error !== null
  }

  /** The first reason counts; returns it. What fails while we read is the doing of whoever wrote it. */
  #over (error) {
    this.#error ??= error instanceof SignetError
      ? error
      : new SignetError('untrue', `The node sent data that cannot be read (${error.message})`, { cause: error })
    this.#end(this.#error)
    this.watch?.end()
    this.#writes?.flush()
    this.#client?.end(true)
    for (const fail of this.#unanswered) fail(this.#error)
    this.#unanswered.clear()
    return this.#error
  }

  /** Ends the connection for this reason. Returns the one that counts. */
  drop (error) {
    return this.#over(error)
  }

  /** Says goodbye, if there is still somebody who listens. */
  async close (error) {
    this.#error ??= error
    this.#writes.flush()
    const late = setTimeout(() => this.#client.stream.destroy(), goodbyeMsMax)
    // With something unanswered MQTT.js would wait for it before it says anything.
    await new Promise((resolve) => this.#client.end(this.#unanswered.size > 0, {}, resolve))
    clearTimeout(late)
    this.#over(error)
  }

  #take (name, payload) {
    if (this.isOver) return
    if (!this.#topics.has(name)) throw new SignetError('untrue', `The node sent a message on a topic that was not subscribed to (${name})`)
    if (desks.includes(name)) {
      const { fields, bytes } = readLine(payload)
      return (this.#questions.get(fields.id) ?? this.#on[name])?.({ ...fields, bytes })
    }
    if (name !== 'session') return this.#on[name]?.(payload)
    const notice = decode(schema.sessionNotice, payload)
    if (notice.which === 'closing') {
      this.#over(new SignetError(closings[notice.closing] ?? 'disconnected', `The node closes the connection (${notice.closing})`))
    }
    if (notice.which === 'expiring') this.#renew()
    this.#on.session?.(notice)
  }

  /**
   * A fresh proof, in band and like the first one: it names no time, so a node that lies about the clock gets no login for
   * later. If it fails, the node closes when the old one ends, and the next connection brings its own.
   */
  #renew () {
    if (this.#login.nonce) return  // under way
    this.#login.nonce = random(32)
    const properties = { authenticationMethod: method, authenticationData: makeHello(this.#login) }
    // MQTT.js has no name of its own for this: its handler of AUTH sends in the same way.
    this.#client['_sendPacket']?.({ cmd: 'auth', reasonCode: 0x19, properties })
  }

  /** Resolves when the callback that `start` gets is called; rejects with the reason when the connection ends before. */
  #answered (start) {
    return new Promise((resolve, reject) => {
      if (this.#error) return reject(this.#error)
      this.#unanswered.add(reject)
      this.watch.count(this.#unanswered.size, false)
      start((problem, packet) => {
        // An error without a packet is no answer of the node: MQTT.js gives up what was under way.
        if (problem && !packet) return this.#over(new SignetError('disconnected', `The connection was closed (${problem.message})`))
        if (!this.#unanswered.delete(reject)) return
        this.watch.count(this.#unanswered.size, true)
        resolve({ code: problem?.code ?? 0, reason: packet?.properties?.reasonString ?? '' })
      })
    })
  }

  async #subscribe (...names) {
    for (const name of names) this.#topics.add(name)
    const { code } = await this.#answered((done) => this.#client.subscribe(names.map(topic), { qos: 1 }, (problem, _, suback) => {
      // What MQTT.js makes of a refusal differs between its versions: the packet says it.
      const refusal = suback?.granted.find((each) => each >= 0x80)
      done(refusal ? { code: refusal } : problem, suback)
    }))
    if (code >= 0x80) throw new SignetError('protocol_error', `The node refuses a subscription (0x${code.toString(16)})`)
  }

  /** Publishes at QoS 1. Resolves with {code, reason} of the PUBACK. */
  publish (name, payload) {
    return this.#answered((done) => {
      const id = this.#client.messageIdProvider.allocate()
      this.#pubacks.set(id, done)
      this.#sendPublish(name, payload, id)
    })
  }

  #sendPublish (name, payload, id = undefined) {
    const header = publishHeader(topic(name), payload.length, id)
    if (header.length + payload.length > this.packetBytesMax) {
      return this.#over(new SignetError('disconnected', `The connection was closed (a packet on the topic ${name} is too large for the node)`))
    }
    this.#writes.send(header, payload)
    this.watch.spoke()
  }

  #takePuback (packet) {
    const done = this.#pubacks.get(packet.messageId)
    if (!done) return
    this.#pubacks.delete(packet.messageId)
    this.#client.messageIdProvider.deallocate(packet.messageId)
    done(packet.reasonCode >= 0x80 ? { code: packet.reasonCode } : null, packet)
  }

  /**
   * A request that speaks JSON (docs/protocol.md, 16.2). Resolves with the fields of the answer, and its `bytes`.
   * @param {string} name @param {object} fields @param {Uint8Array[]} data @returns {Promise<any>}
   */
  ask (name, fields, ...data) {
    return this.askUntil(Infinity, name, fields, ...data)
  }

  /**
   * The same, but a busy node is asked again only until this time of performance.now().
   * @param {number} until @param {string} name @param {object} fields @param {Uint8Array[]} data @returns {Promise<any>}
   */
  async askUntil (until, name, fields, ...data) {
    if (!this.#topics.has(name)) throw new SignetError('wrong_format', `The node does not offer the topic ${name}`)
    for (;; await new Promise((resolve) => setTimeout(resolve, busyMs))) {
      const id = ++this.#lastQuestion
      let answer
      await this.#answered((done) => {
        this.#questions.set(id, (said) => done(null, void (answer = said)))
        this.#sendPublish(name, join(JSON.stringify({ id, ...fields }), '\n', ...data))
      }).finally(() => this.#questions.delete(id))
      const { error } = /** @type {any} */ (answer)
      if (error === undefined) return answer
      const isBusy = error === 'rate_limited' || error === 'overloaded'
      if (!isBusy || performance.now() > until) throw new SignetError(String(error), `The node answers ${error}`, { answer })
    }
  }

  /** A SessionRequest. */
  async request (what) {
    const { code, reason } = await this.publish('session', encode(schema.sessionRequest, what))
    if (code >= 0x80) throw new SignetError(reason || 'protocol_error', `The node refuses a request (${what.which})`)
    return reason
  }

  subscribeToInbox () {
    return this.#subscribe('inbox')
  }

  /** Where proofs of messages are asked for. */
  async subscribeToSeals () {
    if (!this.#topics.has('seal')) await this.#subscribe('seal')
  }

  async unsubscribeFromInbox () {
    await this.#answered((done) => this.#client.unsubscribe(topic('inbox'), done))
  }
}
