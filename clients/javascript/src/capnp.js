// Cap'n Proto as docs/protocol.md 1.1 uses it: one segment, written in canonical form, read within limits.
//
// A layout says where the fields of a struct lie: {fields: {name: [kind, place]}, union}.
//   place: byte offset for u16, u32, u64 and bool (its lowest bit); number of the pointer for all other kinds
//   kind: also 'data', 'text', 'datas' (a list of Data), a layout (a struct) or [layout] (a list of structs)
//   union: {at: byte offset of the tag, of: [names in the order of tags]}. `which` names the member that is set.
// What is not there reads as 0, false, '', no bytes, [] or {}. Numbers above 2^53 lose their last digits.
import { SignetError } from './errors.js'
import { bytesOf } from './values.js'

const strictUtf8 = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true })
const malformed = (what) => new SignetError('malformed', what)
const writerBytesMin = 2048
const elementBits = [0, 1, 8, 16, 32, 64, 64]

/** A layout. `numbers` are the fields of its data section, and `objects` those behind pointers, both in the order of their places. */
export function layout (fields, union) {
  const list = Object.entries(fields).map(([name, [kind, place]]) => ({ name, kind, place, isMember: union?.of.includes(name) ?? false }))
  const isNumber = ({ kind }) => ['u16', 'u32', 'u64', 'bool'].includes(kind)
  const ordered = list.toSorted((a, b) => a.place - b.place)
  return { fields, union, list, numbers: ordered.filter(isNumber), objects: ordered.filter((field) => !isNumber(field)) }
}

// ---- writing ------------------------------------------------------------------------------------------------------

const tagOf = (union, value) => union.of.indexOf(value.which) & 0xFFFF
const fieldIn = ({ name, isMember }, value) => isMember && name !== value.which ? undefined : value[name]

/** What a field of the data section holds, or 0 if it is not set. */
function numberIn (field, value) {
  const number = fieldIn(field, value)
  if (number === undefined) return 0
  if (field.kind === 'u64') return Number(number)
  if (field.kind === 'u32') return number >>> 0
  if (field.kind === 'u16') return number & 0xFFFF
  return number ? 1 : 0
}

/** What a pointer leads to, or undefined if it is null. */
function objectIn (field, value) {
  const object = fieldIn(field, value)
  return object === undefined || object.length === 0 ? undefined : object
}

/** The size of the data section without the zeros at its end. */
function usedWords ({ union, numbers }, value) {
  const last = numbers.findLast((field) => numberIn(field, value) !== 0)
  const words = last ? (last.place >> 3) + 1 : 0
  return union && tagOf(union, value) !== 0 ? Math.max(words, (union.at >> 3) + 1) : words
}

/** The number of pointers without the null ones at the end. */
function usedPointers ({ objects }, value) {
  const last = objects.findLast((field) => objectIn(field, value) !== undefined)
  return last ? last.place + 1 : 0
}

class Writer {
  constructor () {
    this.bytes = new Uint8Array(writerBytesMin)
    this.view = new DataView(this.bytes.buffer)
    this.words = 0
  }

  room (words) {
    const at = this.words
    this.words += words
    if (this.words * 8 > this.bytes.length) {
      const larger = new Uint8Array(Math.max(this.words * 8, this.bytes.length * 2))
      larger.set(this.bytes)
      this.bytes = larger
      this.view = new DataView(larger.buffer)
    }
    return at
  }

  pointer (at, low, high) {
    this.view.setUint32(at * 8, low, true)
    this.view.setUint32(at * 8 + 4, high, true)
  }

  list (at, target, size, count) {
    this.pointer(at, ((target - at - 1) << 2 | 1) >>> 0, (count * 8 + size) >>> 0)
  }

  struct (at, layout, value) {
    const words = usedWords(layout, value)
    const count = usedPointers(layout, value)
    if (words + count === 0) return this.pointer(at, 0xFFFFFFFC, 0)
    const target = this.room(words + count)
    this.pointer(at, (target - at - 1) << 2 >>> 0, (words | count << 16) >>> 0)
    this.fill(target, layout, value)
    this.follow(target + words, layout, value)
  }

  /** Zeros are not written, because their words may have been trimmed. */
  fill (target, { union, numbers }, value) {
    const { view } = this
    const start = target * 8
    const tag = union ? tagOf(union, value) : 0
    if (tag !== 0) view.setUint16(start + union.at, tag, true)
    for (const field of numbers) {
      const number = numberIn(field, value)
      if (number === 0) continue
      const at = start + field.place
      if (field.kind === 'u64') view.setBigUint64(at, BigInt(value[field.name]), true)
      else if (field.kind === 'u32') view.setUint32(at, number, true)
      else if (field.kind === 'u16') view.setUint16(at, number, true)
      else view.setUint8(at, number)
    }
  }

  follow (first, { objects }, value) {
    for (const field of objects) {
      const object = objectIn(field, value)
      if (object !== undefined) this.value(first + field.place, field.kind, object)
    }
  }

