// docs/protocol.md, sections 17.3 and 17.7.
import { unbase64 } from '../crypto.js'
import { attempt, dayMs, isGroupId, isHexId } from '../values.js'
import { CharterNotes } from './charter-notes.js'
import { MissedCharters } from './missed-charters.js'
import { entryBytes, isGroupName, packed, unpacked } from './roster-entries.js'
import { changesOf, formerMembersOf, isIn } from './rosters.js'

/**
 * @typedef {import('../cutoff.js').Standing} Standing
 * @typedef {import('../message.js').Facts} Facts
 * @typedef {import('./roster-entries.js').Entry} Entry
 */

/** Handles the notes about a group, whether they were posted or sent directly. */
export class GroupNotes {
  static uses = /** @type {const} */ ([
    'charters',
    'clock',
    'create',
    'gaps',
    'groupKeys',
    'groupSync',
    'lateMembers',
    'postConfirmations',
    'posts',
    'proposals',
    'rooms',
    'rosters',
    'self',
    'sender',
    'unannounced',
    'unconfirmed',
    'unprovenChanges'
  ])

  #parts
  #charterNotes
  #missedCharters

  /** @param {import('../parts.js').MessengerParts<typeof GroupNotes.uses>} parts */
  constructor(parts) {
    this.#parts = parts
    this.#charterNotes = parts.create(CharterNotes)
    this.#missedCharters = parts.create(MissedCharters)
  }

  /**
   * Nodes know who is in a group, so its changes are repeated outside the box, for a device that has lost the key.
   * Returns whether the message that cannot be decrypted was such a change.
   * @param {unknown} membership @param {Facts} facts @param {Standing} standing
   * @param {number} [under] for a proposal, the number of its charter
   */
  async takeMembership(membership, facts, standing, under) {
    const { rosters, charters, groupSync } = this.#parts
    const [, suffix, count] = /^removed ([0-9a-f]{32}) (\d{1,10})$/.exec(String(membership)) ?? []
    const id =
      facts.group ?? rosters.ids.find((each) => each.endsWith(`/${suffix}`) && charters.mayAnnounce(each, facts.from))
    const bytes = facts.group ? attempt(() => unbase64(membership)) : id && packed([[facts.to, Number(count)]])
    if (!bytes?.length) return false
    const bot = facts.group ? facts.to : rosters.get(id).bot
    const [[who, own]] = unpacked(bytes)
    const isOwnEntry = who === facts.from && bytes.length === entryBytes
    const note =
      isOwnEntry && !isIn(own) ? { what: 'leave', count: own } : { what: 'roster', group: id, name: '', bot, under }
    await this.takeNote(note, bytes, facts, standing)
    // A new name may have been in the box.
    if (rosters.isMember(id) && note.what === 'roster') groupSync.ask(id, facts.from)
    return true
  }

  /** @param {any} note @param {Uint8Array} bytes @param {Facts} facts @param {Standing} standing */
  async takeNote(note, bytes, facts, standing) {
    const { groupKeys, self, proposals, rosters, posts, postConfirmations } = this.#parts
    const id = facts.group ?? note.group
    if (!isGroupId(id)) return
    const isProven = ['current', 'proven'].includes(standing)
    if (note.what === 'key') this.#takeKey(id, note, bytes, facts)
    else if (note.what === 'want') await groupKeys.answer(id, note.key, facts)
    else if (note.what === 'leave') this.#takeLeave(id, note, facts)
    else if (note.what === 'who') await this.#answer(id, note, facts)
    else if (note.what === 'confirm') await postConfirmations.answer(id, note.links, facts)
    else if (note.what === 'confirmed' && isProven) await postConfirmations.take(id, note.links, facts)
    else if (note.what === 'roster') await this.#takeRoster(id, note, bytes, facts, isProven)
    else if (note.what === 'charter') await this.#takeCharters(id, note, facts, isProven)
    if (note.proposal && facts.device === self.key) proposals.advance(id, note)
    else if (!rosters.isMember(id)) proposals.advance(id) // The room no longer forwards the steps, so the proposals fail.
    if (['key', 'roster', 'charter'].includes(note.what)) await posts.release(id)
    if (['roster', 'charter'].includes(note.what)) postConfirmations.askAfterChange()
  }

