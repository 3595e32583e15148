import { Account } from './account/account.js'
import { ObjectKeys } from './account/object-keys.js'
import { Attachment } from './attachment.js'
import { Clock } from './clock.js'
import { unhex } from './crypto.js'
import { Invitations } from './devices/invitations.js'
import { OwnDevices } from './devices/own-devices.js'
import { RecoveryKeys } from './devices/recovery-keys.js'
import { Directory } from './directory.js'
import { Encryption } from './encryption.js'
import { SignetError } from './errors.js'
import { Uploads } from './files/uploads.js'
import { HeldFiles } from './held-files.js'
import { Layers } from './hooks.js'
import { Inbox } from './inbox.js'
import { KeyRequests } from './key-requests.js'
import { Missing } from './missing.js'
import { temporary } from './outbox.js'
import { Outcomes } from './outcomes.js'
import { notLoaded, partsOf } from './parts.js'
import { Push } from './push.js'
import { Queue } from './queue.js'
import { Readers } from './readers.js'
import { ReadingKeys } from './reading-keys.js'
import { Receiver } from './receiver.js'
import { Removals } from './removals.js'
import { Resends } from './restore/resends.js'
import { Restore } from './restore/restore.js'
import { Self } from './self.js'
import { Sender } from './sender.js'
import { Signals } from './signals.js'
import { State } from './state.js'
import { Unsends } from './unsends.js'
import { closedError } from './values.js'

/** @typedef {import('./message.js').InboxEntry} InboxEntry */

/**
 * @typedef {import('./connection.js').Connection} Connection
 * @typedef {import('signet-client').Store & { allowCreation?: (isAllowed: boolean) => void, wasLost?: () => boolean,
 *   onLost?: (listener: (error: SignetError) => void) => void }} OwnStore
 */

const closingMsMax = 5000
const confirmMsMax = 20000
const maintenanceMs = 3600000
/** The rows of what an application displays. */
const shownRows = /^(out|wish|upload|history|contact|group|charter|record|change|missing|aside)\/|^profile\/wished/
/** Stored data: a store of 0.4.0 or earlier lacks `isMessenger`. */
const rowsOfMessenger = /^(isMessenger|isIntroduced|historyIndex)$|^(history|group)\//
/** The first and the longest wait when the cluster has not accepted a key announcement or a change of the identity. */
const [retryMsMin, retryMsMax] = [500, 30000]

/** One opening of a store: it creates the parts of the client, and starts and stops them. */
export class Device {
  isClosing = false
  /** Why the device has stopped. @type {SignetError | null} */
  closed = null
  /** @type {Promise<void> | null} */
  #stopped = null
  #onEnd
  /** @type {ReturnType<typeof setTimeout> | undefined} */
  #timer
  /**
   * The end of the inbox at a given time. Once it is read that far, keys that had expired by then can be deleted.
   * @type {{ position: number, time?: import('./clock.js').Times } | null}
   */
  #catchUpTarget = null
  /** @type {Connection | null} */
  #readsOn = null

  // These parts need the contents of the store, so `load` creates them.
  /** @type {State} */
  state = notLoaded
  /** @type {Directory} */
  directory = notLoaded
  /** @type {ReadingKeys} */
  keys = notLoaded
  /** @type {HeldFiles} */
  heldFiles = notLoaded
  /** @type {Outcomes} */
  outcomes = notLoaded
  /** @type {Sender} */
  sender = notLoaded
  /** @type {Inbox} */
  inbox = notLoaded
  layers = new Layers()

  /**
   * @param {import('./client.js').Signet} client @param {import('./events.js').Events} events @param {OwnStore} store
   * @param {any} options @param {(error: SignetError, isHeard: boolean) => void} onEnd
   */
  constructor(client, events, store, options, onEnd) {
    this.client = client
    this.events = events
    this.store = store
    this.options = options
    this.#onEnd = onEnd
    const create = partsOf(this)
    this.create = create
    this.clock = new Clock()
    this.self = create(Self)
    this.account = create(Account)
    this.objectKeys = create(ObjectKeys)
    this.encryption = create(Encryption)
    this.keyRequests = create(KeyRequests)
    this.removals = create(Removals)
    this.resends = create(Resends)
    this.restore = create(Restore)
    this.unsends = create(Unsends)
    this.missing = create(Missing)
    this.attachment = create(Attachment)
    this.readers = create(Readers)
    this.receiver = create(Receiver)
    this.signals = create(Signals)
    this.invitations = create(Invitations)
    this.ownDevices = create(OwnDevices)
    this.recoveryKeys = create(RecoveryKeys)
    this.push = create(Push)
    this.queue = create(Queue)
    this.uploads = create(Uploads)
  }

