import { describe } from './approvals.js'
import { at, make, updateChildren } from './dom.js'

/** @typedef {import('./main.js').App} App */

/** The chat with the newest message comes first. @param {App} app */
export async function drawChatList(app) {
  const { me, names } = app
  const unread = new Map((await me.chats()).map((each) => [each.chat, each.unread]))
  const ids = new Set([
    ...unread.keys(),
    ...me.contacts.map(({ permalink }) => permalink),
    ...me.groups.map(({ id }) => id),
    ...me.missing.map(({ chat }) => chat),
    ...me.outbox.map(({ to }) => to),
    ...(names.bots.approvals ? [names.bots.approvals] : [])
  ])
  const shown = [...ids].filter((id) => !names.isInternal(id))
  const chats = await Promise.all(
    shown.map(async (id) => ({ id, last: (await me.historyPage(id, { limit: 1 })).at(-1) }))
  )
  chats.sort((a, b) => (b.last?.index ?? 0) - (a.last?.index ?? 0))
  const buttons = chats.map(({ id, last }) => {
    const entry = make(
      'button',
      { id: `chat-${id}`, ariaCurrent: id === app.chat, onclick: () => app.open(id) },
      make('b', {}, names.of(id)),
      make('span', {}, unread.get(id) && ` (${unread.get(id)})`),
      make('small', {}, last ? describe(names, id, last).slice(0, 100) : 'No messages yet')
    )
    entry.dataset.initial = [...names.of(id)][0] ?? ''
    entry.style.setProperty('--hue', parseInt(id.slice(-3), 16))
    return entry
  })
  updateChildren(at('chats'), buttons)
  const total = shown.reduce((sum, id) => sum + (unread.get(id) ?? 0), 0)
  document.title = `${total ? `(${total}) ` : ''}Signet messenger`
}
