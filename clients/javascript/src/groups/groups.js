// docs/protocol.md, sections 17.3 and 17.7.
import { withConnection } from '../attachment.js'
import { hex, random } from '../crypto.js'
import { SignetError } from '../errors.js'
import { isHexId, mayBeUnawaited, permalinkOf, unique, wrong } from '../values.js'
import { MissedCharters, missedCharterError } from './missed-charters.js'
import { PendingChanges } from './pending-changes.js'
import { isGroupName, membersMax, nameBytesMax } from './roster-entries.js'
import { isIn, membersOf, nextCount, ownerOf } from './rosters.js'

/** @typedef {import('./charters.js').Change} Change */

const changeFields = ['add', 'remove', 'promote', 'demote', 'name']
const forwardingMsMax = 2000

/** @param {unknown} members */
function listOf(members = []) {
  if (!Array.isArray(members)) throw wrong('Pass the members of a group as an array of permalinks')
  return unique(members.map(permalinkOf))
}

/** @param {unknown} name */
function checkName(name) {
  if (!isGroupName(name)) throw wrong(`The name of a group must be a string of at most ${nameBytesMax} bytes`)
}

/** Creates, changes and leaves groups for the application. */
export class Groups {
  static uses = /** @type {const} */ ([
    'account',
    'attachment',
    'backlog',
    'charters',
    'create',
    'gaps',
    'groupPosts',
    'groupSync',
    'messenger',
    'onTheSide',
    'options',
    'proposals',
    'readers',
    'rooms',
    'rosters',
    'self',
    'unannounced',
    'unsends'
  ])

  #parts
  #pending = new PendingChanges()
  #missedCharters

  /** @param {import('../parts.js').MessengerParts<typeof Groups.uses>} parts */
  constructor(parts) {
    this.#parts = parts
    this.#missedCharters = parts.create(MissedCharters)
  }

