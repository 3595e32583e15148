// What the tests of restores and of the removal of the room bot share.
import { once } from 'node:events'
import { mkdirSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:net'
import { rowsOf } from './messengers.js'
import { Node, peopleAt, until } from './support.js'

/** The flags for a backup without the keys, which a test keeps itself. */
export const UNENCRYPTED = ['--plaintext', '--keys-kept-elsewhere']

/** A node of its own, and messengers that collect their errors. */
export async function start(t, settings) {
  const node = await Node.start(settings)
  const openAt = peopleAt(t, node, { messenger: true })
  t.after(() => node.end())
  node.deployRooms()
  const errors = []
  const open = async (options) => (await openAt(options)).on('error', (error) => errors.push(error))
  const data = node.path('data')
  return {
    node,
    open,
    errors,
    backUp: (...flags) => node.signet(['backup', node.path('backup'), '--data', data, ...UNENCRYPTED, ...flags]),
    async restore({ withErasures = false } = {}) {
      await node.kill()
      const list = node.path('erasures')
      if (withErasures) writeFileSync(list, node.signet(['retention', 'erasures', '--data', data]))
      rmSync(node.path('old'), { recursive: true, force: true })
      renameSync(data, node.path('old'))
      mkdirSync(data, { mode: 0o700 })
      renameSync(node.path('old/keys'), `${data}/keys`)
      node.signet(['restore', node.path('backup'), '--data', data, ...(withErasures ? ['--erasures', list] : [])])
      await node.start()
    }
  }
}

/** Removes the room bot and deploys it again, so that its rooms have lost their members. */
export async function replaceRoomBot(node) {
  await node.run(['bot', 'remove', 'room', '--yes', '--data', node.path('data')])
  node.deployRooms()
}

/** The URL of a server that ends every connection. */
export async function silentUrl(t) {
  const server = createServer((socket) => socket.destroy()).listen(0, '127.0.0.1')
  t.after(() => server.close())
  await once(server, 'listening')
  return `ws://127.0.0.1:${server.address().port}`
}

/** Closes clients once the cluster has proved their messages, so that they send none of them again. */
export async function closeWhenProved(clients, stores) {
  for (const store of stores) await until(async () => (await rowsOf(store, 'answered/')).length === 0)
  await Promise.all(clients.map((each) => each.close()))
}
