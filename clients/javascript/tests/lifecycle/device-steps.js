// Steps in the life of devices and people. A step returns false if it is not possible today.
import { act, pickDevice, wake } from './actors.js'
import { dayMs } from './calendar.js'
import { heldBy } from './delivery.js'
import { succeed } from './group-steps.js'
import { interruptible } from './interruptions.js'

/**
 * @typedef {import('./world.js').World} World
 * @typedef {import('./model.js').Device} Device
 * @typedef {import('./model.js').Person} Person
 */

/** The recovery key takes one of these places. */
const keysMax = 15
const devicesEach = 3

/** @param {World} world @param {Person} person */
const listed = ({ model }, person) => model.devicesOf(person).filter(({ state }) => state !== 'removed')
/** @param {World} world @param {Person} person */
const usable = ({ model }, person) => model.devicesOf(person).filter(({ state }) => state === 'usable')
/** @param {World} world @param {Device} device */
const isDispensable = (world, { person }) => person.recoveryKey || usable(world, person).length > 1

/** @param {World} world @param {string[]} names */
export async function createPeople(world, names) {
  await world.step(`new identities: ${names.join(', ')}`, async () => {
    const devices = names.map((name) => world.addDevice(world.model.addPerson(name), 'first'))
    await Promise.all(devices.map((device) => world.open(device)))
    for (const { person, app } of devices) person.permalink = app.client.permalink
  })
}

/** @param {World} world */
export async function makeRecoveryKey(world) {
  const device = pickDevice(world, ({ person }) => !person.recoveryKey)
  if (!device) return false
  const hasHistory = world.random.chance(0.5)
  await act(world, device, `makes a recovery key ${hasHistory ? 'with' : 'without'} history`, async () => {
    // A recovery key is never rotated, so it is not given disappearing messages from the past.
    const history = new Set(
      hasHistory ? [...heldBy(world, device).keys()].filter((each) => each.expiresDay === Infinity) : []
    )
    const make = (client) => client.makeRecoveryKey({ history: hasHistory })
    let text = await interruptible(world, device, 'makeRecoveryKey', make, { writesMax: 16 })
    // After a crash right after the call, the store cannot know that the app has the key.
    if ((await device.app.client.listDevices()).some(({ isInterrupted }) => isInterrupted))
      text = await device.app.use(make)
    device.person.recoveryKey = { text, hasHistory, madeAt: world.model.now, history }
  })
}

/** Only a crash right after the last write leaves an invitation, which then expires. @param {World} world @param {Device} inviter */
async function removeUnreturned(world, { app, person }) {
  for (const { key, expires } of await app.client.listDevices())
    if (expires > 0 && !listed(world, person).some((each) => each.key === key)) await app.client.removeDevice(key)
}

/** @param {World} world @param {Device} inviter @param {Partial<Device>} fields */
async function addInvitation(world, inviter, fields) {
  const { person, app } = inviter
  const inherited = new Set(heldBy(world, inviter).keys())
  const invitation = await interruptible(
    world,
    inviter,
    'addDevice',
    (client) => client.addDevice({ expiresInMs: 1000 * dayMs }),
    { writesMax: 20, resultOf: () => removeUnreturned(world, inviter) }
  )
  const key = (await app.client.lookup(person.permalink)).devices.at(-1)
  return world.addDevice(person, 'invited', { state: 'invited', invitation, key, inherited, ...fields })
}

/** @param {World} world */
export async function invite(world) {
  const inviter = pickDevice(world, ({ person }) => listed(world, person).length < devicesEach)
  if (!inviter) return false
  const delay = world.random.pick([0, 0, 0, 5, 35])
  await act(world, inviter, `makes an invitation for use in ${delay} days`, () =>
    addInvitation(world, inviter, { awayUntil: world.day + delay })
  )
  await useInvitations(world)
}

