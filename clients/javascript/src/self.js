import { base64, hex, join, keyPair, lock, random, readingPair, unbase64, unhex, unlock } from './crypto.js'
import { SignetError } from './errors.js'
import { makeVersion } from './identity.js'
import { makePaper, readPaper } from './paper.js'
import { attempt, inTurn, isHexId, textOf, wrong } from './values.js'

/**
 * @typedef {ReturnType<typeof keyPair>} Pair
 * @typedef {import('./connection.js').Connection} Connection
 */

const devicesMax = 15
const profileBytesMax = 7000
const versionBytesMax = 8192
/** So long a device that removes itself waits for its messages to leave. */
const sendingMsMax = 5000
const pairOf = (/** @type {string} */ seed) => keyPair(unhex(seed))

/**
 * Our identity, and its next versions. What is durable, under `identity`:
 *
 *   seeds        of this device; then, unless devices are equal, of those that it has invited
 *   update       the seed of the update key, if this device has it
 *   mayBeEqual   this release has made the identity
 *   entry        the seed of an invitation or a recovery key, which logs in until this device's own key is published; then `spent` is removed
 *   joined       of a later device: {as: the key that it came by, handed: position up to which history is handed over, old: end of the inbox then,
 *                read: how far other devices had read, entered: end of the inbox when its own key was published, expectsHistory}
 *
 * The row `unreturned` has the recovery keys that may be published, and that makeRecoveryKey() has not returned.
 */
export class Self {
  #device
  #inTurn = inTurn()
  #oneRecoveryKeyAtATime = inTurn()
  /** @type {string} */
  permalink
  /** @type {Pair} */
  pair
  /** The public key of this device, in hex. @type {string} */
  key
  stored

  /** @param {import('./device.js').Device} device */
  constructor(device) {
    this.#device = device
  }

