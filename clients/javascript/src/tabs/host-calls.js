import { findVersion } from '../objects.js'
import { dayMs, mayBeUnawaited } from '../values.js'
import { fromWire, toWire } from './wire.js'

/**
 * @typedef {Pick<import('../device.js').Device, 'attachment' | 'client' | 'heldFiles' | 'options' | 'queue' | 'recoveryKeys' | 'state' | 'uploads'> &
 *   import('../objects.js').ObjectParts} Hosted
 */

/** A tab that has been frozen for longer must not repeat a send. */
export const resultsKeptMs = 30 * dayMs
const isCallId = (/** @type {string} */ id) => id.startsWith('tab-')

/**
 * Runs the calls of the tabs. A tab repeats an unanswered send at the next host, under the same id. That host finds the message in the
 * queue, or its outcome under `result/ID`, which is kept until the tab has it. So a message is never sent twice.
 */
export class HostCalls {
  #hosted
  #post
  /** What to do once a tab has the answer, by the id of its call. @type {Map<string, () => void>} */
  #afterReceipt = new Map()

  /** @param {Hosted} hosted @param {(message: object) => void} post */
  constructor(hosted, post) {
    this.#hosted = hosted
    this.#post = post
    for (const [id, { at }] of hosted.state.under('result/')) if (at + resultsKeptMs < Date.now()) this.noteReceived(id)
  }

  /** @param {{ id: string, method: string, args: any[], isRepeated: boolean }} call */
  async run({ id, method, args, isRepeated }) {
    try {
      const values = fromWire(args, this.#hosted)
      if (method === 'send') return await this.#send(id, values, isRepeated)
      this.#post({ what: 'answer', id, value: await this.#invoke(id, method, values) })
    } catch (error) {
      this.#post({ what: 'answer', id, error })
    }
  }

  /** @param {string} id @param {string} method @param {any[]} values */
  async #invoke(id, method, values) {
    const { attachment, client, heldFiles, recoveryKeys, state } = this.#hosted
    const [first] = values
    switch (method) {
      case 'whenStored':
        return this.#hosted.uploads.whenStored().then(() => state.save({}))
      case 'findVersion':
        return findVersion(this.#hosted, first, values[1])
      case 'assign':
        return void Object.assign(client, first)
      case 'attached':
        return (await attachment.attached(first)).url
      case 'askForFile':
        return (await attachment.attached()).ask('file', first)
      case 'leaveNode':
        return attachment.connection && attachment.leave(attachment.connection)
      case 'releaseFile':
        return heldFiles.release(first)
      case 'finishSetAside':
        return state.save({ [`aside/${first}`]: null })
      case 'makeRecoveryKey': {
        const text = await recoveryKeys.make(first ?? {})
        this.#afterReceipt.set(id, () => recoveryKeys.noteReturned(text))
        return text
      }
      default:
        return Reflect.get(client, method).apply(client, values)
    }
  }

  /** `noteOutcome` answers it. @param {string} id @param {any[]} values @param {boolean} isRepeated */
  async #send(id, [to, content, options], isRepeated) {
    const { queue, state, uploads } = this.#hosted
    const onStored = () => this.#post({ what: 'stored', id })
    const onProgress = (/** @type {object} */ value) => this.#post({ what: 'progress', id, value })
    const result = state.get(`result/${id}`)
    if (result) state.afterWrite(() => this.#answerSend(id, result.outcome))
    else if (isRepeated && queue.has(id)) await uploads.whenStored().then(() => state.afterWrite(onStored))
    else mayBeUnawaited(queue.add(to, content, { ...options, onStored, onProgress }, id))
  }

  /** Called right before the write that ends a message. The returned function is called after it. @param {string} id @param {any} outcome */
  noteOutcome(id, outcome) {
    if (!isCallId(id)) return undefined
    this.#hosted.state.set({ [`result/${id}`]: { outcome: toWire(outcome), at: Date.now() } })
    return () => this.#answerSend(id, outcome)
  }

  /** @param {string} id @param {any} outcome */
  #answerSend(id, outcome) {
    this.#post({ what: 'answer', id, value: outcome, error: outcome.error })
  }

  /** The tab has the answer. @param {string} id */
  noteReceived(id) {
    const { state } = this.#hosted
    this.#afterReceipt.get(id)?.()
    this.#afterReceipt.delete(id)
    if (state.get(`result/${id}`)) state.set({ [`result/${id}`]: null })
  }
}
