import { keyForDevices, noteType } from './box.js'
import { base64, join, unhex } from './crypto.js'
import { isAbout, readReceipt } from './envelope.js'
import { SignetError } from './errors.js'
import { draftOf } from './message.js'
import { Outbox } from './outbox.js'
import { Prover } from './prover.js'

const publishHeaderBytes = 32
/** A batch is as large as the link carries in this time, going by the last one: so little is sent in vain when it breaks. */
const batchMs = 2000
const batchBytesMin = 8192
/** Somebody who has joined at another node a moment ago may not be here yet, or not with a key. */
const secondLookMs = 500

/** @param {import('./box.js').BoxKey} key */
export const storedKey = ({ secret, head }) => ({ secret: base64(secret), head: base64(head), at: Date.now() })

/** Takes messages from the application to their outcome: decides who can read them, and publishes what the outbox makes of them. */
export class Sender {
  #device
  #outbox
  #sent = null // the batch that waits for its receipt
  #receipt = null
  #isSending = false
  #isWanted = false // again, while it was sending
  #whenIdle = new Set()
  #batchBytes = batchBytesMin
  #wake = null
  #waiters = new Map() // id of a message → {resolve, reject} of its send()
  #met = new Set() // lanes that were compared with the node's, on this connection
  prover

  /** @param {import('./device.js').Device} device */
  constructor(device) {
    const {
      state,
      self,
      options: { nodeKeys }
    } = (this.#device = device)
    this.#outbox = new Outbox(unhex(self.permalink), self.pair, {
      messages: state.under('out/'),
      answered: state.under('answered/'),
      lanes: state.under('lane/'),
      before: state.under('before/')
    })
    this.prover = new Prover(state, this.#outbox, {
      nodeKeys,
      report: (error) => device.report(error),
      flush: () => this.flush()
    })
  }

  get pending() {
    return this.#outbox.size
  }

  /** @param {string} link of a message that this identity has erased */
  noteErased(link) {
    return this.#device.state.save(this.#outbox.markErased(link))
  }

  /**
   * It is stored together with all else that is set before the next `await`. Nobody has to wait for the outcome.
   * @param {import('./message.js').Draft} draft @returns {Promise<any>}
   */
  send(draft) {
    if (this.#device.closed) throw this.#device.closed
    this.#outbox.check(draft)
    const { id, changes } = this.#outbox.add({
      ...draft,
      privacy: draft.privacy ?? this.#device.options.privacy,
      isOpen: true
    })
    const outcome = new Promise((resolve, reject) => this.#waiters.set(id, { resolve, reject }))
    outcome.catch(() => {})
    this.#device.state.set(changes)
    queueMicrotask(() => this.flush())
    return outcome
  }

  /** For the client of `to`, never in the clear. @param {string} to @param {object} fields @param {Uint8Array} [bytes] @param {object} [more] */
  note(to, fields, bytes, more) {
    return this.send({
      ...draftOf(to, join(JSON.stringify(fields), '\n', bytes ?? ''), { type: noteType, privacy: 'required' }),
      isQuiet: true,
      ...more
    })
  }

  /** For a file, which is encrypted before its message is made. Throws what its message would be refused with. */
  async wouldBePrivate(
    /** @type {import('./connection.js').Connection} */ connection,
    /** @type {import('./message.js').Draft} */ draft
  ) {
    const { readers, options, attachment } = this.#device
    const { to, tag, group, privacy = options.privacy } = draft
    if (group || privacy === 'off') return Boolean(group)
    const isStranger = readers.of(to).versions === 0
    await readers.refresh(connection, [to])
    if (isStranger && !readers.of(to).isPrivate)
      await attachment.pause(secondLookMs).then(() => readers.refresh(connection, [to]))
    return Boolean(this.#choose({ to, tag, privacy }, readers.of(to), { keys: [] }).sealed)
  }

  /** Resolves when no message is under way, or after this time. @param {number} ms */
  async whenIdle(ms) {
    if (!this.#isSending) return
    const pause = this.#device.attachment.pause(ms)
    await new Promise((resolve) => {
      this.#whenIdle.add(resolve)
      pause.then(resolve)
    })
  }

  /** On a new connection. */
  begin() {
    this.#met.clear()
    this.#batchBytes = batchBytesMin
    this.flush()
  }

  /** @param {SignetError} error */
  end(error) {
    clearTimeout(this.#wake)
    this.prover.halt()
    for (const { reject } of this.#waiters.values()) reject(error)
    this.#waiters.clear()
  }

  /** The next batch, after asking who can read it. */
  async #next(connection) {
    for (;;) {
      const undecided = this.#outbox.undecided(Date.now())
      if (undecided.length > 0) await this.#decide(connection, undecided)
      const batch = this.#outbox.next(
        connection.cluster,
        Math.min(this.#batchBytes, connection.packetBytesMax),
        Date.now()
      )
      if (batch || !this.#outbox.undecided(Date.now()).some((each) => !undecided.includes(each))) return batch
    }
  }

  async #decide(connection, messages) {
    const { readers, self, state } = this.#device
    const people = [
      ...new Set(messages.filter(({ privacy, group }) => privacy !== 'off' && !group).map(({ to }) => to))
    ]
    const lanes = [...new Set(messages.map(({ to }) => to))].filter((to) => !this.#met.has(to))
    const strangers = new Set(people.filter((who) => readers.of(who).versions === 0))
    const mustAsk = people.length + lanes.length > 0 || (!readers.isOffered && messages.some(({ version }) => version))
    const tails = mustAsk ? await readers.refresh(connection, [self.permalink, ...people], lanes) : new Map()
    for (const to of lanes) this.#meet(to, tails.get(to))
    const known = new Map([self.permalink, ...people].map((who) => [who, readers.of(who)]))
    for (const message of messages.filter(({ to, isOpen }) => isOpen && this.#met.has(to))) {
      const theirs = known.get(message.to)
      if (
        readers.isOffered &&
        strangers.has(message.to) &&
        !theirs.isPrivate &&
        !theirs.isBot &&
        !message.isSecondTry
      ) {
        Object.assign(message, { isSecondTry: true, notBefore: Date.now() + secondLookMs })
        continue
      }
      try {
        if (message.version && !readers.isOffered)
          throw new SignetError('wrong_format', 'This cluster does not keep the order of versions')
        const how =
          message.group || message.privacy === 'off' ? {} : this.#choose(message, theirs, known.get(self.permalink))
        this.#outbox.check({ ...message, ...how })
        state.set(this.#outbox.decide(message, how))
      } catch (error) {
        this.#refuse(message, error)
      }
    }
  }

  /** docs/privacy.md has the table. */
  #choose({ to, tag, privacy }, { versions, keys, unable, isPrivate, isBot }, ours) {
    const { isOffered } = this.#device.readers
    if (isOffered && versions === 0)
      throw new SignetError('not_for_here', `The message to ${to} was refused (not_for_here)`, { to, tag })
    const reason = isBot ? 'bot' : isOffered ? 'no_key' : 'older_cluster'
    if (privacy === 'preferred' && !isPrivate) {
      this.#device.events.tellClear({ to, tag, reason })
      return { sealed: undefined }
    }
    if (keys.length === 0)
      throw new SignetError('not_private', `${to} cannot read private messages (${reason}); nothing was sent`, {
        to,
        tag,
        reason
      })
    return { sealed: storedKey(keyForDevices([...new Set([...keys, ...ours.keys])])), unreadableOn: unable }
  }

  /** A store that was restored from a backup goes on where the cluster stands. */
  #meet(to, tail) {
    const { state } = this.#device
    const floor = state.get(`healed/${to}`)
    const found = tail ? this.#outbox.meet(to, tail, floor, Date.now()) : {}
    if (found) this.#met.add(to)
    if (found?.from === undefined) return
    state.set({ [`lane/${to}`]: tail, [`healed/${to}`]: floor ?? found.from })
    this.#device.emit('healed', { to })
    for (const message of found.doubtful) {
      this.#refuse(
        message,
        new SignetError('fork', `The message to ${to} was in a backup, and may have been sent since`, {
          to,
          tag: message.tag
        })
      )
    }
  }

  #refuse(message, error) {
    message.isOpen = false
    this.#device.state.save(this.#outbox.drop(message)).then(
      () => this.#finish(message, error),
      () => {}
    )
  }

  /** Sends what waits, a batch at a time. */
  async flush() {
    const connection = this.#device.attachment.connection
    this.#isWanted = this.#isSending
    if (this.#isSending || !connection) return
    this.#isSending = true
    clearTimeout(this.#wake)
    const began = Date.now()
    try {
      for (let batch; (batch = await this.#next(connection)); ) {
        await this.#device.state.save({}) // what the batch follows from is durable before it leaves
        const receipt = await this.#publish(connection, batch)
        const { changes, ended, untrue, behind, delayed } = this.#outbox.judge(
          batch,
          receipt,
          Date.now(),
          this.#device.readers.isOffered
        )
        if (delayed) this.#device.report(new SignetError('delayed', `The node takes no messages in (${delayed})`))
        if (receipt.quota) {
          const { quota, retryAfterMs } = receipt
          this.#device.report(
            new SignetError('quota', `The quota ${quota} is used up`, {
              quota,
              retryAt: new Date(Date.now() + retryAfterMs)
            })
          )
        }
        if (delayed === 'no_quorum') this.#device.attachment.leave(connection)
        for (const { message, error, ...outcome } of ended)
          if (!error) this.#device.messenger?.accepted(message, outcome)
        await this.#device.state.save(changes)
        for (const error of untrue) this.#device.report(error)
        for (const { message, error, ...outcome } of ended) this.#finish(message, error, outcome)
        if (behind.length > 0) await this.#resume(connection, behind)
      }
    } catch (error) {
      // Without an answer the outcome is unknown: the next connection sends the same messages with the same numbers.
      if (error !== this.#device.closed && !connection.isOver) await this.#device.stop(error)
    }
    this.#isSending = false
    for (const resolve of this.#whenIdle) resolve()
    this.#whenIdle.clear()
    const wakeAt = this.#outbox.wakeAt(began)
    if (wakeAt && !this.#device.closed) this.#wake = setTimeout(() => this.flush(), Math.max(0, wakeAt - Date.now()))
    if (this.#isWanted || connection !== this.#device.attachment.connection) this.flush()
    this.prover.ask(this.#device.attachment.connection)
  }

  /** These lanes go on where they end at the node. */
  async #resume(connection, lanes) {
    const tails = await this.#device.readers.refresh(connection, [], lanes)
    for (const [to, tail] of tails) {
      const resumed = this.#outbox.resume(to, tail)
      if (!resumed) continue
      await this.#device.state.save(resumed.changes)
      this.#device.report(resumed.error)
    }
  }

  /** Publishes a batch. Resolves with its receipt, or with what stands for it where the node gives none. */
  async #publish(connection, batch) {
    const without = (problem) => ({ problem, outcomes: [], retryAfterMs: 0, quota: '' })
    if (batch.bytes.length + publishHeaderBytes > connection.packetBytesMax) return without('too_large')
    this.#sent = batch
    this.#receipt = null
    const began = performance.now()
    const { reason } = await connection.publish('outbox', batch.bytes)
    this.#batchBytes = Math.max(batchBytesMin, batch.bytes.length * Math.min(batchMs / (performance.now() - began), 16))
    return this.#receipt ?? without(reason.startsWith('quota ') ? 'rate_limited' : reason || 'unknown_outcome')
  }

  takeReceipt(payload) {
    const receipt = readReceipt(payload)
    if (!this.#sent || !isAbout(receipt, this.#sent))
      throw new SignetError('untrue', 'The node sends a receipt that is not for what we sent')
    this.#receipt = receipt
  }

  #finish(message, error, outcome) {
    const { to, tag, group, sealed, unreadableOn = [], isQuiet, version } = message
    const { events } = this.#device
    const waiter = this.#waiters.get(message.id)
    this.#waiters.delete(message.id)
    if (error) this.#met.delete(to)
    const facts = error
      ? { to, tag, status: 'refused', error }
      : {
          to,
          tag,
          ...outcome,
          private: Boolean(sealed),
          unreadableOn,
          ...(group && { group }),
          ...(version && { version })
        }
    if (!error) Object.defineProperty(facts, 'takeBack', { value: () => this.#device.client.takeBack(facts) })
    if (error && !waiter && !isQuiet && !events.has('outcome')) events.report(error)
    error ? waiter?.reject(error) : waiter?.resolve(facts)
    if (!isQuiet) events.emit('outcome', facts)
  }
}
