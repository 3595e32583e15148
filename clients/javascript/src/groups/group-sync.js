// docs/protocol.md, section 17.3.
import { base64 } from '../crypto.js'
import { inParts, unique } from '../values.js'
import { initialCharter } from './charter.js'
import { chartersANote } from './charter-notes.js'
import { entriesAPost, membersMax, packed } from './roster-entries.js'
import { changesOf, isIn, membersOf } from './rosters.js'

/** @typedef {import('./roster-entries.js').Entry} Entry */

/** A longer proof of a device is sent only if its identity is erased. */
const shortProofCharactersMax = 2000
const postedCharterBytesMax = 8000

/** Tells the members and the room what this device knows of a group, and asks for what it has missed. */
export class GroupSync {
  static uses = /** @type {const} */ ([
    'charters',
    'closed',
    'gaps',
    'groupPosts',
    'lateMembers',
    'messenger',
    'report',
    'rooms',
    'rosters',
    'self',
    'sender',
    'state'
  ])

  #parts
  /** By group, who has been asked in which state. @type {Map<string, Set<string>>} */
  #asked = new Map()

  /** @param {import('../parts.js').MessengerParts<typeof GroupSync.uses>} parts */
  constructor(parts) {
    this.#parts = parts
  }

  /** For upkeep that no caller waits for. The next repair repeats it, or it has become the task of another admin. @param {Promise<unknown>} work */
  unawaited(work) {
    work.catch((error) => {
      if (!this.#parts.closed && !['not_for_here', 'not_a_member', 'not_authorized'].includes(error.code))
        this.#parts.report(error)
    })
  }

  /** @param {string} id */
  #rosterNote(id) {
    const { charters, rosters } = this.#parts
    const { name, renamed } = charters.rowOf(id)
    const roster = rosters.get(id)
    return { what: 'roster', group: id, name: roster.name, bot: roster.bot, ...(renamed > 0 && { name, renamed }) }
  }

