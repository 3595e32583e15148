import { unhex } from './crypto.js'
import { isAbout, readReceipt } from './envelope.js'
import { SignetError } from './errors.js'
import { noteOf } from './message.js'
import { Outbox, hasOldKeys, keysMsMax, mayHaveBeenSent } from './outbox.js'
import { Prover } from './prover.js'
import { isRepeatableNote } from './repeatable-notes.js'
import { mayBeUnawaited } from './values.js'

/**
 * @typedef {import('./connection.js').Connection} Connection
 * @typedef {import('./message.js').Outgoing} Outgoing
 */

const publishHeaderBytes = 32
const erasuresAskedMax = 100
/**
 * A batch is sized to take this long at the previous batch's throughput, so little is wasted if the connection breaks.
 */
const batchMs = 2000
const batchBytesMin = 8192
/** An identity that has just registered at another node, or its key, may not have reached this node yet. */
const recheckMs = 500

/**
 * Sends messages and tracks their outcomes: looks up the recipients' keys, and publishes the batches that the outbox
 * builds.
 */
export class Sender {
  static uses = /** @type {const} */ ([
    'attachment',
    'clock',
    'closed',
    'emit',
    'encryption',
    'layers',
    'options',
    'outcomes',
    'readers',
    'report',
    'resends',
    'restore',
    'self',
    'state',
    'stop',
    'uploads'
  ])

  #parts
  #outbox
  /** @type {any} */
  #sent = null // the batch that waits for its receipt
  /** @type {any} */
  #receipt = null
  #isSending = false
  #needsFlush = false // flush() was called during a flush
  #whenIdle = new Set()
  #isNewConnection = false // until its first flush
  #batchBytes = batchBytesMin
  /** @type {ReturnType<typeof setTimeout> | undefined} */
  #wakeTimer
  #waiters = new Map() // id of a message → {resolve, reject} of its send()
  #syncedLanes = new Set() // lanes that were compared with the node's, on this connection
  #askedAt = -Infinity // when the node was last asked for encryption keys
  prover

