// docs/protocol.md, section 17.3: reading what a room passes on.
import { keyNamedIn, noteType } from '../box.js'
import { base64, unbase64, unhex } from '../crypto.js'
import { readDelivery } from '../envelope.js'
import { SignetError } from '../errors.js'
import { factsOf } from '../message.js'
import { temporary } from '../receiver.js'
import { attempt, fingerprintOf, isGroupId, isHexId, readLine, sortable, textOf } from '../values.js'
import { rememberedMs } from './history.js'
import { changesOf, ownerOf } from './rosters.js'

/**
 * `wasMember`: its author was in the roster when it arrived. `key`: the name of its key. `isForwarded`: it came from the owner.
 * `isAsked`: it precedes the recovery of this device, and its key has been requested.
 * @typedef {{ id: string, signed: string, number: number, bot: string, index: number, position: number, wasMember?: boolean, key?: string,
 *   isForwarded?: boolean, isAsked?: boolean }} Post
 * @typedef {import('../message.js').Facts} Facts
 */

const heldMax = 1000
/** So many posts of each device are remembered by their links, for the cutoff of its owner's membership. */
const recentMax = 16

/** Durable: `post/ID`, the number of the last post; `post/ID/DEVICE`, the last posts of a device; `held/…`, posts without their key or roster. */
export class Posts {
  #device
  #isReleasing = false
  /** While the inbox is read again: the groups of which it has not shown an earlier post yet. @type {Set<string>} */
  #unseen = new Set()

  /** @param {import('../device.js').Device} device */
  constructor(device) {
    this.#device = device
  }

  /** @param {any} said @param {Facts} facts of the room's message */
  async take({ room: id, signed, number, author, file }, { from: bot, index, position }) {
    const { state, self, messenger } = this.#device
    const { rosters } = messenger.groups
    /** @type {Post} */
    const post = { id, signed, number: attempt(() => Number(number)), bot, index, position }
    const roster = rosters.find(id)
    if (roster && roster.bot !== bot) return
    const isMember = rosters.isMember(id) && !(position <= self.stored.joined?.old)
    const last = state.get(`post/${id}`)
    const hasGap = post.number > last + 1
    const hasLeftLate = hasGap && messenger.lateMembers.explainsGap(id)
    const mayRejoin = author === ownerOf(id) && roster?.counts[self.permalink] > 1 && !hasLeftLate
    if (isMember && !mayRejoin && hasGap) {
      const what = `Post ${post.number} of a group follows post ${last}, so those in between are missing`
      this.#device.report(new SignetError('withheld', what, { group: id }))
      messenger.groups.askForMissedChange(id)
    }
    state.set({ [`post/${id}`]: post.number })
    messenger.lateMembers.forward(post, file)
    await this.#openOrHold(post)
  }

  /** A post that the room has not sent to this identity (late-members.js). @param {any} note @param {Uint8Array} signed @param {Facts} facts */
  async takeForwarded({ group: id, number, index }, signed, facts) {
    const roster = isGroupId(id) && facts.from === ownerOf(id) && this.#device.messenger.groups.rosters.find(id)
    if (!roster || ![number, index].every(Number.isSafeInteger) || !(index > 0 && index < facts.index)) return
    const { position } = facts
    await this.#openOrHold({ id, signed: base64(signed), number, bot: roster.bot, index, position, isForwarded: true })
  }

  /** @param {Post} post */
  async #openOrHold(post) {
    const { state } = this.#device
    if (await this.#open(post, false)) return
    const dropped = state.under('held/').slice(0, 1 - heldMax)
    state.set({
      ...Object.fromEntries(dropped.map(([key]) => [`held/${key}`, null])),
      [`held/${sortable(post.position)}`]: post
    })
  }

  /**
   * A restored room does not list a member who was added after the backup, and forwards nothing to them until the owner repairs it.
   * It also uses its numbers again, so they show no gap. The only evidence is that the inbox has lost every earlier post.
   */
  beginRecheck() {
    const { state, self, messenger } = this.#device
    const joined = messenger.groups.rosters.all.filter(({ owner }) => owner !== self.permalink)
    this.#unseen = new Set(joined.map(({ id }) => id).filter((id) => state.get(`post/${id}`)))
  }

  /** @param {string} id */
  noteKnown(id) {
    this.#unseen.delete(id)
  }

