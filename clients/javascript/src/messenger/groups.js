// docs/protocol.md, section 17.3: changing groups, and posting to them.
import { noteType } from '../box.js'
import { base64, hex, join, number, random, unbase64, unhex } from '../crypto.js'
import { isTooLong } from '../envelope.js'
import { SignetError } from '../errors.js'
import { draftOf } from '../message.js'
import { attempt, inParts, inTurn, isGroupId, isHexId, numberOf, permalinkOf, sortable, wrong } from '../values.js'
import { GroupKeys } from './group-keys.js'
import { Rosters, changesOf, isIn, membersOf, ownerOf } from './rosters.js'
import { Unannounced } from './unannounced.js'

/**
 * @typedef {import('./rosters.js').Roster} Roster
 * @typedef {import('../message.js').Facts} Facts
 */

const membersMax = 1000
/** Above so many members there are neither marks nor signals. */
const closeCircleMax = 32
/** With padding and base64 it fits the text of a Say. */
const postBytesMax = 5300
const nameBytesMax = 120
const entriesAPost = 100

const packed = (/** @type {[string, number][]} */ entries) =>
  join(...entries.flatMap(([who, count]) => [unhex(who), number(count, 4)]))
/** @type {(bytes: Uint8Array) => [string, number][]} */
const unpacked = (bytes) => inParts(bytes, 36).map((each) => [hex(each.subarray(0, 32)), numberOf(each.subarray(32))])
const formerMembersOf = (/** @type {Roster} */ { counts }) => Object.keys(counts).filter((who) => !isIn(counts[who]))
const rosterNote = (/** @type {string} */ group, /** @type {Roster} */ { name, bot }) => ({
  what: 'roster',
  group,
  name,
  bot
})

/** @param {unknown} members */
function checkList(members) {
  if (!Array.isArray(members)) throw wrong('Pass the members of a group as an array of permalinks')
}

/** Durable: `wish/…`, posts without a key yet. */
export class Groups {
  #device
  #waiters = new Map()
  #lastDraft
  /** The names of the waiting posts that an earlier run has left. @type {Set<string>} */
  #earlier
  #inTurn = inTurn()
  #asked = new Set()
  #unannounced
  rosters
  keys

  /** @param {import('../device.js').Device} device */
  constructor(device) {
    this.#device = device
    this.#lastDraft = Number(device.state.under('wish/').at(-1)?.[0] ?? 0)
    this.#earlier = new Set(device.state.under('wish/').map(([name]) => name))
    this.#unannounced = new Unannounced(device)
    this.rosters = new Rosters(device)
    this.keys = new GroupKeys(device)
  }

