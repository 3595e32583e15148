// Steps that send messages and change contacts. A step returns false if it is not possible today.
import { File } from 'node:buffer'
import { act, awaitGroup, pickDevice, pickOther, wake } from './actors.js'
import { dayMs } from './calendar.js'
import { interruptible } from './interruptions.js'

/**
 * @typedef {import('./world.js').World} World
 * @typedef {import('./model.js').Device} Device
 * @typedef {import('./model.js').Message} Message
 * @typedef {Pick<Message, 'sender' | 'recipient' | 'group'>} Route
 */

const objectsMax = 2

/** @param {Message} message */
export const fileContentsOf = ({ text }) => `${text} `.repeat(40)

/** @param {World} world @param {(device: Device) => unknown} [fits] @returns {Route | undefined} */
function pickRoute(world, fits = () => true) {
  const { model, random } = world
  const group = random.chance(0.55) ? random.pick(model.livingGroups) : undefined
  const isMember = (device) => model.membersOf(group).includes(device.person)
  const sender = pickDevice(world, (device) => fits(device) && (!group || isMember(device)))
  return sender && (group ? { sender, group } : { sender, recipient: pickOther(world, sender) })
}

/** @param {Message} message */
const describe = ({ text, group, recipient }) => `${text} to ${(group ?? recipient).name}`

/**
 * @param {World} world
 * @param {Message} message
 * @param {string} kind
 * @param {any} [content]
 * @param {object} [options]
 */
function send(world, message, kind, content = message.text, options = {}) {
  const { sender, group, recipient, text } = message
  const action = async (client) => {
    if (group) await awaitGroup(world, client, group.id)
    await client.send(group?.id ?? recipient.permalink, content, { tag: text, ...options })
  }
  return act(world, sender, `sends ${kind} ${describe(message)}`, action, { mayHurry: true })
}

/** @param {World} world */
export async function sendText(world) {
  const route = pickRoute(world)
  if (!route) return false
  await send(world, world.model.addMessage(route), 'the text')
}

/** @param {World} world */
export async function sendExpiring(world) {
  const route = pickRoute(world, ({ skewUntil }) => skewUntil <= world.day)
  if (!route) return false
  const ttl = world.random.pick([2.5, 20.5, 70.5])
  const message = world.model.addMessage({ ...route, expiresDay: world.day + ttl })
  await send(world, message, `for ${ttl} days`, message.text, { expires: world.server.now() + ttl * dayMs })
}

/** @param {World} world */
export async function sendFile(world) {
  const route = pickRoute(world)
  if (!route) return false
  const message = world.model.addMessage({ ...route, openDay: world.day + world.random.pick([0, 11, 11, 40]) })
  await send(world, message, 'the file', new File([fileContentsOf(message)], message.text))
}

/** @param {World} world */
export async function writeObject(world) {
  const { model, random } = world
  const versions = model.objects.length < objectsMax && random.chance(0.6) ? [] : random.pick(model.objects)
  const parties = versions?.length > 0 ? [versions[0].sender.person, versions[0].recipient] : undefined
  const sender = pickDevice(world, ({ person }) => !parties || parties.includes(person))
  if (!versions || !sender || parties?.some(({ erasedAt }) => erasedAt < Infinity)) return false
  // Retention may have deleted an older object, after which its version numbers do not continue.
  const age = parties ? world.day - model.dayOf(model.acceptedAt(versions[0])) : 0
  if (age > (model.retention?.read ?? Infinity)) return false
  const recipient = parties?.find((person) => person !== sender.person) ?? pickOther(world, sender)
  const message = model.addMessage({ sender, recipient })
  await act(world, sender, `sends version ${versions.length + 1} of an object, ${describe(message)}`, (client) => {
    message.version = client.nextVersion(versions.at(-1)?.version)
    return client.send(recipient.permalink, message.text, { tag: message.text, version: message.version })
  })
  if (versions.push(message) === 1) model.objects.push(versions)
}

/** @param {World} world */
export async function crashWhileSending(world) {
  const { model, random } = world
  const route = pickRoute(world)
  if (!route) return false
  const message = model.addMessage(route)
  const { sender, group, recipient, text } = message
  const [writes, isDurable, daysAway] = [
    random.pick([0, 1, 1, 2, 2, 3]),
    random.chance(0.6),
    random.pick([0, 1, 16, 50])
  ]
  await wake(world, [sender])
  const when = `${isDurable ? 'after' : 'before'} write ${writes + 1}`
  await world.step(
    `${sender.name} sends ${describe(message)}, crashes ${when}, and is away for ${daysAway} days`,
    async () => {
      message.interruptedAt = model.now
      sender.app.crashAfter(writes, isDurable)
      const sending = sender.app.use((client) => client.send(group?.id ?? recipient.permalink, text, { tag: text }))
      await sending.catch((error) => {
        if (error.code !== 'store_failed') throw error
      })
      await world.settle()
      await sender.app.close()
    }
  )
  const encoded = Buffer.from(text).toString('base64url')
  message.isQueued = sender.app.queued.some((value) => value.includes(encoded))
  message.hasEarlyCopy = sender.app.queued.some((value) => /"(copyOf|copied)"/.test(value))
  sender.awayUntil = world.day + daysAway
}

/** @param {World} world */
export async function setContact(world) {
  const device = pickDevice(world)
  if (!device) return false
  const { contacts } = device.person
  const other = pickOther(world, device)
  const name = contacts.has(other) && world.random.chance(0.4) ? null : world.model.newSecret()
  await act(world, device, `sets the contact ${other.name} to ${name}`, () =>
    interruptible(world, device, 'setContact', (client) => client.setContact(other.permalink, name), {
      writesMax: 2,
      resultOf: (client) =>
        (client.contacts.find(({ permalink }) => permalink === other.permalink)?.name ?? null) === name
    })
  )
  if (name === null) contacts.delete(other)
  else contacts.set(other, name)
}
