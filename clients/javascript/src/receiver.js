import { noteType, openBox, privateType, unseal } from './box.js'
import { equal, unbase64 } from './crypto.js'
import { forkedIdentity } from './directory.js'
import { readDelivery } from './envelope.js'
import { SignetError } from './errors.js'
import { restrictedType } from './lineage.js'
import { Message, factsOf, fromStored, toStored } from './message.js'
import { attempt, isGroupId, readLine, textOf, wrong } from './values.js'

const handlerRetryMs = [500, 60000]
/** Errors that may not recur on the next connection. */
export const temporary = ['rate_limited', 'overloaded', 'unreachable', 'store_failed']
const keyRequestedAdvice =
  'The client has asked for the key, and delivers the message if it gets it. If the message stays in me.missing, ask the author to send it again.'

/** The body of a message in which a room forwards a post. @param {import('./message.js').Facts} facts */
export function postIn({ toMany, type, bytes }) {
  const post = toMany && type === 'Said' && attempt(() => JSON.parse(textOf(bytes)))
  return isGroupId(post?.room) ? post : undefined
}

/**
 * Delivers verified inbox entries to the application: decrypts them, filters out notes, and retries a failed handler.
 */
export class Receiver {
  static uses = /** @type {const} */ ([
    'attachment',
    'client',
    'clock',
    'closed',
    'directory',
    'events',
    'heldFiles',
    'isClosing',
    'keyRequests',
    'keys',
    'layers',
    'missing',
    'objectKeys',
    'options',
    'removals',
    'report',
    'self',
    'state'
  ])

  #parts
  #wake = () => {}
  /** Whether the application has a message that it has not finished with. */
  isHolding = false

  /** @param {import('./parts.js').Parts<typeof Receiver.uses>} parts */
  constructor(parts) {
    this.#parts = parts
  }

  /** Called when a listener is added or the client is closing. */
  wake() {
    this.#wake()
  }

  /**
   * Completes the facts of an entry. Throws `unreadable`, and then leaves them unchanged.
   * @param {any} entry @param {Uint8Array} [box] @param {Uint8Array} [ofGroup] @param {import('./message.js').Facts} facts
   */
  open(
    entry,
    box = entry.object.type === privateType ? entry.object.body : undefined,
    ofGroup = undefined,
    facts = factsOf(entry)
  ) {
    const { directory, keys, objectKeys } = this.#parts
    if (box) {
      const object = ofGroup ? undefined : facts.version?.permalink
      const contents = openBox(box, entry, { pairs: keys.pairs, ofGroup, ofObject: object && objectKeys.of(object) })
      const secret = object && attempt(() => unseal(box, keys.pairs))
      if (secret) objectKeys.keep(object, secret, { from: facts.from, index: facts.index })
      Object.assign(facts, contents, { private: true })
    }
    facts.fromRemovedDevice = !directory.known(facts.from).devices.includes(facts.device)
    return facts
  }

