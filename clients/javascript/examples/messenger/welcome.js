// Opens the account of this browser, or asks how to get one.
import { Signet } from 'signet-client'
import { at, onSubmit } from './dom.js'
import { tell } from './notices.js'
import { options } from './options.js'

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

/** @param {boolean} replacesStore @returns {Promise<Signet>} */
function ask(replacesStore) {
  at('welcome').hidden = false
  return new Promise((resolve) => {
    onSubmit('welcome', async (form) => {
      const [code, profile] = [form.code.value.trim(), form.profile.value.trim()]
      if (!code && !profile) return tell('Enter your name, or a key or link.')
      if (replacesStore) await deleteData()
      replacesStore = true // A failed attempt may leave a store that cannot log in.
      resolve(await Signet.open({ ...options, ...(code ? credentialsIn(code) : { profile }) }))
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
  await Signet.deleteStore(options.store)
}