  /** @param {Error} error */
  end(error) {
    for (const { reject } of this.#waiters.values()) reject(error)
  }

  get pending() {
    return this.#device.state.under('wish/').filter(([, { isQuiet }]) => !isQuiet).length
  }

  /** The other members, if they are few. @param {string} id */
  closeCircle(id) {
    const members = this.rosters.find(id) ? membersOf(this.rosters.find(id)) : []
    return members.length > closeCircleMax ? [] : members.filter((who) => who !== this.#device.self.permalink)
  }

  /** @param {string} name @param {string[]} members */
  async create(name, members) {
    const {
      attachment,
      self,
      options: { rooms = 'room' }
    } = this.#device
    if (typeof name !== 'string' || join(name).length > nameBytesMax)
      throw wrong(`The name of a group must be a string of at most ${nameBytesMax} bytes`)
    checkList(members)
    const { bot } = await (await attachment.attached()).ask('readers', { bot: rooms })
    const noRooms = () => new SignetError('no_rooms', `The cluster has no bot named ${rooms}`)
    if (!isHexId(bot)) throw noRooms()
    const id = `${self.permalink}/${hex(random(16))}`
    try {
      await this.#change(id, { name, bot, counts: {} }, [self.permalink, ...members], [])
    } catch (error) {
      if (error.code !== 'not_for_here') throw error
      // The name of a removed bot still resolves. Nobody has been told of the group, so it ends without members.
      const counts = Object.fromEntries(membersOf(this.rosters.find(id)).map((who) => [who, 2]))
      this.rosters.merge(id, { counts })
      this.#unannounced.confirm(id, counts)
      throw noRooms()
    }
    return this.rosters.show(id)
  }

  /** @param {string} id @param {{ add?: string[], remove?: string[] }} change */
  async change(id, change) {
    const { add = [], remove = [], ...others } = change
    const [unknown] = Object.keys(others)
    if (unknown && !change.add && !change.remove) throw wrong(`A change of a group has add or remove, not ${unknown}`)
    const { attachment, messenger, self } = this.#device
    if (ownerOf(id) !== self.permalink)
      throw new SignetError('not_authorized', 'Only the owner of a group can change its members')
    for (const list of [add, remove]) checkList(list)
    if (remove.includes(ownerOf(id))) throw wrong('The owner cannot be removed, but can call leaveGroup()')
    // The counts must follow those of the owner's other devices.
    this.#device.receiver.noteCall()
    if (attachment.connection) await messenger.catchUp(attachment.connection).catch(() => {})
    return this.#change(id, this.rosters.joined(id), add, remove)
  }

  /** @param {string} id @param {Roster} roster @param {string[]} add @param {string[]} remove */
  async #change(id, roster, add, remove) {
    const { account, attachment, readers } = this.#device
    const { name, bot } = roster
    const countOf = (/** @type {string} */ who) => this.rosters.find(id)?.counts[who] ?? 0
    remove = [...new Set(remove.map(permalinkOf))].filter((who) => isIn(countOf(who)))
    const named = [...new Set(add.map(permalinkOf))]
    add = named.filter((who) => !isIn(countOf(who)))
    // A listed member may have left without the owner's knowledge, so their count must exceed that of a leave.
    const renewed = named.filter((who) => isIn(countOf(who)) && who !== ownerOf(id) && !remove.includes(who))
    if (membersOf(roster).length + add.length - remove.length > membersMax)
      throw wrong(`A group has at most ${membersMax} members`)
    if (add.length > 0) await readers.refresh(await attachment.attached(), add)
    const unable = add.find((who) => !readers.of(who).readsNotes || readers.of(who).isAbsent)
    if (unable) {
      const { isAbsent, versions } = readers.of(unable)
      const why = isAbsent || versions === 0 ? 'is unknown or was erased' : 'has no device that supports groups'
      throw new SignetError('not_private', `${unable} ${why}; nothing was changed`, {
        to: unable,
        advice: 'Check the permalink. Each member must have logged in once with the JavaScript client.'
      })
    }
    const admitted = [...add, ...renewed]
    const stepOf = (/** @type {string} */ who) => Number(admitted.includes(who)) + Number(isIn(countOf(who)))
    /** @type {[string, number][]} */
    const changed = [...admitted, ...remove].map((who) => [who, countOf(who) + stepOf(who)])
    // The application may be repeating a call that has changed the roster and then failed.
    const isRepeated = add.length + remove.length === 0 && this.#unannounced.has(id)
    this.#admit(id, bot, admitted, remove)
    this.rosters.apply(id, { name, bot, counts: Object.fromEntries(changed) }, { isFinal: false })
    for (const who of remove) this.#tellRemoval(id, who)
    this.#unannounced.add(id, Object.fromEntries(changed))
    if (isRepeated) this.#admitAll(id)
    await this.#postRoster(id, admitted.length > 0 || isRepeated ? undefined : changed)
    await account.flush()
  }

  /** Another device may have added a member again before this one, without knowing that, removed them. @param {string} id */
  #repeatOverriddenRemovals(id) {
    const overridden = this.#unannounced.takeUnsentRemovals(id).filter((who) => this.rosters.isMember(id, who))
    // If the room refuses the change, its repair announces it.
    if (overridden.length > 0 && this.rosters.isMember(id))
      this.#change(id, this.rosters.find(id), [], overridden).catch(() => {})
  }

