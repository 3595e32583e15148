// Where the fields of messages/schema/*.capnp lie.
import { layout } from './capnp.js'

const object = layout({
  type: ['text', 0], permalink: ['data', 1], previous: ['data', 2], contentType: ['text', 3], body: ['data', 4], version: ['u32', 0]
})
/** Stored data: 0.1.0 accepted messages with anything in these fields. */
const laterObject = layout({ ...object.fields, link: ['data', 5], file: ['data', 6] })
export const messageBody = layout({
  n: ['u64', 0],
  timeMs: ['u64', 8],
  expiresMs: ['u64', 16],
  clusterId: ['data', 0],
  author: ['data', 1],
  recipient: ['data', 2],
  previous: ['data', 3],
  object: [object, 4],
  thread: ['data', 5],
  replyTo: ['data', 6]
})
export const laterMessageBody = layout({ ...messageBody.fields, object: [laterObject, 4] })
export const batch = layout({ signingKey: ['data', 0], signature: ['data', 1], bodies: ['datas', 2] })

const outcome = layout({ code: ['u16', 0], index: ['u64', 8], expected: ['u64', 16], link: ['data', 0] })
export const receipt = layout({ retryAfterMs: ['u32', 0], root: ['data', 0], outcomes: [[outcome], 1], problem: ['text', 2], quota: ['text', 3] })
/** The names of OutcomeCode, written as the errors of the protocol are. */
export const outcomeCodes = ['malformed', 'accepted', 'duplicate', 'fork', 'gap', 'not_for_here', 'revoked_key',
  'wrong_key_purpose', 'too_large', 'rate_limited', 'bad_signature', 'file_missing', 'object_fork']

const delivered = layout({ position: ['u64', 0], leaf: ['u32', 8], body: ['data', 0] })
const bundle = layout({
  index: ['u64', 0],
  leafCount: ['u32', 8],
  signingKey: ['data', 0],
  signature: ['data', 1],
  messages: [[delivered], 2],
  proof: ['datas', 3]
})
const reference = layout({ position: ['u64', 0], index: ['u64', 8], sizeBytes: ['u32', 16], gone: ['bool', 20], link: ['data', 0], toMany: [bundle, 1] })
const item = layout({ bundle: [bundle, 0], reference: [reference, 0] }, { at: 0, of: ['bundle', 'reference'] })
export const delivery = layout({ items: [[item], 0] })
export const position = layout({ position: ['u64', 0] })

const key = layout({ purpose: ['u16', 0], publicKey: ['data', 0] })
export const purposes = ['update', 'sign', 'encrypt']
export const identityBody = layout({
  version: ['u32', 0], permalink: ['data', 0], previous: ['data', 1], keys: [[key], 2], nextUpdateKey: ['data', 3], profile: ['data', 4],
  equals: ['bool', 4],
  leaving: ['bool', 5]
})
/** Stored data: 0.1.0 accepted versions with anything in these fields. */
export const laterIdentityBody = layout({
  ...identityBody.fields, absent: ['data', 5], recovery: ['data', 6], retired: ['data', 7], cutoff: ['data', 8]
})
export const identityVersion = layout({ body: ['data', 0], possession: ['datas', 1], updateSignature: ['data', 2] })
export const identityRequest = layout(
  { correlation: ['u64', 0], publish: [identityVersion, 0], byPermalink: ['data', 0], byKey: ['data', 0], byLink: ['data', 0] },
  { at: 8, of: ['publish', 'byPermalink', 'byKey', 'byLink'] })
export const identityAnswer = layout({
  correlation: ['u64', 0], index: ['u64', 8], code: ['text', 0], standing: ['data', 1], versions: ['datas', 2]
})

export const sessionNotice = layout(
  {
    serverTimeMs: ['u64', 0],
    expiring: ['u64', 8],
    renewed: ['u64', 8],
    closing: ['text', 0],
    cursor: ['u64', 8],
    refused: ['text', 0],
    stale: ['bool', 8]
  },
  { at: 16, of: ['expiring', 'renewed', 'closing', 'cursor', 'refused', 'stale'] })
const erasure = layout({ index: ['u64', 0], link: ['data', 0] })
export const sessionRequest = layout(
  { renew: ['text', 0], explicitAcks: ['bool', 2], deliverFrom: ['u64', 8], where: ['bool', 2], erase: [erasure, 0], emptyInbox: ['u64', 8] },
  { at: 0, of: ['renew', 'explicitAcks', 'deliverFrom', 'where', 'erase', 'emptyInbox'] })
