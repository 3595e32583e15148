// docs/protocol.md, section 17.3.
import { keyForGroup, keyNamedIn, noteType } from '../box.js'
import { hex, join, number, random, unbase64, unhex } from '../crypto.js'
import { isTooLong } from '../envelope.js'
import { SignetError } from '../errors.js'
import { draftOf } from '../message.js'
import { storedKey } from '../sender.js'
import { attempt, inParts, inTurn, isHexId, numberOf, permalinkOf, readLine, textOf, wrong } from '../values.js'
import { GroupKeys } from './group-keys.js'

/**
 * A count rises with each coming and going: odd is in, even is out.
 * @typedef {{ name: string, bot: string, counts: Record<string, number> }} Roster
 * @typedef {import('../message.js').Facts} Facts
 */

const membersMax = 1000
/** Above so many members there are neither marks nor signals. */
const closeCircleMax = 32
/** With padding and base64 it fits the text of a Say. */
const postBytesMax = 5300
const nameBytesMax = 120
const entriesAPost = 100
const heldMax = 1000
/** Even, so that whoever is in can be put out. */
const countMax = 0xfffffffe
/** A post fails for these now, and maybe not on the next connection. */
const passing = ['rate_limited', 'overloaded', 'unreachable']

const isIn = (count = 0) => count % 2 === 1
const ownerOf = (/** @type {string} */ id) => id.slice(0, 64)
const membersOf = (/** @type {Roster} */ { counts }) =>
  Object.keys(counts)
    .filter((who) => isIn(counts[who]))
    .sort()
const changesOf = (/** @type {Roster} */ { counts }) => Object.values(counts).reduce((sum, count) => sum + count, 0)
const packed = (/** @type {[string, number][]} */ entries) =>
  join(...entries.flatMap(([who, count]) => [unhex(who), number(count, 4)]))
const rosterNote = (/** @type {string} */ group, /** @type {Roster} */ { name, bot }) => ({
  what: 'roster',
  group,
  name,
  bot
})
const sorted = (/** @type {number} */ count) => String(count).padStart(15, '0')

/** Durable: `group/ID`, rosters; `post/ID…`, how far each has been read; `wish/…`, posts without a key yet; `held/…`, posts that cannot be judged yet. */
export class Groups {
  #device
  /** @type {Map<string, Roster>} */
  #rosters
  #waiters = new Map()
  #lastWish
  #inTurn = inTurn()
  #asked = new Set()
  #isReleasing = false
  keys

  /** @param {import('../device.js').Device} device */
  constructor(device) {
    this.#device = device
    this.#rosters = new Map(device.state.under('group/').map(([id, roster]) => [id, roster]))
    this.#lastWish = Number(device.state.under('wish/').at(-1)?.[0] ?? 0)
    this.keys = new GroupKeys(device)
  }

