// docs/protocol.md, section 17.7: the name of a group is encrypted with a key of its own, which the room keeps for each member.
import { keyForDevices, unseal } from '../box.js'
import { asReadingKey, base64, hex, join, lock, random, unbase64, unhex, unlock } from '../crypto.js'
import { attempt, textOf } from '../values.js'

export const nameBytesMax = 120

export const isGroupName = (/** @type {unknown} */ name) =>
  typeof name === 'string' && join(name).length <= nameBytesMax

/** The ciphertext has the same length for every name. @param {string} name */
export function encryptName(name) {
  const [key, bytes] = [random(32), join(name)]
  const padded = join([bytes.length], bytes, new Uint8Array(nameBytesMax - bytes.length))
  return { nameKey: hex(key), encrypted: base64(lock(key, padded)) }
}

/** @param {string} encrypted @param {string} nameKey */
export function decryptName(encrypted, nameKey) {
  const padded = attempt(() => unlock(unhex(nameKey), unbase64(encrypted)))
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
