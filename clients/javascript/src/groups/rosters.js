// docs/protocol.md, section 17.3: who is in a group, and what former members had posted when they left.
import { SignetError } from '../errors.js'
import { fingerprintOf, isGroupId, isHexId, isSameJson, sortedByKey } from '../values.js'

/**
 * A person's count increases with each join and leave: odd means a member, even a former member.
 * `cutoffs` has the last posts of each former member's devices. `isFinal`: the room has confirmed that no more precede the removal.
 * `skipped`: the position of the inbox up to which the record may lack posts.
 * `addedBefore`: for each member who was added again, the earliest cluster time at which this identity had read that addition.
 * @typedef {{ n: number, recent?: [number, string][] }} LastPosts
 * @typedef {{ isFinal: boolean, devices: Record<string, LastPosts>, skipped?: number }} Cutoff
 * @typedef {{ name: string, bot: string, counts: Record<string, number>, cutoffs?: Record<string, Cutoff>,
 *   addedBefore?: Record<string, number> }} Roster
 */

/** The maximum is even, so that a member can always be removed. */
const countMax = 0xfffffffe
/** Larger groups have no delivery receipts, read receipts or signals. */
const smallGroupMax = 32
/** About 30 groups of the largest size. */
const strangerBytesMax = 2 * 1024 * 1024

export const isIn = (count = 0) => count % 2 === 1
/** The lowest count that exceeds the known one, is at least `floor`, and has this meaning. @param {boolean} isMember */
export function nextCount(isMember, known = 0, floor = 0) {
  const count = Math.max(known + 1, floor)
  return isIn(count) === isMember ? count : count + 1
}
export const ownerOf = (/** @type {string} */ id) => id.slice(0, 64)
export const membersOf = (/** @type {Pick<Roster, 'counts'>} */ { counts }) =>
  Object.keys(counts)
    .filter((who) => isIn(counts[who]))
    .sort()
export const formerMembersOf = (/** @type {Roster} */ { counts }) =>
  Object.keys(counts).filter((who) => !isIn(counts[who]))
export const changesOf = (/** @type {Roster} */ { counts }) =>
  Object.values(counts).reduce((sum, count) => sum + count, 0)

/** @type {(one: Cutoff | undefined, other: Cutoff) => Cutoff} */
function joinCutoffs(one, other) {
  const devices = { ...one?.devices }
  for (const [device, last] of Object.entries(other.devices))
    if (!(devices[device]?.n >= last.n)) devices[device] = last
  const finals = [one, other].filter((each) => each?.isFinal)
  const skipped = finals.length > 0 ? Math.min(...finals.map((each) => each?.skipped ?? 0)) : 0
  return { isFinal: finals.length > 0, devices: sortedByKey(devices), ...(skipped > 0 && { skipped }) }
}

/**
 * A time belongs to one count of its member, and the earlier time wins.
 * @param {Record<string, number>} counts the merged counts @param {Partial<Roster>[]} sources
 */
function mergeAdditionTimes(counts, sources) {
  /** @type {Record<string, number>} */
  const times = {}
  for (const source of sources) {
    for (const [who, time] of Object.entries(source.addedBefore ?? {})) {
      const isAddedAgain = isIn(counts[who]) && counts[who] > 1
      if (isAddedAgain && source.counts?.[who] === counts[who] && Number.isSafeInteger(time))
        times[who] = Math.min(time, times[who] ?? Infinity)
    }
  }
  return Object.keys(times).length > 0 ? { addedBefore: sortedByKey(times) } : {}
}

/** Durable: `group/ID`. */
export class Rosters {
  static uses = /** @type {const} */ ([
    'account',
    'charters',
    'emit',
    'handover',
    'lateMembers',
    'posts',
    'self',
    'state'
  ])

  #parts
  /** @type {Map<string, Roster>} */
  #rosters

  /** @param {import('../parts.js').MessengerParts<typeof Rosters.uses>} parts */
  constructor(parts) {
    this.#parts = parts
    this.#rosters = new Map(parts.state.under('group/').map(([id, roster]) => [id, roster]))
  }

  /** @param {string} id */
  find(id) {
    return this.#rosters.get(id)
  }

  /** For a group that must be known. @param {string} id */
  get(id) {
    const roster = this.#rosters.get(id)
    if (!roster) throw new SignetError('not_a_member', `This device does not know the group ${id}`)
    return roster
  }

