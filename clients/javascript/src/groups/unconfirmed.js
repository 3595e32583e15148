import { unbase64 } from '../crypto.js'
import { SignetError } from '../errors.js'
import { readLine, sortable } from '../values.js'

/** @typedef {import('../message.js').Facts} Facts */

const receiptMsMax = 5000
const repeatsMax = 8

/** @typedef {{ link: string, index: number, n: number }} Place */

/** The posts of a batch share a log index, so `n` orders them. @param {string} group @param {Place} place */
const keyOf = (group, { link, index, n }) => `unconfirmed/${group}/${sortable(index)}.${sortable(n)} ${link}`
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
 * The cluster accepts a post before the room has seen it. A room refuses it if it lacks the post's version, as after a restore of the
 * cluster or a removal of its bot. So a post is kept until it comes back, under `unconfirmed/ID/INDEX.N LINK`: {draft, isRefused, hadArrived}.
 *
 * A refused post is sent again once the room has the record, and one that was deleted with the bot counts as refused. `resentPost/LINK`
 * has a post that was resent after a restore, until the cluster has said which members it knows.
 */
export class Unconfirmed {
  static uses = /** @type {const} */ ([
    'clock',
    'groupPosts',
    'history',
    'onTheSide',
    'posts',
    'readers',
    'records',
    'report',
    'resends',
    'sender',
    'state',
    'upkeep'
  ])

  #parts

  /** @param {import('./groups.js').GroupParts<typeof Unconfirmed.uses>} parts */
  constructor(parts) {
    this.#parts = parts
  }

