// docs/protocol.md, section 20: account data that must survive the loss of every device.
import { hash, hex, unhex } from '../crypto.js'
import { cutoffOf, readCutoff } from '../cutoff.js'
import { SignetError } from '../errors.js'
import { download, probe } from '../files/received.js'
import { fingerprintOf, inTurn, isHexId, isSameJson } from '../values.js'
import { makeSnapshot, readSnapshot } from './snapshot.js'

/**
 * @typedef {import('../connection.js').Connection} Connection
 * @typedef {import('../self.js').Pair} Pair
 * @typedef {{ revision: number, root?: string, size?: number }} Head
 */

/** Another device has written at the same time, or this node is behind. */
const conflicts = [
  'version_conflict',
  'not_found',
  'not_leader',
  'unknown_outcome',
  'no_quorum',
  'behind',
  'unavailable',
  'wrong_hash'
]
const triesMax = 8
/** After so many tries, an outdated or unavailable snapshot is reported. */
const readsMax = 4
/** A node accepts no larger step, so that a stolen device cannot use up the revisions. */
const revisionStepMax = 2 ** 20
const revisionMax = 2 ** 32
const retryMs = 250
/** The retry delay after a persistent failure, such as an exhausted quota. */
const failureRetryMs = 30000
/** Changes are collected for this long, and for longer if the snapshot is large and saves are throttled. */
const debounceMs = 200
const savedBytesPerMs = 20
const smallBytes = 32768
/** Saves are throttled only after so many bytes, so that an occasional change of a large snapshot is saved at once too. */
const burstBytes = 2e6
/** A snapshot of about a million contacts. */
const snapshotBytesMax = 128 * 1024 * 1024

const digestOf = (/** @type {object} */ contents) => hex(hash('account', JSON.stringify(contents)))

/**
 * Keeps this store and the snapshot on the nodes in sync. Both only grow by merging, so an older snapshot undoes nothing.
 *
 * Durable: `account`, the snapshot that was last read or written: {revision, root, digest, highest, isOutdated}; and `account/others`, its
 * sections that this client does not use itself and passes on.
 */
export class Account {
  static uses = /** @type {const} */ ([
    'attachment',
    'closed',
    'directory',
    'layers',
    'objectKeys',
    'onTheSide',
    'options',
    'readers',
    'report',
    'self',
    'state',
    'uploads'
  ])

  #parts
  #inTurn = inTurn()
  /** @type {ReturnType<typeof setTimeout> | undefined} */
  #timer
  /** Since the last `load`, which happens at least hourly. */
  #uploadedBytes = 0
  /** The size of the snapshot while saves are throttled, and otherwise 0. */
  #size = 0
  #reported = ''
  /** The head that the node described last. @type {Head} */
  #head = { revision: 0 }
  /** The last connection on which the file of the snapshot was available. @type {Connection | undefined} */
  #availableOn

  /** @param {import('../parts.js').Parts<typeof Account.uses>} parts */
  constructor(parts) {
    this.#parts = parts
  }

  /** @returns {{ revision: number, root: string, digest?: string, highest: number, isOutdated?: boolean }} */
  get known() {
    return this.#parts.state.get('account') ?? { revision: 0, root: '', highest: 0 }
  }

  /** Other clients ask the node only when they need to. */
  get isUsed() {
    const { options, objectKeys } = this.#parts
    return Boolean(options.messenger) || this.known.revision > 0 || !objectKeys.isEmpty
  }

  /** Schedules a save. While offline, the save happens on the next connection. */
  changed() {
    if (!this.#parts.closed) this.#timer ??= setTimeout(() => this.save(), debounceMs + this.#size / savedBytesPerMs)
  }

  /** Runs the save that `changed` has scheduled. */
  async flush() {
    await (this.#timer ? this.save() : this.#inTurn(async () => {}))
  }

  /** The same, unless saving after every change would upload too much. */
  flushIfSmall() {
    return this.#size < smallBytes && this.flush()
  }

  end() {
    clearTimeout(this.#timer)
    this.#timer = undefined
  }

  /** Merges the snapshot into this store. @param {Connection} connection @param {Pair} [pair] that opens it */
  load(connection, pair) {
    this.#uploadedBytes = 0
    this.#size = 0
    return this.#withRetries(connection, (mayRetry) => this.#read(connection, mayRetry, pair))
  }

  /**
   * Never rejects: a failure is reported, and tried again later.
   * @param {Connection | null} [connection] @param {string} [without] a device that is about to be removed
   */
  async save(connection = this.#parts.attachment.connection, without) {
    this.end()
    if (!connection) return
    const saving = this.#withRetries(connection, (mayRetry) => this.#write(connection, mayRetry, without)).catch(
      (cause) => {
        if (!connection.isOver && !this.#parts.closed) this.#timer ??= setTimeout(() => this.save(), failureRetryMs)
        const what = `The account snapshot was not saved, so a recovery would miss recent changes (${cause.code})`
        throw new SignetError(cause.code, what, { cause })
      }
    )
    await this.#parts.onTheSide(connection, saving)
  }

  /** @param {Connection} connection @param {(mayRetry: boolean) => Promise<unknown>} work */
  #withRetries(connection, work) {
    return this.#inTurn(async () => {
      for (let tries = 1; ; ++tries) {
        try {
          return await work(tries < readsMax)
        } catch (/** @type {any} */ error) {
          if (!conflicts.includes(error.code) || tries === triesMax || connection.isOver) throw error
          await this.#parts.attachment.pause(Math.random() * retryMs * tries)
        }
      }
    })
  }

