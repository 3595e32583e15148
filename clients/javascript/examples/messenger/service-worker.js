// Shows notifications. A push has no contents, so this reads the inbox: through an open tab if there is one, and otherwise itself.
import { Signet } from 'signet-client'
import { describe, fieldsOf } from './approvals.js'
import { Names } from './names.js'
import { options } from './options.js'

/** @type {any} */
const worker = globalThis

/** Resolves with the number of notifications. @param {Signet} me */
async function showUnread(me) {
  const names = new Names(me)
  await Promise.all([me.catchUp(), names.findBots()])
  const chats = (await me.chats()).filter(({ chat, unread }) => unread > 0 && chat !== names.bots.directory)
  for (const { chat } of chats) {
    const [last] = await me.historyPage(chat, { limit: 1 })
    const { requester, approver } = fieldsOf(last)
    await Promise.all(
      [last.from, chat === names.bots.approvals && (requester ?? approver)].map((who) => who && names.load(who))
    )
    // A notification can outlive a disappearing message.
    const text = last.expires ? 'Disappearing message' : describe(names, chat, last).slice(0, 200)
    const [shown] = await worker.registration.getNotifications({ tag: chat })
    const body = last.group ? `${names.of(last.from)}: ${text}` : text
    await worker.registration.showNotification(names.of(chat), {
      body,
      tag: chat,
      data: last.link,
      renotify: shown?.data !== last.link,
      icon: 'icon.svg'
    })
  }
  return chats.length
}

/** @param {boolean} isPush browsers expect a notification for every push */
async function notify(isPush) {
  let count = 0
  try {
    const me = await Signet.open({ ...options, create: false, timeoutMs: 10000 })
    count = await showUnread(me).finally(() => me.close())
  } catch (error) {
    console.warn(error)
  }
  const isInUse = (await tabs()).some(({ focused }) => focused)
  if (isPush && count === 0 && !isInUse)
    await worker.registration.showNotification('Signet messenger', { body: 'You may have new messages.', tag: 'any' })
}

/** @returns {Promise<any[]>} */
const tabs = () => worker.clients.matchAll({ type: 'window', includeUncontrolled: true })

/** @param {Notification} notification */
async function openChat(notification) {
  notification.close()
  const [tab] = await tabs()
  tab?.postMessage({ chat: notification.tag })
  await (tab?.focus() ?? worker.clients.openWindow(`./${location.search}#${notification.tag}`))
}

worker.onpush = (/** @type {any} */ event) => event.waitUntil(notify(true))
worker.onmessage = (/** @type {any} */ event) => event.waitUntil(notify(false))
worker.onnotificationclick = (/** @type {any} */ event) => event.waitUntil(openChat(event.notification))
