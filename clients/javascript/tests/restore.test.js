// Groups and account snapshots when the cluster loses its newest state.
import assert from 'node:assert/strict'
import { mkdirSync, renameSync } from 'node:fs'
import { test } from 'node:test'
import { memoryStore } from 'signet-client'
import { Connection } from '../src/connection.js'
import { Unconfirmed } from '../src/messenger/unconfirmed.js'
import { has, rowsOf, texts } from './messengers.js'
import { Node, peopleAt, until } from './support.js'

/** A node of its own, and messengers that collect their errors. */
async function start(t) {
  const node = await Node.start()
  node.deployRooms()
  const openAt = peopleAt(t, node, { messenger: true })
  t.after(() => node.end())
  const errors = []
  const open = async (options) => (await openAt(options)).on('error', (error) => errors.push(error))
  const data = node.path('data')
  return {
    node,
    open,
    errors,
    backUp: (...flags) => node.signet(['backup', node.path('backup'), '--data', data, '--clear', ...flags]),
    async restore() {
      await node.kill()
      renameSync(data, node.path('old'))
      mkdirSync(data, { mode: 0o700 })
      renameSync(node.path('old/keys'), `${data}/keys`)
      node.signet(['restore', node.path('backup'), '--data', data])
      await node.start()
    }
  }
}

/** Closes clients once the cluster has proved their messages, so that they send none of them again. */
async function closeWhenProved(clients, stores) {
  for (const store of stores) await until(async () => (await rowsOf(store, 'answered/')).length === 0)
  await Promise.all(clients.map((each) => each.close()))
}

test('after a restore, new posts arrive and later changes of groups hold', async (t) => {
  const { open, backUp, restore } = await start(t)
  const stores = [memoryStore(), memoryStore(), memoryStore()]
  const openAll = () => Promise.all(stores.map((store) => open({ store, marks: false })))
  let [owner, anna, ben] = await openAll()
  const old = await owner.createGroup('Old', [anna.permalink])
  backUp()
  for (const text of ['one', 'two', 'three']) await owner.send(old.id, text)
  await owner.changeGroup(old.id, { add: [ben.permalink] })
  const young = await owner.createGroup('Young', [anna.permalink])
  await until(() => anna.groups.length === 2 && ben.groups.length === 1)
  await closeWhenProved([owner, anna, ben], stores)
  await restore()

  // The members post first, while the owner is away.
  anna = await open({ store: stores[1], marks: false })
  ben = await open({ store: stores[2], marks: false })
  await Promise.all([anna.send(young.id, 'to the young group'), ben.send(old.id, 'from the late member')])
  for (const store of stores.slice(1))
    await until(async () => (await rowsOf(store, 'unconfirmed/')).some(({ isRefused }) => isRefused))
  owner = await open({ store: stores[0], marks: false })
  await owner.send(old.id, 'new')
  await Promise.all([has(owner, 'to the young group'), has(anna, 'from the late member'), has(anna, 'new')])
  assert.deepEqual(texts(anna).sort(), ['from the late member', 'new', 'one', 'three', 'to the young group', 'two'])
})

test('a group works again after its bot was removed and deployed again', async (t) => {
  const { node, open } = await start(t)
  const [owner, anna] = [await open(), await open()]
  const { id } = await owner.createGroup('Care', [anna.permalink])
  await until(() => anna.groups.length === 1)
  await node.run(['bot', 'remove', 'room', '--yes', '--data', node.path('data')])
  node.deployRooms()
  await anna.send(id, 'hello')
  await has(owner, 'hello')
  assert.deepEqual(texts(owner), ['hello'])
})

test('a post is sent again if the refusal of the room arrives before its receipt', async (t) => {
  const { node, open } = await start(t)
  const [owner, anna] = [await open({ marks: false }), await open({ marks: false })]
  const { id } = await owner.createGroup('Care', [anna.permalink])
  await until(() => anna.groups.length === 1)
  await anna.send(id, 'first')
  await Promise.all([has(owner, 'first'), has(anna, 'first')])
  await node.run(['bot', 'remove', 'room', '--yes', '--data', node.path('data')])
  node.deployRooms()
  const taken = t.mock.method(Unconfirmed.prototype, 'takeRefusal').mock
  const { publish } = Connection.prototype
  const link = t.mock.method(Connection.prototype, 'publish', async function (topic, payload) {
    if (topic !== 'outbox' || !Buffer.from(payload).includes(id)) return publish.call(this, topic, payload)
    link.mock.restore()
    const answer = await publish.call(this, topic, payload)
    await until(() => taken.calls.some((call) => call.arguments[0].type === 'Refusal'))
    return answer
  })
  await anna.send(id, 'overtaken')
  await has(owner, 'overtaken')
  assert.deepEqual(texts(owner), ['first', 'overtaken'])
})

test('after a restore without files, a recovery works and a surviving device fills the snapshot again', async (t) => {
  const { open, errors, backUp, restore } = await start(t)
  const store = memoryStore()
  const phone = await open({ store })
  await phone.setContact(phone.permalink, 'Me')
  const recoveryKey = await phone.makeRecoveryKey()
  await phone.close()
  backUp('--without-files')
  await restore()
  const found = await open({ recoveryKey })
  await until(() => errors.some(({ reason }) => reason === 'account'))
  await open({ store })
  await until(() => found.contacts.length === 1)
})
