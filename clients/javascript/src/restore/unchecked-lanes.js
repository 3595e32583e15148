/** @typedef {import('./reused-numbers.js').LaneEnd} LaneEnd */

/**
 * The lanes that have not been compared with the cluster's since its last restore. Without this, a lane would be repaired only by the
 * next message to its recipient.
 *
 * Durable: `uncheckedLanes`: {restoredMs, lanes}, where `restoredMs` names the restore.
 */
export class UncheckedLanes {
  static uses = /** @type {const} */ (['readers', 'state'])

  #parts

  /** @param {import('../parts.js').Parts<typeof UncheckedLanes.uses>} parts */
  constructor(parts) {
    this.#parts = parts
  }

  /** @returns {string[]} their recipients */
  list() {
    const { state } = this.#parts
    const restoredMs = state.peek('restoredMs')
    if (!restoredMs) return []
    if (state.peek('uncheckedLanes')?.restoredMs !== restoredMs)
      state.set({ uncheckedLanes: { restoredMs, lanes: state.under('lane/').map(([to]) => to) } })
    return state.peek('uncheckedLanes').lanes
  }

  /**
   * Asks where these lanes end. A lane that has lost messages is left out while the cluster does not know its recipient, because the
   * messages would be refused for good.
   * @param {import('../connection.js').Connection} connection @param {string[]} lanes @returns {Promise<Map<string, LaneEnd>>}
   */
  async findEnds(connection, lanes) {
    const { readers, state } = this.#parts
    const ends = await readers.refresh(connection, [], lanes)
    const shorter = [...ends].filter(([to, { n }]) => n < state.peek(`lane/${to}`)?.n).map(([to]) => to)
    if (shorter.length > 0) await readers.refresh(connection, shorter)
    for (const to of shorter) if (readers.of(to).isAbsent || readers.of(to).versions === 0) ends.delete(to)
    return ends
  }

  /** @param {Map<string, LaneEnd>} checked */
  remove(checked) {
    const { state } = this.#parts
    const { restoredMs, lanes } = state.peek('uncheckedLanes')
    const left = lanes.filter((/** @type {string} */ to) => !checked.has(to))
    if (checked.size > 0) state.set({ uncheckedLanes: { restoredMs, lanes: left } })
  }
}