  /** @param {string} id */
  isMember(id, who = this.#parts.self.permalink) {
    return isIn(this.#rosters.get(id)?.counts[who])
  }

  /** @param {string} id */
  joined(id) {
    if (!this.isMember(id)) throw new SignetError('not_a_member', `This identity is not in the group ${id}`)
    return this.get(id)
  }

  get ids() {
    return [...this.#rosters.keys()]
  }

  /** The groups that this identity is in. */
  get all() {
    return this.ids.filter((id) => this.isMember(id)).map((id) => this.show(id))
  }

  /**
   * For the account snapshot. Anybody can add this identity to a group, so those of strangers have a budget. They can be asked for again.
   * @returns {[string, Roster][]}
   */
  get rows() {
    const { self, state, charters } = this.#parts
    let budget = strangerBytesMax
    return [...this.#rosters]
      .sort(([a], [b]) => (a < b ? -1 : 1))
      .filter(([id, roster]) => {
        if (roster.counts[self.permalink] === undefined) return false
        if (ownerOf(id) === self.permalink || state.get(`contact/${ownerOf(id)}`)?.name) return true
        const size = JSON.stringify([roster, charters.rowOf(id)]).length
        if (size > budget) return false
        budget -= size
        return true
      })
  }

  get bots() {
    return [...new Set([...this.#rosters.values()].map(({ bot }) => bot))]
  }

  /** @param {string} id @returns {import('signet-client').Group} */
  show(id) {
    const { charters } = this.#parts
    const roster = this.get(id)
    const members = membersOf(roster)
    const { name, renamed } = charters.rowOf(id)
    return {
      id,
      name: renamed > 0 ? name : roster.name,
      owner: ownerOf(id),
      members,
      isMember: this.isMember(id),
      ...charters.active(id),
      olderClients: []
    }
  }

  /** The other members, if they are few. @param {string} id */
  closeCircle(id) {
    const members = membersOf(this.find(id) ?? { counts: {} })
    return members.length > smallGroupMax ? [] : members.filter((who) => who !== this.#parts.self.permalink)
  }

  /**
   * Takes counts from a note, or from a change that this device makes. Notes arrive behind the posts that precede them, so the posts
   * that have arrived by now are the cutoff. For this device's own change that is so only when its note comes back from the room.
   * @param {string} id @param {Partial<Roster>} news
   * @param {{ isFinal: boolean, readAt?: number }} how `readAt` is the cluster time at which the note was read.
   */
  apply(id, { name, bot, counts = {} }, { isFinal, readAt }) {
    const known = this.#rosters.get(id)
    const { skipped } = this.#parts.handover
    const leaves = (/** @type {string} */ who) =>
      !isIn(counts[who]) && (counts[who] > (known?.counts[who] ?? 0) || known?.cutoffs?.[who]?.isFinal === false)
    const cutoffOf = (/** @type {string} */ who) => {
      const devices = Object.entries(this.#parts.posts.lastOf(id, who))
      // Nothing proves the order of posts by somebody whom this device has never known as a member.
      const wasKnown = known?.counts[who] !== undefined
      return [
        who,
        {
          isFinal,
          skipped,
          devices: Object.fromEntries(devices.map(([key, last]) => [key, wasKnown ? last : { n: last.n }]))
        }
      ]
    }
    const people = Object.keys(counts)
    const cutoffs = Object.fromEntries(people.filter(leaves).map(cutoffOf))
    const addedBefore = readAt ? Object.fromEntries(people.map((who) => [who, readAt])) : undefined
    this.merge(id, { name, bot, counts, cutoffs, addedBefore })
  }

  /**
   * The higher count wins, so a reordered or repeated update cannot restore a removed member.
   * @param {string} id @param {Partial<Roster>} news
   */
  merge(id, { name = '', bot = '', counts = {}, cutoffs = {}, addedBefore }) {
    /** @type {Roster} */
    const before = this.#rosters.get(id) ?? { name, bot, counts: {} }
    if (!isGroupId(id) || !isHexId(before.bot)) return
    const next = {
      name: before.name || name,
      bot: before.bot,
      counts: { ...before.counts },
      cutoffs: { ...before.cutoffs }
    }
    for (const [who, count] of Object.entries(counts)) {
      if (!Number.isInteger(count) || count < (before.counts[who] ?? 1) || count > countMax) continue
      const isNews = count > (before.counts[who] ?? 0)
      if (isNews) delete next.cutoffs[who]
      next.counts[who] = count
      // Stored data: rosters of 0.2.0 have no cutoffs. Their removals are final on the device that read them, and on
      // others when they read them too.
      const cutoff = cutoffs[who] ?? { isFinal: false, devices: {} }
      if (!isIn(count) && (isNews || next.cutoffs[who] || cutoff.isFinal))
        next.cutoffs[who] = joinCutoffs(next.cutoffs[who], cutoff)
    }
    const roster = {
      ...next,
      counts: sortedByKey(next.counts),
      cutoffs: sortedByKey(next.cutoffs),
      ...mergeAdditionTimes(next.counts, [before, { counts, addedBefore }])
    }
    if (changesOf(roster) === 0 || isSameJson(roster, before)) return
    this.#rosters.set(id, roster)
    this.#parts.state.set({ [`group/${id}`]: roster })
    this.#parts.account.changed()
    this.#parts.lateMembers.readmit(id)
    if (changesOf(roster) > changesOf(before) || roster.name !== before.name) this.#parts.emit('group', this.show(id))
  }

  /**
   * Whether the author of a post was a member when it was sent. `unproven`: only the node claims so.
   * @param {string} id @param {import('../message.js').Facts} post @returns {'yes' | 'unproven' | 'no' | 'unknown'}
   */
  wasMember(id, { from, device, n, link, position }) {
    const roster = this.#rosters.get(id)
    if (roster?.counts[from] === undefined) return 'unknown'
    if (isIn(roster.counts[from]) || from === this.#parts.self.permalink) return 'yes'
    const cutoff = roster.cutoffs?.[from]
    const { n: last = 0, recent = [] } = cutoff?.devices[device] ?? {}
    if (recent.some(([, each]) => each === fingerprintOf(link))) return 'yes'
    // This holds for any n, because a restore of the cluster makes a device reuse its numbers.
    if (cutoff?.isFinal === false || position <= (cutoff?.skipped ?? 0)) return 'unproven'
    // A former member does not know who has returned since.
    if (n > last && !this.isMember(id)) return 'unknown'
    return n > last || n >= recent[0]?.[0] ? 'no' : 'unproven'
  }
}
