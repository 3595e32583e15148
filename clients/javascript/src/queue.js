import { hex, random, unbase64 } from './crypto.js'
import { SignetError } from './errors.js'
import { ReceivedFile, readCard } from './files/received.js'
import { Tree, fileType } from './files/tree.js'
import { draftOf } from './message.js'
import { attempt, checkOptions, needsMessengerError, textOf, wrong } from './values.js'

/**
 * @typedef {import('./message.js').Draft} Draft
 * @typedef {{ name: string, draft: Draft, card?: import('./files/tree.js').Card, cancel?: (error: SignetError) => unknown }} Waiting
 */

const sendOptions = [
  'type',
  'contentType',
  'thread',
  'replyTo',
  'tag',
  'expires',
  'privacy',
  'version',
  'name',
  'text',
  'onProgress',
  'onStored',
  'signal'
]

export const isGroup = (/** @type {unknown} */ to) => typeof to === 'string' && to[64] === '/'

/**
 * The application's messages that have no outcome yet. A message passes through the uploads, the posts of groups and the sender, as far
 * as it needs them, and keeps its `queueId` on the way.
 */
export class Queue {
  static uses = /** @type {const} */ (['account', 'layers', 'sender', 'state', 'uploads'])

  #parts
  #idPrefix = hex(random(6))
  #lastNumber = 0

  /** @param {import('./parts.js').Parts<typeof Queue.uses>} parts */
  constructor(parts) {
    this.#parts = parts
  }

  get size() {
    const { sender, uploads, layers } = this.#parts
    return sender.pending + uploads.pending + (layers.ask('waiting')?.filter(({ draft }) => !draft.isQuiet).length ?? 0)
  }

  /**
   * Throws if the arguments are invalid.
   * @param {string} to @param {any} content @param {import('signet-client').SendOptions} how @returns {Promise<any>}
   */
  add(to, content, how, queueId = `${this.#idPrefix}-${++this.#lastNumber}`) {
    const { layers, uploads, state } = this.#parts
    checkOptions('send', how, sendOptions)
    const group = isGroup(to) ? to : undefined
    if (group && how.version) throw wrong('Versions can be sent to people and bots, but not to groups')
    const recipient = group ? layers.ask('roomOf', group) : to
    if (group && !recipient) throw needsMessengerError()
    /** @type {(body: unknown, more?: object) => Draft} */
    const draft = (body, more) => ({
      ...draftOf(recipient ?? to, body, more ? { ...how, ...more } : how),
      group,
      queueId,
      quiet: group ? 'author' : undefined
    })
    const onStored = () => void attempt(() => how.onStored?.(queueId))
    const ofFile = { type: fileType, contentType: how.contentType ?? content?.type }
    if (Number.isInteger(content?.size) && content.slice)
      return uploads.send(draft('', ofFile), content, { ...how, onStored })
    const card = content instanceof ReceivedFile && {
      ...ReceivedFile.cardOf(content),
      name: how.name ?? content.name,
      text: how.text
    }
    const sending = this.send(
      card
        ? {
            ...draft(JSON.stringify(card), { ...ofFile, ...(card.key && { privacy: 'required' }) }),
            file: new Tree(card).id
          }
        : draft(content)
    )
    if (how.onStored) state.afterWrite(onStored)
    // Until the key of an object is in the snapshot, only this device can read what it has sent.
    return how.version ? sending.finally(() => this.#parts.account.flushIfSmall()) : sending
  }

  /** @param {Draft} draft @param {boolean} [isOfEarlierRun] @returns {Promise<any>} */
  send(draft, isOfEarlierRun) {
    const { layers, sender } = this.#parts
    return (draft.group && layers.ask('post', draft, isOfEarlierRun)) || sender.send(draft, isOfEarlierRun)
  }

  /** By id. @returns {Map<string, Waiting>} */
  get #waiting() {
    const { uploads, state, sender, layers } = this.#parts
    /** @type {Waiting[]} */
    const all = uploads.waiting
    for (const [name, draft] of state.under('out/'))
      all.push({ name: `out/${name}`, draft, cancel: draft.isOpen && ((error) => sender.cancel(name, error)) })
    all.push(...(layers.ask('waiting') ?? []))
    const shown = all.filter(({ draft }) => !draft.isQuiet).sort((a, b) => a.draft.time - b.draft.time)
    return new Map(shown.map((each) => [each.draft.queueId ?? each.name, each]))
  }

  /** @param {string} id */
  has(id) {
    return this.#waiting.has(id)
  }

  /** Oldest first. @returns {import('signet-client').Queued[]} */
  get all() {
    return [...this.#waiting].map(([id, { draft, card, cancel }]) => {
      const { group, to, tag, type, time } = draft
      const bytes = unbase64(draft.body)
      card ??= type === fileType ? readCard(bytes) : undefined
      const contents = card
        ? { text: card.text ?? '', file: { name: card.name, size: card.size } }
        : { text: textOf(bytes) }
      return { id, to: group ?? to, tag, type, time: new Date(time), ...contents, canCancel: Boolean(cancel) }
    })
  }

  /** Resolves with false if the message may have been sent. @param {string} id */
  async cancel(id) {
    const { draft, cancel } = this.#waiting.get(id) ?? {}
    if (!draft || !cancel) return false
    cancel(new SignetError('aborted', 'The message was cancelled', { to: draft.to, tag: draft.tag }))
    await this.#parts.state.save({})
    return true
  }
}
