// docs/protocol.md, section 17.6: asking the author for the key of a private message.
import { headOf, isEncryptedTo, isKeyOf, keyNamesIn, openBox, unseal } from './box.js'
import { hex, unhex } from './crypto.js'
import { SignetError } from './errors.js'
import { addresseesOf, descendsFromCurrentRecoveryKey } from './lineage.js'
import { fromStored, toStored } from './message.js'
import { graceMs } from './reading-keys.js'
import { attempt, dayMs, isHexId } from './values.js'

/** @typedef {import('./message.js').Facts} Facts */

const lockedCharactersMax = 8 * 1024 * 1024

/**
 * A restored cluster may announce an encryption key that its device has deleted. The device keeps a message for such a key, and asks
 * the author for the key of that one message. The author can decrypt it, because a box is also encrypted to its author.
 *
 * Durable: `locked/LINK`: {facts, previous, came}; `unsent/LINK`, the time of a recent unsend; and `addressed/WHO`, which maps the name
 * of each encryption key that was recently used for this recipient to {device, at}.
 */
export class KeyRequests {
  static uses = /** @type {const} */ ([
    'attachment',
    'clock',
    'directory',
    'heldFiles',
    'keys',
    'layers',
    'missing',
    'objectKeys',
    'readers',
    'report',
    'self',
    'sender',
    'state',
    'unsends'
  ])

  #parts

  /** @param {import('./parts.js').Parts<typeof KeyRequests.uses>} parts */
  constructor(parts) {
    this.#parts = parts
  }

  /**
   * Called when a message is encrypted. A device can announce the key of another, so a name keeps its first device, and belongs to
   * none if two have it at first.
   * @param {string} to
   */
  noteAddressed(to) {
    const { state, readers, self } = this.#parts
    const now = Date.now()
    const before = state.peek(`addressed/${to}`) ?? {}
    /** @type {Record<string, { device: string, at: number }>} */
    const changes = {}
    for (const { able, records } of [readers.of(self.permalink), readers.of(to)]) {
      for (const device of able) {
        const name = records[device].key.slice(0, 8)
        if (now - before[name]?.at < dayMs) continue
        const isShared = name in changes && changes[name].device !== device
        changes[name] = { device: before[name]?.device ?? (isShared ? '' : device), at: now }
      }
    }
    if (Object.keys(changes).length > 0) state.set({ [`addressed/${to}`]: { ...before, ...changes } })
  }

  /** The key of this message is no longer sent to anybody. @param {string} link */
  noteUnsent(link) {
    this.#parts.state.set({ [`unsent/${link}`]: Date.now() })
  }

  /** Asks if this message, which cannot be decrypted, is for a deleted key. @param {Facts} facts @param {Uint8Array} previous */
  ask(facts, previous) {
    const { state, keys, sender, self } = this.#parts
    const { from, device, link, n, time, expires, position, bytes } = facts
    if (position <= self.stored.joined?.old || !keys.deleted.some((name) => isEncryptedTo(bytes, unhex(name)))) return
    const size = state.under('locked/').reduce((sum, [, row]) => sum + row.facts.bytes.length, 0)
    const hasSpace = size < lockedCharactersMax
    if (hasSpace)
      state.set({ [`locked/${link}`]: { facts: toStored(facts), previous: hex(previous), came: Date.now() } })
    else this.#parts.layers.tell('unreadable', facts)
    // Without the head, the author can only tell its application.
    const note = { what: 'locked', device, link, n, previous: hex(previous), time, expires }
    sender.note(from, note, hasSpace ? headOf(bytes) : undefined)
  }

  /** The messages that are kept until their keys arrive. @returns {Facts[]} */
  get waiting() {
    return this.#parts.state.under('locked/').map(([, { facts }]) => fromStored(facts))
  }

