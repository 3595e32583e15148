// docs/protocol.md, section 17.3: what the owner of a group forwards after a restore.
import { unbase64 } from '../crypto.js'
import { readDelivery } from '../envelope.js'
import { SignetError } from '../errors.js'
import { factsOf } from '../message.js'
import { attempt, isHexId, readLine, textOf } from '../values.js'
import { isIn, membersOf, ownerOf } from './rosters.js'

/**
 * A restored room forwards nothing to members who were added after the backup, until the owner has admitted them again. The owner's inbox
 * has the posts of that period, so the owner forwards them.
 *
 * A repair also removes the former members from the room. If another device of the owner has added one of them meanwhile, the room has
 * lost that member in the same way. This also happens if a `Leave` or a removal is sent after that member has been added again.
 *
 * Durable: `late/ID`: {members, since}. `since` is the local time at which the repair began. `former/ID`: whom the last repair has removed.
 * `leftLate/ID`: the room has had a late `Leave` of this identity. `resentPost/LINK`: {group, tag, unreadableOn} of a resent post, until
 * the cluster has said which members it knows.
 */
export class LateMembers {
  #device

  /** @param {import('../device.js').Device} device */
  constructor(device) {
    this.#device = device
  }

  /** Call it right before the repair of the room. @param {string} id @param {Record<string, number>} [counts] as of the backup */
  begin(id, counts = {}) {
    const { self, messenger } = this.#device
    const members = membersOf(messenger.groups.rosters.find(id))
    this.add(
      id,
      members.filter((who) => who !== self.permalink && !isIn(counts[who]))
    )
  }

  /** @param {string} id @param {string[]} added */
  add(id, added) {
    const { state } = this.#device
    const members = [...new Set([...(state.get(`late/${id}`)?.members ?? []), ...added])]
    if (members.length > 0) state.set({ [`late/${id}`]: { members, since: Date.now() } })
  }

  /** @param {string} id @param {string[]} former whom a repair removes from the room */
  noteRepair(id, former) {
    this.#device.state.set({ [`former/${id}`]: former.length > 0 ? former : null })
  }

  /** The roster has changed. Repairs the room again if the last repair may have removed a present member. @param {string} id */
  readmit(id) {
    const { state, messenger } = this.#device
    const returned = (state.get(`former/${id}`) ?? []).filter((who) => messenger.groups.rosters.isMember(id, who))
    if (returned.length === 0) return
    this.add(id, returned)
    messenger.groups.requestRepair(id)
  }

  /**
   * This message was accepted after a restore or a restart. If it is a request to a room, it may undo a later admission.
   * @param {import('../message.js').Draft} message
   */
  noteLateRequest({ type, body, isQuiet }) {
    if (!isQuiet || !['Leave', 'Admit'].includes(type)) return
    const { state, self, sender } = this.#device
    const { room: id, remove } = JSON.parse(textOf(unbase64(body)))
    if (remove) {
      this.noteRepair(id, [...new Set([...(state.get(`former/${id}`) ?? []), ...remove])])
      this.readmit(id)
    } else if (type === 'Leave' && ownerOf(id) !== self.permalink) {
      // This device may not know yet that it has been added again, so the owner decides.
      state.set({ [`leftLate/${id}`]: true })
      sender.note(ownerOf(id), { what: 'who', group: id, isRefused: true, hasLeft: true })
    }
  }

  /**
   * This post was accepted again after a restore, and has no second outcome. Neither the room nor the owner can forward it to a member
   * whose identity the restore has lost.
   * @param {import('../connection.js').Connection} connection @param {any} message of the outbox
   */
  noteResentPost(connection, { group, tag, link, unreadableOn = [], isQuiet, isErased }) {
    if (isQuiet || isErased) return
    this.#device.state.set({ [`resentPost/${link}`]: { group, tag, unreadableOn } })
    this.#device.onTheSide(connection, this.#reportAbsent(connection, link))
  }

  /** Repeats the checks that an earlier connection did not finish. @param {import('../connection.js').Connection} connection */
  checkResentPosts(connection) {
    for (const [link] of this.#device.state.under('resentPost/'))
      this.#device.onTheSide(connection, this.#reportAbsent(connection, link))
  }

  /** @param {import('../connection.js').Connection} connection @param {string} link */
  async #reportAbsent(connection, link) {
    const { state, readers, messenger } = this.#device
    const { group, tag, unreadableOn } = state.get(`resentPost/${link}`)
    const roster = messenger.groups.rosters.find(group)
    const members = roster ? membersOf(roster) : []
    await readers.refresh(connection, members)
    if (!state.get(`resentPost/${link}`)) return
    state.set({ [`resentPost/${link}`]: null })
    for (const to of members) {
      const { isAbsent, able } = readers.of(to)
      if (!isAbsent || able.every((device) => unreadableOn.includes(device))) continue
      const what = `A post that was sent again after a restore cannot reach ${to}, whom the cluster does not know`
      const advice = 'Unless that member has read it or was erased, send it again once they have connected.'
      this.#device.report(new SignetError('gap', what, { group, to, tag, link, advice }))
    }
  }

  /** Posts of this group are missing. Returns whether a late `Leave` may be the cause. @param {string} id */
  explainsGap(id) {
    const { state } = this.#device
    const hasLeftLate = Boolean(state.get(`leftLate/${id}`))
    if (hasLeftLate) state.set({ [`leftLate/${id}`]: null })
    return hasLeftLate
  }

  /** The recipients verify the post, so it is not verified here. @param {import('./posts.js').Post} post @param {unknown} file */
  forward({ id, signed, number, index }, file) {
    const { state, self, sender, messenger, clock } = this.#device
    const late = state.get(`late/${id}`)
    const facts = late && attempt(() => factsOf(readDelivery(unbase64(signed))[0]))
    if (!facts || facts.expires <= clock.reached) return
    // This post follows the repair in its lane, so the room has sent it to everybody.
    if (facts.device === self.key && facts.time >= late.since) return state.set({ [`late/${id}`]: null })
    const more = { expires: facts.expires, ...(isHexId(file) && { file }) }
    for (const who of late.members) {
      if (messenger.groups.rosters.isMember(id, who))
        sender.note(who, { what: 'post', group: id, number, index }, unbase64(signed), more)
    }
  }

  /**
   * The nodes have deleted the file of this message. If it forwards a post, the member still gets the text.
   * @param {import('../message.js').Draft} message
   */
  forwardWithoutFile({ to, body, expires, group, isQuiet }) {
    const note = isQuiet && !group ? readLine(unbase64(body)) : undefined
    if (note?.fields.what === 'post') this.#device.sender.note(to, note.fields, note.bytes, { expires })
  }
}
