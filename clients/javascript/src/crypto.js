// docs/protocol.md, section 1: hashes and signatures under a label, with libsodium as the node has it.
import sodium from 'libsodium-wrappers'
import { attempt, bytesOf } from './values.js'

/** Must have resolved before anything else of this file is called. */
export const ready = () => sodium.ready

/** The entry point for Node.js replaces these with faster ones. */
export const encodings = {
  hex: (bytes) => sodium.to_hex(bytes),
  unhex: (text) => sodium.from_hex(text),
  base64: (bytes) => sodium.to_base64(bytes),  // libsodium's default is URL-safe and without padding
  unbase64: (text) => sodium.from_base64(text)
}

const noBytes = new Uint8Array(0)
export const hex = (bytes) => encodings.hex(bytes)
export const unhex = (text) => text === '' ? noBytes : encodings.unhex(text)
export const base64 = (bytes) => encodings.base64(bytes)
export const unbase64 = (text) => encodings.unbase64(text)
/** libsodium has the same source, but calls it once for each byte. */
export const random = (count) => crypto.getRandomValues(new Uint8Array(count))

export function equal (a, b) {
  if (a.length !== b.length) return false
  for (let i = 0; i < a.length; ++i) if (a[i] !== b[i]) return false
  return true
}

/** Bytes and texts one after the other. */
export const join = (...parts) => concatenate(parts)

/** The same for a list of any length, in which it replaces the texts by their bytes. */
export function concatenate (parts) {
  let size = 0
  for (let i = 0; i < parts.length; ++i) {
    if (typeof parts[i] === 'string') parts[i] = bytesOf(parts[i])
    size += parts[i].length
  }
  const out = new Uint8Array(size)
  let at = 0
  for (const part of parts) {
    out.set(part, at)
    at += part.length
  }
  return out
}

/** A number in big-endian bytes. */
export function number (value, bytes) {
  const out = new Uint8Array(bytes)
  for (let i = bytes - 1, rest = BigInt(value); rest !== 0n && i >= 0; --i, rest >>= 8n) out[i] = Number(rest & 0xFFn)
  return out
}

const prefixes = {}
const labelled = (label, parts) => concatenate([prefixes[label] ??= bytesOf(`signet/v1/${label}\0`), ...parts])

export const hash = (label, ...parts) => sodium.crypto_generichash(32, labelled(label, parts), null)

/** An Ed25519 key pair from 32 secret bytes. */
export function keyPair (seed = random(32)) {
  const { publicKey, privateKey } = sodium.crypto_sign_seed_keypair(seed)
  return {
    seed,
    publicKey,
    sign: (label, ...parts) => sodium.crypto_sign_detached(labelled(label, parts), privateKey),
    asReadingPair: () => readingPair(sodium.crypto_sign_ed25519_sk_to_curve25519(privateKey))
  }
}

export function verifies (publicKey, label, signature, ...parts) {
  return publicKey.length === 32 && signature.length === 64 &&
    sodium.crypto_sign_verify_detached(signature, labelled(label, parts), publicKey)
}

/** A point of the main subgroup: what a key must be to stand in an identity. libsodium converts no other. */
export function isValidKey (publicKey) {
  try {
    return publicKey.length === 32 && sodium.crypto_sign_ed25519_pk_to_curve25519(publicKey).length === 32
  } catch {
    return false
  }
}

/** An X25519 key pair from 32 secret bytes. `unseal` gives undefined for what does not open. */
export function readingPair (secret = random(32)) {
  const publicKey = sodium.crypto_scalarmult_base(secret)
  return { secret, publicKey, unseal: (/** @type {Uint8Array} */ sealed) => attempt(() => sodium.crypto_box_seal_open(sealed, publicKey, secret)) }
}

/** The X25519 form of a device's signing key. @type {(device: string) => Uint8Array} */
export const asReadingKey = (device) => sodium.crypto_sign_ed25519_pk_to_curve25519(unhex(device))

/** The key that two X25519 pairs have in common. @type {(publicKey: Uint8Array, secret: Uint8Array) => Uint8Array} */
export const sharedKey = (publicKey, secret) => sodium.crypto_box_beforenm(publicKey, secret)

/** @type {(bytes: Uint8Array, publicKey: Uint8Array) => Uint8Array} */
export const seal = (bytes, publicKey) => sodium.crypto_box_seal(bytes, publicKey)

const nonceOf = (/** @type {number} */ count) => join(new Uint8Array(4), number(count, 8))
/** ChaCha20-Poly1305. A key locks one content under each count. @type {(key: Uint8Array, bytes: Uint8Array, count?: number) => Uint8Array} */
export const lock = (key, bytes, count = 0) => sodium.crypto_aead_chacha20poly1305_ietf_encrypt(bytes, null, null, nonceOf(count), key)
/** @type {(key: Uint8Array, locked: Uint8Array, count?: number) => Uint8Array | undefined} */
export const unlock = (key, locked, count = 0) => attempt(() => sodium.crypto_aead_chacha20poly1305_ietf_decrypt(null, locked, null, nonceOf(count), key))
