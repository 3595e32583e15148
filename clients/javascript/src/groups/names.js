// docs/protocol.md, section 17.7: the name of a group is encrypted with a key of its own, which the room keeps for each member.
import { keyForDevices, unseal } from '../box.js'
import { asReadingKey, base64, hex, join, lock, number, random, unbase64, unhex, unlock } from '../crypto.js'
import { attempt, inParts, numberOf, textOf } from '../values.js'

/**
 * Stored data: the last changes of the admins and of the name that the signer of a conversion knew.
 * @typedef {{ charter: number, renamed: number }} Basis
 */

export const nameBytesMax = 120
const encryptedBytes = 1 + nameBytesMax + 16

export const isGroupName = (/** @type {unknown} */ name) =>
  typeof name === 'string' && join(name).length <= nameBytesMax

/** The ciphertext has the same length for every name. @param {string} name @param {Basis} [basis] */
export function encryptName(name, basis) {
  const [key, bytes] = [random(32), join(name)]
  const padded = join([bytes.length], bytes, new Uint8Array(nameBytesMax - bytes.length))
  const suffix = basis ? [number(basis.charter, 8), number(basis.renamed, 8)] : []
  return { nameKey: hex(key), encrypted: base64(join(lock(key, padded), ...suffix)) }
}

/** @param {import('./version.js').Version} version @returns {Basis | undefined} */
export function basisOf({ name }) {
  const [charter, renamed] = inParts(attempt(() => unbase64(name).subarray(encryptedBytes)) ?? join(), 8).map(numberOf)
  return renamed === undefined ? undefined : { charter, renamed }
}

/** @param {string} encrypted @param {string} nameKey */
export function decryptName(encrypted, nameKey) {
  const padded = attempt(() => unlock(unhex(nameKey), unbase64(encrypted).subarray(0, encryptedBytes)))
  return padded && textOf(padded.subarray(1, 1 + Math.min(padded[0], nameBytesMax)))
}

/** The version that holds the present name. @param {import('./membership.js').GroupRecord} record */
export const namingVersion = ({ versions, vouched }) =>
  versions.slice(0, Math.max(vouched, 1)).findLast(({ name }) => name !== '')

/** It is encrypted to signing keys, which no absence makes outdated. @param {string} nameKey @param {string[]} devices */
export function sealNameKey(nameKey, devices) {
  const keys = devices.map((device) => hex(asReadingKey(device)))
  return base64(keyForDevices(keys, unhex(nameKey)).head)
}

/** @param {string} sealed @param {import('../self.js').Pair} pair */
export const unsealNameKey = (sealed, pair) => attempt(() => hex(unseal(unbase64(sealed), [pair.asReadingPair()])))

/** What these people need of the present name, if this device can decrypt it. @param {import('./membership.js').GroupRecord} record @param {string[]} people */
export function keysOf(record, people) {
  const { link = '', name = '' } = namingVersion(record) ?? {}
  const { nameKey } = record
  return decryptName(name, nameKey) === undefined ? undefined : { named: link, nameKey, people }
}
