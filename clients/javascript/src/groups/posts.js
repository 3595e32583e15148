// docs/protocol.md, section 17.3: reading what a room passes on.
import { keyNamedIn, noteType } from '../box.js'
import { base64, unbase64, unhex } from '../crypto.js'
import { readDelivery } from '../envelope.js'
import { SignetError } from '../errors.js'
import { factsOf } from '../message.js'
import { temporary } from '../receiver.js'
import { attempt, fingerprintOf, isGroupId, isHexId, readLine, sortable, textOf } from '../values.js'
import { rememberedMs } from '../messenger/history.js'
import { changesOf } from './rosters.js'

/**
 * `wasMember`: its author was in the roster when it arrived. `key`: the name of its key. `isForwarded`: it came from an admin.
 * `isAsked`: it precedes the recovery of this device, and its key has been requested. `isConfirmed`: an admin has accepted it.
 * @typedef {{ id: string, signed: string, number: number, bot: string, index: number, position: number, wasMember?: boolean, key?: string,
 *   isForwarded?: boolean, isAsked?: boolean, isConfirmed?: boolean }} Post
 * @typedef {import('../message.js').Facts} Facts
 */

const heldMax = 1000
/** How many recent post links are kept for each device, for the cutoff when its owner leaves the group. */
const recentMax = 16

/** Durable: `post/ID`, the number of the last post; `post/ID/DEVICE`, the last posts of a device; `held/…`, posts without their key or roster. */
export class Posts {
  static uses = /** @type {const} */ ([
    'attachment',
    'charters',
    'clock',
    'directory',
    'gaps',
    'groupKeys',
    'groupNotes',
    'groupSync',
    'heldFiles',
    'history',
    'lateMembers',
    'messenger',
    'missing',
    'readers',
    'receiver',
    'removals',
    'report',
    'rosters',
    'self',
    'state',
    'unconfirmed'
  ])

  #parts
  #isReleasing = false

  /** @param {import('../parts.js').MessengerParts<typeof Posts.uses>} parts */
  constructor(parts) {
    this.#parts = parts
  }

  /** @param {any} forwarded @param {Facts} facts of the room's message */
  async take({ room: id, signed, number, author, file }, { from: bot, index, position }) {
    const { state, self, rosters, lateMembers, charters, groupSync, gaps } = this.#parts
    /** @type {Post} */
    const post = { id, signed, number: attempt(() => Number(number)) ?? NaN, bot, index, position }
    const roster = rosters.find(id)
    if (roster && roster.bot !== bot) return
    const isMember = rosters.isMember(id) && !(position <= self.stored.joined?.old)
    const last = state.get(`post/${id}`)
    const hasGap = post.number > last + 1
    const hasLeftLate = hasGap && lateMembers.explainsGap(id)
    const mayRejoin = charters.mayAnnounce(id, author) && (roster?.counts[self.permalink] ?? 0) > 1 && !hasLeftLate
    if (isMember && !mayRejoin && hasGap) {
      const what = `Post ${post.number} of a group follows post ${last}, so those in between are missing`
      this.#parts.report(new SignetError('withheld', what, { group: id }))
      groupSync.askForMissedChange(id)
    }
    const beginsLate = last === undefined && post.number > 1
    if (roster && (hasGap || (beginsLate && !rosters.isMember(id)))) gaps.noteMissingPosts(id)
    else if (roster && beginsLate) gaps.noteUncertainRoster(id)
    state.set({ [`post/${id}`]: post.number })
    lateMembers.forward(post, file)
    await this.#openOrHold(post)
  }

