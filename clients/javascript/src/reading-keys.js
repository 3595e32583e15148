import { makeReader, readsBoxes, readsCharters, readsFlagBits, readsNotes, readsRecords } from './box.js'
import { earliest, hasPassed } from './clock.js'
import { base64, hex, readingPair, unhex } from './crypto.js'
import { dayMs, inTurn, isSameJson } from './values.js'

/** @typedef {ReturnType<typeof readingPair>} ReadingPair */

const deletedMax = 64
const lifetimeMs = 30 * dayMs
/** How long a replaced key is kept, for messages whose senders had not yet seen the next key. */
export const graceMs = 7 * dayMs

/**
 * The secret encryption keys of this device. Durable: `reading`, the newest last: [{secret, made, step, ended, since}].
 * `since` is when the key was first seen in its present state, in use or ended, by both clocks.
 */
export class ReadingKeys {
  static uses = /** @type {const} */ (['clock', 'options', 'readers', 'self', 'state'])

  #parts
  #inTurn = inTurn()
  /** @type {ReadingPair[]} */
  pairs = []

  /** @param {import('./parts.js').Parts<typeof ReadingKeys.uses>} parts */
  constructor(parts) {
    this.#parts = parts
    this.#load()
  }

  /** @returns {any[]} */
  get #all() {
    return this.#parts.state.get('reading') ?? []
  }

  #load() {
    this.pairs = this.#all.map(({ secret }) => readingPair(unhex(secret)))
  }

  /** The names of the newest deleted keys: the first 4 bytes of each public key. @returns {string[]} */
  get deleted() {
    return this.#parts.state.get('deletedKeys') ?? []
  }

  /** The capability flags that this device announces. */
  get reads() {
    const { privacy, messenger } = this.#parts.options
    return privacy === 'off' ? 0 : readsBoxes | (messenger ? readsNotes | readsCharters | readsRecords : 0)
  }

  /** The retired keys, which may be given to a new device. It never includes a key that senders still encrypt to. */
  get ended() {
    const all = this.#all
    return this.pairs.filter((_, i) => all[i].ended && !all[i].isOnPaper)
  }

  /**
   * @param {import('./connection.js').Connection} connection @param {import('./self.js').Pair} signer @param {ReadingPair} pair
   */
  async publish(connection, signer, pair, step = 1, time = Date.now(), lifetimeMinutes = 0) {
    const reader = { step, time, reads: this.reads + lifetimeMinutes * 2 ** readsFlagBits, key: hex(pair.publicKey) }
    await connection.ask('readers', {
      publish: base64(makeReader(signer, connection.cluster, this.#parts.self.permalink, reader))
    })
  }

  /**
   * Ensures that the node announces a recent key whose secret this device has.
   * @param {import('./connection.js').Connection} connection
   */
  announce(connection, { isRenewed = false } = {}) {
    return this.#inTurn(async () => {
      const { state, readers, self, clock } = this.#parts
      // A restored cluster does not list a lost announcement as a change.
      readers.distrust(self.permalink)
      await readers.refresh(connection, [self.permalink])
      const {
        records: { [self.key]: announced },
        shown
      } = readers.of(self.permalink)
      let newest = this.#all.at(-1)
      // A record that this store does not know was made after its backup.
      const isOurs =
        newest?.step > (announced?.step ?? 0) ||
        (newest && announced?.key === hex(this.pairs[this.pairs.length - 1].publicKey))
      const isOld =
        Date.now() - newest?.made > lifetimeMs || (clock.times?.cluster ?? 0) - newest?.since?.cluster > lifetimeMs
      if (isRenewed || !isOurs || newest.ended || newest.reads !== this.reads || isOld) {
        newest = {
          secret: hex(readingPair().secret),
          made: Date.now(),
          reads: this.reads,
          step: Math.max(announced?.step ?? 0, newest?.step ?? 0) + 1
        }
        await state.save({ reading: [...this.#all, newest] })
        this.#load()
      }
      // Senders may remember an announcement that both this store and the cluster have lost.
      const step = Math.max(announced?.step ?? 0, readers.stepMin)
      if (newest.step < step) {
        newest = { ...newest, step }
        await state.save({ reading: [...this.#all.slice(0, -1), newest] })
      }
      if (shown[self.key] !== newest.step)
        await this.publish(connection, self.pair, this.pairs[this.pairs.length - 1], newest.step, newest.made)
      const older = this.#all
        .slice(0, -1)
        .map((key) => (key.ended ? key : { ...key, ended: Date.now(), since: undefined }))
      const now = clock.times
      const stamped = [...older, newest].map((key) => (now ? { ...key, since: earliest(key.since, now) } : key))
      if (!isSameJson(stamped, this.#all)) await state.save({ reading: stamped })
    })
  }

  /**
   * Deletes expired keys once the inbox has been read up to `time`. The secret of a recovery key also decrypts future
   * messages, so it has no grace period.
   * @param {import('./clock.js').Times | undefined} time
   */
  forget(time) {
    const all = this.#all
    const kept = all.filter(
      ({ ended, since, isOnPaper }) => !isOnPaper && !(time && ended && hasPassed(since, graceMs, time))
    )
    if (kept.length === all.length) return
    const names = this.pairs
      .filter((_, i) => !kept.includes(all[i]))
      .map(({ publicKey }) => hex(publicKey.subarray(0, 4)))
    this.#parts.state.shred({ reading: kept, deletedKeys: [...this.deleted, ...names].slice(-deletedMax) })
    this.#load()
  }
}
