// docs/protocol.md, section 17.4.
import { base64, concatenate, hash, hex, join, unbase64 } from '../crypto.js'
import { SignetError } from '../errors.js'
import { restrictedType } from '../lineage.js'
import { fromStored } from '../message.js'
import { attempt, fingerprintOf, sortable, textOf, unique } from '../values.js'
import { isExpired } from './history-order.js'

/** @typedef {[prefix: string, key: string, value: any]} Row */

const partBytes = 160000
const lineFeed = 10
const linksMax = 1000

const digestOf = (/** @type {Uint8Array} */ part) => fingerprintOf(hex(hash('handover', part)))

/**
 * Transfers history and state to a new device, as private notes through their inbox. The parts form one JSON array with a row on each line,
 * so neither side holds more than a part in memory.
 *
 * Durable: `handover/PART`, the beginning of an unfinished line; `handoverProgress`; `isHandedOver`; `handoverLinks`; `owed/LINK`, a
 * part for another device; `repeatHandover`, the recovery key whose handover was lost in a restore; and `recoveryParts`, the digests of the parts for the recovery key, which the account
 * snapshot carries because their sender may be removed before they are read.
 */
export class Handover {
  static uses = /** @type {const} */ ([
    'account',
    'clock',
    'contacts',
    'directory',
    'emit',
    'history',
    'inbox',
    'isClosing',
    'keyRequests',
    'layers',
    'messenger',
    'missing',
    'report',
    'self',
    'sender',
    'state',
    'unsends'
  ])

  #parts
  #isRepeating = false

  /** @param {import('./messenger.js').MessengerParts<typeof Handover.uses>} parts */
  constructor(parts) {
    this.#parts = parts
  }

  /** @returns {[] | [identityVersion: number, digests: string[], time?: number]} */
  get recoveryParts() {
    return this.#parts.state.get('recoveryParts') ?? []
  }

  get #prefixes() {
    return ['chain/', 'readers/', 'contact/', ...this.#parts.layers.tell('handedPrefixes').flat(), 'missing/']
  }

  /**
   * Keeps the newer list, by identity version and then by time.
   * @param {[] | [number, string[], number?]} recoveryParts
   */
  mergeRecoveryParts(recoveryParts) {
    const [otherVersion = 0, , otherTime = 0] = recoveryParts
    const [version = 0, , time = 0] = this.recoveryParts
    if (otherVersion > version || (otherVersion === version && otherTime > time))
      this.#parts.state.set({ recoveryParts })
  }

  /** The newest parts for invitations. Their recipient erases them, which other devices must not report as a loss. @returns {string[]} */
  get links() {
    return this.#parts.state.peek('handoverLinks') ?? []
  }

  /** @param {string[]} links each a time and a fingerprint */
  mergeLinks(links) {
    const all = unique([...this.links, ...links.map(String)])
      .sort()
      .slice(-linksMax)
    if (all.join() !== this.links.join()) this.#parts.state.set({ handoverLinks: all })
  }

  /** @param {string} link */
  isPart(link) {
    return this.links.some((each) => each.endsWith(fingerprintOf(link)))
  }

  /**
   * After a restore, the history for a recovery key can arrive when the recovered device has already deleted the secret of that key.
   * @param {import('../message.js').Facts} facts of a message that this device cannot decrypt
   */
  mayBeLatePart({ from, device, contentType }) {
    const { self, state } = this.#parts
    const isFromOtherDevice = from === self.permalink && device !== self.key
    return self.isRecovered && !state.get('isHandedOver') && isFromOtherDevice && contentType === restrictedType
  }

  /**
   * If this message may be a part, the handover counts as begun, so `caughtUp` reports it as incomplete. Parts never expire.
   * @param {import('../message.js').Facts} facts of a message whose key this device will not get
   */
  noteUnreadable(facts) {
    const { state } = this.#parts
    if (this.mayBeLatePart(facts) && !facts.expires) state.set({ handoverProgress: this.#progress })
  }

  /** @returns {{ next: number, isWhole: boolean, isProven: boolean }} */
  get #progress() {
    const { state } = this.#parts
    return state.get('handoverProgress') ?? { next: state.under('handover/').length, isWhole: true, isProven: true }
  }

  /** The key cannot decrypt the messages that precede it, so the handover must include the unread ones too. @param {string} recoveryKey */
  async giveToRecoveryKey(recoveryKey) {
    await this.#parts.messenger.readInbox()
    await this.give(recoveryKey, true)
  }

  /** Stores the history for this recovery key again, once the inbox has been read to its end. @param {string} recoveryKey */
  requestRepeat(recoveryKey) {
    return this.#parts.state.save({ repeatHandover: recoveryKey })
  }

  /** After a failure, it is tried again when the inbox has next been read to its end. */
  async #repeatIfRequested() {
    const { state, self, messenger } = this.#parts
    if (!state.get('repeatHandover') || this.#isRepeating) return
    this.#isRepeating = true
    try {
      for (let recoveryKey; (recoveryKey = state.get('repeatHandover'));) {
        await messenger.readInbox()
        if (recoveryKey === self.identity.paper) await this.give(recoveryKey, true)
        if (recoveryKey === state.get('repeatHandover')) await state.save({ repeatHandover: null })
      }
    } catch (/** @type {any} */ error) {
      if (!this.#parts.isClosing) this.#parts.report(error)
    }
    this.#isRepeating = false
  }

  /** @returns {AsyncGenerator<Row>} */
  async *#rows() {
    const { state, history } = this.#parts
    yield* this.#prefixes.flatMap((prefix) =>
      state.under(prefix).map(([key, value]) => /** @type {Row} */ ([prefix, key, value]))
    )
    for await (const stored of history.all()) {
      // The parts never expire, so they only name the messages that do.
      const { link, from, chat, index, time, expires } = stored
      yield expires ? ['expiring/', link, { link, from, chat, index, time, expires }] : this.#rowOf(stored)
    }
  }

