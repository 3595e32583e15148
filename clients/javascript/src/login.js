// docs/protocol.md, section 5: how a device proves itself, and a node to it.
import { equal, hex, join, number, unbase64, verifies } from './crypto.js'
import { SignetError } from './errors.js'

export const method = 'signet-ed25519'
const version = number(1, 2)
const wordLengthMax = 64
/** How the node listens, as it stands in the hello. */
export const channels = { mqtt: 1, mqtts: 2, ws: 3, wss: 4 }

export const makeHello = ({ permalink, device, nonce, channel }) =>
  join(version, permalink, device.publicKey, nonce, number(channel, 1))

const transcript = ({ permalink, device, nonce, channel, clientId }, challenge) =>
  join(challenge.subarray(0, 82), nonce, permalink, device.publicKey, number(channel, 1), clientId)

/**
 * Checks what the node says of itself, then signs. isTrusted(nodeKey, cluster) throws if it is not.
 * identity: the first version, for a node that does not know it yet.
 */
export function answerChallenge (login, challenge, isTrusted, identity = new Uint8Array(0)) {
  if (challenge.length !== 146 || !equal(challenge.subarray(0, 2), version)) {
    throw new SignetError('protocol_error', 'The login challenge of the node has an unsupported version')
  }
  const cluster = challenge.slice(2, 18)
  const nodeKey = challenge.slice(18, 50)
  const content = transcript(login, challenge)
  if (!verifies(nodeKey, 'login-node', challenge.subarray(82), content)) {
    throw new SignetError('node_key', `The node does not prove that it has the key ${hex(nodeKey)}`)
  }
  isTrusted(nodeKey, cluster)
  return join(login.device.sign('login-client', content), identity)
}

/** The node keys, in hex, for which one of these keys vouches in the user properties of a packet. */
export function vouchedBy (keys, cluster, packet, now = Date.now()) {
  return [packet.properties?.userProperties?.voucher ?? []].flat()
    .filter((text) => /^[\w-]{181}[AQgw]$/.test(text))
    .map(unbase64)
    .filter((raw) => keys.includes(hex(raw.subarray(0, 32))) && now < parseInt(hex(raw.subarray(64, 72)), 16) &&
      verifies(raw.subarray(0, 32), 'voucher', raw.subarray(72), join(cluster, raw.subarray(32, 72))))
    .map((raw) => hex(raw.subarray(32, 64)))
}

/** An invitation to a cluster: {word}, and of a link also {url, nodeKey}. */
export function readInvitation (text) {
  const [url, fields] = String(text).replace(/\s/g, '').split('#')
  // The node gets the word, so it must not be the secret of a device or a recovery key.
  if (!url.includes('://') && url.length > wordLengthMax) {
    throw new SignetError('invalid_argument', 'This is no word or link from the operator', {
      advice: 'Pass the result of addDevice() as `identity`, and a recovery key as `recoveryKey`.'
    })
  }
  if (!url.includes('://')) return { word: url }
  const named = new URLSearchParams(fields)
  const link = { url, word: named.get('invitation'), nodeKey: named.get('node') }
  if (!link.word || link.nodeKey?.length !== 64) throw new SignetError('invalid_argument', 'The invitation link is incomplete')
  return link
}
