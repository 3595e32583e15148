import { SignetError } from '../errors.js'
import { draftOf } from '../message.js'
import { sealNameKey } from './names.js'
import { forRoom, peoplePerRequest } from './version.js'

/**
 * @typedef {import('./version.js').Version} Version
 *
 * `keys`: the key of the name in the version `named`, for these people. `lost`: the versions whose removals are repeated.
 * @typedef {{ versions: Version[], lost?: Version[], keys?: { named: string, nameKey: string, people: string[] }, isOfEarlierRun?: boolean }} Submission
 */

/** A bot passes at most 64 KiB to an actor. */
const requestCharactersMax = 48_000
const versionsPerRequest = 50
const answerMsMax = 30_000
const refusalsKeptMax = 200

/** Sends versions and the keys of names to a room, and waits for its answer. A request that is repeated has no further effect. */
export class RoomRequests {
  static uses = /** @type {const} */ ([
    'attachment',
    'backlog',
    'closed',
    'directory',
    'records',
    'recordSync',
    'sender'
  ])

  #parts
  /** The newest refusals, which can overtake the receipts of their requests. @type {{ link: string, reason: string }[]} */
  #refusals = []

  /** @param {import('./groups.js').GroupParts<typeof RoomRequests.uses>} parts */
  constructor(parts) {
    this.#parts = parts
  }

  /** @param {string} link of a message to a room @param {string} reason */
  noteRefusal(link, reason) {
    this.#refusals = [...this.#refusals.slice(-refusalsKeptMax), { link, reason }]
  }

  /** A member's key follows the version that adds them, in the same request if it fits. @param {Submission} submission */
  #split({ versions, keys }) {
    const { directory } = this.#parts
    /** @type {{ versions: object[], keys: object[] }[]} */
    const requests = []
    let [characters, people] = [Infinity, 0]
    /** @type {(field: 'versions' | 'keys', item: object, count: number) => void} */
    const append = (field, item, count) => {
      const size = JSON.stringify(item).length
      const countMax = field === 'keys' ? peoplePerRequest : versionsPerRequest
      if (
        characters + size > requestCharactersMax ||
        people + count > peoplePerRequest ||
        requests.at(-1)?.[field].length === countMax
      ) {
        requests.push({ versions: [], keys: [] })
        ;[characters, people] = [0, 0]
      }
      requests[requests.length - 1][field].push(item)
      ;[characters, people] = [characters + size, people + count]
    }
    const unserved = new Set(keys?.people)
    const named = versions.find(({ link }) => link === keys?.named)?.number ?? 0
    const serve = (/** @type {string} */ who) => {
      const { devices } = directory.known(who)
      if (keys && unserved.delete(who) && devices.length > 0)
        append('keys', { who, sealed: sealNameKey(keys.nameKey, devices) }, 0)
    }
    for (const version of versions) {
      append('versions', forRoom(version), version.add.length + version.remove.length)
      if (version.number >= named) version.add.forEach(serve)
    }
    unserved.forEach(serve)
    return requests
  }

  /**
   * The requests are queued before the first `await`. Resolves with the reason of a refusal, or with undefined once the room has the
   * last version or has not answered for a long time.
   * @param {string} id @param {string} bot @param {Submission} submission
   */
  async submit(id, bot, submission) {
    const { attachment, backlog, recordSync, sender } = this.#parts
    const { versions, lost = [], keys, isOfEarlierRun } = submission
    const sending = this.#split(submission).map((request) => {
      const body = JSON.stringify({ room: id, ...request, lost: lost.map(forRoom), named: keys?.named })
      return sender.send({ ...draftOf(bot, body, { type: 'Change', privacy: 'off' }), isQuiet: true }, isOfEarlierRun)
    })
    const links = (await Promise.all(sending)).map(({ link }) => link)
    const { number } = versions[versions.length - 1]
    const began = performance.now()
    for (let readAtMs = 500; performance.now() - began < answerMsMax;) {
      if (this.#parts.closed) throw this.#parts.closed
      const refusal = this.#refusals.find(({ link }) => links.includes(link))
      if (refusal) return refusal.reason
      if ((recordSync.versionsInRoom(id) ?? recordSync.lastOf(id)?.number ?? 0) >= number) return undefined
      backlog.letInboxContinue() // The caller may be a message handler.
      await attachment.pause(5)
      // The room announces nothing for versions that it already has.
      if (performance.now() - began < readAtMs) continue
      readAtMs *= 2
      await recordSync.read(id, bot)
    }
  }

  /** Throws if the room makes no progress. @param {string} id @param {Submission} submission @param {string} what the group waits for */
  async submitOrDelay(id, submission, what) {
    const { records, recordSync } = this.#parts
    const progress = () => [recordSync.versionsInRoom(id), recordSync.lastOf(id)?.link].join()
    const before = progress()
    const refusal = await this.submit(id, String(records.botOf(id)), submission)
    await recordSync.read(id)
    if (progress() === before)
      throw Object.assign(new SignetError('delayed', what, { group: id }), { isRefused: Boolean(refusal) })
  }
}
