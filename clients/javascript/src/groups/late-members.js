// docs/protocol.md, section 17.3: what an admin of a group forwards after a restore.
import { unbase64 } from '../crypto.js'
import { readDelivery } from '../envelope.js'
import { SignetError } from '../errors.js'
import { factsOf } from '../message.js'
import { attempt, isHexId, readLine, textOf } from '../values.js'
import { isIn, membersOf } from './rosters.js'

/**
 * A restored room forwards nothing to members who were added after the backup, until an admin has admitted them again. An admin's inbox
 * has the posts of that period, so an admin forwards them.
 *
 * A repair also removes the former members from the room. If another device of an admin has added one of them meanwhile, the room has
 * lost that member in the same way. This also happens if a `Leave` or a removal is sent after that member has been added again.
 *
 * Durable: `late/ID`: {members, since}. `since` is the local time at which the repair began. `former/ID`: whom the last repair has removed.
 * `leftLate/ID`: the room has had a late `Leave` of this identity. `resentPost/LINK`: {group, tag, unreadableOn} of a resent post, until
 * the cluster has said which members it knows.
 */
export class LateMembers {
  static uses = /** @type {const} */ ([
    'clock',
    'groupSync',
    'onTheSide',
    'readers',
    'report',
    'rosters',
    'self',
    'sender',
    'state'
  ])

  #parts

  /** @param {import('../parts.js').MessengerParts<typeof LateMembers.uses>} parts */
  constructor(parts) {
    this.#parts = parts
  }

  /** Call it right before the repair of the room. @param {string} id @param {Record<string, number>} [counts] as of the backup */
  begin(id, counts = {}) {
    const { self, rosters } = this.#parts
    const members = membersOf(rosters.get(id))
    this.add(
      id,
      members.filter((who) => who !== self.permalink && !isIn(counts[who]))
    )
  }

  /** @param {string} id @param {string[]} added @param {number} delayMs for how long the room may still be without them */
  add(id, added, delayMs = 0) {
    const { state } = this.#parts
    const members = [...new Set([...(state.get(`late/${id}`)?.members ?? []), ...added])]
    if (members.length > 0) state.set({ [`late/${id}`]: { members, since: Date.now() + delayMs } })
  }

  /** @param {string} id @param {string[]} former whom a repair removes from the room */
  noteRepair(id, former) {
    this.#parts.state.set({ [`former/${id}`]: former.length > 0 ? former : null })
  }

  /** The roster has changed. Repairs the room again if the last repair may have removed a present member. @param {string} id */
  readmit(id) {
    const { state, rosters, groupSync } = this.#parts
    const returned = (state.get(`former/${id}`) ?? []).filter((/** @type {string} */ who) => rosters.isMember(id, who))
    if (returned.length === 0) return
    this.add(id, returned)
    groupSync.requestRepair(id)
  }

  /**
   * This message was accepted after a restore or a restart. If it is a request to a room, it may undo a later admission.
   * @param {import('../message.js').Draft} message
   */
  noteLateRequest({ type, body, isQuiet, group, admit }) {
    if (!isQuiet || !(admit || ['Leave', 'Admit'].includes(type))) return
    const { state, groupSync } = this.#parts
    const { room: id, remove } = admit ? { room: group, ...admit } : JSON.parse(textOf(unbase64(body)))
    if (remove) {
      this.noteRepair(id, [...new Set([...(state.get(`former/${id}`) ?? []), ...remove])])
      this.readmit(id)
    } else if (type === 'Leave') {
      // This device may not know yet that it has been added again, so an admin decides.
      state.set({ [`leftLate/${id}`]: true })
      groupSync.tellAdmins(id, { what: 'who', isRefused: true, hasLeft: true })
    }
  }

  /**
   * This post was accepted again after a restore, and has no second outcome. Neither the room nor an admin can forward it to a member
   * whose identity the restore has lost.
   * @param {import('../connection.js').Connection} connection @param {any} message of the outbox
   */
  noteResentPost(connection, { group, tag, link, unreadableOn = [], isQuiet, isErased }) {
    if (isQuiet || isErased) return
    this.#parts.state.set({ [`resentPost/${link}`]: { group, tag, unreadableOn } })
    this.#parts.onTheSide(connection, this.#reportAbsent(connection, link))
  }

  /** Repeats the checks that an earlier connection did not finish. @param {import('../connection.js').Connection} connection */
  checkResentPosts(connection) {
    for (const [link] of this.#parts.state.under('resentPost/'))
      this.#parts.onTheSide(connection, this.#reportAbsent(connection, link))
  }

  /** @param {import('../connection.js').Connection} connection @param {string} link */
  async #reportAbsent(connection, link) {
    const { state, readers, rosters } = this.#parts
    const { group, tag, unreadableOn } = state.get(`resentPost/${link}`)
    const roster = rosters.find(group)
    const members = roster ? membersOf(roster) : []
    await readers.refresh(connection, members)
    if (!state.get(`resentPost/${link}`)) return
    state.set({ [`resentPost/${link}`]: null })
    for (const to of members) {
      const { isAbsent, able } = readers.of(to)
      if (!isAbsent || able.every((device) => unreadableOn.includes(device))) continue
      const what = `A post that was sent again after a restore cannot reach ${to}, whom the cluster does not know`
      const advice = 'Unless that member has read it or was erased, send it again once they have connected.'
      this.#parts.report(new SignetError('gap', what, { group, to, tag, link, advice }))
    }
  }

  /** Posts of this group are missing. Returns whether a late `Leave` may be the cause. @param {string} id */
  explainsGap(id) {
    const { state } = this.#parts
    const hasLeftLate = Boolean(state.get(`leftLate/${id}`))
    if (hasLeftLate) state.set({ [`leftLate/${id}`]: null })
    return hasLeftLate
  }

  /** The recipients verify the post, so it is not verified here. @param {import('./posts.js').Post} post @param {unknown} file */
  forward({ id, signed, number, index }, file) {
    const { state, self, sender, clock, rosters } = this.#parts
    const late = state.get(`late/${id}`)
    const facts = late && attempt(() => factsOf(readDelivery(unbase64(signed))[0]))
    if (!facts || facts.expires <= clock.reached) return
    // This post follows the repair in its lane, so the room has sent it to everybody.
    if (facts.device === self.key && facts.time >= late.since) return state.set({ [`late/${id}`]: null })
    const more = { expires: facts.expires, ...(isHexId(file) && { file }) }
    for (const who of late.members) {
      if (rosters.isMember(id, who))
        sender.note(who, { what: 'post', group: id, number, index }, unbase64(signed), more)
    }
  }

  /**
   * The nodes have deleted the file of this message. If it forwards a post, the member still gets the text.
   * @param {import('../message.js').Draft} message
   */
  forwardWithoutFile({ to, body, expires, group, isQuiet }) {
    const note = isQuiet && !group ? readLine(unbase64(body)) : undefined
    if (note?.fields.what === 'post') this.#parts.sender.note(to, note.fields, note.bytes, { expires })
  }
}
