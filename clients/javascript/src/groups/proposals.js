import { SignetError } from '../errors.js'
import { mayBeUnawaited, sortable } from '../values.js'
import { MissedCharters, missedCharterError } from './missed-charters.js'
import { formerMembersOf, isIn, nextCount } from './rosters.js'

/**
 * `floor`: the lowest count that each added or removed person must get (gaps.js). `unknown`: those to be removed who had no count.
 * `listed`: the counts that those to be added had as members. They must rise, because a leave of theirs may be on its way.
 * @typedef {import('./charters.js').Change &
 *   { group: string, floor?: number, unknown?: string[], listed?: Record<string, number> }} Proposal
 */

/** @param {string} who */
const outsiderError = (who) =>
  new SignetError('invalid_argument', `${who} is no longer a member, and cannot be an admin`, {
    advice: 'To add that person again, name them in both add and promote.'
  })

/** A post names each person three times: inside its box, outside it, and for the room. */
const entriesPerProposal = 40

/**
 * Changes of a group that another admin could contradict. Such a change is posted one step at a time, and a step takes effect, also on
 * this device, when the room forwards it. All members thus apply the same steps in the same order. A step that has lost against a
 * concurrent one is made again from the new state.
 *
 * Durable: `proposal/NUMBER`, until all of the change holds or this identity may no longer make it.
 */
export class Proposals {
  static uses = /** @type {const} */ ([
    'backlog',
    'charters',
    'closed',
    'create',
    'gaps',
    'groupSync',
    'lateMembers',
    'messenger',
    'report',
    'rooms',
    'rosters',
    'self',
    'state'
  ])

  #parts
  #lastNumber = 0
  /** @type {Map<string, { resolve: (value?: unknown) => void, reject: (error: unknown) => void }>} */
  #waiters = new Map()
  /** The names of those that an earlier run has left. */
  #earlier
  /** By name, the kind of the last step that has come back in this run. @type {Map<string, string>} */
  #forwarded = new Map()
  /**
   * By name, whether this device had the newest charter, or why the change is refused.
   * @type {Map<string, 'checking' | 'newest' | 'outdated' | SignetError>}
   */
  #charterChecks = new Map()
  #missedCharters

  /** @param {import('../parts.js').MessengerParts<typeof Proposals.uses>} parts */
  constructor(parts) {
    this.#parts = parts
    this.#missedCharters = parts.create(MissedCharters)
    this.#earlier = new Set(this.#of().map(([name]) => name))
  }

