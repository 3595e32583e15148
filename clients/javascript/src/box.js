// docs/protocol.md, sections 16.1 and 16.3: key announcements and boxes (encrypted message bodies).
import { equal, hash, hex, join, lock, number, random, seal, unhex, unlock, verifies } from './crypto.js'
import { bodyBytesMax, isId } from './envelope.js'
import { SignetError } from './errors.js'
import { attempt, inParts, numberOf } from './values.js'

/**
 * @typedef {{ clusterId: Uint8Array, author: Uint8Array, recipient: Uint8Array, signingKey: Uint8Array, timeMs: number,
 *   n?: number, previous?: Uint8Array, expiresMs?: number }} Place
 * @typedef {{ type: string, contentType?: string, thread?: string, replyTo?: string, bytes: Uint8Array }} Contents
 * @typedef {{ secret: Uint8Array, head: Uint8Array }} BoxKey
 * @typedef {{ step: number, time: number, reads: number, key: string }} Reader
 */

export const privateType = 'signet.private'
export const noteType = 'signet.note'
export const readsBoxes = 1
export const readsNotes = 2
export const readsCharters = 4
export const readsRecords = 8
/** For an unused invitation, the bits above these hold its lifetime in minutes. */
export const readsFlagBits = 8

const [forDevices, forGroup] = [1, 2]
const slotBytes = 4 + 80
const frameBytes = 32 + 16
const strictUtf8 = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true })

/** @type {(reason: string) => never} */
const refuse = (reason) => {
  throw new SignetError('unreadable', `A private message cannot be decrypted (${reason})`, { reason })
}

/** @type {(device: import('./self.js').Pair, cluster: Uint8Array, who: string, reader: Reader) => Uint8Array} */
export function makeReader(device, cluster, who, { step, time, reads, key }) {
  const payload = join(
    [1],
    unhex(who),
    device.publicKey,
    number(step, 8),
    number(time, 8),
    number(reads, 4),
    unhex(key)
  )
  return join(payload, device.sign('reader', cluster, payload))
}

/** Undefined unless a device has signed it for this person and cluster. @type {(raw: Uint8Array, cluster: Uint8Array, who: string) => (Reader & { device: string }) | undefined} */
export function readReader(raw, cluster, who) {
  const at = raw.subarray.bind(raw)
  if (
    raw.length !== 181 ||
    raw[0] !== 1 ||
    hex(at(1, 33)) !== who ||
    !verifies(at(33, 65), 'reader', at(117), cluster, at(0, 117))
  )
    return undefined
  return {
    device: hex(at(33, 65)),
    step: numberOf(at(65, 73)),
    time: numberOf(at(73, 81)),
    reads: numberOf(at(81, 85)),
    key: hex(at(85, 117))
  }
}

/** @param {Place} place */
export const placeBytes = ({ clusterId, author, recipient, signingKey, n = 0, previous, timeMs, expiresMs = 0 }) =>
  join(
    clusterId,
    author,
    recipient,
    signingKey,
    number(n, 8),
    previous?.length ? previous : new Uint8Array(32),
    number(timeMs, 8),
    number(expiresMs, 8)
  )

/**
 * A public key of small order affects only the device that has published it: its slot is filled with zeros.
 * @type {(readingKeys: string[], secret?: Uint8Array) => BoxKey}
 */
export function keyForDevices(readingKeys, secret = random(32)) {
  const slots = readingKeys
    .map(unhex)
    .map((key) => join(key.subarray(0, 4), attempt(() => seal(secret, key)) ?? new Uint8Array(80)))
  return { secret, head: join([forDevices, slots.length], ...slots) }
}

export const nameOfKey = (/** @type {Uint8Array} */ secret) => hex(hash('private-name', secret).subarray(0, 16))
export const keyNamedIn = (/** @type {Uint8Array} */ box) => hex(box.subarray(1, 17))
/** @type {(secret: Uint8Array) => BoxKey} */
export const keyForGroup = (secret) => ({ secret, head: join([forGroup], unhex(nameOfKey(secret)), random(16)) })

/** @type {(key: BoxKey, place: Place, contents: Contents) => Uint8Array} */
export function makeBox({ secret, head }, place, { type, contentType = '', thread = '', replyTo = '', bytes }) {
  const plain = join(
    ...[join(type), join(contentType), unhex(thread), unhex(replyTo)].flatMap((field) => [[field.length], field]),
    bytes,
    [0x80]
  )
  const unit = plain.length <= 256 ? 256 : 2 ** (28 - Math.clz32(plain.length))
  const size = Math.min(Math.ceil(plain.length / unit) * unit, bodyBytesMax - 512 - head.length - frameBytes)
  const bound = join(secret, placeBytes(place), head)
  return join(
    head,
    hash('private-check', bound),
    lock(hash('private-key', bound), join(plain, new Uint8Array(Math.max(0, size - plain.length))))
  )
}