/** Uses every invitation that is due. @param {World} world */
export async function useInvitations(world) {
  const { model } = world
  for (const device of model.devices.filter(({ state, awayUntil }) => state === 'invited' && awayUntil <= world.day)) {
    await world.step(`${device.name} joins with its invitation`, async () => {
      Object.assign(device, { state: 'usable', joinedAt: model.now })
      const isLate = world.day - model.dayOf(device.addedAt) > 30
      device.marks.add(isLate ? 'late-invitation' : 'invited')
      await interruptible(world, device, 'open', () => world.open(device, { identity: device.invitation }), {
        writesMax: 30
      })
    })
  }
}

/** @param {World} world @param {Device[]} devices */
function loseDevices(world, devices) {
  return world.step(`lost: ${devices.map(({ name }) => name).join(', ')}`, async () => {
    for (const device of devices) device.state = 'lost'
    await Promise.all(devices.map(({ app }) => app.close()))
  })
}

/** @param {World} world */
export async function lose(world) {
  const device = world.random.pick(
    world.model.devices.filter((each) => each.state === 'usable' && isDispensable(world, each))
  )
  if (!device) return false
  await loseDevices(world, [device])
  if (usable(world, device.person).length === 0 && world.random.chance(0.6)) await recoverPerson(world, device.person)
}

/** @param {World} world @param {Device} remover @param {Device} device */
async function removeWith(world, remover, device) {
  await device.app.close()
  const resultOf = async (client) => !(await client.lookup(client.permalink)).devices.includes(device.key)
  await interruptible(world, remover, 'removeDevice', (client) => client.removeDevice(device.key), { resultOf })
  world.model.remove(device)
}

/** @param {World} world */
export async function removeDevice(world) {
  const { model, random } = world
  const lost = model.devices.filter(({ state }) => state === 'lost')
  const device = random.pick(lost.length > 0 ? lost : model.devices.filter(({ state }) => state !== 'removed'))
  const remover = pickDevice(world, (each) => each.person === device.person && each !== device)
  if (!remover) return false
  await act(world, remover, `removes ${device.name}`, () => removeWith(world, remover, device), { mayHurry: true })
}

/** @param {World} world */
export async function signOut(world) {
  const device = pickDevice(world, (each) => isDispensable(world, each))
  if (!device) return false
  await act(world, device, 'signs out', async (client) => {
    // The node may close the connection of the removed key before it answers.
    await client.removeDevice(device.key).catch((error) => {
      if (error.code !== 'revoked_key') throw error
    })
    await device.app.close()
    world.model.remove(device)
  })
  // Without any encryption key in the identity, messages to the person would be refused.
  const { person } = device
  if (listed(world, person).length === 0 && !person.recoveryKey.hasHistory) await recoverPerson(world, person)
}

/** @param {World} world @param {Person} person */
async function recoverPerson(world, person) {
  const { model, random } = world
  const { recoveryKey } = person
  const before = listed(world, person).sort((a, b) => a.joinedAt - b.joinedAt)
  const isFull = before.length + 1 === keysMax
  // Only an invitation that states its expiry can be told from a device.
  const unused = listed(world, person).find(
    ({ state, invitation }) =>
      state === 'invited' && JSON.parse(Buffer.from(invitation, 'base64url').toString()).expires
  )
  const lost = !isFull && random.chance(0.5) ? before.filter(({ state }) => state === 'lost') : []
  const removal = lost.length > 0 ? `, and at once removes ${lost.map(({ name }) => name).join(', ')}` : ''
  const name = `${person.name}${model.devicesOf(person).length + 1}`
  await world.step(`${name} is recovered${isFull ? ' with a full device list' : ''}${removal}`, async () => {
    const device = world.addDevice(person, 'recovered', { recoveryKey, inherited: recoveryKey.history })
    device.marks.add(recoveryKey.hasHistory ? 'recovered-with-history' : 'recovered')
    await interruptible(world, device, 'open', () => world.open(device, { recoveryKey: recoveryKey.text }), {
      writesMax: 30
    })
    if (isFull) model.remove(unused ?? before[0])
    for (const each of lost) await removeWith(world, device, each)
  })
  world.count('recoveries')
}

