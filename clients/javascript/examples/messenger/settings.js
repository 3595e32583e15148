// The user's name, devices and recovery key, and signing out.
import { at, button, onClick, onSubmit, row } from './dom.js'
import { tell } from './notices.js'
import { deleteData } from './welcome.js'

/** @typedef {import('./main.js').App} App */

const linkMinutes = 10
const isRecoveryKey = (/** @type {import('signet-client').OwnDevice} */ { kind, isInterrupted }) =>
  kind === 'recoveryKey' && !isInterrupted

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
async function linkDevice({ me }) {
  const link = `${location.href.split('#')[0]}#link=${await me.addDevice({ expiresInMs: linkMinutes * 60000 })}`
  const help = `Scan this with the camera of your other device, or open the link there, within ${linkMinutes} minutes. Show it to nobody else.`
  await drawDevices(me)
  showSecret(help, link, await qrCodeOf(link))
}

/** @param {App} app */
async function createRecoveryKey({ me }) {
  const hasKey = (await me.listDevices()).some(isRecoveryKey)
  const replace = hasKey ? prompt('To replace your recovery key, enter the current one.') : undefined
  if (replace === null) return
  const key = await me.makeRecoveryKey({ history: at('readsHistory').checked, replace })
  showSecret(
    'Write this key down and keep it safe. It is shown only now, and it restores your account if you lose your devices.',
    key
  )
  await drawDevices(me)
}

/** @param {import('signet-client').Signet} me */
async function drawDevices(me) {
  if (!at('own').open) return
  if (!me.isConnected) return at('devices').replaceChildren('Your devices are listed when you are online.')
  const devices = await me.listDevices()
  const rows = devices.map(({ key, kind, expires = 0, readsHistory, isInterrupted }) => {
    if (kind === 'recoveryKey')
      return row(
        'Recovery key',
        isInterrupted
          ? 'Not finished. Please create it again.'
          : `Restores your account${readsHistory ? ' and messages' : ''}`
      )
    const remove =
      key !== me.device && button('Remove', () => confirm('Remove it from your account?') && me.removeDevice(key))
    if (kind === 'invitation')
      return row(
        'Unused device link',
        `Valid until ${new Date(expires).toLocaleString([], { timeStyle: 'short', dateStyle: 'medium' })}`,
        remove
      )
    return row(key === me.device ? 'This device' : 'Other device', `Number ${key.slice(0, 6)}`, remove)
  })
  at('devices').replaceChildren(...rows)
  at('paper').textContent = devices.some(isRecoveryKey) ? 'Replace recovery key' : 'Create recovery key'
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
  await (isLast ? Promise.all([me.setPush(null), app.names.register('')]) : me.removeDevice(me.device))
  await me.close()
  await deleteData()
  sessionStorage.clear()
  location.replace(location.pathname + location.search)
}

/** @param {App} app */
export function setUpSettings(app) {
  const { me, names } = app
  at('address').textContent = me.permalink
  at('openSettings').onclick = () => {
    at('ownName').called.value = me.profile
    at('own').showModal()
    drawDevices(me)
  }
  at('own').onclose = () => showSecret('', '')
  onSubmit('ownName', async (form) => {
    const name = form.called.value.trim()
    if (!(await names.register(name))) return tell('Somebody else already has this name.')
    await me.setProfile(name)
    tell('Your name was changed.')
  })
  onClick(at('invite'), () => linkDevice(app))
  onClick(at('paper'), () => createRecoveryKey(app))
  onClick(at('copy'), () => navigator.clipboard.writeText(at('secret').textContent).then(() => tell('Copied.')))
  onClick(at('signOut'), () => signOut(app))
  me.on('deviceRemoved', () => drawDevices(me))
  me.on('device', ({ who }) => {
    if (who !== me.permalink) return tell(`${names.of(who)} has a new device.`)
    if (!at('own').open)
      tell('A device or key was added to your account. If that was not you, check Settings.', { stays: true })
    if (!at('invite').disabled && !at('paper').disabled) drawDevices(me)
  })
}
