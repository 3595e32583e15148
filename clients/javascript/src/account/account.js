// docs/protocol.md, section 20: what must outlive every device.
import { hash, hex, unhex } from '../crypto.js'
import { cutoffOf, readCutoff } from '../cutoff.js'
import { SignetError } from '../errors.js'
import { download } from '../files/received.js'
import { fingerprintOf, inTurn, isHexId } from '../values.js'
import { makeSnapshot, readSnapshot } from './snapshot.js'

/**
 * @typedef {import('../connection.js').Connection} Connection
 * @typedef {import('../self.js').Pair} Pair
 * @typedef {{ revision: number, root?: string, size?: number }} Head
 */

/** Another device has written at the same time, or this node is behind. */
const conflicts = ['version_conflict', 'not_found', 'not_leader', 'unknown_outcome', 'no_quorum']
const triesMax = 8
const retryMs = 250
/** Changes are collected for this long, and for longer if the snapshot is large. */
const gatherMs = 200
const savedBytesPerMs = 20
/** A snapshot of about a million contacts. */
const snapshotBytesMax = 128 * 1024 * 1024

const digestOf = (/** @type {object} */ contents) => hex(hash('account', JSON.stringify(contents)))

/**
 * Keeps this store and the snapshot on the nodes alike. Both only grow by merging, so an older snapshot undoes nothing.
 *
 * Durable: `account`, the snapshot that was last read or written: {revision, root, digest, highest}; and `account/others`, its
 * sections that this client does not use itself and passes on.
 */
export class Account {
  #device
  #inTurn = inTurn()
  #timer
  #size = 0
  #reported = ''

  /** @param {import('../device.js').Device} device */
  constructor(device) {
    this.#device = device
  }

  /** @returns {{ revision: number, root: string, digest?: string, highest: number }} */
  get known() {
    return this.#device.state.get('account') ?? { revision: 0, root: '', highest: 0 }
  }

  /** Other clients ask the node only when they need to. */
  get isUsed() {
    const { messenger, objectKeys } = this.#device
    return Boolean(messenger) || this.known.revision > 0 || objectKeys.rows.length > 0
  }