  /** A post that the room has not sent to this identity (late-members.js). @param {any} note @param {Uint8Array} signed @param {Facts} facts */
  async takeForwarded({ group: id, number, index }, signed, facts) {
    const roster = isGroupId(id) && this.#parts.charters.mayAnnounce(id, facts.from) && this.#parts.rosters.find(id)
    if (!roster || ![number, index].every(Number.isSafeInteger) || !(index > 0 && index < facts.index)) return
    const { position } = facts
    await this.#openOrHold({ id, signed: base64(signed), number, bot: roster.bot, index, position, isForwarded: true })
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

  /** Retries the posts that arrived before their key or their roster. @param {string} [id] */
  async release(id) {
    if (this.#isReleasing) return
    const { state, groupKeys } = this.#parts
    const mayOpen = (/** @type {Post} */ post) => (id ?? post.id) === post.id && (!post.key || groupKeys.find(post.key))
    this.#isReleasing = true
    try {
      // A roster among them can release the posts before it.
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
   * The inbox has been read to its end. The note with a group key precedes the posts that use it, so `--read` or `emptyInbox()` can have
   * deleted it while the nodes still hold a post.
   */
  askForEarlierKeys() {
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

  /** The rule for read messages must not delete a file while its post waits for its key or its roster. @param {Facts} post */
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

  /** The last posts that have arrived from each device of this person. @param {string} id @param {string} who */
  lastOf(id, who) {
    const { state, directory } = this.#parts
    const { devices } = directory.known(who)
    const rows = state.under(`post/${id}/`).filter(([device, { from }]) => from === who || devices.includes(device))
    return Object.fromEntries(rows.map(([device, { n, recent }]) => [device, { n, recent }]))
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
    const { group, device, from, n, link, position, time } = facts
    const { state, self, unconfirmed } = this.#parts
    const lane = `post/${group}/${device}`
    const last = state.get(lane)
    if (device === self.key) unconfirmed.confirm(facts)
    if (n === last?.n && position === last.position) return
    const isKnown = last?.recent?.some((/** @type {[number, string]} */ [, each]) => each === fingerprintOf(link))
    if (isKnown || (n <= last?.n && !(time > last.time)))
      throw new SignetError('replayed', 'The post was already delivered')
    const recent = [...(last?.recent ?? []), [n, fingerprintOf(link)]].slice(-recentMax)
    state.set({ [lane]: { n, position, from, recent, time: Math.max(time, last?.time ?? 0) } })
  }

  /** Returns whether a forwarded post is to be opened. It may arrive after later posts of its device. @param {Facts} facts */
  async #admitForwarded(facts) {
    const { group, device, n, link, position, time } = facts
    const { state, receiver, clock, history } = this.#parts
    const known = await history.find(link)
    if (known) return known.position === position // After a crash, the last message is delivered again.
    const lane = `post/${group}/${device}`
    const last = state.get(lane)
    // A crash can also come after the arrival is stored, and before the post is.
    if (last?.recent?.some((/** @type {[number, string]} */ [, each]) => each === fingerprintOf(link)))
      return [last.position, last.forwardedAt].includes(position)
    if (!(n <= last?.n) || time > last.time) this.#noteArrival(facts)
    else if (time > clock.reached - rememberedMs) {
      const recent = [...(last.recent ?? []), [n, fingerprintOf(link)]].sort(([a], [b]) => a - b).slice(-recentMax)
      state.set({ [lane]: { ...last, recent, forwardedAt: position } })
    } else {
      receiver.refuse(facts, 'too_old', 'A forwarded post is so old that it may have been unsent')
      return false
    }
    return true
  }

  /** A post that was renumbered after a restore has a new link, so `#admitForwarded` does not recognise it. @param {Facts} facts */
  async #isRenumbered(facts) {
    const { state, history } = this.#parts
    const last = state.get(`post/${facts.group}/${facts.device}`)
    return facts.n < last?.n && (await history.hasRolledBackCopy(facts))
  }

  /** The erasure of a person does not reach an admin's copy of a post. @param {string} author */
  async #isErased(author) {
    const { readers, attachment } = this.#parts
    await readers.refresh(await attachment.attached(), [author])
    return readers.of(author).isAbsent
  }

  /** The checked message inside, or undefined if it is invalid. @param {Post} post @param {boolean} wasHeld */
  async #check({ id, signed, number, bot, index, position, isForwarded }, wasHeld) {
    const { receiver, attachment, unconfirmed } = this.#parts
    const { connection } = attachment
    try {
      const entry = await receiver.check(signed)
      const say = JSON.parse(textOf(entry.object.body))
      /** @type {Facts} */
      const outside = { ...factsOf(entry), group: id, number, index, position }
      if (entry.object.type !== 'Say' || say.room !== id || outside.to !== bot)
        throw new SignetError('moved', 'The post was sent to another group')
      if (!wasHeld && !isForwarded) {
        this.#noteArrival(outside)
        unconfirmed.repeatDeletedUnsends(id, entry.index)
      }
      if (isForwarded && (await this.#isErased(outside.from))) return undefined
      if (!wasHeld && isForwarded && !(await this.#admitForwarded(outside))) return undefined
      return {
        entry,
        outside,
        box: unbase64(say.text),
        membership: typeof say.membership === 'string' ? say.membership : '',
        under: Number.isSafeInteger(say.under) ? say.under : undefined,
        charterNote: say.charters && { what: 'charter', charters: say.charters, proposal: Boolean(say.admit) },
        repeats: Array.isArray(say.repeats) ? say.repeats.filter(isHexId) : []
      }
    } catch (/** @type {any} */ cause) {
      if (!connection || connection.isOver || temporary.includes(cause.code)) throw cause
      const reason = cause.reason ?? cause.code ?? 'malformed'
      const advice = reason === 'replayed' ? 'It was delivered before, so nothing is lost.' : undefined
      this.#parts.report(
        new SignetError('unreadable', `A post of a group is invalid (${reason})`, { cause, group: id, reason, advice })
      )
    }
  }

  /** Returns false if the post has to wait for its key or its roster. @param {Post} post @param {boolean} wasHeld */
  async #open(post, wasHeld) {
    const {
      receiver,
      removals,
      messenger,
      missing,
      self,
      heldFiles,
      history,
      rosters,
      groupKeys,
      groupNotes,
      groupSync,
      charters,
      gaps
    } = this.#parts
    const { id, number, index, position } = post
    const isAfterJoining = !(position <= self.stored.joined?.old)
    const checked = await this.#check(post, wasHeld)
    if (!checked) return true
    const { entry, outside, box, membership, under, repeats, charterNote } = checked
    const refuse = (/** @type {string} */ reason, /** @type {string} */ what) =>
      void receiver.refuse(outside, reason, what)
    const isKept = wasHeld && (await history.find(outside.link))
    if (isKept) missing.remove(outside)
    if (isKept) return true

    const standing = removals.standingOf(outside)
    if (standing === 'after') return !refuse('sent_after_removal', 'A post was signed by a device after its removal')
    if (charterNote) await groupNotes.takeNote(charterNote, new Uint8Array(0), outside, standing)
    // Its box only tells its author which proposal has come back.
    if (charterNote && outside.device !== self.key) return true
    // The room forwards posts only to members, so the missing posts may have added this identity again.
    if (!membership && rosters.find(id) && gaps.mayHideReturn(id, self.permalink)) groupSync.ask(id, outside.from)
    post.key = keyNamedIn(box)
    const key = groupKeys.find(post.key)
    let wasMember = post.wasMember ? 'yes' : rosters.wasMember(id, outside)
    // Retention may have deleted the change that has added the author again. The post then waits for the roster.
    if (wasMember === 'no' && (key?.changes > changesOf(rosters.get(id)) || gaps.mayHideReturn(id, outside.from)))
      wasMember = 'unknown'
    if (wasMember === 'unknown' && post.isConfirmed) wasMember = 'unproven'
    if (wasMember === 'no') return !refuse('not_a_member', 'A post was sent after its author had left the group')
    post.wasMember = wasMember === 'yes'
    if (key?.group !== id) {
      if (wasHeld) return false
      if (membership && (await groupNotes.takeMembership(membership, outside, standing, under))) return true

      if (isAfterJoining) groupKeys.ask(id, post.key, outside.from)
      if (entry.object.file.length > 0) await this.#holdFile(outside)
      if (rosters.find(id)) refuse('not_for_this_device', 'A post is waiting for its key')
      else if (isAfterJoining) missing.add(outside, 'not_for_this_device')
      return false
    }
    /** @type {Facts} */
    let facts
    try {
      facts = { ...receiver.open(entry, box, unhex(key.secret)), group: id, number, index, position }
    } catch (/** @type {any} */ error) {
      return !refuse(error.reason ?? 'damaged', 'A post cannot be decrypted')
    }
    if (facts.from === self.permalink) facts.originalIndex = entry.index
    const isNote = facts.type === noteType
    const isRoster = isNote && readLine(facts.bytes).fields.what === 'roster'
    if (wasMember === 'unknown' && !isRoster) {
      groupSync.ask(id, facts.from)
      if (!wasHeld && entry.object.file.length > 0) await this.#holdFile(outside)
      if (!isNote) missing.add(outside, 'not_a_member')
      return false
    }
    if (!isNote && key.changes > changesOf(rosters.get(id)) && groupSync.askForMissedChange(id, facts.from)) {
      const next = charters.isAdmin(id) ? 'its members are asked' : 'its admins are asked'
      const what = `A member knows of a change of the group that has not arrived here; ${next}`
      this.#parts.report(new SignetError('withheld', what, { group: id }))
    }
    if (!isNote && key.version > charters.versionOf(id)) groupSync.ask(id, facts.from)
    missing.remove(outside)
    groupKeys.noteUse(key, facts.device)
    if (post.isForwarded && (await this.#isRenumbered(facts))) return true
    if (await history.noteRepeat(facts, repeats)) return true
    const isUnproven = wasMember === 'unproven'
    await messenger.take(
      { ...facts, fromRemovedDevice: facts.fromRemovedDevice || isUnproven },
      isUnproven && ['current', 'proven'].includes(standing) ? 'before' : standing
    )
    if (wasHeld && !(await history.find(facts.link))) heldFiles.release(facts.link)
    return true
  }
}
