import { base64, hex, join, keyPair, random, unbase64, unhex, unlock } from './crypto.js'
import { SignetError, expiredInvitationError } from './errors.js'
import { makeVersion } from './identity.js'
import { readPaper } from './paper.js'
import { notLoaded } from './parts.js'
import { missingStore } from './store-format.js'
import { attempt, hasRecoveryKeyError, inTurn, isHexId, textOf, wrong } from './values.js'

/**
 * @typedef {ReturnType<typeof keyPair>} Pair
 * @typedef {import('./connection.js').Connection} Connection
 */

const devicesMax = 15
const profileBytesMax = 7000
const versionBytesMax = 8192
const pairOf = (/** @type {string} */ seed) => keyPair(unhex(seed))

/**
 * Holds this identity and publishes its new versions. Durable, under `identity`:
 *
 *   seeds        of this device; then, unless devices are equal, of those that it has invited
 *   update       the seed of the update key, if this device has it
 *   mayBeEqual   Stored data: absent if a client of 0.1.0 has made the identity
 *   entry        the seed of an invitation or a recovery key, which logs in until this device's own key is published; then `spent` is removed
 *   abandoned    the keys of earlier attempts to join with another entry, which may have been published; they are removed
 *   joined       of a later device: {as: the key that it joined with, handed: position up to which history is handed over, old: end of the inbox then,
 *                read: how far other devices had read, entered: end of the inbox when its own key was published, expectsHistory,
 *                expires: of its invitation, until that has been used}
 */
export class Self {
  static uses = /** @type {const} */ ([
    'account',
    'clock',
    'directory',
    'inbox',
    'invitations',
    'layers',
    'options',
    'ownDevices',
    'readers',
    'removals',
    'report',
    'state'
  ])

  #parts
  #inTurn = inTurn()
  /** @type {string} */
  permalink = notLoaded
  /** @type {Pair} */
  pair = notLoaded
  /** The public key of this device, in hex. @type {string} */
  key = notLoaded
  stored = notLoaded
  #hasSetProfile = false

  /** @param {import('./parts.js').Parts<typeof Self.uses>} parts */
  constructor(parts) {
    this.#parts = parts
  }

  async load() {
    const {
      state,
      options: { identity, recoveryKey, profile, create = true }
    } = this.#parts
    const given = recoveryKey ? this.#recover(recoveryKey) : identity && this.#accept(identity)
    const existing = state.get('identity')
    if (!existing && !given && !create) throw missingStore()
    // The earlier invitation or recovery key never completed a login, so a different one may replace it.
    const isAnotherTry =
      given &&
      (existing?.entry
        ? existing.entry !== given.identity.entry
        : existing?.joined?.expires && existing.joined.as !== given.identity.joined.as)
    if (isAnotherTry && existing.entry && existing.permalink === given.identity.permalink)
      Object.assign(given.identity, {
        abandoned: [...(existing.abandoned ?? []), hex(pairOf(existing.seeds[0]).publicKey)]
      })
    if (!existing || isAnotherTry) await state.save(given || this.#create(profile ?? ''))
    this.stored = state.get('identity')
    this.permalink = this.stored.permalink
    this.pair = pairOf(this.stored.seeds[0])
    this.key = hex(this.pair.publicKey)
    if (given && given.identity.permalink !== this.permalink)
      throw new SignetError(
        'invalid_argument',
        `The store holds ${this.permalink}, the ${recoveryKey ? 'recovery key' : 'invitation'} is for another identity`,
        { reason: 'other_identity' }
      )
    if (existing && !isAnotherTry && recoveryKey) {
      // A store from a backup lacks later keys. A recovery key with history opens what was sent to them.
      const [key] = given.reading
      const known = state.get('reading') ?? []
      if (!known.some((/** @type {any} */ { secret }) => secret === key.secret)) state.set({ reading: [key, ...known] })
    }
    // The option applies only when it changes. Otherwise each start would overwrite a profile that was set since.
    if (profile !== undefined && base64(join(profile)) !== state.get('profile/given')) {
      if (state.get('profile/given') !== undefined || this.isFirstDevice) this.wishProfile(profile)
      state.set({ 'profile/given': base64(join(profile)) })
    }
  }

  get isFirstDevice() {
    return this.stored.update !== undefined && !this.stored.joined
  }

  get login() {
    const { clientId, joined } = this.stored
    // A device that was interrupted after it had published its own key no longer needs its invitation.
    const isLate = Date.now() >= joined?.expires && this.identity.devices.includes(this.key)
    const entry = isLate ? undefined : this.stored.entry
    return {
      permalink: unhex(this.permalink),
      device: entry ? pairOf(entry) : this.pair,
      clientId: entry ? `${clientId}-entry` : clientId
    }
  }

  /** @param {object} changes */
  keep(changes) {
    this.stored = { ...this.stored, ...changes }
    return this.#parts.state.save({ identity: this.stored })
  }

  /** @param {string | Uint8Array} profile */
  #create(profile) {
    const [update, device] = [keyPair(), keyPair()]
    const first = makeVersion({
      keys: [
        { purpose: 'update', pair: update },
        { purpose: 'sign', pair: device }
      ],
      profile: join(profile)
    })
    const identity = {
      permalink: hex(first.link),
      seeds: [hex(device.seed)],
      update: hex(update.seed),
      unpublished: base64(first.bytes),
      mayBeEqual: true
    }
    return {
      identity: { ...identity, clientId: hex(random(8)) },
      firstVersion: identity.unpublished,
      'profile/given': base64(join(profile)),
      'profile/known': textOf(join(profile))
    }
  }