/** @param {World} world */
export async function recover(world) {
  const needsIt = (person) => person.recoveryKey && usable(world, person).length === 0
  const person = world.random.pick(world.model.livingPeople.filter(needsIt))
  if (!person) return false
  await recoverPerson(world, person)
}

/** Fills the device list with invitations that nobody uses, loses every device, and recovers. @param {World} world */
export async function recoverWithFullList(world) {
  const { model } = world
  const inviter = pickDevice(world, ({ person }) => person.recoveryKey)
  if (!inviter || world.counts.recoverWithFullList) return false
  const { person } = inviter
  await act(world, inviter, 'fills the device list with invitations', async () => {
    while (listed(world, person).length + 1 < keysMax) await addInvitation(world, inviter, { awayUntil: Infinity })
  })
  await loseDevices(world, usable(world, person))
  await recoverPerson(world, person)
  const recovered = model.devices.at(-1)
  await act(world, recovered, 'removes all other devices', async () => {
    for (const device of listed(world, person)) if (device !== recovered) await removeWith(world, recovered, device)
  })
}

/** @param {World} world */
export async function backUp(world) {
  const device = pickDevice(world, ({ backup }) => !backup)
  if (!device) return false
  await act(world, device, 'is backed up', () => {
    const held = new Set(heldBy(world, device).keys())
    device.backup = { stored: new Map(device.app.stored), held, takenAt: world.model.now }
  })
}

/** @param {World} world */
export async function restore(world) {
  const { model, random } = world
  const hasOldBackup = (/** @type {Device} */ { state, backup }) =>
    state !== 'removed' && backup && model.dayOf(backup.takenAt) < world.day
  const device = random.pick(model.devices.filter(hasOldBackup))
  if (!device) return false
  const { app, backup } = device
  await world.step(`${device.name} is restored from its backup of day ${model.dayOf(backup.takenAt)}`, async () => {
    await app.close()
    Object.assign(app, { stored: backup.stored, gone: [], errors: [], announced: [] })
    Object.assign(device, {
      state: 'usable',
      awayUntil: 0,
      restoredAt: model.now,
      held: backup.held,
      backup: undefined
    })
    device.marks.add('restored')
    for (const message of model.messages.values()) if (message.sender === device) message.isQueued = false
    await world.open(device)
  })
}

/** @param {World} world */
export async function goAway(world) {
  const device = pickDevice(world)
  if (!device) return false
  const days = world.random.pick([20, 50, 110, 180])
  device.awayUntil = world.day + days
  await world.step(`${device.name} goes offline for ${days} days`, () => device.app.close())
}

/** @param {World} world */
export async function setWrongClock(world) {
  const device = pickDevice(world)
  if (!device) return false
  const [skew, days] = [world.random.pick([-400, -40, -9, 9, 40, 400]), world.random.pick([0, 1, 1, 30])]
  await world.step(`${device.name} starts with a clock that is off by ${skew} days, for ${days} days`, async () => {
    await device.app.close()
    device.app.skew = skew
    device.skewUntil = world.day + Math.max(days, 1)
    device.marks.add('wrong-clock')
    await world.open(device)
  })
  if (days > 0) return
  await device.app.close()
  device.skewUntil = 0
  await wake(world, [device])
}

/** @param {World} world */
export async function erasePerson(world) {
  const { model, random } = world
  if (model.livingPeople.length < model.people.length || world.day < 30) return false
  const person = random.pick(model.people)
  await world.step(`${person.name} is erased`, async () => {
    for (const device of listed(world, person)) {
      await device.app.close()
      model.remove(device)
    }
    await world.server.erase(person.permalink)
    person.erasedAt = model.now
  })
  await succeed(world)
}
