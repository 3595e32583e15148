// docs/protocol.md, section 17.3: reading what a room passes on.
import { keyNamedIn, noteType } from '../box.js'
import { unbase64, unhex } from '../crypto.js'
import { readDelivery } from '../envelope.js'
import { SignetError } from '../errors.js'
import { factsOf } from '../message.js'
import { temporary } from '../receiver.js'
import { attempt, fingerprintOf, isHexId, readLine, sortable, textOf } from '../values.js'
import { acceptedIn, listedBy } from './membership.js'

/**
 * `at`: its position at the node. `version`: the room's newest at that time. `wasMember`: its author was a member when it arrived.
 * `key`: the name of its key. `isAsked`: it precedes the recovery of this device, and its key has been requested.
 * @typedef {{ id: string, signed: string, number: number, bot: string, index: number, position: number, at?: number, version?: number,
 *   wasMember?: boolean, key?: string, isAsked?: boolean }} Post
 * @typedef {'yes' | 'unproven' | 'no' | 'unknown'} Verdict
 * @typedef {import('../message.js').Facts} Facts
 */

const heldMax = 1000
/** How many recent post links are kept for each device, to recognise a replay. */
const recentMax = 16

/** Durable: `post/ID`, the number of the last post and the version at that time; `post/ID/DEVICE`, the last posts of a device; `held/…`, posts without their key or version. */
export class Posts {
  static uses = /** @type {const} */ ([
    'attachment',
    'groupKeys',
    'heldFiles',
    'history',
    'inbox',
    'messenger',
    'missing',
    'oldGroups',
    'readers',
    'receiver',
    'records',
    'recordSync',
    'removals',
    'report',
    'self',
    'state',
    'unconfirmed',
    'upkeep',
    'vouching'
  ])

  #parts
  #isReleasing = false
  /** While the inbox is read again: the groups of which it has not shown an earlier post yet. @type {Set<string>} */
  #unseen = new Set()

  /** @param {import('./groups.js').GroupParts<typeof Posts.uses>} parts */
  constructor(parts) {
    this.#parts = parts
  }

  /** Takes a post, or the room's notice of a new version. @param {any} said @param {Facts} facts of the room's message */
  async take({ room: id, signed, number: text, version = 0 }, { from: bot, index, position }) {
    const { state, self, records, inbox, unconfirmed } = this.#parts
    if ((records.botOf(id) ?? bot) !== bot) return
    if (!signed || version > (records.find(id)?.versions.length ?? 0)) await this.#readRecord(id, bot)
    const number = attempt(() => Number(text)) ?? NaN
    const stored = state.get(`post/${id}`)
    const last = stored?.number ?? stored // Stored data: 0.4.0 has the number alone.
    const joined = records.peopleOf(id).added.get(self.permalink) ?? Infinity
    // The room sends nothing to a former member, so numbers are missing before a return.
    const expectsAll = joined <= (stored?.version ?? 0) && !(position <= self.stored.joined?.old)
    if (expectsAll && number > last + (signed ? 1 : 0)) {
      const what = `The room of a group has reached post ${number}, and some posts after ${last} are missing`
      this.#parts.report(new SignetError('withheld', what, { group: id }))
    }
    // A room that has forwarded no post announces a version again: it has lost its state, and a member has brought the record back.
    if (!signed && number === 0 && version <= stored?.version) unconfirmed.repeatDeleted(id, index, true)
    state.set({ [`post/${id}`]: { number, version } })
    if (signed) await this.#openOrHold({ id, signed, number, bot, index, position, at: inbox.begun, version })
  }