/** @type {(padded: Uint8Array) => Contents} */
export function readContents(padded) {
  const end = padded.findLastIndex((byte) => byte !== 0)
  let at = 0
  const field = () => (at + padded[at] < end ? padded.subarray(at + 1, (at += 1 + padded[at])) : refuse('bad_contents'))
  const text = (raw = field()) =>
    (raw.length <= 128 && !raw.includes(0) ? attempt(() => strictUtf8.decode(raw)) : undefined) ??
    refuse('bad_contents')
  const link = (raw = field()) => (raw.length === 0 || isId(raw) ? hex(raw) : refuse('bad_contents'))
  if (padded[end] !== 0x80) refuse('bad_contents')
  return { type: text(), contentType: text(), thread: link(), replyTo: link(), bytes: padded.slice(at, end) }
}

/** @type {(box: Uint8Array) => Uint8Array[]} */
const slotsOf = (box) => inParts(box.subarray(2, 2 + box[1] * slotBytes), slotBytes)
/** @type {(slot: Uint8Array, publicKey: Uint8Array) => boolean} */
const isSlotOf = (slot, publicKey) => equal(publicKey.subarray(0, 4), slot.subarray(0, 4))
/** Whether a box for devices names this encryption key. @type {(box: Uint8Array, publicKey: Uint8Array) => boolean} */
export const isEncryptedTo = (box, publicKey) => slotsOf(box).some((slot) => isSlotOf(slot, publicKey))

/** The names of the encryption keys in a box for devices. @type {(box: Uint8Array) => string[]} */
export const keyNamesIn = (box) => slotsOf(box).map((slot) => hex(slot.subarray(0, 4)))
/** The head and the check of a box for devices. @type {(box: Uint8Array) => Uint8Array} */
export const headOf = (box) => box.subarray(0, 2 + box[1] * slotBytes + 32)
/** Whether this head and check were made with this key for this place. @type {(secret: Uint8Array, head: Uint8Array, place: Place) => boolean} */
export const isKeyOf = (secret, head, place) =>
  head.length === 2 + head[1] * slotBytes + 32 &&
  equal(head.subarray(-32), hash('private-check', join(secret, placeBytes(place), head.subarray(0, -32))))

/** The key of a box for devices. @type {(box: Uint8Array, pairs: import('./reading-keys.js').ReadingPair[]) => Uint8Array} */
export function unseal(box, pairs) {
  let problem = 'not_for_this_device'
  for (const slot of slotsOf(box)) {
    for (const pair of pairs.filter(({ publicKey }) => isSlotOf(slot, publicKey))) {
      const secret = pair.unseal(slot.subarray(4))
      if (secret) return secret
      problem = 'bad_key'
    }
  }
  return refuse(problem)
}

/**
 * Throws `unreadable`, whose `reason` names what is wrong.
 * @type {(box: Uint8Array, place: Place, keys: { pairs?: import('./reading-keys.js').ReadingPair[], ofGroup?: Uint8Array, ofObject?: Uint8Array[] }) => Contents}
 */
export function openBox(box, place, { pairs = [], ofGroup, ofObject = [] }) {
  const isOfGroup = box[0] === forGroup
  if (box.length > 0 && box[0] !== forDevices && !isOfGroup) refuse('unknown_format')
  if (isOfGroup && !(ofGroup && nameOfKey(ofGroup) === keyNamedIn(box))) refuse('not_for_this_device')
  const headBytes = isOfGroup ? 33 : 2 + box[1] * slotBytes
  if (!(isOfGroup || (box[1] >= 1 && box[1] <= 32)) || box.length < headBytes + frameBytes) refuse('truncated')
  const head = box.subarray(0, headBytes)
  const bound = (/** @type {Uint8Array} */ secret) => join(secret, placeBytes(place), head)
  const fits = (/** @type {Uint8Array} */ secret) =>
    equal(box.subarray(headBytes, headBytes + 32), hash('private-check', bound(secret)))
  const secret = isOfGroup && ofGroup ? ofGroup : (ofObject.find(fits) ?? unseal(head, pairs))
  if (!fits(secret)) refuse('moved')
  return readContents(unlock(hash('private-key', bound(secret)), box.subarray(headBytes + 32)) ?? refuse('damaged'))
}
