// docs/protocol.md, section 17.7: who is in a group after a series of versions.

/**
 * @typedef {import('./version.js').Version} Version
 * @typedef {{ members: string[], admins: string[], successors: string[] }} People
 *
 * A removal or a demotion that the cluster has lost after the version `after`. It holds until a later version repeats it. `lost` is
 * the version that has made it, and `isRefused` says that the room has not accepted that as evidence.
 * @typedef {{ who: string, after: number, isDemotion: boolean, lost: Version, isRefused?: boolean }} Revocation
 *
 * What a device has of a group. It accepts the additions and promotions of the first `vouched` versions, and the removals of all.
 * `known`: the people of a group before its record began. `lostLinks`: of the last vouched versions of chains that were replaced.
 * `nameKey` opens `name`. `isOutside`: the room does not list this identity.
 * @typedef {{ bot: string, versions: Version[], vouched: number, revoked: Revocation[], known?: People,
 *   lostLinks?: string[], name: string, nameKey: string,
 *   isOutside?: boolean }} GroupRecord
 */

const lostLinksMax = 8

export class Membership {
  /** The version that has added each member. @type {Map<string, number>} */
  added = new Map()
  /** The last version that has removed each person. @type {Map<string, number>} */
  removed = new Map()
  /** The last version that has removed or demoted each person. @type {Map<string, number>} */
  demoted = new Map()
  /** @type {string[]} */
  admins = []
  /** @type {string[]} */
  successors = []

  /** @param {People} people */
  static of({ members, admins, successors }) {
    return Object.assign(new Membership(), { added: new Map(members.map((who) => [who, 0])), admins, successors })
  }

  get members() {
    return [...this.added.keys()].sort()
  }

  copy() {
    return Object.assign(new Membership(), structuredClone({ ...this }))
  }

  /** @param {string[]} remove @param {string[]} demote */
  #withdraw(remove, demote) {
    for (const who of remove) this.added.delete(who)
    this.admins = this.admins.filter((who) => this.added.has(who) && !demote.includes(who))
    this.successors = this.successors.filter((who) => this.added.has(who))
  }

  /** @param {Version} version @param {Pick<Version, 'add' | 'promote' | 'successors'>} [granted] what is accepted of it */
  apply({ number, remove, demote, vouches }, granted) {
    for (const who of remove) if (this.added.has(who)) this.removed.set(who, number)
    for (const who of [...remove, ...demote]) this.demoted.set(who, number)
    this.#withdraw(remove, demote)
    if (!vouches || !granted) return
    for (const who of granted.add) if (!this.added.has(who)) this.added.set(who, number)
    this.admins = [...new Set([...this.admins, ...granted.promote])].filter((who) => this.added.has(who))
    this.successors = granted.successors.filter((who) => this.added.has(who) && !this.admins.includes(who))
  }

  /** Whether no version has repeated it yet. @param {Revocation} revocation */
  lacks({ who, after, isDemotion }) {
    const isHeld = isDemotion ? this.admins.includes(who) : this.added.has(who)
    return isHeld && ((isDemotion ? this.demoted : this.removed).get(who) ?? 0) <= after
  }

  /** @param {Revocation[]} revoked */
  without(revoked) {
    const open = revoked.filter((each) => this.lacks(each))
    if (open.length === 0) return this
    const rest = this.copy()
    const people = (/** @type {Revocation[]} */ some) => some.map(({ who }) => who)
    rest.#withdraw(people(open.filter(({ isDemotion }) => !isDemotion)), people(open))
    return rest
  }

  /** An admin, or the first successor once no admin is left. @param {string} who @param {(who: string) => boolean} isErased */
  isInCharge(who, isErased) {
    const rank = this.successors.indexOf(who)
    const ahead = [...this.admins, ...this.successors.slice(0, rank)]
    return this.admins.includes(who) || (rank >= 0 && ahead.every(isErased))
  }

  /** Any successor counts, because an erased admin may have promoted them with a device that this one never saw. @param {string} who @param {(who: string) => boolean} isErased */
  mayVouch(who, isErased) {
    return this.admins.includes(who) || (this.successors.includes(who) && this.admins.every(isErased))
  }

  /** Stored data: a group of 0.3.0 has no successors, so its creator can have left it to all. @param {string} who @param {(who: string) => boolean} isErased */
  mayConvert(who, isErased) {
    return (
      this.isInCharge(who, isErased) || (this.added.has(who) && [...this.admins, ...this.successors].every(isErased))
    )
  }
}

/** What the room lists. @param {Version[]} versions */
export function listedBy(versions) {
  const membership = new Membership()
  for (const version of versions) membership.apply(version, version)
  return membership
}

/** Of a conversion that nobody trusted has vouched for, a device accepts what it knew before. @param {GroupRecord} record @param {Version} version */
export function knownPartOf({ known, versions }, { number, add, promote, successors }) {
  if (!known || number > versions[0].parts) return undefined
  return {
    add: add.filter((who) => known.members.includes(who)),
    promote: promote.filter((who) => known.admins.includes(who)),
    successors: successors.filter((who) => known.successors.includes(who))
  }
}

/** What this device accepts. @param {GroupRecord} record */
export function acceptedIn(record) {
  const membership = listedBy(record.versions.slice(0, record.vouched))
  for (const version of record.versions.slice(record.vouched)) membership.apply(version, knownPartOf(record, version))
  return membership.without(record.revoked)
}

/** How many versions two chains have in common. @param {Version[]} one @param {Version[]} other */
export const commonLength = (one, other) => one.findLastIndex(({ link }, i) => link === other[i]?.link) + 1

/**
 * The record with other versions after its first `after`. It keeps the removals and demotions of the versions that it loses.
 * @param {GroupRecord} record @param {number} after @param {Version[]} others @returns {GroupRecord}
 */
export function continued(record, after, others) {
  const versions = [...record.versions.slice(0, after), ...others]
  if (after === record.versions.length) return { ...record, versions }
  const last = listedBy(record.versions)
  const [common, present] = [listedBy(versions.slice(0, after || undefined)), listedBy(versions)]
  // A lost version does not undo a later decision: a new promotion, or an addition after the record had reached its number.
  const isUndone = (/** @type {string} */ who, /** @type {Version} */ { number }) =>
    last.added.has(who)
      ? common.admins.includes(who) && !last.admins.includes(who)
      : common.added.has(who) || Number(present.added.get(who)) <= number
  const revoked = record.versions
    .slice(after)
    .flatMap((lost) =>
      [...lost.remove, ...lost.demote]
        .filter((who) => isUndone(who, lost))
        .map((who) => ({ who, after, isDemotion: last.added.has(who), lost }))
    )
  const { members, admins, successors } = acceptedIn(record)
  const lostLinks = [
    ...(record.lostLinks ?? []),
    ...(record.vouched > after ? [record.versions[record.vouched - 1].link] : [])
  ]
  const known = after === 0 && record.vouched > 0 ? { members, admins, successors } : record.known
  return {
    ...record,
    versions,
    known,
    lostLinks: lostLinks.slice(-lostLinksMax),
    vouched: Math.min(record.vouched, after),
    revoked: [...record.revoked, ...revoked]
  }
}
