import { cutoffOf, makeCutoff, standingIn } from './cutoff.js'
import { SignetError } from './errors.js'
import { isHexId } from './values.js'

/** @typedef {import('./connection.js').Connection} Connection */

/**
 * @param {Connection} connection @param {string} device
 * @returns {Promise<{ lanes: import('./cutoff.js').Tail[], complete: boolean }>}
 */
async function lanesOf(connection, device) {
  const { lanes, complete } = await connection.ask('account', { lanes_of: device })
  if (
    !Array.isArray(lanes) ||
    !lanes.every(({ to, n, link }) => isHexId(to) && isHexId(link) && Number.isSafeInteger(n) && n > 0)
  )
    throw new SignetError('untrue', 'The node describes the lanes of a device incorrectly')
  return { lanes, complete: complete === true }
}

/** Writes the cutoff when this identity removes a device, and applies the cutoffs of others to their messages. */
export class Removals {
  static uses = /** @type {const} */ (['account', 'directory', 'layers', 'readers', 'self'])

  #parts

  /** @param {import('./parts.js').Parts<typeof Removals.uses>} parts */
  constructor(parts) {
    this.#parts = parts
  }

  /** @param {Connection} connection @param {string} removed @param {number} bytesMax */
  async describe(connection, removed, bytesMax) {
    const { account, directory, layers, readers, self } = this.#parts
    const first = await lanesOf(connection, removed)
    await readers.refresh(
      connection,
      first.lanes.map(({ to }) => to)
    )
    // Asked again, since whatever the device sends from now on is refused by its recipients.
    const { lanes, complete } = await lanesOf(connection, removed)
    const open = [self.permalink, ...layers.tell('publicLanes').flat()]
    const others = lanes.filter(({ to }) => !open.includes(to))
    const devicesOf = (/** @type {string} */ who) => {
      const { devices, paper } = directory.known(who)
      return readers.of(who).isBot ? [] : devices.filter((each) => each !== paper)
    }
    const unused = (/** @type {string} */ to) => (complete ? [{ to, n: 0, link: '' }] : [])
    return makeCutoff(removed, {
      snapshot: { revision: account.known.highest, root: account.known.root },
      links: layers.tell('signedBy', removed).flat(),
      open: open.flatMap((to) => lanes.find((each) => each.to === to) ?? unused(to)),
      hidden: others.map((tail) => ({ ...tail, devices: devicesOf(tail.to) })),
      isComplete: complete && lanes.length === first.lanes.length,
      bytesMax
    })
  }

  /** @param {import('./message.js').Facts} facts @returns {import('./cutoff.js').Standing} */
  standingOf(facts) {
    const { directory, self } = this.#parts
    if (directory.known(facts.from).devices.includes(facts.device)) return 'current'
    const cutoff = cutoffOf(directory.versions(facts.from), facts.device)
    if (!cutoff) return 'unknown'
    if (facts.to !== self.permalink || facts.from === self.permalink)
      return standingIn(cutoff, facts, { wasDevice: false })
    // A device that joined later than the message arrived may also have joined later than the removal.
    const wasDevice = !(facts.position <= self.stored.joined?.entered)
    return standingIn(cutoff, facts, { pair: self.pair.asReadingPair(), wasDevice })
  }
}
