// Stored data: the groups of 0.4.0 and earlier, and their changes that are still in the inbox.
import { hex, unbase64 } from '../crypto.js'
import { attempt, fingerprintOf, inParts, isHexId, numberOf, sortedByKey } from '../values.js'
import { Membership } from './membership.js'
import { isGroupName } from './names.js'
import { ownerOf } from './version.js'

/**
 * A person with an odd count is a member, and the higher count wins. `cutoffs` has the last posts of each former member's devices.
 * @typedef {{ name: string, bot: string, counts: Record<string, number>, cutoffs?: Record<string, any> }} Roster
 * @typedef {import('../message.js').Facts} Facts
 */

export const isIn = (count = 0) => count % 2 === 1
const entriesIn = (/** @type {Uint8Array} */ bytes) =>
  inParts(bytes, 36).map((entry) => /** @type {const} */ ([hex(entry.subarray(0, 32)), numberOf(entry.subarray(32))]))

/** Durable: `group/ID`, the roster; `charter/ID`, the admins and a later name. They stay after the conversion, for the posts before it. */
export class OldGroups {
  static uses = /** @type {const} */ (['records', 'self', 'state'])

  #parts

  /** @param {import('./groups.js').GroupParts<typeof OldGroups.uses>} parts */
  constructor(parts) {
    this.#parts = parts
  }

  get ids() {
    return this.#parts.state.keysUnder('group/').map((key) => key.slice('group/'.length))
  }

  /** @param {string} id @returns {Roster | undefined} */
  find(id) {
    return this.#parts.state.peek(`group/${id}`)
  }

  /** @param {string} id @returns {{ chain: any[], name: string, renamed: number }} */
  #charterOf(id) {
    return this.#parts.state.peek(`charter/${id}`) ?? { chain: [], name: '', renamed: 0 }
  }

  /** @param {string} id */
  nameOf(id) {
    const { name, renamed } = this.#charterOf(id)
    return renamed > 0 ? name : (this.find(id)?.name ?? '')
  }

  /** @param {string} id @returns {import('./names.js').Basis} */
  basisOf(id) {
    const { chain, renamed } = this.#charterOf(id)
    return { charter: chain.at(-1)?.number ?? 0, renamed }
  }

  /** @param {string} id @returns {{ admins: string[], successors: string[] }} */
  #rolesOf(id) {
    return this.#charterOf(id).chain.at(-1) ?? { admins: [ownerOf(id)], successors: [] }
  }

  /** Undefined unless this identity is a member. @param {string} id @returns {import('./membership.js').People | undefined} */
  knownIn(id) {
    const { members, admins, successors } = this.peopleOf(id)
    return members.includes(this.#parts.self.permalink) ? { members, admins, successors } : undefined
  }

  /** @param {string} id */
  peopleOf(id) {
    const { counts = {} } = this.find(id) ?? {}
    const { admins, successors } = this.#rolesOf(id)
    const remaining = (/** @type {string[]} */ people) => people.filter((who) => isIn(counts[who]))
    return Membership.of({
      members: remaining(Object.keys(counts)),
      admins: remaining(admins),
      successors: remaining(successors)
    })
  }

  get sections() {
    const { state } = this.#parts
    return { groups: state.under('group/'), charters: state.under('charter/') }
  }

  /** @param {string} id @param {Partial<Roster>} other */
  mergeRoster(id, { name = '', bot = '', counts = {}, cutoffs = {} }) {
    const own = this.find(id) ?? { name, bot, counts: {} }
    const later = Object.entries(counts).filter(([who, count]) => count > (own.counts[who] ?? 0))
    if (later.length === 0 || !isHexId(own.bot)) return
    this.#parts.records.write('group/', id, {
      name: own.name || name,
      bot: own.bot,
      counts: sortedByKey({ ...own.counts, ...Object.fromEntries(later) }),
      cutoffs: sortedByKey({ ...own.cutoffs, ...Object.fromEntries(later.map(([who]) => [who, cutoffs[who]])) })
    })
  }

  /** @param {string} id @param {{ chain?: any[], name?: string, renamed?: number }} other */
  mergeCharter(id, { chain = [], name = '', renamed = 0 }) {
    const own = this.#charterOf(id)
    const number = chain.at(-1)?.number
    const isLater = Number.isSafeInteger(number) && number > this.basisOf(id).charter
    const isRenamed = Number.isSafeInteger(renamed) && renamed > own.renamed && isGroupName(name)
    if (isLater || isRenamed)
      this.#parts.records.write('charter/', id, {
        ...own,
        ...(isLater && { chain }),
        ...(isRenamed && { name, renamed })
      })
  }

  /**
   * Applies a post that has changed the group, from its fields outside the box.
   * @param {{ membership: unknown, charters?: any }} say @param {Facts} facts @param {boolean} isProven
   * @param {{ name?: string, renamed?: number }} note from inside the box, if this device has the key
   */
  take({ membership, charters }, { group: id, from, to: bot }, isProven, { name, renamed }) {
    const { admins, successors } = this.peopleOf(id)
    // A new member cannot know who is an admin.
    const isNew = !this.knownIn(id) && !this.#parts.records.find(id)
    const isAdmin = isNew || admins.includes(from) || (admins.length === 0 && successors.includes(from))
    const charter = attempt(() => charters.at(-1))
    const isCharter = attempt(() => [...charter.admins, ...charter.successors].every(isHexId))
    if (isAdmin && isProven && isCharter) this.mergeCharter(id, { chain: [charter] })
    if (isAdmin && isProven) this.mergeCharter(id, { name, renamed })
    const entries = attempt(() => entriesIn(unbase64(membership))) ?? []
    const accepted = entries.filter(
      ([who, count]) => isHexId(who) && (isIn(count) ? isAdmin && isProven : isAdmin || who === from)
    )
    // The posts that precede this removal have been read.
    const cutoffs = Object.fromEntries(
      accepted.filter(([, count]) => !isIn(count)).map(([who]) => [who, { isFinal: true }])
    )
    if (!charters)
      this.mergeRoster(id, { name: isGroupName(name) ? name : '', bot, counts: Object.fromEntries(accepted), cutoffs })
  }

  /** Whether the author of a post was a member. `unproven`: only the node claims so. @param {Facts} post @returns {import('./posts.js').Verdict} */
  wasMember({ group: id, from, device, n, link, position }) {
    const { counts = {}, cutoffs } = this.find(id) ?? {}
    if (counts[from] === undefined) return 'unknown'
    const { isFinal, skipped = 0, devices } = cutoffs?.[from] ?? {}
    const { n: last = 0, recent = [] } = devices?.[device] ?? {}
    if (isIn(counts[from]) || recent.some((/** @type {any} */ [, each]) => each === fingerprintOf(link))) return 'yes'
    return isFinal && n > last && position > skipped ? 'no' : 'unproven'
  }
}
