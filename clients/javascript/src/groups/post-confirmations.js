// docs/protocol.md, section 17.3: former members.
import { dayMs, isHexId, unique } from '../values.js'

/** @typedef {import('../message.js').Facts} Facts */

const linksMax = 1000

/**
 * A post waits for a roster that lists its author, but admins send no roster to a former member. So a former member asks whether they have
 * accepted the post.
 *
 * Durable: the fields `request` and `isConfirmed` of a held post. `request` has the signature of the `charter` whose admins were asked, the
 * `time` of that, and the `delayMs` until they are asked again.
 */
export class PostConfirmations {
  static uses = /** @type {const} */ ([
    'charters',
    'clock',
    'groupSync',
    'history',
    'missing',
    'posts',
    'rosters',
    'sender',
    'state'
  ])

  #parts
  #hasReadInbox = false

  /** @param {import('../parts.js').MessengerParts<typeof PostConfirmations.uses>} parts */
  constructor(parts) {
    this.#parts = parts
  }

  /** The posts that wait for a roster, in the groups that this identity has left. */
  #waiting() {
    const { state, rosters, missing } = this.#parts
    const held = state.under('held/').filter(([, { id }]) => rosters.find(id) && !rosters.isMember(id))
    const entries = held.length > 0 ? missing.all.filter(({ reason }) => reason === 'not_a_member') : []
    return held.flatMap(([name, post]) =>
      entries
        .filter(({ chat, index }) => chat === post.id && index === post.index)
        .map(({ link }) => ({ name, post, link }))
    )
  }

  /** The inbox has been read to its end, so no roster is waiting there. Retention can delete a request or its answer, so it is repeated. */
  ask() {
    const { state, charters, groupSync, clock } = this.#parts
    this.#hasReadInbox = true
    const due = this.#waiting().filter(
      ({ post: { id, request } }) =>
        request?.charter !== charters.current(id).signature || request.time + request.delayMs < clock.now
    )
    for (const { name, post } of due) {
      const charter = charters.current(post.id).signature
      const delayMs = post.request?.charter === charter ? 2 * post.request.delayMs : dayMs
      state.set({ [`held/${name}`]: { ...post, request: { charter, time: clock.now, delayMs } } })
    }
    for (const id of unique(due.map(({ post }) => post.id))) {
      const links = due.filter(({ post }) => post.id === id).map(({ link }) => link)
      groupSync.tellAdmins(id, { what: 'confirm', links })
    }
  }

  /** The answer to a `who` note can bring this identity's removal, or other admins, after the inbox has been read. */
  askAfterChange() {
    if (this.#hasReadInbox) this.ask()
  }

  /** @param {string} id @param {unknown} asked @param {Facts} facts */
  async answer(id, asked, { from }) {
    const { rosters, history, sender } = this.#parts
    if (!Array.isArray(asked) || !rosters.find(id)?.counts[from]) return
    const links = []
    for (const link of asked.slice(0, linksMax).filter(isHexId))
      if ((await history.find(link))?.group === id) links.push(link)
    if (links.length > 0) sender.note(from, { what: 'confirmed', group: id, links })
  }

  /** @param {string} id @param {unknown} links @param {Facts} facts of a note from a device that had not been removed */
  async take(id, links, { from }) {
    const { state, charters, posts } = this.#parts
    if (!Array.isArray(links) || !(await charters.mayAnnounceNow(id, from))) return
    for (const { name, post, link } of this.#waiting())
      if (post.id === id && links.includes(link)) state.set({ [`held/${name}`]: { ...post, isConfirmed: true } })
    await posts.release(id)
  }
}