  /** @param {string} id @param {any} note @param {Uint8Array} secret @param {Facts} facts */
  #takeKey(id, note, secret, facts) {
    const { groupKeys, rosters, self, sender } = this.#parts
    groupKeys.take(note, secret, facts)
    // The sender has missed that we left. If we have been added again instead, it ignores this.
    const count = rosters.find(id)?.counts[self.permalink]
    if (count && !isIn(count) && !(note.changes >= changesOf(rosters.get(id))))
      sender.note(facts.from, { what: 'leave', group: id, count })
  }

  /** @param {string} id @param {any} note @param {Facts} facts @param {boolean} isProven */
  async #takeCharters(id, note, facts, isProven) {
    const { charters, groupSync, rosters, self } = this.#parts
    const { admins, number } = charters.current(id)
    const known = [...admins, facts.from, self.permalink]
    if (!(await this.#charterNotes.take(id, note, facts, isProven))) return void groupSync.ask(id, facts.from)
    if (!facts.group) this.#missedCharters.noteAnswer(id, number)
    // This device has missed the promotion of an admin, so it may also have missed their changes, which the sender need not know.
    const hasMissedAdmin = !facts.group && charters.current(id).admins.some((who) => !known.includes(who))
    if (hasMissedAdmin && rosters.find(id)) groupSync.ask(id)
  }

  /** Charters carry their signatures, so any member passes them on. @param {string} id @param {any} note @param {Facts} facts */
  async #answer(id, note, { from }) {
    const { rosters, self, charters, groupSync, lateMembers } = this.#parts
    if (!rosters.find(id)?.counts[from]) return
    const isMember = rosters.isMember(id, from)
    const lacksCharter = note.charter !== undefined && note.charter !== charters.current(id).signature
    if (lacksCharter && isMember) await charters.refresh(Object.keys(charters.rowOf(id).signers))
    const isOutdated = note.changes !== changesOf(rosters.get(id)) || note.renamed < charters.rowOf(id).renamed
    if (from !== self.permalink && charters.isAdmin(id, from)) {
      if (isOutdated && !charters.isAdmin(id)) groupSync.tellAsFormerAdmin(id, from, note.charter)
      groupSync.repeatLeave(id)
    } else if (isMember && isOutdated && this.#hasLeftGroupToReturnedAdmin(id)) {
      groupSync.tellAsFormerAdmin(id, from, note.charter)
    }
    // A former member may believe no present admin, and believes an earlier one only until they get the later charters.
    const wasAdminForThem = !isMember && lacksCharter && charters.wasAdminUnder(id, note.charter)
    if (wasAdminForThem && !charters.mayAnnounce(id)) groupSync.tellRoster(id, from)
    // A former member needs those that prove who has removed them.
    if (lacksCharter && (isMember || wasAdminForThem || charters.isAdmin(id))) groupSync.tellCharters(id, from)
    const isInCharge = await charters.mayAnnounceNow(id, self.permalink)
    if (!isInCharge) {
      // The member may have refused a change of this identity's removed device, which only this identity can confirm.
      if (isMember && isOutdated && from !== self.permalink && charters.wasEverAdmin(id)) groupSync.tellRoster(id, from)
      return
    }
    const needsRepair = note.isRefused && isMember
    if (needsRepair && note.hasLeft) lateMembers.add(id, [from])
    if (needsRepair) groupSync.repair(id)
    const isPosted = needsRepair && rosters.isMember(id)
    if (!isPosted && isOutdated) groupSync.tellRoster(id, from)
  }

  /** A member who has missed an admin's return does not believe that admin, so an earlier admin must confirm it. @param {string} id */
  #hasLeftGroupToReturnedAdmin(id) {
    const { rosters, charters } = this.#parts
    return !rosters.isMember(id) && charters.remaining(id).admins.some((who) => rosters.get(id).counts[who] > 1)
  }

  /** @param {string} id @param {{ count: number, time?: number }} note @param {Facts} facts */
  #takeLeave(id, { count, time = 0 }, facts) {
    const { rosters, charters, self, lateMembers, rooms, groupSync, proposals } = this.#parts
    const { from, group } = facts
    const known = rosters.find(id)?.counts[from]
    const isInCharge = charters.mayAnnounce(id) && from !== self.permalink
    const hasOldCount = known && count < known && group && isInCharge
    if (hasOldCount) {
      const hasMissedAddition = time > (rosters.get(id).addedBefore?.[from] ?? Infinity)
      if (!hasMissedAddition) return this.#takeOutdatedLeave(id, facts)
      count = known + 1
    }
    if (!isIn(known) || count - 1 !== known) return
    const canPost = isInCharge && rosters.isMember(id)
    // A direct note can overtake the member's last posts, so the cutoff waits for the roster to come back, as for a removal.
    const isFinal = Boolean(group) || !(canPost || charters.current(id).successors.includes(self.permalink))
    rosters.apply(id, { counts: { [from]: count } }, { isFinal })
    if (hasOldCount) groupSync.tellRoster(id, from)
    if (hasOldCount || (isInCharge && !group)) {
      // A repair may have put the member back into the room.
      lateMembers.noteRepair(id, formerMembersOf(rosters.get(id)))
      rooms.admit(id, [], [from])
    }
    if (!canPost) return
    groupSync.unawaited(groupSync.postRoster(id, [[from, count]])) // for those who have been added since
    // This fills the place of a successor, and takes an admin who has left out of the charter.
    if (charters.isAdmin(id) && charters.current(id).number > 0 && !proposals.has(id))
      groupSync.unawaited(proposals.add(id, {}))
  }

  /** The member has been added again meanwhile, but the `Leave` behind this post takes them out of the room. @param {string} id @param {Facts} facts */
  #takeOutdatedLeave(id, { from, position }) {
    const { rosters, self, lateMembers, groupSync } = this.#parts
    if (!rosters.isMember(id, from) || position <= self.stored.joined?.old) return
    lateMembers.add(id, [from])
    groupSync.repair(id)
  }

  /** @param {string} id @param {any} note @param {Uint8Array} bytes @param {Facts} facts @param {boolean} isProven */
  async #takeRoster(id, note, bytes, facts, isProven) {
    const { charters, rosters, groupSync, self, unconfirmed, clock, unprovenChanges, gaps } = this.#parts
    const { name, renamed, bot } = note
    if (!isGroupName(name) || !isHexId(bot) || bytes.length % entryBytes !== 0) return
    // The account snapshot can be ahead of the inbox, and show the author of a void proposal as an admin again.
    const later = charters.rowOf(id).chain.slice(note.under ?? Infinity)
    const mayAnnounce =
      !this.#charterNotes.isDoubtful(id, note.under, facts.device) &&
      later.every(({ admins }) => admins.includes(facts.from)) &&
      (await charters.mayAnnounceNow(id, facts.from))
    const known = rosters.find(id)?.counts ?? {}
    const entries = unpacked(bytes)
    const news = entries.filter(([who, count]) => !(count <= known[who]))
    const believed = Object.fromEntries(isProven ? entries : this.#removalsAmong(id, entries))
    const missesName = renamed > charters.rowOf(id).renamed && !(mayAnnounce && isProven)
    const missesCounts = news.some(([who, count]) => !mayAnnounce || believed[who] !== count)
    if (missesName || missesCounts) groupSync.ask(id, facts.from)
    if (missesCounts && mayAnnounce) gaps.noteUncertainRoster(id)
    // A name from the far future could never be replaced.
    const renaming = 1000 * renamed < clock.now + dayMs ? { name, renamed } : undefined
    const missedRenaming = missesName ? renaming : undefined
    if (!mayAnnounce && isProven && note.under === undefined) this.#takeConfirmed(id, facts.from, news, missedRenaming)
    if (!mayAnnounce) return
    if (!isProven) unprovenChanges.noteRoster(id, facts.from, news, missedRenaming)
    else if (renaming) charters.merge(id, renaming)
    rosters.apply(id, { name, bot, counts: believed }, { isFinal: true, readAt: clock.times?.cluster })
    if (entries.some(([who, count]) => who === self.permalink && count < known[who])) groupSync.repeatLeave(id)
    if (facts.group) this.#checkRoom(id, entries, facts, Boolean(note.proposal))
    if (facts.group || !rosters.isMember(id) || !rosters.isMember(id, facts.from)) unconfirmed.settle(id)
  }

  /**
   * Applies what a former admin repeats of the changes that their removed device had sent.
   * @param {string} id @param {string} author @param {Entry[]} news @param {import('./unproven-changes.js').Renaming} [renaming]
   */
  #takeConfirmed(id, author, news, renaming) {
    const { unprovenChanges, rosters, charters, groupSync } = this.#parts
    const confirmed = unprovenChanges.entriesAmong(id, author, news)
    const isRenamed = renaming && unprovenChanges.hasRenaming(id, author, renaming)
    if (confirmed.length === 0 && !isRenamed) return
    if (isRenamed) charters.merge(id, renaming)
    rosters.apply(id, { counts: Object.fromEntries(confirmed) }, { isFinal: true })
    // Other members may have asked before this device knew.
    if (charters.isAdmin(id) && rosters.isMember(id)) groupSync.announce(id)
  }

  /**
   * A removed device may have removed a member in time. Without proof it adds nobody, and raises a count by at most 1.
   * @param {string} id @param {Entry[]} entries @returns {Entry[]}
   */
  #removalsAmong(id, entries) {
    const { rosters, charters } = this.#parts
    const known = rosters.find(id)?.counts ?? {}
    return entries
      .filter(([who, count]) => !isIn(count) && (isIn(known[who]) || count <= known[who]) && !charters.isAdmin(id, who))
      .map(([who, count]) => [who, Math.min(count, known[who] + 1)])
  }

  /** Repairs the room if it may lack a change of this device. @param {string} id @param {Entry[]} entries @param {Facts} facts @param {boolean} isProposal */
  #checkRoom(id, entries, { device }, isProposal) {
    const { unannounced, rosters, charters, self, groupSync } = this.#parts
    if (device === self.key) unannounced.noteOwnPost(id, Object.fromEntries(entries))
    unannounced.confirm(id, Object.fromEntries(entries))
    // The room has carried out an outdated step, which the members ignore.
    const wasOutdated = isProposal && entries.some(([who, count]) => isIn(count) !== rosters.isMember(id, who))
    if (charters.mayAnnounce(id) && (device === self.key ? wasOutdated : unannounced.has(id))) groupSync.repair(id)
  }
}
