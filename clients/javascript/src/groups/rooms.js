import { unbase64 } from '../crypto.js'
import { SignetError } from '../errors.js'
import { draftOf } from '../message.js'
import { runQuery } from '../queries.js'
import { attempt, dayMs, inParts, mayBeUnawaited, textOf } from '../values.js'
import { entriesAPost } from './roster-entries.js'
import { formerMembersOf, membersOf } from './rosters.js'

const requestsKeptMax = 100
const redeployAdvice = 'Ask the operator to deploy the current room bot: signet bot deploy /usr/lib/signet/bot_room'

/** The reason in a refusal of a bot. @param {import('../message.js').Facts} facts @returns {string | undefined} */
export const refusalIn = ({ type, bytes, private: isPrivate }) =>
  type === 'Refusal' && !isPrivate ? attempt(() => JSON.parse(textOf(bytes)).sentence) : undefined

/**
 * Tells the room of a group to whom it forwards posts, and who may change that. The room has no say in who can read them.
 * Durable: `droppedChange/ID`, whom the dropped requests would have admitted.
 */
export class Rooms {
  static uses = /** @type {const} */ ([
    'attachment',
    'charters',
    'groupSync',
    'history',
    'lateMembers',
    'messenger',
    'report',
    'rosters',
    'sender',
    'state'
  ])

  #parts
  /** The newest requests, for their refusals. @type {{ id: string, link: string }[]} */
  #requests = []

  /** @param {import('../parts.js').MessengerParts<typeof Rooms.uses>} parts */
  constructor(parts) {
    this.#parts = parts
  }

  /** The fields of an Admit that name the admins. @param {string} id @param {import('./charter.js').Charter} charter */
  managersOf(id, charter) {
    const { charters } = this.#parts
    const { admins, successors } = charter === charters.current(id) ? charters.remaining(id) : charter
    return charter.number > 0 ? { admins, successors, charter: charter.number } : {}
  }

  /** @param {string} id @param {string[]} add @param {string[]} remove */
  admit(id, add, remove) {
    const { charters } = this.#parts
    /** @type {object[]} */
    const requests = [
      ...inParts(add, entriesAPost).map((some) => ({ add: some })),
      ...inParts(remove, entriesAPost).map((some) => ({ remove: some }))
    ]
    const managers = this.managersOf(id, charters.current(id))
    // An admin who has left loses the right to admit with the request that names the present admins.
    const at = charters.isAdmin(id) ? 0 : Math.max(0, requests.length - 1)
    if (managers.charter) requests[at] = { ...requests[at], ...managers }
    for (const request of requests) this.#send(id, 'Admit', request)
  }

  /** Synchronises the room's member list with the roster. @param {string} id */
  admitAll(id) {
    const { rosters, lateMembers } = this.#parts
    const roster = rosters.get(id)
    lateMembers.noteRepair(id, formerMembersOf(roster))
    this.admit(id, membersOf(roster), formerMembersOf(roster))
  }

  /** @param {string} id */
  leave(id) {
    this.#send(id, 'Leave', {})
  }

  /** @param {string} id @param {string} type @param {object} request */
  #send(id, type, request) {
    const { rosters, sender } = this.#parts
    const draft = draftOf(rosters.get(id).bot, JSON.stringify({ room: id, ...request }), { type, privacy: 'off' })
    sender.send({ ...draft, isQuiet: true }).then(
      ({ link }) => (this.#requests = [...this.#requests.slice(-requestsKeptMax), { id, link }]),
      () => {} // The post that accompanies each request is refused too, and leads to a repair.
    )
  }

  /**
   * A restored store drops the messages that it may have sent since its backup. If this one is part of a change, the roster already
   * has that change, but the room and the members may not.
   * @param {import('../message.js').Draft} message
   */
  noteDropped({ type, body, isQuiet, group, membership }) {
    const { state, messenger } = this.#parts
    const isRequest = isQuiet && ['Leave', 'Admit'].includes(type)
    if (!isRequest && !(group && membership)) return
    const { room: id, add = [] } = isRequest ? JSON.parse(textOf(unbase64(body))) : { room: group }
    state.set({ [`droppedChange/${id}`]: [...(state.get(`droppedChange/${id}`) ?? []), ...add] })
    mayBeUnawaited(messenger.readInbox().then(() => this.replaceDropped()))
  }

  /** The inbox has been read, so the present roster can be sent in place of the dropped messages. */
  replaceDropped() {
    const { state, rosters, lateMembers, groupSync, charters } = this.#parts
    for (const [id, added] of state.under('droppedChange/')) {
      state.set({ [`droppedChange/${id}`]: null })
      if (!rosters.isMember(id)) groupSync.repeatLeave(id)
      else {
        if (charters.isAdmin(id)) lateMembers.add(id, added)
        groupSync.requestRepair(id)
      }
    }
  }

  /**
   * Rejects if the room bot is removed. Stored data: a deployed room bot of 0.3.0 or earlier lets only the creator admit members.
   * @param {string} id
   */
  async checkHasAdmins(id) {
    const { attachment, rosters } = this.#parts
    await runQuery(attachment, rosters.get(id).bot, 'has-admins', { actor: `room/${id}` }).catch((cause) => {
      if (cause.code !== 'not_found') throw cause
      throw new SignetError('no_rooms', 'The room bot does not support admins, so nothing was changed', {
        cause,
        advice: redeployAdvice
      })
    })
  }

  /** Returns whether the message is a room's refusal of an Admit of this client. @param {import('../message.js').Facts} facts */
  async takeRefusal(facts) {
    const { rosters, sender, charters, history } = this.#parts
    if (refusalIn(facts) !== 'That is for the owner of a closed room.' || !rosters.bots.includes(facts.from))
      return false
    await sender.whenIdle(5000) // The refusal can overtake the receipt.
    const { id } = this.#requests.find(({ link }) => link === facts.replyTo) ?? {}
    if (id && charters.isAdmin(id)) {
      // The repair has failed, so the forwarding of posts must not end with it.
      this.#parts.lateMembers.add(id, [], 7 * dayMs)
      const what = 'The room does not know this identity as an admin, so new members get no posts yet'
      const advice = `After a restore, an earlier admin must be online once, or be erased. Otherwise: ${redeployAdvice}`
      this.#parts.report(new SignetError('delayed', what, { group: id, advice }))
    }
    return Boolean(id) || !(await history.chats()).some(({ chat }) => chat === facts.from)
  }
}
