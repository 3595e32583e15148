// Steps that change groups. A step returns false if it is not possible today.
import { act, available, pickDevice, pickOther, wake } from './actors.js'
import { interruptible } from './interruptions.js'
import { groupsWithDeletedChanges } from './rules.js'

/**
 * @typedef {import('./world.js').World} World
 * @typedef {import('./model.js').Device} Device
 * @typedef {import('./model.js').Group} Group
 * @typedef {import('./model.js').Person} Person
 * @typedef {{ kind: 'add' | 'remove' | 'promote' | 'demote' | 'name', person?: Person, title?: string }} Change
 */

const groupsMax = 3

/** Whether the device must know the present members. @param {World} world @param {Device} device @param {Group} group */
export const knows = ({ model, day }, { person }, group) =>
  !person.outdatedGroups.has(group) && !groupsWithDeletedChanges(model, person, day).includes(group)

const viewOf = (client, group) => client.groups.find(({ id }) => id === group.id)

/** @param {World} world @param {Group} group @param {(device: Device) => unknown} fits */
const pickKnowing = (world, group, fits) => pickDevice(world, (each) => fits(each) && knows(world, each, group))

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
      everAdmins: new Set([owner]),
      memberships: [],
      changedAt: [],
      abandonedAt: Infinity
    }
    model.groups.push(group)
    for (const person of [owner, ...others]) model.join(group, person)
  })
}

/** @param {Change} change */
const describe = ({ kind, person, title }) => `${kind} ${person?.name ?? title}`
/** @param {Change} change */
const requestOf = ({ kind, person, title }) => ({ [kind]: title ?? [person.permalink] })

/** @param {any} view @param {Change} change */
function holds(view, { kind, person, title }) {
  if (kind === 'name') return view?.name === title
  const list = ['add', 'remove'].includes(kind) ? view?.members : view?.admins
  return list?.includes(person.permalink) === ['add', 'promote'].includes(kind)
}

/** @param {World} world @param {Group} group @param {Change} change */
function record(world, group, { kind, person, title }) {
  const { model } = world
  const isMember = model.membersOf(group).includes(person)
  group.changedAt.push(model.now)
  if (kind === 'name') group.title = title
  if (kind === 'add' && !isMember) model.join(group, person)
  if (kind === 'demote') group.admins.delete(person)
  if (kind === 'promote' && isMember) for (const set of [group.admins, group.everAdmins]) set.add(person)
  if (kind !== 'remove' || !isMember) return
  model.leave(group, person)
  const device = model.devicesOf(person).findLast(({ state }) => state === 'usable')
  if (device) world.keptStores.push({ device, stored: new Map(device.app.stored) })
}

/** @param {World} world @param {Group} group @param {Device} device @returns {Change | undefined} */
function pickChange(world, group, device) {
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
  const device = group && pickKnowing(world, group, ({ person }) => group.admins.has(person))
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
  const pick = (not) => pickKnowing(world, group, ({ person }) => group.admins.has(person) && person !== not)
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
        // A removal that is not completed may have taken the role of an admin.
        else if (change.kind === 'remove' && !view.admins.includes(change.person.permalink))
          record(world, group, { ...change, kind: 'demote' })
      }
    }
  )
}

/** The first of the successors that this device shows. @param {World} world @param {Group} group @param {Device} device */
function successorOf({ model }, group, { app }) {
  const { successors } = app.use((client) => viewOf(client, group))
  return successors
    .map((permalink) => model.membersOf(group).find((each) => each.permalink === permalink))
    .find(Boolean)
}

/** A device of an admin, even if it is away. @param {World} world @param {Group} group */
const adminDeviceOf = (world, group) =>
  world.model.devices.find(
    (each) => each.state === 'usable' && group.admins.has(each.person) && knows(world, each, group)
  )

/** @param {World} world */
export async function leaveGroup(world) {
  const { model } = world
  const group = world.random.pick(model.livingGroups)
  const members = group ? model.membersOf(group) : []
  const device = pickKnowing(world, group, ({ person }) => members.includes(person))
  if (!device) return false
  // A leave with an outdated count takes effect for the others when an admin reads it. The model needs that before the next post.
  const needsAdmin = device.person.missedRemovals.has(group)
  const admin = needsAdmin && adminDeviceOf(world, group)
  if (needsAdmin && !admin) return false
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
  if (!admin) return
  admin.awayUntil = 0
  await wake(world, [admin])
  world.count('leaves after a missed removal')
}

/**
 * An erasure deletes the changes that this person has made. The model follows a group further only if every member has read them.
 * Resolves with what to do after the erasure.
 * @param {World} world @param {Person} erased
 */
export async function prepareErasure(world, erased) {
  const groups = world.model.livingGroups.filter(({ everAdmins }) => everAdmins.has(erased))
  if (groups.length > 0) await wake(world, available(world))
  return async () => {
    for (const group of groups) {
      const deviceOf = (person) => world.online.find((each) => each.person === person && knows(world, each, group))
      const isFollowed = world.model.livingPeople.every(deviceOf)
      group.admins.delete(erased)
      for (const ended of group.memberships.filter(({ leftAt }) => leftAt < Infinity))
        ended.erasedFor = world.model.people.filter(({ onlineAt }) => onlineAt < ended.leftAt)
      const [member] = world.model.membersOf(group)
      const successor = isFollowed && member && group.admins.size === 0 && successorOf(world, group, deviceOf(member))
      if (!isFollowed || (group.admins.size === 0 && !successor)) group.abandonedAt = erased.erasedAt
      if (!successor) continue
      await act(world, deviceOf(successor), `succeeds ${erased.name} in ${group.name}`, (client) =>
        client.changeGroup(group.id, {})
      )
      record(world, group, { kind: 'promote', person: successor })
      world.count('successions')
    }
  }
}
