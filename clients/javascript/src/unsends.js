import { interruptions, withConnection } from './attachment.js'
import { unhex } from './crypto.js'
import { temporary } from './outbox.js'
import { closedError, isHexId, wrong } from './values.js'

const retryMs = 1000
const newPostRetriesMax = 5
const retryable = [...temporary, ...interruptions, 'unreachable']

/**
 * @typedef {import('signet-client').Place} Place
 * @typedef {Place & { to: string, group?: string }} Sent
 */

/** @param {import('signet-client').Place} message */
function placeOf(message) {
  if (!isHexId(message?.link) || !Number.isSafeInteger(message.index))
    throw wrong('Pass a received message or the result of send(): { index, link }')
  return message
}

/** The recipient may also have a message that the cluster has pruned, or has lost in a restore. @param {import('./errors.js').SignetError} error */
function ignoreIfTooLate(error) {
  if (!['acknowledged', 'not_found'].includes(error.code)) throw error
}

/**
 * Like a message, an unsend outlasts a lost connection and a restart. All of its steps can be repeated.
 *
 * Durable: `unsend/LINK`: {to, group, link, index} of a message whose unsend has not finished; and `erasing/LINK`, the same for `erase`.
 */
export class Unsends {
  static uses = /** @type {const} */ ([
    'attachment',
    'closed',
    'isClosing',
    'keyRequests',
    'layers',
    'options',
    'queue',
    'readers',
    'report',
    'resends',
    'self',
    'sender',
    'state'
  ])

  #parts

  /** @param {import('./parts.js').Parts<typeof Unsends.uses>} parts */
  constructor(parts) {
    this.#parts = parts
  }

  /**
   * An erasure resumes after a restart, so that the devices delete their copies if the nodes have deleted theirs.
   * @param {Place & { from?: string }} message
   */
  erase(message) {
    return this.#whileErasing(message, () =>
      withConnection(this.#parts.attachment, () => this.#eraseAllCopies(message))
    )
  }

  /** The same for a caller that does not wait. It outlasts a lost connection. @param {Place & { from?: string }} message */
  eraseLater(message) {
    this.#whileErasing(message, () => this.#retry(() => this.#eraseAllCopies(message)))
      .catch(ignoreIfTooLate)
      .catch((error) => this.#parts.isClosing || this.#parts.report(error))
  }

  /** @param {Place & { from?: string }} message @param {() => Promise<unknown>} steps */
  async #whileErasing(message, steps) {
    const { state } = this.#parts
    const { link, index } = placeOf(message)
    await state.save({ [`erasing/${link}`]: { link, index, from: message.from } })
    await steps().finally(() => this.#parts.isClosing || state.set({ [`erasing/${link}`]: null }))
  }

  /** Resolves with true only if nobody can have read the message. @param {Place} message @returns {Promise<boolean>} */
  async #eraseAllCopies(message) {
    const resent = this.#parts.resends.find(placeOf(message).link)
    if (!resent) return this.#erase(message)
    await this.#eraseAllCopies(resent)
    await this.#erase(message).catch(ignoreIfTooLate)
    return false // The recipient may have read it before the restore.
  }

