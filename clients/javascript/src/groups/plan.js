// docs/protocol.md, section 17.7: the versions that carry out a change.
import { inParts, unique, wrong } from '../values.js'
import { adminsMax, membersMax, peoplePerRequest, successorsMax } from './version.js'

/**
 * @typedef {import('./membership.js').Membership} Membership
 * @typedef {import('./version.js').Contents} Contents
 * @typedef {{ add?: string[], remove?: string[], promote?: string[], demote?: string[], name?: string, leave?: boolean }} Change
 * @typedef {{ me: string, isErased: (who: string) => boolean, hasMessenger: (who: string) => boolean }} Knowledge
 */

/** @type {(people: string[], others: string[]) => string[]} */
const except = (people, others) => [...new Set(people).difference(new Set(others))]

/**
 * The people after a change by somebody in charge. The last admin who leaves appoints the first successor who can act. Successors
 * keep their order, and free places are filled.
 * @param {Membership} accepted @param {Change} change @param {Knowledge} knowledge @returns {import('./membership.js').People}
 */
export function outcomeOf(
  accepted,
  { add = [], remove = [], promote = [], demote = [], leave },
  { me, isErased, hasMessenger }
) {
  const removed = [...remove.filter((who) => accepted.added.has(who)), ...(leave ? [me] : [])]
  const members = except([...accepted.added.keys(), ...add], removed)
  if (members.length > membersMax) throw wrong(`A group has at most ${membersMax} members`)
  const outsider = except(promote, remove).find((who) => !members.includes(who) || isErased(who))
  if (outsider) throw wrong(`${outsider} is not a member, and cannot be an admin`)
  const admins = except([...accepted.admins, me, ...promote], demote).filter((who) => members.includes(who))
  const candidates = unique([...accepted.successors, ...members.filter(hasMessenger), ...members]).filter(
    (who) => members.includes(who) && !isErased(who)
  )
  if (admins.every(isErased) && leave) admins.push(...candidates.filter(hasMessenger).slice(0, 1))
  else if (admins.every(isErased)) throw wrong('A group needs an admin; promote another member first')
  if (admins.length > adminsMax) throw wrong(`A group has at most ${adminsMax} admins`)
  return { members, admins, successors: except(candidates, admins).slice(0, successorsMax) }
}

/**
 * The versions that lead from what the room lists to the outcome. All that this device does not accept is removed before the first
 * version that vouches. The signer gives up their role in the last one.
 * @param {Membership} listed @param {Membership} accepted @param {import('./membership.js').People} outcome @param {string} me
 * @returns {Partial<Contents>[]}
 */
export function versionsFor(listed, accepted, { members, admins, successors }, me) {
  const staying = members.filter((who) => accepted.added.has(who))
  const remove = except(listed.members, [...staying, me])
  const demote = except(listed.admins, [...admins, ...remove, me])
  const add = except([...admins, ...successors, ...members], staying)
  const isOne = remove.length + add.length < peoplePerRequest
  const removals = isOne ? [] : inParts(remove, peoplePerRequest).map((some) => ({ remove: some }))
  /** @type {Partial<Contents>[]} */
  const grants = (add.length > 0 ? inParts(add, peoplePerRequest) : [[]]).map((some) => ({
    vouches: true,
    add: some,
    successors
  }))
  Object.assign(grants[0], { remove: isOne ? remove : [], demote, promote: except(admins, listed.admins) })
  const last = grants[grants.length - 1]
  if (!members.includes(me)) last.remove = [...(last.remove ?? []), me]
  else if (!admins.includes(me) && listed.admins.includes(me)) last.demote = [...(last.demote ?? []), me]
  return [...removals, ...grants]
}

/** @param {Membership} membership @param {import('./membership.js').People} people */
export const isUnchanged = (membership, { members, admins, successors }) =>
  membership.members.join() === members.toSorted().join() &&
  membership.admins.join() === admins.join() &&
  membership.successors.join() === successors.join()
