// docs/protocol.md, sections 3, 8 and 9.1: messages, batches, receipts, deliveries.
import { decode, decodeBody, encode, encodeBody, isCanonical } from './capnp.js'
import { equal, hash, join, number, verifies } from './crypto.js'
import { SignetError } from './errors.js'
import * as schema from './schema.js'
import { attempt } from './values.js'

export const bodyBytesMax = 196608
export const batchMessagesMax = 1024

const refuse = (code, what) => { throw new SignetError(code, what) }
const utf8 = new TextEncoder()

/** An id of so many bytes that is not all zero. */
export const isId = (bytes, length = 32) => bytes.length === length && bytes.some((byte) => byte !== 0)
const isIdOrEmpty = (bytes) => bytes.length === 0 || isId(bytes)

export const isTooLong = (type) => type?.length > 128 / 3 && utf8.encode(type).length > 128

/** A MessageBody: {body, link}. */
export function makeBody (fields) {
  const body = encodeBody(schema.laterMessageBody, fields)
  return { body, link: hash('message', body) }
}

/** Reads a MessageBody and checks it as section 3.2 says. */
export function readBody (body) {
  if (body.length > bodyBytesMax) refuse('too_large', 'A message body exceeds the size limit')
  if (!isCanonical(body)) refuse('not_canonical', 'A message body is not canonical')
  const message = attempt(() => decodeBody(schema.laterMessageBody, body)) ?? decodeBody(schema.messageBody, body)
  const { object } = message
  if (!isId(message.clusterId, 16) || !isId(message.author) || !isId(message.recipient) ||
      ![message.previous, message.thread, message.replyTo, object.permalink, object.previous].every(isIdOrEmpty)) {
    refuse('malformed', 'An id of a message has the wrong length, or is zero')
  }
  if (message.n === 0 || (message.n === 1) !== (message.previous.length === 0)) {
    refuse('malformed', 'n and the previous link of a message do not fit')
  }
  if ([object.type, object.contentType].some(isTooLong)) refuse('malformed', 'A type of a message is too long')
  return message
}

// ---- section 3.3 --------------------------------------------------------------------------------------------------

/** The root over `count` leaves, of which `links` (Map of leaf → link, rising) and `proof` are known. */
export function rebuildRoot (count, links, proof) {
  const leaves = [...links]
  if (count < 1 || count > batchMessagesMax || leaves.length === 0 || leaves.at(-1)[0] >= count) {
    refuse('malformed', 'Leaves are out of range')
  }
  if (proof.some((each) => each.length !== 32)) refuse('malformed', 'A proof contains data that is not a hash')
  let taken = 0
  let used = 0
  const rebuild = (lo, hi) => {
    if (taken === leaves.length || leaves[taken][0] >= hi) return proof[used++] ?? refuse('malformed', 'A proof is too short')
    if (hi - lo === 1) return hash('leaf', leaves[taken++][1])
    let k = 1
    while (k * 2 < hi - lo) k *= 2
    const left = rebuild(lo, lo + k)
    return hash('node', left, rebuild(lo + k, hi))
  }
  const root = rebuild(0, count)
  return used === proof.length ? root : refuse('malformed', 'A proof is too long')
}

export const merkleRoot = (links) => links.length === 1 ? hash('leaf', links[0]) : rebuildRoot(links.length, new Map(links.entries()), [])

// ---- section 3.4, 8, 9.1 ------------------------------------------------------------------------------------------

/** Signs made bodies: {root, bytes}. */
export function makeBatch (device, made) {
  const root = merkleRoot(made.map((each) => each.link))
  const signature = device.sign('batch', root, number(made.length, 8))
  return { root, bytes: encode(schema.batch, { signingKey: device.publicKey, signature, bodies: made.map((each) => each.body) }) }
}

export function readReceipt (bytes) {
  const receipt = decode(schema.receipt, bytes)
  for (const outcome of receipt.outcomes) outcome.code = schema.outcomeCodes[outcome.code] ?? 'malformed'
  return receipt
}

/** Does a receipt speak of this batch, {root, messages}, and of each of its messages? */
export function isAbout (receipt, { root, messages }) {
  if (receipt.problem !== '') return receipt.outcomes.length === 0 && (receipt.root.length === 0 || equal(receipt.root, root))
  return equal(receipt.root, root) && receipt.outcomes.length === messages.length &&
    receipt.outcomes.every(({ link }, i) => link.length === 0 || equal(link, messages[i].link))
}

/** The latest signatures that have verified, of batches with further messages. Other inboxes in this process may get those. */
const verified = []
const verifiedMax = 16

function isSigned ({ signingKey, signature, leafCount, messages }, root) {
  const isSame = (each) => each.leafCount === leafCount && equal(each.root, root) && equal(each.signature, signature) && equal(each.signingKey, signingKey)
  if (verified.some(isSame)) return true
  if (!verifies(signingKey, 'batch', signature, root, number(leafCount, 8))) return false
  if (leafCount > messages.length) verified.unshift({ leafCount, root: join(root), signature: join(signature), signingKey: join(signingKey) })
  verified.length = Math.min(verified.length, verifiedMax)
  return true
}

/** Checks a bundle but for whose key it is. */
function readBundle (bundle) {
  const { index, signingKey, leafCount, messages, proof } = bundle
  const links = new Map()
  const entries = messages.map(({ position, leaf, body }, i) => {
    if (i > 0 && leaf <= messages[i - 1].leaf) refuse('malformed', 'Leaves are not in ascending order')
    const link = hash('message', body)
    links.set(leaf, link)
    const { n, timeMs, expiresMs, clusterId, author, recipient, previous, object, thread, replyTo } = readBody(body)
    return { position, index, signingKey, link, n, timeMs, expiresMs, clusterId, author, recipient, previous, object, thread, replyTo }
  })
  const root = rebuildRoot(leafCount, links, proof)
  if (!isSigned(bundle, root)) {
    refuse('bad_signature', 'The signature of a batch does not verify')
  }
  return entries
}

/**
 * Reads a Delivery: messages and references in order of position, all checked but for this: the signing key must be one
 * of the author's (identity.js), and the positions must follow those before.
 */
export function readDelivery (bytes) {
  const entries = []
  for (const item of decode(schema.delivery, bytes).items) {
    if (item.which === 'bundle') entries.push(...readBundle(item.bundle))
    else if (item.which !== 'reference') refuse('malformed', 'A delivery has an item of an unknown kind')
    else if (item.reference.toMany?.leafCount > 0) entries.push(...readBundle(item.reference.toMany))
    else entries.push({ ...item.reference, isReference: true })
  }
  if (entries.length === 0 || entries.some((each, i) => each.position !== entries[0].position + i)) {
    refuse('malformed', 'Positions of a delivery do not follow each other')
  }
  return entries
}

/** @param {{ recipient: Uint8Array }} message */
export const isToMany = ({ recipient }) => recipient.every((byte) => byte === 0xff)

/** Is this message for this identity at this cluster? */
export const isAddressed = (message, cluster, recipient) => equal(message.clusterId, cluster) && (equal(message.recipient, recipient) || isToMany(message))
