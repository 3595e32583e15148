import { noteType } from './box.js'
import { unbase64 } from './crypto.js'
import { readLine } from './values.js'

/** Requests, and notes that have the same effect however often, and however late, they arrive. */
const idempotent = ['account', 'back', 'contact', 'locked', 'marks', 'want']
const secrets = ['key', 'unlock']

/** Returns the fields of a note that is sent directly, and otherwise undefined. @param {import('./message.js').Draft} message */
export function directNoteIn({ type, body, isQuiet, group }) {
  return isQuiet && !group && type === noteType ? readLine(unbase64(body)).fields : undefined
}

/**
 * Whether a restored store sends this queued message although it may have sent it since its backup. A key is only repeated if its note
 * cannot reach a device that has been recovered since.
 * @param {import('./message.js').Outgoing} message
 */
export function isRepeatableNote(message) {
  const what = directNoteIn(message)?.what
  return idempotent.includes(what) || (secrets.includes(what) && Boolean(message.forDevice || message.forVersions))
}
