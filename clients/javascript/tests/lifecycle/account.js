// Checks what must survive every device: the device list, contacts, groups, objects and files.
import { circumstancesOf } from './delivery.js'
import { fileContentsOf } from './message-steps.js'
import { mayBeDeleted, mustOpenFile } from './rules.js'

/**
 * @typedef {import('./world.js').World} World
 * @typedef {import('./model.js').Device} Device
 * @typedef {import('./model.js').Message} Message
 */

const listOf = (/** @type {string[]} */ texts) => `[${[...texts].sort().join(', ')}]`

/** @param {World} world @param {Device} device */
export function checkContacts(world, { name, person, app, marks }) {
  const nameOf = (permalink) => world.model.people.find((each) => each.permalink === permalink)?.name
  const shown = listOf(app.use((client) => client.contacts).map((each) => `${nameOf(each.permalink)}: ${each.name}`))
  const expected = listOf([...person.contacts].map(([other, text]) => `${other.name}: ${text}`))
  if (shown !== expected) world.report('contacts-differ', marks, `${name} has ${shown} instead of ${expected}`)
}

/**
 * The code and the text of a finding, or undefined if the device shows the group correctly.
 * @param {import('./model.js').Model} model @param {Device} device @param {import('./model.js').Group} group
 */
function differenceIn(model, { name, person, app }, group) {
  const shown = app.use((client) => client.groups).find(({ id }) => id === group.id)
  const members = model.membersOf(group)
  if (!members.includes(person)) return shown && ['group-kept', `${name} still shows ${group.name}`]
  if (!shown) return [group.owner === person ? 'ownership-lost' : 'group-lost', `${name} does not have ${group.name}`]
  const names = listOf(
    model.livingPeople.filter((each) => shown.members.includes(each.permalink)).map((each) => each.name)
  )
  const expected = listOf(members.map((each) => each.name))
  if (names !== expected || shown.owner !== group.owner.permalink)
    return ['members-differ', `${name} has ${names} in ${group.name} instead of ${expected}`]
  const hasAdmins = members.every((each) => shown.admins.includes(each.permalink) === group.admins.has(each))
  if (!hasAdmins) return ['admins-differ', `${name} has other admins in ${group.name}`]
  // The room keeps the key of a title for the devices of that time. A later one gets it from them, or with the next post.
  const mayLackKey =
    !person.titlesShown.has(group.title) && model.devicesOf(person).some(({ origin }) => origin !== 'first')
  if (shown.name !== group.title && !mayLackKey) return ['title-differs', `${name} has another title in ${group.name}`]
  return undefined
}

/** @param {World} world @param {Device} device */
export function checkGroups(world, device) {
  for (const group of world.model.livingGroups) {
    const difference = differenceIn(world.model, device, group)
    if (difference) world.report(difference[0], device.marks, difference[1])
  }
}

/** @param {World} world @param {Device} device */
export async function checkDeviceList(world, { name, person, app, marks }) {
  const { devices } = await app.use((client) => client.lookup(person.permalink))
  const expected = world.model.devicesOf(person).filter(({ state }) => state !== 'removed')
  if (listOf(devices) === listOf(expected.map(({ key }) => key))) return
  world.report('devices-differ', marks, `${name} lists other devices than ${listOf(expected.map((each) => each.name))}`)
}

/** Shows where the key of an object was lost. @param {Device} device @param {string} object */
function describeKeys({ name, app }, object) {
  const keys = [...app.stored.keys()].filter((key) => key.startsWith(`objectkey/${object}/`))
  const errors = JSON.stringify(app.errors.map(({ what }) => what))
  return `${name} has ${keys.length} of its keys, the snapshot ${app.stored.get('account')} and the errors ${errors}`
}

/** @param {World} world @param {Device} device */
export async function checkObjects(world, device) {
  const { model } = world
  for (const message of model.objects.flat()) {
    // A version that no device of its recipient has read is encrypted only to the devices of that time.
    const wasRead = model.devicesOf(device.person).some(({ held }) => held.has(message))
    if (wasRead) device.person.versionsRead.add(message)
    if (message.sender.person !== device.person && !device.person.versionsRead.has(message)) continue
    const { permalink, number } = message.version
    const found = await device.app.use((client) => client.version(permalink, number)).catch((error) => error)
    world.count('object reads')
    if (found ? found.text === message.text : mayBeDeleted(model, message)) continue
    const why = found?.code ?? (found ? 'wrong contents' : 'not found')
    const detail = `${device.name} cannot read the version ${message.text} (${why})`
    const devices = model.devicesOf(device.person).map((each) => describeKeys(each, permalink))
    world.report('object-unreadable', device.marks, [detail, ...devices].join('; '))
  }
}

/**
 * Opens each file once, on the day that was chosen for it.
 * @param {World} world
 * @param {Device} device
 * @param {Map<Message, any>} held
 */
export async function checkFiles(world, device, held) {
  const { model } = world
  for (const [message, shown] of held) {
    if (!(message.openDay <= world.day) || device.opened.has(message)) continue
    device.opened.add(message)
    const contents = await device.app.use(async () => (await shown.file.blob()).text()).catch((error) => error)
    world.count('file reads')
    if (contents === fileContentsOf(message)) continue
    if (contents.code === 'not_found' && !mustOpenFile(model, device, message)) continue
    const detail = `${device.name} cannot open ${message.text} (${contents.code ?? 'wrong contents'})`
    world.report('file-unreadable', circumstancesOf(model, device, message), detail)
  }
}
