import { encode } from './capnp.js'
import { hex } from './crypto.js'
import { forkedIdentity } from './directory.js'
import { isAddressed, readDelivery } from './envelope.js'
import { SignetError } from './errors.js'
import { Lanes } from './lanes.js'
import * as schema from './schema.js'
import { Throttle } from './throttle.js'
import { attempt } from './values.js'

/** Above this the node is asked to stop delivering until all of it has been handled. */
const waitingBytesMax = 4 * 1024 * 1024
/** A node may be behind the one that we read at before. So often we wait for it; then the positions were never true. */
const behindMax = 3
/** An author can unsend a message until it is acknowledged, so only a steady stream of messages has to wait for that. */
const [acknowledgeBurst, acknowledgeEveryMs] = [16, 250]
const worthTelling = ['bad_delivery', 'withheld']

/** What stands at a position. Of a pruned message a node may know neither link nor index. */
const markOf = ({ position, index, link }) => ({ position, index, link: hex(link) })
const isPruned = (entry) => entry.gone && entry.link.every((byte) => byte === 0xff)

/**
 * The inbox, one message after the other: verified, handled, and only then acknowledged.
 *
 * The position of the last message that was handled is kept here, durably: on every connection the node is asked to deliver
 * from behind it. So it does not matter what the node's cursor says. But a position is a node's word, too. What nobody can
 * make up are lanes: each message names its number and the one before it. They decide what is new, so a message counts once
 * wherever it is shown; and if they do not fit to the positions, the inbox is read again from its beginning (lanes.js).
 *
 * A restored cluster gives positions to other messages. So each connection begins with the last message that was handled. If another one
 * stands there, the inbox is read again, too. Nothing is acknowledged before that is known.
 */
export class Inbox {
  #state
  #self
  #directory
  #handle
  #report
  #tellGone
  #acknowledgeMax
  #tellReadAgain
  #tellKnown
  #lanes
  #connection = null
  #payloads = []
  #waitingBytes = 0
  #isPaused = false
  #isStopped = false
  #working = null
  /** Position of the last message that was begun; undefined in a store that has seen none. */
  #begun
  /** What stood at that position; undefined if that is not known. */
  #last
  /** This connection has not shown that yet. */
  #isUnconfirmed = false
  /** Position of the last one that was handled, once that is durable. */
  #handled
  /** Highest position that the application was told: none stands for two messages. */
  #given
  /** Position before the first one that this store has ever read: 0, unless it began in the middle. */
  #start
  /** Counts how often the inbox was read again: what was under way before says nothing of positions any more. */
  #reading = 0
  #isAcknowledging = false
  #acknowledged = 0
  #throttle = new Throttle(acknowledgeBurst, acknowledgeEveryMs)
  #timesBehind = 0

  /**
   * handle(message) resolves when the application is done with it. report(error) tells of what goes on by itself.
   * isFirstDevice: nobody else can have read for this device, so its inbox begins at 1, whatever a node says.
   * hasOwnCursor: only this store has read with this key, so a cursor at the node is ahead of it only if the store was restored.
   * acknowledgeMax() is the highest position of which the node may be told.
   * tellReadAgain(hasChanged) is called when the inbox is read again: because its positions have changed, as after a restore of the
   * cluster, or because pruning leaves no other way to check that. tellKnown(entry) is then called for each message that is skipped.
   */
  constructor (state, self, directory, { handle, report, tellGone, isFirstDevice = false, hasOwnCursor = isFirstDevice, acknowledgeMax = () => Infinity, tellReadAgain = (hasChanged) => {}, tellKnown = (entry) => {} }) {
    this.#tellKnown = tellKnown
    this.#tellReadAgain = tellReadAgain
    this.#acknowledgeMax = acknowledgeMax
    this.#state = state
    this.#self = self
    this.#directory = directory
    this.#handle = handle
    this.#report = report
    this.#tellGone = tellGone
    this.#begun = this.#handled = state.get('inbox') ?? (hasOwnCursor ? 0 : undefined)
    this.#last = state.get('last')?.position === this.#begun ? state.get('last') : undefined
    this.#given = Math.max(state.get('given') ?? 0, this.#begun ?? 0)
    this.#start = state.get('start') ?? 0
    this.#lanes = new Lanes(state, { isWhole: isFirstDevice, isAgain: this.#begun === this.#start })
  }

  /** Position up to which the application is done. */
  get handled () {
    return this.#state.get('inbox') ?? 0
  }

  /** Position of the last message that the application has been given. */
  get begun () {
    return this.#begun ?? 0
  }

  /** Whether this connection has yet to show that the inbox still holds what was read. */
  get isUnconfirmed () {
    return this.#isUnconfirmed
  }

