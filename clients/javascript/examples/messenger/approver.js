// The choice of the person who gets a request. Only the user makes or changes it, and it survives a reload as the draft does.
import { at, make, updateChildren } from './dom.js'
import { Search } from './search.js'

/** @typedef {import('./main.js').App} App */

/** @type {Search} */
let colleagues

/** @param {App} app */
export function setUpApprover(app) {
  colleagues = new Search(app, () => app.isWithApprovals)
  at('approver').onchange = () => (sessionStorage.approver = at('approver').value)
}

export const findApprovers = () => colleagues.start('')

/** @param {App} app */
export function drawApprover({ names, isWithApprovals }) {
  at('approverLabel').hidden = !isWithApprovals
  if (!isWithApprovals) return
  const chosen = sessionStorage.approver ?? ''
  // The chosen person is listed even if the directory cannot be reached.
  const people = [...new Set([...(colleagues.people ?? []), chosen])].filter(Boolean)
  const options = [{ who: '', label: 'Choose a colleague' }, ...names.labelsOf(people)]
  updateChildren(
    at('approver'),
    options.map(({ who, label }) => make('option', { id: `approver-${who}`, value: who }, label))
  )
  if (at('approver').value !== chosen) at('approver').value = chosen
}
