import { Answered } from './answered.js'
import { makeBox, privateType } from './box.js'
import { completedCopy } from './copies.js'
import { base64, hex, join, unbase64, unhex } from './crypto.js'
import { batchMessagesMax, bodyBytesMax, isTooLong, makeBatch, makeBody } from './envelope.js'
import { SignetError } from './errors.js'
import { restrictedType } from './lineage.js'
import { newChanges, sortable } from './values.js'

/** The shortest pause before a message leaves again. */
const secondTryMs = 500
/** Nothing of the batch was taken, or nobody knows: the same bytes again, later. */
export const temporary = ['rate_limited', 'overloaded', 'disk_full', 'no_quorum', 'not_leader', 'unknown_outcome']
/** However long a node asks us to wait: the next one may be another. */
const delayMsMax = 30000

/** After this time the keys of a waiting message are compared with the recipients' devices again. */
export const keysMsMax = 5000

export const hasOldKeys = ({ sealed, outcome }, now) => Boolean(sealed) && !outcome && !(Math.abs(now - sealed.at) < keysMsMax)

/** What a message that was waiting in a restored store is refused with. */
export const mayHaveBeenSent = ({ to, tag }) => new SignetError('fork', `The message to ${to} was in a backup, and may have been sent since`, { to, tag })

/** Rows go through one assignment, because V8 never optimises one that always gets the same computed key. */
function withRow (key, value, changes = newChanges()) {
  changes[key] = value
  return changes
}

/**
 * Messages on their way, and the lanes on which they leave. Decides; the caller stores, publishes and reads the clock.
 *
 * What is durable: each message from `add` until its outcome, and for each recipient the number and link of the last
 * message that the node has taken. The next number of a lane, and with it every byte of a body, follows from these two.
 * So the same messages get the same numbers and bytes after any crash, and whoever sends them again is told `duplicate`.
 *
 * An outcome is a node's word. So messages are kept beyond it until there is proof (answered.js). If it turns out to be untrue
 * they leave again, in the same order and hence with the same bytes: none is lost, and none counts twice.
 *
 * A message with `isOpen` has never left: whether it is private, and for which keys, is decided when its turn comes.
 * One that may have left is encrypted again if its recipients change. The cluster may still accept the bytes that left before, so
 * their keys are kept in `earlier`, newest first, and the end of the lane tells which version it was.
 */
export class Outbox {
  #author
  #device
  #messages = new Map()  // id → message, in the order of the ids
  #answered
  #lanes = new Map()     // recipient in hex → {n, link} of the last message taken
  #before               // recipient → where its lane was before it began again at a node's word, until there is proof
  #wentBack = new Set()  // recipients, since the last batch was made
  #leftOut = newChanges()  // what to store, with the next receipt, about erased messages that are not sent again
  #erasures = new Map()  // link of a message that is sent again → whether the cluster knows it as erased
  #lastId = 0
  #heldUntil = 0
  #delayMs = secondTryMs

  /** saved: {messages: [[id, stored]], answered: the same, lanes: [[recipient, {n, link}]]}, in order of the ids. */
  constructor (author, device, saved) {
    this.#author = author
    this.#device = device
    for (const [id, stored] of saved.messages) {
      this.#lastId = Number(id)
      this.#messages.set(id, { ...stored, id, notBefore: 0, isSecondTry: false, isOfEarlierRun: true })
    }
    for (const [recipient, { n, link }] of saved.lanes) this.#lanes.set(recipient, { n, link: unhex(link) })
    this.#before = new Map(saved.before ?? [])
    this.#answered = new Answered(saved.answered ?? [])
    this.#lastId = Math.max(this.#lastId, this.#answered.lastId)
    this.#sendAgain(this.#answered.beyond((to) => this.#lanes.get(to)?.n ?? 0))
  }