  /** @param {string} name @param {string[]} members */
  async create(name, members) {
    const { options, self, attachment, rosters, unannounced, account } = this.#parts
    const botName = options.rooms ?? 'room'
    checkName(name)
    const add = unique([self.permalink, ...listOf(members)])
    const { bot } = await withConnection(attachment, (connection) => connection.ask('readers', { bot: botName }))
    const noRooms = () => new SignetError('no_rooms', `The cluster has no bot named ${botName}`)
    if (!isHexId(bot)) throw noRooms()
    await this.#checkNewMembers(add, 0)
    const id = `${self.permalink}/${hex(random(16))}`
    try {
      await this.#apply(id, { add }, { name, bot })
    } catch (/** @type {any} */ error) {
      if (error.code !== 'not_for_here') throw error
      // The name of a removed bot still resolves. Nobody has been told of the group, so it ends without members.
      const counts = Object.fromEntries(add.map((who) => [who, 2]))
      rosters.merge(id, { counts })
      unannounced.confirm(id, counts)
      throw noRooms()
    }
    await Promise.all([account.flush(), this.#whenForwarded(id)])
    return rosters.show(id)
  }

  /** @param {string} id @param {Change} asked */
  change(id, asked) {
    return this.#pending.run(id, (call) => this.#change(call, asked))
  }

  /** @param {import('./pending-changes.js').Call} call @param {Change} asked */
  async #change(call, asked) {
    const { id } = call
    const { self, rosters, charters, proposals, account, attachment } = this.#parts
    if (typeof id !== 'string' || !asked) throw wrong('Pass the id of a group, and the change')
    const fields = Object.keys(asked)
    if (fields.length > 0 && !fields.some((field) => changeFields.includes(field)))
      throw wrong(`A change of a group has ${changeFields.join(', ')}, not ${fields[0]}`)
    const { name } = asked
    if (name !== undefined) checkName(name)
    const [named, unwanted, promote, demote] = [asked.add, asked.remove, asked.promote, asked.demote].map(listOf)
    const isCurrent = await this.#catchUp()
    await this.#checkAuthority(id)
    if (unwanted.includes(self.permalink)) throw wrong('An admin cannot remove themselves, but can call leaveGroup()')
    const members = membersOf(rosters.joined(id))
    const remove = unwanted.filter((who) => members.includes(who) || !named.includes(who))
    const add = named.filter((who) => !remove.includes(who))
    // New members and admins need a lookup. The rest is stored without it, because later posts are stored too.
    const isSplit =
      attachment.connection?.isOver !== false &&
      add.length + promote.length > 0 &&
      (remove.length > 0 || name !== undefined)
    const firstPart = isSplit && mayBeUnawaited(this.#change(call, { remove, name }))
    const staying = members.filter((who) => !remove.includes(who))
    await this.#checkNewMembers(
      add.filter((who) => !members.includes(who)),
      staying.length
    )
    await this.#checkNewAdmins(
      id,
      promote.filter((who) => !charters.isAdmin(id, who)),
      [...staying, ...add]
    )
    const change = this.#pending.remainderOf(call, { add, promote, demote, ...(!isSplit && { remove, name }) })
    const charter = charters.next(id, change) // It throws if the group would have no admin, or too many.
    this.#pending.noteStored(call, change)
    // Another device of this identity may be promoting somebody too, or a former admin may have signed a charter that has not arrived.
    const mayConflict =
      charter && ((promote.length > 0 && self.identity.devices.length > 1) || this.#parts.gaps.countFloor(id) > 0)
    const mustQueue =
      mayConflict || proposals.has(id) || (change.remove.length > 0 && this.#parts.unsends.hasPendingIn(id))
    await (isCurrent && this.#isOnlyAdmin(id) && demote.length === 0 && !mustQueue
      ? this.#apply(id, change)
      : proposals.add(id, change))
    await Promise.all([account.flush(), this.#whenForwarded(id), firstPart])
  }

  /** Until the room has forwarded a change, the other members encrypt their posts for the earlier members. @param {string} id */
  async #whenForwarded(id) {
    const { unannounced, attachment, backlog } = this.#parts
    const until = performance.now() + forwardingMsMax
    while (unannounced.has(id) && attachment.connection?.isOver === false && performance.now() < until) {
      backlog.letInboxContinue() // The caller may be a message handler.
      await attachment.pause(10)
    }
  }

  /** The last admin appoints the first successor whose client supports that. @param {string} id */
  async leave(id) {
    const { rosters, charters, groupPosts, groupSync, proposals, self, readers, account, attachment } = this.#parts
    // Earlier changes come first. While offline, those that need no lookup are stored within this task.
    const earlier = this.#pending.unstored(id)
    if (earlier.length > 0) await (attachment.connection ? Promise.all(earlier) : attachment.pause(0))
    const members = membersOf(rosters.joined(id))
    const isCurrent = charters.isAdmin(id) && (await this.#catchUp(id))
    const { admins, successors } = charters.active(id)
    const canSucceed = (/** @type {string} */ who) =>
      who !== self.permalink && rosters.isMember(id, who) && readers.of(who).readsCharters && !charters.isErased(who)
    const removals = proposals.removals(id)
    const candidates = [...successors, ...members].filter((who) => !removals.includes(who))
    const needsSuccessor = isCurrent && admins.join() === self.permalink && !proposals.hasPromotion(id)
    const successor = needsSuccessor && candidates.find(canSucceed)
    const handover = successor && this.#apply(id, { promote: [successor] })
    // Whoever has missed a change of this admin would no longer believe it after reading the leave.
    if (charters.isAdmin(id) && members.length > 1) groupSync.unawaited(groupSync.postRoster(id))
    await Promise.all([handover, groupPosts.postLeave(id)])
    await account.flush()
  }

  /**
   * Resolves with false if another device of this identity may have changed the admins without this one knowing.
   * @param {string} [id] a group whose members' devices are needed too
   */
  async #catchUp(id) {
    const { attachment, charters, groupPosts, messenger, self } = this.#parts
    const { connection } = attachment
    if (connection)
      await this.#parts.onTheSide(connection, id ? groupPosts.refresh(connection, [id]) : messenger.catchUp(connection))
    // A new device has not seen the erasure of an admin whom it has never looked up.
    if (id && connection?.isOver === false)
      await this.#parts.onTheSide(connection, charters.refresh(charters.remaining(id).admins))
    return connection?.isOver === false || self.identity.devices.length === 1
  }

  /** @param {string[]} people */
  #refresh(people) {
    return withConnection(this.#parts.attachment, () => this.#parts.charters.refresh(people))
  }

  /** @param {string} id */
  #isOnlyAdmin(id) {
    const { charters, self } = this.#parts
    return charters.remaining(id).admins.join() === self.permalink
  }

  /** @param {string} id */
  async #checkAuthority(id) {
    const { charters, self, rosters, attachment, rooms } = this.#parts
    const mayHaveMissedPromotion = attachment.connection && rosters.isMember(id) && !charters.isAdmin(id)
    if (mayHaveMissedPromotion && (await this.#missedCharters.check(id, true)) === 'refused')
      throw missedCharterError(id)
    const { admins, successors } = charters.current(id)
    if (admins.includes(self.permalink) || (ownerOf(id) === self.permalink && !rosters.isMember(id)))
      return void rosters.joined(id)
    if (attachment.connection) await this.#refresh([...admins, ...successors])
    if (!charters.maySucceed(id, self.permalink)) {
      const advice = 'Ask one of its admins. If it has none, its first successor can change it.'
      throw new SignetError('not_authorized', 'Only an admin of a group can change it', { advice })
    }
    await rooms.checkHasAdmins(id)
  }

  /** @param {string[]} people @param {number} others how many members stay */
  async #checkNewMembers(people, others) {
    const { charters, readers } = this.#parts
    if (others + people.length > membersMax) throw wrong(`A group has at most ${membersMax} members`)
    if (people.length > 0) await this.#refresh(people)
    const unable = people.find((who) => !readers.of(who).readsNotes || charters.isErased(who))
    if (!unable) return
    const why = charters.isErased(unable) ? 'is unknown or was erased' : 'has no device that supports groups'
    const advice = 'Check the permalink. Each member must have logged in once with the JavaScript client.'
    throw new SignetError('not_private', `${unable} ${why}; nobody was added`, { to: unable, advice })
  }

  /** @param {string} id @param {string[]} people @param {string[]} members */
  async #checkNewAdmins(id, people, members) {
    const { charters, readers, rooms } = this.#parts
    if (people.length === 0) return
    await this.#refresh(people)
    for (const who of people) {
      if (!members.includes(who) || charters.isErased(who))
        throw wrong(`${who} is not a member, and cannot be an admin`)
      const advice = 'Ask that person to update their app and to open it once.'
      if (!readers.of(who).readsCharters)
        throw new SignetError(
          'wrong_format',
          `${who} has no device that supports admins; nobody was added or promoted`,
          {
            to: who,
            advice
          }
        )
    }
    await rooms.checkHasAdmins(id)
  }

  /**
   * Nobody can contradict the only admin, so their change takes effect at once, in one write of the store.
   * @param {string} id @param {Change} change @param {{ name: string, bot: string }} [created]
   */
  #apply(id, change, created) {
    const { rosters, self, unannounced, charters, rooms, groupSync, gaps } = this.#parts
    const countOf = (/** @type {string} */ who) => rosters.find(id)?.counts[who] ?? 0
    const floor = gaps.countFloor(id)
    const remove = change.remove?.filter((who) => floor > 0 || isIn(countOf(who))) ?? []
    const known = remove.filter((who) => countOf(who) > 0)
    const admitted = change.add?.filter((who) => created || who !== self.permalink) ?? []
    // A listed member may have left without the admin's knowledge, so their count must exceed that of a leave.
    /** @type {import('./roster-entries.js').Entry[]} */
    const changed = [...admitted, ...remove].map((who) => [who, nextCount(admitted.includes(who), countOf(who), floor)])
    // The application may be repeating a call that has changed the roster and then failed.
    const isRepeated = changed.every(([who, count]) => isIn(count) === isIn(countOf(who))) && unannounced.has(id)
    const charter = charters.next(id, change)
    const { chain } = charters.rowOf(id)
    charters.merge(id, {
      chain: charter && [...chain, charter],
      ...(change.name !== undefined && charters.renaming(id, change.name))
    })
    rosters.apply(id, { ...created, counts: Object.fromEntries(changed) }, { isFinal: false })
    rooms.admit(id, admitted, remove)
    for (const who of known) groupSync.tellRoster(id, who)
    for (const who of chain.length > 0 ? admitted : []) groupSync.tellCharters(id, who)
    unannounced.add(id, Object.fromEntries(changed))
    if (isRepeated) rooms.admitAll(id)
    const isWhole = admitted.length > 0 || isRepeated || change.name !== undefined
    return Promise.all([
      (charter || (chain.length > 0 && admitted.length > 0)) && groupSync.postCharters(id),
      groupSync.postRoster(id, isWhole ? undefined : changed)
    ])
  }

  /** Another device may have added a member again before this one, without knowing that, removed them. @param {string} id */
  repeatOverriddenRemovals(id) {
    const { unannounced, rosters, charters, groupSync, proposals } = this.#parts
    const remove = unannounced.takeUnsentRemovals(id).filter((who) => rosters.isMember(id, who))
    if (remove.length > 0 && charters.isAdmin(id))
      groupSync.unawaited(this.#isOnlyAdmin(id) ? this.#apply(id, { remove }) : proposals.add(id, { remove }))
  }
}
