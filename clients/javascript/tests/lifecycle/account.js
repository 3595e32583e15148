// Checks what must survive every device: the device list, contacts, groups, objects and files.
import { days } from './calendar.js'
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
 * Only an encrypted note proves a charter of an erased admin. A device that cannot decrypt that note has to ask an admin.
 * @param {import('./model.js').Model} model @param {import('./model.js').Person} person @param {import('./model.js').Group} group
 */
function waitsForProof(model, person, { admins, everAdmins }) {
  const answeredAt = Math.max(...[...admins].map(({ onlineAt }) => onlineAt))
  return (
    [...everAdmins].some(({ erasedAt }) => erasedAt < Infinity) &&
    model
      .devicesOf(person)
      .some(
        ({ origin, recoveryKey, joinedAt }) =>
          origin === 'recovered' && !recoveryKey.hasHistory && joinedAt > answeredAt
      )
  )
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
  if (!hasAdmins && waitsForProof(model, person, group)) return undefined
  // A device that cannot decrypt a title, or distrusts the removed device that has sent it, has to ask an admin.
  // If the author of the title has stepped down, no admin may have been able to read it.
  const isKnown = [person, ...group.admins].some(({ titlesShown }) => titlesShown.has(group.title))
  const mayAskLater =
    (model.dayOf(model.now) < days.at(-1) || !isKnown) &&
    model.devices.some(
      ({ origin, state, restoredAt }) => origin === 'recovered' || state === 'removed' || restoredAt >= 0
    )
  // Only an admin repeats a title that retention has deleted.
  const canTell = (who) => model.devicesOf(who).some(({ state }) => state === 'usable')
  const mayBeLost = model.retention && ![...group.admins].some(canTell)
  if (!(hasAdmins && (shown.name === group.title || mayAskLater || mayBeLost)))
    return ['admins-differ', `${name} has ${hasAdmins ? 'another title' : 'other admins'} in ${group.name}`]
  return undefined
}

/** @param {World} world @param {Device} device */
export function checkGroups(world, device) {
  const { outdatedGroups } = device.person
  for (const group of world.model.livingGroups) {
    const difference = differenceIn(world.model, device, group)
    if (!difference) outdatedGroups.delete(group)
    else if (outdatedGroups.has(group)) world.count('outdated groups')
    else world.report(difference[0], device.marks, difference[1])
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
