// docs/protocol.md, section 17.3: the entries of a roster in a note.
import { hex, join, number, unhex } from '../crypto.js'
import { inParts, numberOf } from '../values.js'

/** A person and their count. @typedef {[string, number]} Entry */

export const entryBytes = 36
export const entriesAPost = 100
export const membersMax = 1000
export const nameBytesMax = 120

export const packed = (/** @type {Entry[]} */ entries) =>
  join(...entries.flatMap(([who, count]) => [unhex(who), number(count, 4)]))
/** @type {(bytes: Uint8Array) => Entry[]} */
export const unpacked = (bytes) =>
  inParts(bytes, entryBytes).map((each) => [hex(each.subarray(0, 32)), numberOf(each.subarray(32))])
export const isGroupName = (/** @type {unknown} */ name) =>
  typeof name === 'string' && join(name).length <= nameBytesMax
