// Recognises the stored rows that contain a disappearing message. Stores see only JSON texts, and parsing each one would be slow.
// The patterns cannot match inside a JSON string, where every quote is escaped.

/**
 * Returns when the message in this row expires, or undefined if the row holds no disappearing message.
 * @param {string | undefined} text
 */
export function expiryOfText(text = '') {
  if (!text.includes('"expires":')) return undefined
  const found = text.match(/"expires":(\d+)/)
  return found && /"(body|bytes)":"/.test(text) ? Number(found[1]) : undefined
}

/**
 * Posts that wait for their key and parts of a handover are included, because their expiry is not visible yet.
 * So is a recovery key, which must also leave no bytes on the disk.
 * @param {string} key
 * @param {string} text
 */
export const mayHoldExpiringText = (key, text) =>
  /^(held\/|handover\/|unreturned$)/.test(key) || expiryOfText(text) !== undefined