  /** The key of a post's row, if it has one. @param {string} link */
  #find(link) {
    return this.#parts.state.keysUnder('unconfirmed/').find((key) => key.endsWith(` ${link}`))
  }

  /** @param {any} message of the outbox @param {Place} place */
  add(message, place) {
    const { state, posts } = this.#parts
    const { time, expires, group, membership } = message
    // After a crash, a whole batch can come back before its receipt.
    if (posts.hasArrived(group, place.link) || posts.isOvertaken(group, { n: place.n, time })) return
    // Stored data: a change of the earlier protocol is not sent again.
    if (!membership) state.set({ [keyOf(group, place)]: { draft: draftFrom(message), expires } })
  }

  /**
   * For a post that the outbox has sent again after a restore. If it has not come back, its row moves to the new place. If it has, it needs
   * a row again, because some members may not have read it before the restore.
   * @param {import('../connection.js').Connection} connection @param {any} message of the outbox, with its earlier link
   * @param {Place} place @param {boolean} hasMoved
   */
  addResent(connection, message, place, hasMoved) {
    const { state, resends, posts } = this.#parts
    const { group, expires, isQuiet, isErased, tag, unreadableOn = [] } = message
    if (!isQuiet && !isErased) state.set({ [`resentPost/${message.link}`]: { group, tag, unreadableOn } })
    this.checkResentPosts(connection)
    if (!hasMoved) return
    const { link } = place
    const key = keyOf(group, place)
    const earlier = this.#find(message.link) ?? key
    const isRepeatable = (!isQuiet || isUnsend(message)) && !isErased && !resends.has(message.link)
    const { draft, hadArrived } = state.get(earlier) ?? { draft: isRepeatable && draftFrom(message), hadArrived: true }
    state.set({ [earlier]: null })
    if (link !== message.link && posts.hasArrived(group, link)) return // It has overtaken its receipt.
    state.set({ [key]: { draft: draft ? repeating(draft, message.link) : undefined, expires, hadArrived } })
  }

  /** A resent post has no second outcome, and cannot reach a member whose identity the restore has lost. @param {import('../connection.js').Connection} connection */
  checkResentPosts(connection) {
    const { state, readers, records } = this.#parts
    const check = async (/** @type {[string, any]} */ [link, { group, tag, unreadableOn }]) => {
      const { members } = records.peopleOf(group)
      await readers.refresh(connection, members)
      if (!state.get(`resentPost/${link}`)) return
      state.set({ [`resentPost/${link}`]: null })
      for (const to of members) {
        const { isAbsent, able } = readers.of(to)
        if (!isAbsent || able.every((device) => unreadableOn.includes(device))) continue
        const what = `A post that was sent again after a restore cannot reach ${to}, whom the cluster does not know`
        const advice = 'Unless that member has read it or was erased, send it again once they have connected.'
        this.#parts.report(new SignetError('gap', what, { group, to, tag, link, advice }))
      }
    }
    for (const row of state.under('resentPost/')) this.#parts.onTheSide(connection, check(row))
  }

  /**
   * The cluster has refused a message for an unknown recipient. If it is the unsend of a post, the room bot has been removed. The author's
   * copy is deleted by now, so the application cannot repeat the unsend, and it waits like a post that the room has refused.
   * @param {any} message of the outbox
   */
  keepUnsend(message) {
    const { id, group } = message
    if (!group || !isUnsend(message)) return
    const draft = draftFrom(message)
    this.#parts.state.set({ [keyOf(group, { link: id, index: 0, n: 0 })]: { draft, isRefused: true } })
    this.#parts.upkeep.start(group)
  }

  /**
   * One of this device's posts has come back. An earlier one without a refusal was deleted, most likely from this inbox after the room
   * had forwarded it. Sending it again could show it to later members, so the application decides. An unsend is safe to repeat.
   * @param {Facts} post
   */
  confirm({ group, link }) {
    const { state, clock, records, groupPosts } = this.#parts
    const rows = state.under(`unconfirmed/${group}/`)
    const at = rows.findIndex(([name]) => name.endsWith(link))
    const done = rows.filter(([, { isRefused }], i) => i === at || (i < at && !isRefused))
    if (done.length > 0) state.set(Object.fromEntries(done.map(([name]) => [`unconfirmed/${group}/${name}`, null])))
    for (const [name, { draft, hadArrived }] of done) {
      if (name.endsWith(link) || !draft) continue
      if (isUnsend(draft) && records.isMember(group)) groupPosts.postAgain(draft)
      if (draft.isQuiet || hadArrived || draft.expires <= clock.reached) continue
      const what = 'A post has not come back from its room, so the members may not have it'
      const advice = 'The room bot may have been removed. Ask a member, and send the post again if it is missing.'
      this.#parts.report(new SignetError('gap', what, { group, tag: draft.tag, link: name.split(' ')[1], advice }))
    }
  }

  /** @param {string} id @param {(name: string, draft: any) => boolean} isLost */
  #markRefused(id, isLost) {
    const { state, upkeep } = this.#parts
    const lost = state.under(`unconfirmed/${id}/`).filter(([name, { draft }]) => isLost(name, draft))
    for (const [name, row] of lost) state.set({ [`unconfirmed/${id}/${name}`]: { ...row, isRefused: true } })
    if (lost.length > 0) upkeep.start(id)
  }

  /**
   * The room has handled a message of any member. An earlier post that has not come back was deleted with the bot if the room is new.
   * Otherwise it may only be late, so just the unsends are repeated, which does no harm.
   * @param {string} id @param {number} index of that message in the log @param {boolean} isRoomNew
   */
  repeatDeleted(id, index, isRoomNew) {
    if (!this.#parts.records.isMember(id)) return
    this.#markRefused(id, (name, draft) => parseInt(name, 10) < index && (isRoomNew || (draft && isUnsend(draft))))
  }

  /**
   * The room handles the posts of a device in order. Those before a refused one were refused too, or deleted with the bot, but later ones
   * may follow the record's return and must not be repeated. Returns whether the refusal concerns only the client.
   * @param {Facts} facts of a refusal by a room bot @param {boolean} namesGroup
   */
  async takeRefusal({ from, replyTo }, namesGroup) {
    const { records, sender, history } = this.#parts
    // The refusal can overtake the receipt of its post, most likely when that is sent again after a crash.
    if (!this.#find(replyTo)) await sender.whenIdle(receiptMsMax)
    const [, id, refused] = /^unconfirmed\/(.+)\/(.+)$/.exec(this.#find(replyTo) ?? '') ?? []
    const isOfPost = Boolean(id) && records.botOf(id) === from
    if (isOfPost) this.#markRefused(id, (name) => name <= refused)
    // Every device of the author gets the refusal. It is a message only if the person also writes to that bot directly.
    return namesGroup || isOfPost || !(await history.chats()).some(({ chat }) => chat === from)
  }

  /** @param {string} id */
  hasRefused(id) {
    return this.#parts.state.under(`unconfirmed/${id}/`).some(([, { isRefused }]) => isRefused)
  }

  /** The room has the record that this device has. @param {string} id */
  settle(id) {
    const { state, clock, resends, groupPosts } = this.#parts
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
