// The dialogs for a new chat, a new group and the members of a group.
import { at, button, make, onClick, onSubmit, row, updateChildren } from './dom.js'
import { tell } from './notices.js'
import { Search } from './search.js'

/** @typedef {import('./main.js').App} App */

/** The search of each dialog, by the id of the dialog. @type {Record<string, Search>} */
const searches = {}

/** Returns a function that opens the dialog with an empty search. @param {App} app @param {string} dialog @param {string} field */
function setUpSearch(app, dialog, field) {
  const search = new Search(app, () => at(dialog).open)
  searches[dialog] = search
  at(field).oninput = () => search.start(at(field).value)
  return () => {
    at(field).value = ''
    search.people = undefined
    at(dialog).showModal()
    drawPeople(app)
    search.start('')
  }
}

/** @param {App} app @param {string} id @param {string[] | undefined} people @param {(who: string, label: string) => HTMLElement} rowOf */
function drawList({ names }, id, people, rowOf) {
  const rows = names
    .labelsOf(people ?? [])
    .map(({ who, label }) => Object.assign(rowOf(who, label), { id: `${id}-${who}` }))
  updateChildren(at(id), people?.length === 0 ? [make('small', {}, 'Nobody was found.')] : rows)
}

/** A required field also accepts spaces. @param {string} id of the form @param {(name: string, form: any) => unknown} work */
const onName = (id, work) =>
  onSubmit(id, (form) => (form.called.value.trim() ? work(form.called.value.trim(), form) : tell('Enter a name.')))

/** A contact without a nickname has the name that the directory has at the time. @param {App} app @param {string} who */
async function startChat(app, who, nickname = '') {
  const isContact = app.me.contacts.some(({ permalink }) => permalink === who)
  if (nickname || !isContact) await app.me.setContact(who, nickname)
  at('contact').reset()
  at('newChat').close()
  app.open(who)
}

/** @param {App} app */
export function setUpNewChat(app) {
  at('openNewChat').onclick = setUpSearch(app, 'newChat', 'chatSearch')
  onName('contact', (name, form) => startChat(app, form.address.value.trim(), name))
}

/** @param {App} app */
function drawNewChat(app) {
  drawList(app, 'found', searches.newChat.people, (who, label) =>
    row(
      label,
      '',
      button('Message', () => startChat(app, who))
    )
  )
}

const chosenMembers = () => new FormData(at('group')).getAll('member').map(String)

/** @param {App} app */
export function setUpNewGroup(app) {
  at('openNewGroup').onclick = setUpSearch(app, 'newGroup', 'groupSearch')
  onName('group', async (name, form) => {
    const { id } = await app.me.createGroup(name, chosenMembers())
    form.reset()
    at('newGroup').close()
    app.open(id)
  })
}

/** The chosen people stay in the list when they no longer match the search. @param {App} app */
function drawNewGroup(app) {
  const chosen = chosenMembers()
  const found = searches.newGroup.people
  const others = chosen.filter((who) => !found?.includes(who))
  drawList(app, 'choice', others.length > 0 ? [...others, ...(found ?? [])] : found, (who, label) =>
    make(
      'label',
      { className: 'row' },
      make('span', {}, label),
      make('input', { type: 'checkbox', name: 'member', value: who, checked: chosen.includes(who) })
    )
  )
}

/** @param {App} app */
export function setUpMembers(app) {
  const { me } = app
  const open = setUpSearch(app, 'members', 'memberSearch')
  at('openMembers').onclick = () => {
    at('rename').called.value = app.group?.name
    open()
  }
  onName('rename', (name) => me.changeGroup(app.chat, { name }))
  onClick(at('takeOver'), () => me.changeGroup(app.chat, { promote: [me.permalink] }))
  onClick(at('leave'), () => confirm('Leave this group?') && me.leaveGroup(app.chat))
}

/** @param {App} app */
function drawMembers({ me, names, group }) {
  if (!group) return at('members').close()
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
  const candidates = (searches.members.people ?? []).filter((who) => !members.includes(who))
  const candidateRows = names
    .labelsOf(candidates)
    .map(({ who, label }) => Object.assign(row(label, '', action('Add', 'add', who)), { id: id + who }))
  updateChildren(at('roster'), members.toSorted((a, b) => names.of(a).localeCompare(names.of(b))).map(memberRow))
  updateChildren(at('candidates'), candidateRows)
  at('rename').hidden = at('adding').hidden = !isAdmin
  at('takeOver').hidden = admins.length > 0 || successors[0] !== me.permalink
  const situation = admins.length > 0 ? 'Next admin if all admins leave' : 'This group has no admin. Next in line'
  at('succession').textContent = successors.length > 0 ? `${situation}: ${names.of(successors[0])}` : ''
}

/** Draws the dialog that is open. @param {App} app */
export function drawPeople(app) {
  if (at('newChat').open) drawNewChat(app)
  if (at('newGroup').open) drawNewGroup(app)
  if (at('members').open) drawMembers(app)
}
