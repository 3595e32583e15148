import { noteType } from '../box.js'
import { join, unbase64 } from '../crypto.js'
import { isTooLong } from '../envelope.js'
import { SignetError } from '../errors.js'
import { draftOf } from '../message.js'
import { ignoring, inTurn, mayBeUnawaited, sortable } from '../values.js'

/** With padding and base64 it fits the text of a Say. */
const postBytesMax = 5300

/** Keeps each post until the inbox has been read, so that it is encrypted for the current members. Durable: `wish/…`. */
export class GroupPosts {
  static uses = /** @type {const} */ ([
    'attachment',
    'changes',
    'closed',
    'messenger',
    'onTheSide',
    'outcomes',
    'readers',
    'records',
    'recordSync',
    'report',
    'sender',
    'state',
    'unconfirmed',
    'upkeep',
    'groupKeys'
  ])

  #parts
  #waiters = new Map()
  #lastDraft
  /** The names of the waiting posts that an earlier run has left. @type {Set<string>} */
  #earlier
  #inTurn = inTurn()
  /** The groups whose posts the last flush has left waiting for their rooms. @type {string[]} */
  blocked = []

  /** @param {import('./groups.js').GroupParts<typeof GroupPosts.uses>} parts */
  constructor(parts) {
    this.#parts = parts
    const names = parts.state.under('wish/').map(([name]) => name)
    this.#lastDraft = Number(names.at(-1) ?? 0)
    this.#earlier = new Set(names)
  }

