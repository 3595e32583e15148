import { base64, hash, hex, join, random } from '../crypto.js'
import { SignetError } from '../errors.js'
import { attempt, dayMs } from '../values.js'
import { Tree, chunkBytes, fileBytesMax } from './tree.js'

/**
 * @typedef {import('signet-client').FileSource} Source
 * @typedef {import('../connection.js').Connection} Connection
 * @typedef {{ draft: import('../message.js').Draft, card: import('./tree.js').Card, print: string, place?: string }} Upload
 * @typedef {Pick<import('signet-client').SendOptions, 'onProgress' | 'signal' | 'name' | 'text'>} How
 */

const passing = ['not_leader', 'unknown_outcome', 'not_found', 'io', 'corrupt', 'disk_full']
const retryMs = [250, 30000]
/** So long a block waits for messages that are under way. */
const givesWayMs = 200

/**
 * Takes a file to a majority of the nodes, then its message to the outbox. Durable: `upload/ID` until then; and for a day
 * `filekey/PRINT`, since with the same key it is the same file to the cluster.
 */
export class Uploads {
  #device
  #left = []
  /** The files that are being copied into the store, by id. @type {Map<string, Promise<string | undefined>>} */
  #storing = new Map()
  /** The uploads of earlier runs that have not reached the outbox, by id. @type {Map<string, { upload: Upload, stop: AbortController }>} */
  #earlier = new Map()
  #trees = new Map() // print → the last one that is being made of it

  /** @param {import('../device.js').Device} device */
  constructor(device) {
    this.#device = device
  }

  get pending() {
    return this.#device.state.under('upload/').length + this.#storing.size
  }

