import { keyForGroup, nameOfKey } from '../box.js'
import { earliest, hasPassed } from '../clock.js'
import { base64, hash, hex, number, random, unhex } from '../crypto.js'
import { storedKey } from '../encryption.js'
import { addresseesOf } from '../lineage.js'
import { graceMs } from '../reading-keys.js'
import { dayMs, fingerprintOf, isHexId, isSameJson } from '../values.js'
import { keysOf } from './names.js'

/** @typedef {import('../message.js').Facts} Facts */

const lifetimeMs = 7 * dayMs
/** In larger groups some device announces a key nearly every day, so a device that has lost one has to ask for it. */
const followsAnnouncementsMax = 32
/** In larger groups, a note from every author to every member would cost far more than the posts. */
const repeatsKeysMax = 32

/** @type {(one: any, other: any) => boolean} */
const isNewer = (one, other) => ((one.position ?? 0) - (other.position ?? 0) || one.came - other.came) > 0

/**
 * The keys of groups (docs/protocol.md, 17.3), under `groupkey/NAME`:
 * {group, secret, audience, announced, by, made, came, position, isUsed, devices, superseded}.
 * `devices` are those that it is for, if this device has posted with it.
 */
export class GroupKeys {
  static uses = /** @type {const} */ ([
    'attachment',
    'changes',
    'directory',
    'inbox',
    'messenger',
    'posts',
    'readers',
    'records',
    'self',
    'sender',
    'state'
  ])

  #parts
  #asked = new Set()

  /** @param {import('./groups.js').GroupParts<typeof GroupKeys.uses>} parts */
  constructor(parts) {
    this.#parts = parts
  }

  /** @param {string} name */
  find(name) {
    return this.#parts.state.get(`groupkey/${name}`)
  }

