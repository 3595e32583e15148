// Stored data: turns a group of 0.4.0 or earlier into a record (docs/protocol.md, section 17.7).
import { SignetError } from '../errors.js'
import { runQuery } from '../queries.js'
import { inParts } from '../values.js'
import { Membership, acceptedIn, listedBy } from './membership.js'
import { basisOf } from './names.js'
import { isIn } from './old-groups.js'
import { versionsFor } from './plan.js'

/** What the repairs of the earlier protocol had stored. */
const obsolete =
  /^(doubt|unverified|refusedCharter|earlyCharters|missedCharter|unprovenChange|leftLate|late|former|droppedChange|unsentRemovals|unannounced|proposal|removing|post\/gap)\/|^(isIntroduced|post\/skipped)$/

/** Durable: `compared/ID`, once this admin has looked for what the conversion has omitted. */
export class Conversion {
  static uses = /** @type {const} */ ([
    'attachment',
    'changes',
    'oldGroups',
    'records',
    'recordSync',
    'roomRequests',
    'self',
    'state'
  ])

  #parts

  /** @param {import('./groups.js').GroupParts<typeof Conversion.uses>} parts */
  constructor(parts) {
    this.#parts = parts
  }

  /** Turns the unfinished changes into those of the record, in one write. */
  migrate() {
    const { state, changes, oldGroups, records } = this.#parts
    for (const [group, counts] of state.under('unannounced/')) {
      const [add, remove] = [true, false].map((kind) => Object.keys(counts).filter((who) => isIn(counts[who]) === kind))
      changes.add({ group, add, remove, wasOffline: true })
    }
    for (const [, { group, add, remove, promote, demote, name }] of state.under('proposal/'))
      changes.add({ group, add, remove, promote, demote, name, wasOffline: true })
    for (const [name, { group, membership, isLast }] of state.under('wish/')) {
      if (isLast) changes.add({ group, leave: true })
      if (membership) state.set({ [`wish/${name}`]: null })
    }
    // An earlier client does not recognise the present room's refusal. A post that does come back loses its row.
    for (const group of oldGroups.ids.filter((each) => !records.find(each))) {
      const rows = state.under(`unconfirmed/${group}/`).filter(([, { isRefused }]) => !isRefused)
      for (const [name, row] of rows) state.set({ [`unconfirmed/${group}/${name}`]: { ...row, isRefused: true } })
      // A change has no draft.
      if (!records.isMember(group) && rows.some(([, { draft }]) => !draft)) changes.add({ group, leave: true })
    }
    for (const key of state.keysUnder('')) if (obsolete.test(key)) state.set({ [key]: null })
  }

  /** @param {string} id */
  isDue(id) {
    const { changes, oldGroups, records, self, state } = this.#parts
    if (!oldGroups.find(id)) return false
    if (!records.isWhole(id)) return records.isMember(id) || changes.of(id).length > 0
    return records.peopleOf(id).admins.includes(self.permalink) && !state.get(`compared/${id}`)
  }

  /**
   * The room's list shows who has left unnoticed, but cannot add anybody. It keeps those whom the converting admin did not know, so
   * that an admin who knows them can add them.
   * @param {import('../connection.js').Connection} connection @param {string} id
   */
  async advance(connection, id) {
    const { attachment, changes, oldGroups, records, recordSync, roomRequests, self, state } = this.#parts
    const what = 'A group is read-only until one of its admins has opened an updated app'
    const [known, me] = [oldGroups.peopleOf(id), self.permalink]
    const list = await runQuery(attachment, String(records.botOf(id)), 'unconverted', { actor: `room/${id}` })
    await records.refresh(connection, [...known.admins, ...known.successors])
    if (!records.isMember(id)) await recordSync.read(id)
    // The room has seen this identity leave. Otherwise the leave waits for the record.
    if (!records.isMember(id) && list === 'none' && !records.find(id))
      return state.set(Object.fromEntries(changes.of(id).map(([name]) => [`change/${name}`, null])))
    if (!records.isWhole(id) && !known.mayConvert(me, records.isErased))
      throw new SignetError('delayed', what, { group: id })
    await records.refresh(connection, known.members)
    // Another device may have been lost after the first versions of a large group.
    const begun = records.find(id)
    const [done, accepted] = [begun?.versions ?? [], begun ? acceptedIn(begun) : new Membership()]
    const unconverted = list === 'none' ? [] : inParts(list, 64)
    const inRoom = new Set([...unconverted, ...accepted.members])
    const remaining = (/** @type {string[]} */ people) =>
      people.filter((who) => (inRoom.has(who) || (list === 'none' && !records.isWhole(id))) && !records.isErased(who))
    const [members, admins, successors] = [known.members, known.admins, known.successors].map(remaining)
    if (begun && records.isWhole(id)) return this.#correct(id, begun, members, admins)
    if (admins.length + successors.length === 0) successors.push(me)
    const steps = versionsFor(listedBy(done), accepted, { members, admins, successors }, me)
    if (!begun) steps[0].parts = steps.length
    while (done.length + steps.length < done[0]?.parts) steps.push({ vouches: true, successors })
    const submission = changes.submissionOf(id, steps, members, oldGroups.nameOf(id), oldGroups.basisOf(id))
    await roomRequests.submitOrDelay(id, submission, what)
  }

  /**
   * Repeats the changes that this admin knows and the converting one had missed, unless the record has decided on them since.
   * @param {string} id @param {import('./membership.js').GroupRecord} record
   * @param {string[]} members whom this device knew, and the room still lists @param {string[]} admins among them
   */
  #correct(id, { versions, name: present }, members, admins) {
    const { changes, oldGroups, records, state } = this.#parts
    const everAdded = new Set(versions.flatMap(({ add }) => add))
    const add = members.filter((who) => !everAdded.has(who))
    const own = oldGroups.basisOf(id)
    const { charter, renamed } = versions.map(basisOf).findLast(Boolean) ?? own
    const decisions = versions.slice(versions[0].parts).filter((version) => !basisOf(version))
    const decided = new Set(decisions.flatMap(({ promote, demote, remove }) => [...promote, ...demote, ...remove]))
    const listed = records.peopleOf(id).admins
    const wanted = [...admins.filter((who) => !decided.has(who)), ...listed.filter((who) => decided.has(who))]
    const hasLaterAdmins = own.charter > charter && wanted.length > 0
    const hasLaterName = own.renamed > renamed && decisions.every(({ name }) => name === '')
    const roles = hasLaterAdmins && { promote: wanted, demote: listed.filter((who) => !wanted.includes(who)) }
    // The new basis keeps an admin who knows less from undoing this.
    const basis = { charter: Math.max(own.charter, charter), renamed: Math.max(own.renamed, renamed) }
    if (add.length > 0) changes.add({ group: id, add })
    if (hasLaterAdmins || hasLaterName)
      changes.add({ group: id, ...roles, name: hasLaterName ? oldGroups.nameOf(id) : present, basis })
    state.set({ [`compared/${id}`]: true })
  }
}
