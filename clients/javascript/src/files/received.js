import { withConnection } from '../attachment.js'
import { join } from '../crypto.js'
import { SignetError } from '../errors.js'
import { attempt, bytesOf, ignoring, isHexId, textOf, wrong } from '../values.js'
import { Tree, blockOf, fileBytesMax } from './tree.js'

/** The total number of attempts. Each uses the next node, if there are several. */
const triesMax = 3
const readAheadMax = 8
/** A blob: URL has the origin of the page, so only media types that cannot run scripts are preserved. */
const safeTypes = /^(image\/(png|jpeg|gif|webp|avif|heic)|(audio|video)\/[a-z0-9-]+|application\/pdf|text\/plain)$/

/** @type {(bytes: Uint8Array) => import('./tree.js').Card | undefined} */
export function readCard(bytes) {
  const { name, size, owner, root, key, text = '' } = attempt(() => JSON.parse(textOf(bytes))) ?? {}
  const isGood =
    [owner, root, key ?? root].every(isHexId) && Number.isInteger(size) && size >= 0 && size <= fileBytesMax
  return isGood && typeof name === 'string' && typeof text === 'string'
    ? { name, size, owner, root, key, text }
    : undefined
}

/** @param {SignetError} cause */
function explainFileError(cause) {
  if (cause.code !== 'not_found') return cause
  const what = 'The cluster no longer has this file; it has expired, was erased, or was lost in a restore'
  return new SignetError('not_found', what, { cause, advice: 'Ask its author to send it again.' })
}

/** The file that a message names. Nothing is fetched before it is asked for. */
export class ReceivedFile {
  #metadata
  #attachment
  #onOpened

  /**
   * @param {import('./tree.js').Card} card @param {string} type @param {() => import('../attachment.js').Attachment} attachment
   * @param {() => void} onOpened called when the file has been read to its end
   */
  constructor(card, type, attachment, onOpened = () => {}) {
    this.#onOpened = onOpened
    this.#metadata = card
    this.#attachment = attachment
    this.name = card.name
    this.size = card.size
    this.type = type
    this.private = Boolean(card.key)
  }

  /** Returns the attachment metadata, for forwarding the file. @param {ReceivedFile} file */
  static cardOf(file) {
    return file.#metadata
  }

  stream({ start = 0, end = this.size } = {}) {
    if (!Number.isInteger(start) || start < 0 || !Number.isInteger(end))
      throw wrong('start and end must be byte offsets')
    const chunks = this.#read(start, Math.min(end, this.size))
    return new ReadableStream({
      pull: (into) => chunks.next().then(({ done, value }) => (done ? into.close() : into.enqueue(value))),
      cancel: () => void chunks.return().catch(() => {}) // The reader wants no further result.
    })
  }

  async blob() {
    /** @type {any[]} */
    const parts = []
    for await (const chunk of this.#read(0, this.size)) parts.push(chunk)
    return new Blob(parts, { type: safeTypes.test(this.type) ? this.type : 'application/octet-stream' })
  }

  async url() {
    return withConnection(this.#attachment(), (connection) => this.#urlAt(connection))
  }

  /** @param {import('../connection.js').Connection} connection */
  async #urlAt(connection) {
    if (this.private || !connection.url.startsWith('ws')) return URL.createObjectURL(await this.blob())
    // The node keeps only the end of a long name, and it refuses the unpaired surrogates that encoding replaces.
    const name = textOf(bytesOf(this.name.slice(-200)))
    const { path } = await connection
      .ask('file', { ticket: new Tree(this.#metadata).id, type: this.type, name })
      .catch((error) => Promise.reject(explainFileError(error)))
    return Object.assign(new URL(connection.url.replace('ws', 'http')), { pathname: path, search: '' }).href
  }

  /**
   * Yields the bytes [at, end), and resumes on the next connection after an interruption.
   * @param {number} at @param {number} end
   */
  async *#read(at, end) {
    for (let failures = 0; at < end;) {
      const attachment = this.#attachment()
      const connection = await attachment.attached().catch(ignoring('unreachable'))
      if (!connection) continue
      const tree = new Tree(this.#metadata)
      const [first, last] = [at, end - 1].map((byte) => blockOf(Math.floor(byte / tree.plainBytes)))
      try {
        for (let above; (above = tree.lacks(first)) !== undefined;)
          await blocksOf(connection, tree, above, above + 1).next()
        for await (const chunk of blocksOf(connection, tree, first, last + 1)) {
          const wanted = chunk.subarray(at % tree.plainBytes).subarray(0, end - at)
          at += wanted.length
          yield wanted
        }
      } catch (/** @type {any} */ error) {
        if (!connection.isOver && (!['wrong_hash', 'unavailable'].includes(error.code) || ++failures === triesMax))
          throw explainFileError(error)
        attachment.leave(connection)
        await attachment.pause(0)
      }
    }
    if (end === this.size) this.#onOpened()
  }
}

/** A whole file, on this connection only. @param {import('../connection.js').Connection} connection @param {import('./tree.js').Card} card */
export async function download(connection, card) {
  const tree = new Tree(card)
  const chunks = []
  for await (const chunk of blocksOf(connection, tree, 0, tree.blocks)) chunks.push(chunk)
  return join(...chunks)
}

/** Rejects if the node cannot provide the first block. @param {import('../connection.js').Connection} connection @param {import('./tree.js').Card} card */
export async function probe(connection, card) {
  await blocksOf(connection, new Tree(card), 0, 1).next()
  return true
}

/** The plain chunks of blocks [next, end). @param {import('../connection.js').Connection} connection @param {Tree} tree @param {number} next @param {number} end */
async function* blocksOf(connection, tree, next, end) {
  const { down: pace } = connection
  const id = tree.id
  let requestBlocksMax = Infinity
  for (const asked = []; next < end || asked.length > 0;) {
    while (next < end && (asked.length === 0 || (pace.hasRoom && asked.length < readAheadMax))) {
      const count = await pace.take(Math.min(end - next, requestBlocksMax))
      const began = performance.now()
      const answer = connection.ask('file', { get: id, first: next, count })
      answer.then(
        ({ bytes }) => pace.done(count, bytes.length, performance.now() - began),
        () => pace.done(count)
      )
      asked.push({ first: next, count, answer })
      next += count
    }
    const [{ first, count, answer }] = asked.splice(0, 1)
    const { count: given, bytes } = await answer
    if (!(Number.isInteger(given) && given >= 1 && given <= count))
      throw new SignetError('wrong_hash', 'The node gives other blocks than were asked for')
    if (given < count) [asked.length, next, requestBlocksMax] = [0, first + given, given]
    yield* tree.open(first, given, bytes)
  }
}
