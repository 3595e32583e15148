// Shows the view that the fragment of the address names.
import { takeToken } from './inspect-api.js'
import { alertOf, card, note } from './inspect-parts.js'
import * as views from './inspect-views.js'

const main = /** @type {HTMLElement} */ (document.getElementById('view'))
let loading = new AbortController()

async function show() {
  takeToken()
  loading.abort()
  const { signal } = (loading = new AbortController())
  const route = Object.fromEntries(new URLSearchParams(location.hash.slice(1)))
  const view = new Map(Object.entries(views)).get(route.view) ?? views.bots
  main.replaceChildren(note('Loading…'))
  const cards = await view(route, signal).catch((error) => [card('This page cannot be shown', alertOf(error))])
  if (!signal.aborted) main.replaceChildren(...cards)
}

addEventListener('hashchange', show)
document.getElementById('refresh')?.addEventListener('click', show)
await show()
