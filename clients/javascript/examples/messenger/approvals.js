// The messages of bots/approvals.py.

/** @param {{ text: string }} message @returns {Record<string, any>} */
export function fieldsOf({ text }) {
  try {
    return JSON.parse(text) ?? {}
  } catch {
    return {}
  }
}

/**
 * What a message says, for people. Only the chat with the bot has these types, so nobody else can imitate a request.
 * @param {import('./names.js').Names} names @param {string | undefined} chat @param {{ type: string, text: string, file?: { name: string } }} message
 */
export function describe(names, chat, message) {
  if (chat !== names.bots.approvals || message.type === 'text') return message.text || (message.file?.name ?? '')
  const { text, approver, requester, approve, result, sentence } = fieldsOf(message)
  if (message.type === 'Request') return `To ${names.of(String(approver))}: ${text}`
  if (message.type === 'Approval') return `${names.of(String(requester))} asks for your approval: ${text}`
  if (message.type === 'Decide') return approve ? 'Approved' : 'Rejected'
  if (message.type === 'Result') return `${names.of(String(approver))} has ${result}: ${text}`
  return String(sentence ?? message.text)
}
