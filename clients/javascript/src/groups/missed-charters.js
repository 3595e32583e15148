// docs/protocol.md, section 17.7: a charter that does not follow the newest one would compete with it.
import { runQuery } from '../queries.js'
import { membersOf } from './rosters.js'

/** @typedef {'newest' | 'outdated' | 'refused'} Verdict */

const answerMsMax = 10_000

/** Finds out from the room whether this device has missed a charter, and gets that charter from the members. */
export class MissedCharters {
  static uses = /** @type {const} */ ([
    'attachment',
    'backlog',
    'charters',
    'closed',
    'groupSync',
    'messenger',
    'rosters',
    'state'
  ])

  #parts

  /** @param {import('../parts.js').MessengerParts<typeof MissedCharters.uses>} parts */
  constructor(parts) {
    this.#parts = parts
  }

  /**
   * Resolves with `newest` if this device has the newest charter. Otherwise it resolves with `outdated` if the change can be made without
   * that charter, or with `refused` if it cannot.
   * @param {string} id @param {boolean} changesRoles @returns {Promise<Verdict>}
   */
  async check(id, changesRoles) {
    const { attachment, backlog, charters, groupSync, messenger, rosters, state } = this.#parts
    const { newest, isAdmin } = await this.#askRoom(id)
    const needsCharter = changesRoles || !isAdmin
    // Nobody may ever accept a charter of a removed device, or still have one of an erased admin.
    const isMissing = () => {
      const { number, admins } = charters.current(id)
      return number < newest && state.get(`doubt/${id}`) !== number && !admins.some((who) => charters.isErased(who))
    }
    if (isMissing()) await Promise.all([messenger.readInbox(), charters.refresh(charters.current(id).admins)])
    if (isMissing()) groupSync.askAgain(id, ...membersOf(rosters.get(id)))
    const until = performance.now() + answerMsMax
    while (needsCharter && isMissing() && !this.#parts.closed && performance.now() < until) {
      backlog.letInboxContinue() // The caller may be a message handler.
      await attachment.pause(20)
    }
    if (!isMissing()) return 'newest'
    return needsCharter ? 'refused' : 'outdated'
  }

  /** A room bot that is removed, or of an earlier release, knows no charter. @param {string} id */
  async #askRoom(id) {
    const { attachment, rosters } = this.#parts
    try {
      const reply = await runQuery(attachment, rosters.get(id).bot, 'charter', { actor: `room/${id}` })
      const [number, role] = reply.split(' ')
      return { newest: Number(number), isAdmin: role === 'admin' }
    } catch (/** @type {any} */ error) {
      if (['not_found', 'wrong_format'].includes(error.code)) return { newest: 0, isAdmin: false }
      throw error
    }
  }
}
