// docs/protocol.md, section 21: read-only queries of bots.
import { interruptions } from './attachment.js'
import { join } from './crypto.js'
import { SignetError } from './errors.js'
import { permalinkOf, wrong } from './values.js'

const requestBytesMax = 16000
/** How long a query is retried while the node is overloaded or the connection is lost. */
const repeatMsMax = 20000

/** @param {string} bot @param {string} name @param {string} text @param {string | undefined} actor */
function requestOf(bot, name, text, actor) {
  if (![name, text, actor ?? ''].every((each) => typeof each === 'string'))
    throw wrong('The name, text and actor of a query must be strings')
  if (actor?.startsWith('user/')) throw wrong('A client can query only its own conversation; to do so, name no actor')
  const request = { bot: permalinkOf(bot), name, text, actor }
  if (join(JSON.stringify(request)).length > requestBytesMax)
    throw wrong(`A query is limited to ${requestBytesMax} bytes as JSON`)
  return request
}

/** @param {any} answer @param {string} name @returns {string} */
function replyOf(answer, name) {
  if (typeof answer.text === 'string') return answer.text
  if (typeof answer.refusal === 'string')
    throw new SignetError('query_refused', `The bot refused the query ${name}`, { refusal: answer.refusal })
  if (answer.failed) throw new SignetError('query_failed', `The handler of the query ${name} failed`)
  throw new SignetError('untrue', "The node's answer to a query has no reply")
}

/**
 * @param {import('./attachment.js').Attachment} attachment
 * @param {string} bot @param {string} name @param {{ text?: string, actor?: string }} options
 */
export async function runQuery(attachment, bot, name, { text = '', actor }) {
  const request = requestOf(bot, name, text, actor)
  for (const until = performance.now() + repeatMsMax; ;) {
    const connection = await attachment.attached()
    const answer = await connection.askUntil(until, 'query', request).catch((error) => error)
    if (!(answer instanceof SignetError)) return replyOf(answer, name)
    if (answer.code === 'not_found')
      throw new SignetError('not_found', `Cannot run the query: ${Reflect.get(answer, 'answer').detail}`, {
        advice: 'Check the names of the bot, the query and the actor, and that its kind opens the query to clients.'
      })
    if (answer.code === 'not_authorized' && Reflect.get(answer, 'answer')?.detail)
      throw new SignetError('not_authorized', `Cannot run the query: ${Reflect.get(answer, 'answer').detail}`)
    if (!interruptions.includes(answer.code) || performance.now() > until) throw answer
    await attachment.pause(100)
  }
}
