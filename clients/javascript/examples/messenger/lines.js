// One line of a chat: a message, one that waits to be sent, or one that is missing.
import { describe, fieldsOf } from './approvals.js'
import { button, make, withLinks } from './dom.js'
import { pictureOf } from './pictures.js'

/** @typedef {import('./main.js').App} App */

/** How far each upload is, by its id in the outbox. @type {Map<string, number>} */
export const percentages = new Map()

/** @param {import('signet-client').Message} message */
function statusOf({ marks = [], group }) {
  for (const kind of ['read', 'delivered']) {
    const { size } = new Set(marks.filter((mark) => mark.kind === kind).map(({ from }) => from))
    if (size > 0) return group ? `${kind} ${kind === 'read' ? 'by' : 'to'} ${size}` : kind
  }
  return 'sent'
}

/** @param {Date} time */
function timeOf(time) {
  const isToday = time.toDateString() === new Date().toDateString()
  return time.toLocaleString([], { timeStyle: 'short', dateStyle: isToday ? undefined : 'medium' })
}

/** @param {App} app @param {string} link @param {import('signet-client').ReceivedFile} file */
function fileOf(app, link, file) {
  const picture = pictureOf(app, link, file)
  const download = async () => make('a', { href: picture || (await file.url()), download: file.name }).click()
  return picture
    ? make('img', { alt: file.name, src: picture, onclick: download })
    : button(`Download ${file.name}`, download)
}

/** @param {App} app @param {import('signet-client').Message} request @param {import('signet-client').Message[]} all */
function decisionOf({ me }, request, all) {
  const { id } = fieldsOf(request)
  if ([...all, ...me.outbox].some((each) => each.type === 'Decide' && fieldsOf(each).id === id)) return undefined
  const decide = (/** @type {boolean} */ approve) =>
    request.reply(JSON.stringify({ id, approve }), { type: 'Decide', privacy: 'off' })
  return make(
    'div',
    { className: 'actions' },
    button('Approve', () => decide(true), 'primary'),
    button('Reject', () => decide(false))
  )
}

/** @param {App} app @param {import('signet-client').Message} message @param {import('signet-client').Message[]} all the messages that are shown */
export function messageLine(app, message, all) {
  const { from, chat, link, file } = message
  const isMine = from === app.me.permalink
  const isWithBot = chat === app.names.bots.approvals
  const facts = [
    timeOf(message.time),
    isMine && statusOf(message),
    message.expires && 'disappears',
    !message.private && !isWithBot && 'not encrypted',
    message.fromRemovedDevice && 'from a removed device'
  ]
  const remove = () => confirm('Delete this message for everybody?') && message.takeBack()
  return make(
    'li',
    { id: link, className: isMine ? 'mine' : '' },
    message.group && !isMine && make('b', {}, app.names.of(from)),
    file && fileOf(app, link, file),
    ...withLinks(file ? message.text : describe(app.names, chat, message)),
    isWithBot && message.type === 'Approval' && decisionOf(app, message, all),
    make('small', {}, facts.filter(Boolean).join(' · '), isMine && !isWithBot && button('Delete', remove))
  )
}

/** @param {App} app @param {import('signet-client').Queued} queued */
export function queuedLine({ me, names }, queued) {
  const { id, to, canCancel } = queued
  const state = !me.isConnected
    ? 'Waiting for a connection'
    : percentages.has(id)
      ? `Uploading, ${percentages.get(id)} %`
      : 'Sending'
  return make(
    'li',
    { id, className: 'mine queued' },
    describe(names, to, queued),
    make('small', {}, state, canCancel && button('Cancel', () => me.cancel(id)))
  )
}

/** @type {Record<string, string>} */
const reasons = {
  not_for_this_device: 'this device has no key for it',
  sent_before_joining: 'it was sent before this device was added',
  sent_after_removal: 'it came from a removed device',
  not_a_member: 'its author is not a member'
}

/** @param {App} app @param {import('signet-client').Missing} missing */
export const missingLine = ({ names }, { link, from, reason }) =>
  make(
    'li',
    { id: `missing-${link}`, className: 'missing' },
    `A message from ${names.of(from)} is missing: ${reasons[reason] ?? 'it cannot be read'}.`
  )