  /**
   * Returns the revision that this device may replace; undefined if that could destroy what only a recovery can read.
   * @param {Connection} connection @param {boolean} mayRetry whether a lagging node or a missing copy is worth another try
   * @param {Pair} [pair]
   */
  async #read(connection, mayRetry, pair = this.#parts.self.pair) {
    const { directory, self, state, layers, objectKeys } = this.#parts
    const { messenger } = this.#parts.options
    /** @type {Head} */
    const head = await connection.ask('account', {})
    const { revision, root = '', size = -1 } = head
    if (!Number.isSafeInteger(revision) || (root && !(isHexId(root) && size >= 0 && size <= snapshotBytesMax)))
      throw new SignetError('untrue', 'The node describes the account snapshot incorrectly')
    this.#head = head
    // An outdated snapshot that has been dealt with counts too, so the other devices are told only once.
    if (
      revision === this.known.revision &&
      root === this.known.root &&
      (revision >= this.#revisionFloor() || this.known.isOutdated)
    ) {
      this.#merge(state.get('account/others') ?? {})
      return revision
    }
    if (revision < this.#revisionFloor() && mayRetry)
      throw new SignetError('behind', 'The account snapshot is outdated')
    const isNewDevice = this.known.highest === 0 && !state.get('isHandedOver')
    const bytes = root && (await this.#fetch(download, connection, mayRetry))
    if (root && !bytes) this.#report('cannot be downloaded; if this is a recovery, repeat it later with a new store')
    if (root && !bytes && isNewDevice) return undefined
    const versions = await directory.fetch(connection, unhex(self.permalink))
    const snapshot = bytes && readSnapshot({ cluster: connection.cluster, who: self.permalink, revision }, bytes, pair)
    const isAuthentic = snapshot && this.#isAuthentic(snapshot.signer, head, versions)
    if (isAuthentic && !snapshot.contents && isNewDevice) {
      // The inviting device has not encrypted the snapshot to this one. A device that can open it encrypts it again.
      const { paper } = versions.at(-1)
      if (messenger && !self.stored.joined?.expectsHistory) this.#report('is not encrypted to this device')
      const mustKeep = paper && snapshot.isFor(paper)
      if (mustKeep && !messenger && !objectKeys.isEmpty)
        this.#report('is not encrypted to this device, so its object keys are not saved until another device connects')
      if (mustKeep) return undefined
    }
    if (revision < this.#revisionFloor() || (revision > 0 && !bytes)) layers.tell('snapshotIsOutdated')
    if (revision < this.#revisionFloor())
      this.#report(`is at revision ${revision}, but revision ${this.#revisionFloor()} was saved`)
    else if (revision > 0 && !root) this.#report('is lost')
    // A device may save once more while it is being removed. That matters only to a recovery, which has nothing else.
    else if (bytes && !isAuthentic && self.stored.lockKey) this.#report('is not signed by a device of this identity')
    const isMerged = isAuthentic && snapshot.contents && this.#merge(snapshot.contents)
    // An outdated snapshot is replaced even if this store adds nothing to it.
    const digest = isMerged && revision >= this.#revisionFloor() ? digestOf(snapshot.contents) : undefined
    await this.#remember(revision, root, digest, isMerged ? revision : 0)
    return revision
  }

  /**
   * Resolves with undefined if the cluster has no valid copy of the file.
   * @template T @param {(connection: Connection, card: import('../files/tree.js').Card) => Promise<T>} get
   * @param {Connection} connection @param {boolean} mayRetry
   */
  async #fetch(get, connection, mayRetry) {
    const { root, size = 0 } = this.#head
    try {
      const result = await get(connection, { name: '', owner: this.#parts.self.permalink, root, size })
      this.#availableOn = connection
      return result
    } catch (/** @type {any} */ error) {
      if (mayRetry || !['unavailable', 'wrong_hash'].includes(error.code)) throw error
    }
  }

  /** A backup without files restores the head but not its file. @param {Connection} connection @param {boolean} mayRetry */
  async #isAvailable(connection, mayRetry) {
    return this.#availableOn === connection || Boolean(await this.#fetch(probe, connection, mayRetry))
  }

  /** The highest revision that this device has seen, or that a removal names. */
  #revisionFloor() {
    const { directory, self } = this.#parts
    const named = directory.versions(self.permalink).map(({ cutoff }) => readCutoff(cutoff)?.snapshot.revision ?? 0)
    return Math.max(this.known.highest, ...named.filter((revision) => revision < revisionMax))
  }

  /** @param {string} signer @param {Head} head @param {{ devices: string[], cutoff?: Uint8Array }[]} versions */
  #isAuthentic(signer, { root = '' }, versions) {
    if (versions.at(-1)?.devices.includes(signer)) return true
    if (!versions.some(({ devices }) => devices.includes(signer))) return false
    const cutoff = cutoffOf(versions, signer)
    if (cutoff) return cutoff.snapshot.root === fingerprintOf(root)
    // The `signet` command writes no cutoff. A device that has nothing else would lose its groups by refusing.
    // Stored data: removals by a client of 0.2.0, or below feature level 3, have none either.
    if (this.known.highest > 0) return false
    this.#report('was written by a device that has been removed; review your contacts and groups')
    return true
  }

  /** Once, and not before `open` has resolved and the app has added its listeners. @param {string} problem */
  #report(problem) {
    if (problem === this.#reported) return
    this.#reported = problem
    const error = new SignetError('withheld', `The account snapshot ${problem}`, { reason: 'account' })
    const report = () => void setTimeout(() => this.#parts.report(error))
    this.#parts.attachment.attached().then(report, report)
  }

  /** @param {number} revision @param {string} root @param {string | undefined} digest @param {number} proven */
  #remember(revision, root, digest, proven) {
    const highest = Math.max(this.known.highest, proven)
    return this.#parts.state.save({
      account: { revision, root, digest, highest, isOutdated: revision < this.#revisionFloor() }
    })
  }

  /** Returns whether it was valid. A stolen device must not prevent a recovery by saving one that is not. @param {Record<string, any>} contents */
  #merge({ objects = [], ...sections }) {
    const { state, objectKeys, layers } = this.#parts
    delete sections.devices
    try {
      objectKeys.merge(objects)
      const used = layers.tell('mergeSnapshot', sections).flat()
      const others = Object.fromEntries(Object.entries(sections).filter(([name]) => !used.includes(name)))
      if (!isSameJson(others, state.get('account/others') ?? {})) state.set({ 'account/others': others })
      return true
    } catch {
      this.#report('is malformed')
      return false
    }
  }

