import { noteType } from '../box.js'
import { base64, join, unbase64 } from '../crypto.js'
import { isTooLong } from '../envelope.js'
import { SignetError } from '../errors.js'
import { draftOf } from '../message.js'
import { inTurn, mayBeUnawaited, sortable } from '../values.js'
import { packed } from './roster-entries.js'
import { membersOf } from './rosters.js'

/** With padding and base64 it fits the text of a Say. */
const postBytesMax = 5300
const holdMsMax = 10_000

/** A note does no harm if it is sent twice, unless it could undo a later change. @param {any} draft */
const isRepeatable = ({ isQuiet, isProposal }) => isQuiet && !isProposal

/** Keeps each post until the inbox has been read, so that it is encrypted for the current members. Durable: `wish/…`. */
export class GroupPosts {
  static uses = /** @type {const} */ ([
    'attachment',
    'backlog',
    'clock',
    'closed',
    'encryption',
    'groups',
    'messenger',
    'onTheSide',
    'outcomes',
    'proposals',
    'readers',
    'report',
    'rooms',
    'rosters',
    'self',
    'sender',
    'state',
    'unsends'
  ])

  #parts
  #waiters = new Map()
  #lastDraft
  /** The names of the waiting posts that an earlier run has left. @type {Set<string>} */
  #earlier
  #inTurn = inTurn()
  /** By the name of a post. @type {Map<string, 'held' | 'released'>} */
  #holds = new Map()

  /** @param {import('../parts.js').MessengerParts<typeof GroupPosts.uses>} parts */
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

  get pending() {
    return this.#parts.state.under('wish/').filter(([, { isQuiet }]) => !isQuiet).length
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
    this.#parts.state.set({ [`wish/${name}`]: draft })
    this.flush()
    return outcome
  }

  /** @param {string} id @param {object} fields @param {Uint8Array} [bytes] @param {object} [more] */
  postNote(id, fields, bytes, more) {
    const { proposal } = /** @type {{ proposal?: string }} */ (fields)
    const draft = { ...this.#noteDraft(id, fields, bytes), ...more, ...(proposal && { isProposal: true }) }
    return this.post(draft, this.#parts.proposals.isOfEarlierRun(proposal ?? ''))
  }

  /** @param {string} id @param {object} fields @param {Uint8Array} [bytes] */
  #noteDraft(id, fields, bytes) {
    const body = join(JSON.stringify(fields), '\n', bytes ?? '')
    return {
      ...draftOf(this.#parts.rosters.joined(id).bot, body, { type: noteType }),
      group: id,
      isQuiet: true,
      quiet: 'all'
    }
  }

  /** @param {string} id */
  postLeave(id) {
    return this.post(this.#leaveDraft(id))
  }

  /** @param {string} id */
  #leaveDraft(id) {
    const { permalink } = this.#parts.self
    const count = this.#parts.rosters.joined(id).counts[permalink] + 1
    const membership = base64(packed([[permalink, count]]))
    const time = this.#parts.clock.times?.cluster
    return { ...this.#noteDraft(id, { what: 'leave', count, time }), isLast: true, membership }
  }

  /** @param {string} name of a waiting post @param {SignetError} error */
  cancel(name, error) {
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
      .filter(([name, draft]) => this.#earlier.has(name) && draft.to === bot && !isRepeatable(draft))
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
    if (ids.length === 0) return
    await this.#parts.messenger.catchUp(connection)
    await this.#parts.readers.refresh(
      connection,
      ids.flatMap((id) => membersOf(this.#parts.rosters.get(id)))
    )
  }

  /** Encrypts and sends the waiting posts, after refreshing the membership of their groups. */
  flush() {
    const { attachment, state, groups } = this.#parts
    const { connection } = attachment
    if (!connection) return
    const flushing = this.#inTurn(async () => {
      const drafts = state.under('wish/')
      const ids = [...new Set(drafts.map(([, { group }]) => group))]
      await this.refresh(connection, ids)
      if (connection.isOver) return // The inbox may not have been read to its end.
      for (const id of ids) groups.repeatOverriddenRemovals(id)
      // Posts that the room has refused are older than the others, even if the refresh has only just queued them again.
      const refused = state.under('wish/').filter(([, { group, replaces }]) => replaces && ids.includes(group))
      for (const [name, draft] of [...refused, ...drafts]) {
        if (!state.get(`wish/${name}`)) continue // dropped or sent meanwhile
        if (this.#isHeld(name, draft, connection)) continue
        const waiter = this.#waiters.get(name)
        this.#waiters.delete(name)
        state.set({ [`wish/${name}`]: null })
        this.#send(draft, waiter, this.#earlier.delete(name) && !isRepeatable(draft))
      }
    })
    this.#parts.onTheSide(connection, flushing)
  }

  /** A leave would make this device's unfinished unsends and changes fail, and a removal would hide an unsend. @param {any} draft */
  #wouldOvertake({ group, isLast, admit }) {
    const { proposals, unsends } = this.#parts
    return (isLast && proposals.has(group)) || ((isLast || admit?.remove?.length > 0) && unsends.hasPendingIn(group))
  }

  /** @param {string} name @param {any} draft @param {import('../connection.js').Connection} connection */
  #isHeld(name, draft, connection) {
    if (this.#holds.get(name) === 'released') this.#holds.delete(name)
    else if (!this.#holds.has(name) && this.#wouldOvertake(draft)) this.#hold(name, draft, connection)
    return this.#holds.has(name)
  }

  /**
   * The wait is limited, because the earlier work cannot finish without the room.
   * @param {string} name @param {any} draft @param {import('../connection.js').Connection} connection
   */
  async #hold(name, draft, connection) {
    const until = performance.now() + holdMsMax * (draft.isLast ? 2 : 1) // A leave may wait for a held removal.
    this.#holds.set(name, 'held')
    do {
      this.#parts.backlog.letInboxContinue() // The caller may be a message handler.
      await this.#parts.attachment.pause(20)
    } while (!connection.isOver && this.#wouldOvertake(draft) && performance.now() < until)
    if (connection.isOver) this.#holds.delete(name)
    else this.#holds.set(name, 'released')
    if (!this.#parts.closed) this.flush()
  }

  /**
   * A post of an earlier run has no waiter.
   * @param {any} draft @param {{ resolve: (outcome: unknown) => void, reject: (error: SignetError) => void }} [waiter]
   * @param {boolean} [isOfEarlierRun]
   */
  #send(draft, waiter, isOfEarlierRun) {
    const { encryption, sender, self, rosters, rooms } = this.#parts
    const { group: id, to, tag, isQuiet } = draft
    const reject = waiter?.reject ?? ((error) => error === this.#parts.closed || this.#parts.report(error))
    try {
      // An admin may have raised this member's count while the leave was waiting.
      if (draft.isLast) draft = this.#leaveDraft(id)
      sender.send({ ...draft, ...encryption.choose(draft) }, isOfEarlierRun).then(waiter?.resolve, reject)
    } catch (/** @type {any} */ error) {
      reject(error)
      // The sender emits the outcome of every post that has reached the outbox.
      if (!isQuiet) this.#parts.outcomes.keep({ to, tag, status: 'refused', error }, true, draft.queueId)()
      return
    }
    if (!draft.isLast) return
    const { counts } = rosters.get(id)
    rooms.leave(id)
    rosters.merge(id, { counts: { [self.permalink]: counts[self.permalink] + 1 } })
  }
}
