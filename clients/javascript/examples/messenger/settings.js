// The user's name, devices and recovery key, and signing out.
import { drawDevices, isRecoveryKey } from './device-list.js'
import { at, onClick, onSubmit } from './dom.js'
import { tell } from './notices.js'
import { changeName, leaveDirectory } from './own-name.js'
import { deleteData } from './welcome.js'

/** @typedef {import('./main.js').App} App */

const linkMinutes = 10

/** @param {string} help @param {string} secret */
function showSecret(help, secret, picture = '') {
  at('secretBox').hidden = !secret
  at('secretHelp').textContent = help
  at('secret').textContent = secret
  at('qr').hidden = !picture
  at('qr').src = picture
  at('secretBox').scrollIntoView({ block: 'nearest' })
}

/** The link is still shown if this fails. @param {string} text */
async function qrCodeOf(text) {
  try {
    const code = (await import('qrcode-generator')).default(0, 'L')
    code.addData(text)
    code.make()
    return code.createDataURL(4)
  } catch (error) {
    console.warn(error)
    return ''
  }
}

/** The invitation is in the fragment, which browsers do not send to the server. @param {App} app */
async function linkDevice(app) {
  const { me } = app
  const link = `${location.href.split('#')[0]}#link=${await me.addDevice({ expiresInMs: linkMinutes * 60000 })}`
  const help = `Scan this with the camera of your other device, or open the link there, within ${linkMinutes} minutes. Show it to nobody else.`
  await drawDevices(app)
  showSecret(help, link, await qrCodeOf(link))
}

/** @param {App} app */
async function createRecoveryKey(app) {
  const { me } = app
  const hasKey = (await me.listDevices()).some(isRecoveryKey)
  const replace = hasKey ? prompt('To replace your recovery key, enter the current one.') : undefined
  if (replace === null) return
  const key = await me.makeRecoveryKey({ history: at('readsHistory').checked, replace })
  showSecret(
    'Write this key down and keep it safe. It is shown only now, and it restores your account if you lose your devices.',
    key
  )
  await drawDevices(app)
}

/** A link or a key that is being made is not listed until it is finished. @param {App} app */
export async function refreshSettings(app) {
  if (!at('invite').disabled && !at('paper').disabled) await drawDevices(app)
}

/** @param {App} app */
async function signOut(app) {
  const { me } = app
  const isLast =
    (await me.listDevices()).filter(({ kind, isInterrupted }) => kind !== 'invitation' && !isInterrupted).length === 1
  const question = [
    'Sign out, and delete your messages from this browser?',
    isLast && 'You have no other device and no recovery key, so you lose this account for good.',
    me.pending > 0 && 'Some of your messages have not been sent yet.'
  ]
  if (!confirm(question.filter(Boolean).join(' '))) return
  await (isLast ? Promise.all([me.setPush(null), leaveDirectory(app)]) : me.removeDevice(me.device))
  await me.close()
  await deleteData()
  location.replace(location.pathname + location.search)
}

/** @param {App} app */
export function setUpSettings(app) {
  const { me, names } = app
  at('address').textContent = me.permalink
  at('openSettings').onclick = () => {
    at('ownName').called.value = names.own
    at('own').showModal()
    drawDevices(app)
  }
  at('own').onclose = () => showSecret('', '')
  onSubmit('ownName', (form) => changeName(app, form.called.value.trim()))
  onClick(at('invite'), () => linkDevice(app))
  onClick(at('paper'), () => createRecoveryKey(app))
  onClick(at('copy'), () => navigator.clipboard.writeText(at('secret').textContent).then(() => tell('Copied.')))
  onClick(at('signOut'), () => signOut(app))
  me.on('deviceRemoved', () => drawDevices(app))
  me.on('device', ({ who }) => {
    if (who !== me.permalink) return tell(`${names.of(who)} has a new device.`)
    if (!at('own').open)
      tell('A device or key was added to your account. If that was not you, check Settings.', { stays: true })
    refreshSettings(app)
  })
}
