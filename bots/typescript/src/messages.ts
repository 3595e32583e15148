// Outgoing messages to people, and mail to actors.
import { readContent, writeContent, type Body } from './bytes.js'
import { BotError } from './errors.js'
import type { Execution } from './execution.js'
import { encodeStoredKey, splitKind, type Key } from './keys.js'
import { checkOptions } from './options.js'
import type { Content, Mail, Outgoing } from './protocol.js'
import { toJson } from './values.js'

export interface MessageOptions {
  type?: string
  contentType?: string
  thread?: string
  /** The link of the message that this one answers. The default is the message that caused the work. */
  replyTo?: string
}

export interface MailOptions {
  /** The type of an object, which is sent as JSON. Without it, the mail is a text. */
  type?: string
  /** If false, the mail and its answer are delivered even if the person is erased meanwhile. */
  personal?: boolean
  /** In an actor: the person with whom the mail and its work are erased, if that is not `c.user`. */
  about?: string
}

export function composeMessage(body: Body, options: MessageOptions): Outgoing {
  checkOptions(options, ['type', 'contentType', 'thread', 'replyTo'], 'a message')
  const { type, contentType, thread, replyTo } = options
  return { type, content_type: contentType, thread, reply_to: replyTo, ...writeContent(body) }
}

export function composeObject(type: string, value: unknown, options: MessageOptions = {}): Outgoing {
  return composeMessage(toJson(value, 'a message'), { ...options, type, contentType: 'application/json' })
}

export function composePublish(topic: string, body: Body, retain: boolean, expires_ms?: number): Outgoing {
  if (!/^(?!\$)[^+#\p{Cc}]+$/u.test(topic))
    throw new BotError('c.publish needs a topic without +, # and control characters that does not begin with $')
  if (Buffer.byteLength(topic) > 4096 || topic.split('/').length > 200)
    throw new BotError('c.publish needs a topic of at most 4,096 bytes and 200 levels')
  const head = Buffer.from(`${JSON.stringify({ topic, retain, expires_ms })}\n`)
  return { type: 'signet.publish', ...writeContent(Buffer.concat([head, readContent(writeContent(body))])) }
}

export function sendMessage(execution: Execution, to: string | undefined, message: Outgoing): void {
  const { changes, cause, person } = execution
  if (!to) {
    const isPersonErased = cause.mail?.personal === false && !person
    if (isPersonErased) return
    throw new BotError(
      person
        ? 'a message to nobody'
        : 'no person is behind this turn of an actor, so c.reply has no recipient; use c.send'
    )
  }
  const thread = message.thread ?? (to === person ? cause.message?.thread : undefined)
  const link = message.reply_to ?? (to === person ? originOf(execution) : undefined)
  changes.addMessage({ ...message, to, thread, reply_to: link })
}

/** Answers the caller if there is one, and the person otherwise. */
export function reply(execution: Execution, message: Outgoing): void {
  const { type = 'text', text, base64 } = message
  if (isCalled(execution)) answerCaller(execution, 'answer', { text, base64 }, type)
  else sendMessage(execution, execution.person, message)
}

/** The call is an MQTT publish that a route has sent. */
export function isRouted(mail: Mail | undefined): boolean {
  return mail?.headers?.['signet-hook'] === 'route'
}

export function isCalled(execution: Execution): boolean {
  return execution.cause.mail?.kind === 'call'
}

export function answerCaller(execution: Execution, kind: 'answer' | 'refusal', content: Content, type = 'text'): void {
  if (execution.answeredIn) throw new BotError('a call has one answer; to write to the person, use c.send(c.user, …)')
  const { bot, actor, call, about, personal } = execution.cause.mail as Mail
  execution.changes.addMail({ kind, bot, actor, call, about, personal, type, ...content })
  execution.answeredIn = execution.step
}

/** Answers a call, or else writes to the person behind a tell. Returns false if there is nobody. */
export function answerSignal(
  { changes }: Execution,
  signal: Mail,
  kind: 'answer' | 'refusal',
  message: Outgoing
): boolean {
  const { from, about, personal, reply_to } = signal
  const { type = 'text', text, base64 } = message
  if (from?.call) changes.addMail({ kind, ...from, about, personal, type, text, base64 })
  else if (about) changes.addMessage({ ...message, to: about, reply_to })
  return Boolean(from?.call || about)
}

export function addressMail(execution: Execution, kind: string, key: Key): Pick<Mail, 'bot' | 'actor'> {
  const [bot, name] = splitKind(kind)
  return { bot: bot === execution.botName ? '' : bot, actor: `${name}/${encodeStoredKey(key)}` }
}

export function composeMail(execution: Execution, what: unknown, options: MailOptions) {
  const { type = 'text', personal = true } = options
  const content = writeContent(type === 'text' ? (what as Body) : toJson(what, 'a tell or a call'))
  const about = (execution.now.actor && options.about) || execution.person
  const reply_to = about === execution.person ? originOf(execution) : undefined
  return { type, about, ...(personal ? { reply_to } : { personal }), ...content }
}

/** The link of the person's message that caused this work. */
function originOf({ cause }: Execution): string | undefined {
  return cause.message?.link ?? cause.mail?.reply_to
}
