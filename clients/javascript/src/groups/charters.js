import { isSameJson, mayBeUnawaited, sortedByKey, unique, wrong } from '../values.js'
import { adminsMax, initialCharter, isLaterChain, signCharter, successorsMax } from './charter.js'
import { isGroupName } from './roster-entries.js'
import { isIn, membersOf } from './rosters.js'

/**
 * @typedef {import('./charter.js').Charter} Charter
 * @typedef {import('./charter.js').Roles} Roles
 * @typedef {{ add?: string[], remove?: string[], promote?: string[], demote?: string[], name?: string }} Change
 *
 * `signers` has the identity versions that prove each signer's device, because the nodes delete them with that person.
 * `renamed` orders the changes of the name, and is 0 for the first name.
 * @typedef {{ chain: Charter[], signers: Record<string, string[]>, name: string, renamed: number }} Row
 */

/** Who may change each group, and its current name. Durable: `charter/ID`. */
export class Charters {
  static uses = /** @type {const} */ ([
    'account',
    'attachment',
    'clock',
    'emit',
    'readers',
    'rooms',
    'rosters',
    'self',
    'state'
  ])

  #parts
  /** People whom neither this device nor the node knows. @type {Set<string>} */
  #unknown = new Set()

  /** @param {import('../parts.js').MessengerParts<typeof Charters.uses>} parts */
  constructor(parts) {
    this.#parts = parts
  }

  /** @param {string} id @returns {Row} */
  rowOf(id) {
    return this.#parts.state.peek(`charter/${id}`) ?? { chain: [], signers: {}, name: '', renamed: 0 }
  }

  /** @param {string} id */
  current(id) {
    return this.rowOf(id).chain.at(-1) ?? initialCharter(id)
  }

  /** Rises with every charter and every change of the name. @param {string} id */
  versionOf(id) {
    return this.current(id).number + this.rowOf(id).renamed
  }