  /** @param {string} id @param {string} who */
  #tellRemoval(id, who) {
    const roster = this.rosters.find(id)
    const membership = `removed ${id.slice(65)} ${roster.counts[who]}`
    this.#device.sender.note(who, rosterNote(id, roster), packed([[who, roster.counts[who]]]), { membership })
  }

  /** @param {string} id @param {[string, number][]} [entries] */
  #postRoster(id, entries = Object.entries(this.rosters.find(id).counts)) {
    const note = rosterNote(id, this.rosters.find(id))
    return Promise.all(
      inParts(entries, entriesAPost).map((some) =>
        this.postNote(id, note, packed(some), { membership: base64(packed(some)) })
      )
    )
  }

  /**
   * Members let nobody in on the word of a removed device, so the owner repeats its rosters at each removal.
   * Resolves with the links of those posts.
   * @returns {Promise<string[]>}
   */
  async announceRosters() {
    const own = this.rosters.all.filter(({ owner }) => owner === this.#device.self.permalink)
    const posted = await Promise.allSettled(own.map(({ id }) => this.#postRoster(id)))
    return posted.flatMap((each) => (each.status === 'fulfilled' ? each.value.map(({ link }) => link) : []))
  }

  /** Makes the room's list of members that of the roster again. Only the owner can. @param {string} id */
  requestRepair(id) {
    const { self, sender } = this.#device
    if (ownerOf(id) !== self.permalink)
      return void sender.note(ownerOf(id), { what: 'who', group: id, isRefused: true })
    this.#admitAll(id)
    if (this.rosters.isMember(id)) this.#postRoster(id).catch(() => {})
  }

  /** @param {string} id */
  #admitAll(id) {
    const roster = this.rosters.find(id)
    const former = formerMembersOf(roster)
    this.#device.messenger.lateMembers.noteRepair(id, former)
    this.#admit(id, roster.bot, membersOf(roster), former)
  }

  /** @param {string} id @param {string} bot @param {string[]} add @param {string[]} remove */
  #admit(id, bot, add, remove) {
    for (const some of inParts(add, entriesAPost)) this.#tellRoom(bot, 'Admit', { room: id, add: some })
    for (const some of inParts(remove, entriesAPost)) this.#tellRoom(bot, 'Admit', { room: id, remove: some })
  }

  /** @param {string} id */
  async leave(id) {
    await this.post(this.#leaveDraft(id))
    await this.#device.account.flush()
  }

  /** @param {string} id */
  #leaveDraft(id) {
    const { permalink } = this.#device.self
    const count = this.rosters.joined(id).counts[permalink] + 1
    const membership = base64(packed([[permalink, count]]))
    return { ...this.#noteDraft(id, { what: 'leave', count }), isLast: true, membership }
  }

  /** This identity has left, but the room has not forwarded that. The owner tells the members. @param {string} id */
  repeatLeave(id) {
    const { self, sender, messenger } = this.#device
    const count = this.rosters.find(id)?.counts[self.permalink]
    if (!count || isIn(count)) return
    const note = { what: 'leave', group: id, count }
    if (ownerOf(id) !== self.permalink) sender.note(ownerOf(id), note)
    messenger.tellOwn(note)
  }

  /**
   * A restore may have rolled back this identity's leave before anybody read it.
   * @param {string} id @param {Record<string, number>} [counts] as of the backup
   */
  repeatLostLeave(id, counts = {}) {
    const { permalink } = this.#device.self
    const roster = this.rosters.find(id)
    if (this.rosters.isMember(id) || counts[permalink] >= roster.counts[permalink]) return
    this.repeatLeave(id)
    if (ownerOf(id) !== permalink) return
    this.requestRepair(id)
    for (const who of membersOf(roster)) this.#tellRoster(id, who)
  }

  /** @param {string} bot @param {string} type @param {object} request */
  #tellRoom(bot, type, request) {
    this.#device.sender.send({ ...draftOf(bot, JSON.stringify(request), { type, privacy: 'off' }), isQuiet: true })
  }

  /** @param {string} id @param {object} fields @param {Uint8Array} [bytes] @param {object} [more] */
  postNote(id, fields, bytes, more) {
    return this.post({ ...this.#noteDraft(id, fields, bytes), ...more })
  }

  /** @param {string} id @param {object} fields @param {Uint8Array} [bytes] */
  #noteDraft(id, fields, bytes) {
    const body = join(JSON.stringify(fields), '\n', bytes ?? '')
    return { ...draftOf(this.rosters.joined(id).bot, body, { type: noteType }), group: id, isQuiet: true }
  }

  /** @param {import('../message.js').Draft} draft @param {boolean} [isOfEarlierRun] */
  post(draft, isOfEarlierRun) {
    if (this.#device.closed) throw this.#device.closed
    if (unbase64(draft.body).length > postBytesMax || [draft.type, draft.contentType].some(isTooLong)) {
      throw new SignetError('too_large', `A message to a group can have at most ${postBytesMax} bytes`, {
        advice: 'Send larger content as a file.'
      })
    }
    this.#device.receiver.noteCall()
    const name = sortable(++this.#lastDraft)
    const outcome = new Promise((resolve, reject) => this.#waiters.set(name, { resolve, reject }))
    outcome.catch(() => {})
    if (isOfEarlierRun) this.#earlier.add(name)
    this.#device.state.set({ [`wish/${name}`]: draft })
    this.flush()
    return outcome
  }

  /** Gives up the posts to this bot that an earlier run has left, except notes, which may be repeated. Returns them. @param {string} bot */
  dropEarlier(bot) {
    const { state } = this.#device
    const dropped = state
      .under('wish/')
      .filter(([name, { to, isQuiet }]) => this.#earlier.has(name) && to === bot && !isQuiet)
    for (const [name] of dropped) {
      this.#waiters.delete(name)
      state.set({ [`wish/${name}`]: null })
    }
    return dropped.map(([, draft]) => draft)
  }

  /** For a post that the room has refused. Nobody waits for its outcome. @param {import('../message.js').Draft} draft */
  postAgain(draft) {
    this.#device.state.set({ [`wish/${sortable(++this.#lastDraft)}`]: { ...draft, time: Date.now() } })
    this.flush()
  }

  /** Learns who is in these groups now, and with which devices. @param {import('../connection.js').Connection} connection @param {string[]} ids */
  async refresh(connection, ids) {
    if (ids.length === 0) return
    await this.#device.messenger.catchUp(connection)
    await this.#device.readers.refresh(
      connection,
      ids.flatMap((id) => membersOf(this.rosters.find(id)))
    )
  }

  /** The key for a post, as of the last `refresh`. @param {string} id */
  currentKey(id) {
    return this.keys.choose(id, this.rosters.joined(id))
  }

  /** Gives posts their key, once it is known who has left meanwhile. */
  flush() {
    const { attachment, state } = this.#device
    const { connection } = attachment
    if (!connection) return
    const flushing = this.#inTurn(async () => {
      const drafts = state.under('wish/')
      const ids = [...new Set(drafts.map(([, { group }]) => group))]
      await this.refresh(connection, ids)
      if (this.#device.closed) return
      for (const id of ids) this.#repeatOverriddenRemovals(id)
      // Posts that the room has refused are older than the others, even if the refresh has only just queued them again.
      const refused = state.under('wish/').filter(([, { group, replaces }]) => replaces && ids.includes(group))
      for (const [name, draft] of [...refused, ...drafts]) {
        if (!state.get(`wish/${name}`)) continue // dropped or sent meanwhile
        const waiter = this.#waiters.get(name)
        this.#waiters.delete(name)
        state.set({ [`wish/${name}`]: null })
        this.#send(draft, waiter, this.#earlier.delete(name) && !draft.isQuiet)
      }
    })
    this.#device.onTheSide(connection, flushing)
  }

  /**
   * A post of an earlier run has no waiter.
   * @param {any} draft @param {{ resolve: (outcome: unknown) => void, reject: (error: SignetError) => void }} [waiter]
   * @param {boolean} [isOfEarlierRun]
   */
  #send(draft, waiter, isOfEarlierRun) {
    const { encryption, sender, self } = this.#device
    const { group: id, to, tag, isQuiet } = draft
    const reject = waiter?.reject ?? ((error) => error === this.#device.closed || this.#device.report(error))
    try {
      // The owner may have raised this member's count while the leave was waiting.
      if (draft.isLast) draft = this.#leaveDraft(id)
      sender.send({ ...draft, ...encryption.choose(draft) }, isOfEarlierRun).then(waiter?.resolve, reject)
    } catch (error) {
      reject(error)
      // The sender emits the outcome of every post that has reached the outbox.
      if (!isQuiet) this.#device.outcomes.keep({ to, tag, status: 'refused', error }, true)()
      return
    }
    if (!draft.isLast) return
    const { bot, counts } = this.rosters.find(id)
    this.#tellRoom(bot, 'Leave', { room: id })
    this.rosters.merge(id, { counts: { [self.permalink]: counts[self.permalink] + 1 } })
  }

  /**
   * Nodes know who is in a group, so its changes are repeated outside the box, for a device that has lost the key.
   * Returns whether the message that cannot be decrypted was such a change.
   * @param {unknown} membership @param {Facts} facts @param {import('../cutoff.js').Standing} standing
   */
  async takeMembership(membership, facts, standing) {
    const [, suffix, count] = /^removed ([0-9a-f]{32}) (\d{1,10})$/.exec(String(membership)) ?? []
    const id = facts.group ?? `${facts.from}/${suffix}`
    const bytes = facts.group ? attempt(() => unbase64(membership)) : suffix && packed([[facts.to, Number(count)]])
    const bot = facts.group ? facts.to : this.rosters.find(id)?.bot
    if (!bytes?.length || !bot) return false
    const own = hex(bytes.subarray(0, 32)) === facts.from && bytes.length === 36 ? numberOf(bytes.subarray(32)) : 1
    const note = isIn(own) ? { what: 'roster', group: id, name: '', bot } : { what: 'leave', count: own }
    await this.takeNote(note, bytes, facts, standing)
    if (this.rosters.isMember(id) && this.rosters.find(id).name === '') this.askOwner(id)
    return true
  }

  /** @param {any} note @param {Uint8Array} bytes @param {Facts} facts @param {import('../cutoff.js').Standing} standing */
  async takeNote(note, bytes, facts, standing) {
    const { self, sender, messenger } = this.#device
    const id = facts.group ?? note.group
    if (!isGroupId(id)) return
    const roster = this.rosters.find(id)
    const isOwner = ownerOf(id) === self.permalink
    if (note.what === 'key') {
      this.keys.take(note, bytes, facts)
      // The sender has missed that we left. If we have been added again instead, it ignores this.
      const count = roster?.counts[self.permalink]
      if (count > 0 && !isIn(count) && !(note.changes >= changesOf(roster)))
        sender.note(facts.from, { what: 'leave', group: id, count })
      await messenger.posts.release(id)
    } else if (note.what === 'want') {
      await this.keys.answer(id, note.key, facts)
    } else if (note.what === 'leave' && !isIn(note.count) && note.count === roster?.counts[facts.from] + 1) {
      this.#takeLeave(id, note.count, facts)
    } else if (note.what === 'leave' && facts.group && isOwner && note.count < roster?.counts[facts.from]) {
      this.#takeOutdatedLeave(id, facts)
    } else if (note.what === 'who' && !isOwner && facts.from === ownerOf(id)) {
      this.repeatLeave(id)
    } else if (note.what === 'who' && isOwner && roster?.counts[facts.from] > 0) {
      const needsRepair = note.isRefused && isIn(roster.counts[facts.from])
      if (needsRepair && note.hasLeft) messenger.lateMembers.add(id, [facts.from])
      if (needsRepair) this.requestRepair(id)
      // An owner who has left cannot post the roster that ends a repair.
      const isPosted = needsRepair && this.rosters.isMember(id)
      if (!isPosted && note.changes !== changesOf(roster)) this.#tellRoster(id, facts.from)
    } else if (note.what === 'roster' && facts.from === ownerOf(id)) {
      if (
        typeof note.name !== 'string' ||
        join(note.name).length > nameBytesMax ||
        !isHexId(note.bot) ||
        bytes.length % 36 !== 0
      )
        return
      this.#takeRoster(id, note, bytes, ['current', 'proven'].includes(standing))
      if (facts.group) this.#unannounced.confirm(id, Object.fromEntries(unpacked(bytes)))
      if (facts.group && facts.device !== self.key && this.#unannounced.has(id)) this.requestRepair(id)
      const expectsPost = this.rosters.isMember(id) && this.rosters.isMember(id, facts.from)
      if (facts.group || !expectsPost) messenger.unconfirmed.settle(id)
      await messenger.posts.release(id)
    }
  }

  /** @param {string} id @param {number} count @param {Facts} facts */
  #takeLeave(id, count, { from, group }) {
    const { self, messenger } = this.#device
    const isOwner = ownerOf(id) === self.permalink && from !== self.permalink
    const canPost = isOwner && this.rosters.isMember(id)
    // A direct note can overtake the member's last posts, so the cutoff waits for the roster to come back, as for a removal.
    this.rosters.apply(id, { counts: { [from]: count } }, { isFinal: Boolean(group) || !canPost })
    if (isOwner && !group) {
      // A repair may have put the member back into the room.
      const roster = this.rosters.find(id)
      messenger.lateMembers.noteRepair(id, formerMembersOf(roster))
      this.#admit(id, roster.bot, [], [from])
    }
    // For who has come in since it was said.
    if (canPost) this.#postRoster(id, [[from, count]]).catch(() => {})
  }

  /** The member has been added again meanwhile, but the `Leave` behind this post takes them out of the room. @param {string} id @param {Facts} facts */
  #takeOutdatedLeave(id, { from, position }) {
    const { self, messenger } = this.#device
    if (from === self.permalink || !this.rosters.isMember(id, from) || position <= self.stored.joined?.old) return
    messenger.lateMembers.add(id, [from])
    this.requestRepair(id)
  }

  /** A former member learns only that it is out. @param {string} id @param {string} who */
  #tellRoster(id, who) {
    const roster = this.rosters.find(id)
    if (!isIn(roster.counts[who])) return this.#tellRemoval(id, who)
    for (const some of inParts(Object.entries(roster.counts), 4 * membersMax))
      this.#device.sender.note(who, rosterNote(id, roster), packed(some))
  }

  /** A removed device may have put somebody out in time. Without proof it lets nobody in: the owner is asked. */
  #takeRoster(id, { name, bot }, bytes, isProven) {
    const known = this.rosters.find(id)?.counts ?? {}
    const entries = unpacked(bytes)
    const isRemoval = (/** @type {readonly [string, number]} */ [who, count]) =>
      !isIn(count) && count <= known[who] + 1 && who !== ownerOf(id)
    const believed = entries.filter((entry) => isProven || isRemoval(entry))
    if (entries.some((entry) => !believed.includes(entry) && !(entry[1] <= known[entry[0]]))) this.askOwner(id)
    this.rosters.apply(id, { name, bot, counts: Object.fromEntries(believed) }, { isFinal: true })
    const { permalink } = this.#device.self
    if (entries.some(([who, count]) => who === permalink && count < known[who])) this.repeatLeave(id)
  }

  /**
   * There is evidence that a change of this group has not arrived. The owner can have missed a leave, which only that member can repeat.
   * Returns whether it has asked anybody.
   * @param {string} id
   */
  askForMissedChange(id) {
    const { self, sender } = this.#device
    const hasAskedOwner = this.askOwner(id)
    const roster = this.rosters.find(id)
    if (ownerOf(id) !== self.permalink || !this.#isFirstRequest('members', id)) return hasAskedOwner
    for (const who of membersOf(roster)) if (who !== self.permalink) sender.note(who, { what: 'who', group: id })
    return true
  }

  /** Each request is made once for each state of the roster. @param {'owner' | 'members'} whom @param {string} id */
  #isFirstRequest(whom, id) {
    const roster = this.rosters.find(id)
    const occasion = `${whom} ${id} ${roster && changesOf(roster)}`
    if (this.#asked.has(occasion)) return false
    this.#asked.add(occasion)
    return true
  }

  /** Returns whether it has asked. @param {string} id */
  askOwner(id) {
    if (!this.#isFirstRequest('owner', id)) return false
    const roster = this.rosters.find(id)
    this.#device.sender.note(ownerOf(id), {
      what: 'who',
      group: id,
      changes: roster?.name ? changesOf(roster) : undefined
    })
    return true
  }
}
