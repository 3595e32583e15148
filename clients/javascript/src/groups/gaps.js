// docs/protocol.md, section 17.3: what follows if this device may have missed changes of a group.
import { formerMembersOf, ownerOf } from './rosters.js'

const floorEpochMs = Date.UTC(2026, 0)
/** This leaves room for later changes, even if the clock is far ahead. */
const floorMax = 0xf0000000

/**
 * Durable: `post/gap/ID`, which exists once this device may have missed a change. It has the counts of the former members when posts were
 * last found missing.
 */
export class Gaps {
  static uses = /** @type {const} */ (['charters', 'clock', 'rosters', 'self', 'state'])

  #parts

  /** @param {import('../parts.js').MessengerParts<typeof Gaps.uses>} parts */
  constructor(parts) {
    this.#parts = parts
  }

  /** The missing posts may have added any of the former members again. @param {string} id */
  noteMissingPosts(id) {
    const roster = this.#parts.rosters.get(id)
    const former = formerMembersOf(roster).map((who) => [who, roster.counts[who]])
    this.#parts.state.set({ [`post/gap/${id}`]: Object.fromEntries(former) })
  }

  /** The numbers of the posts cannot show whether this device knows every change. @param {string} id */
  noteUncertainRoster(id) {
    const { state } = this.#parts
    if (!state.get(`post/gap/${id}`)) state.set({ [`post/gap/${id}`]: {} })
  }

  /** Whether posts have been missing since this former member was removed. @param {string} id @param {string} who */
  mayHideReturn(id, who) {
    const { state, rosters } = this.#parts
    return state.get(`post/gap/${id}`)?.[who] === rosters.get(id).counts[who]
  }

  /**
   * The lowest count for a change by this device, or 0 if it cannot have missed a change of another admin. The floor rises with the time,
   * so it exceeds the counts of the missed changes.
   * @param {string} id
   */
  countFloor(id) {
    const { state, charters, clock, self } = this.#parts
    const everAdmins = [ownerOf(id), ...charters.rowOf(id).chain.flatMap(({ admins }) => admins)]
    if (!state.get(`post/gap/${id}`) || everAdmins.every((who) => who === self.permalink)) return 0
    const seconds = Math.floor((clock.now - floorEpochMs) / 1000)
    return Math.min(Math.max(0, 2 * seconds), floorMax)
  }
}