  /** @param {() => Promise<Record<string, Parameters<import('./parts.js').Create>[0]>>} loadLayers those above the core, by name, the lowest first */
  async load(loadLayers) {
    const { create, options } = this
    this.store.allowCreation?.(Boolean(options.create !== false || options.identity || options.recoveryKey))
    this.state = await State.open(this.store)
    this.state.failed.then((error) => this.stop(error))
    this.store.onLost?.((error) => this.stop(error))
    this.state.onWritten = (changes) => {
      if (this.events.has('change') && Object.keys(changes).some((key) => shownRows.test(key))) this.emit('change')
    }
    // Without its layers, a messenger's store would acknowledge posts and unsends that nothing handles.
    if (options.messenger === undefined && this.state.keysUnder('').some((key) => rowsOfMessenger.test(key))) {
      options.messenger = true
      options.pagedHistory ??= this.state.get('historyIndex') !== undefined
    }
    options.privacy ??= options.messenger ? 'required' : 'preferred'
    options.attempts ??= options.messenger ? 3 : Infinity
    const layers = options.messenger ? await loadLayers() : {}
    await this.self.load()
    if (options.messenger && !this.state.get('isMessenger')) this.state.set({ isMessenger: true })
    this.directory = new Directory(
      this.state,
      (news) => news.who === this.self.permalink || this.emit('device', news),
      (who) => who === this.self.permalink && this.ownDevices.reportChanges()
    )
    this.ownDevices.reportChanges()
    this.keys = create(ReadingKeys)
    this.heldFiles = create(HeldFiles)
    this.outcomes = create(Outcomes)
    this.uploads.load()
    this.sender = create(Sender)
    for (const [name, Layer] of Object.entries(layers)) {
      const layer = /** @type {{ hooks: object }} */ (create(Layer))
      this.layers.all.unshift(Object.assign(layer, { [name]: layer }))
    }
    this.inbox = new Inbox(this.state, unhex(this.self.permalink), this.directory, {
      handle: (/** @type {InboxEntry} */ entry) => this.receiver.take(entry).then(() => this.#finishCatchUp()),
      tellGone: (/** @type {any} */ gone) => {
        if (!this.layers.ask('expectsGone', gone.link)) {
          this.emit('gone', gone)
          this.layers.tell('gone')
        }
        this.#finishCatchUp()
      },
      tellReadAgain: (hasChanged) => this.restore.inboxIsReadAgain(hasChanged),
      tellKnown: (entry) => {
        this.restore.noteKnown(entry)
        this.#finishCatchUp()
      },
      acknowledgeMax: () => Math.min(this.heldFiles.acknowledgeMax, this.layers.ask('handledMax') ?? Infinity),
      report: (/** @type {SignetError} */ error) => this.report(error),
      isFirstDevice: this.self.isFirstDevice,
      hasOwnCursor: this.self.isFirstDevice || Boolean(this.self.stored.joined)
    })
    await this.layers.offer('load')
  }

  /** The handler for each topic. @type {Record<string, (payload: any) => void>} */
  takers = {
    receipts: (payload) => this.sender.takeReceipt(payload),
    seal: (payload) => this.sender.prover.take(payload),
    identity: (payload) => this.directory.take(payload),
    inbox: (payload) => this.inbox.take(payload),
    signal: (signal) => this.signals.take(signal),
    progress: ({ bot, reply_to: replyTo, text }) => this.emit('progress', { bot, replyTo, text })
  }

  /** @param {string} event @param {unknown[]} values */
  emit(event, ...values) {
    this.events.emit(event, ...values)
  }

  /** @param {Error} error */
  report(error) {
    this.events.report(error)
  }

  /** The position of the inbox up to which the application has handled every message. */
  get handled() {
    return Math.min(this.inbox.handled, this.layers.ask('handledMax') ?? Infinity)
  }

  /** Call it when `open` is about to resolve, after which the application adds its listeners. */
  reportLostStore() {
    if (!this.store.wasLost?.() || !this.self.isFirstDevice) return
    const what = 'The browser has deleted the store, so a new identity was created'
    const advice = 'To recover the earlier identity instead, open the store with create: false.'
    setTimeout(() => this.report(new SignetError('store_damaged', what, { reason: 'missing', advice })))
  }

  /**
   * Reports a failure instead of rejecting. For work that the next connection repeats.
   * @param {Connection} connection @param {Promise<unknown>} work
   */
  onTheSide(connection, work) {
    return work.catch((error) => {
      if (!connection.isOver && !this.closed) this.report(error)
    })
  }

  /**
   * Runs before a connection is used, and then hourly, so that senders always find an encryption key. A device without
   * one misses private messages, so a temporary failure is retried soon.
   * @param {Connection} connection
   */
  async prepare(connection, retryMs = retryMsMin) {
    clearTimeout(this.#timer)
    let mustRetry = false
    const noteFailure = (/** @type {SignetError} */ error) => {
      mustRetry ||= temporary.includes(error.code)
      throw error
    }
    await this.onTheSide(connection, this.keys.announce(connection).catch(noteFailure))
    await this.onTheSide(connection, this.restore.publishLostKeys(connection).catch(noteFailure))
    await this.onTheSide(connection, this.self.settle(connection).catch(noteFailure))
    // Before the inbox is read, because posts need their records.
    if (this.account.isUsed) await this.onTheSide(connection, this.account.load(connection))
    await this.onTheSide(connection, this.layers.offer('prepare', connection))
    await this.onTheSide(connection, this.invitations.removeExpired(connection).catch(noteFailure))
    await this.onTheSide(connection, this.push.renew(connection).catch(noteFailure))
    if (connection.isOver) return
    if (this.account.isUsed) this.account.changed()
    this.#timer = mustRetry
      ? setTimeout(() => this.prepare(connection, Math.min(2 * retryMs, retryMsMax)), retryMs)
      : setTimeout(() => this.prepare(connection), maintenanceMs)
    this.inbox.noteEnd(this.readers.inboxEnd)
    this.#catchUpTarget = { position: this.readers.inboxEnd, time: this.clock.times }
    this.#finishCatchUp()
    this.uploads.forgetKeys()
    this.sender.dropExpired()
    this.receiver.dropExpired()
    this.resends.dropExpired()
    this.keyRequests.dropExpired()
  }

  /** Does what has to wait until the inbox is read to where it ended at the last `prepare`. */
  #finishCatchUp() {
    const target = this.#catchUpTarget
    if (!target || this.inbox.begun < target.position) return
    // Not before the position is stored, or a crash would bring back a message without its key.
    setTimeout(() => {
      if (this.closed || this.#catchUpTarget !== target || this.inbox.handled < target.position) return
      this.#catchUpTarget = null
      this.keys.forget(target.time)
      this.keyRequests.dropOld()
      this.layers.tell('caughtUp', target.time)
      if (target.time) this.heldFiles.expire(target.time)
    })
  }

  /** @param {Connection} connection */
  begin(connection) {
    this.read()
    this.outcomes.resume()
    this.sender.begin()
    this.uploads.resume()
    this.ownDevices.begin()
    this.layers.tell('begin', connection)
  }

  read() {
    const { connection } = this.attachment
    this.receiver.wake()
    this.layers.tell('mayDeliver')
    if (connection && (this.options.messenger || this.events.has('message'))) this.#readOn(connection)
  }

  /** @param {Connection} connection */
  #readOn(connection) {
    if (connection === this.#readsOn) return
    this.#readsOn = connection
    this.inbox.attach(connection).catch((error) => connection.drop(error))
  }

  /**
   * A connection on which `inbox.handled` is valid. A restored cluster gives the positions to other messages, so a call that passes the
   * position on has to wait until the inbox has been compared and, if it has changed, read again.
   * @returns {Promise<Connection>}
   */
  async confirmed() {
    const { attachment, inbox, readers, receiver } = this
    const { handled } = inbox
    let connection = await attachment.attached()
    if (handled === 0) return connection
    const deadline = performance.now() + confirmMsMax
    while (performance.now() < deadline) {
      this.#readOn(connection)
      const isBack = inbox.handled >= Math.min(handled, readers.inboxEnd) || receiver.isHolding
      if (!connection.isOver && inbox.isLastInPlace && isBack) return connection
      await attachment.pause(10)
      connection = await attachment.attached()
    }
    throw new SignetError('withheld', 'The node has not shown the messages that were handled, so nothing was changed')
  }

  async close() {
    const error = closedError()
    if (!this.closed) {
      this.#interrupt()
      await Promise.all([this.inbox.stop(closingMsMax), ...this.layers.tell('finishWork', closingMsMax)])
      const timeout = this.attachment.pause(closingMsMax)
      const unfinished = [
        this.account.flush(),
        this.sender?.whenOwnNotesSent(closingMsMax),
        this.outcomes.whenReported()
      ]
      await Promise.race([Promise.all(unfinished), timeout])
      await this.uploads.whenStored()
      await this.attachment.connection?.close(error)
    }
    await this.stop(error)
  }

  /** Wakes all waiting tasks, so that they see `isClosing`. */
  #interrupt() {
    this.isClosing = true
    this.attachment.endPauses()
    this.receiver.wake()
  }

  /** Stops all parts. Only the first call has an effect. @param {SignetError} error */
  stop(error, isReported = error.code === 'closed' || this.attachment.isAwaited) {
    this.#stopped ??= this.#end(error, isReported)
    return this.#stopped
  }

  /** @param {SignetError} error @param {boolean} isReported */
  async #end(error, isReported) {
    this.closed = error
    this.#interrupt()
    clearTimeout(this.#timer)
    for (const part of [this.attachment, this.sender, this.account]) part?.end(error)
    this.layers.tell('end', error)
    this.inbox?.halt()
    await this.layers.offer('close')
    await this.state?.close()
    this.#onEnd(error, isReported)
  }
}