  /** Resolves when the store has each file that the application has passed to send(). */
  whenStored() {
    return Promise.all(this.#storing.values())
  }

  load() {
    this.#left = this.#device.state.under('upload/')
    for (const [id, upload] of this.#left) this.#earlier.set(id, { upload, stop: new AbortController() })
  }

  /** Gives up the files to this recipient that an earlier run has left. Returns their drafts. @param {string} to */
  dropEarlier(to) {
    const dropped = [...this.#earlier].filter(([, { upload, stop }]) => upload.draft.to === to && !stop.signal.aborted)
    for (const [id, { stop }] of dropped) {
      stop.abort()
      this.#device.state.set({ [`upload/${id}`]: null })
    }
    return dropped.map(([, { upload }]) => upload.draft)
  }

  /** Goes on with what an earlier run has left. */
  resume() {
    const { store } = this.#device
    for (const [id, upload] of this.#left.splice(0)) {
      const { signal } = this.#earlier.get(id).stop
      this.#run(id, upload, upload.place && store.findFile(upload.place), { signal }, false).catch(() => {})
    }
  }

  forgetKeys() {
    const { state } = this.#device
    for (const [print, { at }] of state.under('filekey/'))
      if (at + dayMs < Date.now()) state.shred({ [`filekey/${print}`]: null })
  }

  /** @param {import('../message.js').Draft} draft @param {Source} source @param {How} how */
  async send(draft, source, how) {
    const { state, store, self } = this.#device
    const card = {
      name: String(how.name ?? source.name ?? 'file'),
      size: source.size,
      owner: self.permalink,
      text: how.text
    }
    const id = hex(random(16))
    // Without a copy, the file is still sent in this run, and the next run reports it as refused.
    this.#storing.set(
      id,
      store.keepFile?.(id, source).catch(() => undefined)
    )
    const place = await this.#storing.get(id)
    this.#storing.delete(id)
    const upload = { draft, card, place, print: hex(hash('file', JSON.stringify([source.name, source.size]))) }
    await state.save({ [`upload/${id}`]: upload })
    return this.#run(id, upload, source, how, true)
  }

  /** Stores bytes as a file without a message. @param {Connection} connection @param {Uint8Array} bytes */
  async upload(connection, bytes) {
    const source = new Blob([/** @type {Uint8Array<ArrayBuffer>} */ (bytes)])
    const tree = await new Tree({ name: '', size: source.size, owner: this.#device.self.permalink }).grow(
      source,
      () => {}
    )
    await this.#put(connection, tree, source, {})
    return tree
  }

  /** @param {string} id @param {Upload} upload @param {Source | Promise<Source>} found @param {How} how @param {boolean} isAwaited */
  async #run(id, upload, found, how, isAwaited) {
    const { state, store, events, outcomes } = this.#device
    const end = () =>
      state
        .save({ [`upload/${id}`]: null })
        .then(() => upload.place && store.dropFile?.(upload.place))
        .catch(() => {})
    try {
      const source = await Promise.resolve(found).catch(() => undefined)
      if (!isAwaited) await this.#device.attachment.pause(0) // the application adds its listeners
      if (source?.size !== upload.card.size)
        throw new SignetError('file_changed', `${upload.card.name} is not there any more, or has changed`)
      const isPrivate = await this.#persist(how, (connection) => this.#judge(connection, upload))
      const tree = await this.#treeOf(upload, source, isPrivate, how)
      await this.#persist(how, (connection) => this.#put(connection, tree, source, how))
      this.#check(how)
      this.#earlier.delete(id)
      end()
      const body = base64(join(JSON.stringify(tree.card)))
      const draft = { ...upload.draft, body, file: tree.id, privacy: isPrivate ? 'required' : 'off' }
      const sending = this.#device.send(draft, !isAwaited)
      if (!isAwaited) sending.catch((error) => this.#device.closed || events.has('outcome') || events.report(error))
      return sending
    } catch (error) {
      if (this.#device.closed) throw this.#device.closed
      this.#earlier.delete(id)
      const { to, tag } = upload.draft
      const isDropped = !isAwaited && how.signal.aborted // the caller of dropEarlier reports it
      const report = isDropped ? undefined : outcomes.keep({ to, tag, status: 'refused', error }, isAwaited)
      await end()
      report?.()
      throw error
    }
  }

  /** @param {How} how */
  #check({ signal }) {
    if (this.#device.closed) throw this.#device.closed
    if (signal?.aborted) throw new SignetError('aborted', 'The upload was cancelled')
  }

  /** On one connection after the other, however long that takes. */
  async #persist(how, work) {
    const { attachment } = this.#device
    for (let failures = 0; ; ) {
      this.#check(how)
      const connection = await attachment.attached(1000).catch(() => null)
      try {
        if (connection) return await work(connection)
      } catch (error) {
        if (!connection.isOver && !passing.includes(error.code)) throw error
        if (error.code === 'not_leader') attachment.leave(connection)
        if (!connection.isOver)
          this.#device.report(new SignetError('delayed', `The node is not accepting files (${error.code})`))
        await attachment.pause(connection.isOver ? 0 : Math.min(retryMs[0] * 2 ** failures++, retryMs[1]))
      }
    }
  }

  /** Before anything is read: whether it fits, and whether it is private. */
  async #judge(connection, { draft, card }) {
    const limit =
      connection.packetBytesMax < chunkBytes + 256
        ? -1
        : Math.min((await connection.ask('file', { limit: true })).limit, fileBytesMax)
    if (card.size > limit)
      throw new SignetError(
        'too_large',
        `${card.name} has ${card.size} bytes, but a file can have at most ${Math.max(limit, 0)} here`
      )
    return this.#device.sender.wouldBePrivate(connection, draft)
  }

  /** With the key of the last time if not a byte has changed, else with a new one. One file to many people takes turns here. */
  #treeOf({ card, print }, source, isPrivate, how) {
    const { state } = this.#device
    const grow = (key) => new Tree({ ...card, key }).grow(source, () => this.#check(how))
    if (!isPrivate) return grow()
    const make = async () => {
      const before = state.get(`filekey/${print}`)
      const same = before && (await grow(before.key))
      const tree = before && same.card.root === before.root ? same : await grow(hex(random(32)))
      await state.save({ [`filekey/${print}`]: { key: tree.card.key, root: tree.card.root, at: Date.now() } })
      return tree
    }
    const mine = (this.#trees.get(print) ?? Promise.resolve()).then(make, make)
    this.#trees.set(print, mine)
    return mine.finally(() => this.#trees.get(print) === mine && this.#trees.delete(print))
  }

  /** @param {Connection} connection @param {Tree} tree @param {Source} source @param {How} how */
  async #put(connection, tree, source, how) {
    const { size, root } = tree.card
    const tell = (blocks) => attempt(() => how.onProgress?.({ sent: Math.floor((size * blocks) / tree.blocks), size }))
    for (;;) {
      this.#check(how)
      const { have, stored } = await connection.ask('file', { begin: root, size: tree.size })
      if (!(Number.isInteger(have) && have >= 0 && have <= tree.blocks))
        throw connection.drop(new SignetError('untrue', 'The node reports more blocks than the file has'))
      tell(have)
      if (have === tree.blocks && stored) return
      await this.#stream(connection, tree, source, have, how, tell)
    }
  }

  /** Until all has been sent, or the node stands elsewhere than we think. */
  async #stream(connection, tree, source, next, how, tell) {
    const { up: pace, packetBytesMax } = connection
    const id = tree.id
    let last, problem
    let isAstray = false
    while (next < tree.blocks && !problem && !isAstray) {
      this.#check(how)
      const first = next
      const count = await pace.take(Math.min(tree.blocks - first, Math.floor((packetBytesMax - 256) / chunkBytes)))
      const blocks = await tree.read(source, first, count).catch((error) => {
        pace.done(count)
        throw error
      })
      await this.#device.sender.whenIdle(givesWayMs)
      const began = performance.now()
      next = Math.max(next, first + count)
      last = connection.ask('file', { put: id, first }, ...blocks).then(
        ({ have }) => {
          pace.done(count, blocks[0].length, performance.now() - began)
          isAstray ||= !(have >= first + count && have <= tree.blocks)
          if (!isAstray) next = Math.max(next, have)
          if (!isAstray) tell(have)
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
