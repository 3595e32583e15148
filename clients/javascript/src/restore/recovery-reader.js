import { readReader } from '../box.js'
import { unbase64 } from '../crypto.js'

/**
 * The reader record of the recovery key with history (docs/protocol.md, section 17.4). Only that key can sign the record, so each device
 * keeps a copy, and publishes it again if a restore of the cluster has lost it.
 *
 * Durable: `recoveryReader`: {paper, signed}.
 */
export class RecoveryReader {
  static uses = /** @type {const} */ (['handover', 'readers', 'self', 'state'])

  #parts

  /** @param {import('../parts.js').Parts<typeof RecoveryReader.uses>} parts */
  constructor(parts) {
    this.#parts = parts
  }

  /** The signing key of the current recovery key, if there is one. */
  get #paper() {
    const { self } = this.#parts
    return self.identity.paper
  }

  /** @param {Uint8Array} cluster @param {string[]} records the signed reader records of our identity, as a node shows them */
  keep(cluster, records) {
    const { state, self } = this.#parts
    const paper = this.#paper
    if (!paper || state.get('recoveryReader')?.paper === paper) return
    const signed = records.find((each) => readReader(unbase64(each), cluster, self.permalink)?.device === paper)
    if (signed) state.set({ recoveryReader: { paper, signed } })
  }

  /** The node must have been asked about our identity on this connection. @param {import('../connection.js').Connection} connection */
  async publishIfLost(connection) {
    const { state, readers, self, handover } = this.#parts
    const { paper, signed } = state.get('recoveryReader') ?? {}
    if (!signed || paper !== this.#paper || !readers.isOffered || readers.of(self.permalink).shown[paper]) return
    // The history for that key was stored after the record, so it is lost too.
    await handover?.requestRepeat(paper)
    await connection.ask('readers', { publish: signed })
  }
}
