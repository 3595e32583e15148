// Chooses the devices that act, and brings them online.
import { checkDelivery } from './delivery.js'

/**
 * @typedef {import('./world.js').World} World
 * @typedef {import('./model.js').Device} Device
 */

/** The devices that can be used today. @param {World} world */
export const available = ({ model, day }) =>
  model.devices.filter(({ state, awayUntil }) => state === 'usable' && awayUntil <= day)

/**
 * Prefers a device that is online, which saves a login.
 * @param {World} world
 * @param {(device: Device) => unknown} [fits]
 */
export function pickDevice(world, fits = () => true) {
  const all = available(world).filter(fits)
  const online = all.filter(({ app }) => app.isRunning)
  return world.random.pick(world.random.chance(0.5) && online.length > 0 ? online : all)
}

/** @param {World} world @param {Device} device */
export const pickOther = ({ model, random }, device) =>
  random.pick(model.livingPeople.filter((person) => person !== device.person))

/** @param {World} world @param {Device[]} devices */
export async function wake(world, devices) {
  const offline = devices.filter(({ app }) => !app.client)
  if (offline.length === 0) return
  const names = offline.map(({ name }) => name).join(', ')
  await world.step(`online: ${names}`, () => Promise.all(offline.map((device) => world.open(device))))
  for (const device of offline) checkDelivery(world, device, false)
}

/**
 * A step in which a device acts. If `mayHurry` is set, an offline device sometimes acts before it has read its inbox.
 * @param {World} world @param {Device} device @param {string} text @param {(client: any) => unknown} action
 */
export async function act(world, device, text, action, { mayHurry = false } = {}) {
  const hurries = mayHurry && !device.app.client && world.random.chance(0.6)
  if (!hurries) await wake(world, [device])
  const isSlow = hurries && world.random.chance(0.5)
  if (isSlow) {
    device.app.blockHandler()
    world.count('slow handlers')
  }
  await world.step(
    `${device.name} ${hurries ? `connects${isSlow ? ' with a slow handler' : ''} and at once ` : ''}${text}`,
    async () => {
      await world.open(device)
      await device.app.use(action)
    }
  )
}

/**
 * Waits until a device that has just connected knows the group.
 * @param {World} world
 * @param {any} client
 * @param {string} id
 */
export async function awaitGroup(world, client, id) {
  if (!client.groups.some((group) => group.id === id)) await world.settle()
}
