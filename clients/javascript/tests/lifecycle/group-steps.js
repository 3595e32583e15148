// Steps that change groups. A step returns false if it is not possible today.
import { act, pickDevice, pickOther, wake } from './actors.js'
import { interruptible } from './interruptions.js'

/**
 * @typedef {import('./world.js').World} World
 * @typedef {import('./model.js').Device} Device
 * @typedef {import('./model.js').Group} Group
 * @typedef {import('./model.js').Person} Person
 * @typedef {{ kind: 'add' | 'remove' | 'promote' | 'demote' | 'name', person?: Person, title?: string }} Change
 */

const groupsMax = 3

export const viewOf = (client, group) => client.groups.find(({ id }) => id === group.id)

/** @param {World} world */
export async function createGroup(world) {
  const { model, random } = world
  const device = pickDevice(world)
  if (!device || model.livingGroups.length >= groupsMax) return false
  const { person: owner } = device
  const others = model.livingPeople.filter((person) => person !== owner && random.chance(0.75))
  const [name, title] = [`group${model.groups.length + 1}`, model.newSecret()]
  await act(world, device, `creates ${name} with [${others.map(({ name }) => name)}]`, async () => {
    const create = (client) =>
      client.createGroup(
        title,
        others.map(({ permalink }) => permalink)
      )
    const resultOf = (client) => client.groups.find((each) => each.name === title)
    const { id } = await interruptible(world, device, 'createGroup', create, { resultOf })
    const group = {
      name,
      title,
      id,
      owner,
      admins: new Set([owner]),
      memberships: [],
      isAbandoned: false
    }
    model.groups.push(group)
    for (const person of [owner, ...others]) model.join(group, person)
  })
}

/** @param {Change} change */
export const describe = ({ kind, person, title }) => `${kind} ${person?.name ?? title}`
/** @param {Change} change */
export const requestOf = ({ kind, person, title }) => ({ [kind]: title ?? [person.permalink] })

/** @param {any} view @param {Change} change */
export function holds(view, { kind, person, title }) {
  if (kind === 'name') return view?.name === title
  const list = ['add', 'remove'].includes(kind) ? view?.members : view?.admins
  return list?.includes(person.permalink) === ['add', 'promote'].includes(kind)
}

/** @param {World} world @param {Group} group @param {Change} change */
export function record(world, group, { kind, person, title }) {
  const { model } = world
  const isMember = model.membersOf(group).includes(person)
  group.changedAt = model.now
  if (kind === 'name') group.title = title
  if (kind === 'add' && !isMember) model.join(group, person)
  if (kind === 'demote') group.admins.delete(person)
  if (kind === 'promote' && isMember) group.admins.add(person)
  if (kind !== 'remove' || !isMember) return
  model.leave(group, person)
  const device = model.devicesOf(person).findLast(({ state }) => state === 'usable')
  if (device) world.keptStores.push({ device, stored: new Map(device.app.stored) })
}

/** @param {World} world @param {Group} group @param {Device} device @returns {Change | undefined} */
export function pickChange(world, group, device) {
  const { model, random } = world
  const person = pickOther(world, device)
  if (!model.membersOf(group).includes(person)) return { kind: 'add', person }
  if (random.chance(0.15)) return { kind: 'name', title: model.newSecret() }
  if (random.chance(0.45)) return { kind: 'remove', person }
  if (group.admins.has(person)) return { kind: 'demote', person }
  return model.devicesOf(person).some(({ state }) => state === 'usable') ? { kind: 'promote', person } : undefined
}

/** @param {World} world */
export async function changeGroup(world) {
  const group = world.random.pick(world.model.livingGroups)
  const device = group && pickDevice(world, ({ person }) => group.admins.has(person))
  const change = device && pickChange(world, group, device)
  if (!change) return false
  const action = async (client) => {
    // An admin acts on what the app shows.
    if (!viewOf(client, group) || holds(viewOf(client, group), change)) await world.settle()
    const resultOf = (client) => holds(viewOf(client, group), change)
    await interruptible(world, device, 'changeGroup', (client) => client.changeGroup(group.id, requestOf(change)), {
      resultOf,
      writesMax: 10
    })
    record(world, group, change)
  }
  await act(world, device, `changes ${group.name}: ${describe(change)}`, action, { mayHurry: change.kind === 'remove' })
}

