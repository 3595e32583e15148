// docs/protocol.md, section 14: the proof that a cluster has accepted a message.
import { equal, hash, hex, number, unhex, verifies } from './crypto.js'
import { rebuildRoot } from './envelope.js'
import { SignetError } from './errors.js'

const text = new TextDecoder()
const utf8 = new TextEncoder()
/** @type {(code: string, what: string) => never} */
const refuse = (code, what) => {
  throw new SignetError(code, what)
}

/**
 * Which messages of a batch were accepted: number of ranges u16 ‖ ranges × { first u16 ‖ count u16 }.
 * @param {Uint8Array} accepted @param {number} leaf
 */
function isAccepted(accepted, leaf) {
  const at = new DataView(accepted.buffer, accepted.byteOffset, accepted.length)
  const count = accepted.length >= 2 ? at.getUint16(0) : -1
  if (accepted.length !== 2 + 4 * count) refuse('malformed', 'A seal does not say which messages were accepted')
  return Array.from({ length: count }, (_, i) => [at.getUint16(2 + 4 * i), at.getUint16(4 + 4 * i)]).some(
    ([first, length]) => leaf >= first && leaf < first + length
  )
}

/**
 * Computes the Merkle root from leaf `at` of `size` leaves and its inclusion path.
 * @param {number} at @param {number} size @param {Uint8Array} leaf @param {Uint8Array[]} path
 */
function logRoot(at, size, leaf, path) {
  const rest = [...path]
  const take = () => rest.shift() ?? refuse('malformed', 'A path of a seal is too short')
  /** @type {(lo: number, hi: number) => Uint8Array} */
  const subtreeRoot = (lo, hi) => {
    if (hi - lo === 1) return leaf
    let k = 1
    while (k * 2 < hi - lo) k *= 2
    return at < lo + k
      ? hash('log-node', subtreeRoot(lo, lo + k), take())
      : ((inner) => hash('log-node', take(), inner))(subtreeRoot(lo + k, hi))
  }
  const root = subtreeRoot(0, size)
  return rest.length === 0 ? root : refuse('malformed', 'A path of a seal is too long')
}

/**
 * Throws unless the tree head is signed by a trusted key, or by a sealing key that a trusted node key has certified.
 * @param {any} fields @param {string[]} trusted
 */
function checkHead({ head, sealing_key: claim }, trusted) {
  const [cluster, key] = [unhex(head.cluster), unhex(head.key)]
  if (
    !verifies(
      key,
      'tree-head',
      unhex(head.signature),
      cluster,
      number(head.size, 8),
      unhex(head.root),
      number(head.time_ms, 8)
    )
  ) {
    refuse('bad_signature', 'The tree head of a seal is not signed')
  }
  if (trusted.includes(head.key)) return
  const claimed = claim && claim.key === head.key && trusted.includes(claim.node_key)
  const node = claimed ? unhex(claim.node_key) : key
  if (
    !claimed ||
    !verifies(key, 'sealing-key', unhex(claim.key_signature), cluster, key, node) ||
    !verifies(node, 'sealing-key', unhex(claim.node_signature), cluster, key, node)
  ) {
    refuse('not_authorized', 'A seal is not signed by a trusted node')
  }
}

/** Checks a seal as section 14.1 says. trusted: public keys in hex. @param {any} seal @param {string[]} trusted */
export function checkSeal(seal, trusted) {
  const { batch, log, head } = seal
  const root = rebuildRoot(batch.leaf_count, new Map([[batch.leaf, unhex(seal.message)]]), batch.path.map(unhex))
  const [signer, signature, accepted] = [batch.signing_key, batch.signature, log.accepted].map(unhex)
  if (!verifies(signer, 'batch', signature, root, number(batch.leaf_count, 8)))
    refuse('bad_signature', 'The batch of a seal is not signed')
  if (!isAccepted(accepted, batch.leaf)) refuse('malformed', 'A seal refers to a message that was not accepted')
  if (!(log.index >= 1 && log.index <= head.size))
    refuse('malformed', 'A seal refers to an entry that is not in its log')
  const leaf = hash('log-leaf', unhex(log.record), signer, signature, accepted)
  if (!equal(logRoot(log.index - 1, head.size, leaf, log.path.map(unhex)), unhex(head.root))) {
    refuse('malformed', 'A seal does not lead to its tree head')
  }
  checkHead(seal, trusted)
}

/** Is this the seal of what was asked for? */
export const isSealOf = (
  /** @type {any} */ seal,
  /** @type {import('signet-client').Place} */ { link, index },
  /** @type {Uint8Array} */ cluster
) => seal.message === link && seal.log.index === index && seal.head.cluster === hex(cluster)

export const makeSealRequest = (/** @type {import('signet-client').Place} */ { link, index }) =>
  utf8.encode(JSON.stringify({ index, message: link }))

/** Parses a payload of the topic `seal` into {seal} or {error, retryAfterMs}. @param {Uint8Array} payload */
export function readSealAnswer(payload) {
  try {
    const answer = JSON.parse(text.decode(payload))
    return typeof answer.error === 'string'
      ? { error: answer.error, retryAfterMs: answer.retry_after_ms ?? 0, asked: answer }
      : { seal: answer }
  } catch (cause) {
    throw new SignetError('malformed', 'The answer about a seal cannot be read', { cause })
  }
}
