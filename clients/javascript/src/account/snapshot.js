// docs/protocol.md, section 20.2: the file that holds an account snapshot.
import { isEncryptedTo, keyForDevices, makeBox, openBox, placeBytes } from '../box.js'
import { asReadingKey, hex, join, unhex, verifies } from '../crypto.js'
import { attempt, textOf } from '../values.js'

/** @typedef {{ cluster: Uint8Array, who: string, revision: number }} Place */

const type = 'signet.account'
const boxAt = 32 + 64

/** @type {(place: Place, signingKey: Uint8Array) => import('../box.js').Place} */
const boxPlace = ({ cluster, who, revision }, signingKey) => ({
  clusterId: cluster,
  author: unhex(who),
  recipient: unhex(who),
  signingKey,
  n: revision,
  timeMs: 0
})

/**
 * It is encrypted to the signing keys, which a recovery key has too and which no backup or absence makes outdated.
 * @param {Place} place @param {import('../self.js').Pair} signer @param {{ devices: string[] }} contents
 */
export function makeSnapshot(place, signer, contents) {
  const at = boxPlace(place, signer.publicKey)
  const key = keyForDevices(contents.devices.map((device) => hex(asReadingKey(device))))
  const box = makeBox(key, at, { type, bytes: join(JSON.stringify(contents)) })
  return join(signer.publicKey, signer.sign('account', placeBytes(at), box), box)
}

/**
 * Undefined unless `signer` has signed it for this place. Without `contents`, it does not open with this pair.
 * @param {Place} place @param {Uint8Array} bytes @param {import('../self.js').Pair} pair
 */
export function readSnapshot(place, bytes, pair) {
  const at = boxPlace(place, bytes.subarray(0, 32))
  const box = bytes.subarray(boxAt)
  if (!verifies(at.signingKey, 'account', bytes.subarray(32, boxAt), placeBytes(at), box)) return undefined
  return {
    signer: hex(at.signingKey),
    contents: attempt(() => JSON.parse(textOf(openBox(box, at, { pairs: [pair.asReadingPair()] }).bytes))),
    isFor: (/** @type {string} */ device) => isEncryptedTo(box, asReadingKey(device))
  }
}
