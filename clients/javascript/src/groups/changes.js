import { hex, random } from '../crypto.js'
import { SignetError } from '../errors.js'
import { sortable } from '../values.js'
import { Membership, acceptedIn, listedBy } from './membership.js'
import { decryptName, encryptName, keysOf, namingVersion } from './names.js'
import { isUnchanged, outcomeOf, versionsFor } from './plan.js'
import { signVersion, successorsMax } from './version.js'

/**
 * @typedef {import('../connection.js').Connection} Connection
 * @typedef {import('./membership.js').GroupRecord} GroupRecord
 * @typedef {import('./plan.js').Change} Change
 *
 * `bot`: it creates the group. `wasOffline`: its removals and its name count even if the rest fails. `attempt`: the link of the last
 * version that was signed for it. `key`: by which later posts wait for it. `basis`: it corrects a conversion. `knownVersions`: how many
 * its caller knew while offline.
 * @typedef {Change & { group: string, bot?: string, wasOffline?: boolean, knownVersions?: number, attempt?: string, key?: string,
 *   basis?: import('./names.js').Basis }} Pending
 */

const waitForPostsMsMax = 10_000

/** @param {string} group @param {string} [reason] that the room has given */
export const notAuthorizedError = (group, reason = 'Only an admin of a group can change it') =>
  new SignetError('not_authorized', reason, {
    group,
    advice: 'Ask one of its admins. If it has none, its first successor can change it.'
  })

/** The changes that this device is to make, in the order of their calls. Durable: `change/NUMBER`, until the record has the change. */
export class Changes {
  static uses = /** @type {const} */ ([
    'attachment',
    'backlog',
    'closed',
    'groupPosts',
    'readers',
    'records',
    'recordSync',
    'report',
    'roomRequests',
    'self',
    'state',
    'unsends'
  ])

  #parts
  #lastNumber
  /** The names of those that an earlier run has left. */
  #earlier
  /** @type {Map<string, PromiseWithResolvers<void>>} */
  #waiters = new Map()

  /** @param {import('./groups.js').GroupParts<typeof Changes.uses>} parts */
  constructor(parts) {
    this.#parts = parts
    this.#earlier = new Set(this.of().map(([name]) => name))
    this.#lastNumber = Number([...this.#earlier].at(-1) ?? 0)
  }

  /** @param {string} [id] @returns {[string, Pending][]} */
  of(id) {
    return this.#parts.state.under('change/').filter(([, { group }]) => group === (id ?? group))
  }

  /** Stores a change for which no call waits. @param {Pending} change */
  add(change) {
    const name = sortable(++this.#lastNumber)
    this.#parts.state.set({ [`change/${name}`]: change })
    return name
  }

  /** Stores a change, and resolves when the record has it. @param {Pending} change */
  make(change) {
    /** @type {PromiseWithResolvers<void>} */
    const waiter = Promise.withResolvers()
    this.#waiters.set(this.add({ ...change, key: hex(random(8)) }), waiter)
    return waiter.promise
  }

  /** @param {string} name @param {SignetError} [error] */
  #finish(name, error) {
    const waiter = this.#waiters.get(name)
    this.#waiters.delete(name)
    this.#parts.state.set({ [`change/${name}`]: null })
    if (!error) waiter?.resolve()
    else if (waiter) waiter.reject(error)
    else this.#parts.report(error)
  }

  /** The calls fail, but their changes stay stored. A group that does not exist yet is given up. @param {string | undefined} id @param {SignetError} error */
  rejectCalls(id, error) {
    for (const [name, { bot }] of this.of(id)) {
      if (bot && id) this.#finish(name, new SignetError('no_rooms', 'The room bot is removed, or too old for groups'))
      this.#waiters.get(name)?.reject(error)
      this.#waiters.delete(name)
    }
  }