  /** Saves soon. Without a connection, the next one does. */
  changed() {
    if (!this.#device.closed) this.#timer ??= setTimeout(() => this.save(), gatherMs + this.#size / savedBytesPerMs)
  }

  /** Saves what `changed` has announced. */
  async flush() {
    await (this.#timer ? this.save() : this.#inTurn(async () => {}))
  }

  end() {
    clearTimeout(this.#timer)
    this.#timer = undefined
  }

  /** Merges the snapshot into this store. @param {Connection} connection @param {Pair} [pair] that opens it */
  load(connection, pair) {
    return this.#persist(connection, () => this.#read(connection, pair))
  }

  /**
   * Never rejects: a failure is reported, and the next change or connection tries again.
   * @param {Connection} [connection] @param {string} [without] a device that is about to be removed
   */
  async save(connection = this.#device.attachment.connection, without) {
    this.end()
    if (!connection) return
    const saving = this.#persist(connection, () => this.#write(connection, without)).catch((cause) => {
      const what = `The account snapshot was not saved, so a recovery would miss recent changes (${cause.code})`
      throw new SignetError(cause.code, what, { cause })
    })
    await this.#device.onTheSide(connection, saving)
  }

  /** @param {Connection} connection @param {() => Promise<unknown>} work */
  #persist(connection, work) {
    return this.#inTurn(async () => {
      for (let tries = 1; ; ++tries) {
        try {
          return await work()
        } catch (error) {
          if (error.code === 'wrong_format') return // the cluster is below feature level 3
          if (!conflicts.includes(error.code) || tries === triesMax || connection.isOver) throw error
          await this.#device.attachment.pause(Math.random() * retryMs * tries)
        }
      }
    })
  }

  /** Returns the revision that this device may replace; undefined if only others can open it. @param {Connection} connection @param {Pair} [pair] */
  async #read(connection, pair = this.#device.self.pair) {
    const { directory, self } = this.#device
    /** @type {Head} */
    const head = await connection.ask('account', {})
    const { revision, root = '', size } = head
    if (!Number.isSafeInteger(revision) || (root && !(isHexId(root) && size >= 0 && size <= snapshotBytesMax)))
      throw new SignetError('untrue', 'The node describes the account snapshot incorrectly')
    if (revision === this.known.revision && root === this.known.root && revision >= this.#floor()) {
      this.#merge(this.#device.state.get('account/others') ?? {})
      return revision
    }
    const bytes = root && (await download(connection, { name: '', owner: self.permalink, root, size }))
    const versions = await directory.fetch(connection, unhex(self.permalink))
    const snapshot = bytes && readSnapshot({ cluster: connection.cluster, who: self.permalink, revision }, bytes, pair)
    const isAuthentic = snapshot && this.#isAuthentic(snapshot.signer, head, versions)
    if (isAuthentic && !snapshot.contents && !this.#device.state.get('isHandedOver')) {
      // A client of 0.2.0 has added this device. One that can open the snapshot encrypts it again.
      if (versions.at(-1).devices.some(snapshot.isFor) && this.known.highest === 0) return undefined
    }
    if (revision < this.#floor()) this.#report(`is at revision ${revision}, but revision ${this.#floor()} was saved`)
    else if (revision > 0 && !root) this.#report('is lost')
    // A device may save once more while it is being removed. That matters only to a recovery, which has nothing else.
    else if (root && !isAuthentic && self.stored.lockKey) this.#report('is not signed by a device of this identity')
    const contents = isAuthentic ? snapshot.contents : undefined
    if (contents) this.#merge(contents)
    // An outdated snapshot is replaced even if this store adds nothing to it.
    const digest = contents && revision >= this.#floor() ? digestOf(contents) : undefined
    await this.#remember(revision, root, digest, isAuthentic ? revision : 0)
    return revision
  }

  /** The highest revision that this device has seen, or that a removal names. */
  #floor() {
    const { directory, self } = this.#device
    const named = directory.versions(self.permalink).map(({ cutoff }) => readCutoff(cutoff)?.snapshot.revision ?? 0)
    return Math.max(this.known.highest, ...named)
  }

  /** @param {string} signer @param {Head} head @param {{ devices: string[], cutoff?: Uint8Array }[]} versions */
  #isAuthentic(signer, { root }, versions) {
    if (versions.at(-1).devices.includes(signer)) return true
    if (!versions.some(({ devices }) => devices.includes(signer))) return false
    const cutoff = cutoffOf(versions, signer)
    if (cutoff) return cutoff.snapshot.root === fingerprintOf(root)
    // A client of 0.2.0 has removed the signer. A device that has nothing else would lose its groups by refusing.
    if (this.known.highest > 0) return false
    this.#report('was written by a device that has been removed; review your contacts and groups')
    return true
  }

  /** Once, and not before `open` has resolved and the app has added its listeners. @param {string} problem */
  #report(problem) {
    if (problem === this.#reported) return
    this.#reported = problem
    const error = new SignetError('withheld', `The account snapshot ${problem}`, { reason: 'account' })
    const report = () => void setTimeout(() => this.#device.report(error))
    this.#device.attachment.attached().then(report, report)
  }

  /** @param {number} revision @param {string} root @param {string | undefined} digest @param {number} proven */
  #remember(revision, root, digest, proven) {
    const highest = Math.max(this.known.highest, proven)
    return this.#device.state.save({ account: { revision, root, digest, highest } })
  }

  /** @param {Record<string, any>} contents */
  #merge({ objects = [], ...sections }) {
    const { state, objectKeys, messenger } = this.#device
    objectKeys.merge(objects)
    delete sections.devices
    const others = messenger?.mergeSnapshot(sections) ?? sections
    if (JSON.stringify(others) !== JSON.stringify(state.get('account/others') ?? {}))
      state.set({ 'account/others': others })
  }

  /** @param {Connection} connection @param {string} [without] */
  async #write(connection, without) {
    const { state, directory, messenger, objectKeys, readers, self, uploads } = this.#device
    await readers.refresh(connection, [self.permalink])
    const replaces = await this.#read(connection)
    if (replaces === undefined) return
    await objectKeys.prune(connection)
    const identity = directory.known(self.permalink)
    const sections = { objects: objectKeys.rows, ...state.get('account/others'), ...messenger?.snapshot }
    const contents = { devices: identity.devices.filter((each) => each !== without).sort(), ...sections }
    const isEmpty = Object.values(sections).every((section) => section.length === 0)
    if (digestOf(contents) === this.known.digest || (isEmpty && replaces === 0) || contents.devices.length === 0) return
    const revision = Math.max(replaces, this.#floor()) + 1
    const bytes = makeSnapshot({ cluster: connection.cluster, who: self.permalink, revision }, self.pair, contents)
    this.#size = bytes.length
    const file = await uploads.upload(connection, bytes)
    await connection.ask('account', { save: file.id, revision, replaces, identity_version: identity.versions })
    await this.#remember(revision, file.card.root, digestOf(contents), revision)
  }
}
