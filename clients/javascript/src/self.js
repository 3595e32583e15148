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
const pairOf = (/** @type {string} */ seed) => keyPair(unhex(seed))

/**
 * Our identity, and its next versions. What is durable, under `identity`:
 *
 *   seeds        of this device; then, unless devices are equal, of those that it has invited
 *   update       the seed of the update key, if this device has it
 *   mayBeEqual   this release has made the identity
 *   entry        the seed of an invitation or a recovery key, which logs in until this device's own key is published; then `spent` is removed
 *   joined       of a later device: {as: the key that it came by, handed: position up to which history is handed over, old: end of the inbox then}
 */
export class Self {
  #device
  #inTurn = inTurn()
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
      handed = 0,
      old = 0
    } = attempt(() => JSON.parse(textOf(unbase64(invitation.trim())))) ?? {}
    if (!Array.isArray(keys) || ![permalink, seed, update ?? seed, ...keys].every(isHexId))
      throw wrong('The identity is not an invitation as addDevice() makes them')
    const as = hex(pairOf(seed).publicKey)
    const own =
      update && this.#device.options.messenger
        ? { seeds: [hex(random(32))], entry: seed, spent: as }
        : { seeds: [seed] }
    return {
      identity: { permalink, ...own, update, joined: { as, handed, old }, clientId: hex(random(8)) },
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

  /** Logged in with the key of an invitation or a paper: publishes this device's own. @param {Connection} connection */
  async enter(connection) {
    const { state, readers } = this.#device
    const { entry, lockKey, joined } = this.stored
    await readers.refresh(connection, [])
    const { recovery, devices } = await this.#newest(connection)
    if (lockKey) await this.keep({ update: hex(unlock(unhex(lockKey), recovery.subarray(32))) })
    if (!devices.includes(this.key)) await this.#change(connection, { add: this.pair, also: pairOf(entry) })
    state.shred({})
    await this.keep({ entry: undefined, lockKey: undefined, joined: { old: readers.inboxEnd, ...joined } })
  }

  /** What is left to publish, on each connection. @param {Connection} connection */
  async settle(connection) {
    const { spent } = this.stored
    if (spent) {
      if ((await this.#newest(connection)).devices.includes(spent)) await this.#change(connection, { remove: spent })
      await this.keep({ spent: undefined })
    }
    await this.#publishAgain(connection)
    await this.publishProfile(connection)
  }

  async addDevice() {
    const { attachment, keys, readers, messenger } = this.#device
    const connection = await attachment.attached()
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
    const connection = await this.#device.attachment.attached()
    await this.#device.messenger?.catchUp(connection) // its notes count no more afterwards
    await this.#change(connection, { remove: publicKey })
  }

  /** @param {{ history?: boolean, replace?: string }} how */
  async makeRecoveryKey({ history = false, replace }) {
    const { attachment, keys, readers, messenger } = this.#device
    const connection = await attachment.attached()
    await readers.refresh(connection, [])
    if (!readers.isOffered) throw new SignetError('wrong_format', 'A recovery key cannot be made yet')
    const paper = makePaper(this.permalink)
    const also = replace ? readPaper(replace).pair : undefined
    const recovery = join(paper.pair.publicKey, lock(paper.lockKey, unhex(this.stored.update ?? '')))
    // Once it is published it must reach its owner, since nothing else can replace it.
    const unsure = (error) => {
      throw Object.defineProperty(error, 'recoveryKey', { value: paper.text })
    }
    await this.#change(connection, { add: paper.pair, also, equals: true, recovery }).catch(unsure)
    if (also) await this.#change(connection, { remove: hex(also.publicKey) }).catch(unsure)
    if (history)
      await keys
        .publish(connection, paper.pair, paper.reading)
        .then(() => messenger?.handover.give(hex(paper.pair.publicKey), true))
        .catch(unsure)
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
      throw wrong('A profile is a string or a Uint8Array')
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
   * Publishes the next version, and returns it. `also` signs beside this device.
   * @param {Connection} connection
   * @param {{ add?: Pair, remove?: string, also?: Pair, equals?: boolean, profile?: Uint8Array, recovery?: Uint8Array, retired?: Uint8Array }} change
   */
  #change(connection, { add, remove, also, ...fields }) {
    return this.#inTurn(async () => {
      const previous = await this.#newest(connection)
      const { seeds, update } = this.stored
      const equals = previous.equals || Boolean(fields.equals)
      if (remove !== undefined && (!previous.devices.includes(remove) || remove === previous.paper))
        throw wrong(`${remove} is no device of this identity`)
      if (add && previous.devices.length === devicesMax)
        throw new SignetError('too_large', `An identity has at most ${devicesMax} devices: remove one`)
      const devices = [...previous.devices.filter((each) => each !== remove), ...(add ? [hex(add.publicKey)] : [])]
      const pairs = new Map(
        [...seeds.map(pairOf), add, also].filter(Boolean).map((pair) => [hex(pair.publicKey), pair])
      )
      const absent = devices.filter((each) => !pairs.has(each))
      if (!update || (absent.length > 0 && !equals)) {
        throw new SignetError(
          'not_authorized',
          'This device does not have the keys of all devices; the first device does'
        )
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
      const { bytes } = makeVersion({
        keys,
        previous,
        updateKey,
        profile: previous.profile,
        recovery: previous.recovery,
        ...fields,
        equals,
        leaving,
        absent: unhex(absent.join(''))
      })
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
          'The newest version of this identity had not been published, although a node said so. It is now'
        )
      )
    } catch (error) {
      if (error.code === 'version_conflict') await this.#device.state.save({ published: null })
      else if (!connection.isOver) this.#device.report(error)
    }
  }
}
