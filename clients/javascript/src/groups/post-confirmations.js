// docs/protocol.md, section 17.3: former members.
import { isHexId, unique } from '../values.js'

/** @typedef {import('../message.js').Facts} Facts */

const linksMax = 1000

/**
 * A post waits for a roster that lists its author, but admins send no roster to a former member. So a former member asks whether they have
 * accepted the post.
 *
 * Durable: the fields `askedUnder`, the signature of the charter whose admins were asked, and `isConfirmed` of a held post.
 */
export class PostConfirmations {
  static uses = /** @type {const} */ ([
    'charters',
    'groupSync',
    'history',
    'missing',
    'posts',
    'rosters',
    'sender',
    'state'
  ])

  #parts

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

  /** The inbox has been read to its end, so no roster is waiting there. */
  ask() {
    const { state, charters, groupSync } = this.#parts
    const unasked = this.#waiting().filter(({ post }) => post.askedUnder !== charters.current(post.id).signature)
    for (const { name, post } of unasked)
      state.set({ [`held/${name}`]: { ...post, askedUnder: charters.current(post.id).signature } })
    for (const id of unique(unasked.map(({ post }) => post.id))) {
      const links = unasked.filter(({ post }) => post.id === id).map(({ link }) => link)
      groupSync.tellAdmins(id, { what: 'confirm', links })
    }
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
