/**
 * A message gets a new link when it is sent again under another number: after a restore of the cluster, or after a room has refused it.
 * The application still has the earlier link, so an unsend has to be led from there to the new one.
 *
 * Durable: `resent/LINK`: {link, index, expires} of the message that replaces it. Until that is accepted, it is {isUnsent, expires}.
 * `moved/LINK`: {index, expires} of a message that was accepted again at another log index, which can happen without a new link.
 */
export class Resends {
  static uses = /** @type {const} */ (['clock', 'layers', 'state', 'unsends'])

  #parts

  /** @param {import('../parts.js').Parts<typeof Resends.uses>} parts */
  constructor(parts) {
    this.#parts = parts
  }

  /** @param {string} earlier @param {number} [expires] */
  begin(earlier, expires) {
    this.#parts.state.set({ [`resent/${earlier}`]: { expires } })
  }

  /**
   * The new message was accepted. It is unsent too if the earlier one was unsent while it was on its way.
   * @param {string} earlier @param {any} message of the outbox @param {{ link: string, index: number }} place
   */
  async finish(earlier, { to, group, expires, isErased }, place) {
    const { state } = this.#parts
    const isUnsent = isErased || state.get(`resent/${earlier}`)?.isUnsent
    // A message can get an earlier link back, and the rows must not form a cycle.
    state.set({ [`resent/${earlier}`]: { ...place, expires, isUnsent }, [`resent/${place.link}`]: null })
    if (isUnsent) await this.#unsendAgain({ to, group }, place)
  }

  /** @param {{ to: string, group?: string }} message @param {{ link: string, index: number }} place */
  async #unsendAgain({ to, group }, place) {
    const { layers, unsends } = this.#parts
    layers.tell('erased', place.link)
    if (!group || layers.ask('isInGroup', group)) await layers.ask('takeBack', { to, group, ...place })
    unsends.eraseLater(place)
  }

  /**
   * A message was accepted again after a restore. If it keeps its link and was unsent, the restore may have lost the unsend, and
   * the device that made it may never repeat it.
   * @param {any} message of the outbox, with its earlier place @param {{ link: string, index: number }} place
   */
  async noteAcceptedAgain({ to, group, link, index, expires, isErased }, place) {
    if (place.index > 0 && place.index !== index) this.noteMoved({ ...place, expires })
    if (isErased && link === place.link) await this.#unsendAgain({ to, group }, place)
  }

  /** @param {{ link: string, index: number, expires?: number }} message */
  noteMoved({ link, index, expires }) {
    this.#parts.state.set({ [`moved/${link}`]: { index, expires } })
  }

  /** @param {string} link */
  hasMoved(link) {
    return this.#parts.state.get(`moved/${link}`) !== undefined
  }

  /** The log index that a message has now. @param {{ link: string, index: number }} place */
  indexOf({ link, index }) {
    return this.#parts.state.get(`moved/${link}`)?.index ?? index
  }

  /** Whether another message replaces this one, or is about to. @param {string} earlier */
  has(earlier) {
    return Boolean(this.#parts.state.get(`resent/${earlier}`))
  }

  /** The place of the message that has replaced this one, if any. @param {string} earlier */
  find(earlier) {
    const { link, index } = this.#parts.state.get(`resent/${earlier}`) ?? {}
    return link && { link, index }
  }

  /** The links of the messages that this one has replaced, directly or not. @param {string} link @returns {string[]} */
  earlierLinksOf(link) {
    const rows = this.#parts.state.under('resent/').filter(([, row]) => row.link === link)
    return rows.flatMap(([earlier]) => [earlier, ...this.earlierLinksOf(earlier)])
  }

  /** @param {string} link */
  noteUnsent(link) {
    const { state } = this.#parts
    const row = state.get(`resent/${link}`)
    if (row && !row.link) state.set({ [`resent/${link}`]: { ...row, isUnsent: true } })
  }

  /** The message that has replaced this one was unsent. @param {string} earlier */
  drop(earlier) {
    this.#parts.state.set({ [`resent/${earlier}`]: null })
  }

  dropExpired() {
    const { state, clock } = this.#parts
    for (const [link, { expires }] of state.under('resent/')) if (expires <= clock.reached) this.drop(link)
    for (const [link, { expires }] of state.under('moved/'))
      if (expires <= clock.reached) state.set({ [`moved/${link}`]: null })
  }
}