  /** @param {import('./parts.js').Parts<typeof Sender.uses>} parts */
  constructor(parts) {
    this.#parts = parts
    const { state, self } = parts
    const { nodeKeys } = parts.options
    this.#outbox = new Outbox(unhex(self.permalink), self.pair, {
      messages: state.under('out/'),
      answered: state.under('answered/'),
      lanes: state.under('lane/'),
      before: state.under('before/')
    })
    this.prover = new Prover(state, this.#outbox, {
      nodeKeys,
      report: (error) => parts.report(error),
      flush: () => this.flush()
    })
  }

  get pending() {
    return this.#outbox.size
  }

  /** Whether a message still waits whose copy names this link. @param {string} link */
  isWaiting(link) {
    return this.#outbox.some((/** @type {Outgoing} */ { copiedAs }) => copiedAs === link)
  }

  /** It must not be sent again under another link. @param {string} link of a message that this identity has erased or unsent */
  noteErased(link) {
    const { state, resends, layers } = this.#parts
    resends.noteUnsent(link)
    layers.tell('erased', link)
    return state.save(this.#outbox.markErased(link))
  }

  /**
   * The message is stored atomically with all other changes before the next `await`. Awaiting the outcome is optional.
   * @param {import('./message.js').Draft} draft @param {boolean} [isOfEarlierRun] @returns {Promise<any>}
   */
  send(draft, isOfEarlierRun) {
    if (this.#parts.closed) throw this.#parts.closed
    this.#outbox.check(draft)
    const { id, changes } = this.#outbox.add(
      { ...draft, privacy: draft.privacy ?? this.#parts.options.privacy, isOpen: true },
      isOfEarlierRun
    )
    const copy = this.#parts.layers.ask('copyOf', draft)
    if (copy) Object.assign(changes, this.#outbox.add({ ...copy, isOpen: true, copyOf: id }, isOfEarlierRun).changes)
    const outcome = new Promise((resolve, reject) => this.#waiters.set(id, { resolve, reject }))
    mayBeUnawaited(outcome)
    // Queued before the store's write, which then includes the decision about the message if that needs no request.
    Promise.resolve().then(() => this.flush())
    this.#parts.state.set(changes)
    return outcome
  }

  /** @param {string} id of a message that has never been sent @param {SignetError} error */
  cancel(id, error) {
    this.#refuse(this.#outbox.find(id), error)
    this.flush()
  }

  /**
   * Sends a control message to the client of `to`. It is always encrypted.
   * @param {string} to @param {object} fields @param {Uint8Array} [bytes] @param {object} [more]
   */
  note(to, fields, bytes, more) {
    return this.send({ ...noteOf(to, fields, bytes), ...more })
  }

  /** For a file, which is encrypted before its message is made. Throws what its message would be refused with. */
  async wouldBePrivate(
    /** @type {import('./connection.js').Connection} */ connection,
    /** @type {import('./message.js').Draft} */ draft
  ) {
    const { readers, options, attachment } = this.#parts
    const { to, tag, group, privacy = options.privacy } = draft
    if (group || privacy === 'off') return Boolean(group)
    const isStranger = readers.of(to).versions === 0
    await readers.refresh(connection, [to])
    const recheck = () => attachment.pause(recheckMs).then(() => readers.refresh(connection, [to]))
    if (isStranger && readers.isUnannounced(to)) await recheck()
    while (this.#waitsForKey({ to, privacy })) await recheck()
    return Boolean(this.#parts.encryption.choose({ to, tag, privacy }).sealed)
  }

  /** Resolves when no message is under way, or after this time. @param {number} ms */
  async whenIdle(ms) {
    if (!this.#isSending) return
    const pause = this.#parts.attachment.pause(ms)
    await new Promise((resolve) => {
      this.#whenIdle.add(resolve)
      pause.then(resolve)
    })
  }

  /** Notes to the person's other devices hold the copies of accepted messages, which nobody else can send. @param {number} ms */
  async whenOwnNotesSent(ms) {
    const { permalink } = this.#parts.self
    if (
      this.#outbox.some((/** @type {Outgoing} */ { to, isQuiet, outcome }) => isQuiet && !outcome && to === permalink)
    )
      await this.whenIdle(ms)
  }

  /** The text of a disappearing message must not outlive it in the store. */
  dropExpired() {
    const changes = this.#outbox.dropExpired(this.#parts.clock.reached)
    if (Object.keys(changes).length > 0) this.#parts.state.shred(changes)
  }

  /** On a new connection. */
  begin() {
    this.#isNewConnection = true
    this.#syncedLanes.clear()
    this.#outbox.doubtKeys()
    this.#outbox.forgetErasures()
    this.#batchBytes = batchBytesMin
    this.flush()
  }

  /** @param {SignetError} error */
  end(error) {
    clearTimeout(this.#wakeTimer)
    this.prover.halt()
    for (const { reject } of this.#waiters.values()) reject(error)
    this.#waiters.clear()
  }

  /** Returns the next batch, after looking up its recipients' keys. @param {Connection} connection */
  async #next(connection) {
    for (;;) {
      const undecided = this.#outbox.undecided(Date.now())
      if (undecided.some((each) => connection.isOver || this.#needsLookup(each)))
        await this.#decide(connection, undecided)
      else for (const message of undecided) this.#chooseKey(message, true)
      while (this.#outbox.uncheckedResends().length > 0) await this.#askForErasures(connection)
      const batch = this.#outbox.next(
        connection.cluster,
        Math.min(this.#batchBytes, connection.packetBytesMax),
        Date.now(),
        connection.packetBytesMax - publishHeaderBytes
      )
      if (batch || !this.#outbox.undecided(Date.now()).some((each) => !undecided.includes(each))) return batch
    }
  }

  /** @param {Connection} connection */
  async #askForErasures(connection) {
    const links = this.#outbox.uncheckedResends().slice(0, erasuresAskedMax)
    const answer = await connection.ask('readers', { erased: links }).catch((cause) => {
      throw connection.drop(cause)
    })
    this.#outbox.noteErasures(links, Array.isArray(answer.erased) ? answer.erased : [])
  }

  /** @param {Connection} connection @param {Outgoing[]} messages */
  async #decide(connection, messages) {
    const { readers, self, layers } = this.#parts
    /** @type {(some: Outgoing[], field: string) => string[]} */
    const unique = (some, field) => [...new Set(some.map((each) => each[field]).filter(Boolean))]
    const outdated = messages.filter((each) => hasOldKeys(each, Date.now()))
    const possiblySent = outdated.filter(({ isOpen }) => !isOpen)
    await layers.ask('refreshGroups', connection, unique(outdated, 'group'))
    if (connection.isOver) throw await connection.ended // The inbox may not have been read to its end.
    const people = unique(
      messages.filter(({ privacy, group }) => privacy !== 'off' && !group),
      'to'
    )
    const unsynced = messages.filter(({ to }) => !this.#syncedLanes.has(to))
    const lanes = unique([...unsynced, ...possiblySent], 'to')
    const strangers = new Set(people.filter((who) => readers.of(who).versions === 0))
    const mustAsk = lanes.length > 0 || people.some((who) => !this.#isKnownBot(who))
    if (mustAsk) this.#askedAt = performance.now()
    const tails = mustAsk ? await readers.refresh(connection, [self.permalink, ...people], lanes) : new Map()
    for (const to of unique(unsynced, 'to')) this.#syncLane(to, tails.get(to))
    for (const to of unique(possiblySent, 'to')) {
      const accepted = this.#outbox.findAccepted(to, tails.get(to), connection.cluster)
      for (const message of possiblySent.filter((each) => each.to === to)) this.#renewKey(message, accepted)
    }
    for (const message of messages.filter(({ to, isOpen }) => isOpen && this.#syncedLanes.has(to))) {
      if (strangers.has(message.to) && readers.isUnannounced(message.to) && !message.isSecondTry)
        Object.assign(message, { isSecondTry: true, notBefore: Date.now() + recheckMs })
      else if (this.#waitsForKey(message)) message.notBefore = Date.now() + recheckMs
      else this.#chooseKey(message, !message.group || outdated.includes(message))
    }
  }

  /** Only a new plaintext message on a synced lane can be decided without the node. @param {Outgoing} message */
  #needsLookup({ to, isOpen, sealed, group, privacy }) {
    if (!isOpen || sealed || group || !this.#syncedLanes.has(to)) return true
    return privacy !== 'off' && !this.#isKnownBot(to)
  }

  /** Whether this message would be refused only because its recipient is in the middle of a key rotation. */
  #waitsForKey(/** @type {{ to: string, privacy?: string, group?: string }} */ { to, privacy, group }) {
    return !group && privacy !== 'off' && this.#parts.readers.expectsKey(to)
  }

  /** A bot has no encryption keys that could change. The claim that it is one is still checked now and then. */
  #isKnownBot(/** @type {string} */ who) {
    const { readers } = this.#parts
    return readers.isBot(who) && readers.isFresh(who) && performance.now() - this.#askedAt < keysMsMax
  }

  /**
   * Chooses the key of a message that has never been sent. A post already has one.
   * @param {Outgoing} message @param {boolean} needsKey
   */
  #chooseKey(message, needsKey) {
    const { encryption, state } = this.#parts
    if (!this.#outbox.find(message.id)) return // It was the copy of a message that has just been refused.
    try {
      const how = needsKey ? encryption.choose(message) : {}
      if (how.sealed) this.#outbox.check({ ...message, ...how }) // Without a new key, the check in `send` holds.
      this.#waitForGroupKey(message, how)
      state.set(this.#outbox.decide(message, how))
      if (message.sealed) message.sealed.at = Date.now()
    } catch (/** @type {any} */ error) {
      this.#refuse(message, error)
    }
  }

  /**
   * Renews the key of a message that may have been sent. `accepted`: the messages of its lane that the cluster has,
   * with their keys.
   * @param {Outgoing} message @param {Map<Outgoing, import('./encryption.js').StoredKey>} accepted
   */
  #renewKey(message, accepted) {
    const { encryption, state } = this.#parts
    const { sealed, earlier = [] } = message
    try {
      const how = accepted.has(message) ? { sealed: accepted.get(message) } : encryption.choose(message)
      if (how.sealed !== sealed) {
        this.#outbox.check({ ...message, ...how })
        this.#waitForGroupKey(message, how)
        state.set(this.#outbox.decide(message, { ...how, earlier: [sealed, ...earlier] }))
      }
      if (message.sealed) message.sealed.at = Date.now()
    } catch (/** @type {any} */ error) {
      this.#refuse(message, error)
    }
  }

  /** The notes with a new group key are behind the post in the outbox, and should arrive before it. */
  #waitForGroupKey(/** @type {Outgoing} */ message, /** @type {import('./encryption.js').Choice} */ { sealed }) {
    if (message.group && sealed && sealed !== message.sealed) message.notBefore = Date.now() + recheckMs
  }

  /**
   * Aligns a lane with the cluster, so that a store restored from a backup resumes at the cluster's position.
   * @param {string} to @param {{ n: number, link: string }} tail
   */
  #syncLane(to, tail) {
    const { state, uploads, layers } = this.#parts
    const floor = state.get(`healed/${to}`)
    const found = this.#outbox.meet(to, tail, floor)
    if (!found) return
    this.#syncedLanes.add(to)
    this.#parts.restore.checkLane(to, tail)
    if (found.from === undefined) return
    state.set({ [`lane/${to}`]: tail, [`healed/${to}`]: floor ?? found.from })
    this.#parts.emit('healed', { to })
    for (const message of found.doubtful ?? []) {
      if (isRepeatableNote(message) || !this.#outbox.find(message.id)) continue
      this.#refuse(message, mayHaveBeenSent(message))
      layers.tell('dropped', message)
    }
    if (tail.n < found.from) return
    // Files and posts wait outside the outbox. They are dropped in the write that moves the lane, or a restart would send them.
    const drafts = [...uploads.dropEarlier(to), ...layers.tell('dropEarlier', to).flat()]
    const finishers = drafts.map((draft) => this.#prepareFinish(draft, mayHaveBeenSent(draft)))
    state.afterWrite(() => finishers.forEach((finish) => finish()))
  }

  /**
   * A lane must not go back past an accepted message without sending it again. Adds what to store to `changes`.
   * @param {any[]} ended @param {Record<string, any>} changes
   */
  #confirmHealed(ended, changes) {
    for (const { message, error } of ended) {
      const key = `healed/${message.to}`
      if (!error && this.#parts.state.get(key) !== undefined) changes[key] = null
    }
  }

  /** @param {Outgoing} message @param {SignetError} error */
  #refuse(message, error) {
    const { state } = this.#parts
    message.isOpen = false
    const finish = this.#prepareFinish(message, error)
    state.set(this.#outbox.drop(message))
    state.afterWrite(finish)
  }

  /** Sends the queued messages, one batch at a time. */
  async flush() {
    const { restore, layers } = this.#parts
    const connection = this.#parts.attachment.connection
    this.#needsFlush = this.#isSending
    if (this.#isSending || !connection) return
    this.#isSending = true
    clearTimeout(this.#wakeTimer)
    const began = Date.now()
    try {
      if (this.#isNewConnection && restore.uncheckedLanes.list().length > 0) await this.#repairLanes(connection)
      for (let batch; (batch = await this.#next(connection));) {
        await this.#parts.state.save(batch.changes) // The state behind the batch must be durable before it is sent.
        const takeReceipt = layers.ask('publishing')
        const receipt = await this.#publish(connection, batch)
        takeReceipt?.(receipt)
        const { changes, ended, untrue, behind, delayed } = this.#outbox.judge(batch, receipt, Date.now())
        if (delayed) this.#parts.report(new SignetError('delayed', `The node is not accepting messages (${delayed})`))
        if (receipt.quota) {
          const { quota, retryAfterMs } = receipt
          this.#parts.report(
            new SignetError('quota', `The quota ${quota} is used up`, {
              quota,
              retryAt: new Date(Date.now() + retryAfterMs)
            })
          )
        }
        if (delayed === 'no_quorum') this.#parts.attachment.leave(connection)
        // Before the outcome is stored: after a crash in between, the message is accepted again as a duplicate.
        for (const { message, error, ...outcome } of ended) {
          if (error) continue
          this.#parts.encryption.accepted(message)
          const copy =
            message.copiedAs &&
            ended.find((each) => each.message.copied === outcome.link && each.index === outcome.index)
          if (layers.all.length > 0)
            await layers.offer('accepted', message, outcome, copy && { link: copy.link, index: copy.index, n: copy.n })
        }
        await restore.noteResent(connection, batch, receipt)
        const finishers = ended.map(({ message, error, ...outcome }) => this.#prepareFinish(message, error, outcome))
        this.#confirmHealed(ended, changes)
        await this.#parts.state.save(changes)
        for (const error of untrue) this.#parts.report(error)
        for (const finish of finishers) finish()
        if (behind.length > 0) await this.#resume(connection, behind)
      }
    } catch (/** @type {any} */ error) {
      // Without an answer the outcome is unknown: the next connection sends the same messages with the same numbers.
      if (error !== this.#parts.closed && !connection.isOver) await this.#parts.stop(error)
    }
    this.#isSending = false
    for (const resolve of this.#whenIdle) resolve()
    this.#whenIdle.clear()
    const wakeAt = this.#outbox.wakeAt(began)
    if (wakeAt && !this.#parts.closed)
      this.#wakeTimer = setTimeout(() => this.flush(), Math.max(0, wakeAt - Date.now()))
    if (this.#needsFlush || connection !== this.#parts.attachment.connection) this.flush()
    this.prover.ask(this.#parts.attachment.connection)
  }

  /**
   * Resumes these lanes from the last message that the node has.
   * @param {Connection} connection @param {string[]} lanes
   */
  async #resume(connection, lanes) {
    const tails = await this.#parts.readers.refresh(connection, [], lanes)
    for (const [to, tail] of tails) await this.#resumeLane(to, tail)
  }

  /** @param {string} to @param {{ n: number, link: string }} tail */
  async #resumeLane(to, tail) {
    const resumed = this.#outbox.resume(to, tail)
    if (!resumed) return
    this.#parts.restore.noteLostNumbers(to, tail.n + 1, this.#parts.state.get(`lane/${to}`).n)
    await this.#parts.state.save(resumed.changes)
    this.#parts.report(resumed.error)
  }

  /**
   * Queues the messages that a restore of the cluster has lost, and reports those that are not here any more. A lane with waiting
   * messages needs nothing, because the receipt for them shows what it lacks.
   * @param {Connection} connection
   */
  async #repairLanes(connection) {
    const { restore, state } = this.#parts
    this.#isNewConnection = false
    const tails = await restore.uncheckedLanes.findEnds(connection, restore.uncheckedLanes.list())
    for (const [to, tail] of tails) {
      if (this.#outbox.some((/** @type {Outgoing} */ each) => each.to === to)) continue
      this.#syncLane(to, tail)
      const changes = tail.n < state.get(`lane/${to}`)?.n ? this.#outbox.resendAfter(to, tail) : {}
      if (changes) state.set(changes)
      else await this.#resumeLane(to, tail)
    }
    restore.uncheckedLanes.remove(tails)
  }

  /**
   * Publishes a batch. Resolves with its receipt, or with a synthetic one if the node sends none.
   * @param {Connection} connection @param {any} batch
   */
  async #publish(connection, batch) {
    const emptyReceipt = (/** @type {string} */ problem) => ({ problem, outcomes: [], retryAfterMs: 0, quota: '' })
    if (batch.bytes.length + publishHeaderBytes > connection.packetBytesMax) return emptyReceipt('too_large')
    this.#sent = batch
    this.#receipt = null
    const began = performance.now()
    const { reason } = await connection.publish('outbox', batch.bytes)
    this.#batchBytes = Math.max(batchBytesMin, batch.bytes.length * Math.min(batchMs / (performance.now() - began), 16))
    return this.#receipt ?? emptyReceipt(reason.startsWith('quota ') ? 'rate_limited' : reason || 'unknown_outcome')
  }

  /** @param {Uint8Array} payload */
  takeReceipt(payload) {
    const receipt = readReceipt(payload)
    if (!this.#sent || !isAbout(receipt, this.#sent))
      throw new SignetError('untrue', 'The node sends a receipt for another batch')
    this.#receipt = receipt
  }

  /**
   * Call it right before the write that ends the message, and call the returned function once that write is durable.
   * @param {import('./message.js').Draft & Record<string, any>} message @param {SignetError} [error] @param {object} [outcome]
   */
  #prepareFinish(message, error, outcome) {
    const { id, to, tag, group, sealed, unreadableOn = [], isQuiet, version } = message
    if (error) this.#parts.layers.tell('refused', message, error)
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
    const report = isQuiet
      ? undefined
      : this.#parts.outcomes.keep(facts, this.#waiters.has(id) || error?.code === 'aborted', message.queueId)
    return () => {
      const waiter = this.#waiters.get(id)
      this.#waiters.delete(id)
      // A key lookup that is under way skips an unsynced lane, so the lane needs another flush.
      if (error && this.#syncedLanes.delete(to)) this.flush()
      error ? waiter?.reject(error) : waiter?.resolve(facts)
      report?.()
    }
  }
}
