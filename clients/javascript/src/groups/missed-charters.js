// docs/protocol.md, section 17.7: a charter that does not follow the newest one would compete with it.
import { SignetError } from '../errors.js'
import { runQuery } from '../queries.js'
import { dayMs } from '../values.js'
import { chartersANote } from './charter-notes.js'
import { membersOf } from './rosters.js'

/** @typedef {'newest' | 'outdated' | 'refused'} Verdict */

const answerMsMax = 10_000
/** Everybody who has a charter may be gone for good. */
const missingMsMax = 7 * dayMs

/** @param {string} group */
export const missedCharterError = (group) =>
  new SignetError('withheld', "This device has missed a change of the group's admins, so a change was not completed", {
    group,
    advice: 'Repeat the change after another member of the group has been online.'
  })

/**
 * Finds out from the room whether this device has missed a change that affects a new charter, and gets a missed charter from the members.
 * Durable: `missedCharter/ID`, the `number` of the last charter that was found missing, `since` when, and whether it `isVoid` for this device.
 */
export class MissedCharters {
  static uses = /** @type {const} */ ([
    'attachment',
    'backlog',
    'charters',
    'clock',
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
   * Resolves with `newest` if this device has the newest charter that it can get. Otherwise it resolves with `outdated` if the change can be
   * made without that charter, or with `refused` if it cannot.
   * @param {string} id @param {boolean} changesRoles @returns {Promise<Verdict>}
   */
  async check(id, changesRoles) {
    const { charters, clock, messenger, state } = this.#parts
    const { newest, isAdmin } = await this.#askRoom(id)
    // If this device has refused a removed device's charter, it may never get the room's newest one, so it does not wait.
    const isMissing = () =>
      charters.current(id).number < newest && state.get(`doubt/${id}`) !== charters.current(id).number
    if (isMissing()) await Promise.all([messenger.readInbox(), charters.refresh(charters.current(id).admins)])
    if (!isMissing()) return 'newest'

    const key = `missedCharter/${id}`
    if (state.get(key)?.number !== newest) state.set({ [key]: { number: newest, since: clock.now } })
    const needsCharter = changesRoles || !isAdmin
    const isRefused = () => state.get(`refusedCharter/${id}`) >= newest
    await this.#askMembers(id, () => needsCharter && isMissing() && !isRefused())
    if (!isMissing()) return 'newest'

    const { number, admins } = charters.current(id)
    const isLost =
      admins.some((who) => charters.isErased(who)) || (isAdmin && clock.now - state.get(key).since > missingMsMax)
    if (!isRefused() && !needsCharter) return 'outdated'
    if (!isRefused() && !isLost) return 'refused'
    state.set({ [key]: { ...state.get(key), isVoid: newest - number < chartersANote } })
    return 'newest'
  }

  /**
   * Resolves with one of these people whom the room does not list, because this device may have missed their removal.
   * The query is repeated, since an addition or a repair of the room may be on its way.
   * @param {string} id @param {string[]} people @returns {Promise<string | undefined>}
   */
  async findOutsider(id, people) {
    const { attachment, backlog, rosters } = this.#parts
    if (people.length === 0) return undefined
    for (const until = performance.now() + answerMsMax; ;) {
      const [outsider] = (await this.#askRoom(id, people)).outsiders
      if (!outsider || !rosters.isMember(id, outsider) || performance.now() > until) return outsider
      backlog.letInboxContinue() // The caller may be a message handler.
      await attachment.pause(250)
    }
  }

  /**
   * Passes a missed charter on, because the people whom this admin has added without it lack it too.
   * @param {string} id @param {number} before the number of the newest charter before a member's answer
   */
  noteAnswer(id, before) {
    const { charters, groupSync, rosters, state } = this.#parts
    const wasMissed = before < state.get(`missedCharter/${id}`)?.number && before < charters.current(id).number
    if (wasMissed && charters.isAdmin(id) && rosters.isMember(id)) groupSync.announce(id)
  }

  /** Whether others may have a chain that this device will not take, and that only a longer one replaces. @param {string} id */
  mustExtendChain(id) {
    const { charters, state } = this.#parts
    const { isVoid = false, number = 0 } = state.get(`missedCharter/${id}`) ?? {}
    return isVoid && charters.current(id).number <= number
  }

  /** @param {string} id @param {() => boolean} isWaiting */
  async #askMembers(id, isWaiting) {
    const { attachment, backlog, groupSync, rosters } = this.#parts
    groupSync.askAgain(id, ...membersOf(rosters.get(id)))
    const until = performance.now() + answerMsMax
    while (isWaiting() && !this.#parts.closed && performance.now() < until) {
      backlog.letInboxContinue() // The caller may be a message handler.
      await attachment.pause(20)
    }
  }

  /** A room bot that is removed knows no charter. @param {string} id @param {string[]} people */
  async #askRoom(id, people = []) {
    const { attachment, rosters } = this.#parts
    try {
      const options = { actor: `room/${id}`, text: people.join(' ') }
      const reply = await runQuery(attachment, rosters.get(id).bot, 'charter', options)
      const [number, role, ...outsiders] = reply.split(' ')
      return { newest: Number(number), isAdmin: role === 'admin', outsiders }
    } catch (/** @type {any} */ error) {
      if (error.code === 'not_found') return { newest: 0, isAdmin: false, outsiders: [] }
      throw error
    }
  }
}
