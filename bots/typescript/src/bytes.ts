import { isUtf8 } from 'node:buffer'
import { hash } from 'node:crypto'
import { BotError } from './errors.js'
import type { Content, Recorded } from './protocol.js'
import { toUnicode } from './unicode.js'

/** Text or binary data. */
export type Body = string | Uint8Array

export function writeContent(body: Body): Content {
  if (body instanceof Uint8Array) return { base64: Buffer.from(body).toString('base64url') }
  if (typeof body !== 'string') throw new BotError('a body must be a string or a Uint8Array; an object needs a type')
  return { text: toUnicode(body) }
}

export function readContent({ text = '', base64 }: Content): Buffer {
  return base64 === undefined ? Buffer.from(text) : Buffer.from(base64, 'base64url')
}

export function sizeOfContent({ text = '', base64 }: Content): number {
  return base64 === undefined ? Buffer.byteLength(text) : Buffer.byteLength(base64, 'base64url')
}

export function writeRecorded(name: string, answer: Buffer): Recorded {
  return isUtf8(answer) ? { name, answer: answer.toString() } : { name, base64: answer.toString('base64url') }
}

export function readRecorded({ answer, base64 }: Recorded): Buffer {
  return readContent({ text: answer, base64 })
}

export function textOrBytes(bytes: Buffer): string | Buffer {
  return isUtf8(bytes) ? bytes.toString() : bytes
}

export function sha256(body: Body): string {
  return hash('sha256', body)
}

/** Returns numbers from 0 up to but not including 1. The sequence depends only on the seed. */
export function seededRandom(seed: string): () => number {
  let drawn = 0
  return () => Number(BigInt('0x' + sha256(`${seed}/${drawn++}`).slice(0, 16)) >> 11n) / 2 ** 53
}

/** Splits at the first separator. The second part is empty if there is none. */
export function splitOnce(text: string, separator: string): [string, string] {
  const at = text.indexOf(separator)
  return at < 0 ? [text, ''] : [text.slice(0, at), text.slice(at + separator.length)]
}
