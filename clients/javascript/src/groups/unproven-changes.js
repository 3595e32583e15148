// docs/protocol.md, section 17.7: changes of a former admin.

/**
 * @typedef {import('./roster-entries.js').Entry} Entry
 * @typedef {{ name: string, renamed: number }} Renaming
 * @typedef {{ counts: Record<string, number>, signatures: string[], renaming?: Renaming }} Row
 */

const signaturesMax = 200

/**
 * A change from a removed device counts only when a current device repeats it. Its author may no longer be an admin by then, so this
 * records what they had sent while they were one. They can later confirm exactly that, and nothing else.
 *
 * Durable: `unprovenChange/ID/AUTHOR`.
 */
export class UnprovenChanges {
  static uses = /** @type {const} */ (['state'])

  #parts

  /** @param {import('../parts.js').MessengerParts<typeof UnprovenChanges.uses>} parts */
  constructor(parts) {
    this.#parts = parts
  }

  /** @param {string} id @param {string} author @returns {Row} */
  #rowOf(id, author) {
    return this.#parts.state.get(`unprovenChange/${id}/${author}`) ?? { counts: {}, signatures: [] }
  }

  /** @param {string} id @param {string} author @param {Partial<Row>} fields */
  #update(id, author, fields) {
    this.#parts.state.set({ [`unprovenChange/${id}/${author}`]: { ...this.#rowOf(id, author), ...fields } })
  }

  /** @param {string} id @param {string} author @param {Entry[]} entries @param {Renaming} [renaming] */
  noteRoster(id, author, entries, renaming) {
    if (entries.length === 0 && !renaming) return
    const counts = { ...this.#rowOf(id, author).counts }
    for (const [who, count] of entries) counts[who] = Math.max(count, counts[who] ?? 0)
    this.#update(id, author, { counts, ...(renaming && { renaming }) })
  }

  /** @param {string} id @param {string} author @param {any[]} charters as they were received */
  noteCharters(id, author, charters) {
    const added = charters.filter((each) => each?.by === author).map(({ signature }) => String(signature))
    const signatures = [...new Set([...this.#rowOf(id, author).signatures, ...added])]
    this.#update(id, author, { signatures: signatures.slice(-signaturesMax) })
  }

  /** @param {string} id @param {string} author @param {Entry[]} entries */
  entriesAmong(id, author, entries) {
    const { counts } = this.#rowOf(id, author)
    return entries.filter(([who, count]) => counts[who] === count)
  }

  /** @param {string} id @param {string} author @param {Renaming} renaming */
  hasRenaming(id, author, { name, renamed }) {
    const { renaming } = this.#rowOf(id, author)
    return renaming?.name === name && renaming.renamed === renamed
  }

  /** @param {string} id @param {import('./charter.js').Charter} charter */
  hasCharter(id, { by, signature }) {
    return this.#rowOf(id, by).signatures.includes(signature)
  }
}
