// Reads from the admin API, with the token of the link that `signet console` has printed.
const TOKEN = 'signet-console-token'
const EMPTY_PAGES_MAX = 100

/** Moves the token out of the address, so that a copied address or a screenshot does not contain it. All tabs
 * share it until the node lets it expire. */
export function takeToken() {
  const token = new URLSearchParams(location.hash.slice(1)).get('token')
  if (!token) return
  localStorage.setItem(TOKEN, token)
  history.replaceState(null, '', '#view=bots')
}

/** @param {string} path @param {RequestInit} options @returns {Promise<any>} */
async function read(path, options) {
  const response = await fetch(path, options).catch(() => {
    throw new Error('The node does not answer. Check that it is running, and refresh.')
  })
  const body = await response.json().catch(() => ({}))
  if (response.ok) return body
  throw new Error(body.context || `The node has answered with status ${response.status}.`, { cause: body.error })
}

/** @param {AbortSignal} signal */
export function readStatus(signal) {
  return read('status', { signal })
}

/** @param {string} action @param {object} fields @param {AbortSignal} signal */
export function ask(action, fields, signal) {
  const headers = { Authorization: `Bearer ${localStorage.getItem(TOKEN)}` }
  return read('invocations', { method: 'POST', headers, body: JSON.stringify({ ...fields, do: action }), signal })
}

/**
 * A search can return an empty page that is not the last one. After many of those, the reader decides whether to go on.
 * @param {string} action @param {string} list @param {object} fields @param {AbortSignal} signal
 */
export async function readPage(action, list, fields, signal) {
  let page = await ask(action, fields, signal)
  for (let pages = 1; page[list].length === 0 && page.after && pages < EMPTY_PAGES_MAX; pages++)
    page = await ask(action, { ...fields, after: page.after }, signal)
  return page
}

/** @param {string} id @param {AbortSignal} signal */
export async function readTrace(id, signal) {
  let search = { id, is_complete: false }
  while (!search.is_complete) search = await ask('search-trace', search, signal)
  return ask('show-trace', search, signal)
}
