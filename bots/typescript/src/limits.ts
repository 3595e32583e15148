// The limits of a turn: docs/reference/bot-limits.md. The node enforces the same values, from bots/sdk/signet/turn.hpp.
import { FinalError } from './errors.js'

export interface Limit {
  what: string
  max: number
  remedy: string
}

const KIB = 1024
const SPLIT = 'do the rest in another turn, with a tell or a timer'
const SHORTEN = 'use a shorter one'
const REFER = 'store the content in rows or elsewhere, and pass a reference'

const limit = (what: string, max: number, remedy: string): Limit => ({ what, max, remedy })

export const LIMITS = {
  messages: limit('messages sent in one turn', 256, `use c.sendToMany, or ${SPLIT}`),
  messageBytes: limit('bytes of one message', 190 * KIB, 'send it with c.replyFile'),
  allMessageBytes: limit('bytes of the messages of one turn', 448 * KIB, SPLIT),
  typeBytes: limit("bytes of a message's type", 128, SHORTEN),
  audience: limit('people to whom one turn sends', 10_000, SPLIT),
  timers: limit('timers changed in one turn', 256, SPLIT),
  timerNameBytes: limit("bytes of a timer's name", 64, SHORTEN),
  timerPayloadBytes: limit("bytes of a timer's payload", 4 * KIB, REFER),
  mail: limit('tells in one turn', 256, 'use c.tellMany'),
  mailBytes: limit('bytes in one tell, call or answer', 64 * KIB, REFER),
  keyBytes: limit('bytes of a key with the name before it', 250, SHORTEN),
  rows: limit('rows changed in one turn', 1024, SPLIT),
  rowBytes: limit('bytes in one row', 64 * KIB, 'split the value into several rows'),
  mailAndRowBytes: limit('bytes of mail and changed rows in one turn', 448 * KIB, SPLIT),
  reads: limit('reads in one turn', 256, 'read a range at once'),
  stateBytes: limit('bytes of state', 64 * KIB, 'keep large or growing data in a table'),
  outsideNameBytes: limit('bytes of the name of an effect or a request', 256, SHORTEN),
  turnBytes: limit('bytes of everything that one turn does', 800 * KIB, SPLIT)
}

export function checkLimit({ what, max, remedy }: Limit, size: number): void {
  if (size > max) throw new FinalError(`${what}: ${size}, and ${max} are allowed; ${remedy}`)
}
