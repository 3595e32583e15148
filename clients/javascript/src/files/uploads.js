import { base64, hash, hex, join, random } from '../crypto.js'
import { SignetError } from '../errors.js'
import { attempt, cancelledError, dayMs, mayBeUnawaited } from '../values.js'
import { Tree, chunkBytes, fileBytesMax } from './tree.js'

/**
 * @typedef {import('signet-client').FileSource} Source
 * @typedef {import('../connection.js').Connection} Connection
 * @typedef {{ draft: import('../message.js').Draft, card: import('./tree.js').Card, print: string, place?: string }} Upload
 * @typedef {Pick<import('signet-client').SendOptions, 'onProgress' | 'signal' | 'name' | 'text'> & { onStored?: () => void, stop?: AbortSignal }} How
 *
 * `storing`: the file is being copied into the store. Whoever aborts `stop` reports the outcome.
 * @typedef {{ upload: Upload, stop: AbortController, isOfEarlierRun: boolean, storing?: Promise<unknown> }} Running
 */

const transientCodes = ['not_leader', 'unknown_outcome', 'not_found', 'io', 'corrupt', 'disk_full']
const retryMs = [250, 30000]
/** How long a block waits for messages that are in flight. */
const yieldToMessagesMs = 200

/**
 * Uploads a file to a majority of the nodes, and then moves its message to the outbox. Durable: `upload/ID` until then;
 * and `filekey/PRINT` for a day, because the cluster recognises a repeated file only if it is encrypted with the same
 * key.
 */
export class Uploads {
  static uses = /** @type {const} */ ([
    'attachment',
    'closed',
    'events',
    'outcomes',
    'queue',
    'report',
    'self',
    'sender',
    'state',
    'store'
  ])

  #parts
  /** The uploads that have not reached the outbox, by id. @type {Map<string, Running>} */
  #running = new Map()
  #hasResumed = false
  #trees = new Map() // file fingerprint → promise of the last tree queued for it

  /** @param {import('../parts.js').Parts<typeof Uploads.uses>} parts */
  constructor(parts) {
    this.#parts = parts
  }

  get pending() {
    return this.#running.size
  }

