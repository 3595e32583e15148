import { Account } from './account/account.js'
import { ObjectKeys } from './account/object-keys.js'
import { Attachment } from './attachment.js'
import { Clock } from './clock.js'
import { unhex } from './crypto.js'
import { Directory } from './directory.js'
import { Encryption } from './encryption.js'
import { SignetError } from './errors.js'
import { Uploads } from './files/uploads.js'
import { HeldFiles } from './held-files.js'
import { Inbox } from './inbox.js'
import { KeyRequests } from './key-requests.js'
import { Messenger } from './messenger/messenger.js'
import { Missing } from './missing.js'
import { temporary } from './outbox.js'
import { Outcomes } from './outcomes.js'
import { Readers } from './readers.js'
import { ReadingKeys } from './reading-keys.js'
import { Receiver } from './receiver.js'
import { RecoveryReader } from './recovery-reader.js'
import { Removals } from './removals.js'
import { Resends } from './resends.js'
import { ReusedNumbers } from './reused-numbers.js'
import { Self } from './self.js'
import { Sender } from './sender.js'
import { Signals } from './signals.js'
import { State } from './state.js'
import { Unsends } from './unsends.js'

/** @typedef {import('./connection.js').Connection} Connection */

const closingMsMax = 5000
const confirmMsMax = 20000
const tendingMs = 3600000
/** The first and the longest wait when the cluster has not accepted a key announcement or a change of the identity. */
const [retryMsMin, retryMsMax] = [500, 30000]

/** One opening of a store: its parts, which find each other here, and their beginning and end. */
export class Device {
  isClosing = false
  /** Why it has ended. @type {SignetError | null} */
  closed = null
  #stopped = null
  #onEnd
  #timer
  /** Where the inbox ended at what time: when it is read so far, keys that were old then can go. */
  #goal = null
  #readsOn = null

  /**
   * @param {import('./client.js').Signet} client @param {import('./events.js').Events} events @param {import('signet-client').Store} store
   * @param {any} options @param {(error: SignetError, isHeard: boolean) => void} onEnd
   */
  constructor(client, events, store, options, onEnd) {
    this.client = client
    this.events = events
    this.store = store
    this.options = options
    this.#onEnd = onEnd
    this.clock = new Clock()
    this.self = new Self(this)
    this.account = new Account(this)
    this.objectKeys = new ObjectKeys(this)
    this.encryption = new Encryption(this)
    this.keyRequests = new KeyRequests(this)
    this.removals = new Removals(this)
    this.resends = new Resends(this)
    this.reusedNumbers = new ReusedNumbers(this)
    this.unsends = new Unsends(this)
    this.missing = new Missing(this)
    this.attachment = new Attachment(this)
    this.readers = new Readers(this)
    this.receiver = new Receiver(this)
    this.recoveryReader = new RecoveryReader(this)
    this.signals = new Signals(this)
    this.uploads = new Uploads(this)
  }

