// Shows the open chat.
import { at, updateChildren } from './dom.js'
import { messageLine, missingLine, queuedLine } from './lines.js'

/** @typedef {import('./main.js').App} App */

const pageSize = 50
export const typingMs = 3000
/** Only the pages that the user has asked for are in memory. */
let view = { chat: '', limit: pageSize, isNew: true }
/** Who is typing, by chat. @type {Map<string, string>} */
const typing = new Map()

/** @param {App} app */
export function setUpChat(app) {
  at('verify').onclick = () =>
    alert(
      `Names come from the server. To be sure who this is, compare this address with the one in their settings:\n\n${app.chat}`
    )
  at('back').onclick = () => app.open('')
  at('older').onclick = () => {
    view.limit += pageSize
    app.draw()
  }
  app.me.on('signal', ({ from, type, text: group }) => {
    if (
      type !== 'typing' ||
      (group && !app.me.groups.some(({ id, members }) => id === group && members.includes(from)))
    )
      return
    typing.set(group || from, from)
    setTimeout(() => typing.delete(group || from) && app.draw(), typingMs)
    app.draw()
  })
}

/** @param {App} app */
function subtitleOf({ me, names, chat, group }) {
  const typist = typing.get(chat)
  if (typist) return `${names.of(typist)} is typing…`
  if (group)
    return group.members.length > 6
      ? `${group.members.length} members`
      : group.members
          .map((who) => names.of(who))
          .sort()
          .join(', ')
  if (chat.includes('/')) return 'You are no longer in this group.'
  if (chat === names.bots.approvals) return 'A bot. The server can read this chat.'
  return `${me.contacts.some((each) => each.permalink === chat && each.isHere) ? 'Online · ' : ''}End-to-end encrypted`
}

/** @param {App} app */
export async function drawChat(app) {
  const { me, chat } = app
  if (chat !== view.chat) view = { chat, limit: pageSize, isNew: true }
  const page = chat ? await me.historyPage(chat, { limit: view.limit + 1 }) : []
  if (chat !== app.chat) return
  at('conversation').hidden = !chat
  at('placeholder').hidden = Boolean(chat)
  if (!chat) return
  const messages = page.slice(-view.limit)
  const hasOlder = page.length > messages.length
  if (!document.hidden) for (const message of messages) if (!message.isRead) message.markRead()
  at('title').textContent = app.names.of(chat)
  at('about').textContent = (me.isConnected ? '' : 'You are offline. ') + subtitleOf(app)
  at('verify').hidden = chat.includes('/') || chat === app.names.bots.approvals
  at('openMembers').hidden = !app.group
  at('write').hidden = chat.includes('/') && !app.group
  at('older').hidden = !hasOlder

  const missing = me.missing.filter((each) => each.chat === chat && !(hasOlder && each.index < messages[0].index))
  /** @type {(import('signet-client').Message | import('signet-client').Missing)[]} */
  const entries = messages.filter(({ type }) => type !== 'signet.erase')
  for (const each of missing) entries.splice(entries.findLastIndex(({ index }) => index <= each.index) + 1, 0, each)
  const lines = entries.map((each) => ('reason' in each ? missingLine(app, each) : messageLine(app, each, messages)))
  const unsent = me.outbox.filter(({ to }) => to === chat)
  const scroller = at('scroller')
  const isAtEnd = view.isNew || scroller.scrollTop + scroller.clientHeight > scroller.scrollHeight - 80
  updateChildren(at('messages'), [...lines, ...unsent.map((each) => queuedLine(app, each))])
  if (isAtEnd) scroller.scrollTop = scroller.scrollHeight
  view.isNew = false
}
