import { unbase64 } from '../crypto.js'
import { SignetError } from '../errors.js'
import { readLine, sortable } from '../values.js'
import { refusalIn } from './rooms.js'

/** @typedef {import('../message.js').Facts} Facts */

const receiptMsMax = 5000
const repairRetryMsMin = 2000
const repairRetryMsMax = 600000
const repeatsMax = 8

/** @typedef {{ link: string, index: number, n: number }} Place */

/** The posts of a batch share a log index, so `n` orders them. @param {string} group @param {Place} place */
const keyOf = (group, { link, index, n }) => `unconfirmed/${group}/${sortable(index)}.${sortable(n)} ${link}`
const groupOf = (/** @type {string} */ name) => name.slice(0, name.lastIndexOf('/'))
/** @param {{ isQuiet?: boolean, body: string }} draft */
const isUnsend = ({ isQuiet, body }) => isQuiet && readLine(unbase64(body)).fields.what === 'back'

/** What is needed to post a message of the outbox again. @param {any} message */
function draftFrom(message) {
  const { to, type, contentType, body, thread, replyTo, time, expires, tag, group, file, isQuiet, quiet, repeats } =
    message
  return { to, type, contentType, body, thread, replyTo, time, expires, tag, group, file, isQuiet, quiet, repeats }
}

/** Names a link under which members may already have this post. @param {any} draft @param {string} link */
const repeating = (draft, link) =>
  draft.isQuiet ? draft : { ...draft, repeats: [...new Set([...(draft.repeats ?? []), link])].slice(-repeatsMax) }

/**
 * The cluster accepts a post before the room has seen it. A room refuses it if it has lost the member, as after a restore of the cluster
 * or a removal of its bot. So a post is kept until it comes back, under `unconfirmed/ID/INDEX.N LINK`: {draft, isRefused, hadArrived}.
 *
 * A refused post is sent again if it is still unconfirmed when an admin has repaired the room.
 */
export class Unconfirmed {
  static uses = /** @type {const} */ ([
    'attachment',
    'clock',
    'closed',
    'groupPosts',
    'groupSync',
    'history',
    'posts',
    'proposals',
    'report',
    'resends',
    'rosters',
    'sender',
    'state'
  ])

  #parts
  /** The groups whose repair is under way. @type {Map<string, { retryMs: number, isScheduled?: boolean }>} */
  #repairing = new Map()

  /** @param {import('../parts.js').MessengerParts<typeof Unconfirmed.uses>} parts */
  constructor(parts) {
    this.#parts = parts
  }

  /** @param {any} message of the outbox @param {Place} place */
  add(message, place) {
    const { state, posts } = this.#parts
    const { time, expires, group, membership } = message
    // After a crash, a whole batch can come back before its receipt.
    if (posts.hasArrived(group, place.link) || posts.isOvertaken(group, { n: place.n, time })) return
    // A roster is not sent again, because the repair posts the present one. A refused leave goes to an admin instead.
    const draft = membership ? undefined : draftFrom(message)
    state.set({ [keyOf(group, place)]: { draft, expires } })
  }

  /**
   * For a post that the outbox has sent again after a restore. If it has not come back, its row moves to the new place. If it has, it needs
   * a row again, because some members may not have read it before the restore.
   * @param {any} message of the outbox, with its earlier link @param {Place} place
   */
  addResent(message, place) {
    const { state, resends, posts } = this.#parts
    const { group, expires, isQuiet, isErased } = message
    const { link } = place
    const key = keyOf(group, place)
    const earlier = state.keysUnder(`unconfirmed/${group}/`).find((each) => each.endsWith(message.link)) ?? key
    const isRepeatable = (!isQuiet || isUnsend(message)) && !isErased && !resends.has(message.link)
    const { draft, hadArrived } = state.get(earlier) ?? { draft: isRepeatable && draftFrom(message), hadArrived: true }
    state.set({ [earlier]: null })
    if (link !== message.link && posts.hasArrived(group, link)) return // It has overtaken its receipt.
    state.set({ [key]: { draft: draft ? repeating(draft, message.link) : undefined, expires, hadArrived } })
  }

  /**
   * The cluster has refused a message for an unknown recipient. If it is the unsend of a post, the room bot has been removed. The author's
   * copy is deleted by now, so the application cannot repeat the unsend, and it waits for the repair like a post that the room has refused.
   * @param {any} message of the outbox
   */
  keepUnsend(message) {
    const { id, group } = message
    if (!group || !isUnsend(message)) return
    const draft = draftFrom(message)
    this.#parts.state.set({ [keyOf(group, { link: id, index: 0, n: 0 })]: { draft, isRefused: true } })
    const what = 'The room bot has been removed, so the members still have a post that was unsent'
    const advice = 'Ask the operator to deploy the bot again. The unsend is repeated when the group works again.'
    this.#parts.report(new SignetError('delayed', what, { group, advice }))
  }