  /** @param {any} key */
  #put(key) {
    this.#parts.state.set({ [`groupkey/${nameOfKey(unhex(key.secret))}`]: key })
  }

  /** The devices of an erased member are left out like removed ones. @param {string} group */
  #recipientsOf(group) {
    return this.#parts.records.peopleOf(group).members.filter((who) => !this.#parts.readers.of(who).isAbsent)
  }

  /** The present devices of these members, and the digests of them and of their encryption keys. @param {string[]} members */
  #audienceOf(members) {
    const all = members.map((who) => ({ who, ...this.#parts.readers.of(who) }))
    const parts = all.flatMap(({ who, versions, able }) => [
      unhex(who),
      number(versions, 4),
      [able.length],
      unhex(able.join(''))
    ])
    const keys = members.length > followsAnnouncementsMax ? undefined : all.flatMap((each) => each.keys)
    return {
      devices: all.flatMap(({ able }) => able),
      audience: hex(hash('audience', ...parts)),
      announced: keys && hex(hash('audience', ...keys.map(unhex)))
    }
  }

  /** Keeps the key of a post if it is still valid. @param {import('../message.js').Draft} post @returns {import('../encryption.js').Choice} */
  keyFor({ group = '', sealed, isQuiet = false }) {
    const { readers, records } = this.#parts
    const newest = records.find(group)?.versions.at(-1)
    // Stored data: the room refuses a post of 0.4.0, which is then sent again.
    if (sealed && !records.isWhole(group)) return { sealed }
    records.requireMember(group)
    const secret = this.#choose(group, isQuiet)
    const isValid = sealed?.secret === base64(secret) && sealed.version?.link === newest?.link
    const version = newest && { number: newest.number, link: newest.link }
    // A member may be absent because a restore of the cluster has lost the identity, and not because it was erased.
    const absent = records.peopleOf(group).members.filter((who) => readers.of(who).isAbsent)
    return {
      sealed: isValid ? sealed : { ...storedKey(keyForGroup(secret)), version },
      unreadableOn: absent.flatMap((who) => readers.of(who).able)
    }
  }

  /**
   * Returns a key that only the members' current devices have. If there is none, it creates one and sends it to each
   * member.
   * @param {string} group @param {boolean} isNote a note also reaches those whom this device is about to remove
   */
  #choose(group, isNote) {
    const { state, sender, self, inbox, records, changes } = this.#parts
    const unwanted = isNote ? [] : changes.of(group).flatMap(([, { remove = [] }]) => remove)
    const members = this.#recipientsOf(group).filter((who) => !unwanted.includes(who))
    const { devices, audience, announced } = this.#audienceOf(members)
    const fits = (/** @type {any} */ key) =>
      key.group === group &&
      key.audience === audience &&
      key.announced === announced &&
      key.isUsed &&
      !key.superseded &&
      Math.abs(Date.now() - key.made) < lifetimeMs &&
      devices.includes(key.by)
    const existing = state.under('groupkey/').find(([, key]) => fits(key))?.[1]
    if (existing && !existing.devices) this.#adopt(existing, members, devices)
    if (existing) return unhex(existing.secret)
    const secret = random(32)
    const fields = { group, audience, announced }
    const origin = { by: self.key, made: Date.now(), came: Date.now(), position: inbox.begun }
    this.#put({ ...fields, ...origin, secret: hex(secret), isUsed: true, devices: devices.map(fingerprintOf) })
    // The room's copy of the key of the name can be missing after a restore.
    const note = { what: 'key', ...fields, nameKey: records.find(group)?.nameKey }
    for (const who of members) sender.note(who, note, secret, { isGroupKey: true })
    return secret
  }

  /**
   * Precedes this device's first post with another device's key. An erasure of the key's maker deletes their notes, but not this post,
   * so the author sends the key too.
   * @param {any} key @param {string[]} members @param {string[]} devices
   */
  #adopt(key, members, devices) {
    const { sender, readers, self } = this.#parts
    const { group, secret, by } = key
    this.#put({ ...key, devices: devices.map(fingerprintOf) })
    const others = members.filter((who) => !readers.of(who).able.includes(by))
    if (members.length > repeatsKeysMax || !others.includes(self.permalink)) return
    const note = { what: 'key', group, isResent: true }
    for (const who of others) {
      const forVersions = readers.of(who).versions + readers.of(self.permalink).versions
      sender.note(who, note, unhex(secret), { isGroupKey: true, forVersions })
    }
  }

  /**
   * A restore of the cluster or of this store may have lost the notes that hold these keys, so a member or a later recovery could not read
   * the posts that use them. They still open posts, but the next post gets a new key. Their positions no longer compare with those of newer keys.
   */
  retire() {
    for (const [, key] of this.#parts.state.under('groupkey/'))
      if (key.made > 0) this.#put({ ...key, made: 0, position: 0 })
  }

  /** @param {any} note @param {Uint8Array} secret @param {Facts} facts */
  async take({ group, audience, announced, isResent, nameKey }, secret, { device, time }) {
    const { inbox, posts, records } = this.#parts
    const record = records.find(group)
    if (record && isHexId(nameKey) && nameKey !== record.nameKey) records.put(group, record, nameKey)
    if (secret.length === 32 && !this.find(nameOfKey(secret))) {
      const digests = {
        audience: isHexId(audience) ? audience : '',
        announced: isHexId(announced) ? announced : undefined
      }
      // The sender of a key that was asked for need not be its maker, so it is never used for a post.
      const origin = isResent
        ? { made: 0, position: 0 }
        : { by: device, made: Math.min(time, Date.now()), position: inbox.begun }
      this.#put({ group, secret: hex(secret), ...digests, came: Date.now(), ...origin })
    }
    await posts.release(group)
  }

  /** A key from a removed device opens posts, but is not used for any. @param {string} name @param {any} key @param {boolean} isProven */
  takeHanded(name, key, isProven) {
    if (!this.find(name))
      this.#parts.state.set({ [`groupkey/${name}`]: isProven ? key : { ...key, by: undefined, devices: [] } })
  }

  /**
   * Marks a key as in use once its creator posts with it, because by then it has been sent to all members.
   * @param {any} key @param {string} device
   */
  noteUse(key, device) {
    if (!key.isUsed && key.by === device) this.#put({ ...key, isUsed: true })
  }

  /**
   * Requests a missing key from an author, an admin and this identity's other devices.
   * @param {string} group @param {string} name of the key of a post, or the link of the version that has named the group
   * @param {string} author of that post or version
   */
  ask(group, name, author) {
    const { sender, self, messenger, records } = this.#parts
    const note = { what: 'want', group, key: name }
    for (const who of [author, records.show(group).admins[0] ?? author, self.permalink]) {
      if (this.#asked.has(name + who)) continue
      this.#asked.add(name + who)
      if (who === self.permalink) messenger.tellOwn(note)
      else sender.note(who, note)
    }
  }

  /**
   * Sends a key again to a current device of a current member, if it was made for that device or its recovery key, or the member is this
   * identity.
   * @param {string} group @param {unknown} name @param {Facts} by
   */
  async answer(group, name, { from, device }) {
    const { attachment, directory, readers, sender, self, records } = this.#parts
    const record = records.find(group)
    const { named, nameKey } = (record && keysOf(record, [])) ?? {}
    if (device === self.key || !records.isMember(group, from) || typeof name !== 'string') return
    if (name === named) return this.#sendNameKey(group, nameKey, from, device)
    const key = this.find(name)
    if (key?.group !== group) return
    const { members } = records.peopleOf(group)
    await readers.refresh(await attachment.attached(), key.devices ? [from] : members)
    const addressees = addresseesOf(directory.known(from), device).map(fingerprintOf)
    const isEntitled =
      from === self.permalink ||
      (key.devices?.some((/** @type {any} */ each) => addressees.includes(each)) ??
        this.#audienceOf(this.#recipientsOf(group)).audience === key.audience)
    if (!isEntitled || !directory.known(from).devices.includes(device)) return
    sender.note(from, { what: 'key', group, isResent: true }, unhex(key.secret), {
      forDevice: device
    })
  }

  /** @param {string} group @param {string | undefined} nameKey @param {string} to @param {string} device */
  async #sendNameKey(group, nameKey, to, device) {
    const { attachment, directory, readers, sender } = this.#parts
    await readers.refresh(await attachment.attached(), [to])
    if (directory.known(to).devices.includes(device))
      sender.note(to, { what: 'key', group, nameKey }, undefined, { forDevice: device })
  }

  /**
   * Deletes old keys once the inbox has been read up to `time`. A key is superseded when a newer one is in use, or when
   * we leave.
   * @param {import('../clock.js').Times} time
   */
  forget(time) {
    const { state, posts, records } = this.#parts
    const all = state.under('groupkey/')
    const newest = new Map()
    for (const [, key] of all)
      if (key.isUsed && (!newest.has(key.group) || isNewer(key, newest.get(key.group)))) newest.set(key.group, key)
    const needed = new Set(posts.neededKeys)
    for (const [name, key] of all) {
      const isReplaced = newest.has(key.group) && isNewer(newest.get(key.group), key)
      if (needed.has(name) || (!isReplaced && records.isMember(key.group))) continue
      const superseded = earliest(key.superseded, time)
      if (hasPassed(superseded, lifetimeMs + graceMs, time)) state.shred({ [`groupkey/${name}`]: null })
      else if (!isSameJson(superseded, key.superseded)) this.#put({ ...key, superseded })
    }
  }
}