  finishRecheck() {
    const what =
      'The inbox has lost all earlier posts of a group, so posts that are sent before its owner has been online may be missing'
    for (const id of this.#unseen) this.#device.report(new SignetError('withheld', what, { group: id }))
    this.#unseen.clear()
  }

  /** Looks again at posts that came before their key or their roster. @param {string} [id] */
  async release(id) {
    if (this.#isReleasing) return
    const { state, messenger } = this.#device
    const mayOpen = (/** @type {Post} */ post) =>
      (id ?? post.id) === post.id && (!post.key || messenger.groups.keys.find(post.key))
    this.#isReleasing = true
    try {
      // A roster among them can release the posts before it.
      for (let isAgain = true; isAgain; ) {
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
    const { self, readers } = this.#device
    const { as, read } = self.stored.joined ?? {}
    return read !== undefined && readers.of(self.permalink).able.includes(as)
  }

  /**
   * The inbox has been read to its end. The note with a group key precedes the posts that use it, so `--read` or `emptyInbox()` can have
   * deleted it while the nodes still hold a post.
   */
  askForEarlierKeys() {
    const { state, missing, messenger } = this.#device
    const unasked = state.under('held/').filter(([, { key, isAsked }]) => !isAsked && !messenger.groups.keys.find(key))
    if (unasked.length === 0 || !this.#isRecoveredWithHistory) return
    // Posts that another device has read were expected in the handover, which can have been deleted in the same way.
    for (const [, { id, signed, index }] of state.get('isHandedOver') ? [] : unasked) {
      const facts = { ...factsOf(readDelivery(unbase64(signed))[0]), group: id, index }
      if (!missing.has(facts)) missing.add(facts, 'sent_before_joining')
    }
    const earlier = missing.all.filter(({ reason }) => reason === 'sent_before_joining')
    for (const [name, post] of unasked) {
      const entries = earlier.filter(({ chat, index }) => chat === post.id && index === post.index)
      for (const { from } of entries) messenger.groups.keys.ask(post.id, post.key, from)
      if (entries.length > 0) state.set({ [`held/${name}`]: { ...post, isAsked: true } })
    }
  }

  /** The rule for read messages must not delete a file while its post waits for its key or its roster. @param {Facts} post */
  async #holdFile(post) {
    const { self, heldFiles } = this.#device
    const isUnreadable = post.position <= self.stored.joined?.old && !this.#isRecoveredWithHistory
    if (isUnreadable || !heldFiles.isUnacknowledged(post)) return
    await heldFiles.refreshRule()
    heldFiles.hold(post)
  }

  /** The names of the keys that held posts need. @returns {string[]} */
  get neededKeys() {
    return this.#device.state.under('held/').map(([, { key }]) => key)
  }

  /** The last posts that have arrived from each device of this person. @param {string} id @param {string} who */
  lastOf(id, who) {
    const { state, directory } = this.#device
    const { devices } = directory.known(who)
    const rows = state.under(`post/${id}/`).filter(([device, { from }]) => from === who || devices.includes(device))
    return Object.fromEntries(rows.map(([device, { n, recent }]) => [device, { n, recent }]))
  }

  /** Whether this post of this device has come back. @param {string} id @param {string} link */
  hasArrived(id, link) {
    const { state, self } = this.#device
    return Boolean(state.get(`post/${id}/${self.key}`)?.recent?.some(([, each]) => each === fingerprintOf(link)))
  }

  /** Whether a later post of this device has come back. @param {string} id @param {{ n: number, time: number }} post */
  isOvertaken(id, { n, time }) {
    const { state, self } = this.#device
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
    const { state, self, messenger } = this.#device
    const lane = `post/${group}/${device}`
    const last = state.get(lane)
    if (device === self.key) messenger.unconfirmed.confirm(facts)
    if (n === last?.n && position === last.position) return
    const isKnown = last?.recent?.some(([, each]) => each === fingerprintOf(link))
    if (isKnown || (n <= last?.n && !(time > last.time)))
      throw new SignetError('replayed', 'The post was already delivered')
    const recent = [...(last?.recent ?? []), [n, fingerprintOf(link)]].slice(-recentMax)
    state.set({ [lane]: { n, position, from, recent, time: Math.max(time, last?.time ?? 0) } })
  }

  /** Returns whether a forwarded post is to be opened. It may arrive after later posts of its device. @param {Facts} facts */
  async #admitForwarded(facts) {
    const { group, device, n, link, position, time } = facts
    const { state, receiver, messenger, clock } = this.#device
    const known = await messenger.history.find(link)
    if (known) return known.position === position // After a crash, the last message is delivered again.
    const lane = `post/${group}/${device}`
    const last = state.get(lane)
    // A crash can also come after the arrival is stored, and before the post is.
    if (last?.recent?.some(([, each]) => each === fingerprintOf(link)))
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
    const { state, messenger } = this.#device
    const last = state.get(`post/${facts.group}/${facts.device}`)
    return facts.n < last?.n && (await messenger.history.hasRolledBackCopy(facts))
  }

  /** The erasure of a person does not reach the owner's copy of a post. @param {string} author */
  async #isErased(author) {
    const { readers, attachment } = this.#device
    await readers.refresh(await attachment.attached(), [author])
    return readers.of(author).isAbsent
  }

  /** The checked message inside, or undefined if it is invalid. @param {Post} post @param {boolean} wasHeld */
  async #check({ id, signed, number, bot, index, position, isForwarded }, wasHeld) {
    const { receiver, attachment, messenger } = this.#device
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
        messenger.unconfirmed.repeatDeletedUnsends(id, entry.index)
      }
      if (isForwarded && (await this.#isErased(outside.from))) return undefined
      if (!wasHeld && isForwarded && !(await this.#admitForwarded(outside))) return undefined
      return {
        entry,
        outside,
        box: unbase64(say.text),
        membership: typeof say.membership === 'string' ? say.membership : '',
        repeats: Array.isArray(say.repeats) ? say.repeats.filter(isHexId) : []
      }
    } catch (cause) {
      if (!connection || connection.isOver || temporary.includes(cause.code)) throw cause
      const reason = cause.reason ?? cause.code ?? 'malformed'
      const advice = reason === 'replayed' ? 'It was delivered before, so nothing is lost.' : undefined
      this.#device.report(
        new SignetError('unreadable', `A post of a group is invalid (${reason})`, { cause, group: id, reason, advice })
      )
    }
  }

  /** False: it has to wait for its key or its roster. @param {Post} post @param {boolean} wasHeld */
  async #open(post, wasHeld) {
    const { receiver, removals, messenger, missing, self, heldFiles } = this.#device
    const { groups, history } = messenger
    const { id, number, index, position } = post
    const checked = await this.#check(post, wasHeld)
    if (!checked) return true
    const { entry, outside, box, membership, repeats } = checked
    const refuse = (/** @type {string} */ reason, /** @type {string} */ what) =>
      void receiver.refuse(outside, reason, what)
    const isKept = wasHeld && (await history.find(outside.link))
    if (isKept) missing.remove(outside)
    if (isKept) return true

    const standing = removals.standingOf(outside)
    if (standing === 'after') return !refuse('sent_after_removal', 'A post was signed by a device after its removal')
    const wasMember = post.wasMember ? 'yes' : groups.rosters.wasMember(id, outside)
    if (wasMember === 'no') return !refuse('not_a_member', 'A post was sent after its author had left the group')
    post.wasMember = wasMember === 'yes'
    post.key = keyNamedIn(box)
    const key = groups.keys.find(post.key)
    if (key?.group !== id) {
      if (wasHeld) return false
      if (membership && (await groups.takeMembership(membership, outside, standing))) return true

      if (!(position <= self.stored.joined?.old)) groups.keys.ask(id, post.key, outside.from)
      if (entry.object.file.length > 0) await this.#holdFile(outside)
      if (groups.rosters.find(id)) refuse('not_for_this_device', 'A post is waiting for its key')
      else if (!(position <= self.stored.joined?.old)) missing.add(outside, 'not_for_this_device')
      return false
    }
    /** @type {Facts} */
    let facts
    try {
      facts = { ...receiver.open(entry, box, unhex(key.secret)), group: id, number, index, position }
    } catch (error) {
      return !refuse(error.reason ?? 'damaged', 'A post cannot be decrypted')
    }
    if (facts.from === self.permalink) facts.originalIndex = entry.index
    const isNote = facts.type === noteType
    const isRoster = isNote && facts.from === ownerOf(id) && readLine(facts.bytes).fields.what === 'roster'
    if (wasMember === 'unknown' && !isRoster) {
      groups.askOwner(id)
      if (!wasHeld && entry.object.file.length > 0) await this.#holdFile(outside)
      if (!isNote && !(position <= self.stored.joined?.old)) missing.add(outside, 'not_a_member')
      return false
    }
    if (!isNote && key.changes > changesOf(groups.rosters.find(id)) && groups.askForMissedChange(id)) {
      const next = ownerOf(id) === self.permalink ? 'its members are asked' : 'its owner is asked'
      const what = `A member knows of a change of the group that has not arrived here; ${next}`
      this.#device.report(new SignetError('withheld', what, { group: id }))
    }
    missing.remove(outside)
    groups.keys.noteUse(key, facts.device)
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