  /** @param {Error} error */
  end(error) {
    for (const { reject } of this.#waiters.values()) reject(error)
  }

  /** @returns {import('../queue.js').Waiting[]} */
  get waiting() {
    const posts = this.#parts.state.under('wish/')
    return posts.map(([name, draft]) => ({ name: `wish/${name}`, draft, cancel: (error) => this.#cancel(name, error) }))
  }

  /** @param {string} id */
  has(id) {
    return this.waiting.some(({ draft }) => draft.group === id)
  }

  /** Whether the members must first be changed by an earlier call. @param {{ group?: string, after?: string }} draft */
  #followsChange({ group, after }) {
    return Boolean(after) && this.#parts.changes.of(group).some(([, { key }]) => key === after)
  }

  /** @param {string} id */
  hasSendable(id) {
    return this.waiting.some(({ draft }) => draft.group === id && !this.#followsChange(draft))
  }

  /** @param {import('../message.js').Draft} draft @param {boolean} [isOfEarlierRun] @returns {Promise<any>} */
  post(draft, isOfEarlierRun) {
    if (this.#parts.closed) throw this.#parts.closed
    if (unbase64(draft.body).length > postBytesMax || [draft.type, draft.contentType].some(isTooLong)) {
      throw new SignetError('too_large', `A message to a group can have at most ${postBytesMax} bytes`, {
        advice: 'Send larger content as a file.'
      })
    }
    const name = sortable(++this.#lastDraft)
    const outcome = new Promise((resolve, reject) => this.#waiters.set(name, { resolve, reject }))
    mayBeUnawaited(outcome)
    if (isOfEarlierRun) this.#earlier.add(name)
    const earlier = draft.isQuiet ? [] : this.#parts.changes.of(draft.group)
    const after = earlier.findLast(([, { add, remove }]) => add?.length || remove?.length)?.[1].key
    this.#parts.state.set({ [`wish/${name}`]: { ...draft, after } })
    this.flush()
    return outcome
  }

  /** @param {string} id @param {object} fields */
  postNote(id, fields) {
    const { records } = this.#parts
    records.requireMember(id)
    const draft = draftOf(String(records.botOf(id)), join(JSON.stringify(fields), '\n'), { type: noteType })
    return this.post({ ...draft, group: id, isQuiet: true, quiet: 'all' })
  }

  /** @param {string} name of a waiting post @param {SignetError} error */
  #cancel(name, error) {
    const { state, outcomes } = this.#parts
    const { to, tag, queueId } = state.get(`wish/${name}`)
    const waiter = this.#waiters.get(name)
    const report = outcomes.keep({ to, tag, status: 'refused', error }, true, queueId)
    state.set({ [`wish/${name}`]: null })
    state.afterWrite(() => {
      this.#waiters.delete(name)
      waiter?.reject(error)
      report()
    })
  }

  /** Gives up the posts to this bot that an earlier run has left, except notes, which may be repeated. Returns them. @param {string} bot */
  dropEarlier(bot) {
    const { state } = this.#parts
    const dropped = state
      .under('wish/')
      .filter(([name, draft]) => this.#earlier.has(name) && draft.to === bot && !draft.isQuiet)
    for (const [name] of dropped) {
      this.#waiters.delete(name)
      state.set({ [`wish/${name}`]: null })
    }
    return dropped.map(([, draft]) => draft)
  }

  /** For a post that the room has refused. Nobody waits for its outcome. @param {import('../message.js').Draft} draft */
  postAgain(draft) {
    this.#parts.state.set({ [`wish/${sortable(++this.#lastDraft)}`]: { ...draft, time: Date.now() } })
    this.flush()
  }

  /** Learns who is in these groups now, and with which devices. @param {import('../connection.js').Connection} connection @param {string[]} ids */
  async refresh(connection, ids) {
    const { messenger, readers, records, recordSync } = this.#parts
    if (ids.length === 0) return
    await messenger.catchUp(connection)
    // Without the room bot, the cluster refuses the post.
    for (const id of ids) if (recordSync.isUnread(id)) await recordSync.read(id).catch(ignoring('not_found'))
    await readers.refresh(
      connection,
      ids.flatMap((id) => records.peopleOf(id).members)
    )
  }

  /** Encrypts and sends the waiting posts whose rooms can accept them. */
  flush() {
    const { attachment, state, records, recordSync, unconfirmed, upkeep } = this.#parts
    const { connection } = attachment
    if (!connection) return
    const flushing = this.#inTurn(async () => {
      const drafts = state.under('wish/')
      this.blocked = []
      const ids = [...new Set(drafts.map(([, { group }]) => group))]
      await this.refresh(connection, ids).catch((error) => {
        for (const id of ids) upkeep.start(id)
        throw error
      })
      if (connection.isOver) return // The inbox may not have been read to its end.
      this.blocked = ids.filter(
        (id) =>
          records.isMember(id) &&
          (!records.isWhole(id) || recordSync.versionsInRoom(id) !== undefined || unconfirmed.hasRefused(id))
      )
      for (const id of this.blocked) upkeep.start(id)
      // Posts that the room has refused are older than the others, even if the refresh has only just queued them again.
      const refused = state.under('wish/').filter(([, { group, replaces }]) => replaces && ids.includes(group))
      for (const [name, draft] of [...refused, ...drafts]) {
        if (!state.get(`wish/${name}`) || this.blocked.includes(draft.group) || this.#followsChange(draft)) continue
        const waiter = this.#waiters.get(name)
        this.#waiters.delete(name)
        state.set({ [`wish/${name}`]: null })
        this.#send(draft, waiter, this.#earlier.delete(name) && !draft.isQuiet)
      }
    })
    this.#parts.onTheSide(connection, flushing)
  }

  /**
   * A post of an earlier run has no waiter.
   * @param {any} draft @param {{ resolve: (outcome: unknown) => void, reject: (error: SignetError) => void }} [waiter]
   * @param {boolean} [isOfEarlierRun]
   */
  #send(draft, waiter, isOfEarlierRun) {
    const { groupKeys, sender } = this.#parts
    const { to, tag, isQuiet } = draft
    const reject = waiter?.reject ?? ((error) => error === this.#parts.closed || this.#parts.report(error))
    try {
      sender.send({ ...draft, ...groupKeys.keyFor(draft) }, isOfEarlierRun).then(waiter?.resolve, reject)
    } catch (/** @type {any} */ error) {
      reject(error)
      // The sender emits the outcome of every post that has reached the outbox.
      if (!isQuiet) this.#parts.outcomes.keep({ to, tag, status: 'refused', error }, true, draft.queueId)()
    }
  }
}
