import { interruptions } from './attachment.js'
import { SignetError } from './errors.js'
import { temporary } from './outbox.js'

const retryMs = 1000
const newPostRetriesMax = 5
const retryable = [...temporary, ...interruptions, 'unreachable']

/** @typedef {import('signet-client').Place & { to: string, group?: string }} Sent */

/**
 * Like a message, an unsend outlasts a lost connection and a restart. All of its steps can be repeated.
 *
 * Durable: `unsend/LINK`: {to, group, link, index} of a message whose unsend has not finished.
 */
export class Unsends {
  #device

  /** @param {import('./device.js').Device} device */
  constructor(device) {
    this.#device = device
  }

  /** Keeps the unsend in the store until `steps` has an outcome. @type {<T>(sent: Sent, steps: () => Promise<T>) => Promise<T>} */
  async run({ to, group, link, index }, steps) {
    const { state } = this.#device
    state.set({ [`unsend/${link}`]: { to, group, link, index } })
    try {
      return await steps()
    } finally {
      if (!this.#device.isClosing) state.set({ [`unsend/${link}`]: null })
    }
  }

  /** Whether an unfinished unsend covers this message, under its own link or an earlier one. @param {string} link */
  isPending(link) {
    const { state, resends } = this.#device
    const covers = (/** @type {string} */ each) => each === link || (Boolean(each) && covers(resends.find(each)?.link))
    return state.under('unsend/').some(([unsent]) => covers(unsent))
  }

  /** Repeats a step until the cluster has answered it. @type {<T>(step: () => Promise<T>) => Promise<T>} */
  async retry(step) {
    for (;;) {
      try {
        return await step()
      } catch (error) {
        if (!retryable.includes(error.code)) throw error
      }
      if (this.#device.isClosing) throw this.#device.closed ?? new SignetError('closed', 'The client was closed')
      await this.#device.attachment.pause(retryMs)
    }
  }

  /**
   * The cluster refuses to erase a post until it has seen the room forward it, which takes about a second. That never happens if the
   * room refuses the post, or below feature level 3, so the retries are limited.
   * @param {() => Promise<unknown>} erase
   */
  async retryForNewPost(erase) {
    for (let retries = 0; ; ++retries) {
      try {
        return await erase()
      } catch (error) {
        if (error.code !== 'acknowledged' || retries === newPostRetriesMax) throw error
      }
      await this.#device.attachment.pause(retryMs)
    }
  }

  /** Starts the unsends that an earlier run has not finished. */
  resume() {
    for (const [, sent] of this.#device.state.under('unsend/')) this.#start(sent)
  }

  /**
   * Members who have read a post before it was sent again keep it under its earlier link, which only this device knows.
   * @param {{ to: string, group?: string, link: string }} post
   */
  async unsendEarlierLinks({ to, group, link }) {
    const { messenger, resends, state } = this.#device
    if (!group || !messenger?.groups.rosters.isMember(group)) return
    for (const earlier of resends.earlierLinksOf(link))
      if (!state.get(`unsend/${earlier}`)) await messenger.takeBack({ to, group, link: earlier })
  }

  /**
   * Another device has unsent this message. Only this one knows whether it was sent under other links too.
   * @param {string} link @param {import('./message.js').Facts} note that holds the unsend
   */
  async followOtherDevice(link, note) {
    const { messenger, resends, sender } = this.#device
    // A post is not in the history if it was erased before it came back.
    const sent = note.group ? note : await messenger.history.find(link)
    const resent = sent && resends.find(link)
    if (resent) this.#start({ to: sent.to, group: sent.group, ...resent })
    if (sent) await this.unsendEarlierLinks({ to: sent.to, group: sent.group, link })
    await sender.noteErased(link)
  }

  /** @param {Sent} sent */
  #start(sent) {
    const device = this.#device
    device.client.takeBack(sent).catch((error) => device.isClosing || device.report(error))
  }
}