/** Each change must hold in the end, unless the other one contradicts it. @param {World} world */
export async function changeConcurrently(world) {
  const group = world.random.pick(world.model.livingGroups.filter(({ admins }) => admins.size > 1))
  const pick = (not) => pickDevice(world, ({ person }) => group.admins.has(person) && person !== not)
  const first = group && pick(undefined)
  const devices = [first, first && pick(first.person)]
  const changes = devices.map((device) => device && pickChange(world, group, device))
  if (!changes.every(Boolean)) return false
  await wake(world, devices)
  await world.step(
    `in ${group.name} at once, ${devices.map(({ name }, i) => `${name}: ${describe(changes[i])}`).join(', and ')}`,
    async () => {
      const outcomes = await Promise.allSettled(
        devices.map(({ app }, i) => app.use((client) => client.changeGroup(group.id, requestOf(changes[i]))))
      )
      await world.settle()
      const view = devices.map(({ app }) => app.use((client) => viewOf(client, group))).find(Boolean)
      for (const [i, change] of changes.entries()) {
        const mayLose = [change.person, devices[i].person].includes(changes[1 - i].person)
        const isDone = holds(view, change)
        if (!mayLose && !(isDone && outcomes[i].status === 'fulfilled'))
          world.report('change-lost', [change.kind], `${devices[i].name}: ${describe(change)}`)
        if (isDone) record(world, group, change)
      }
    }
  )
}

/** The first of the successors that this device shows. @param {World} world @param {Group} group @param {Device} device */
function successorOf({ model }, group, { app }) {
  const { successors = [] } = app.use((client) => viewOf(client, group)) ?? {}
  return successors
    .map((permalink) => model.membersOf(group).find((each) => each.permalink === permalink))
    .find(Boolean)
}

/** @param {World} world */
export async function leaveGroup(world) {
  const { model } = world
  const group = world.random.pick(model.livingGroups)
  const members = group ? model.membersOf(group) : []
  const device = pickDevice(world, ({ person }) => members.includes(person))
  if (!device) return false
  await wake(world, [device])
  const isLastAdmin = group.admins.size === 1 && group.admins.has(device.person)
  const successor = isLastAdmin && successorOf(world, group, device)
  if (isLastAdmin && !(successor && model.devicesOf(successor).some(({ state }) => state !== 'removed'))) return false
  await act(world, device, `leaves ${group.name}`, async () => {
    await interruptible(world, device, 'leaveGroup', (client) => client.leaveGroup(group.id), {
      resultOf: (client) => !viewOf(client, group)
    })
    record(world, group, { kind: 'remove', person: device.person })
    if (!successor) return
    record(world, group, { kind: 'promote', person: successor })
    world.count('handovers of groups')
  })
}

/**
 * docs/reference/group-failures.md: a device that has missed the last changes of an erased admin undoes those that it cannot verify.
 * @param {World} world @param {Group} group @param {Device} device that has just vouched for the group
 */
function followUnprovenChanges(world, group, { app }) {
  const view = app.use((client) => viewOf(client, group))
  for (const person of view ? world.model.membersOf(group) : []) {
    const kind = /** @type {const} */ (['add', 'promote']).find((each) => !holds(view, { kind: each, person }))
    if (kind) record(world, group, { kind: kind === 'add' ? 'remove' : 'demote', person })
  }
}

/** The first successor takes over each group that has lost its admins, even if their devices were away. @param {World} world */
export async function succeed(world) {
  const { model } = world
  const onlineAt = new Map(model.devices.map((device) => [device, device.onlineAt]))
  for (const group of model.livingGroups) {
    const { changedAt } = group
    const hasMissedChanges = (device) => onlineAt.get(device) < changedAt
    const erased = [...group.admins].filter(({ erasedAt }) => erasedAt < Infinity)
    for (const admin of erased) group.admins.delete(admin)
    const deviceOf = (person) => person && model.devicesOf(person).find(({ state }) => state === 'usable')
    // A member who was offline cannot verify the erased admin's last changes, until another admin connects and vouches for them.
    const voucher = erased.length > 0 && [...group.admins].map(deviceOf).find(Boolean)
    if (voucher) await voucher.app.close().then(() => wake(world, [voucher]))
    if (voucher && hasMissedChanges(voucher)) followUnprovenChanges(world, group, voucher)
    if (group.admins.size > 0) continue
    const witness = model.membersOf(group).map(deviceOf).find(Boolean)
    if (witness) await wake(world, [witness])
    const successor = witness && successorOf(world, group, witness)
    group.isAbandoned = !deviceOf(successor)
    if (group.isAbandoned) continue
    await act(world, deviceOf(successor), `takes over ${group.name}`, (client) => client.changeGroup(group.id, {}))
    record(world, group, { kind: 'promote', person: successor })
    if (hasMissedChanges(deviceOf(successor))) followUnprovenChanges(world, group, deviceOf(successor))
    world.count('successions')
  }
}
