// Hexadecimal and base64url by Node.js, with the same results and errors as libsodium's slower functions.
import { encodings } from './crypto.js'

export const portable = { ...encodings }

/** Reading the `buffer` of a short array would move its bytes out of the heap, so they are copied here. */
const scratch = Buffer.alloc(1024)

/** @param {'hex' | 'base64url'} encoding @param {(bytes: any) => string} otherwise */
const encoder = (encoding, otherwise) => (/** @type {unknown} */ bytes) => {
  if (!(bytes instanceof Uint8Array)) return otherwise(bytes)
  if (bytes.length === 0) return ''
  if (bytes.length > scratch.length) return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString(encoding)
  scratch.set(bytes)
  return scratch.toString(encoding, 0, bytes.length)
}

/**
 * Node.js skips what it cannot decode, so libsodium validates every text that is not in canonical form.
 * @param {'hex' | 'base64url'} encoding @param {(text: any) => Uint8Array} otherwise
 */
const decoder = (encoding, otherwise) => (/** @type {unknown} */ text) => {
  if (typeof text !== 'string') return otherwise(text)
  // Not Buffer.from(), whose pool would keep secret keys in memory that other buffers share.
  const buffer = text.length > scratch.length ? Buffer.alloc(text.length) : scratch
  const size = buffer.write(text, encoding)
  return buffer.toString(encoding, 0, size) === text ? new Uint8Array(buffer.subarray(0, size)) : otherwise(text)
}

/** @type {typeof encodings} */
export const nodeEncodings = {
  hex: encoder('hex', portable.hex),
  unhex: decoder('hex', portable.unhex),
  base64: encoder('base64url', portable.base64),
  unbase64: decoder('base64url', portable.unbase64)
}
