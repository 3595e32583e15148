// docs/protocol.md, section 18.1: a file as a sequence of blocks, each verified by a hash in an earlier block.
import { equal, hash, hex, join, lock, number, unhex, unlock } from '../crypto.js'
import { SignetError } from '../errors.js'
import { inParts } from '../values.js'

/**
 * `Card` is the attachment metadata in a message. Its `size` is the size before encryption.
 * @typedef {import('signet-client').FileSource} Source
 * @typedef {{ name: string, size: number, owner: string, root?: string, key?: string, text?: string }} Card
 */

export const fileType = 'signet.file'
export const fileBytesMax = 2 ** 31
export const chunkBytes = 16384
const tagBytes = 16
const pageChunks = 512
const hashedAtOnce = 16

const count = (/** @type {number} */ size, /** @type {number} */ each) => Math.max(1, Math.ceil(size / each))
const isChunk = (/** @type {number} */ block) => block > 0 && (block - 1) % (pageChunks + 1) !== 0
const pageOf = (/** @type {number} */ block) => Math.floor((block - 1) / (pageChunks + 1))
const chunkOf = (/** @type {number} */ block) => block - 2 - pageOf(block)
export const blockOf = (/** @type {number} */ chunk) => 2 + chunk + Math.floor(chunk / pageChunks)

/**
 * The hash tree of a file. A sender holds the hashes of all chunks (1/512 of the file size), and a reader one page of
 * them.
 */
export class Tree {
  /** @type {Uint8Array | undefined} */
  #top
  /** @type {Uint8Array[]} */
  #pages = []
  #key

  /** @param {Card} card */
  constructor(card) {
    this.card = card
    this.#key = card.key && unhex(card.key)
    this.plainBytes = card.key ? chunkBytes - tagBytes : chunkBytes
    this.chunks = count(card.size, this.plainBytes)
    this.size = card.size + (card.key ? tagBytes * this.chunks : 0)
    this.blocks = 1 + count(this.chunks, pageChunks) + this.chunks
  }

  get id() {
    return hex(hash('file', unhex(this.card.owner), unhex(this.card.root), number(this.size, 8)))
  }

  /** @param {number} block */
  #sizeOf(block) {
    if (isChunk(block)) return Math.min(chunkBytes, this.size - chunkOf(block) * chunkBytes)
    return (
      32 *
      (block === 0 ? count(this.chunks, pageChunks) : Math.min(pageChunks, this.chunks - pageOf(block) * pageChunks))
    )
  }

  /** @param {number} block @param {Uint8Array} bytes */
  #matchesHash(block, bytes) {
    const [list, at] =
      block === 0
        ? [unhex(this.card.root), 0]
        : isChunk(block)
          ? [this.#pages[pageOf(block)], chunkOf(block) % pageChunks]
          : [this.#top, pageOf(block)]
    return list !== undefined && equal(list.subarray(32 * at, 32 * at + 32), hash('block', bytes))
  }

  /** @param {Source} source @param {number} first @param {number} end */
  async #chunksOf(source, first, end) {
    const [from, to] = [first, end].map((chunk) => Math.min(chunk * this.plainBytes, this.card.size))
    const plain = new Uint8Array(
      await source
        .slice(from, to)
        .arrayBuffer()
        .catch((cause) => {
          throw new SignetError('file_changed', `${this.card.name} cannot be read (${cause.message})`, { cause })
        })
    )
    return Array.from({ length: end - first }, (_, i) =>
      plain.subarray(i * this.plainBytes, (i + 1) * this.plainBytes)
    ).map((chunk, i) => (this.#key ? lock(this.#key, chunk, first + i) : chunk))
  }

  /**
   * Reads the whole file once and computes the root hash. `onBatch` is awaited after each batch of chunks.
   * @param {Source} source @param {() => unknown} onBatch
   */
  async grow(source, onBatch) {
    const hashes = new Uint8Array(32 * this.chunks)
    for (let at = 0; at < this.chunks; await onBatch()) {
      for (const chunk of await this.#chunksOf(source, at, Math.min(at + hashedAtOnce, this.chunks)))
        hashes.set(hash('block', chunk), 32 * at++)
    }
    this.#pages = inParts(hashes, 32 * pageChunks)
    this.#top = join(...this.#pages.map((page) => hash('block', page)))
    this.card = { ...this.card, root: hex(hash('block', this.#top)) }
    return this
  }

  /** @param {Source} source @param {number} first @param {number} blockCount */
  async read(source, first, blockCount) {
    const blocks = Array.from({ length: blockCount }, (_, i) => first + i)
    const wanted = blocks.filter(isChunk).map(chunkOf)
    const chunks = wanted.length > 0 ? await this.#chunksOf(source, wanted[0], wanted[wanted.length - 1] + 1) : []
    return blocks.map((block) => {
      const bytes = isChunk(block) ? chunks.shift() : block === 0 ? this.#top : this.#pages[pageOf(block)]
      // Different content must never be sent under the same key and nonce.
      if (!bytes || !this.#matchesHash(block, bytes))
        throw new SignetError('file_changed', `${this.card.name} has changed while it was sent`)
      return bytes
    })
  }

  /** The block that a reader must see before this one, if any. @param {number} block */
  lacks(block) {
    if (block > 0 && !this.#top) return 0
    return isChunk(block) && !this.#pages[pageOf(block)] ? 1 + pageOf(block) * (pageChunks + 1) : undefined
  }

  /** Checks blocks, and gives the plain chunks among them. @param {number} first @param {number} blockCount @param {Uint8Array} bytes */
  open(first, blockCount, bytes) {
    const chunks = []
    for (let block = first, at = 0; block < first + blockCount; ++block) {
      const content = bytes.subarray(at, (at += this.#sizeOf(block)))
      if (content.length !== this.#sizeOf(block) || !this.#matchesHash(block, content))
        throw new SignetError('wrong_hash', `Block ${block} of a file is not what its author sent`)
      if (block === 0) this.#top = join(content)
      else if (!isChunk(block)) this.#pages = Object.assign([], { [pageOf(block)]: join(content) })
      else chunks.push(this.#key ? unlock(this.#key, content, chunkOf(block)) : content)
    }
    if (!chunks.every((chunk) => chunk !== undefined))
      throw new SignetError('unreadable', 'A file cannot be decrypted with the key that its author sent', {
        reason: 'damaged'
      })
    return chunks
  }
}
