// Shows notifications. A push has no contents, so this reads the inbox: through an open tab if there is one, and otherwise itself.
import { Signet } from 'signet-client'
import { describe, fieldsOf } from './approvals.js'
import { Names } from './names.js'
import { options } from './options.js'

/** @type {any} */
const worker = globalThis
/** A browser stops a worker that takes too long for a push. */
const readingMsMax = 10000
const generalTag = 'any'

/** Resolves with the number of notifications. @param {Signet} me */
async function showUnread(me) {
  const names = new Names(me)
  await Promise.all([me.catchUp(), names.findBots()])
  const chats = (await me.chats()).filter(({ chat, unread }) => unread > 0 && !names.isInternal(chat))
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

/** Resolves with the number of notifications, which is 0 after a failure. */
async function readInbox() {
  try {
    const me = await Signet.open({ ...options, create: false, timeoutMs: readingMsMax })
    return await showUnread(me).finally(() => me.close())
  } catch (error) {
    console.warn(error)
    return 0
  }
}

/** Safari ends a subscription whose pushes show no notification, even if the app has the focus or everything has been read. */
async function handlePush() {
  const reading = readInbox()
  const timeout = new Promise((resolve) => setTimeout(resolve, readingMsMax, 0))
  if ((await Promise.any([reading, timeout])) === 0)
    await worker.registration.showNotification('Signet messenger', {
      body: 'You may have new messages.',
      tag: generalTag,
      icon: 'icon.svg'
    })
  await reading
}

/** @returns {Promise<any[]>} */
const tabs = () => worker.clients.matchAll({ type: 'window', includeUncontrolled: true })

/** @param {Notification} notification */
async function openChat(notification) {
  notification.close()
  const [tab] = await tabs()
  const chat = notification.tag === generalTag ? '' : notification.tag
  if (chat) tab?.postMessage({ chat })
  await (tab?.focus() ?? worker.clients.openWindow(`./${location.search}#${chat}`))
}

worker.onpush = (/** @type {any} */ event) => event.waitUntil(handlePush())
worker.onmessage = (/** @type {any} */ event) => event.waitUntil(readInbox())
worker.onnotificationclick = (/** @type {any} */ event) => event.waitUntil(openChat(event.notification))
