// docs/protocol.md, section 17.3: what the owner of a group forwards after a restore.
import { unbase64 } from '../crypto.js'
import { readDelivery } from '../envelope.js'
import { factsOf } from '../message.js'
import { attempt, isHexId } from '../values.js'
import { isIn, membersOf } from './rosters.js'

/**
 * A restored room forwards nothing to members who were added after the backup, until the owner has admitted them again. The owner's inbox
 * has the posts of that period, so the owner forwards them.
 *
 * Durable: `late/ID`: {members, since}. `since` is the local time at which the repair began.
 */
export class LateMembers {
  #device

  /** @param {import('../device.js').Device} device */
  constructor(device) {
    this.#device = device
  }

  /** Call it right before the repair of the room. @param {string} id @param {Record<string, number>} [counts] as of the backup */
  begin(id, counts = {}) {
    const { state, self, messenger } = this.#device
    const earlier = state.get(`late/${id}`)?.members ?? []
    const members = membersOf(messenger.groups.rosters.find(id)).filter(
      (who) => who !== self.permalink && (!isIn(counts[who]) || earlier.includes(who))
    )
    if (members.length > 0) state.set({ [`late/${id}`]: { members, since: Date.now() } })
  }

  /** The recipients verify the post, so it is not verified here. @param {import('./posts.js').Post} post @param {unknown} file */
  forward({ id, signed, number, index }, file) {
    const { state, self, sender, messenger, clock } = this.#device
    const late = state.get(`late/${id}`)
    const facts = late && attempt(() => factsOf(readDelivery(unbase64(signed))[0]))
    if (!facts || facts.expires <= clock.reached) return
    // This post follows the repair in its lane, so the room has sent it to everybody.
    if (facts.device === self.key && facts.time >= late.since) return state.set({ [`late/${id}`]: null })
    const more = { expires: facts.expires, ...(isHexId(file) && { file }) }
    for (const who of late.members) {
      if (messenger.groups.rosters.isMember(id, who))
        sender.note(who, { what: 'post', group: id, number, index }, unbase64(signed), more)
    }
  }
}
