// The dialogs for a new chat, a new group and the members of a group.
import { at, button, make, onClick, onSubmit, row, updateChildren } from './dom.js'

/** @typedef {import('./main.js').App} App */

/** The result of the last search for people to add. @type {string[]} */
let candidates = []

/** Calls `show` with the people that match the field, now and while the user types. @param {App} app @param {string} id @param {(people: string[]) => void} show */
function search({ names }, id, show) {
  at(id).value = ''
  at(id).oninput = async () => {
    const text = at(id).value
    const people = await names.search(text)
    if (text === at(id).value) show(people)
  }
  at(id).oninput()
}

/** @param {string} id @param {HTMLElement[]} rows */
const list = (id, rows) =>
  at(id).replaceChildren(...(rows.length > 0 ? rows : [make('small', {}, 'Nobody was found.')]))

/** @param {App} app */
export function setUpNewChat(app) {
  /** @param {string} who @param {string} name */
  async function start(who, name) {
    await app.me.setContact(who, name)
    at('contact').reset()
    at('newChat').close()
    app.open(who)
  }
  const rowOf = (/** @type {string} */ who) =>
    row(
      app.names.of(who),
      '',
      button('Message', () => start(who, app.names.of(who)))
    )
  onSubmit('contact', (form) => start(form.address.value.trim(), form.called.value))
  at('openNewChat').onclick = () => {
    at('newChat').showModal()
    search(app, 'chatSearch', (people) => list('found', people.map(rowOf)))
  }
}

/** @param {App} app */
export function setUpNewGroup(app) {
  const chosen = () => new FormData(at('group')).getAll('member').map(String)
  const rowOf = (/** @type {string} */ who) =>
    make(
      'label',
      { className: 'row' },
      make('span', {}, app.names.of(who)),
      make('input', { type: 'checkbox', name: 'member', value: who, checked: chosen().includes(who) })
    )
  at('openNewGroup').onclick = () => {
    at('newGroup').showModal()
    search(app, 'groupSearch', (people) => list('choice', [...new Set([...chosen(), ...people])].map(rowOf)))
  }
  onSubmit('group', async (form) => {
    const { id } = await app.me.createGroup(form.called.value, chosen())
    form.reset()
    at('newGroup').close()
    app.open(id)
  })
}

/** @param {App} app */
export function setUpMembers(app) {
  const { me } = app
  at('openMembers').onclick = () => {
    at('rename').called.value = app.group?.name
    at('members').showModal()
    drawMembers(app)
    search(app, 'memberSearch', (people) => {
      candidates = people
      drawMembers(app)
    })
  }
  onSubmit('rename', (form) => me.changeGroup(app.chat, { name: form.called.value }))
  onClick(at('takeOver'), () => me.changeGroup(app.chat, { promote: [me.permalink] }))
  onClick(at('leave'), () => confirm('Leave this group?') && me.leaveGroup(app.chat))
}

/** @param {App} app */
export function drawMembers({ me, names, group }) {
  if (!group || !at('members').open) return at('members').close()
  const { id, members, admins, successors } = group
  const isAdmin = admins.includes(me.permalink)
  /** @type {(label: string, field: string, who: string) => HTMLElement} */
  const action = (label, field, who) => button(label, () => me.changeGroup(id, { [field]: [who] }))
  /** @param {string} who */
  function memberRow(who) {
    const role = admins.includes(who)
      ? admins.length > 1 && action('Revoke admin', 'demote', who)
      : action('Make admin', 'promote', who)
    const remove = () => confirm(`Remove ${names.of(who)} from this group?`) && me.changeGroup(id, { remove: [who] })
    const actions = isAdmin ? [role, who !== me.permalink && button('Remove', remove)] : []
    return Object.assign(row(names.of(who), admins.includes(who) ? 'Admin' : '', ...actions), { id: id + who })
  }
  const candidateRow = (/** @type {string} */ who) =>
    Object.assign(row(names.of(who), '', action('Add', 'add', who)), { id: id + who })
  updateChildren(at('roster'), members.toSorted((a, b) => names.of(a).localeCompare(names.of(b))).map(memberRow))
  updateChildren(at('candidates'), candidates.filter((who) => !members.includes(who)).map(candidateRow))
  at('rename').hidden = at('adding').hidden = !isAdmin
  at('takeOver').hidden = admins.length > 0 || successors[0] !== me.permalink
  const situation = admins.length > 0 ? 'Next admin if all admins leave' : 'This group has no admin. Next in line'
  at('succession').textContent = successors.length > 0 ? `${situation}: ${names.of(successors[0])}` : ''
}
