// The list of devices in the settings.
import { descriptionsOf } from './device-descriptions.js'
import { at, button, make, row, updateChildren } from './dom.js'

/** @typedef {import('./main.js').App} App */

/** @param {import('signet-client').OwnDevice} device */
export const isRecoveryKey = ({ kind, isInterrupted }) => kind === 'recoveryKey' && !isInterrupted

/** @param {number} ms */
const dateOf = (ms) => new Date(ms).toLocaleString([], { timeStyle: 'short', dateStyle: 'medium' })

/**
 * @param {App} app @param {import('signet-client').OwnDevice} device
 * @param {import('./device-descriptions.js').Description} [description]
 */
function rowOf({ me }, { key, kind, expires = 0, readsHistory, isInterrupted }, description) {
  if (kind === 'recoveryKey')
    return row(
      'Recovery key',
      isInterrupted
        ? 'Not finished. Please create it again.'
        : `Restores your account${readsHistory ? ' and messages' : ''}`
    )
  const remove =
    key !== me.device && button('Remove', () => confirm('Remove it from your account?') && me.removeDevice(key))
  if (kind === 'invitation') return row('Unused device link', `Valid until ${dateOf(expires)}`, remove)
  const title = key === me.device ? 'This device' : 'Other device'
  const number = `Number ${key.slice(0, 6)}`
  return description
    ? row(`${title}: ${description.kind}`, `First seen ${dateOf(description.first_seen_ms)} · ${number}`, remove)
    : row(title, `Not seen in this app · ${number}`, remove)
}

/** @param {App} app */
export async function drawDevices(app) {
  if (!at('own').open) return
  if (!app.me.isConnected)
    return at('devices').replaceChildren(make('small', {}, 'Your devices are listed when you are online.'))
  const devices = await app.me.listDevices()
  const keys = devices.map(({ key }) => key)
  // A device can be removed even while the bot fails.
  const descriptions = await descriptionsOf(app, keys).catch(console.warn)
  updateChildren(
    at('devices'),
    devices.map((each) => Object.assign(rowOf(app, each, descriptions?.[each.key]), { id: `device-${each.key}` }))
  )
  at('paper').textContent = devices.some(isRecoveryKey) ? 'Replace recovery key' : 'Create recovery key'
}