  /** The store is from a backup, and its device has written to this room bot since. @param {string} bot */
  dropEarlier(bot) {
    for (const [name, change] of this.of()) {
      const { group } = change
      if (!this.#earlier.has(name) || (change.bot ?? this.#parts.records.botOf(group)) !== bot) continue
      const advice = 'Check the group, and repeat the change if it is still needed.'
      this.#finish(
        name,
        new SignetError('fork', 'A change of a group was in a backup, and may have been made since', { group, advice })
      )
    }
  }

  /**
   * An admin makes the additions, the promotions and the name of lost versions again, unless the room's chain has decided on them.
   * @param {string} id @param {GroupRecord} before @param {number} common how many of its versions the room has
   */
  repeatLostGrants(id, before, common) {
    const { records, self } = this.#parts
    const [lost, present] = [acceptedIn(before), records.peopleOf(id)]
    const later = records.find(id)?.versions.slice(common) ?? []
    const isUndecided = (/** @type {string} */ who) =>
      !later.some(({ remove, demote }) => remove.includes(who) || demote.includes(who))
    const add = lost.members.filter((who) => !present.added.has(who) && isUndecided(who) && !records.isErased(who))
    const promote = lost.admins.filter(
      (who) => !present.admins.includes(who) && isUndecided(who) && !records.isErased(who)
    )
    const isRenamed = (namingVersion(before)?.number ?? 0) > common && later.every(({ name }) => name === '')
    if (present.admins.includes(self.permalink) && (add.length + promote.length > 0 || isRenamed))
      this.add({ group: id, add, promote, name: isRenamed ? before.name : undefined })
  }

