// The user's name. The directory decides whether the user gets it, and the profile follows the directory.
import { tell } from './notices.js'

/** @typedef {import('./main.js').App} App */

const confirmationMsMax = 20000
const pollMs = 200

/**
 * The receipt of a message does not mean that the bot has accepted it, so this asks until the name has a holder. An answer from the bot
 * would wake the user's other devices with a push.
 * @param {App} app @param {string} name @returns {Promise<string>} why the user has not got the name, or an empty text
 */
async function register({ me, names }, name) {
  const { directory } = names.bots
  if (!directory) return ''
  const deadline = performance.now() + confirmationMsMax
  try {
    for (let isSent = false; me.isConnected && performance.now() < deadline; isSent = true) {
      const [holder] = await names.ask('holder', name)
      if (holder && holder.permalink !== me.permalink) return 'Somebody else already has this name.'
      if (holder?.name === name) return ''
      // A send stays pending for as long as there is no connection. The app reports a refused one.
      if (!isSent) me.send(directory, name, { type: 'Register', privacy: 'off' }).catch(console.warn)
      await new Promise((resolve) => setTimeout(resolve, pollMs))
    }
  } catch (/** @type {any} */ error) {
    if (error.code !== 'query_refused') throw error
    return error.refusal
  }
  return 'The server has not confirmed this name yet. Check your connection.'
}

/** @param {App} app @param {string} name */
export async function changeName(app, name) {
  if (!name) return tell('Enter a name.')
  if (!app.me.isConnected) return tell('You can change your name only while you are online.')
  await app.names.findBots()
  const refusal = await register(app, name)
  if (refusal) return tell(refusal)
  await app.me.setProfile(name)
  tell('Your name was changed.')
}

/** Registers a new user, and finishes a change that was interrupted. @param {App} app */
export async function syncName(app) {
  const { me, names } = app
  const [entry] = await names.ask('name', me.permalink)
  if (entry) return entry.name === me.profile ? undefined : me.setProfile(entry.name)
  const refusal = await register(app, me.profile)
  if (refusal && me.isConnected)
    tell(`${refusal} Change your name in Settings, so that people can find you.`, { stays: true })
}

/** @param {App} app */
export async function leaveDirectory({ me, names }) {
  if (names.bots.directory) await me.send(names.bots.directory, '', { type: 'Register', privacy: 'off' })
}