  /** A post with `membership` is not listed as missing by a device that lacks its key. @param {string} id @returns {Entry[]} */
  #ownEntry(id) {
    const { self, rosters } = this.#parts
    return [[self.permalink, rosters.get(id).counts[self.permalink]]]
  }

  /** @param {string} id @param {Entry[]} entries @param {Record<string, any>} [fields] @param {object} [admit] for the room */
  postEntries(id, entries, fields, admit) {
    const bytes = packed(entries.length > 0 ? entries : this.#ownEntry(id))
    return this.#parts.groupPosts.postNote(id, { ...this.#rosterNote(id), ...fields }, bytes, {
      membership: base64(bytes),
      admit,
      under: fields?.under
    })
  }

  /** @param {string} id @param {Entry[]} [entries] all, by default */
  postRoster(id, entries) {
    // A returning member may have to learn first that the author has returned too.
    entries ??= [...new Map([...this.#ownEntry(id), ...Object.entries(this.#parts.rosters.get(id).counts)])]
    return Promise.all(inParts(entries, entriesAPost).map((some) => this.postEntries(id, some)))
  }

  /**
   * Nodes know who the admins are, so charters travel outside the box, where a device without the key can read them too.
   * @param {string} id @param {import('./charter.js').Charter[]} [some] by default, as many of the newest as fit
   * @param {object} [fields] @param {object} [admit] for the room
   */
  postCharters(id, some, fields, admit) {
    const { charters, groupPosts } = this.#parts
    some ??= charters.rowOf(id).chain.slice(-chartersANote)
    while (JSON.stringify(some).length > postedCharterBytesMax) some = some.slice(1)
    const membership = base64(packed(this.#ownEntry(id)))
    return groupPosts.postNote(id, { what: 'charter', ...fields }, undefined, { membership, admit, charters: some })
  }

  /** Posts the newest charters and the whole roster. Resolves with the links of the accepted posts. @param {string} id @returns {Promise<string[]>} */
  async announce(id) {
    const charter = this.#parts.charters.current(id)
    const posted = Promise.all([charter.number > 0 ? this.postCharters(id) : [], this.postRoster(id)])
    this.unawaited(posted)
    return (await posted.catch(() => [])).flat().map(({ link }) => link)
  }

  /**
   * Members accept no additions from a removed device, so this identity repeats what the device may have announced.
   * Resolves with the links of those messages.
   */
  async announceAll() {
    const { rosters, charters, self } = this.#parts
    const links = rosters.ids.map(async (id) => {
      if (charters.isAdmin(id) && rosters.isMember(id)) return this.announce(id)
      if (!charters.rowOf(id).chain.some(({ admins, by }) => [by, ...admins].includes(self.permalink))) return []
      const notes = this.#inCharge(id).flatMap((who) =>
        rosters.isMember(id, who) ? [...this.tellRoster(id, who), ...this.tellCharters(id, who)] : []
      )
      return (await Promise.allSettled(notes)).flatMap((each) => (each.status === 'fulfilled' ? each.value.link : []))
    })
    return (await Promise.all(links)).flat()
  }

  /** Runs once, when a new or updated device has read its inbox. */
  introduceDevice() {
    const { state, rosters, charters, self } = this.#parts
    if (state.get('isIntroduced')) return
    state.set({ isIntroduced: true })
    for (const { id } of rosters.all) {
      // Stored data: a store or history of 0.3.0 or earlier lacks the charters that its client has read and ignored.
      if (charters.versionOf(id) === 0) this.ask(id)
      // A member may have asked a lost device for the roster or the name.
      if (charters.isAdmin(id) && (self.isRecovered || charters.rowOf(id).renamed > 0)) this.announce(id)
    }
  }

  /** A former member learns only that it is out. @param {string} id @param {string} who */
  tellRoster(id, who) {
    const { rosters, sender } = this.#parts
    const { name, bot, counts } = rosters.get(id)
    if (isIn(counts[who])) return this.#tellEntries(id, who, Object.entries(counts))
    const membership = `removed ${id.slice(65)} ${counts[who]}`
    return [sender.note(who, { what: 'roster', group: id, name, bot }, packed([[who, counts[who]]]), { membership })]
  }

  /** @param {string} id @param {string} who @param {Entry[]} entries */
  #tellEntries(id, who, entries) {
    return inParts(entries, 4 * membersMax).map((some) =>
      this.#parts.sender.note(who, this.#rosterNote(id), packed(some))
    )
  }

  /**
   * A later admin may have missed this identity's changes, and believes them only until it learns that this identity has left or
   * stepped down. So they are sent before that.
   * @param {string} id @param {string} who @param {unknown} signature of the newest charter that they know
   */
  tellAsFormerAdmin(id, who, signature) {
    const { charters, rosters, self } = this.#parts
    const chain = [initialCharter(id), ...charters.rowOf(id).chain]
    const last = chain.findLastIndex(({ admins }) => admins.includes(self.permalink))
    if (!chain.slice(0, last + 1).some((charter) => charter.signature === signature)) return
    this.tellCharters(id, who, last)
    const entries = Object.entries(rosters.get(id).counts)
    this.#tellEntries(
      id,
      who,
      entries.map(([each, count]) => [each, each === self.permalink && !isIn(count) ? count - 1 : count])
    )
  }

  /** @param {string} id @param {string} who @param {number} [last] the number of the last charter to send */
  tellCharters(id, who, last) {
    const { charters, sender } = this.#parts
    const { chain, signers } = charters.rowOf(id)
    return inParts(chain.slice(0, last), chartersANote).map((some) => {
      const proven = some.filter(
        ({ by }) => charters.isErased(by) || signers[by]?.join().length <= shortProofCharactersMax
      )
      return sender.note(who, {
        what: 'charter',
        group: id,
        charters: some,
        signers: Object.fromEntries(proven.map(({ by }) => [by, signers[by]]))
      })
    })
  }

  /** Sends a note to everybody who may be in charge. A successor ignores it while there is an admin. @param {string} id @param {object} fields */
  tellAdmins(id, fields) {
    for (const who of this.#inCharge(id)) this.#parts.sender.note(who, { ...fields, group: id })
  }

  /** @param {string} id */
  #inCharge(id) {
    const { charters } = this.#parts
    return [...charters.current(id).admins, ...charters.remaining(id).successors]
  }

  /** Synchronises the room's member list with the roster. @param {string} id */
  repair(id) {
    const { rooms, rosters } = this.#parts
    rooms.admitAll(id)
    if (rosters.isMember(id)) this.announce(id)
  }

  /** @param {string} id */
  requestRepair(id) {
    const { charters, self } = this.#parts
    if (charters.current(id).admins.includes(self.permalink) && charters.mayAnnounce(id)) this.repair(id)
    else this.tellAdmins(id, { what: 'who', isRefused: true, charter: charters.current(id).signature })
  }

  /** @param {Map<string, import('./rosters.js').Roster>} [earlier] the rosters as of the backup, if they are known */
  repairAfterRestore(earlier) {
    const { rosters, charters, self, rooms, lateMembers, gaps } = this.#parts
    for (const { id } of rosters.all) {
      gaps.noteUncertainRoster(id)
      // The restored room may know only admins who have stepped down since.
      if (!charters.isAdmin(id)) {
        if (charters.rowOf(id).chain.some(({ by }) => by === self.permalink)) rooms.admitAll(id)
        this.ask(id) // A removal cannot reach an identity that the restored cluster did not know.
        continue
      }
      if (earlier) lateMembers.begin(id, earlier.get(id)?.counts)
      this.repair(id)
    }
    for (const [id, { counts }] of rosters.rows) {
      const count = counts[self.permalink]
      if (!isIn(count) && count > (earlier?.get(id)?.counts[self.permalink] ?? 0)) this.#repeatLostLeave(id)
    }
  }

  /** A restore may have rolled back this identity's leave before anybody read it. @param {string} id */
  #repeatLostLeave(id) {
    const { charters, self, rooms, rosters } = this.#parts
    if (charters.current(id).admins.includes(self.permalink)) {
      rooms.admitAll(id)
      for (const who of membersOf(rosters.get(id))) {
        this.tellCharters(id, who)
        this.tellRoster(id, who)
      }
    }
    this.repeatLeave(id)
  }

  /** This identity has left, but the room has not forwarded that. An admin tells the members. @param {string} id */
  repeatLeave(id) {
    const { rosters, self, charters, sender, messenger } = this.#parts
    const count = rosters.find(id)?.counts[self.permalink]
    if (!count || isIn(count)) return
    const note = { what: 'leave', group: id, count }
    for (const who of this.#inCharge(id).filter((each) => each !== self.permalink)) {
      if (charters.current(id).by === self.permalink) this.tellCharters(id, who)
      sender.note(who, note)
    }
    messenger.tellOwn(note)
  }

  /**
   * There is evidence that a change of this group has not arrived. An admin can have missed a leave, which only that member can repeat.
   * Returns whether it has asked anybody.
   * @param {string} id @param {string} [witness] a member who knows more
   */
  askForMissedChange(id, witness) {
    const { charters, rosters } = this.#parts
    return this.ask(id, ...(charters.isAdmin(id) ? membersOf(rosters.get(id)) : witness ? [witness] : []))
  }

  /** Retention may have deleted an earlier question or its answer. @param {string} id @param {string[]} others */
  askAgain(id, ...others) {
    this.#asked.delete(id)
    this.ask(id, ...others)
  }

  /** Asks those in charge, and these people, once for each state of the group. Returns whether it has. @param {string} id @param {string[]} others */
  ask(id, ...others) {
    const { rosters, charters, sender } = this.#parts
    const roster = rosters.find(id)
    const note = {
      what: 'who',
      group: id,
      changes: roster?.name ? changesOf(roster) : undefined,
      charter: charters.current(id).signature,
      renamed: charters.rowOf(id).renamed
    }
    const occasion = JSON.stringify([note, roster && changesOf(roster)])
    const asked = this.#asked.get(id) ?? new Set()
    this.#asked.set(id, asked)
    const unasked = unique([...this.#inCharge(id), ...others]).filter((who) => !asked.has(who + occasion))
    for (const who of unasked) {
      asked.add(who + occasion)
      sender.note(who, note)
    }
    return unasked.length > 0
  }
}
