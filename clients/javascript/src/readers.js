import { readReader, readsBoxes, readsCharters, readsFlagBits, readsNotes, readsRecords } from './box.js'
import { base64, unbase64, unhex } from './crypto.js'
import { SignetError } from './errors.js'
import { dayMs, inTurn, isHexId, textOf } from './values.js'

/** @typedef {import('./connection.js').Connection} Connection */

/** The maximum number of people, and of lanes, in one request. */
const askedMax = 100
/** Caps the restore time that a node reports, so that it cannot exhaust a device's announcement counter (`step`). */
const timeMsMax = 2 ** 48
const announcementWaitMs = 5000

/** A bot's identity has two keys, and its name as the profile. @param {any} version the first one of an identity */
const mayBeBot = ({ keys, equals, profile }) =>
  keys.length === 2 && !equals && /^[a-z0-9_-]{1,64}$/.test(textOf(profile))

/**
 * Tracks people's encryption keys (docs/protocol.md, 16.1). A node cannot retract an announcement that this device has
 * seen.
 */
export class Readers {
  static uses = /** @type {const} */ (['clock', 'directory', 'report', 'restore', 'self', 'state'])

  #parts
  #inTurn = inTurn()
  /** Where our inbox ends, as of the last refresh. */
  inboxEnd = 0
  /** How far the node has applied the log, and how far any device of ours has read. */
  index = 0
  inboxRead = 0
  /** Whether the cluster deletes messages that have been acknowledged. */
  deletesRead = false
  /** A restore may have brought back deleted keys that were announced before this time. */
  #staleBefore = 0
  /** Above the step of any announcement that a restore has rolled back. */
  stepMin = 0
  /** @type {Map<string, { versions: number, until: number }>} */
  #announcementWaits = new Map()

  /** @param {import('./parts.js').Parts<typeof Readers.uses>} parts */
  constructor(parts) {
    this.#parts = parts
  }

  /** @param {string} who */
  of(who) {
    const { devices, paper, retired, versions } = this.#parts.directory.known(who)
    const { records = {}, isAbsent = false, shown = {} } = this.#rowOf(who)
    const all = devices.filter((device) => (device !== paper || records[device]) && !this.isExpired(records[device]))
    const able = all.filter((device) => records[device]?.reads & readsBoxes && !retired.includes(records[device].key))
    const withoutInvitations = all.filter((device) => this.expiryOf(records[device]) === undefined)
    return {
      records,
      shown,
      versions,
      able,
      isBot: this.isBot(who),
      /** The cluster no longer knows this identity, as after its erasure. */
      isAbsent,
      unable: all.filter((device) => !able.includes(device)),
      /** @type {string[]} */
      keys: able.map((device) => records[device].key),
      /** Every device has signed that request. */
      asksForPlaintext:
        withoutInvitations.length > 0 && withoutInvitations.every((device) => records[device]?.reads === 0),
      readsNotes: able.some((device) => records[device].reads & readsNotes),
      readsCharters: able.some((device) => device !== paper && records[device].reads & readsCharters)
    }
  }

