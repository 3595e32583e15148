// docs/protocol.md, section 2.5: the recovery key as people write it down.
import { equal, hash, hex, join, keyPair, random, readingPair, unhex } from './crypto.js'
import { inParts, wrong } from './values.js'

const digits = '0123456789ABCDEFGHJKMNPQRSTVWXYZ'

/** @param {Uint8Array} raw permalink and secret */
function keysOf(raw) {
  const [check, seed, lockKey, secret] = [0, 1, 2, 3].map((i) => hash('recovery', raw, [i]))
  return {
    permalink: hex(raw.subarray(0, 32)),
    check: check.subarray(0, 3),
    pair: keyPair(seed),
    lockKey,
    reading: readingPair(secret)
  }
}

/** @param {string} permalink */
export function makePaper(permalink) {
  const raw = join(unhex(permalink), random(20))
  const keys = keysOf(raw)
  const text = [
    ...BigInt(`0x${hex(join(raw, keys.check))}`)
      .toString(32)
      .padStart(88, '0')
  ]
    .map((digit) => digits[parseInt(digit, 32)])
    .join('')
  return { ...keys, text: inParts(text, 4).join('-') }
}

/** Ignores case, whitespace and dashes, and reads O as 0, and I or L as 1. @param {string} text */
export function readPaper(text) {
  const values = [
    ...String(text)
      .toUpperCase()
      .replace(/[\s\p{Pd}]/gu, '')
      .replace(/O/g, '0')
      .replace(/[IL]/g, '1')
  ].map((each) => digits.indexOf(each))
  if (values.length !== 88) throw wrong(`A recovery key has 88 letters and digits, but this one has ${values.length}`)
  if (values.includes(-1)) throw wrong(`Group ${(values.indexOf(-1) >> 2) + 1} of the recovery key is mistyped`)
  const raw = unhex(
    values
      .reduce((sum, value) => sum * 32n + BigInt(value), 0n)
      .toString(16)
      .padStart(110, '0')
  )
  const keys = keysOf(raw.subarray(0, 52))
  if (!equal(keys.check, raw.subarray(52)))
    throw wrong('The recovery key is mistyped; compare it with your written copy')
  return keys
}