  /** @param {string} [id] @returns {[string, Proposal][]} */
  #of(id) {
    return this.#parts.state.under('proposal/').filter(([, { group }]) => group === (id ?? group))
  }

  /** @param {string} id */
  has(id) {
    return this.#of(id).length > 0
  }

  /** The caller may be a message handler, so the inbox must not wait for it. */
  get isAwaited() {
    return this.#waiters.size > 0
  }

  /** The members whom this device is about to remove. @param {string} id */
  removals(id) {
    return this.#of(id).flatMap(([, { remove = [] }]) => remove)
  }

  /** Whether this device is about to promote another member. @param {string} id */
  hasPromotion(id) {
    const { permalink } = this.#parts.self
    const staying = (/** @type {string} */ who) => who !== permalink && !this.removals(id).includes(who)
    return this.#of(id).some(([, { promote = [] }]) => promote.some(staying))
  }

  /** Resolves when the change has taken effect. @param {string} id @param {import('./charters.js').Change} change */
  async add(id, change) {
    if (this.#parts.closed) throw this.#parts.closed
    this.#lastNumber = Math.max(this.#lastNumber, Number(this.#of().at(-1)?.[0] ?? 0)) + 1
    const name = sortable(this.#lastNumber)
    this.#earlier.delete(name)
    const isIdle = !this.#of(id).some(([each]) => this.#waiters.has(each))
    const done = new Promise((resolve, reject) => this.#waiters.set(name, { resolve, reject }))
    this.#parts.state.set({ [`proposal/${name}`]: { ...change, group: id } })
    // The change may only seem to hold already, so the inbox is read first. If that fails, `resume` takes the first step.
    if (isIdle) mayBeUnawaited(this.#parts.messenger.readInbox().then(() => this.advance(id)))
    this.#parts.backlog.letInboxContinue()
    return done
  }

  /** @param {string} name */
  isOfEarlierRun(name) {
    return this.#earlier.has(name)
  }

  /** The store is from a backup, and its device has written to this room bot since. @param {string} bot */
  dropEarlier(bot) {
    const { state, rosters } = this.#parts
    for (const [name, { group }] of this.#of()) {
      if (!this.#earlier.has(name) || rosters.find(group)?.bot !== bot) continue
      state.set({ [`proposal/${name}`]: null })
      const advice = 'Check the group, and repeat the change if it is still needed.'
      this.#reject(
        name,
        new SignetError('fork', 'A change of a group was in a backup, and may have been made since', { group, advice })
      )
    }
  }

  /** A step may have been lost. Repeating one does no harm. */
  resume() {
    for (const id of new Set(this.#of().map(([, { group }]) => group))) this.advance(id)
  }

  /**
   * Takes the next step of the group's oldest proposal.
   * @param {string} id @param {{ proposal: string, what: string }} [step] one that has come back; it advances only its own proposal
   */
  advance(id, step) {
    const [name, proposal] = this.#of(id)[0] ?? []
    if (!name || name !== (step?.proposal ?? name) || this.#parts.closed) return
    if (step) this.#forwarded.set(name, step.what)
    try {
      // If the post is refused, the change is kept for when the room works again.
      if (
        this.#postNextStep(name, proposal)?.catch((error) =>
          this.#parts.state.get(`proposal/${name}`)
            ? this.#of(id).forEach(([each]) => this.#reject(each, error))
            : this.advance(id)
        )
      )
        return
      this.#waiters.get(name)?.resolve()
      this.#waiters.delete(name)
    } catch (/** @type {any} */ error) {
      this.#reject(name, error)
    }
    this.#parts.state.set({ [`proposal/${name}`]: null })
    this.#forwarded.delete(name)
    this.#charterChecks.delete(name)
    this.advance(id)
  }

  /** @param {string} name @param {SignetError} error */
  #reject(name, error) {
    const waiter = this.#waiters.get(name)
    this.#waiters.delete(name)
    if (waiter) waiter.reject(error)
    else if (!this.#parts.closed && error.code !== 'not_for_here') this.#parts.report(error)
  }

  /** Returns nothing if no step is left. @param {string} name @param {Proposal} proposal @returns {Promise<unknown> | undefined} */
  #postNextStep(name, proposal) {
    const { self, charters, rosters, groupSync, rooms, state } = this.#parts
    const { group: id, add = [], remove = [], promote = [], demote = [] } = proposal
    const stepsDown = demote.includes(self.permalink)
    const isOnlySteppingDown = stepsDown && demote.length === 1 && Object.keys(proposal).length === 2
    if (isOnlySteppingDown && !charters.isAdmin(id)) return undefined
    if (!rosters.isMember(id) || !(charters.isAdmin(id) || charters.maySucceed(id, self.permalink))) {
      throw new SignetError(
        'not_authorized',
        'This identity is no longer an admin of the group, so a change was not completed',
        { group: id }
      )
    }
    const outsider = promote.find((who) => !rosters.isMember(id, who) && ![...add, ...remove].includes(who))
    if (outsider) throw outsiderError(outsider)
    const roles = {
      // A concurrent charter would drop an admin who is not a member yet.
      promote: promote.filter((who) => rosters.isMember(id, who)),
      demote: demote.filter((who) => isOnlySteppingDown || who !== self.permalink)
    }
    const charter = charters.next(id, { ...proposal, ...roles }, this.#missedCharters.mustExtendChain(id))
    const check = this.#charterChecks.get(name)
    if (check === 'checking') return Promise.resolve()
    if (!check) return this.#checkCharter(name, proposal)
    if (check instanceof SignetError) throw check
    // Other changes need no charter to take effect, and the successors can be updated later.
    if (charter && check === 'newest')
      return groupSync.postCharters(id, [charter], { proposal: name }, rooms.managersOf(id, charter))

    const bounded = this.#withFloor(name, this.#withListed(name, proposal))
    const posted = this.#postRosterStep(name, bounded)
    if (posted) return posted
    this.#announce(bounded)
    if (!stepsDown) return undefined
    const last = { demote: [self.permalink], group: id }
    state.set({ [`proposal/${name}`]: last })
    return this.#postNextStep(name, last)
  }

  /** Returns nothing if the members and the name are as proposed. @param {string} name @param {Proposal} proposal */
  #postRosterStep(name, proposal) {
    const { self, charters, rosters, groupSync } = this.#parts
    const { group: id, add = [], remove = [], floor = 0, listed = {} } = proposal
    const { counts } = rosters.get(id)
    const needsStep = (/** @type {string} */ who) =>
      isIn(counts[who]) !== add.includes(who) ||
      (who !== self.permalink && ((counts[who] ?? 0) < floor || counts[who] <= listed[who]))
    // A returning member may have to learn first that the author has returned too.
    const author = counts[self.permalink] > 1 && add.length > 0 ? [self.permalink] : []
    const people = [...remove, ...add].filter(needsStep).slice(0, entriesPerProposal - author.length)
    // The change may only seem to hold already. The number of an empty step shows whether this device has missed posts.
    const needsCheck = add.length + remove.length > 0 && !this.#forwarded.has(name)
    // The first of these steps always has the name, because this device may have missed a renaming.
    const hasName = proposal.name === rosters.show(id).name && this.#forwarded.get(name) === 'roster'
    const renaming = proposal.name !== undefined && !hasName && charters.renaming(id, proposal.name)
    if (people.length === 0 && !renaming && !needsCheck) return undefined
    const admit = {
      add: people.filter((who) => add.includes(who)),
      remove: people.filter((who) => remove.includes(who))
    }
    return groupSync.postEntries(
      id,
      [...author, ...people].map((who) => [
        who,
        people.includes(who) ? nextCount(add.includes(who), counts[who], floor) : counts[who]
      ]),
      { ...renaming, proposal: name, under: charters.current(id).number },
      admit
    )
  }

  /** Tells the room and the people concerned of a change that has taken effect. @param {Proposal} proposal */
  #announce(proposal) {
    const { rosters, groupSync, rooms, lateMembers } = this.#parts
    const { group: id, add = [], remove = [], promote = [], demote = [], unknown = [] } = proposal
    const { counts } = rosters.get(id)
    for (const who of add) groupSync.tellCharters(id, who)
    for (const who of remove) if (counts[who] && !unknown.includes(who)) groupSync.tellRoster(id, who)
    // Stored data: a restore can bring back a room bot of 0.3.0 or earlier, which ignores what a post admits.
    if (remove.length > 0) lateMembers.noteRepair(id, formerMembersOf(rosters.get(id)))
    if (add.length + remove.length > 0) rooms.admit(id, add, remove)
    // This also informs those whom a demoted admin has added in their last step, or another admin during a rename.
    // After a promotion, it informs another device of this identity that has signed a competing charter.
    if ([add, remove, promote, demote].flat().length > 0 || proposal.name !== undefined) groupSync.announce(id)
  }

  /** @param {string} name @param {Proposal} proposal */
  async #checkCharter(name, proposal) {
    this.#charterChecks.set(name, 'checking')
    const verdict = await this.#verdictOn(proposal).finally(() => this.#charterChecks.delete(name))
    if (this.#of(proposal.group)[0]?.[0] === name) this.#charterChecks.set(name, verdict)
    this.advance(proposal.group)
  }

  /** @param {Proposal} proposal */
  async #verdictOn({ group: id, add = [], remove = [], promote = [], demote = [] }) {
    const { charters } = this.#parts
    // Without a new charter, a former admin who is added again would be an admin again.
    const addsFormerAdmin = add.some((who) => charters.current(id).admins.includes(who) && !charters.isAdmin(id, who))
    const changesRoles = promote.length + demote.length > 0 || addsFormerAdmin || !charters.isAdmin(id)
    const verdict = await this.#missedCharters.check(id, changesRoles)
    if (verdict === 'refused') return missedCharterError(id)
    const promoted = promote.filter((who) => ![...add, ...remove, ...demote].includes(who))
    const outsider = await this.#missedCharters.findOutsider(id, promoted)
    return outsider ? outsiderError(outsider) : verdict
  }

  /** @param {string} name @param {Proposal} proposal @returns {Proposal} */
  #withListed(name, proposal) {
    const { rosters, state } = this.#parts
    const { counts } = rosters.get(proposal.group)
    if (proposal.listed || !proposal.add?.length) return proposal
    const listed = Object.fromEntries(proposal.add.filter((who) => isIn(counts[who])).map((who) => [who, counts[who]]))
    state.set({ [`proposal/${name}`]: { ...proposal, listed } })
    return { ...proposal, listed }
  }

  /** Stores the floor once it is needed, so that the steps reach it. @param {string} name @param {Proposal} proposal @returns {Proposal} */
  #withFloor(name, proposal) {
    const { gaps, rosters, state } = this.#parts
    const { group: id, add = [], remove = [] } = proposal
    const floor = gaps.countFloor(id)
    if (proposal.floor || !floor || add.length + remove.length === 0) return proposal
    const stored = { ...proposal, floor, unknown: remove.filter((who) => !rosters.get(id).counts[who]) }
    state.set({ [`proposal/${name}`]: stored })
    return stored
  }

  /** @param {Error} error */
  end(error) {
    for (const { reject } of this.#waiters.values()) reject(error)
  }
}
