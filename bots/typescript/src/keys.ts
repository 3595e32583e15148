import { CallFailed } from './errors.js'
import { isUnicode } from './unicode.js'

export type KeyPart = string | number | bigint
/** The key of an actor or a row: a string, an integer, or a list of them. */
export type Key = KeyPart | readonly KeyPart[]

const TEXT_BYTES_MAX = 128
/** In the key of a row, it follows a text that would otherwise be read as a number. It sorts before every printable character. */
const TEXT_MARK = '\x1f'

/** Encodes a key so that the node's byte order is the natural order. */
export function encodeKey(key: Key): string {
  return partsOf(key).map(encodePart).join('\t')
}

export function encodeRowKey(key: Key): string {
  return partsOf(key)
    .map((part) => encodePart(part) + (readsAsNumber(part) ? TEXT_MARK : ''))
    .join('\t')
}

/** Encodes the key of an actor, which must be read back unchanged. */
export function encodeStoredKey(key: Key): string {
  if (partsOf(key).some(readsAsNumber))
    throw new CallFailed('A name must not be a text of twenty digits that reads as a 64-bit number.')
  return encodeKey(key)
}

/** An integer is returned as a number if that is exact, and as a bigint otherwise. */
export function decodeKey(encoded: string): Key {
  return encoded.includes('\t') ? encoded.split('\t').map(decodePart) : decodePart(encoded)
}

/** The node compares UTF-8 bytes, whereas the `<` operator compares UTF-16 code units. */
export function compareKeys(left: string, right: string): number {
  return Buffer.compare(Buffer.from(left), Buffer.from(right))
}

export function isWithin(key: string, range: { from: string; before: string }): boolean {
  return compareKeys(range.from, key) <= 0 && compareKeys(key, range.before) < 0
}

/** Splits KIND or BOT/KIND. The bot is empty if none is named. */
export function splitKind(kind: string): [bot: string, kind: string] {
  const at = kind.lastIndexOf('/')
  return [kind.slice(0, Math.max(0, at)), kind.slice(at + 1)]
}

function readsAsNumber(part: KeyPart): boolean {
  return typeof part === 'string' && typeof decodePart(part) !== 'string'
}

function partsOf(key: Key): readonly KeyPart[] {
  return Array.isArray(key) ? key : [key as KeyPart]
}

function encodePart(part: KeyPart): string {
  if (typeof part === 'number' || typeof part === 'bigint') return encodeInteger(part)
  // eslint-disable-next-line no-control-regex -- control characters are what it rejects
  const isLine = typeof part === 'string' && isUnicode(part) && !/[\0-\x1f\x7f]/.test(part)
  if (!isLine || Buffer.byteLength(part) > TEXT_BYTES_MAX)
    throw new CallFailed(`A name must be one line of at most ${TEXT_BYTES_MAX} bytes.`)
  return part
}

function encodeInteger(part: number | bigint): string {
  const fits = typeof part === 'number' ? Number.isSafeInteger(part) : part >= -(2n ** 63n) && part < 2n ** 64n
  if (!fits) throw new CallFailed('A number in a name must be whole and fit 64 bits.')
  return (part < 0 ? '-' : '') + BigInt.asUintN(64, BigInt(part)).toString().padStart(20, '0')
}

function decodePart(part: string): KeyPart {
  if (!/^-?\d{20}$/.test(part)) return part.replace(TEXT_MARK, '')
  const bits = BigInt(part.slice(-20))
  const isNegative = part.startsWith('-')
  if (bits >= 2n ** 64n || (isNegative && bits < 2n ** 63n)) return part
  const value = isNegative ? BigInt.asIntN(64, bits) : bits
  return Number.isSafeInteger(Number(value)) ? Number(value) : value
}