  blob (at, bytes) {
    const target = this.room(Math.ceil(bytes.length / 8))
    this.list(at, target, 2, bytes.length)
    this.bytes.set(bytes, target * 8)
  }

  value (at, kind, value) {
    if (kind === 'data') return this.blob(at, value)
    if (kind === 'text') return this.blob(at, bytesOf(value + '\0'))
    if (!Array.isArray(kind) && kind !== 'datas') return this.struct(at, kind, value)
    if (kind === 'datas') {
      const target = this.room(value.length)
      this.list(at, target, 6, value.length)
      return value.forEach((bytes, i) => { if (bytes.length) this.blob(target + i, bytes) })
    }
    // A list of structs: all elements are as large as the largest one needs.
    const [layout] = kind
    const words = Math.max(...value.map((each) => usedWords(layout, each)))
    const count = Math.max(...value.map((each) => usedPointers(layout, each)))
    const step = words + count
    const target = this.room(1 + value.length * step)
    this.list(at, target, 7, value.length * step)
    this.pointer(target, value.length << 2 >>> 0, (words | count << 16) >>> 0)
    value.forEach((each, i) => this.fill(target + 1 + i * step, layout, each))
    value.forEach((each, i) => this.follow(target + 1 + i * step + words, layout, each))
  }
}

/** Allocating its buffer costs more than writing a small message, so one that has not grown is used again. */
let spareWriter

/** The words of a struct, behind so many empty ones. */
function write (layout, value, wordsBefore) {
  const writer = spareWriter ?? new Writer()
  spareWriter = undefined
  writer.room(wordsBefore)
  writer.struct(writer.room(1), layout, value)
  const out = writer.bytes.slice(0, writer.words * 8)
  if (writer.bytes.length === writerBytesMin) {
    writer.bytes.fill(0, 0, out.length)
    writer.words = 0
    spareWriter = writer
  }
  return out
}

/** The canonical words of a struct, without segment table: what is hashed and signed. */
export const encodeBody = (layout, value) => write(layout, value, 0)

/** An outer message: segment table and words. */
export function encode (layout, value) {
  const out = write(layout, value, 1)
  for (let i = 0, words = out.length / 8 - 1; i < 4; ++i) out[4 + i] = words >>> i * 8
  return out
}

// ---- reading ------------------------------------------------------------------------------------------------------

const nullPointer = { kind: 'null' }