  /** @param {Connection} connection @param {boolean} mayRetry @param {string} [without] */
  async #write(connection, mayRetry, without) {
    const { state, layers, objectKeys, readers, self, uploads } = this.#parts
    await readers.refresh(connection, [self.permalink])
    const replaces = await this.#read(connection, mayRetry)
    if (replaces === undefined) return
    await objectKeys.prune(connection)
    const { identity } = self
    const { rows: objects, omitted } = objectKeys.snapshot
    if (omitted > 0) this.#report('omits the newest keys of objects from people who are not contacts')
    const sections = Object.assign({ objects }, state.get('account/others'), ...layers.tell('snapshot'))
    const contents = { devices: identity.devices.filter((each) => each !== without).sort(), ...sections }
    const isEmpty = Object.values(sections).every((section) => !section?.length)
    if ((isEmpty && this.known.highest === 0) || contents.devices.length === 0) return
    if (digestOf(contents) === this.known.digest && (await this.#isAvailable(connection, mayRetry))) return
    const revision = Math.min(Math.max(replaces, this.#revisionFloor()) + 1, replaces + revisionStepMax)
    const bytes = makeSnapshot({ cluster: connection.cluster, who: self.permalink, revision }, self.pair, contents)
    this.#uploadedBytes += bytes.length
    this.#size = this.#uploadedBytes > burstBytes ? bytes.length : 0
    const file = await uploads.upload(connection, bytes)
    await connection.ask('account', { save: file.id, revision, replaces, identity_version: identity.versions })
    this.#availableOn = connection
    await this.#remember(revision, file.card.root ?? '', digestOf(contents), revision)
  }
}