  /** Messages that have no outcome yet. */
  get size () {
    return [...this.#messages.values()].filter(({ outcome, isQuiet }) => !outcome && !isQuiet).length
  }

  /** A waiting message. */
  find (id) {
    return this.#messages.get(id)
  }

  /** Whether the condition holds for a waiting message. */
  some (condition) {
    return [...this.#messages.values()].some(condition)
  }

  /** Messages with an outcome that has turned out to be untrue take their place in the order again. */
  #sendAgain (messages) {
    if (messages.length === 0) return false
    for (const message of messages) this.#messages.set(message.id, { ...message, notBefore: 0, isSecondTry: false })
    this.#messages = new Map([...this.#messages].sort(([a], [b]) => a < b ? -1 : 1))
    return true
  }

  /** An accepted message of which there ought to be proof from `askAt` on: {to, n, link, index, askAt}, or undefined. */
  unproven (now) {
    return this.#answered.unproven(now)
  }

  askLater (message, now) {
    this.#answered.askLater(message, now)
  }

  /** There is proof of this one, and so of those before it in its lane. Returns what to store. */
  prove (message) {
    return { ...this.#answered.forget(message.to, message.n), ...this.#before.delete(message.to) && { [`before/${message.to}`]: null } }
  }

  /** Returns what to store. */
  markErased (link) {
    for (const message of this.#messages.values()) message.isErased ||= message.link === link || undefined
    return this.#answered.markErased(link)
  }

  /** The links of the messages that are sent again, of which the cluster has not said yet whether they were erased. */
  uncheckedResends () {
    const links = []
    for (const { outcome, link } of this.#messages.values()) if (outcome === 'accepted' && !this.#erasures.has(link)) links.push(link)
    return links
  }

  /** Their recipients or the person's other devices may have erased them. */
  noteErasures (asked, erased) {
    for (const link of asked) this.#erasures.set(link, erased.includes(link))
  }

  forgetErasures () {
    this.#erasures.clear()
  }

  /** The node has no such message although one said that it was accepted. What its lane lacks leaves again. Returns what to store. */
  disprove ({ to }) {
    const first = this.#answered.firstAccepted(to)
    return (first && this.#goBack(to, first.n)) ?? {}
  }

  /** A restore has lost the messages behind `tail`. They leave again. Returns what to store, or undefined if some are not here any more. */
  resendAfter (to, tail) {
    return this.#goBack(to, tail.n + 1)
  }

  /** The lane goes on from number n again. Returns what to store, or undefined if these messages are not here any more. */
  #goBack (to, n) {
    const messages = this.#answered.takeBack(to, n)
    if (!this.#sendAgain(messages)) return undefined
    return this.#moveLane(to, { n: n - 1, link: messages[0].previous })
  }

  #moveLane (to, { n, link }) {
    this.#lanes.set(to, { n, link: unhex(link) })
    this.#wentBack.add(to)
    return { [`lane/${to}`]: { n, link } }
  }

  /**
   * The node's lane ends at `tail`, and messages behind it are not here any more: the cluster was restored. Those that are here get the next
   * numbers. Returns what to store and the error to report, or undefined if the lane does not end earlier after all.
   */
  resume (to, tail) {
    const lane = this.#lanes.get(to)
    if (!(tail.n < lane?.n)) return undefined
    const kept = this.#answered.takeAfter(to, tail.n)
    const before = this.#before.get(to) ?? { ...kept.length > 0 ? { n: kept[0].n - 1, link: kept[0].previous } : { n: lane.n, link: hex(lane.link) }, resumed: tail.n }
    const lost = `n = ${tail.n + 1} to ${kept.length > 0 ? kept[0].n - 1 : lane.n}`
    this.#before.set(to, before)
    this.#sendAgain(kept)
    return {
      changes: { ...this.#moveLane(to, tail), [`before/${to}`]: before },
      error: new SignetError('gap', `The cluster has lost the accepted messages ${lost} for the recipient ${to}`, { to })
    }
  }

  /** The node that made a lane begin again did not tell the truth. Its messages get the numbers back that they had. Returns what to store. */
  #undoResume (to) {
    const { resumed, ...lane } = this.#before.get(to)
    this.#before.delete(to)
    this.#sendAgain(this.#answered.takeAfter(to, resumed))
    return { ...this.#moveLane(to, lane), [`before/${to}`]: null }
  }

  /** message: {to, type, contentType, body, thread, replyTo, time, expires, tag}, bytes in base64. Returns its id and what to store. */
  add (message, isOfEarlierRun = false) {
    const id = sortable(++this.#lastId)
    this.#messages.set(id, { ...message, id, notBefore: 0, isSecondTry: false, isOfEarlierRun })
    return { id, changes: withRow(`out/${id}`, message) }
  }

  /** The next messages about which something is to be decided. */
  undecided (now) {
    if (this.#messages.size === 0) return []
    const all = [...this.#messages.values()]
    const held = new Set(all.filter(({ notBefore }) => notBefore > now).map(({ to }) => to))
    return all.filter((each) => (each.isOpen || hasOldKeys(each, now)) && !held.has(each.to)).slice(0, batchMessagesMax)
  }

  /** Returns what to store. */
  decide (message, how) {
    const { id, notBefore, isSecondTry, isOfEarlierRun, ...stored } = Object.assign(message, how, { isOpen: undefined })
    return withRow(`out/${id}`, stored)
  }

  /** Gives up a message that has never left. Returns what to store. */
  drop ({ id }) {
    this.#messages.delete(id)
    return this.#dropCopy(id, withRow(`out/${id}`, null))
  }

  /** The copy that waits for the link of this message (copies.js). */
  #copyOf (id) {
    const next = this.#messages.get(sortable(Number(id) + 1))
    return next?.copyOf === id ? next : undefined
  }

  #dropCopy (id, changes) {
    const copy = this.#copyOf(id)
    return copy && this.#messages.delete(copy.id) ? withRow(`out/${copy.id}`, null, changes) : changes
  }

  /**
   * Compares a lane with its end at the node. `floor`: its end before we last took a node's word for it, if nothing has
   * been accepted since. Any other lane that is too long is left to `judge`, which sends the lost messages again or reports them.
   * A lane of the same length holds other messages if both the store and the cluster were restored.
   * Undefined: messages under way have to be answered first. With `from`, the lane has moved from there; `doubtful` may have been sent.
   * @returns {{ from?: number, doubtful?: any[] } | undefined}
   */
  meet (to, tail, floor) {
    const { n: from = 0, link = new Uint8Array(0) } = this.#lanes.get(to) ?? {}
    const messages = [...this.#messages.values()].filter((each) => each.to === to)
    if (tail.link === hex(link) && tail.n === from) return {}
    if ((tail.n < from && !(tail.n >= floor)) || this.#answered.isRefused(tail.link)) return {}
    if (messages.some(({ isOpen }) => !isOpen)) return undefined
    this.#lanes.set(to, { n: tail.n, link: unhex(tail.link) })
    return { from, doubtful: tail.n >= from ? messages.filter(({ isOfEarlierRun }) => isOfEarlierRun) : [] }
  }

  /** The keys of these waiting messages are compared with their recipients' devices before they leave. */
  doubtKeys (to = undefined) {
    for (const message of this.#messages.values()) if (message.sealed && (to ?? message.to) === message.to) message.sealed.at = 0
  }

  /** The waiting messages that the node's lane holds already, each with the key under which it was accepted: Map of message → key. */
  findAccepted (to, tail, cluster) {
    const start = this.#lanes.get(to) ?? { n: 0, link: new Uint8Array(0) }
    const messages = [...this.#messages.values()].filter((each) => each.to === to).slice(0, Math.max(0, tail.n - start.n))
    const versions = start.n + messages.length === tail.n ? 1 + Math.max(-1, ...messages.map(({ earlier = [] }) => earlier.length)) : 0
    for (let age = 0; age < versions; ++age) {
      const keys = new Map(messages.map((each) => [each, [each.sealed, ...each.earlier ?? []].slice(0, age + 1).at(-1)]))
      let lane = start
      for (const [message, sealed] of keys) lane = { n: lane.n + 1, link: this.#makeBody({ ...message, sealed }, cluster, lane).link }
      if (hex(lane.link) === tail.link) return keys
    }
    return new Map()
  }

  /** Gives up the copies of expired messages that wait for proof. Returns what to store. */
  dropExpired (now) {
    return this.#answered.dropExpired(now)
  }

  #makeBody (message, clusterId, lane) {
    const { type, contentType, thread, replyTo, sealed, group, file = '', version, membership, repeats, forDevice, quiet, admit, charters, under } = message
    const object = { type, contentType, body: unbase64(message.body), file: unhex(file) }
    if (version) Object.assign(object, { permalink: unhex(version.permalink), version: version.number, link: unhex(version.link), previous: unhex(version.previous) })
    const place = { n: lane.n + 1, previous: lane.link, timeMs: message.time, expiresMs: message.expires, clusterId, author: this.#author, recipient: unhex(message.to) }
    if (!sealed) return makeBody({ ...place, object, thread: unhex(thread), replyTo: unhex(replyTo) })
    const key = { secret: unbase64(sealed.secret), head: unbase64(sealed.head) }
    const box = makeBox(key, { signingKey: this.#device.publicKey, ...place }, { type, contentType, thread, replyTo, bytes: object.body })
    // Stored data: a post of 0.4.0 that may have left must keep its bytes, with `membership`, `admit`, `charters` and `under`.
    const outside = group
      ? { type: 'Say', contentType: '', body: join(JSON.stringify({ room: group, text: base64(box), membership, repeats, quiet, admit, charters, under, version: sealed.version })) }
      : { type: privateType, contentType: forDevice ? restrictedType : membership ?? (quiet && 'quiet'), body: box }
    return makeBody({ ...place, object: { ...object, ...outside } })
  }

  /** The next batch: {root, bytes, messages: [{message, n, link}], changes: what to store first}, or null if nothing may leave now. */
  next (cluster, bytesMax, now, bytesWithCopyMax = bytesMax) {
    if (this.#heldUntil > now || this.#messages.size === 0) return null
    this.#wentBack.clear()
    const tails = new Map()
    const held = new Set()
    const made = []
    let bytes = 1024
    let hasGroupKey = false
    const changes = newChanges()
    for (const message of this.#messages.values()) {
      const original = message.copyOf !== undefined && made.at(-1)?.message.id === message.copyOf && made.at(-1)
      if (held.has(message.to) || message.isOpen || (message.copyOf && !original) || message.notBefore > now || (message.sealed?.at === 0 && !message.outcome)) {
        held.add(message.to)  // later ones of the lane wait with it
        continue
      }
      // A post must not be accepted in a batch in which the notes with its key are refused, as after a restore.
      if (message.group && hasGroupKey) break
      hasGroupKey ||= message.isGroupKey
      const lane = tails.get(message.to) ?? this.#lanes.get(message.to) ?? { n: 0, link: new Uint8Array(0) }
      const completed = original && completedCopy(message, { link: hex(original.link), n: original.n, private: Boolean(original.message.sealed) })
      const { body, link } = this.#makeBody(completed ? { ...message, ...completed } : message, cluster, lane)
      // After a restore the cluster recognises an erased message by its link, so it must not get another number.
      if ((message.isErased || this.#erasures.get(message.link)) && hex(link) !== message.link) {
        this.#messages.delete(message.id)
        this.#leftOut[`answered/${message.id}`] = null
        continue
      }
      bytes += body.length + 8
      const copy = this.#copyOf(message.id)
      const lacksRoom = made.length + (copy ? 2 : 1) > batchMessagesMax || bytes + (copy ? body.length : 0) > (original ? bytesWithCopyMax : bytesMax)
      if (made.length > 0 && (lacksRoom || copy?.isOpen)) break
      if (completed) Object.assign(changes, this.decide(message, completed), this.decide(original.message, { copiedAs: completed.copied }))
      tails.set(message.to, { n: lane.n + 1, link })
      made.push({ message, n: lane.n + 1, previous: lane.link, body, link })
    }
    return made.length === 0 ? null : { messages: made, changes, ...makeBatch(this.#device, made) }
  }

  /** When something that waits may leave, or undefined. */
  wakeAt (now) {
    let first = this.#heldUntil > now ? this.#heldUntil : Infinity
    for (const { notBefore } of this.#messages.values()) if (notBefore > now) first = Math.min(first, notBefore)
    return first < Infinity ? first : undefined
  }

  /**
   * Takes in what a receipt says of a batch. Returns what to store, and the messages that have come to their end:
   * [{message, n, link, index, status: 'accepted' | 'duplicate'} or {message, error}]. All others stay, and leave again.
   * `delayed` names why nothing was taken for now; `untrue` are errors that say which earlier outcomes were not.
   * `behind` are the recipients whose lanes may have to `resume`.
   */
  judge (batch, receipt, now) {
    if (temporary.includes(receipt.problem)) {
      this.#heldUntil = now + Math.min(Math.max(receipt.retryAfterMs, this.#delayMs), delayMsMax)
      this.#delayMs = Math.min(this.#delayMs * 2, delayMsMax)
      return { changes: {}, ended: [], untrue: [], behind: [], delayed: receipt.problem }
    }
    this.#delayMs = secondTryMs
    const changes = this.#leftOut
    this.#leftOut = newChanges()
    const ended = []
    const untrue = []
    const behind = []
    const interrupted = new Set()  // lanes of which this batch held a message that was not taken
    const end = ({ message, n, previous, link }, how) => {
      this.#messages.delete(message.id)
      this.#dropCopy(message.id, withRow(`out/${message.id}`, null, changes))
      this.#answered.add(message, { n, previous: hex(previous), link: how.link ?? hex(link) }, how, changes)
      if (message.outcome === 'refused' && !how.error) {
        untrue.push(new SignetError('untrue', `The message to ${message.to} was reported as refused, but the cluster has it as n = ${n}`,
          { to: message.to, tag: message.tag, link: hex(link) }))
      }
      // What has had its outcome has none again, unless it was accepted, and is not after all.
      if (!message.outcome || (message.outcome === 'accepted' && how.error)) ended.push({ message, ...how })
    }
    batch.messages.forEach((sent, i) => {
      const { message, n, link } = sent
      if (this.#wentBack.has(message.to)) return  // it leaves again, or those before it would get numbers behind it
      const { code, index, expected } = receipt.outcomes[i] ?? { code: receipt.problem }
      if (code === 'accepted' || code === 'duplicate') {
        this.#lanes.set(message.to, { n, link })
        const outcome = { n, link: hex(link), index, status: code }
        withRow(`lane/${message.to}`, { n, link: outcome.link }, changes)
        return end(sent, outcome)
      }
      const isFirst = !interrupted.has(message.to)
      interrupted.add(message.to)
      if (code === 'gap' && !isFirst) return  // gets the number that has become free
      if (code === 'gap' && expected > 0) {
        const lane = this.#goBack(message.to, expected)
        if (lane) {
          this.#heldUntil = now + secondTryMs
          untrue.push(new SignetError('untrue', `The node does not have n = ${expected} to ${message.to}, which was reported as accepted`, { to: message.to }))
          return Object.assign(changes, lane)
        }
        if (expected < n) {
          this.#heldUntil = now + secondTryMs
          return behind.push(message.to)
        }
      }
      if (code === 'fork' && message.earlier && !message.hasForked) {
        message.hasForked = true
        this.#heldUntil = now + secondTryMs
        this.#wentBack.add(message.to)
        return this.doubtKeys(message.to)
      }
      if (code === 'fork' && this.#before.has(message.to)) {
        this.#heldUntil = now + secondTryMs
        return Object.assign(changes, this.#undoResume(message.to))
      }
      // A message that was said to be refused may stand under this number.
      if (code === 'fork' && this.#sendAgain(this.#answered.takeRefused(message.to, n))) {
        this.#heldUntil = now + secondTryMs
        return
      }
      if (code === 'rate_limited') {
        message.notBefore = now + Math.min(Math.max(receipt.retryAfterMs, secondTryMs), delayMsMax)
      } else {
        const what = `The message to ${message.to} was refused (${code}${expected ? `, the node expects n = ${expected}` : ''})`
        end(sent, { error: new SignetError(code, what, { to: message.to, tag: message.tag }) })
      }
    })
    return { changes, ended, untrue, behind }
  }

  /** Throws if the message could never be sent. */
  check (message) {
    const lane = { n: Number.MAX_SAFE_INTEGER - 1, link: new Uint8Array(32) }
    const isLarge = message.body.length > bodyBytesMax && this.#makeBody(message, new Uint8Array(16).fill(1), lane).body.length > bodyBytesMax
    if (isLarge || [message.type, message.contentType].some(isTooLong)) {
      throw new SignetError('too_large', `The message to ${message.to} is too large`)
    }
  }
}