  /** Whether this connection has shown that the positions still hold. A running handler holds up the comparison, but not this. */
  get isLastInPlace () {
    const last = this.#last
    if (!this.#isUnconfirmed || !last) return true
    const isLast = ({ position, link }) => position === last.position && hex(link) === last.link
    return this.#payloads.some((payload) => attempt(() => readDelivery(payload))?.some(isLast))
  }

  /** Reads on this connection from now on. */
  async attach (connection) {
    this.#connection = connection
    this.#acknowledged = 0
    this.#isUnconfirmed = this.#last !== undefined
    await this.#subscribe(connection, connection.request({ which: 'explicitAcks', explicitAcks: true }))
    this.#acknowledge()
  }

  detach () {
    this.#connection = null
    this.#throttle.reset()
    this.#payloads = []
    this.#waitingBytes = 0
  }

  async #subscribe (connection, earlierRequest = undefined) {
    this.#isPaused = false
    await Promise.all([earlierRequest, this.#begun !== undefined && this.#deliverFrom(connection, this.#begun + 1)])
    await connection.subscribeToInbox()
  }

  async #deliverFrom (connection, position) {
    // The first request shows that the inbox is long enough.
    const positions = this.#isUnconfirmed && this.#last ? [position, this.#last.position] : [position]
    try {
      await Promise.all(positions.map((deliverFrom) => connection.request({ which: 'deliverFrom', deliverFrom })))
      this.#timesBehind = 0
    } catch (error) {
      if (error.code !== 'not_found') throw error
      if (++this.#timesBehind >= behindMax) {
        if (position === this.#start + 1) this.#start = 0
        this.#report(new SignetError('withheld', `The inbox ends before position ${position - 1}, which was read`))
        this.#readAgain()
      }
      // All requests on the connection fail with this error, and would take `not_found` for the answer to their own question.
      throw new SignetError('disconnected', `The inbox at this node ends before position ${position - 1}`, { cause: error })
    }
  }

  halt () {
    this.#isStopped = true
    this.#throttle.reset()
  }

  /** Begins no other message. Resolves when the one at work is handled and acknowledged, or after this time. */
  async stop (ms) {
    this.halt()
    let late
    await Promise.race([this.#working, new Promise((resolve) => { late = setTimeout(resolve, ms) })])
    clearTimeout(late)
    await this.#state.save({}).then(() => this.#acknowledge(), () => {})
  }

  /** What comes on the topic `inbox`. */
  take (payload) {
    if (!this.#connection) return
    this.#payloads.push(payload)
    this.#waitingBytes += payload.length
    if (this.#waitingBytes > waitingBytesMax && !this.#isPaused) {
      this.#isPaused = true
      this.#connection.unsubscribeFromInbox().catch(() => {})  // it fails only with its connection
    }
    this.#working ??= this.#work().finally(() => { this.#working = null })
  }

  async #work () {
    while (this.#payloads.length > 0 && !this.#isStopped) {
      const connection = this.#connection
      const reading = this.#reading
      const payload = this.#payloads.shift()
      this.#waitingBytes -= payload.length
      try {
        for (const entry of await this.#check(payload, connection)) {
          if (!this.#isStopped && reading === this.#reading) await this.#pass(entry)
        }
        if (this.#payloads.length === 0 && this.#isPaused && connection === this.#connection) await this.#subscribe(connection)
      } catch (problem) {
        if (this.#isStopped) return
        // Nothing of what does not hold is passed on or acknowledged: another connection, maybe another node, may do better.
        if (connection === this.#connection) this.detach()
        if (!connection.isOver && worthTelling.includes(problem.code)) this.#report(problem)
        connection.drop(problem)
      }
    }
  }

  /** What is new in a delivery, verified. Throws if anything of it does not hold. */
  async #check (payload, connection) {
    let entries
    try {
      entries = readDelivery(payload)
    } catch (cause) {
      throw new SignetError('bad_delivery', `A delivery is invalid (${cause.code})`, { cause })
    }
    if (this.#isUnconfirmed) this.#confirm(entries)
    entries = entries.filter((each) => this.#begun === undefined || each.position > this.#begun)
    if (entries.length > 0 && this.#begun !== undefined && entries[0].position !== this.#begun + 1) {
      throw new SignetError('bad_delivery', `After position ${this.#begun} of the inbox the node delivers ${entries[0].position}`)
    }
    if (entries.length > 0 && this.#begun === undefined) this.#start = entries[0].position - 1
    for (const entry of entries) {
      if (!entry.isReference && !(isAddressed(entry, connection.cluster, this.#self) && await this.#isByItsAuthor(entry, connection))) {
        throw new SignetError('bad_delivery', `Position ${entry.position} of the inbox is not for this identity, or is not signed by its author`)
      }
    }
    return entries
  }

  /** Compares what is delivered again with what was handled. */
  #confirm (entries) {
    const last = this.#last
    const differs = (entry) => entry.position === last.position
      ? hex(entry.link) !== last.link || (!entry.gone && entry.index !== last.index)
      : entry.position > this.#start && entry.position < last.position && !entry.isReference && !this.#lanes.isKnown(entry)
    const other = last && entries.find(differs)
    if (other) {
      this.#readAgain(!isPruned(other))
      throw isPruned(other)
        ? new SignetError('disconnected', 'The last message that was read is pruned, so the inbox is compared from its beginning')
        : new SignetError('withheld', `Position ${other.position} of the inbox holds another message than before`, { position: other.position })
    }
    this.#isUnconfirmed = Boolean(last) && !entries.some(({ position }) => position >= last.position)
    this.#acknowledge()
  }

  async #isByItsAuthor (entry, connection) {
    try {
      return await this.#directory.isSignKey(connection, entry.author, entry.signingKey)
    } catch (cause) {
      if (connection.isOver) throw cause
      if (cause.reason === forkedIdentity) {
        // Asking again cannot help, so the receiver refuses this one message and later ones are not held up.
        entry.isAuthorForked = !this.#directory.known(hex(entry.author)).devices.includes(hex(entry.signingKey))
        return true
      }
      throw new SignetError('bad_delivery', `The node does not prove who wrote position ${entry.position} of the inbox (${cause.code})`, { cause })
    }
  }

  async #pass (entry) {
    const problem = entry.isReference ? undefined : this.#lanes.judge(entry)
    if (problem) {
      this.#readAgain()
      throw problem
    }
    const before = { begun: this.#begun ?? entry.position - 1, last: this.#last }
    this.#begun = entry.position
    const mark = this.#last = markOf(entry)
    if (entry.gone) {
      if (entry.position > this.#readBefore) {
        this.#given = Math.max(entry.position, this.#given + 1)
        this.#tellGone({ position: this.#given, index: entry.index, link: hex(entry.link) })
      }
      this.#lanes.passGone()
      return this.#finish(mark)
    }
    if (entry.isReference) {
      this.#lanes.leaveOut(entry)
      this.#report(new SignetError('not_delivered', `Message ${hex(entry.link)} has ${entry.sizeBytes} bytes`,
        { position: entry.position, link: hex(entry.link) }))
      return this.#finish(mark)
    }
    if (this.#lanes.isKnown(entry)) {
      this.#tellKnown(entry)
      this.#lanes.follow(entry)
      return this.#finish(mark)
    }
    const reuse = this.#lanes.findReuse(entry)
    if (reuse) this.#report(reuse)
    const reading = this.#reading
    const position = Math.max(entry.position, this.#given + 1)
    try {
      await this.#handle(position === entry.position ? entry : { ...entry, position })
    } catch (error) {
      // The next connection delivers it again.
      if (reading === this.#reading) [this.#begun, this.#last] = [before.begun, before.last]
      throw error
    }
    this.#given = position
    this.#lanes.noteHandled(entry)
    if (reading !== this.#reading) return this.#state.set({ given: position })
    this.#lanes.follow(entry)
    this.#finish(mark)
  }

  /** Everything up to this mark has been dealt with. It is stored in one write with what the lanes have just changed. */
  #finish (mark) {
    const { position } = mark
    const changes = { inbox: position, last: mark }
    if (this.#lanes.gone !== (this.#state.get('gone') ?? 0)) changes.gone = this.#lanes.gone
    if (this.#given > position) changes.given = this.#given
    if (this.#start !== (this.#state.get('start') ?? 0)) changes.start = this.#start
    const reading = this.#reading
    this.#state.save(changes).then(() => {
      if (reading === this.#reading) this.#handled = position
      this.#acknowledge()
    }, () => {})  // the client stops when its store fails
  }

  /** From the beginning: what was handled before is skipped. */
  #readAgain (hasChanged = true) {
    ++this.#reading
    this.#timesBehind = 0
    const readBefore = Math.max(this.#readBefore, this.#begun ?? 0)
    this.#begun = this.#handled = this.#start
    this.#last = undefined
    this.#lanes.begin()
    this.#state.set({ inbox: this.#start, start: this.#start, given: this.#given, gone: 0, last: null, readBefore })
    this.#tellReadAgain(hasChanged)
  }

  /** While the inbox is read again, what is gone up to this position may have been handled, and is not reported. */
  get #readBefore () {
    return this.#state.get('readBefore') ?? 0
  }

  /** The inbox ends here now. A restore can have shortened it, so the later positions are new. */
  noteEnd (position) {
    if (position < this.#readBefore) this.#state.set({ readBefore: position })
  }

  /** acknowledgeMax() has risen. */
  acknowledgeMore () {
    this.#acknowledge()
  }

  /** Tells the node how far we are: one at a time, so that many messages cost one. */
  async #acknowledge () {
    const connection = this.#connection
    if (this.#isAcknowledging || this.#isUnconfirmed || !connection) return
    const position = Math.min(this.#handled, this.#acknowledgeMax())
    if (!(position > this.#acknowledged)) return
    if (!this.#isStopped && !this.#throttle.admits(() => this.#acknowledge())) return
    this.#isAcknowledging = true
    // Without an answer the connection is over. The next one begins with an acknowledgement.
    const isTaken = await connection.publish('ack', encode(schema.position, { position })).then(() => true, () => false)
    this.#isAcknowledging = false
    if (!isTaken) return
    this.#acknowledged = position
    await this.#acknowledge()
  }
}
