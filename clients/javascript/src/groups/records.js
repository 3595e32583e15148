import { SignetError } from '../errors.js'
import { isGroupId, isHexId, isSameJson, unique } from '../values.js'
import { acceptedIn, commonLength } from './membership.js'
import { decryptName, namingVersion } from './names.js'
import { ownerOf } from './version.js'

/**
 * @typedef {import('./membership.js').GroupRecord} GroupRecord
 * @typedef {import('./membership.js').Membership} Membership
 */

/** Larger groups have no delivery receipts, read receipts or signals. */
const smallGroupMax = 32
/** About 25 groups of the largest size. */
const strangerBytesMax = 2 * 1024 * 1024

/** The records that this device has verified, and who is in each group. Durable: `record/ID`. */
export class Records {
  static uses = /** @type {const} */ (['account', 'emit', 'oldGroups', 'readers', 'self', 'state'])

  #parts
  /** @type {WeakMap<GroupRecord, Membership>} */
  #accepted = new WeakMap()
  /** People whom neither this device nor the node knows. @type {Set<string>} */
  #unknown = new Set()

  /** @param {import('./groups.js').GroupParts<typeof Records.uses>} parts */
  constructor(parts) {
    this.#parts = parts
  }

  /** Its callers share the value, so nobody may change it. @param {string} id @returns {GroupRecord | undefined} */
  find(id) {
    return this.#parts.state.peek(`record/${id}`)
  }

  get ids() {
    const { state, oldGroups } = this.#parts
    const keys = state.keysUnder('record/')
    return unique([...keys.map((key) => key.slice('record/'.length)), ...oldGroups.ids]).sort()
  }

  /** @param {string} id @returns {string | undefined} */
  botOf(id) {
    return this.find(id)?.bot ?? this.#parts.oldGroups.find(id)?.bot
  }

  /** Whether the record lists all members, which takes several versions in the conversion of a large group. @param {string} id */
  isWhole(id) {
    const versions = this.find(id)?.versions
    return Boolean(versions && versions.length >= versions[0].parts)
  }

  /** @param {string} id */
  peopleOf(id) {
    const record = this.find(id)
    if (!record || !this.isWhole(id)) return this.#parts.oldGroups.peopleOf(id)
    if (!this.#accepted.has(record)) this.#accepted.set(record, acceptedIn(record))
    return /** @type {Membership} */ (this.#accepted.get(record))
  }

  /** @param {string} id */
  isMember(id, who = this.#parts.self.permalink) {
    return this.peopleOf(id).added.has(who) && !(who === this.#parts.self.permalink && this.find(id)?.isOutside)
  }

  /** @param {string} id */
  requireMember(id) {
    if (!this.isMember(id)) throw new SignetError('not_a_member', `This identity is not in the group ${id}`)
  }

  /** Asks the node which of these people still exist. @param {import('../connection.js').Connection} connection @param {string[]} people */
  async refresh(connection, people) {
    const { readers } = this.#parts
    await readers.refresh(connection, people)
    for (const who of people) if (readers.of(who).versions === 0) this.#unknown.add(who)
  }

  /** This relies on the node's answer, which cannot be verified. @param {string} who */
  isErased = (who) => {
    const { isAbsent, versions } = this.#parts.readers.of(who)
    return Boolean(isAbsent) || (versions === 0 && this.#unknown.has(who))
  }

  /** @param {string} id @returns {import('signet-client').Group} */
  show(id) {
    const { members, admins, successors } = this.peopleOf(id)
    const exists = (/** @type {string} */ who) => !this.isErased(who)
    return {
      id,
      name: this.find(id)?.name ?? this.#parts.oldGroups.nameOf(id),
      owner: ownerOf(id),
      members,
      isMember: this.isMember(id),
      admins: admins.filter(exists),
      successors: successors.filter(exists),
      olderClients: members.filter((who) => this.#parts.readers.hasOlderMessenger(who))
    }
  }

  /** The other members, if they are few. @param {string} id */
  closeCircle(id) {
    const { added } = this.peopleOf(id)
    return added.size > smallGroupMax ? [] : [...added.keys()].filter((who) => who !== this.#parts.self.permalink)
  }

  /** Stores a record, with the name that one of these keys opens. @param {string} id @param {GroupRecord} record @param {(string | undefined)[]} keys */
  put(id, record, ...keys) {
    for (const nameKey of [record.nameKey, ...keys]) {
      const name = nameKey ? decryptName(namingVersion(record)?.name ?? '', nameKey) : undefined
      if (name !== undefined) record = { ...record, name, nameKey: String(nameKey) }
    }
    this.write('record/', id, record)
  }

  /** Stores a row that describes a group, and tells the application what has changed. @param {string} prefix @param {string} id @param {object} row */
  write(prefix, id, row) {
    const { state, account } = this.#parts
    if (!isGroupId(id) || isSameJson(row, state.peek(prefix + id))) return
    const before = this.show(id)
    state.set({ [prefix + id]: row })
    account.changed()
    const after = this.show(id)
    if ((before.isMember || after.isMember) && !isSameJson(before, after)) this.#parts.emit('group', after)
  }

  /**
   * Takes a record from another device of this identity. If the two chains differ, only the room can tell which one it continues.
   * Returns whether that device knows more. @param {string} id @param {GroupRecord} other
   */
  merge(id, other) {
    if (!isGroupId(id) || !isHexId(other.bot) || !(other.versions.length > 0)) return false
    const own = this.find(id) ?? { ...other, versions: [], vouched: 0 }
    const common = commonLength(own.versions, other.versions)
    const isAhead = common === own.versions.length && common < other.versions.length
    const base = isAhead ? { ...other, name: own.name, nameKey: own.nameKey } : own
    const versions = base.versions.map((version, i) =>
      i < common ? { ...own.versions[i], seen: Math.min(own.versions[i].seen, other.versions[i].seen) } : version
    )
    const vouched = Math.max(own.vouched, isAhead ? other.vouched : Math.min(other.vouched, common))
    const byKey = new Map(
      [...other.revoked, ...own.revoked].map((each) => [[each.who, each.after, each.isDemotion].join(), each])
    )
    const revoked = [...byKey].sort(([a], [b]) => (a < b ? -1 : 1)).map(([, each]) => each)
    this.put(id, { ...base, versions, vouched, revoked }, other.nameKey)
    return common < other.versions.length
  }

  /** For the account snapshot. Anybody can add this identity to a group, so those of strangers have a budget. The room has them too. */
  get rows() {
    const { self, state } = this.#parts
    let budget = strangerBytesMax
    return state.under('record/').filter(([id, record]) => {
      if (ownerOf(id) === self.permalink || state.get(`contact/${ownerOf(id)}`)?.name) return true
      const size = JSON.stringify(record).length
      if (size > budget) return false
      budget -= size
      return true
    })
  }

  /** A restored cluster gives the positions after the present end of the inbox to other messages. */
  limitPositions() {
    const { readers, state } = this.#parts
    const limited = (/** @type {{ seen: number }} */ each) => ({ ...each, seen: Math.min(each.seen, readers.inboxEnd) })
    for (const [id, record] of state.under('record/')) {
      const revoked = record.revoked.map((/** @type {any} */ each) => ({ ...each, lost: limited(each.lost) }))
      this.put(id, { ...record, versions: record.versions.map(limited), revoked })
    }
  }
}