  #rowOf(/** @type {string} */ who) {
    return this.#parts.state.peek(`readers/${who}`) ?? {}
  }

  /** A node has said so, and nothing that the identity has signed contradicts it. A bot has no encryption keys. @param {string} who */
  isBot(who) {
    const { isBot = false, records = {} } = this.#rowOf(who)
    return isBot && this.#parts.directory.known(who).versions === 1 && !Object.values(records).some(Boolean)
  }

  /** Entries expire because a node may have withheld a change. @param {string} who */
  isFresh(who) {
    const { at = 0, version = 0 } = this.#rowOf(who)
    return version === this.#parts.directory.known(who).versions && Math.abs(Date.now() - at) < dayMs
  }

  /**
   * When an unused invitation expires. A restore may have lost the announcement of the device that has used it, so the time starts again.
   * @param {import('./box.js').Reader} [record]
   */
  expiryOf(record) {
    const minutes = (record?.reads ?? 0) >>> readsFlagBits
    return record && minutes > 0
      ? Math.max(record.time, this.#parts.state.peek('restoredMs') ?? 0) + minutes * 60000
      : undefined
  }

  /** Whether this person's client has announced neither a key nor a request for plaintext. @param {string} who */
  isUnannounced(who) {
    const { keys, isBot, asksForPlaintext } = this.of(who)
    return keys.length === 0 && !isBot && !asksForPlaintext
  }

  /** @param {import('./box.js').Reader} [record] */
  isExpired(record) {
    const expiry = this.expiryOf(record)
    return expiry !== undefined && expiry <= this.#parts.clock.reached
  }

  /** Whether this person has another device whose messenger does not know the records of groups. @param {string} who */
  hasOlderMessenger(who) {
    const { directory, self } = this.#parts
    const { records = {}, isAbsent } = this.#rowOf(who)
    const { devices, paper } = directory.known(who)
    // A recovery key and an unused invitation have the flags of the app that has made them.
    const isOlder = (/** @type {string} */ device) =>
      (records[device]?.reads & (readsNotes | readsRecords)) === readsNotes &&
      device !== paper &&
      device !== self.key &&
      this.expiryOf(records[device]) === undefined
    return !isAbsent && devices.some(isOlder)
  }

  /** Whether all devices of this person may have deleted their announced keys. @param {string} who */
  hasOnlyStaleKeys(who) {
    if (!this.#staleBefore) return false
    const { able, records } = this.of(who)
    const devices = able.filter((device) => device !== this.#parts.directory.known(who).paper)
    return devices.length > 0 && devices.every((device) => records[device].time < this.#staleBefore)
  }

  /**
   * A new signing key can announce an encryption key only after it has been published and has logged in. This is true for a few seconds
   * after a later version of the identity is first found without any announcement.
   * @param {string} who
   */
  expectsKey(who) {
    const { versions, records, isBot, isAbsent } = this.of(who)
    if (versions < 2 || isBot || isAbsent || Object.values(records).some(Boolean)) return false
    if (this.#announcementWaits.get(who)?.versions !== versions)
      this.#announcementWaits.set(who, { versions, until: performance.now() + announcementWaitMs })
    return performance.now() < (this.#announcementWaits.get(who)?.until ?? 0)
  }

  /** A restored cluster uses log indexes again. Asked for the changes since an index beyond its log, a node names everybody. */
  distrustIndex() {
    this.#parts.state.set({ since: Number.MAX_SAFE_INTEGER })
  }

  /** The next refresh asks about this person, whatever changes the node lists. @param {string} who */
  distrust(who) {
    const { state } = this.#parts
    const known = state.get(`readers/${who}`)
    if (known) state.set({ [`readers/${who}`]: { ...known, at: 0 } })
  }

  /**
   * Brings what is known of these people up to date: one round trip, if nothing has changed. Returns where the node's lanes end.
   * @param {Connection} connection @param {string[]} people @param {string[]} lanes
   * @returns {Promise<Map<string, { n: number, link: string }>>}
   */
  refresh(connection, people, lanes = []) {
    return this.#inTurn(async () => {
      const tails = new Map()
      const unasked = new Set(people)
      const stale = () => [...unasked].filter((who) => !this.isFresh(who)).slice(0, askedMax)
      try {
        do {
          const asked = {
            since: this.#parts.state.get('since') ?? 0,
            people: stale(),
            lanes: lanes.slice(tails.size, tails.size + askedMax)
          }
          const before = asked.people.map((who) => this.#parts.directory.known(who).versions)
          const answer = await connection.ask('readers', asked).catch((error) => {
            if (error.code !== 'too_large' || !unasked.delete(asked.people[0])) throw error
          })
          if (answer) await this.#completeChains(connection, asked.people, answer)
          if (answer) this.#take(connection, { ...asked, before }, answer, unasked, tails)
        } while (tails.size < lanes.length || stale().length > 0)
      } catch (/** @type {any} */ cause) {
        const what = `The answer of the node about encryption keys is invalid (${cause.code ?? cause.message})`
        throw connection.drop(cause.code === 'wrong_format' ? cause : new SignetError('untrue', what, { cause }))
      }
      return tails
    })
  }

  /** @param {Connection} connection @param {string[]} asked @param {any} fields */
  async #completeChains(connection, asked, { people = [] }) {
    const { directory } = this.#parts
    for (const [i, person] of people.entries()) {
      if (!(person.versions.length > 0 && person.versions.length < directory.known(asked[i]).versions)) continue
      const chain = await directory.complete(connection, asked[i], person.versions.map(unbase64))
      person.versions = chain.map((each) => base64(each))
    }
  }

  /** @param {Connection} connection @param {any} asked @param {any} answer @param {Set<string>} unasked @param {Map<string, { n: number, link: string }>} tails */
  #take(connection, asked, answer, unasked, tails) {
    const { index, people = [], lanes, inbox_end: end, inbox_read: read, time_ms: timeMs } = answer
    const restoredMs = answer.restored_ms ?? 0
    const { state, clock, directory } = this.#parts
    const hasNumbers = [index, end, read, timeMs, restoredMs].every(Number.isSafeInteger)
    if (!hasNumbers || (people.length === 0) !== (asked.people.length === 0)) throw new Error('something is missing')
    Object.assign(this, { index, inboxEnd: end, inboxRead: read, deletesRead: answer.read_ttl_s > 0 })
    this.#staleBefore = answer.stale_before_ms ?? 0
    this.stepMin = Math.min(restoredMs, timeMsMax)
    clock.hear(timeMs)
    // A restored cluster uses log indexes again, so its list of changes can be incomplete.
    const isRestored = restoredMs !== (state.peek('restoredMs') ?? 0)
    const changed = isRestored ? 'all' : answer.changed
    for (const [who, known] of changed.length > 0 ? state.under('readers/') : []) {
      if (changed === 'all' || changed.includes(who.slice(0, 8))) state.set({ [`readers/${who}`]: { ...known, at: 0 } })
    }
    if (changed.length > 0) state.set({ since: index })
    if (isRestored) state.set({ restoredMs })
    people.forEach((/** @type {any} */ person, /** @type {number} */ i) => {
      if (directory.isOvertaken(asked.people[i], person.versions, asked.before[i])) return
      unasked.delete(asked.people[i])
      if (person.versions.length > 0) this.#learn(connection.cluster, asked.people[i], person)
      else this.#noteAbsence(asked.people[i])
    })
    asked.lanes.forEach((/** @type {string} */ to, /** @type {number} */ i) => {
      const { n, link } = lanes[i]
      if (!(Number.isSafeInteger(n) && n >= 0 && isHexId(link))) throw new Error('no end of a lane')
      tails.set(to, { n, link: n === 0 ? '' : link })
    })
  }

  #noteAbsence(/** @type {string} */ who) {
    const { state, directory } = this.#parts
    const known = state.get(`readers/${who}`) ?? (directory.known(who).versions > 0 && { records: {} })
    if (known && !known.isAbsent) state.set({ [`readers/${who}`]: { ...known, isAbsent: true, at: 0 } })
  }

  /** @param {Uint8Array} cluster @param {string} who @param {any} person */
  #learn(cluster, who, person) {
    const { state, directory, self, restore } = this.#parts
    let first
    try {
      first = directory.learn(unhex(who), person.versions.map(unbase64))[0]
    } catch (/** @type {any} */ error) {
      return this.#parts.report(error) // one bad identity holds up nobody else
    }
    const { devices, versions: version } = directory.known(who)
    const before = state.get(`readers/${who}`) ?? { records: {} }
    /** @type {(import('./box.js').Reader & { device: string })[]} */
    const received = person.records
      .map((/** @type {string} */ raw) => readReader(unbase64(raw), cluster, who))
      .filter(Boolean)
    if (who === self.permalink) restore.keepOwnRecords(cluster, person.records)
    const newest = (/** @type {string} */ device) =>
      received.find((each) => each.device === device && each.step > (before.records[device]?.step ?? 0)) ??
      before.records[device]
    const known = {
      ...before,
      records: Object.fromEntries(devices.map((device) => [device, newest(device)])),
      shown: Object.fromEntries(received.map(({ device, step }) => [device, step])),
      // A bot that has been removed keeps its identity.
      isBot: (person.bot === true || before.isBot === true) && mayBeBot(first),
      isAbsent: undefined,
      version,
      at: Date.now()
    }
    state.set({ [`readers/${who}`]: known })
  }
}