  /**
   * One of this device's posts has come back. An earlier one without a refusal was deleted: with the bot, or from this inbox after
   * the room had forwarded it. Sending it again could duplicate it, so the application decides. An unsend is safe to repeat.
   * @param {Facts} post
   */
  confirm({ group, link }) {
    const { state, clock, rosters, groupPosts } = this.#parts
    const rows = state.under(`unconfirmed/${group}/`)
    const at = rows.findIndex(([name]) => name.endsWith(link))
    const done = rows.filter(([, { isRefused }], i) => i === at || (i < at && !isRefused))
    if (done.length > 0) state.set(Object.fromEntries(done.map(([name]) => [`unconfirmed/${group}/${name}`, null])))
    for (const [name, { draft, hadArrived }] of done) {
      if (name.endsWith(link) || !draft) continue
      if (isUnsend(draft) && rosters.isMember(group)) groupPosts.postAgain(draft)
      if (draft.isQuiet || hadArrived || draft.expires <= clock.reached) continue
      const what = 'A post has not come back from its room, so the members may not have it'
      const advice = 'The room bot may have been removed. Ask a member, and send the post again if it is missing.'
      this.#parts.report(new SignetError('gap', what, { group, tag: draft.tag, link: name.split(' ')[1], advice }))
    }
  }

  /**
   * The room has forwarded a post of any member. It handles posts in log order, so an earlier unsend that has neither come back nor been
   * refused was deleted with the bot.
   * @param {string} group @param {number} postIndex The log index of the post, not that of the room's message.
   */
  repeatDeletedUnsends(group, postIndex) {
    const { state, rosters, groupPosts } = this.#parts
    for (const [name, { draft, isRefused }] of state.under(`unconfirmed/${group}/`)) {
      if (!(parseInt(name, 10) < postIndex)) return
      if (isRefused || !draft || !isUnsend(draft) || !rosters.isMember(group)) continue
      state.set({ [`unconfirmed/${group}/${name}`]: null })
      groupPosts.postAgain(draft)
    }
  }

  /** Returns whether the message was a room's refusal of a post of this person. @param {Facts} facts */
  async takeRefusal(facts) {
    const { state, sender, rosters, history, groupSync } = this.#parts
    const { from, replyTo } = facts
    if (refusalIn(facts) !== 'Join this room first.' || !replyTo || !rosters.bots.includes(from)) return false
    // The refusal can overtake the receipt of its post, most likely when that is sent again after a crash.
    if (!state.keysUnder('unconfirmed/').some((key) => key.endsWith(replyTo))) await sender.whenIdle(receiptMsMax)
    const rows = this.#markRefused(from, replyTo)
    for (const id of new Set(rows.map(([name]) => groupOf(name)))) {
      if (!rosters.isMember(id)) {
        groupSync.repeatLeave(id)
        this.settle(id)
        continue
      }
      if (this.#repairing.has(id)) {
        this.#retryRepair(id)
        continue
      }
      this.#repairing.set(id, { retryMs: repairRetryMsMin })
      groupSync.requestRepair(id)
      const what =
        'The room has refused a post or an unsend, which is sent again when an admin of the group has been online'
      this.#parts.report(new SignetError('delayed', what, { group: id }))
    }
    // Every device of the author gets the refusal. It is a message only if the person also writes to that bot directly.
    return rows.length > 0 || !(await history.chats()).some(({ chat }) => chat === from)
  }

  /**
   * The room handles the posts of a device in order. Those before a refused one were refused too, or deleted with the bot, but later ones
   * may follow the repair and must not be repeated. Returns all refused rows of the bot.
   * @param {string} bot @param {string} link of the refused post
   */
  #markRefused(bot, link) {
    const { state, rosters } = this.#parts
    const rows = state.under('unconfirmed/').filter(([name]) => rosters.find(groupOf(name))?.bot === bot)
    const [named] = rows.find(([name]) => name.endsWith(link)) ?? []
    const isCovered = (/** @type {string} */ name) => named && name <= named && groupOf(name) === groupOf(named)
    for (const [name, row] of rows)
      if (!row.isRefused && isCovered(name)) state.set({ [`unconfirmed/${name}`]: { ...row, isRefused: true } })
    return rows.filter(([name, { isRefused }]) => isRefused || isCovered(name))
  }

  /** The room still refuses posts. Another removal of the bot, or a restore, may have lost the repair. @param {string} id */
  async #retryRepair(id) {
    const { attachment, groupSync } = this.#parts
    const repair = this.#repairing.get(id)
    if (!repair || repair.isScheduled) return
    repair.isScheduled = true
    await attachment.pause(repair.retryMs)
    if (this.#parts.closed || this.#repairing.get(id) !== repair) return
    this.#repairing.set(id, { retryMs: Math.min(2 * repair.retryMs, repairRetryMsMax) })
    groupSync.requestRepair(id)
  }

  /** An admin has said who is a member. @param {string} id */
  settle(id) {
    const { state, clock, resends, proposals, groupPosts } = this.#parts
    if (this.#repairing.delete(id)) proposals.advance(id)
    for (const [name, { draft, isRefused }] of state.under(`unconfirmed/${id}/`)) {
      if (!isRefused) continue
      state.set({ [`unconfirmed/${id}/${name}`]: null })
      if (!draft || draft.expires <= clock.reached) continue
      const replaces = name.split(' ')[1]
      if (!draft.isQuiet) resends.begin(replaces, draft.expires)
      // If this identity is no longer a member, this reports the refusal.
      groupPosts.postAgain({ ...repeating(draft, replaces), replaces })
    }
  }

  /** The post was unsent. Its row stays, because the room's refusal may still arrive. @param {string} link */
  dropDraft(link) {
    const { state } = this.#parts
    for (const key of state.keysUnder('unconfirmed/').filter((each) => each.endsWith(link)))
      state.shred({ [key]: { ...state.get(key), draft: undefined } })
  }

  dropExpired() {
    const { state, clock } = this.#parts
    for (const [name, { expires }] of state.under('unconfirmed/'))
      if (expires <= clock.reached) state.shred({ [`unconfirmed/${name}`]: null })
  }
}