  /** The other device begins to count restores at zero. @param {import('../message.js').Facts} message @returns {Row} */
  #rowOf({ restores = 0, ...stored }) {
    const { history } = this.#parts
    const { count } = history.restores.tally
    history.handedUnsends.noteHanded(stored)
    return ['history/', stored.link, restores === count ? stored : { ...stored, restores: restores - count }]
  }

  /** Resolves with the position of the inbox that it covers. @param {string} to the key of the device, or the public key of a recovery key */
  async give(to, isForRecoveryKey = false) {
    const { account, inbox, messenger, self } = this.#parts
    const { handled } = inbox
    /** @type {string[]} */
    const digests = []
    const send = async (/** @type {Uint8Array} */ bytes, /** @type {boolean} */ isLast) => {
      const part = digests.push(digestOf(bytes)) - 1
      await this.#sendPart({ for: to, part, parts: part + (isLast ? 1 : 2) }, bytes, isForRecoveryKey)
    }
    if (!isForRecoveryKey) await this.#giveExpiring(to)
    let lines = [join('[\n')]
    let size = 0
    let separator = ''
    for await (const row of this.#rows()) {
      lines.push(join(separator + JSON.stringify(row) + '\n'))
      separator = ','
      for (size += lines[lines.length - 1].length; size > partBytes; size = lines[0].length) {
        const bytes = join(...lines)
        lines = [bytes.subarray(partBytes)]
        await send(bytes.subarray(0, partBytes), false)
      }
    }
    await send(join(...lines, ']'), true)
    const time = Math.max(Date.now(), (this.recoveryParts[2] ?? 0) + 1)
    if (isForRecoveryKey) this.mergeRecoveryParts([self.identity.versions, digests, time])
    // Our other devices learn from the snapshot which unsends to list in it. This device and the new one need no note.
    await account.save()
    if (self.identity.devices.length > 2) messenger.tellOwn({ what: 'account' })
    return handled
  }

  /** @param {{ for: string } & Record<string, unknown>} fields @param {Uint8Array} bytes @param {boolean} isForRecoveryKey @param {number} [expires] */
  async #sendPart(fields, bytes, isForRecoveryKey, expires) {
    const { sender, self } = this.#parts
    const note = { what: 'handover', ...fields }
    const { link } = await sender.note(self.permalink, note, bytes, { expires, forDevice: fields.for })
    if (!isForRecoveryKey) this.mergeLinks([`${sortable(Date.now())} ${fingerprintOf(link)}`])
  }

  /** The disappearing messages precede the parts, in notes without a number. Each expires with the last of its messages. @param {string} to */
  async #giveExpiring(to) {
    /** @type {Uint8Array[]} */
    let lines = []
    let [size, expires] = [0, 0]
    for await (const stored of this.#parts.history.all()) {
      const line = stored.expires && join(JSON.stringify(this.#rowOf(stored)) + '\n')
      if (!line || line.length > partBytes) continue
      if (size + line.length > partBytes) {
        await this.#sendPart({ for: to }, concatenate(lines), false, expires)
        ;[lines, size, expires] = [[], 0, 0]
      }
      lines.push(line)
      size += line.length
      expires = Math.max(expires, stored.expires)
    }
    if (lines.length > 0) await this.#sendPart({ for: to }, concatenate(lines), false, expires)
  }

  /** A history is owed to an invitation, and to the device that has joined with it. Every device erases it once neither is left. */
  eraseUnowed() {
    const { directory, self, state, unsends } = this.#parts
    const versions = directory.versions(self.permalink)
    if (versions.length < self.identity.versions) return
    for (const [link, { key, index }] of state.under('owed/')) {
      const addedAt = versions.findIndex(({ devices }) => devices.includes(key))
      const isEntry = (/** @type {any} */ { signers }, /** @type {number} */ i) => i > addedAt && signers.includes(key)
      const heirs = versions.filter(isEntry).flatMap(({ signers }) => signers)
      if (addedAt < 0 || [key, ...heirs].some((each) => self.identity.devices.includes(each))) continue
      state.set({ [`owed/${link}`]: null })
      unsends.eraseLater({ index, link })
    }
  }

  /** @param {any} note @param {Uint8Array} bytes @param {import('../message.js').Facts} facts */
  async take(note, bytes, { index, link, fromRemovedDevice }) {
    const { directory, state, self, layers, unsends } = this.#parts
    const isForRecoveryKey = directory.versions(self.permalink).some(({ paper }) => paper === note.for)
    const isOwn = note.for === self.stored.joined?.as
    if (!isOwn && !isForRecoveryKey) state.set({ [`owed/${link}`]: { key: note.for, index } })
    if (!isOwn || state.get('isHandedOver')) return
    const erase = () => unsends.erase({ index, link }).catch(() => {}) // If this fails, another device does it later.
    if (note.part === undefined) {
      for (const line of textOf(bytes).split('\n')) await this.#takeLine(line, !fromRemovedDevice)
      return state.save({}).then(erase)
    }
    const fragments = state.under('handover/')
    const before = this.#progress
    if (!(note.part >= before.next)) return
    const isLast = note.part === note.parts - 1
    const progress = {
      next: note.part + 1,
      isWhole: before.isWhole && note.part === before.next,
      isProven: before.isProven && (!fromRemovedDevice || this.recoveryParts[1]?.[note.part] === digestOf(bytes))
    }
    const end = isLast ? bytes.length : bytes.lastIndexOf(lineFeed) + 1
    const finished = end > 0 || isLast ? fragments : []
    const text = textOf(join(...finished.map(([, fragment]) => unbase64(fragment.bytes)), bytes.subarray(0, end)))
    for (const line of text.split('\n'))
      progress.isWhole = (await this.#takeLine(line, progress.isProven)) && progress.isWhole
    state.set({
      ...Object.fromEntries(finished.map(([key]) => [`handover/${key}`, null])),
      ...(end < bytes.length && {
        [`handover/${String(note.part).padStart(9, '0')}`]: { bytes: base64(bytes.subarray(end)) }
      }),
      handoverProgress: progress
    })
    if (isLast) this.#finish(progress.isWhole)
    await state.save({})
    if (!isForRecoveryKey) await erase()
    if (isLast) await layers.offer('handedOver')
    if (isLast) this.#parts.emit('history')
  }

  /** The inbox has been read to its end, so what has not arrived was deleted. */
  caughtUp() {
    const { state, self, keyRequests } = this.#parts
    const isUnfinished =
      !state.get('isHandedOver') && (self.stored.joined?.expectsHistory || state.get('handoverProgress'))
    if (isUnfinished && !keyRequests.waiting.some((facts) => this.mayBeLatePart(facts))) this.#finish(false)
    this.#repeatIfRequested()
    this.eraseUnowed()
  }

  /** @param {boolean} isWhole */
  #finish(isWhole) {
    const { state } = this.#parts
    const fragments = state.under('handover/').map(([key]) => [`handover/${key}`, null])
    state.set({ ...Object.fromEntries(fragments), handoverProgress: null, isHandedOver: true })
    const what =
      'The history for this device is incomplete, because the nodes no longer have all of it; invite the device again'
    if (!isWhole) this.#parts.report(new SignetError('withheld', what, { reason: 'history' }))
  }

  /**
   * Returns whether it could be read. Stored data: a history that a client of 0.2.0 has handed over has all rows on one line.
   * @param {string} line @param {boolean} isProven
   */
  async #takeLine(line, isProven) {
    if (['', '[', ']'].includes(line)) return true
    const value = attempt(() => JSON.parse(line.replace(/^,/, '')))
    if (!Array.isArray(value)) return false
    for (const row of typeof value[0] === 'string' ? [value] : value) await this.#takeRow(row, isProven)
    return true
  }

  /**
   * If the sender is a removed device, only rows that grant no rights are imported, and messages are flagged.
   * @param {Row} row @param {boolean} isProven
   */
  async #takeRow([prefix, key, value], isProven) {
    const { state, history, contacts, layers } = this.#parts
    if (layers.ask('takeHandedRow', prefix, key, value, isProven)) return
    const existing = state.get(prefix + key)
    if (prefix === 'history/') {
      const { restores = 0, ...row } = value
      await history.add(fromStored(isProven ? row : { ...row, fromRemovedDevice: true }), restores)
      this.#parts.missing.remove(value)
    } else if (prefix === 'expiring/') {
      if (!isExpired(value, this.#parts.clock) && !(await history.find(key)))
        this.#parts.missing.add(value, 'sent_before_joining', value.chat)
    } else if (!isProven) {
      if (prefix === 'missing/') state.set({ [prefix + key]: value })
    } else if (prefix === 'contact/') {
      contacts.merge(value)
    } else if (prefix === 'readers/') {
      state.set({ [prefix + key]: { ...(existing ?? value), at: 0 } })
    } else if (this.#prefixes.includes(prefix)) {
      const isNewer = prefix === 'chain/' && value.versions > existing?.versions
      if (existing === undefined || isNewer) state.set({ [prefix + key]: value })
    }
  }
}