  /** @param {string} invitation */
  #accept(invitation) {
    const {
      permalink,
      seed,
      update,
      keys = [],
      handed,
      expires,
      old = 0
    } = attempt(() => JSON.parse(textOf(unbase64(invitation.trim())))) ?? {}
    if (!Array.isArray(keys) || ![permalink, seed, update ?? seed, ...keys].every(isHexId))
      throw wrong('identity must be an invitation that addDevice() has returned')
    const as = hex(pairOf(seed).publicKey)
    const joined = { as, handed: handed ?? 0, old, expires, expectsHistory: handed !== undefined }
    const own =
      update && this.#parts.options.messenger ? { seeds: [hex(random(32))], entry: seed, spent: as } : { seeds: [seed] }
    return {
      identity: { permalink, ...own, update, joined, clientId: hex(random(8)) },
      reading: keys.map((secret) => ({ secret, ended: Date.now() }))
    }
  }

  /** @param {string} text */
  #recover(text) {
    const { permalink, pair, lockKey, reading } = readPaper(text)
    const joined = { as: hex(pair.publicKey), handed: 0 }
    return {
      identity: {
        permalink,
        seeds: [hex(random(32))],
        entry: hex(pair.seed),
        lockKey: hex(lockKey),
        joined,
        clientId: hex(random(8))
      },
      reading: [{ secret: hex(reading.secret), ended: Date.now(), isOnPaper: true }]
    }
  }

  /**
   * An invitation names inbox positions, which a restored cluster gives to other messages. Such a restore has also lost the encryption
   * key that was announced for the invitation, and nobody else can announce it again. The device then skips no message.
   * @param {Connection} connection
   */
  async checkInvitation(connection) {
    const { readers, inbox } = this.#parts
    const { joined } = this.stored
    if (joined?.expires) await this.#checkExpiry(connection, joined.expires)
    const isUnused = joined?.expectsHistory !== undefined && joined.entered === undefined && inbox.handled === 0
    if (!isUnused || !joined.old) return
    readers.distrust(this.permalink)
    await readers.refresh(connection, [this.permalink])
    if (!readers.of(this.permalink).shown[joined.as]) await this.keep({ joined: { ...joined, handed: 0, old: 0 } })
  }

  /** @param {Connection} connection @param {number} expires */
  async #checkExpiry(connection, expires) {
    const { readers, clock } = this.#parts
    await readers.refresh(connection, [this.permalink])
    const hasEntered = this.stored.entry
      ? this.identity.devices.includes(this.key)
      : readers.of(this.permalink).shown[this.key] > 1
    if (!hasEntered && clock.now >= expires) throw connection.drop(expiredInvitationError())
  }

  /**
   * Publishes this device's own key, while logged in with an invitation or a recovery key.
   * @param {Connection} connection
   */
  async enter(connection) {
    const { state, readers, account, directory } = this.#parts
    const { entry, lockKey, joined, spent } = this.stored
    await readers.refresh(connection, [])
    const { recovery, devices, paper } = await this.newest(connection)
    if (lockKey) await this.keep({ update: hex(unlock(unhex(lockKey), recovery.subarray(32))) })
    await account.load(connection, pairOf(entry))
    const isFull = devices.length === devicesMax && !devices.includes(this.key)
    if (isFull && spent) {
      // There is no place for another key, so this device keeps that of its invitation.
      Object.assign(this.pair, pairOf(entry))
      this.key = spent
      state.shred({})
      return this.keep({ seeds: [entry], entry: undefined, spent: undefined })
    }
    if (!devices.includes(this.key)) {
      const oldestFirst = directory.versions(this.permalink).flatMap((version) => version.devices)
      const removable = oldestFirst.filter((each) => devices.includes(each) && each !== paper)
      const remove = isFull ? ((await this.#findInvitation(connection, removable)) ?? removable[0]) : undefined
      await this.change(connection, { add: this.pair, also: pairOf(entry), remove })
      // Another device may have saved since, and not yet for the new key.
      await account.load(connection, pairOf(entry))
    }
    await readers.refresh(connection, [])
    const since = lockKey ? { old: readers.inboxEnd, read: readers.inboxRead } : {}
    state.shred({})
    await this.keep({ entry: undefined, lockKey: undefined, joined: { ...since, ...joined, expires: undefined } })
  }

  /** The first of these keys that is an unused invitation. @param {Connection} connection @param {string[]} keys */
  async #findInvitation(connection, keys) {
    const { readers, invitations } = this.#parts
    await readers.refresh(connection, [this.permalink])
    for (const key of keys) if (await invitations.isUnused(connection, key)) return key
  }

  /** Publishes pending identity changes. Runs on each connection. @param {Connection} connection */
  async settle(connection) {
    const { spent, joined, abandoned } = this.stored
    if (joined && joined.entered === undefined)
      await this.keep({ joined: { ...joined, entered: this.#parts.readers.inboxEnd, expires: undefined } })
    if (spent) {
      if ((await this.newest(connection)).devices.includes(spent)) await this.change(connection, { remove: spent })
      await this.keep({ spent: undefined })
    }
    for (const key of abandoned ?? [])
      if ((await this.newest(connection)).devices.includes(key)) await this.change(connection, { remove: key })
    if (abandoned) await this.keep({ abandoned: undefined })
    await this.#publishAgain(connection)
    await this.publishProfile(connection)
    // This publishes versions of other devices that a restore of the cluster has lost. Those devices cannot log in without them.
    if (this.identity.versions > 1) await this.newest(connection)
  }

  /** Whether this device has joined with a recovery key. */
  get isRecovered() {
    return this.stored.joined?.read !== undefined
  }

  /** The newest version of this identity that is known. */
  get identity() {
    return this.#parts.directory.known(this.permalink)
  }

  get profile() {
    const { state } = this.#parts
    const pending = state.get('profile/wished')
    return pending === undefined ? (state.get('profile/known') ?? '') : textOf(unbase64(pending))
  }

  /** @param {string | Uint8Array} profile */
  wishProfile(profile) {
    if (typeof profile !== 'string' && !(profile instanceof Uint8Array))
      throw wrong('A profile must be a string or a Uint8Array')
    if (join(profile).length > profileBytesMax) throw wrong(`A profile has at most ${profileBytesMax} bytes`)
    this.#hasSetProfile = true
    this.#parts.state.set({
      'profile/wished': base64(join(profile)),
      'profile/after': this.#parts.state.get('profile/of') ?? 1
    })
  }

  /** A store that was restored from a backup must not publish its pending profile over a later one. @param {string} pending */
  #wasPublished(pending) {
    const { directory, state } = this.#parts
    const after = this.#hasSetProfile ? Infinity : (state.get('profile/after') ?? Infinity)
    const versions = directory.versions(this.permalink)
    return versions
      .slice(after)
      .some(({ profile, signers }) => base64(profile) === pending && signers.includes(this.key))
  }

  /** @param {Connection} connection */
  async publishProfile(connection) {
    const { state } = this.#parts
    const pending = state.get('profile/wished')
    if (
      pending === undefined &&
      state.get('profile/known') !== undefined &&
      this.identity.versions <= (state.get('profile/of') ?? 1)
    )
      return
    try {
      const { profile } = await this.newest(connection)
      if (pending !== undefined && pending !== base64(profile) && !this.#wasPublished(pending))
        await this.change(connection, { profile: unbase64(pending) })
    } finally {
      if (!connection.isOver && state.get('profile/wished') === pending) state.set({ 'profile/wished': null })
    }
  }

  /** @param {Connection} connection */
  async newest(connection) {
    return this.#cacheProfile(await this.#parts.directory.fetch(connection, unhex(this.permalink)))
  }

  /** @param {any[]} versions @returns {{ devices: string[] } & Record<string, any>} */
  #cacheProfile(versions) {
    this.#parts.state.set({ 'profile/known': textOf(versions.at(-1).profile), 'profile/of': versions.length })
    return versions.at(-1)
  }

  /**
   * Publishes the next version, and returns it. `also` signs beside this device.
   * @param {Connection} connection
   * @param {{ add?: Pair, remove?: string, also?: Pair, equals?: boolean, profile?: Uint8Array, recovery?: Uint8Array, retired?: Uint8Array }} change
   */
  change(connection, { add, remove, also, ...fields }) {
    return this.#inTurn(async () => {
      const versions = await this.#parts.directory.fetch(connection, unhex(this.permalink))
      const previous = this.#cacheProfile(versions)
      const { seeds, update, spent } = this.stored
      // The key of an invitation signs the version that adds it, and the one with which a device enters.
      if (also && versions.filter((/** @type {any} */ { signers }) => signers.includes(spent)).length > 1)
        throw connection.drop(new SignetError('login_refused', 'Another device has used the invitation'))
      const equals = previous.equals || Boolean(fields.equals)
      if (remove !== undefined && remove === previous.paper)
        throw wrong(
          'The recovery key is not a device that can be removed; replace it with makeRecoveryKey({ replace })'
        )
      if (remove !== undefined && !previous.devices.includes(remove))
        throw wrong(`${remove} is not a device of this identity`)
      if (add && !remove && previous.devices.length === devicesMax)
        throw new SignetError('too_large', `An identity has at most ${devicesMax} devices: remove one`)
      const devices = [...previous.devices.filter((each) => each !== remove), ...(add ? [hex(add.publicKey)] : [])]
      const pairs = new Map(
        [...seeds.map(pairOf), add, also].filter(Boolean).map((pair) => [hex(pair.publicKey), pair])
      )
      const absent = devices.filter((each) => !pairs.has(each))
      if (!update || (absent.length > 0 && !equals)) {
        throw new SignetError('not_authorized', 'Only the first device of this identity can change it')
      }
      if (fields.recovery && previous.paper && !pairs.has(previous.paper)) throw hasRecoveryKeyError()
      // Store the key first: an identity with a key that nobody has could never change again.
      if (add && !equals) await this.keep({ seeds: [...seeds, hex(add.seed)] })
      const updateKey = pairOf(update)
      const leaving = equals && remove === this.key
      const signers = [...devices.filter((each) => pairs.has(each)), ...(leaving ? [remove] : [])]
      const keys = [
        { purpose: 'update', pair: updateKey },
        ...signers.map((each) => ({ purpose: 'sign', pair: pairs.get(each) }))
      ]
      const { profile, recovery } = previous
      const next = { keys, previous, updateKey, profile, recovery, ...fields, equals, leaving }
      const make = (/** @type {Uint8Array | undefined} */ cutoff) =>
        makeVersion({ ...next, absent: unhex(absent.join('')), cutoff }).bytes
      const bytesMax = remove ? versionBytesMax - make(undefined).length - 32 : 0
      const bytes = make(remove ? await this.#parts.removals.describe(connection, remove, bytesMax) : undefined)
      const newest = this.#cacheProfile(await this.#parts.directory.publish(connection, unhex(this.permalink), bytes))
      if (remove === this.key) return newest // the store is being closed
      if (add || remove) this.#parts.ownDevices.tellOthers()
      if (remove) this.#parts.layers.tell('devicesChanged')
      this.#parts.state.shred({ published: base64(bytes) })
      await this.keep(equals ? { seeds: seeds.slice(0, 1) } : {})
      return newest
    })
  }

  /**
   * A node can report a version as published without replicating it. So each connection checks for our newest version,
   * and publishes it again if it is missing.
   * @param {Connection} connection
   */
  async #publishAgain(connection) {
    const published = this.#parts.state.get('published')
    if (!published) return
    const self = unhex(this.permalink)
    try {
      if (await this.#parts.directory.shows(connection, self, unbase64(published))) return
      await this.#parts.directory.publish(connection, self, unbase64(published))
      this.#parts.report(
        new SignetError(
          'untrue',
          'The newest version of this identity had not been published, although a node said so; it has been published now'
        )
      )
    } catch (/** @type {any} */ error) {
      if (error.code === 'version_conflict') await this.#parts.state.save({ published: null })
      else if (!connection.isOver) this.#parts.report(error)
    }
  }
}
