import { withConnection } from '../attachment.js'
import { hex, join, lock, unhex } from '../crypto.js'
import { makePaper, readPaper } from '../paper.js'
import { hasRecoveryKeyError, inTurn } from '../values.js'

/** Makes and replaces the recovery key. Durable: `unreturned`, the keys that may be published, and that the application does not have. */
export class RecoveryKeys {
  static uses = /** @type {const} */ ([
    'account',
    'attachment',
    'directory',
    'keys',
    'layers',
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
    const { account, directory, keys, readers, state, layers, attachment, self } = this.#parts
    const connection = await (layers.ask('readInbox') ?? attachment.attached())
    await readers.refresh(connection, [])
    const recoveryKey = makePaper(self.permalink)
    const { paper: current, devices } = await self.newest(connection)
    const unreturned = this.#unreturned
    const cosigner = [...(replace ? [replace] : []), ...unreturned]
      .map((text) => readPaper(text).pair)
      .find(({ publicKey }) => hex(publicKey) === current)
    if (current && !cosigner) throw hasRecoveryKeyError()
    await state.save({ unreturned: [...unreturned, recoveryKey.text] })
    const recovery = join(recoveryKey.pair.publicKey, lock(recoveryKey.lockKey, unhex(self.stored.update ?? '')))
    // Once it is published it must reach its owner, since nothing else can replace it.
    const rethrowWithKey = (/** @type {import('../errors.js').SignetError} */ error) => {
      throw Object.defineProperty(error, 'recoveryKey', { value: recoveryKey.text })
    }
    await self
      .change(connection, { add: recoveryKey.pair, also: cosigner, equals: true, recovery })
      .catch(rethrowWithKey)
    // An interrupted call may have left the key that it was replacing.
    const replaced = devices.filter((key) => directory.versions(self.permalink).some((each) => each.paper === key))
    for (const remove of replaced) await self.change(connection, { remove }).catch(rethrowWithKey)
    if (history)
      await keys
        .publish(connection, recoveryKey.pair, recoveryKey.reading)
        .then(() => layers.ask('giveHistoryToRecoveryKey', hex(recoveryKey.pair.publicKey)))
        .catch(rethrowWithKey)
    await withConnection(attachment, async (latest) => {
      await account.save(latest)
      if (latest.isOver) throw await latest.ended
    }).catch(rethrowWithKey)
    return recoveryKey.text
  }
}
