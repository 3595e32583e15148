// docs/protocol.md, section 17.1: the copy of a message for its author's other devices is queued right behind it, and leaves in its batch.
import { base64, join, unbase64 } from './crypto.js'
import { readLine } from './values.js'

/**
 * A message has its link only when its batch is made, so its copy is completed then.
 * @param {{ body: string }} copy a `sent` note @param {{ link: string, n: number, private: boolean }} original
 */
export function completedCopy({ body }, original) {
  const { fields, bytes } = readLine(unbase64(body))
  const note = { ...fields, message: { ...fields.message, ...original } }
  return { body: base64(join(JSON.stringify(note), '\n', bytes)), copyOf: undefined, copied: original.link }
}
