// docs/protocol.md, section 2.6: the identity version that removes a device states what the device had sent by then.
import { asReadingKey, hash, hex, join, number, readingPair, sharedKey, unhex } from './crypto.js'
import { attempt, fingerprintOf, inParts, numberOf } from './values.js'

/**
 * @typedef {{ to: string, n: number, link: string }} Tail
 * @typedef {{ revision: number, root: string }} SnapshotId
 *
 * When a message was signed, relative to the removal of its device:
 *   current  The device has not been removed.
 *   proven   The removal names this very message.
 *   before   Its number is below that of the message that the removal names.
 *   after    The removal excludes it.
 *   unknown  The removal says nothing about it.
 * @typedef {'current' | 'proven' | 'before' | 'after' | 'unknown'} Standing
 */

const headBytes = 32 + 8 + 16 + 1
const entryBytes = 8 + 8 + 16
/** Every reader of the identity downloads the entries of all its removals. */
const entriesMax = 64
/** Further links get only the space that the lanes leave. */
const linksAheadMax = 16

/** @type {(device: string, secret: Uint8Array) => string} */
const tagOf = (device, secret) => hex(hash('cutoff', unhex(device), secret).subarray(0, 8))
/** @type {(id: string) => Uint8Array} */
const shortBytes = (id) => unhex(fingerprintOf(id).padEnd(32, '0'))

/**
 * Identities are public, so the entry for a lane to another person is tagged with a key that only a device of that person can compute.
 * @param {string} device the one that is removed
 * @param {{ snapshot: SnapshotId, links: string[], open: Tail[], hidden: (Tail & { devices: string[] })[],
 *   isComplete: boolean, bytesMax: number }} what
 *   `links`: of versions of groups, the most important first. `open`: lanes whose entries anybody may find.
 */
export function makeCutoff(device, { snapshot, links, open, hidden, isComplete, bytesMax }) {
  const pair = readingPair()
  /** @type {(secret: Uint8Array, tail: { n: number, link: string }) => Uint8Array} */
  const entry = (secret, { n, link }) => join(unhex(tagOf(device, secret)), number(n, 8), shortBytes(link))
  const single = (/** @type {string} */ link) => entry(unhex(link), { n: 0, link })
  const entries = [
    ...open.map((tail) => entry(unhex(tail.to), tail)),
    ...links.slice(0, linksAheadMax).map(single),
    ...hidden.flatMap((tail) => tail.devices.map((each) => entry(sharedKey(asReadingKey(each), pair.secret), tail)))
  ]
  const count = Math.min(entriesMax, Math.floor((bytesMax - headBytes) / entryBytes))
  if (count < 0) return undefined
  const flags = [Number(isComplete && entries.length <= count)]
  return join(
    pair.publicKey,
    number(snapshot.revision, 8),
    shortBytes(snapshot.root),
    flags,
    ...[...entries, ...links.slice(linksAheadMax).map(single)].slice(0, count)
  )
}

/** @param {Uint8Array | undefined} raw */
export function readCutoff(raw) {
  if (!raw || raw.length < headBytes || (raw.length - headBytes) % entryBytes !== 0) return undefined
  const entries = inParts(raw.subarray(headBytes), entryBytes).map((each) => ({
    tag: hex(each.subarray(0, 8)),
    n: numberOf(each.subarray(8, 16)),
    link: hex(each.subarray(16))
  }))
  return {
    publicKey: raw.subarray(0, 32),
    snapshot: { revision: numberOf(raw.subarray(32, 40)), root: hex(raw.subarray(40, 56)) },
    isComplete: raw[56] === 1,
    entries
  }
}

/**
 * The cutoff in the identity version that removed this device.
 * @param {{ devices: string[], cutoff?: Uint8Array }[]} versions @param {string} device
 */
export function cutoffOf(versions, device) {
  const last = versions.findLastIndex(({ devices }) => devices.includes(device))
  return last < 0 ? undefined : readCutoff(versions[last + 1]?.cutoff)
}

/** @typedef {NonNullable<ReturnType<typeof readCutoff>>} Cutoff */

/** @param {Cutoff} cutoff @param {string} device @param {Uint8Array | undefined} secret */
function findEntry({ entries }, device, secret) {
  const wanted = secret && tagOf(device, secret)
  return entries.find(({ tag }) => tag === wanted)
}

/** @type {(cutoff: Cutoff, device: string, link: string) => boolean} */
export const hasLink = (cutoff, device, link) => findEntry(cutoff, device, unhex(link))?.link === fingerprintOf(link)

/**
 * @param {Cutoff} cutoff
 * @param {import('./message.js').Facts} message of the removed device
 * @param {{ pair?: import('./reading-keys.js').ReadingPair, wasDevice: boolean }} reader
 *   `pair`: for a hidden entry. `wasDevice`: the reader would have an entry if the lane existed.
 * @returns {Standing}
 */
export function standingIn(cutoff, { device, to, n, link }, { pair, wasDevice }) {
  if (hasLink(cutoff, device, link)) return 'proven'
  const tail = findEntry(cutoff, device, pair ? attempt(() => sharedKey(cutoff.publicKey, pair.secret)) : unhex(to))
  if (!tail) return cutoff.isComplete && wasDevice ? 'after' : 'unknown'
  if (n < tail.n) return 'before'
  return n === tail.n && tail.link === fingerprintOf(link) ? 'proven' : 'after'
}