  /** Takes one step of the oldest change of a group whose record has just been read. @param {Connection} connection @param {string} name @param {Pending} change */
  async advance(connection, name, change) {
    const { records, recordSync, state } = this.#parts
    const { group: id, attempt, remove, wasOffline } = change
    const newest = () => records.find(id)?.versions.at(-1)?.link
    try {
      if (records.find(id)?.versions.some(({ link }) => link === attempt)) return this.#finish(name)
      if (change.leave || change.add?.length || remove?.length) await this.#waitForPosts(change)
      const plannedAt = newest()
      const submission = await this.plan(connection, change)
      if (!state.get(`change/${name}`) || plannedAt !== newest()) return
      if (!submission) return this.#finish(name)
      state.set({ [`change/${name}`]: { ...change, attempt: submission.versions.at(-1)?.link } })
      const bot = change.bot ?? String(records.botOf(id))
      const refusal = await this.#parts.roomRequests.submit(id, bot, {
        ...submission,
        isOfEarlierRun: this.#earlier.has(name)
      })
      if (!refusal) return
      await recordSync.read(id, bot)
      if (plannedAt === newest() && recordSync.versionsInRoom(id) === undefined) throw notAuthorizedError(id, refusal)
    } catch (/** @type {any} */ error) {
      if (!['invalid_argument', 'not_private', 'wrong_format', 'not_authorized', 'not_a_member'].includes(error.code))
        throw error
      const hasRest = wasOffline && ['invalid_argument', 'not_private', 'wrong_format'].includes(error.code)
      if (state.get(`change/${name}`)) this.#finish(name, error)
      if (hasRest) state.set({ [`change/${name}`]: { group: id, remove, name: change.name } })
    }
  }

  /** A removal would hide an unsend, and the other changes must follow earlier posts. The wait is limited, because those need the room. @param {Pending} change */
  async #waitForPosts({ group }) {
    const { attachment, backlog, groupPosts, unsends } = this.#parts
    const until = performance.now() + waitForPostsMsMax
    while (
      (unsends.hasPendingIn(group) || groupPosts.hasSendable(group)) &&
      performance.now() < until &&
      !this.#parts.closed
    ) {
      backlog.letInboxContinue() // The caller may be a message handler.
      await attachment.pause(10)
    }
  }

  /** Resolves with undefined if nothing is to be done. @param {Connection} connection @param {Pending & { vouches?: boolean }} change */
  async plan(connection, change) {
    const { records, readers, self } = this.#parts
    const { group: id, add = [], promote = [], leave } = change
    const me = self.permalink
    const { admins, successors } = records.peopleOf(id)
    await records.refresh(connection, [...admins, ...successors, ...add, ...promote])
    const isFirst = Boolean(change.bot) && !records.find(id)
    const isInCharge = isFirst || (records.isMember(id) && records.peopleOf(id).isInCharge(me, records.isErased))
    if (leave && !records.isMember(id)) return undefined
    if (leave && !records.peopleOf(id).admins.includes(me)) return { versions: this.sign(id, [{ remove: [me] }]) }
    if (!isInCharge) throw notAuthorizedError(id)
    const needsAll = change.name !== undefined || leave || successors.length < successorsMax
    if (needsAll) await records.refresh(connection, records.peopleOf(id).members)

    const accepted = isFirst ? new Membership() : records.peopleOf(id)
    const hasMessenger = (/** @type {string} */ who) => readers.of(who).readsCharters
    const outcome = outcomeOf(accepted, change, { me, isErased: records.isErased, hasMessenger })
    for (const who of add) if (!accepted.added.has(who)) this.#checkNewMember(who, change)
    const unable = promote.find(
      (who) => outcome.admins.includes(who) && !accepted.admins.includes(who) && !hasMessenger(who)
    )
    if (unable) {
      const advice = 'Ask that person to update their app and to open it once.'
      throw new SignetError(
        'wrong_format',
        `${unable} has no device that supports admins; nobody was added or promoted`,
        { to: unable, advice }
      )
    }
    const record = records.find(id)
    const listed = listedBy(record?.versions ?? [])
    const present = record?.nameKey ? decryptName(namingVersion(record)?.name ?? '', record.nameKey) : undefined
    const name = change.name === present && !change.basis ? undefined : change.name
    if (name === undefined && !change.vouches && isUnchanged(listed, outcome) && isUnchanged(accepted, outcome))
      return undefined
    return this.submissionOf(id, versionsFor(listed, accepted, outcome, me), outcome.members, name, change.basis)
  }

  /** An addition that has waited offline must not undo a removal that its caller did not know. @param {string} who @param {Pending} change */
  #checkNewMember(who, { group, knownVersions = Infinity }) {
    const { records, readers, self } = this.#parts
    const unseen = records.find(group)?.versions.slice(knownVersions) ?? []
    if (unseen.some(({ remove, device }) => remove.includes(who) && device !== self.key)) {
      const what = `${who} has left or was removed while this device was offline; nobody was added`
      throw new SignetError('invalid_argument', what, {
        to: who,
        group,
        advice: 'Add them again if they should return.'
      })
    }
    if (readers.of(who).readsNotes && !records.isErased(who)) return
    const why = records.isErased(who) ? 'is unknown or was erased' : 'has no device that supports groups'
    const advice = 'Check the permalink. Each member must have logged in once with the JavaScript client.'
    throw new SignetError('not_private', `${who} ${why}; nobody was added`, { to: who, advice })
  }

  /** @param {string} id @param {Partial<import('./version.js').Contents>[]} steps */
  sign(id, steps) {
    let last = this.#parts.recordSync.lastOf(id)
    return steps.map((contents) => (last = signVersion(id, last, contents, this.#parts.self)))
  }

  /**
   * A new name has a new key, which all members get. Otherwise only the new members need one.
   * @param {string} id @param {Partial<import('./version.js').Contents>[]} steps @param {string[]} members @param {string} [name]
   * @param {import('./names.js').Basis} [basis] @returns {import('./room-requests.js').Submission}
   */
  submissionOf(id, steps, members, name, basis) {
    const record = this.#parts.records.find(id)
    const renamed = name === undefined ? undefined : encryptName(name, basis)
    const at = steps.findIndex(({ vouches }) => vouches)
    const versions = this.sign(id, steps.with(at, { ...steps[at], name: renamed?.encrypted }))
    if (renamed) return { versions, keys: { named: versions[at].link, nameKey: renamed.nameKey, people: members } }
    return {
      versions,
      keys:
        record &&
        keysOf(
          record,
          versions.flatMap(({ add }) => add)
        )
    }
  }
}
