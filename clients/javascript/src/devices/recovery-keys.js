import { hex, join, lock, unhex } from '../crypto.js'
import { SignetError } from '../errors.js'
import { makePaper, readPaper } from '../paper.js'
import { hasRecoveryKeyError, inTurn } from '../values.js'

/** Makes and replaces the recovery key. Durable: `unreturned`, the keys that may be published, and that the application does not have. */
export class RecoveryKeys {
  static uses = /** @type {const} */ ([
    'account',
    'attachment',
    'directory',
    'handover',
    'keys',
    'messenger',
    'readers',
    'self',
    'state'
  ])

  #parts
  #inTurn = inTurn()

  /** @param {import('../parts.js').Parts<typeof RecoveryKeys.uses>} parts */
  constructor(parts) {
    this.#parts = parts
  }

  /** @returns {string[]} */
  get #unreturned() {
    return this.#parts.state.get('unreturned') ?? []
  }

  /** @param {string} publicKey */
  isUnreturned(publicKey) {
    return this.#unreturned.some((text) => hex(readPaper(text).pair.publicKey) === publicKey)
  }

  /** The application has this key, so the store forgets it and the earlier attempts. @param {string} text */
  noteReturned(text) {
    const later = this.#unreturned.slice(this.#unreturned.indexOf(text) + 1)
    this.#parts.state.shred({ unreturned: later.length > 0 ? later : null })
    return text
  }

  /** @param {{ history?: boolean, replace?: string }} how */
  make(how) {
    return this.#inTurn(() => this.#make(how))
  }

  /** @param {{ history?: boolean, replace?: string }} how */
  async #make({ history = false, replace }) {
    const { account, directory, keys, readers, state, handover, messenger, attachment, self } = this.#parts
    const connection = await (messenger?.readInbox() ?? attachment.attached())
    await readers.refresh(connection, [])
    if (!readers.isOffered) throw new SignetError('wrong_format', 'This cluster does not support recovery keys yet')
    const paper = makePaper(self.permalink)
    const { paper: current, devices } = await self.newest(connection)
    const unreturned = this.#unreturned
    const also = [...(replace ? [replace] : []), ...unreturned]
      .map((text) => readPaper(text).pair)
      .find(({ publicKey }) => hex(publicKey) === current)
    if (current && !also) throw hasRecoveryKeyError()
    await state.save({ unreturned: [...unreturned, paper.text] })
    const recovery = join(paper.pair.publicKey, lock(paper.lockKey, unhex(self.stored.update ?? '')))
    // Once it is published it must reach its owner, since nothing else can replace it.
    const unsure = (/** @type {SignetError} */ error) => {
      throw Object.defineProperty(error, 'recoveryKey', { value: paper.text })
    }
    await self.change(connection, { add: paper.pair, also, equals: true, recovery }).catch(unsure)
    // An interrupted call may have left the key that it was replacing.
    const replaced = devices.filter((key) => directory.versions(self.permalink).some((each) => each.paper === key))
    for (const remove of replaced) await self.change(connection, { remove }).catch(unsure)
    if (history)
      await keys
        .publish(connection, paper.pair, paper.reading)
        .then(() => handover?.giveToRecoveryKey(hex(paper.pair.publicKey)))
        .catch(unsure)
    await account.save(connection)
    return paper.text
  }
}
