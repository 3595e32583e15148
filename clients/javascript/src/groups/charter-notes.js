import { base64, unbase64, unhex } from '../crypto.js'
import { checkChain } from '../identity.js'
import { temporary } from '../receiver.js'
import { attempt } from '../values.js'
import { initialCharter, readCharter } from './charter.js'

/** @typedef {import('./charter.js').Charter} Charter */

export const chartersANote = 50
const earlyProposalsMax = 8

/**
 * Verifies the charters in a note, and decides whether they replace the known ones (docs/protocol.md, 17.7).
 * Durable: `doubt/ID`, the number of a charter that may be outdated; `unverified/ID`, the highest number of a posted one that was not taken;
 * `refusedCharter/ID`, the number of the last authentic one that was sent directly and not taken; and `earlyCharters/ID`, the last proposed charters
 * that arrived before their predecessors, with their senders.
 */
export class CharterNotes {
  static uses = /** @type {const} */ ([
    'attachment',
    'charters',
    'directory',
    'removals',
    'rosters',
    'self',
    'state',
    'unprovenChanges'
  ])

  #parts

  /** @param {import('../parts.js').MessengerParts<typeof CharterNotes.uses>} parts */
  constructor(parts) {
    this.#parts = parts
  }

  /**
   * Returns false if a charter was not taken, so that this device may have missed an earlier one.
   * @param {string} id @param {any} note @param {import('../message.js').Facts} facts
   * @param {boolean} isProven its device is current, or has provably sent it before its removal
   */
  async take(id, note, facts, isProven) {
    const { state, charters, rosters, unprovenChanges } = this.#parts
    if (!Array.isArray(note.charters) || note.charters.length > chartersANote) return true
    if (await this.#tryToTake(id, note, facts, isProven)) return true
    if (!isProven && charters.isAdmin(id, facts.from)) unprovenChanges.noteCharters(id, facts.from, note.charters)
    const number = note.charters.at(-1)?.number
    if (facts.group && Number.isSafeInteger(number) && number > (state.get(`unverified/${id}`) ?? 0))
      state.set({ [`unverified/${id}`]: number })
    const isFromMember = !facts.group && rosters.find(id)?.counts[facts.from]
    if (isFromMember && Number.isSafeInteger(number) && (await this.#isSignedByAdmin(id, note)))
      state.set({ [`refusedCharter/${id}`]: number })
    if (facts.group && note.proposal && isProven && number > charters.current(id).number + 1) {
      const early = [...(state.get(`earlyCharters/${id}`) ?? []), [note.charters.at(-1), facts.from]]
      state.set({ [`earlyCharters/${id}`]: early.slice(-earlyProposalsMax) })
    }
    return false
  }

  /**
   * Whether an admin has signed the charter in this note that follows the known one. Anybody could send another charter with a high number.
   * @param {string} id @param {any} note
   */
  async #isSignedByAdmin(id, note) {
    const known = this.#parts.charters.current(id)
    const claim = note.charters.find((/** @type {any} */ each) => each?.number === known.number + 1)
    const charter = readCharter(id, known, claim)
    if (!charter || !known.admins.includes(charter.by)) return false
    return Boolean(await this.#proveDevice(charter, note.signers?.[charter.by]))
  }

  /** Of two proposals with one number, the first that the room has forwarded counts, even if it could not be verified then. @param {string} id */
  async #takeEarlyProposals(id) {
    const { charters, state } = this.#parts
    const early = state.get(`earlyCharters/${id}`)
    if (!early) return
    for (const [charter, from] of early) {
      if (charter.number === charters.current(id).number + 1)
        await this.#takeProven(id, { charters: [charter], proposal: true }, from)
    }
    const later = early.filter((/** @type {any} */ [{ number }]) => number > charters.current(id).number + 1)
    state.set({ [`earlyCharters/${id}`]: later.length > 0 ? later : null })
  }

  /** @param {string} id @param {any} note @param {import('../message.js').Facts} facts @param {boolean} isProven */
  async #tryToTake(id, note, facts, isProven) {
    const { charters, removals, state } = this.#parts
    if (note.proposal && this.isDoubtful(id, charters.current(id).number, facts.device)) return false
    if (note.proposal) await this.#takeEarlyProposals(id)
    if (isProven) return this.#takeProven(id, note, facts.from)
    await this.#takeProven(id, { ...note, charters: removals.provenCharters(note.charters, facts) }, facts.from)
    const { number } = charters.current(id)
    // A charter that is already known casts no doubt on later proposals.
    if (attempt(() => note.charters.at(-1).number > number) && charters.isAdmin(id, facts.from))
      state.set({ [`doubt/${id}`]: number })
    return false
  }

  /**
   * Whether a charter that this device could not verify may have made a proposal void. If it has not, the admins announce the result.
   * @param {string} id @param {number} under the number of the proposal's charter @param {string} device its author
   */
  isDoubtful(id, under, device) {
    const { charters, state, self } = this.#parts
    const isMissedAndReplaced = under > charters.current(id).number && under < state.get(`unverified/${id}`)
    return (isMissedAndReplaced || under <= state.get(`doubt/${id}`)) && device !== self.key
  }

  /** @param {string} id @param {any} note @param {string} from */
  async #takeProven(id, note, from) {
    const { charters, rosters } = this.#parts
    const known = charters.rowOf(id).chain
    const claims = note.charters.filter(
      (/** @type {any} */ each) => each?.signature !== known[each?.number - 1]?.signature
    )
    if (claims.length === 0) return true
    const chain = known.slice(0, claims[0].number - 1)
    const isFromAdmin = charters.isAdmin(id, from)
    // A former admin can fork the chain from when they were an admin. A first charter conflicts only with another by
    // the creator.
    if (
      chain.length < known.length &&
      (note.proposal || !(isFromAdmin || (known.length === 1 && charters.isAdmin(id, known[0].by))))
    )
      return true
    // Whoever is not a member yet cannot know who had left, or which devices were current.
    const isTrusted = isFromAdmin || !rosters.isMember(id)
    const vouchesForDevices = isTrusted || charters.remaining(id).successors.includes(from)
    /** @type {Record<string, string[]>} */
    const signers = {}
    for (const claim of claims) {
      const previous = chain.at(-1) ?? initialCharter(id)
      const charter = readCharter(id, previous, claim)
      const proof = charter && (await this.#proveDevice(charter, note.signers?.[charter.by]))
      if (!charter || !proof || !(vouchesForDevices || charter.by === from || this.#isCurrentDevice(charter))) break
      if (!isTrusted && !(await this.#wasEntitled(id, previous, charter, from))) break
      chain.push(charter)
      if (!(signers[charter.by]?.length > proof.length)) signers[charter.by] = proof
    }
    charters.merge(id, { chain, signers })
    return chain.length === claims.at(-1).number
  }

  /** @param {string} id @param {Charter} previous @param {Charter} charter @param {string} from */
  async #wasEntitled(id, previous, charter, from) {
    const { charters, unprovenChanges } = this.#parts
    const { by } = charter
    const { admins, successors } = charters.remaining(id, previous)
    if (previous.admins.includes(by)) {
      if (admins.includes(by) || unprovenChanges.hasCharter(id, charter)) return true
      // An admin who has left may have signed it before, which matters only if no admin is left to repeat it.
      return admins.length === 0 && [by, ...successors].includes(from)
    }
    await charters.refresh([...admins, ...successors])
    return charters.maySucceed(id, by, previous)
  }

  /** @param {Charter} charter */
  #isCurrentDevice({ by, device }) {
    const { versions, devices } = this.#parts.directory.known(by)
    return versions === 0 || devices.includes(device)
  }

  /**
   * The versions of the signer's identity up to the one that has added the device, or undefined if none has.
   * @param {Charter} charter @param {string[]} offered by the sender, for an identity that is erased
   * @returns {Promise<string[] | undefined>}
   */
  async #proveDevice({ by, device }, offered) {
    const { charters, attachment, directory } = this.#parts
    await charters.refresh([by])
    const connection = await attachment.attached()
    const answer = await directory
      .ask(connection, { which: 'byPermalink', byPermalink: unhex(by) })
      .catch((/** @type {any} */ error) => {
        if (connection.isOver || temporary.includes(error.code)) throw error
      })
    const proofIn = (/** @type {string[]} */ chain) => {
      const added = checkChain(unhex(by), chain.map(unbase64)).findIndex((/** @type {any} */ each) =>
        each.devices.includes(device)
      )
      return added < 0 ? undefined : chain.slice(0, added + 1)
    }
    return attempt(() => proofIn(answer.versions.map(base64))) ?? attempt(() => proofIn(offered))
  }
}