class Reader {
  constructor (bytes) {
    if (bytes.length === 0 || bytes.length % 8 !== 0) throw malformed('not a number of words')
    this.bytes = bytes
    this.view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length)
    this.words = bytes.length / 8
    this.budget = 4 * this.words + 64
  }

  /** What the pointer at this word says: {kind: 'null' | 'struct' | 'list', target, …}. */
  pointer (at) {
    const low = this.view.getInt32(at * 8, true)
    const high = this.view.getUint32(at * 8 + 4, true)
    if (low === 0 && high === 0) return nullPointer
    const target = at + 1 + (low >> 2)
    if ((low & 3) === 0) return this.inside({ kind: 'struct', target, words: high & 0xFFFF, count: high >>> 16 })
    if ((low & 3) !== 1) throw malformed('a pointer that leaves the segment')
    const size = high & 7
    const count = high >>> 3
    if (size !== 7) return this.inside({ kind: 'list', target, size, count, words: Math.ceil(count * elementBits[size] / 64) })
    this.inside({ target, words: count + 1 })
    const tag = this.view.getUint32(target * 8, true)
    const shape = this.view.getUint32(target * 8 + 4, true)
    const found = { kind: 'list', target: target + 1, size, count: tag >>> 2, data: shape & 0xFFFF, pointers: shape >>> 16, words: count }
    if ((tag & 3) !== 0 || found.count * (found.data + found.pointers) !== count || found.count > 65536) {
      throw malformed('the tag of a list does not fit its list')
    }
    return found
  }

  inside (found) {
    const words = found.words + (found.kind === 'struct' ? found.count : 0)
    if (found.target < 0 || found.target + words > this.words) throw malformed('an object leaves the segment')
    this.budget -= words
    if (this.budget < 0) throw malformed('too much to traverse')
    return found
  }

  struct (at, layout, depth) {
    const found = this.pointer(at)
    if (found.kind === 'null') return this.content(layout, 0, 0, 0, depth)
    if (found.kind !== 'struct') throw malformed('not a struct')
    return this.content(layout, found.target, found.words, found.count, depth)
  }

  content (layout, target, words, count, depth) {
    if (depth > 16) throw malformed('nested too deeply')
    const { view } = this
    const { union } = layout
    const [start, size] = [target * 8, words * 8]
    const which = union && (union.of[union.at < size ? view.getUint16(start + union.at, true) : 0] ?? 'unknown')
    const value = union ? { which } : {}
    for (const { name, kind, place, isMember } of layout.list) {
      if (isMember && name !== which) continue
      if (kind === 'u64') value[name] = place < size ? view.getUint32(start + place + 4, true) * 2 ** 32 + view.getUint32(start + place, true) : 0
      else if (kind === 'u32') value[name] = place < size ? view.getUint32(start + place, true) : 0
      else if (kind === 'u16') value[name] = place < size ? view.getUint16(start + place, true) : 0
      else if (kind === 'bool') value[name] = place < size && (view.getUint8(start + place) & 1) === 1
      else value[name] = this.value(place < count ? target + words + place : undefined, kind, depth + 1)
    }
    return value
  }

  blob (at) {
    const found = at === undefined ? nullPointer : this.pointer(at)
    if (found.kind === 'null') return new Uint8Array(0)
    if (found.kind !== 'list' || found.size !== 2) throw malformed('not a list of bytes')
    return this.bytes.slice(found.target * 8, found.target * 8 + found.count)
  }

  value (at, kind, depth) {
    if (kind === 'data') return this.blob(at)
    if (kind === 'text') {
      const bytes = this.blob(at)
      if (bytes.length === 0) return ''
      if (bytes.indexOf(0) !== bytes.length - 1) throw malformed('text with a zero byte inside, or without one at its end')
      try {
        return strictUtf8.decode(bytes.subarray(0, -1))
      } catch {
        throw malformed('text is not UTF-8')
      }
    }
    if (kind !== 'datas' && !Array.isArray(kind)) {
      return at === undefined ? this.content(kind, 0, 0, 0, depth) : this.struct(at, kind, depth)
    }
    const found = at === undefined ? nullPointer : this.pointer(at)
    if (found.kind === 'null') return []
    if (found.kind !== 'list' || found.size !== (kind === 'datas' ? 6 : 7)) throw malformed('not the list that the schema says')
    const elements = []
    for (let i = 0; i < found.count; ++i) {
      elements.push(kind === 'datas'
        ? this.blob(found.target + i)
        : this.content(kind[0], found.target + i * (found.data + found.pointers), found.data, found.pointers, depth))
    }
    return elements
  }

  // ---- canonical form: walked by its own rules, so that fields of later schemas pass, too

  isZero (from, to) {
    for (let i = from; i < to; ++i) if (this.bytes[i] !== 0) return false
    return true
  }

  /** Walks the object behind a pointer. Returns the word behind all of it, or -1 if it is not canonical. */
  walk (at, next, depth) {
    if (depth > 16) throw malformed('nested too deeply')
    const found = this.pointer(at)
    if (found.kind === 'null') return next
    if (found.kind === 'struct') {
      const { target, words, count } = found
      if (words + count === 0) return target === at ? next : -1
      if (target !== next || !this.isTrimmed([target], words, count)) return -1
      return this.walkAll([target + words], count, next + words + count, depth)
    }
    if (found.size === 7) {
      const step = found.data + found.pointers
      const starts = Array.from({ length: found.count }, (_, i) => found.target + i * step)
      if (found.target !== next + 1 || !this.isTrimmed(starts, found.data, found.pointers)) return -1
      return this.walkAll(starts.map((start) => start + found.data), found.pointers, found.target + found.count * step, depth)
    }
    if (found.target !== next) return -1
    if (found.size === 6) return this.walkAll([next], found.count, next + found.count, depth)
    const bits = found.count * elementBits[found.size]
    const whole = next * 8 + (bits >> 3)
    if (bits % 8 !== 0 && this.bytes[whole] >> bits % 8 !== 0) return -1
    return this.isZero(whole + (bits % 8 ? 1 : 0), (next + found.words) * 8) ? next + found.words : -1
  }

  /** Something stands in the last data word and in the last pointer of at least one of these structs. */
  isTrimmed (starts, words, count) {
    const used = (word) => starts.some((start) => !this.isZero((start + word) * 8, (start + word + 1) * 8))
    return (words === 0 || used(words - 1)) && (count === 0 || used(words + count - 1))
  }

  walkAll (starts, count, next, depth) {
    for (const start of starts) {
      for (let i = 0; i < count && next !== -1; ++i) next = this.walk(start + i, next, depth + 1)
    }
    return next
  }
}

/** Reads canonical words without segment table. */
export const decodeBody = (layout, body) => new Reader(body).struct(0, layout, 0)

/** Reads an outer message: exactly one segment that fills it. */
export function decode (layout, message) {
  const table = new DataView(message.buffer, message.byteOffset, message.length)
  if (message.length < 16 || table.getUint32(0, true) !== 0 || message.length !== 8 + 8 * table.getUint32(4, true)) {
    throw malformed('not exactly one segment')
  }
  return decodeBody(layout, message.subarray(8))
}

/** Are these words in canonical form? Throws if they are no whole words. */
export function isCanonical (body) {
  const reader = new Reader(body)
  try {
    return reader.walk(0, 1, 0) === reader.words
  } catch {
    return false  // an object that leaves the segment
  }
}