  /** The time in seconds orders this name after one that this device has missed. @param {string} id @param {string} name */
  renaming(id, name) {
    return { name, renamed: Math.max(this.rowOf(id).renamed + 1, Math.floor(this.#parts.clock.now / 1000)) }
  }

  /** Takes what has been verified, or comes from another device of this identity. @param {string} id @param {Partial<Row>} news */
  merge(id, { chain = [], signers = {}, name = '', renamed = 0 }) {
    const { state, account, rosters, rooms } = this.#parts
    const before = this.rowOf(id)
    const isLater = renamed === before.renamed ? renamed > 0 && name > before.name : renamed > before.renamed
    const longer = Object.entries(signers).filter(
      ([who, versions]) => !(before.signers[who]?.length >= versions.length)
    )
    const row = {
      ...before,
      chain: isLaterChain(chain, before.chain) ? chain : before.chain,
      signers: sortedByKey({ ...before.signers, ...Object.fromEntries(longer) }),
      ...(isLater && Number.isSafeInteger(renamed) && isGroupName(name) && { name, renamed })
    }
    if (isSameJson(row, before)) return
    state.set({ [`charter/${id}`]: row })
    account.changed()
    // The room may have the admins of a charter that has just been replaced.
    const isReplaced = before.chain.some(({ signature }, i) => signature !== row.chain[i].signature)
    if (isReplaced && rosters.isMember(id) && this.isAdmin(id)) rooms.admit(id, [], [])
    if (rosters.isMember(id) && (row.chain !== before.chain || row.name !== before.name))
      this.#parts.emit('group', rosters.show(id))
  }

  /**
   * The signatures of the charters that a reader needs in order to learn that a device has demoted another admin. The groups where
   * this identity can no longer repeat them come first, since a cutoff has limited space. A handover is not among them, because the
   * successor must first take the roster from this identity (`announceAll`).
   * @param {string} device
   */
  needingProof(device) {
    const ids = [...this.#parts.rosters.ids].sort((a, b) => Number(this.isAdmin(a)) - Number(this.isAdmin(b)))
    return ids.flatMap((id) => {
      const chain = [initialCharter(id), ...this.rowOf(id).chain]
      const own = chain.filter((charter) => charter.device === device)
      const leadsToDemotion = (/** @type {Charter} */ { number, by }) =>
        chain[number - 1].admins.some(
          (who) => who !== by && own.some((later) => later.number >= number && !later.admins.includes(who))
        )
      return own.filter(leadsToDemotion).map(({ signature }) => signature)
    })
  }

  /** Asks the node which of these people still exist. @param {string[]} people */
  async refresh(people) {
    const { readers, attachment } = this.#parts
    await readers.refresh(await attachment.attached(), people)
    for (const who of people) if (readers.of(who).versions === 0) this.#unknown.add(who)
  }

  /** A successor learns in this way that the last admin was erased. A failed request is repeated on the next connection. */
  watchAdmins() {
    const { rosters, self } = this.#parts
    const admins = rosters.all.flatMap((group) => (group.successors.includes(self.permalink) ? group.admins : []))
    if (admins.length > 0) mayBeUnawaited(this.refresh(unique(admins)).then(() => this.#parts.emit('change')))
  }

  /** This relies on the node's answer, which cannot be verified. @param {string} who */
  isErased(who) {
    const { isAbsent, versions } = this.#parts.readers.of(who)
    return isAbsent || (versions === 0 && this.#unknown.has(who))
  }

  /** The admins and successors who have not left. @param {string} id @param {Roles} roles @returns {Roles} */
  remaining(id, { admins, successors } = this.current(id)) {
    const remains = (/** @type {string} */ who) => isIn(this.#parts.rosters.find(id)?.counts[who] ?? 1)
    return { admins: admins.filter(remains), successors: successors.filter(remains) }
  }

  /** The same without those who are erased. @param {string} id @param {Roles} [roles] @returns {Roles} */
  active(id, roles) {
    const { admins, successors } = this.remaining(id, roles)
    const exists = (/** @type {string} */ who) => !this.isErased(who)
    return { admins: admins.filter(exists), successors: successors.filter(exists) }
  }

  /** @param {string} id */
  isAdmin(id, who = this.#parts.self.permalink) {
    return this.remaining(id).admins.includes(who)
  }

  /** Whether this identity was an admin under the charter with this signature. @param {string} id @param {unknown} signature */
  wasAdminUnder(id, signature) {
    const charter = [initialCharter(id), ...this.rowOf(id).chain].find((each) => each.signature === signature)
    return Boolean(charter?.admins.includes(this.#parts.self.permalink))
  }

  /** Whether this identity was an admin under any charter. @param {string} id */
  wasEverAdmin(id) {
    return [initialCharter(id), ...this.rowOf(id).chain].some(({ admins }) =>
      admins.includes(this.#parts.self.permalink)
    )
  }

  /** Whether this person may sign the charter after one with these roles. @param {string} id @param {string} who @param {Roles} [roles] */
  maySucceed(id, who, roles) {
    const { admins, successors } = this.active(id, roles)
    return admins.length === 0 && successors[0] === who
  }

  /** Whether a roster from this person counts. While a group has no admin, the last admins and the successors keep it working. @param {string} id */
  mayAnnounce(id, who = this.#parts.self.permalink) {
    const { rosters, self } = this.#parts
    const { admins, successors } = this.active(id)
    if (!this.current(id).admins.includes(who)) return admins.length === 0 && successors.includes(who)
    // A former member does not know who has returned since.
    return this.isAdmin(id, who) || admins.length === 0 || (!rosters.isMember(id) && who !== self.permalink)
  }

  /** Like `mayAnnounce`, but it first asks the node about erasures if they matter. @param {string} id @param {string} who */
  async mayAnnounceNow(id, who) {
    const { admins, successors } = this.current(id)
    if (successors.includes(who)) await this.refresh(admins)
    return this.mayAnnounce(id, who)
  }

  /**
   * Signs the charter that this change needs, if it needs one. Successors keep their order, and free places are filled.
   * @param {string} id @param {Change} change @param {boolean} [isNeeded] even if no role changes
   */
  next(id, { add = [], remove = [], promote = [], demote = [] }, isNeeded) {
    const { rosters, self, readers } = this.#parts
    const current = this.current(id)
    const staying = membersOf(rosters.find(id) ?? { counts: {} }).filter((who) => !remove.includes(who))
    const members = [...staying, ...add]
    const wanted = [...current.admins.filter((who) => staying.includes(who)), self.permalink, ...promote]
    const admins = unique(wanted).filter((who) => members.includes(who) && !demote.includes(who))
    if (admins.length > adminsMax) throw wrong(`A group has at most ${adminsMax} admins`)
    if (admins.every((who) => this.isErased(who))) throw wrong('A group needs an admin; promote another member first')
    const successors = unique([
      ...current.successors,
      ...members.filter((who) => readers.of(who).readsCharters),
      ...members
    ])
      .filter((who) => members.includes(who) && !admins.includes(who) && !this.isErased(who))
      .slice(0, successorsMax)
    const isSame =
      admins.join() === current.admins.join() && successors.every((who) => current.successors.includes(who))
    return isSame && !isNeeded ? undefined : signCharter(id, current, { admins, successors }, self)
  }
}