  /** @returns {import('../queue.js').Waiting[]} */
  get waiting() {
    return [...this.#running].map(([id, { upload }]) => ({
      name: id,
      ...upload,
      cancel: (error) => this.#refuse(id, upload, error, true)
    }))
  }

  /** Resolves when the store has each file that the application has passed to send(). */
  whenStored() {
    return Promise.all([...this.#running.values()].map(({ storing }) => storing))
  }

  load() {
    for (const [id, upload] of this.#parts.state.under('upload/'))
      this.#running.set(id, { upload, stop: new AbortController(), isOfEarlierRun: true })
  }

  /** Gives up the files to this recipient that an earlier run has left. Returns their drafts. @param {string} to */
  dropEarlier(to) {
    const dropped = [...this.#running].filter(
      ([, { upload, isOfEarlierRun }]) => isOfEarlierRun && upload.draft.to === to
    )
    for (const [id, { upload }] of dropped) this.#end(id, upload)
    return dropped.map(([, { upload }]) => upload.draft)
  }

  /** Continues with what an earlier run has left. */
  resume() {
    if (this.#hasResumed) return
    this.#hasResumed = true
    for (const [id, { upload, stop, isOfEarlierRun }] of this.#running) {
      if (isOfEarlierRun)
        mayBeUnawaited(
          this.#run(
            id,
            upload,
            upload.place ? this.#parts.store.findFile?.(upload.place) : undefined,
            { stop: stop.signal },
            false
          )
        )
    }
  }

  /** @param {string} id @param {Upload} upload */
  #end(id, { place }) {
    const { state, store } = this.#parts
    this.#running.get(id)?.stop.abort()
    this.#running.delete(id)
    state.set({ [`upload/${id}`]: null })
    if (place)
      state.afterWrite(() => store.dropFile?.(place).catch((error) => this.#parts.closed || this.#parts.report(error)))
  }

  /** @param {string} id @param {Upload} upload @param {Error} error @param {boolean} isAwaited */
  #refuse(id, upload, error, isAwaited) {
    const { outcomes, state } = this.#parts
    const { to, tag, queueId } = upload.draft
    const report = outcomes.keep({ to, tag, status: 'refused', error }, isAwaited, queueId)
    this.#end(id, upload)
    state.afterWrite(report)
  }

  forgetKeys() {
    const { state } = this.#parts
    for (const [print, { at }] of state.under('filekey/'))
      if (at + dayMs < Date.now()) state.shred({ [`filekey/${print}`]: null })
  }

  /** @param {import('../message.js').Draft} draft @param {Source} source @param {How} how */
  async send(draft, source, how) {
    const { state, store, self } = this.#parts
    const card = {
      name: String(how.name ?? source.name ?? 'file'),
      size: source.size,
      owner: self.permalink,
      text: how.text
    }
    const id = hex(random(16))
    /** @type {Upload} */
    const upload = { draft, card, print: hex(hash('file', JSON.stringify([source.name, source.size]))) }
    // Without a copy, the file is still sent in this run, and the next run reports it as refused.
    const storing = store.keepFile?.(id, source).catch(() => undefined)
    const stop = new AbortController()
    this.#running.set(id, { upload, stop, isOfEarlierRun: false, storing })
    // The store must learn of it at once, or the next run would send the file.
    const cancel = () => this.#parts.closed || this.#refuse(id, upload, cancelledError(), true)
    if (how.signal?.aborted) cancel()
    else how.signal?.addEventListener('abort', cancel, { signal: stop.signal })
    upload.place = await storing
    if (stop.signal.aborted) this.#end(id, upload)
    else await state.save({ [`upload/${id}`]: upload })
    if (upload.place && !stop.signal.aborted) how.onStored?.()
    return this.#run(id, upload, source, { ...how, stop: stop.signal }, true)
  }

  /** Stores bytes as a file without a message. @param {Connection} connection @param {Uint8Array} bytes */
  async upload(connection, bytes) {
    const source = new Blob([/** @type {Uint8Array<ArrayBuffer>} */ (bytes)])
    const tree = await new Tree({ name: '', size: source.size, owner: this.#parts.self.permalink }).grow(
      source,
      () => {}
    )
    await this.#put(connection, tree, source, {})
    return tree
  }

  /** @param {string} id @param {Upload} upload @param {Source | Promise<Source | undefined> | undefined} found @param {How} how @param {boolean} isAwaited */
  async #run(id, upload, found, how, isAwaited) {
    const { state, events, queue } = this.#parts
    try {
      const source = await Promise.resolve(found).catch(() => undefined)
      if (!isAwaited) await this.#parts.attachment.pause(0) // the application adds its listeners
      if (source?.size !== upload.card.size)
        throw new SignetError('file_changed', `${upload.card.name} is not there any more, or has changed`)
      const isPrivate = await this.#withRetries(how, (connection) => this.#preflight(connection, upload))
      const tree = await this.#treeOf(upload, source, isPrivate, how)
      await this.#withRetries(how, (connection) => this.#put(connection, tree, source, how))
      this.#check(how)
      const body = base64(join(JSON.stringify(tree.card)))
      const draft = { ...upload.draft, body, file: tree.id, privacy: isPrivate ? 'required' : 'off' }
      const sending = queue.send(draft, !isAwaited)
      this.#end(id, upload)
      if (!upload.place && how.onStored) state.afterWrite(how.onStored)
      if (!isAwaited) sending.catch((error) => this.#parts.closed || events.has('outcome') || events.report(error))
      return sending
    } catch (/** @type {any} */ error) {
      if (this.#parts.closed) throw this.#parts.closed
      if (!how.stop?.aborted) this.#refuse(id, upload, error, isAwaited)
      await state.save({})
      throw error
    }
  }

  /** @param {How} how */
  #check({ signal, stop }) {
    if (this.#parts.closed) throw this.#parts.closed
    if (signal?.aborted || stop?.aborted) throw cancelledError()
  }

  /**
   * Retries `work` across connections, without a time limit.
   * @param {How} how @param {(connection: Connection) => Promise<any>} work
   */
  async #withRetries(how, work) {
    const { attachment } = this.#parts
    for (let failures = 0; ;) {
      this.#check(how)
      const connection = await attachment.attached(1000).catch(() => null)
      if (!connection) continue
      try {
        return await work(connection)
      } catch (/** @type {any} */ error) {
        if (!connection.isOver && !transientCodes.includes(error.code)) throw error
        if (error.code === 'not_leader') attachment.leave(connection)
        if (!connection.isOver)
          this.#parts.report(new SignetError('delayed', `The node is not accepting files (${error.code})`))
        await attachment.pause(connection.isOver ? 0 : Math.min(retryMs[0] * 2 ** failures++, retryMs[1]))
      }
    }
  }

  /**
   * Checks the size limit before the file is read. Resolves with whether the file must be encrypted.
   * @param {Connection} connection @param {Upload} upload
   */
  async #preflight(connection, { draft, card }) {
    const limit =
      connection.packetBytesMax < chunkBytes + 256
        ? -1
        : Math.min((await connection.ask('file', { limit: true })).limit, fileBytesMax)
    if (card.size > limit)
      throw new SignetError(
        'too_large',
        `${card.name} has ${card.size} bytes, but a file can have at most ${Math.max(limit, 0)} here`
      )
    return this.#parts.sender.wouldBePrivate(connection, draft)
  }

  /**
   * Builds the hash tree. It reuses the previous key if the content is identical, and otherwise generates one.
   * Concurrent sends of one private file are serialised here.
   * @param {Upload} upload @param {Source} source @param {boolean} isPrivate @param {How} how
   */
  #treeOf({ card, print }, source, isPrivate, how) {
    const { state } = this.#parts
    const buildTree = (/** @type {string | undefined} */ key) =>
      new Tree({ ...card, key }).grow(source, () => this.#check(how))
    if (!isPrivate) return buildTree(undefined)
    const make = async () => {
      const before = state.get(`filekey/${print}`)
      const same = before && (await buildTree(before.key))
      const tree = before && same.card.root === before.root ? same : await buildTree(hex(random(32)))
      await state.save({ [`filekey/${print}`]: { key: tree.card.key, root: tree.card.root, at: Date.now() } })
      return tree
    }
    const building = (this.#trees.get(print) ?? Promise.resolve()).then(make, make)
    this.#trees.set(print, building)
    return building.finally(() => this.#trees.get(print) === building && this.#trees.delete(print))
  }

  /** @param {Connection} connection @param {Tree} tree @param {Source} source @param {How} how */
  async #put(connection, tree, source, how) {
    const { size, root } = tree.card
    const reportProgress = (/** @type {number} */ blocks) =>
      attempt(() => how.onProgress?.({ sent: Math.floor((size * blocks) / tree.blocks), size }))
    for (;;) {
      this.#check(how)
      const { have, stored } = await connection.ask('file', { begin: root, size: tree.size })
      if (!(Number.isInteger(have) && have >= 0 && have <= tree.blocks))
        throw connection.drop(new SignetError('untrue', 'The node reports more blocks than the file has'))
      reportProgress(have)
      if (have === tree.blocks && stored) return
      await this.#stream(connection, tree, source, have, how, reportProgress)
    }
  }

  /**
   * Sends blocks until all are sent, or the node reports an unexpected position.
   * @param {Connection} connection @param {Tree} tree @param {Source} source @param {number} next @param {How} how @param {(blocks: number) => void} reportProgress
   */
  async #stream(connection, tree, source, next, how, reportProgress) {
    const { up: pace, packetBytesMax } = connection
    const id = tree.id
    let last, problem
    let isOutOfSync = false
    while (next < tree.blocks && !problem && !isOutOfSync) {
      this.#check(how)
      const first = next
      const count = await pace.take(Math.min(tree.blocks - first, Math.floor((packetBytesMax - 256) / chunkBytes)))
      const blocks = await tree.read(source, first, count).catch((error) => {
        pace.done(count)
        throw error
      })
      await this.#parts.sender.whenIdle(yieldToMessagesMs)
      const began = performance.now()
      next = Math.max(next, first + count)
      last = connection.ask('file', { put: id, first }, ...blocks).then(
        ({ have }) => {
          pace.done(count, blocks[0].length, performance.now() - began)
          isOutOfSync ||= !(have >= first + count && have <= tree.blocks)
          if (!isOutOfSync) next = Math.max(next, have)
          if (!isOutOfSync) reportProgress(have)
        },
        (error) => {
          pace.done(count)
          problem ??= error
        }
      )
    }
    await last
    if (problem) throw problem
  }
}