  /** @param {Error} error */
  end(error) {
    for (const { reject } of this.#waiters.values()) reject(error)
  }

  get pending() {
    return this.#device.state.under('wish/').filter(([, { isQuiet }]) => !isQuiet).length
  }

  get all() {
    return [...this.#rosters.keys()].map((id) => this.#show(id)).filter(({ isMember }) => isMember)
  }

  #show(id) {
    const roster = this.#rosters.get(id)
    return {
      id,
      name: roster.name,
      owner: ownerOf(id),
      members: membersOf(roster),
      isMember: isIn(roster.counts[this.#device.self.permalink])
    }
  }

  /** @param {string} id */
  joined(id) {
    const roster = this.#rosters.get(id)
    if (!isIn(roster?.counts[this.#device.self.permalink]))
      throw new SignetError('not_a_member', `This identity is not in the group ${id}`)
    return roster
  }

  /** The other members, if they are few. @param {string} id */
  closeCircle(id) {
    const members = this.#rosters.has(id) ? membersOf(this.#rosters.get(id)) : []
    return members.length > closeCircleMax ? [] : members.filter((who) => who !== this.#device.self.permalink)
  }

  /** The higher count stays, so no order and no repetition brings anybody back. @param {string} id @param {Partial<Roster>} news */
  merge(id, { name, bot, counts }) {
    const roster = this.#rosters.get(id) ?? { name, bot, counts: {} }
    const higher = Object.entries(counts).filter(
      ([who, count]) => Number.isInteger(count) && count > (roster.counts[who] ?? 0) && count <= countMax
    )
    if (higher.length === 0) return
    Object.assign(roster.counts, Object.fromEntries(higher))
    this.#rosters.set(id, roster)
    this.#device.state.set({ [`group/${id}`]: roster })
    this.#device.emit('group', this.#show(id))
  }

  // ---- what we do ---------------------------------------------------------------------------------------------------

  /** @param {string} name @param {string[]} members */
  async create(name, members) {
    const {
      attachment,
      self,
      options: { rooms = 'room' }
    } = this.#device
    if (typeof name !== 'string' || join(name).length > nameBytesMax)
      throw wrong(`The name of a group is a string of at most ${nameBytesMax} bytes`)
    const { bot } = await (await attachment.attached()).ask('readers', { bot: rooms })
    if (!isHexId(bot)) throw new SignetError('no_rooms', `The cluster has no bot named ${rooms}`)
    const id = `${self.permalink}/${hex(random(16))}`
    await this.#change(id, { name, bot, counts: {} }, [self.permalink, ...members], [])
    return this.#show(id)
  }

  /** @param {string} id @param {{ add?: string[], remove?: string[] }} change */
  change(id, { add = [], remove = [] }) {
    if (ownerOf(id) !== this.#device.self.permalink)
      throw new SignetError('not_authorized', 'Only who has made a group changes its members')
    if (remove.includes(ownerOf(id))) throw wrong('The owner goes with leaveGroup()')
    return this.#change(id, this.joined(id), add, remove)
  }

  async #change(id, roster, add, remove) {
    const { attachment, readers, sender } = this.#device
    const { name, bot, counts } = roster
    remove = remove.map(permalinkOf).filter((who) => isIn(counts[who]))
    add = [...new Set(add.map(permalinkOf))].filter((who) => !isIn(counts[who]))
    if (membersOf(roster).length + add.length - remove.length > membersMax)
      throw wrong(`A group has at most ${membersMax} members`)
    if (add.length > 0) await readers.refresh(await attachment.attached(), add)
    const unable = add.find((who) => !readers.of(who).readsNotes)
    if (unable)
      throw new SignetError('not_private', `${unable} has no device that takes part in groups; nothing was changed`, {
        to: unable
      })
    const changed = [
      ...add.map((who) => [who, (counts[who] ?? 0) + Number(!isIn(counts[who]))]),
      ...remove.map((who) => [who, counts[who] + Number(isIn(counts[who]))])
    ]
    for (const some of inParts(add, entriesAPost)) this.#tellRoom(bot, 'Admit', { room: id, add: some })
    for (const some of inParts(remove, entriesAPost)) this.#tellRoom(bot, 'Admit', { room: id, remove: some })
    this.merge(id, { name, bot, counts: Object.fromEntries(changed) })
    const note = rosterNote(id, roster)
    for (const who of remove) sender.note(who, note, packed([[who, counts[who]]]))
    const entries = add.length > 0 ? Object.entries(this.#rosters.get(id).counts) : changed
    await Promise.all(inParts(entries, entriesAPost).map((some) => this.postNote(id, note, packed(some))))
  }

  /** @param {string} id */
  leave(id) {
    return this.postNote(
      id,
      { what: 'leave', count: this.joined(id).counts[this.#device.self.permalink] + 1 },
      undefined,
      { isLast: true }
    )
  }

  #tellRoom(bot, type, wish) {
    this.#device.sender.send({ ...draftOf(bot, JSON.stringify(wish), { type, privacy: 'off' }), isQuiet: true })
  }

  /** @param {string} id @param {object} fields @param {Uint8Array} [bytes] @param {object} [more] */
  postNote(id, fields, bytes, more) {
    return this.post({
      ...draftOf(this.joined(id).bot, join(JSON.stringify(fields), '\n', bytes ?? ''), { type: noteType }),
      group: id,
      isQuiet: true,
      ...more
    })
  }

  /** @param {import('../message.js').Draft} draft */
  post(draft) {
    if (this.#device.closed) throw this.#device.closed
    if (unbase64(draft.body).length > postBytesMax || [draft.type, draft.contentType].some(isTooLong)) {
      throw new SignetError('too_large', `A message to a group holds ${postBytesMax} bytes`)
    }
    const wish = sorted(++this.#lastWish)
    const outcome = new Promise((resolve, reject) => this.#waiters.set(wish, { resolve, reject }))
    outcome.catch(() => {})
    this.#device.state.set({ [`wish/${wish}`]: draft })
    this.flush()
    return outcome
  }

  /** Gives posts their key, once it is known who has left meanwhile. */
  flush() {
    const {
      attachment: { connection },
      state,
      readers,
      messenger
    } = this.#device
    if (!connection) return
    this.#device.onTheSide(
      connection,
      this.#inTurn(async () => {
        const wishes = state.under('wish/')
        if (wishes.length === 0) return
        await messenger.catchUp(connection)
        await readers.refresh(
          connection,
          [...new Set(wishes.map(([, { group }]) => group))].flatMap((id) => membersOf(this.#rosters.get(id)))
        )
        if (this.#device.closed) return
        const secrets = new Map()
        for (const [wish, draft] of wishes) {
          const { resolve = () => {}, reject = (error) => this.#device.report(error) } = this.#waiters.get(wish) ?? {}
          this.#waiters.delete(wish)
          state.set({ [`wish/${wish}`]: null })
          this.#send(draft, secrets).then(resolve, reject)
        }
      })
    )
  }

  async #send(draft, secrets) {
    const { sender, self } = this.#device
    const id = draft.group
    const roster = this.joined(id)
    if (!secrets.has(id)) secrets.set(id, this.keys.choose(id, membersOf(roster), changesOf(roster)))
    const outcome = sender.send({ ...draft, sealed: storedKey(keyForGroup(secrets.get(id))) })
    if (draft.isLast) {
      this.#tellRoom(roster.bot, 'Leave', { room: id })
      this.merge(id, { counts: { [self.permalink]: roster.counts[self.permalink] + 1 } })
    }
    return outcome
  }

  // ---- what comes ---------------------------------------------------------------------------------------------------

  /** @param {any} note @param {Uint8Array} bytes @param {Facts} facts */
  async takeNote(note, bytes, facts) {
    const { self, sender } = this.#device
    const id = facts.group ?? note.group
    if (typeof id !== 'string' || !/^[0-9a-f]{64}\/[0-9a-f]{32}$/.test(id)) return
    const roster = this.#rosters.get(id)
    if (note.what === 'key') {
      this.keys.take(note, bytes, facts)
      await this.release(id)
    } else if (note.what === 'leave' && facts.group && note.count === roster.counts[facts.from] + 1) {
      this.merge(id, { counts: { [facts.from]: note.count } })
      // For who has come in since it was said.
      if (ownerOf(id) === self.permalink && isIn(roster.counts[self.permalink]))
        this.postNote(id, rosterNote(id, roster), packed([[facts.from, note.count]]))
    } else if (note.what === 'who' && ownerOf(id) === self.permalink && isIn(roster?.counts[facts.from])) {
      for (const some of inParts(Object.entries(roster.counts), 4 * membersMax))
        sender.note(facts.from, rosterNote(id, roster), packed(some))
    } else if (
      note.what === 'roster' &&
      facts.from === ownerOf(id) &&
      typeof note.name === 'string' &&
      isHexId(note.bot) &&
      bytes.length % 36 === 0
    ) {
      const entries = inParts(bytes, 36).map(
        (each) => /** @type {const} */ ([hex(each.subarray(0, 32)), numberOf(each.subarray(32))])
      )
      // A removed device may have put somebody out in time. It lets nobody in: the owner is asked.
      const believed = entries.filter(
        ([who, count]) =>
          !facts.fromRemovedDevice || (!isIn(count) && count === roster?.counts[who] + 1 && who !== facts.from)
      )
      if (facts.fromRemovedDevice) this.#askOwner(id)
      this.merge(id, { ...note, counts: Object.fromEntries(believed) })
      await this.release(id)
    }
  }

  /** Once for each state of the roster. Returns whether it has asked. */
  #askOwner(id) {
    const occasion = `${id} ${this.#rosters.has(id) && changesOf(this.#rosters.get(id))}`
    if (this.#asked.has(occasion)) return false
    this.#asked.add(occasion)
    this.#device.sender.note(ownerOf(id), { what: 'who', group: id })
    return true
  }

  /** What a room has passed on. @param {any} said @param {Facts} facts */
  async takeSaid({ room: id, signed, number }, { from: bot, index, position }) {
    const { state, self } = this.#device
    const post = { id, signed, number: attempt(() => Number(number)), bot, index, position, came: Date.now() }
    const roster = this.#rosters.get(id)
    if (roster && roster.bot !== bot) return
    const isMember = isIn(roster?.counts[self.permalink]) && !(position <= self.stored.joined?.old)
    const last = state.get(`post/${id}`)
    if (isMember && post.number > last + 1)
      this.#device.report(
        new SignetError('withheld', `Behind post ${last} of a group comes ${post.number}`, { group: id })
      )
    state.set({ [`post/${id}`]: post.number })
    if (await this.#open(post)) return
    const held = state.under('held/')
    state.set({ [`held/${sorted(position)}`]: post, ...(held.length >= heldMax && { [`held/${held[0][0]}`]: null }) })
    if (isMember)
      this.#device.report(
        new SignetError('unreadable', 'A post waits for its key or its roster', {
          group: id,
          reason: 'not_for_this_device'
        })
      )
  }

  /** Looks again at posts that came before their key or their roster. @param {string} [id] */
  async release(id) {
    if (this.#isReleasing) return
    const { state } = this.#device
    this.#isReleasing = true
    try {
      for (const [key, post] of state.under('held/'))
        if ((id ?? post.id) === post.id && (await this.#open(post, true))) state.set({ [`held/${key}`]: null })
    } finally {
      this.#isReleasing = false
    }
  }

  /** After a crash the last post comes again, at the same position. */
  #noteArrival(lane, n, position) {
    const last = this.#device.state.get(lane)
    if (n < last?.n || (n === last?.n && position !== last.position))
      throw new SignetError('replayed', 'It came before')
    this.#device.state.set({ [lane]: { n, position } })
  }

  /** False: it cannot be judged yet. */
  async #open({ id, signed, number, bot, index, position }, wasHeld = false) {
    const {
      receiver,
      messenger,
      attachment: { connection }
    } = this.#device
    let facts, key
    try {
      const entry = await receiver.check(signed)
      const say = JSON.parse(textOf(entry.object.body))
      if (entry.object.type !== 'Say' || say.room !== id || hex(entry.recipient) !== bot)
        throw new SignetError('moved', 'It was said elsewhere')
      if (wasHeld && messenger.history.find(hex(entry.link))) return true
      if (!wasHeld) this.#noteArrival(`post/${id}/${hex(entry.signingKey)}`, entry.n, position)
      const box = unbase64(say.text)
      key = this.keys.find(keyNamedIn(box))
      if (key?.group !== id) return false
      facts = Object.assign(receiver.open(entry, box, unhex(key.secret)), { group: id, number, index, position })
    } catch (cause) {
      if (!connection || connection.isOver || passing.includes(cause.code)) throw cause
      const reason = cause.reason ?? cause.code ?? 'malformed'
      this.#device.report(
        new SignetError('unreadable', `A post of a group does not hold (${reason})`, { cause, group: id, reason })
      )
      return true
    }
    const roster = this.#rosters.get(id)
    const isNote = facts.type === noteType
    if (
      !(isNote && facts.from === ownerOf(id) && readLine(facts.bytes).fields.what === 'roster') &&
      !isIn(roster?.counts[facts.from])
    ) {
      if (roster?.counts[facts.from] === undefined) this.#askOwner(id)
      return roster?.counts[facts.from] !== undefined
    }
    if (!isNote && key.changes > changesOf(roster) && this.#askOwner(id)) {
      this.#device.report(
        new SignetError(
          'withheld',
          'A member knows of a change of the group that has not come here; its owner is asked',
          { group: id }
        )
      )
    }
    this.keys.noteUse(key, facts.device)
    await messenger.take(facts)
    return true
  }
}
