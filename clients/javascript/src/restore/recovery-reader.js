import { readReader } from '../box.js'
import { unbase64 } from '../crypto.js'

/**
 * The key announcement of the recovery key with history (docs/protocol.md, section 17.4). Only that key can sign it, so each device
 * keeps a copy, and publishes it again if a restore of the cluster has lost it.
 *
 * Durable: `recoveryReader`: {paper, signed}.
 */
export class RecoveryReader {
  static uses = /** @type {const} */ (['layers', 'readers', 'self', 'state'])

  #parts

  /** @param {import('../parts.js').Parts<typeof RecoveryReader.uses>} parts */
  constructor(parts) {
    this.#parts = parts
  }

  /** The signing key of the current recovery key, if there is one. */
  get #recoveryKey() {
    const { self } = this.#parts
    return self.identity.paper
  }

  /** @param {Uint8Array} cluster @param {string[]} records the signed key announcements of our identity, as a node shows them */
  keep(cluster, records) {
    const { state, self } = this.#parts
    const paper = this.#recoveryKey
    if (!paper || state.get('recoveryReader')?.paper === paper) return
    const signed = records.find((each) => readReader(unbase64(each), cluster, self.permalink)?.device === paper)
    if (signed) state.set({ recoveryReader: { paper, signed } })
  }

  /** The node must have been asked about our identity on this connection. @param {import('../connection.js').Connection} connection */
  async publishIfLost(connection) {
    const { state, readers, self, layers } = this.#parts
    const { paper, signed } = state.get('recoveryReader') ?? {}
    if (!signed || paper !== this.#recoveryKey || readers.of(self.permalink).shown[paper]) return
    // The history for that key was stored after the announcement, so it is lost too.
    await layers.ask('lostHistoryOfRecoveryKey', paper)
    await connection.ask('readers', { publish: signed })
  }
}
