// What an author learns of the messages that a restore has lost.
import assert from 'node:assert/strict'
import { renameSync } from 'node:fs'
import { test } from 'node:test'
import { memoryStore } from 'signet-client'
import { Prover } from '../src/prover.js'
import { closeWhenProved, start, UNENCRYPTED } from './restores.js'
import { next, until } from './support.js'

test('the messages between two restores are reported, whether the lane is shorter, as long or longer', async (t) => {
  const { node, open, errors, backUp, restore } = await start(t)
  const readers = await Promise.all([0, 1, 2, 3].map(() => open({ messenger: false })))
  await Promise.all(readers.map((each) => each.close()))
  const store = memoryStore()
  /** Sends so many messages to each reader. Returns, for each, the first range that is reported as lost. */
  async function send(counts) {
    errors.length = 0
    const author = await open({ store, messenger: false })
    const recipients = readers.flatMap(({ permalink }, i) => Array(counts[i]).fill(permalink))
    await Promise.all(recipients.map((to) => author.send(to, 'text')))
    await closeWhenProved([author], [store])
    const gaps = readers.map(({ permalink }) => errors.find(({ code, to }) => code === 'gap' && to === permalink))
    return gaps.map((gap) => gap?.what.match(/n = (\d+ to \d+)/)[1] ?? 'none')
  }

  await send([1, 1, 1, 1])
  backUp()
  await send([2, 2, 2, 2])
  node.signet(['backup', node.path('newer'), '--data', node.path('data'), ...UNENCRYPTED])
  await restore()
  assert.deepEqual(await send([0, 1, 2, 3]), ['2 to 3', '2 to 3', '2 to 3', '2 to 3'])
  renameSync(node.path('newer'), node.path('backup'))
  await restore()
  assert.deepEqual(await send([1, 1, 1, 1]), ['none', '2 to 2', '2 to 3', '2 to 4'])
  assert.deepEqual(await send([1, 1, 1, 1]), ['none', 'none', 'none', 'none'])
})

test('a client resends on connecting, and waits for a recipient whom the cluster has lost', async (t) => {
  t.mock.method(Prover.prototype, 'ask', () => {}) // It keeps its messages until they are proved.
  const { open, errors, backUp, restore } = await start(t)
  const stores = { author: memoryStore(), early: memoryStore(), late: memoryStore() }
  const connect = (name) => open({ store: stores[name], messenger: false })
  const [author, early] = await Promise.all([connect('author'), connect('early')])
  backUp()
  const late = await connect('late')
  await Promise.all([early.close(), late.close()])
  for (const { permalink } of [early, late]) await author.send(permalink, 'lost')
  await author.close()
  await restore()

  const first = await connect('author')
  assert.equal((await next(await connect('early'), 'message')).text, 'lost')
  await until(async () => JSON.parse((await stores.author.load()).uncheckedLanes).lanes.length < 2)
  await first.close()
  const received = next(await connect('late'), 'message')
  await connect('author')
  assert.equal((await received).text, 'lost')
  assert.deepEqual(errors, [])
})