  /** If the room does not answer, the inbox continues, and the posts that need the record wait. @param {string} id @param {string} bot */
  async #readRecord(id, bot) {
    const { recordSync, upkeep } = this.#parts
    recordSync.markUnread(id, bot)
    await recordSync.read(id, bot).catch(() => {}) // The upkeep repeats it, and reports the error.
    await this.release(id)
    upkeep.start(id)
  }

  /**
   * A restored room forwards nothing to a member whom it does not list, and uses its numbers again. The only evidence is that the
   * inbox has lost every earlier message of the room.
   */
  noteChangedInbox() {
    const { records, state, self } = this.#parts
    const isJoined = (/** @type {string} */ id) => records.isMember(id) && !id.startsWith(self.permalink)
    this.#unseen = new Set(records.ids.filter((id) => isJoined(id) && state.get(`post/${id}`) !== undefined))
  }

  /** @param {string} id of a group from which the inbox still has a message that was handled before */
  noteKnown(id) {
    this.#unseen.delete(id)
  }

  /** The inbox has been read to its end. */
  caughtUp() {
    const what =
      'The inbox has lost all earlier posts of a group, so posts around a restore of the cluster may be missing'
    for (const group of this.#unseen) this.#parts.report(new SignetError('withheld', what, { group }))
    this.#unseen.clear()
    this.#askForEarlierKeys()
  }

  /** @param {Post} post */
  async #openOrHold(post) {
    const { state } = this.#parts
    if (await this.#open(post, false)) return
    const dropped = state.under('held/').slice(0, 1 - heldMax)
    state.set({
      ...Object.fromEntries(dropped.map(([key]) => [`held/${key}`, null])),
      [`held/${sortable(post.position)}`]: post
    })
  }

  /** Retries the posts that arrived before their key or their version. @param {string} [id] */
  async release(id) {
    if (this.#isReleasing) return
    const { state, groupKeys } = this.#parts
    const mayOpen = (/** @type {Post} */ post) => (id ?? post.id) === post.id && (!post.key || groupKeys.find(post.key))
    this.#isReleasing = true
    try {
      // Stored data: a change of the earlier protocol among them can release the posts before it.
      for (let isAgain = true; isAgain;) {
        isAgain = false
        for (const [name, post] of state.under('held/')) {
          if (!mayOpen(post) || !(await this.#open(post, true))) continue
          state.set({ [`held/${name}`]: null })
          isAgain = true
        }
      }
    } finally {
      this.#isReleasing = false
    }
  }

  /** Whether this device was recovered with a key to which earlier messages were encrypted. */
  get #isRecoveredWithHistory() {
    const { self, readers } = this.#parts
    return self.isRecovered && readers.of(self.permalink).able.includes(self.stored.joined.as)
  }

  /**
   * The note with a group key precedes the posts that use it, so `--read` or `emptyInbox()` can have
   * deleted it while the nodes still hold a post.
   */
  #askForEarlierKeys() {
    const { state, missing, groupKeys } = this.#parts
    const unasked = state.under('held/').filter(([, { key, isAsked }]) => !isAsked && !groupKeys.find(key))
    if (unasked.length === 0 || !this.#isRecoveredWithHistory) return
    // Posts that another device has read were expected in the handover, which can have been deleted in the same way.
    for (const [, { id, signed, index }] of state.get('isHandedOver') ? [] : unasked) {
      const facts = { ...factsOf(readDelivery(unbase64(signed))[0]), group: id, index }
      if (!missing.has(facts)) missing.add(facts, 'sent_before_joining')
    }
    const earlier = missing.all.filter(({ reason }) => reason === 'sent_before_joining')
    for (const [name, post] of unasked) {
      const entries = earlier.filter(({ chat, index }) => chat === post.id && index === post.index)
      for (const { from } of entries) groupKeys.ask(post.id, post.key, from)
      if (entries.length > 0) state.set({ [`held/${name}`]: { ...post, isAsked: true } })
    }
  }

  /** The rule for read messages must not delete a file while its post waits for its key or its version. @param {Facts} post */
  async #holdFile(post) {
    const { self, heldFiles } = this.#parts
    const isUnreadable = post.position <= self.stored.joined?.old && !this.#isRecoveredWithHistory
    if (isUnreadable || !heldFiles.isUnacknowledged(post)) return
    await heldFiles.refreshRule()
    heldFiles.hold(post)
  }

  /** The names of the keys that held posts need. @returns {string[]} */
  get neededKeys() {
    return this.#parts.state.under('held/').map(([, { key }]) => key)
  }

  /** Whether this post of this device has come back. @param {string} id @param {string} link */
  hasArrived(id, link) {
    const { state, self } = this.#parts
    return Boolean(
      state
        .get(`post/${id}/${self.key}`)
        ?.recent?.some((/** @type {[number, string]} */ [, each]) => each === fingerprintOf(link))
    )
  }

  /** Whether a later post of this device has come back. @param {string} id @param {{ n: number, time: number }} post */
  isOvertaken(id, { n, time }) {
    const { state, self } = this.#parts
    const last = state.get(`post/${id}/${self.key}`)
    return n < last?.n && time <= last.time
  }

  /**
   * After a crash the last post comes again, at the same position. After a restore of the cluster, a device uses numbers again, and
   * its signed time shows that the post is new.
   * @param {Facts} facts
   */
  #noteArrival(facts) {
    const { group, device, n, link, position, time } = facts
    const { state, self, unconfirmed } = this.#parts
    const lane = `post/${group}/${device}`
    const last = state.get(lane)
    if (device === self.key) unconfirmed.confirm(facts)
    if (n === last?.n && position === last.position) return
    const isKnown = last?.recent?.some((/** @type {[number, string]} */ [, each]) => each === fingerprintOf(link))
    if (isKnown || (n <= last?.n && !(time > last.time)))
      throw new SignetError('replayed', 'The post was already delivered')
    const recent = [...(last?.recent ?? []), [n, fingerprintOf(link)]].slice(-recentMax)
    state.set({ [lane]: { n, position, recent, time: Math.max(time, last?.time ?? 0) } })
  }

  /** The checked message inside, or undefined if it is invalid. @param {Post} post @param {boolean} wasHeld */
  async #check({ id, signed, number, bot, index, position }, wasHeld) {
    const { receiver, attachment, unconfirmed } = this.#parts
    const { connection } = attachment
    try {
      const entry = await receiver.check(signed)
      const say = JSON.parse(textOf(entry.object.body))
      /** @type {Facts} */
      const outside = { ...factsOf(entry), group: id, number, index, position }
      if (entry.object.type !== 'Say' || say.room !== id || outside.to !== bot)
        throw new SignetError('moved', 'The post was sent to another group')
      if (!wasHeld) {
        this.#noteArrival(outside)
        unconfirmed.repeatDeleted(id, entry.index, false)
      }
      return { entry, outside, say, box: unbase64(say.text) }
    } catch (/** @type {any} */ cause) {
      if (!connection || connection.isOver || temporary.includes(cause.code)) throw cause
      const reason = cause.reason ?? cause.code ?? 'malformed'
      const advice = reason === 'replayed' ? 'It was delivered before, so nothing is lost.' : undefined
      this.#parts.report(
        new SignetError('unreadable', `A post of a group is invalid (${reason})`, { cause, group: id, reason, advice })
      )
    }
  }

  /** Whether the author was a member. @param {Post} post @param {Facts} outside @param {any} say @returns {Promise<Verdict>} */
  async #verdictOn(post, outside, say) {
    const { attachment, records, self, vouching } = this.#parts
    if (post.wasMember || outside.from === self.permalink) return 'yes'
    const verdict = this.#verdictBy(records.find(post.id), records.peopleOf(post.id), post, outside, say)
    const unproven =
      verdict === 'unknown' && (await vouching.unprovenRecordOfFormerGroup(await attachment.attached(), post.id))
    const isListed = unproven && this.#verdictBy(unproven, acceptedIn(unproven), post, outside, say) === 'yes'
    return isListed ? 'unproven' : verdict
  }

  /**
   * A former member's post must precede the end that the inbox had when this identity learned of the removal.
   * @param {import('./membership.js').GroupRecord | undefined} record @param {import('./membership.js').Membership} people
   * @param {Post} post @param {Facts} outside @param {any} say @returns {Verdict}
   */
  #verdictBy(record, people, { position, at = position, version = 0 }, outside, say) {
    if (people.added.has(outside.from)) return 'yes'
    const { versions = [], revoked = [] } = record ?? {}
    const removal =
      versions[(people.removed.get(outside.from) ?? 0) - 1] ??
      revoked.find(({ who, isDemotion }) => who === outside.from && !isDemotion)?.lost
    if (removal && at <= removal.seen && !(say.version?.number >= removal.number)) return 'yes'
    if (!say.version && at <= (versions[0]?.seen ?? Infinity)) return this.#parts.oldGroups.wasMember(outside)
    const isRemoved = removal || revoked.some(({ who }) => who === outside.from)
    return isRemoved && version <= versions.length ? 'no' : 'unknown'
  }

  /** Whether this identity was added only after that version. @param {string} id @param {number} number */
  #precedesJoining(id, number) {
    const { records, self } = this.#parts
    if (!(number < (records.peopleOf(id).added.get(self.permalink) ?? 0))) return false
    return !listedBy(records.find(id)?.versions.slice(0, number) ?? []).added.has(self.permalink)
  }

  /** Returns false if the post has to wait for its key or its version. @param {Post} post @param {boolean} wasHeld */
  async #open(post, wasHeld) {
    const { receiver, removals, messenger, missing, self, heldFiles, history, records, groupKeys, oldGroups } =
      this.#parts
    const { id, number, index, position, bot } = post
    const checked = await this.#check(post, wasHeld)
    if (!checked) return true
    const { entry, outside, say, box } = checked
    const refuse = (/** @type {string} */ reason, /** @type {string} */ what) =>
      void receiver.refuse(outside, reason, what)
    const isKept = wasHeld && (await history.find(outside.link))
    if (isKept) missing.remove(outside)
    if (isKept) return true
    const standing = removals.standingOf(outside)
    if (standing === 'after') return !refuse('sent_after_removal', 'A post was signed by a device after its removal')
    post.key = keyNamedIn(box)
    const key = groupKeys.find(post.key)
    /** @type {() => Facts} */
    const open = () => ({ ...receiver.open(entry, box, unhex(key.secret)), group: id, number, index, position })
    if (say.membership) {
      oldGroups.take(
        say,
        outside,
        ['current', 'proven'].includes(standing),
        attempt(() => readLine(open().bytes).fields) ?? {}
      )
      await this.release(id)
      return true
    }
    // Another chain of the same length has no higher number to show for it.
    const named = records.find(id)?.versions[say.version?.number - 1]
    if (!wasHeld && named && named.link !== say.version.link) await this.#readRecord(id, bot)
    const verdict = await this.#verdictOn(post, outside, say)
    if (verdict === 'no') return !refuse('not_a_member', 'A post was sent after its author had left the group')
    post.wasMember = verdict === 'yes'
    const hasKey = key?.group === id
    if (!hasKey && this.#precedesJoining(id, say.version?.number)) return true
    if (!hasKey || verdict === 'unknown') {
      if (wasHeld) return false
      const isAfterJoining = !(position <= self.stored.joined?.old)
      if (!hasKey && isAfterJoining) groupKeys.ask(id, post.key, outside.from)
      if (entry.object.file.length > 0) await this.#holdFile(outside)
      if (!hasKey) refuse('not_for_this_device', 'A post is waiting for its key')
      else if (attempt(open)?.type !== noteType) missing.add(outside, 'not_a_member')
      return false
    }
    /** @type {Facts} */
    let facts
    try {
      facts = open()
    } catch (/** @type {any} */ error) {
      return !refuse(error.reason ?? 'damaged', 'A post cannot be decrypted')
    }
    if (facts.from === self.permalink) facts.originalIndex = entry.index
    missing.remove(outside)
    groupKeys.noteUse(key, facts.device)
    if (await history.noteRepeat(facts, Array.isArray(say.repeats) ? say.repeats.filter(isHexId) : [])) return true
    const isUnproven = verdict === 'unproven'
    await messenger.take({ ...facts, fromRemovedDevice: facts.fromRemovedDevice || isUnproven }, standing)
    if (wasHeld && !(await history.find(facts.link))) heldFiles.release(facts.link)
    return true
  }
}