  async load() {
    const {
      state,
      options: { identity, recoveryKey, profile }
    } = this.#device
    const given = recoveryKey ? this.#recover(recoveryKey) : identity && this.#accept(identity)
    const standing = state.get('identity')
    const isAnotherTry = given && standing?.entry && standing.entry !== given.identity.entry // the first code has never let it in
    if (!standing || isAnotherTry) await state.save(given || this.#create(profile ?? ''))
    this.stored = state.get('identity')
    this.permalink = this.stored.permalink
    this.pair = pairOf(this.stored.seeds[0])
    this.key = hex(this.pair.publicKey)
    if (given && given.identity.permalink !== this.permalink)
      throw wrong(`The store holds ${this.permalink}, the invitation is for another identity`)
    if (standing && !isAnotherTry && recoveryKey) {
      // A store from a backup lacks later keys. A recovery key with history opens what was sent to them.
      const [key] = given.reading
      const known = state.get('reading') ?? []
      if (!known.some(({ secret }) => secret === key.secret)) state.set({ reading: [key, ...known] })
    }
    // Only a change counts: else each start would undo what was set meanwhile.
    if (profile !== undefined && base64(join(profile)) !== state.get('profile/given')) {
      if (state.get('profile/given') !== undefined || this.isFirstDevice) this.wishProfile(profile)
      state.set({ 'profile/given': base64(join(profile)) })
    }
  }

  get isFirstDevice() {
    return this.stored.update !== undefined && !this.stored.joined
  }

  get login() {
    const { entry, clientId } = this.stored
    return {
      permalink: unhex(this.permalink),
      device: entry ? pairOf(entry) : this.pair,
      clientId: entry ? `${clientId}-entry` : clientId
    }
  }

  /** @param {object} changes */
  keep(changes) {
    this.stored = { ...this.stored, ...changes }
    return this.#device.state.save({ identity: this.stored })
  }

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

  #accept(invitation) {
    const {
      permalink,
      seed,
      update,
      keys = [],
      handed,
      old = 0
    } = attempt(() => JSON.parse(textOf(unbase64(invitation.trim())))) ?? {}
    if (!Array.isArray(keys) || ![permalink, seed, update ?? seed, ...keys].every(isHexId))
      throw wrong('identity must be an invitation that addDevice() has returned')
    const as = hex(pairOf(seed).publicKey)
    const joined = { as, handed: handed ?? 0, old, expectsHistory: handed !== undefined }
    const own =
      update && this.#device.options.messenger
        ? { seeds: [hex(random(32))], entry: seed, spent: as }
        : { seeds: [seed] }
    return {
      identity: { permalink, ...own, update, joined, clientId: hex(random(8)) },
      reading: keys.map((secret) => ({ secret, ended: Date.now() }))
    }
  }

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
    const { readers, inbox } = this.#device
    const { joined } = this.stored
    const isUnused = joined?.expectsHistory !== undefined && joined.entered === undefined && inbox.handled === 0
    if (!isUnused || !joined.old) return
    readers.distrust(this.permalink)
    await readers.refresh(connection, [this.permalink])
    if (!readers.of(this.permalink).shown[joined.as]) await this.keep({ joined: { ...joined, handed: 0, old: 0 } })
  }

  /** Logged in with the key of an invitation or a paper: publishes this device's own. @param {Connection} connection */
  async enter(connection) {
    const { state, readers, account, directory } = this.#device
    const { entry, lockKey, joined, spent } = this.stored
    await readers.refresh(connection, [])
    const { recovery, devices, paper } = await this.#newest(connection)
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
      const remove = isFull ? oldestFirst.find((each) => devices.includes(each) && each !== paper) : undefined
      await this.#change(connection, { add: this.pair, also: pairOf(entry), remove })
      if (remove) this.#device.messenger?.groups.announceRosters()
      // Another device may have saved since, and not yet for the new key.
      await account.load(connection, pairOf(entry))
    }
    await readers.refresh(connection, [])
    const since = lockKey ? { old: readers.inboxEnd, read: readers.inboxRead } : {}
    state.shred({})
    await this.keep({ entry: undefined, lockKey: undefined, joined: { ...since, ...joined } })
  }

  /** What is left to publish, on each connection. @param {Connection} connection */
  async settle(connection) {
    const { spent, joined } = this.stored
    if (joined && joined.entered === undefined)
      await this.keep({ joined: { ...joined, entered: this.#device.readers.inboxEnd } })
    if (spent) {
      if ((await this.#newest(connection)).devices.includes(spent)) await this.#change(connection, { remove: spent })
      await this.keep({ spent: undefined })
    }
    await this.#publishAgain(connection)
    await this.publishProfile(connection)
    // This publishes versions of other devices that a restore of the cluster has lost. Those devices cannot log in without them.
    if (this.#device.directory.known(this.permalink).versions > 1) await this.#newest(connection)
  }

  /** A messenger hands its history over with the position at which that ends. @returns {Promise<Connection>} */
  #attachedForHandover() {
    return this.#device.messenger?.handover.prepare() ?? this.#device.attachment.attached()
  }

  async addDevice() {
    const { account, keys, readers, messenger } = this.#device
    const connection = await this.#attachedForHandover()
    const [device, reading] = [keyPair(), readingPair()]
    await keys.announce(connection, { isRenewed: true })
    const earlier = keys.ended
    const isPrivate = readers.isOffered && keys.reads !== 0
    const retired = join(...earlier.map(({ publicKey }) => publicKey))
    const { equals } = await this.#change(connection, {
      add: device,
      retired,
      equals: isPrivate && this.stored.mayBeEqual
    })
    if (isPrivate) await keys.publish(connection, device, reading)
    await account.save(connection)
    const later = isPrivate && {
      update: equals ? this.stored.update : undefined,
      keys: [...earlier, reading].map(({ secret }) => hex(secret)),
      old: readers.inboxEnd,
      handed: await messenger?.handover.give(hex(device.publicKey))
    }
    return base64(join(JSON.stringify({ permalink: this.permalink, seed: hex(device.seed), ...later })))
  }

  /** @param {string} publicKey */
  async removeDevice(publicKey) {
    const { account, attachment, messenger, sender, receiver } = this.#device
    receiver.noteCall()
    const connection = await attachment.attached()
    await messenger?.catchUp(connection)
    if (publicKey === this.key) {
      // No other device may be left to do this afterwards.
      const links = await messenger?.groups.announceRosters()
      await account.save(connection, publicKey)
      await sender.whenIdle(sendingMsMax)
      return void (await this.#change(connection, { remove: publicKey, links }))
    }
    await this.#device.onTheSide(connection, account.load(connection))
    await this.#change(connection, { remove: publicKey })
    messenger?.groups.announceRosters()
    await account.save(connection)
  }

  /** @param {{ history?: boolean, replace?: string }} how */
  makeRecoveryKey(how) {
    return this.#oneRecoveryKeyAtATime(() => this.#makeRecoveryKey(how))
  }

  /** @param {{ history?: boolean, replace?: string }} how */
  async #makeRecoveryKey({ history = false, replace }) {
    const { account, directory, keys, readers, messenger, state } = this.#device
    const connection = await this.#attachedForHandover()
    await readers.refresh(connection, [])
    if (!readers.isOffered) throw new SignetError('wrong_format', 'This cluster does not support recovery keys yet')
    const paper = makePaper(this.permalink)
    const { paper: current, devices } = await this.#newest(connection)
    /** @type {string[]} */
    const unreturned = state.get('unreturned') ?? []
    const also = [...(replace ? [replace] : []), ...unreturned]
      .map((text) => readPaper(text).pair)
      .find(({ publicKey }) => hex(publicKey) === current)
    if (current && !also) throw wrong('There is a recovery key. To make another, pass it as `replace`')
    await state.save({ unreturned: [...unreturned, paper.text] })
    const recovery = join(paper.pair.publicKey, lock(paper.lockKey, unhex(this.stored.update ?? '')))
    // Once it is published it must reach its owner, since nothing else can replace it.
    const unsure = (error) => {
      throw Object.defineProperty(error, 'recoveryKey', { value: paper.text })
    }
    await this.#change(connection, { add: paper.pair, also, equals: true, recovery }).catch(unsure)
    // An interrupted call may have left the key that it was replacing.
    const replaced = devices.filter((key) => directory.versions(this.permalink).some((each) => each.paper === key))
    for (const remove of replaced) await this.#change(connection, { remove }).catch(unsure)
    if (history)
      await keys
        .publish(connection, paper.pair, paper.reading)
        .then(() => messenger?.handover.giveToRecoveryKey(hex(paper.pair.publicKey)))
        .catch(unsure)
    await account.save(connection)
    // The application must have the key before this write, so it is not awaited.
    state.shred({ unreturned: null })
    return paper.text
  }

  get profile() {
    const { state } = this.#device
    const wished = state.get('profile/wished')
    return wished === undefined ? (state.get('profile/known') ?? '') : textOf(unbase64(wished))
  }

  /** @param {string | Uint8Array} profile */
  wishProfile(profile) {
    if (typeof profile !== 'string' && !(profile instanceof Uint8Array))
      throw wrong('A profile must be a string or a Uint8Array')
    if (join(profile).length > profileBytesMax) throw wrong(`A profile has at most ${profileBytesMax} bytes`)
    this.#device.state.set({ 'profile/wished': base64(join(profile)) })
  }

  /** @param {Connection} connection */
  async publishProfile(connection) {
    const { state, directory } = this.#device
    const wished = state.get('profile/wished')
    if (
      wished === undefined &&
      state.get('profile/known') !== undefined &&
      directory.known(this.permalink).versions <= (state.get('profile/of') ?? 1)
    )
      return
    try {
      const { profile } = await this.#newest(connection)
      if (wished !== undefined && wished !== base64(profile))
        await this.#change(connection, { profile: unbase64(wished) })
    } finally {
      if (!connection.isOver && state.get('profile/wished') === wished) state.set({ 'profile/wished': null })
    }
  }

  async #newest(connection) {
    return this.#note(await this.#device.directory.fetch(connection, unhex(this.permalink)))
  }

  #note(versions) {
    this.#device.state.set({ 'profile/known': textOf(versions.at(-1).profile), 'profile/of': versions.length })
    return versions.at(-1)
  }

  /**
   * Publishes the next version, and returns it. `also` signs beside this device. `links` are messages of the removed device that it vouches for.
   * @param {Connection} connection
   * @param {{ add?: Pair, remove?: string, also?: Pair, links?: string[], equals?: boolean, profile?: Uint8Array, recovery?: Uint8Array, retired?: Uint8Array }} change
   */
  #change(connection, { add, remove, also, links = [], ...fields }) {
    return this.#inTurn(async () => {
      const previous = await this.#newest(connection)
      const { seeds, update } = this.stored
      const equals = previous.equals || Boolean(fields.equals)
      if (remove !== undefined && (!previous.devices.includes(remove) || remove === previous.paper))
        throw wrong(`${remove} is not a device of this identity`)
      if (add && !remove && previous.devices.length === devicesMax)
        throw new SignetError('too_large', `An identity has at most ${devicesMax} devices: remove one`)
      const devices = [...previous.devices.filter((each) => each !== remove), ...(add ? [hex(add.publicKey)] : [])]
      if (devices.length === 0)
        throw wrong('The last device of an identity cannot be removed; add another device or a recovery key first')
      const pairs = new Map(
        [...seeds.map(pairOf), add, also].filter(Boolean).map((pair) => [hex(pair.publicKey), pair])
      )
      const absent = devices.filter((each) => !pairs.has(each))
      if (!update || (absent.length > 0 && !equals)) {
        throw new SignetError('not_authorized', 'Only the first device of this identity can change it')
      }
      if (fields.recovery && previous.paper && !pairs.has(previous.paper))
        throw wrong('There is a recovery key. To make another, pass it as `replace`')
      // Durable first: an identity with a key that nobody has could never change again.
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
      const make = (/** @type {Uint8Array} */ cutoff) =>
        makeVersion({ ...next, absent: unhex(absent.join('')), cutoff }).bytes
      const bytesMax = remove && versionBytesMax - make(undefined).length - 32
      const bytes = make(remove && (await this.#device.removals.describe(connection, remove, { links, bytesMax })))
      const newest = this.#note(await this.#device.directory.publish(connection, unhex(this.permalink), bytes))
      if (remove === this.key) return newest // the store is being closed
      this.#device.state.shred({ published: base64(bytes) })
      await this.keep(equals ? { seeds: seeds.slice(0, 1) } : {})
      return newest
    })
  }

  /** A node can show a version that it keeps to itself. So each one that we attach to is asked for our newest, and told of it. */
  async #publishAgain(connection) {
    const published = this.#device.state.get('published')
    if (!published) return
    const self = unhex(this.permalink)
    try {
      if (await this.#device.directory.shows(connection, self, unbase64(published))) return
      await this.#device.directory.publish(connection, self, unbase64(published))
      this.#device.report(
        new SignetError(
          'untrue',
          'The newest version of this identity had not been published, although a node said so; it has been published now'
        )
      )
    } catch (error) {
      if (error.code === 'version_conflict') await this.#device.state.save({ published: null })
      else if (!connection.isOver) this.#device.report(error)
    }
  }
}
