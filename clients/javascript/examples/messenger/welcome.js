// Opens the account of this browser, or asks how to get one.
import { Signet } from 'signet-client'
import { at, onSubmit } from './dom.js'
import { tell } from './notices.js'
import { options } from './options.js'

/** The errors of a device that cannot log in any more. */
export const removalCodes = ['revoked_key', 'login_refused', 'other_cluster', 'node_key']
const lostText =
  'This browser has deleted your data. To get your account back, enter your recovery key or link this device again.'

/** @param {string} text */
function explain(text) {
  at('reason').textContent = text
  at('reason').hidden = !text
}

/** @param {string} text a device link or a recovery key */
function credentialsIn(text) {
  const [, identity] = /(?:^|#link=)(eyJ[\w-]+)$/.exec(text) ?? []
  return identity ? { identity } : { recoveryKey: text }
}

/** @returns {Promise<Signet>} */
export async function signIn() {
  const link = location.hash.startsWith('#link=') ? location.href : ''
  if (link) history.replaceState(null, '', location.pathname + location.search)
  try {
    const me = await Signet.open({ ...options, create: false, timeoutMs: 0 })
    if (link) tell('This browser is already signed in. To use the link here, sign out first.')
    return me
  } catch (/** @type {any} */ error) {
    if (error.reason !== 'missing') throw error
  }
  explain(link ? 'Continue only if you have created this link yourself.' : localStorage.started ? lostText : '')
  at('code').value = link
  return ask(false)
}

/**
 * An attempt that has timed out may have added a device to the account. Its key is only in the store, so the next attempt continues
 * with that store, unless it is for another account or its device has been removed.
 * @param {Partial<import('signet-client').OpenOptions>} credentials
 */
async function openAgain(credentials) {
  try {
    return await Signet.open({ ...options, ...credentials })
  } catch (/** @type {any} */ error) {
    if (error.reason !== 'other_identity' && !removalCodes.includes(error.code)) throw error
    await deleteData()
    return Signet.open({ ...options, ...credentials })
  }
}

/** @param {boolean} replacesStore @returns {Promise<Signet>} */
function ask(replacesStore) {
  /** What the last attempt was made with. @type {'code' | 'profile' | undefined} */
  let tried
  at('welcome').hidden = false
  // All tabs share the store, so this form would replace the account that another tab has opened meanwhile.
  const signIns = new BroadcastChannel('messenger-sign-in')
  signIns.onmessage = () => location.reload()
  return new Promise((resolve) => {
    onSubmit('welcome', async (form) => {
      const [code, profile] = [form.code.value.trim(), form.profile.value.trim()]
      if (!code && !profile) return tell('Enter your name, or a key or link.')
      // A new account cannot use the store of an attempt to join an existing one.
      if (tried ? tried === 'code' && !code : replacesStore) await deleteData()
      const credentials = code ? credentialsIn(code) : { profile }
      const opening = tried ? openAgain(credentials) : Signet.open({ ...options, ...credentials })
      tried = code ? 'code' : 'profile'
      resolve(await opening)
      signIns.postMessage('done')
      signIns.close()
      tell('')
      form.reset()
      form.hidden = true
    })
  })
}

/** Nothing is deleted until the user continues, because a restore of the server can also cause a refusal. */
export async function signInAgain() {
  for (const id of ['sidebar', 'conversation', 'placeholder']) at(id).hidden = true
  for (const dialog of document.querySelectorAll('dialog')) dialog.close()
  explain(
    'This device was removed from your account, or the server does not know it. If you continue, its messages are deleted here.'
  )
  await (await ask(true)).close()
  location.reload()
}

export async function deleteData() {
  for (const key of ['started', 'names']) localStorage.removeItem(key)
  sessionStorage.clear()
  await Signet.deleteStore(options.store)
}
