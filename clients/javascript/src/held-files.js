import { earliest, hasPassed } from './clock.js'
import { dayMs } from './values.js'

const holdMsDefault = 30 * dayMs

/**
 * A rule for read messages deletes a file some time after its message was acknowledged. So the acknowledgement stops before the first
 * file that has not been opened. Durable: `heldfile/LINK`, or `heldfile/locked LINK` while the message waits for its key: {position, since}.
 */
export class HeldFiles {
  static uses = /** @type {const} */ (['attachment', 'clock', 'inbox', 'options', 'readers', 'self', 'state'])

  #parts
  /** Link → position. @type {Map<string, number>} */
  #positions
  /** The last message that was opened late: the position of its key, and its own. @type {{ at: number, from?: number } | undefined} */
  #unlocked

  /** @param {import('./parts.js').Parts<typeof HeldFiles.uses>} parts */
  constructor(parts) {
    this.#parts = parts
    this.#positions = new Map(parts.state.under('heldfile/').map(([link, { position }]) => [link, position]))
  }

  get #holdMs() {
    return this.#parts.readers.deletesRead ? (this.#parts.options.holdFilesMs ?? holdMsDefault) : 0
  }

  get acknowledgeMax() {
    let max = Infinity
    if (this.#holdMs > 0) for (const position of this.#positions.values()) max = Math.min(max, position - 1)
    return max
  }

  /** A recovered device also holds the earlier files that no device has acknowledged. @param {import('./message.js').Facts} facts */
  isUnacknowledged({ position }) {
    const { old = 0, read = old } = this.#parts.self.stored.joined ?? {}
    return position > Math.min(old, read)
  }

  /** The rule may have been set since the node was last asked. One answer covers all messages that were in the inbox then. */
  async refreshRule() {
    const { readers, inbox, attachment, options } = this.#parts
    if (readers.deletesRead || options.holdFilesMs === 0) return
    if (inbox.begun > readers.inboxEnd) await readers.refresh(await attachment.attached(), [])
  }

  /** @param {import('./message.js').Facts} facts of a message with a file */
  hold({ link, position }) {
    const { state, inbox, clock } = this.#parts
    if (this.#holdMs === 0) return
    const original = position === this.#unlocked?.at ? this.#unlocked?.from : this.#positions.get(link)
    // After a restore of the cluster, the positions that the app sees are above those of the inbox.
    this.#positions.set(link, Math.min(original ?? position, position, inbox.begun))
    state.set({ [`heldfile/${link}`]: { position: this.#positions.get(link), since: clock.times } })
  }

  /** For a message whose key has been requested from its author. @param {import('./message.js').Facts} facts */
  async holdLocked({ link, position }) {
    await this.refreshRule()
    this.hold({ link: `locked ${link}`, position })
  }

  /** That message is delivered at the position of its key, but its file depends on its own. @param {import('./message.js').Facts} facts */
  noteUnlocked({ link, position }) {
    this.#unlocked = { at: position, from: this.#positions.get(`locked ${link}`) }
  }

  /** @param {string} link */
  releaseLocked(link) {
    this.release(`locked ${link}`)
  }

  /** The file was opened, or its message is deleted. @param {string} link */
  release(link) {
    if (!this.#positions.delete(link)) return
    this.#parts.state.set({ [`heldfile/${link}`]: null })
    this.#parts.inbox?.acknowledgeMore()
  }

  /** @param {import('./clock.js').Times} time */
  expire(time) {
    for (const [link, { since }] of this.#parts.state.under('heldfile/'))
      if (hasPassed(earliest(since, time), this.#holdMs, time)) this.release(link)
  }
}