  /** @param {Place & { from?: string }} message */
  async #erase(message) {
    const { attachment, resends, keyRequests, self, sender, layers } = this.#parts
    const { link } = placeOf(message)
    const connection = await attachment.attached()
    const reason = await connection.request({
      which: 'erase',
      erase: { index: resends.indexOf(message), link: unhex(link) }
    })
    keyRequests.drop(link)
    if ((message.from ?? self.permalink) === self.permalink) keyRequests.noteUnsent(link)
    await sender.noteErased(link)
    await layers.ask('deleteCopies', link)
    return reason === 'unseen' && !resends.hasMoved(link)
  }

  /** @param {import('signet-client').Place & { to: string }} sent */
  async askToErase(sent) {
    const { keyRequests, queue, readers, resends } = this.#parts
    const { link } = placeOf(sent)
    keyRequests.noteUnsent(link)
    // The nodes know the index and the link, so the request reveals nothing in plaintext.
    const { isBot, asksForPlaintext } = readers.of(sent.to)
    const privacy = isBot || asksForPlaintext ? 'off' : undefined
    return queue.add(sent.to, String(resends.indexOf(sent)), { type: 'signet.erase', replyTo: link, privacy })
  }

  /** @param {Sent & { from?: string, originalIndex?: number }} sent @returns {Promise<'erased' | 'asked'>} */
  async takeBack(sent) {
    const { self } = this.#parts
    if (this.#parts.closed) throw this.#parts.closed
    if ((sent.from ?? self.permalink) !== self.permalink) throw wrong('Only its author can unsend a message')
    placeOf(sent)
    // The index of a post in the history is that of the room's copy, but the cluster erases a post by its original.
    const { to, group, link, originalIndex } = sent
    const original = originalIndex ? { to, group, link, index: originalIndex } : sent
    return this.#run(original, () => this.#unsend(original))
  }

  /** @param {Sent} sent */
  async #unsend(sent) {
    const { attachment, layers, resends, sender } = this.#parts
    const { link } = sent
    await this.#retry(() => attachment.attached())
    const resent = resends.find(link)
    await sender.noteErased(link)
    if (resent) {
      await this.takeBack({ to: sent.to, group: sent.group, ...resent })
      resends.drop(link)
    }
    if (sent.group) await layers.ask('readInbox') // A removed author must fail before anything is erased.
    await this.#unsendEarlierLinks(sent)
    const { answered } = (await layers.ask('takeBack', sent)) ?? {}
    const result = await this.#eraseOrAsk(sent)
    await answered
    return result
  }

  /** @param {Sent} sent */
  async #eraseOrAsk(sent) {
    const { attachment, options, readers } = this.#parts
    const erase = () => this.#retry(() => this.#eraseAllCopies(sent))
    if (sent.group) {
      // Members delete their own copies when asked. Those on the nodes are erased as well.
      await this.#retryForNewPost(erase).catch(ignoreIfTooLate)
      return 'asked'
    }
    try {
      if (await erase()) return 'erased'
    } catch (/** @type {any} */ error) {
      ignoreIfTooLate(error)
    }
    await this.#retry(async () => readers.refresh(await attachment.attached(), [sent.to]))
    if (!options.messenger || !readers.of(sent.to).readsNotes) await this.askToErase(sent)
    return 'asked'
  }

  /** Keeps the unsend in the store until `steps` has an outcome. @type {<T>(sent: Sent, steps: () => Promise<T>) => Promise<T>} */
  async #run({ to, group, link, index }, steps) {
    const { state } = this.#parts
    state.set({ [`unsend/${link}`]: { to, group, link, index } })
    try {
      return await steps()
    } finally {
      if (!this.#parts.isClosing) state.set({ [`unsend/${link}`]: null })
    }
  }

  /** Whether an unfinished unsend covers this message, under its own link or an earlier one. @param {string} link */
  isPending(link) {
    const { state, resends } = this.#parts
    /** @type {(each: string) => boolean} */
    const covers = (each) => each === link || (Boolean(each) && covers(resends.find(each)?.link))
    return state.under('unsend/').some(([unsent]) => covers(unsent))
  }

  /** @param {string} id of a group */
  hasPendingIn(id) {
    return this.#parts.state.under('unsend/').some(([, { group }]) => group === id)
  }

  /** Repeats a step until the cluster has answered it. @type {<T>(step: () => Promise<T>) => Promise<T>} */
  async #retry(step) {
    for (;;) {
      try {
        return await step()
      } catch (/** @type {any} */ error) {
        if (!retryable.includes(error.code)) throw error
      }
      if (this.#parts.isClosing) throw this.#parts.closed ?? closedError()
      await this.#parts.attachment.pause(retryMs)
    }
  }

  /**
   * The cluster refuses to erase a post until it has seen the room forward it, which takes about a second. That never happens if the
   * room refuses the post, so the retries are limited.
   * @param {() => Promise<unknown>} erase
   */
  async #retryForNewPost(erase) {
    for (let retries = 0; ; ++retries) {
      try {
        return await erase()
      } catch (/** @type {any} */ error) {
        if (error.code !== 'acknowledged' || retries === newPostRetriesMax) throw error
      }
      await this.#parts.attachment.pause(retryMs)
    }
  }

  /** Starts the unsends that an earlier run has not finished. */
  resume() {
    for (const [, sent] of this.#parts.state.under('unsend/')) this.#start(sent)
    for (const [, place] of this.#parts.state.under('erasing/')) this.eraseLater(place)
  }

  /**
   * Members who have read a post before it was sent again keep it under its earlier link, which only this device knows.
   * @param {{ to: string, group?: string, link: string }} post
   */
  async #unsendEarlierLinks({ to, group, link }) {
    const { layers, resends, state } = this.#parts
    if (!group || !layers.ask('isInGroup', group)) return
    for (const earlier of resends.earlierLinksOf(link))
      if (!state.get(`unsend/${earlier}`)) await layers.ask('takeBack', { to, group, link: earlier })
  }

  /**
   * Another device has unsent this message. Only this one knows whether it was sent under other links too.
   * @param {string} link @param {import('./message.js').Facts} note that holds the unsend
   */
  async followOtherDevice(link, note) {
    const { resends, sender, layers } = this.#parts
    // A post is not in the history if it was erased before it came back.
    const sent = note.group ? note : await layers.ask('findInHistory', link)
    const resent = sent && resends.find(link)
    if (resent) this.#start({ to: sent.to, group: sent.group, ...resent })
    if (sent) await this.#unsendEarlierLinks({ to: sent.to, group: sent.group, link })
    await sender.noteErased(link)
  }

  /** @param {Sent} sent */
  #start(sent) {
    this.takeBack(sent).catch((error) => this.#parts.isClosing || this.#parts.report(error))
  }
}
