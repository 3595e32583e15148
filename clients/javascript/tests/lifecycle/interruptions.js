// Crashes an app at a random write of a call. After the restart, the call must have taken effect or succeed when it is repeated.
import { act, pickDevice, pickOther, wake } from './actors.js'

/**
 * @typedef {import('./world.js').World} World
 * @typedef {import('./model.js').Device} Device
 * @typedef {{ resultOf?: (client: any) => unknown, writesMax?: number, chance?: number }} How
 *   `resultOf` is truthy if the interrupted call has taken effect. Without it, the call is always repeated.
 */

/** Resolves with the result of the call. @param {World} world @param {Device} device @param {string} name @param {(client: any) => any} call @param {How} how */
export async function interruptible(world, device, name, call, { resultOf, writesMax = 6, chance = 0.3 } = {}) {
  const { app } = device
  const { random } = world
  if (!random.chance(chance)) return app.use(call)
  const [writes, isDurable] = [Math.floor(random.next() * writesMax), random.chance(0.5)]
  world.model.steps.at(-1).text += `, and crashes ${isDurable ? 'after' : 'before'} write ${writes + 1}`
  app.crashAfter(writes, isDurable)
  const [outcome] = await Promise.allSettled([app.use(call)])
  if (outcome.status === 'fulfilled') await world.settle()
  if (!app.cancelCrash()) {
    if (outcome.status === 'rejected') throw outcome.reason
    return outcome.value
  }
  world.count(`interrupted ${name}`)
  device.marks.add(`interrupted-${name}`)
  await app.close()
  if (name === 'open') return call(undefined)
  await world.open(device)
  await world.settle()
  return outcome.status === 'fulfilled' ? outcome.value : (resultOf && (await app.use(resultOf))) || app.use(call)
}

/** Calls that the model does not follow, so they are checked here. @param {World} world */
export async function interruptOtherCall(world) {
  const device = pickDevice(world)
  const other = device && pickOther(world, device)
  const reader = pickDevice(world, ({ person }) => person === other)
  if (!reader) return false
  await wake(world, [reader])
  const name = world.random.pick([
    'takeBack',
    'erase',
    'cancel',
    'markRead',
    'setProfile',
    'renewKey',
    'setPush',
    'sendFile'
  ])
  const text = `unmodelled ${world.model.now}`
  const copies = ({ app }) => app.use((client) => client.history()).filter((each) => each.text === text)
  const run = (call, resultOf) =>
    interruptible(world, device, name, call, { resultOf, writesMax: 4, chance: 1 }).then(() => world.settle())
  const receive = () =>
    reader.app.use((client) => client.send(device.person.permalink, text)).finally(() => world.settle())
  /** Each resolves with whether the result is right. */
  const cases = {
    async takeBack(client) {
      const sent = await client.send(other.permalink, text).finally(() => world.settle())
      await run(
        (client) => client.takeBack(sent),
        () => copies(device).length === 0
      )
      return copies(reader).length + copies(device).length === 0
    },
    async erase() {
      const { index, link } = await receive()
      await run((client) => client.erase({ index, link, from: other.permalink }))
      return ![...device.app.stored.keys()].some((key) => key.startsWith('erasing/'))
    },
    async cancel() {
      await run((client) => {
        client.send(other.permalink, text)
        return client.cancel(client.outbox.at(-1).id)
      })
      return copies(reader).length === 0
    },
    async markRead() {
      const message = await receive()
      await run(async (client) => client.markRead(message))
      return copies(device).length === 1
    },
    async setProfile() {
      await run(
        (client) => client.setProfile(text),
        (client) => client.profile === text
      )
      return (await reader.app.use((client) => client.lookup(device.person.permalink))).profile === text
    },
    async renewKey() {
      await run(
        (client) => client.renewKey(),
        () => true
      )
      await receive()
      return copies(device).length === 1
    },
    async setPush() {
      await run((client) => client.setPush(null))
      return device.app.stored.has('push')
    },
    async sendFile() {
      await run(
        (client) => client.send(other.permalink, new Blob([text]), { text }),
        () => copies(device).length > 0
      )
      const arrived = copies(reader)
      return arrived.length === 1 && (await reader.app.use(async () => (await arrived[0].file.blob()).text())) === text
    }
  }
  await act(world, device, `calls ${name}`, async (client) => {
    if (!(await cases[name](client)))
      world.report('half-done', [name], `${device.name} has a wrong result after an interruption`)
  })
}
