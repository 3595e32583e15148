// docs/protocol.md, section 2: an identity is a chain of versions.
import { decode, decodeBody, encode, encodeBody, isCanonical } from './capnp.js'
import { equal, hash, hex, isValidKey, number, verifies } from './crypto.js'
import { isId } from './envelope.js'
import { SignetError } from './errors.js'
import * as schema from './schema.js'
import { attempt, inParts } from './values.js'

const refuse = (code, what) => { throw new SignetError(code, what) }

/**
 * keys: [{purpose, pair}] in the order in which they shall stand. previous: the version before, as checkVersion gives it;
 * updateKey: the pair that signs the succession. Returns the serialised IdentityVersion and its link.
 * @param {{ keys: any[], profile?: Uint8Array, previous?: any, updateKey?: any, equals?: boolean, leaving?: boolean,
 *   absent?: Uint8Array, recovery?: Uint8Array, retired?: Uint8Array, cutoff?: Uint8Array }} version
 */
export function makeVersion ({ keys, profile = new Uint8Array(0), previous, updateKey, ...later }) {
  const body = encodeBody(schema.laterIdentityBody, {
    ...later,
    version: previous ? previous.version + 1 : 1,
    permalink: previous?.permalink,
    previous: previous?.link,
    keys: keys.map(({ purpose, pair }) => ({ purpose: schema.purposes.indexOf(purpose), publicKey: pair.publicKey })),
    profile
  })
  const link = hash('identity', body)
  const bytes = encode(schema.identityVersion, {
    body,
    possession: keys.map(({ pair }, i) => pair.sign('possession', link, number(i, 4))),
    updateSignature: updateKey?.sign('version', link)
  })
  return { bytes, link }
}

/**
 * Checks a version that stands by itself (2.1).
 * @returns {any}
 */
export function checkVersion (bytes) {
  if (bytes.length > 8192) refuse('too_large', 'An identity version exceeds 8192 bytes')
  const outer = decode(schema.identityVersion, bytes)
  if (!isCanonical(outer.body)) refuse('not_canonical', 'An identity is not canonical')
  const body = decodeBody(schema.identityBody, outer.body)
  const keys = body.keys.map(({ purpose, publicKey }) => ({ purpose: schema.purposes[purpose], publicKey }))
  const link = hash('identity', outer.body)
  const isFirst = body.version === 1
  const has = (purpose) => keys.some((key) => key.purpose === purpose)
  if (keys.length > 16) refuse('too_large', 'An identity has more than 16 keys')
  if (!has('update') || !has('sign') || keys.some((key) => key.purpose === undefined || !isValidKey(key.publicKey)) ||
      new Set(keys.map((key) => hex(key.publicKey))).size !== keys.length) {
    refuse('malformed', 'The keys of an identity are invalid')
  }
  if (body.version === 0 || ![body.permalink, body.previous].every((id) => isFirst ? id.length === 0 : isId(id)) ||
      (outer.updateSignature.length === 0) !== isFirst || !(body.nextUpdateKey.length === 0 || isId(body.nextUpdateKey))) {
    refuse('malformed', 'A version of an identity has a missing or unexpected field')
  }
  if (outer.possession.length !== keys.length ||
      !keys.every((key, i) => verifies(key.publicKey, 'possession', outer.possession[i], link, number(i, 4)))) {
    refuse('no_possession', 'A key of an identity does not prove its possession')
  }
  const { absent = [], recovery = new Uint8Array(0), retired = [], cutoff } = attempt(() => decodeBody(schema.laterIdentityBody, outer.body)) ?? {}
  const signers = keys.filter((key) => key.purpose === 'sign').map((key) => hex(key.publicKey))
  const devices = body.equals ? [...body.leaving ? signers.slice(0, -1) : signers, ...inParts(absent, 32).map(hex)] : signers
  const later = { signers, devices, recovery, cutoff, paper: body.equals ? hex(recovery.subarray(0, 32)) : '', retired: inParts(retired, 32).map(hex) }
  return { ...body, ...later, permalink: isFirst ? link : body.permalink, keys, link, updateSignature: outer.updateSignature }
}

/** What holds besides for equal devices (2.5). */
function checkEquals (previous, next) {
  const stood = (device) => previous?.devices.includes(device)
  const { keys, signers, devices, recovery } = next
  if (next.equals && (keys[0].purpose !== 'update' || signers.length !== keys.length - 1 || next.nextUpdateKey.length > 0 ||
      new Set(devices).size !== devices.length || devices.length > 15 || !devices.every((each) => stood(each) || signers.includes(each)) ||
      (recovery.length > 0 && (recovery.length !== 80 || !devices.includes(next.paper))))) {
    refuse('malformed', 'The device keys of an identity are invalid')
  }
  if (previous?.equals && (!next.equals || !equal(keys[0].publicKey, previous.keys[0].publicKey) || !signers.some(stood) ||
      (previous.paper && !equal(recovery, previous.recovery) && !signers.includes(previous.paper)))) {
    refuse('bad_signature', 'A version of an identity is not signed by an authorised device')
  }
}

/** May `next` follow `previous` (2.2)? */
export function checkSuccession (previous, next) {
  if (next.version !== previous.version + 1 || !equal(next.permalink, previous.permalink) || !equal(next.previous, previous.link)) {
    refuse('version_conflict', 'A version of an identity does not follow the one before')
  }
  const updateKeys = (version) => version.keys.filter((key) => key.purpose === 'update').map((key) => key.publicKey)
  const commitment = previous.nextUpdateKey
  const may = commitment.length === 0
    ? updateKeys(previous)
    : [...updateKeys(previous), ...updateKeys(next)].filter((key) => equal(hash('commitment', key), commitment))
  if (!may.some((key) => verifies(key, 'version', next.updateSignature, next.link))) {
    refuse('bad_signature', 'A version of an identity is not signed by an authorised key')
  }
}

/** Checks a whole chain, oldest first (2.4). Returns its versions. */
export function checkChain (permalink, chain) {
  const versions = chain.map(checkVersion)
  if (versions.length === 0 || versions[0].version !== 1 || !equal(versions[0].link, permalink)) {
    refuse('malformed', 'This is not the chain of the identity that was asked for')
  }
  for (let i = 1; i < versions.length; ++i) checkSuccession(versions[i - 1], versions[i])
  versions.forEach((each, i) => checkEquals(versions[i - 1], each))
  return versions
}