  /** Whether this message is kept until its key arrives. @param {string} link */
  isWaiting(link) {
    return Boolean(this.#parts.state.peek(`locked/${link}`))
  }

  /** Sends the key to a device for which the message was meant, or reports the loss. @param {any} note @param {Uint8Array} head @param {Facts} by */
  async answer(note, head, { from, device, fromRemovedDevice }) {
    const { state, self, keys, sender, readers, attachment, clock, unsends, directory } = this.#parts
    const { link, n, previous, time, expires } = note
    if (note.device !== self.key || !isHexId(link) || fromRemovedDevice || !state.get(`lane/${from}`)) return
    if (![n, time, expires ?? 0].every(Number.isSafeInteger) || expires <= clock.reached) return
    const connection = await attachment.attached()
    readers.distrust(from) // The answer must not be encrypted to the deleted key too.
    await readers.refresh(connection, [from])
    if (state.get(`unsent/${link}`) || state.get(`back/${link}${self.permalink}`) || unsends.isPending(link)) return
    const addressed = state.get(`addressed/${from}`) ?? {}
    // A recovered device has deleted the secret of its recovery key, to which a resent message may be encrypted. The
    // history for a later recovery key is not meant for it.
    const hadRecoveryKey = descendsFromCurrentRecoveryKey(directory.versions(from), device)
    const addressees = hadRecoveryKey ? addresseesOf(directory.known(from), device) : [device]
    // A stolen device has the keys of the last 7 days anyway, and must not get those of older messages.
    const isEntitled =
      Date.now() - time < graceMs &&
      readers.of(from).able.includes(device) &&
      keyNamesIn(head).some((name) => addressees.includes(addressed[name]?.device))
    const secret = isEntitled && attempt(() => unseal(head, keys.pairs))
    const parties = { author: unhex(self.permalink), recipient: unhex(from), signingKey: self.pair.publicKey }
    const place = () => ({
      clusterId: connection.cluster,
      ...parties,
      n,
      previous: unhex(previous),
      timeMs: time,
      expiresMs: expires
    })
    if (secret && attempt(() => isKeyOf(secret, head, place())))
      return void sender.note(from, { what: 'unlock', link }, secret, { forDevice: device, expires })
    const what = `A device of ${from} cannot decrypt message ${link}, because it was encrypted to a deleted key`
    this.#parts.report(new SignetError('gap', what, { to: from, link }))
  }

  /** Returns the message that this key opens, if it is waiting. @param {any} note @param {Uint8Array} secret @param {Facts} by */
  async unlock({ link }, secret, { from, position }) {
    const { state, attachment, directory, objectKeys, clock } = this.#parts
    const row = isHexId(link) && state.get(`locked/${link}`)
    if (!row || row.facts.from !== from || row.facts.expires <= clock.reached) return undefined
    const facts = fromStored(row.facts)
    const place = {
      clusterId: (await attachment.attached()).cluster,
      author: unhex(from),
      recipient: unhex(facts.to),
      signingKey: unhex(facts.device),
      n: facts.n,
      previous: unhex(row.previous),
      timeMs: facts.time,
      expiresMs: facts.expires
    }
    const contents = attempt(() => openBox(facts.bytes, place, { ofObject: [secret] }))
    if (!contents) return undefined
    if (facts.version) objectKeys.keep(facts.version.permalink, secret, { from, index: facts.index })
    const fromRemovedDevice = !directory.known(from).devices.includes(facts.device)
    return { ...facts, ...contents, private: true, fromRemovedDevice, position }
  }

  /** The message was delivered, erased or unsent. @param {string} link @param {string} [author] who has unsent it */
  drop(link, author) {
    const { state, heldFiles, missing } = this.#parts
    const row = state.get(`locked/${link}`)
    if (!row || row.facts.from !== (author ?? row.facts.from)) return
    state.set({ [`locked/${link}`]: null })
    heldFiles.releaseLocked(link)
    if (author) missing.remove(row.facts)
  }

  /** Deletes the records of messages that are too old for an answer. The time of a name is updated only once a day. */
  dropExpired() {
    const { state } = this.#parts
    const isRecent = (/** @type {number} */ at) => Date.now() - at < graceMs + dayMs
    for (const [link, at] of state.under('unsent/')) if (!isRecent(at)) state.set({ [`unsent/${link}`]: null })
    for (const [who, names] of state.under('addressed/')) {
      const recent = Object.entries(names).filter(([, { at }]) => isRecent(at))
      if (recent.length < Object.keys(names).length)
        state.set({ [`addressed/${who}`]: recent.length > 0 ? Object.fromEntries(recent) : null })
    }
  }

  /** The inbox has been read to its end, so no answer is waiting there. */
  dropOld() {
    const { state, clock, layers } = this.#parts
    for (const [link, { facts, came }] of state.under('locked/')) {
      if (Math.min(facts.expires ?? Infinity, came + 2 * graceMs) > clock.reached) continue
      layers.tell('unreadable', fromStored(facts))
      this.drop(link)
    }
  }
}