  async load() {
    this.state = await State.open(this.store)
    this.state.failed.then((error) => this.stop(error))
    await this.self.load()
    this.directory = new Directory(this.state, (news) => this.emit('device', news))
    this.keys = new ReadingKeys(this)
    this.heldFiles = new HeldFiles(this)
    this.outcomes = new Outcomes(this)
    this.uploads.load()
    this.sender = new Sender(this)
    this.messenger = this.options.messenger ? new Messenger(this) : undefined
    this.inbox = new Inbox(this.state, unhex(this.self.permalink), this.directory, {
      handle: (entry) => this.receiver.take(entry).then(() => this.#forget()),
      tellGone: (gone) => {
        this.emit('gone', gone)
        this.messenger?.noteGone()
        this.#forget()
      },
      tellReadAgain: (hasChanged) => {
        this.readers.distrustIndex()
        this.messenger?.groups.keys.retire()
        if (!hasChanged) return
        this.messenger?.posts.beginRecheck()
        this.messenger?.history.restores.noteChangedInbox()
      },
      tellKnown: (entry) => {
        this.receiver.noteKnown(entry)
        this.#forget()
      },
      acknowledgeMax: () => this.heldFiles.acknowledgeMax,
      report: (error) => this.report(error),
      isFirstDevice: this.self.isFirstDevice,
      hasOwnCursor: this.self.isFirstDevice || Boolean(this.self.stored.joined)
    })
    await this.messenger?.history.load()
  }

  /** Who takes what comes on each topic. */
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

  /** @param {import('./message.js').Draft} draft @param {boolean} [isOfEarlierRun] */
  send(draft, isOfEarlierRun) {
    this.receiver.noteCall()
    return draft.group ? this.messenger.groups.post(draft, isOfEarlierRun) : this.sender.send(draft, isOfEarlierRun)
  }

  /** For work that the next connection does again. @param {Connection} connection @param {Promise<unknown>} work */
  onTheSide(connection, work) {
    return work.catch((error) => {
      if (!connection.isOver && !this.closed) this.report(error)
    })
  }

  /**
   * Before a connection counts, and every hour: who hears of us next finds a key. A device without one misses private messages, so a
   * temporary failure is retried soon.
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
    await this.onTheSide(connection, this.recoveryReader.publishIfLost(connection).catch(noteFailure))
    await this.onTheSide(connection, this.self.settle(connection).catch(noteFailure))
    // Before the inbox is read, because posts need their rosters.
    if (this.account.isUsed) await this.onTheSide(connection, this.account.load(connection))
    if (this.messenger) await this.onTheSide(connection, this.messenger.checkLastSent(connection))
    if (connection.isOver) return
    if (this.account.isUsed) this.account.changed()
    this.#timer = mustRetry
      ? setTimeout(() => this.prepare(connection, Math.min(2 * retryMs, retryMsMax)), retryMs)
      : setTimeout(() => this.prepare(connection), tendingMs)
    this.#goal = this.readers.isOffered ? { position: this.readers.inboxEnd, time: this.clock.times } : null
    this.#forget()
    this.uploads.forgetKeys()
    this.sender.dropExpired()
    this.receiver.dropExpired()
    this.resends.dropExpired()
    this.keyRequests.dropExpired()
  }

  /** Does what has to wait until the inbox is read to where it ended at the last `prepare`. */
  #forget() {
    const goal = this.#goal
    if (!goal || this.inbox.begun < goal.position) return
    // Not before the position is stored, or a crash would bring back a message without its key.
    setTimeout(() => {
      if (this.closed || this.#goal !== goal || this.inbox.handled < goal.position) return
      this.#goal = null
      this.keys.forget(goal.time)
      this.keyRequests.dropOld()
      this.messenger?.caughtUp(goal.time)
      if (goal.time) this.heldFiles.expire(goal.time)
    })
  }

  /** @param {Connection} connection */
  begin(connection) {
    this.read()
    this.outcomes.resume()
    this.sender.begin()
    this.uploads.resume()
    this.messenger?.begin(connection)
  }

  read() {
    const { connection } = this.attachment
    this.receiver.wake()
    this.messenger?.backlog.resume()
    if (connection && (this.messenger || this.events.has('message'))) this.#readOn(connection)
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
    const error = new SignetError('closed', 'The client was closed')
    if (!this.closed) {
      this.#interrupt()
      await Promise.all([this.inbox.stop(closingMsMax), this.messenger?.contacts.sayGoodbye()])
      const late = this.attachment.pause(closingMsMax)
      const unfinished = [
        this.account.flush(),
        this.sender?.whenOwnNotesSent(closingMsMax),
        this.outcomes.whenReported()
      ]
      await Promise.race([Promise.all(unfinished), late])
      await this.uploads.whenStored()
      await this.attachment.connection?.close(error)
    }
    await this.stop(error)
  }

  /** Whoever waits looks again. */
  #interrupt() {
    this.isClosing = true
    this.attachment.endPauses()
    this.receiver.wake()
  }

  /** Ends everything, once; the first reason counts. @param {SignetError} error */
  stop(error, isHeard = error.code === 'closed' || this.attachment.isAwaited) {
    this.#stopped ??= this.#end(error, isHeard)
    return this.#stopped
  }

  async #end(error, isHeard) {
    this.closed = error
    this.#interrupt()
    clearTimeout(this.#timer)
    for (const part of [this.attachment, this.sender, this.messenger, this.account]) part?.end(error)
    this.inbox?.halt()
    await this.messenger?.history.close()
    await this.state?.close()
    this.#onEnd(error, isHeard)
  }
}