  /**
   * Tells the application of a message that it does not get. What arrived before this device joined is no error, and is listed
   * only if no device has read it, or if it follows the history of a recovery key and so was meant for that key.
   * @param {import('./message.js').Facts} facts @param {string} reason @param {string} what
   */
  refuse(facts, reason, what) {
    const { missing, self, state, keyRequests } = this.#parts
    const { from, position, index, link, group } = facts
    const { old = 0, read = old } = self.stored.joined ?? {}
    if (position > old) {
      missing.add(facts, reason)
      const isRequested = reason === 'not_for_this_device' && (group || keyRequests.isWaiting(link))
      const advice = isRequested ? keyRequestedAdvice : undefined
      this.#parts.report(
        new SignetError('unreadable', `${what} (${reason})`, { reason, from, position, index, link, group, advice })
      )
    } else if (position > read || state.get('isHandedOver')) {
      missing.add(facts, 'sent_before_joining')
    }
  }

  /** Parses a forwarded message and verifies its author's signature. @param {string} signed */
  async check(signed) {
    const raw = attempt(() => unbase64(signed))
    if (!raw) throw wrong('A signed message must be a base64url string')
    const [entry] = readDelivery(raw)
    const connection = await this.#parts.attachment.attached()
    if (
      entry.isReference ||
      !equal(entry.clusterId, connection.cluster) ||
      !(await this.#parts.directory.isSignKey(connection, entry.author, entry.signingKey))
    ) {
      throw new SignetError('bad_signature', 'Its author has not signed this message for this cluster')
    }
    return entry
  }

  /** Rejects only if the entry is worth another try. Anybody can send one, so its content must never block the inbox. @param {any} entry */
  async take(entry) {
    const { connection } = this.#parts.attachment
    try {
      await this.#take(entry)
    } catch (/** @type {any} */ error) {
      if (!connection || connection.isOver || this.#parts.isClosing || temporary.includes(error.code)) throw error
      this.refuse(factsOf(entry), 'malformed', `A message cannot be processed: ${error.what ?? error.message}`)
    }
  }

  /** @param {any} entry */
  async #take(entry) {
    const { layers, options, removals, self, keyRequests, heldFiles } = this.#parts
    if (options.messenger && entry.position <= self.stored.joined?.handed) return
    layers.ask('delivered')
    const outside = factsOf(entry)
    if (entry.isAuthorForked) return this.refuse(outside, forkedIdentity, 'The author of a message cannot be verified')
    const standing = removals.standingOf(outside)
    if (standing === 'after')
      return this.refuse(outside, 'sent_after_removal', 'A message was signed by a device after its removal')
    let facts
    try {
      facts = this.open(entry, undefined, undefined, outside)
    } catch (/** @type {any} */ error) {
      if (outside.contentType === restrictedType && error.reason === 'not_for_this_device') {
        if (layers.ask('needsRestricted', outside)) keyRequests.ask(outside, entry.previous)
        return
      }
      if (error.reason === 'not_for_this_device') keyRequests.ask(outside, entry.previous)
      if (entry.object.file.length > 0 && keyRequests.isWaiting(outside.link)) await heldFiles.holdLocked(outside)
      return this.refuse(outside, error.reason ?? 'damaged', 'A private message cannot be decrypted')
    }
    await this.#dispatch(facts, standing)
  }

  /** @param {import('./message.js').Facts} facts of an opened message @param {import('./cutoff.js').Standing} standing */
  async #dispatch(facts, standing) {
    const { layers, options, keyRequests } = this.#parts
    const post = postIn(facts)
    const note = facts.private && facts.type === noteType ? readLine(facts.bytes) : undefined
    if (post) await layers.ask('takePost', post, facts)
    else if (note?.fields.what === 'locked') await keyRequests.answer(note.fields, note.bytes, facts)
    else if (note?.fields.what === 'unlock')
      await this.#takeUnlocked(await keyRequests.unlock(note.fields, note.bytes, facts))
    else if (options.messenger) await layers.offer('takeMessage', facts, standing)
    else if (!note) await this.hand(facts)
  }

  /** @param {import('./message.js').Facts} [facts] of a message that was missing until its author sent the key */
  async #takeUnlocked(facts) {
    const { keyRequests, missing, removals, heldFiles } = this.#parts
    if (!facts) return
    const standing = removals.standingOf(facts)
    if (standing === 'after') return
    missing.remove(facts)
    heldFiles.noteUnlocked(facts)
    await this.#dispatch(facts, standing)
    keyRequests.drop(facts.link)
  }

  /** Resolves when all listeners are done with it, or it is set aside; rejects when the client ends before. @param {import('./message.js').Facts} facts */
  async hand(facts) {
    const { events, state, attachment, options } = this.#parts
    const message = new Message(this.#parts, facts)
    let isGivenUp = false
    const setAside = () => {
      isGivenUp = true
      this.wake()
    }
    const woken = () =>
      new Promise((resolve) => {
        this.#wake = () => resolve(null)
      })
    this.isHolding = true
    for (let attempts = 0; ;) {
      if (this.#parts.isClosing)
        throw new SignetError('closed', 'The message was not handled, and will be delivered again')
      if (!events.has('message')) {
        await woken()
        continue
      }
      try {
        for (const listener of events.listeners.message) await listener(message)
        if (!this.#parts.closed) break
      } catch (/** @type {any} */ cause) {
        isGivenUp ||= ++attempts >= options.attempts
        const what = `The message handler threw: ${cause?.message ?? cause}`
        events.report(
          new SignetError(isGivenUp ? 'set_aside' : 'handler_failed', what, {
            cause,
            position: facts.position,
            setAside
          })
        )
        if (!isGivenUp)
          await Promise.race([
            woken(),
            attachment.pause(Math.min(handlerRetryMs[0] * 2 ** (attempts - 1), handlerRetryMs[1]))
          ])
        if (!isGivenUp) continue
        state.set({ [`aside/${facts.link}`]: toStored(facts) })
        break
      }
    }
    this.isHolding = false
  }

  /** A disappearing message also disappears from those that were set aside. */
  dropExpired() {
    const { state, clock } = this.#parts
    for (const [link, { expires }] of state.under('aside/'))
      if (expires <= clock.reached) state.shred({ [`aside/${link}`]: null })
  }

  /** @returns {{ message: any, done: () => Promise<void> }[]} */
  get setAside() {
    const { state } = this.#parts
    return state
      .under('aside/')
      .sort(([, a], [, b]) => a.position - b.position)
      .map(([link, stored]) => ({
        message: new Message(this.#parts, fromStored(stored)),
        done: () => state.save({ [`aside/${link}`]: null })
      }))
  }
}
