// Registers the service worker and the push subscription. While a tab is open, notifications also work without Web Push.
import { at, onClick } from './dom.js'

/** @typedef {import('./main.js').App} App */

const permission = () => globalThis.Notification?.permission

/** Resolves with the text for the settings. @param {App} app */
async function subscribe({ me }) {
  if (permission() !== 'granted')
    return (
      { default: 'Off', denied: 'Blocked in the settings of your browser' }[String(permission())] ??
      'Not available in this browser'
    )
  await navigator.serviceWorker.register(`service-worker.js${location.search}`, { type: 'module' })
  const { pushManager } = await navigator.serviceWorker.ready
  const applicationServerKey = await me.pushKey()
  if (!applicationServerKey) return 'On while this app is open'
  const request = () => pushManager.subscribe({ userVisibleOnly: true, applicationServerKey })
  const subscription = await request().catch(async (error) => {
    if (error.name !== 'InvalidStateError') throw error
    await (await pushManager.getSubscription())?.unsubscribe() // It was made for another key.
    return request()
  })
  await me.setPush(subscription)
  return 'On'
}

/** A browser can replace a subscription, so this is repeated on every connection. @param {App} app */
export async function updateNotifications(app) {
  at('notify').hidden = permission() !== 'default'
  at('notificationState').textContent = await subscribe(app).catch((error) => {
    console.warn(error)
    return 'Not available while this app is closed'
  })
}

/** @param {App} app */
export function setUpNotifications(app) {
  onClick(at('notify'), () => Notification.requestPermission().then(() => updateNotifications(app)))
  navigator.serviceWorker?.addEventListener('message', ({ data }) => app.open(data.chat))
  app.me.on('message', () => {
    if (document.hidden && permission() === 'granted')
      navigator.serviceWorker.ready.then(({ active }) => active?.postMessage('notify'))
  })
}
