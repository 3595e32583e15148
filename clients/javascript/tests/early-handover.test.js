// An invitation or a recovery key that is made while its device is still reading its inbox gets the whole history.
import assert from 'node:assert/strict'
import { after, before, test } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
import { memoryStore } from 'signet-client'
import { ReadingKeys } from '../src/reading-keys.js'
import { Receiver } from '../src/receiver.js'
import { messengers, texts, whenLastIsMarked } from './messengers.js'
import { Node, until } from './support.js'

let node
before(async () => {
  node = await Node.start()
})
after(() => node.end())

const received = Array.from({ length: 20 }, (_, number) => `received ${number}`)
const all = [...received, 'sent']

/** A person with a history, and the options for three more devices that have read none of it. */
async function startPerson(t) {
  const open = messengers(t, node)
  const [phone, friend] = [await open({ marks: false }), await open({ marks: false })]
  const recoveryKey = await phone.makeRecoveryKey({ history: true })
  const store = memoryStore()
  const absent = await open({ store, identity: await phone.addDevice() })
  await until(async () => (await store.load()).isHandedOver)
  await absent.close()
  await Promise.all(received.map((text) => friend.send(phone.permalink, text)))
  await until(() => phone.history().length === received.length)
  await phone.send(friend.permalink, 'sent')
  const devices = { absent: { store }, recovered: { recoveryKey }, invited: { identity: await phone.addDevice() } }
  await phone.close()
  // Reading the inbox now takes longer than publishing a key.
  const { take } = Receiver.prototype
  t.mock.method(Receiver.prototype, 'take', async function (entry) {
    await sleep(30)
    return take.call(this, entry)
  })
  const replaceKey = async (me) => ({ recoveryKey: await me.makeRecoveryKey({ history: true, replace: recoveryKey }) })
  return { open: (options) => open({ marks: false, ...options }), devices, replaceKey }
}

async function assertWholeHistory(client) {
  await until(() => client.history().length === all.length)
  assert.deepEqual(texts(client), all)
}

for (const name of ['absent', 'recovered', 'invited']) {
  test(`a recovery key has the whole history if a device that was ${name} makes it at once`, async (t) => {
    const { open, devices, replaceKey } = await startPerson(t)
    const me = await open(devices[name])
    const replaced = await replaceKey(me)
    await me.close()
    await assertWholeHistory(await open(replaced))
  })
}

test('an invitation has the whole history if a device that was recovered makes it at once', async (t) => {
  const { open, devices } = await startPerson(t)
  const recovered = await open(devices.recovered)
  await assertWholeHistory(await open({ identity: await recovered.addDevice() }))
})

/** Resolves with the outcome of the call, which the handler of the first message awaits. */
const callInHandler = (client, call) =>
  new Promise((resolve) => {
    let outcome
    client.on('message', () => (outcome ??= call().then(resolve, resolve)))
  })

test('a recovery key that a handler makes has the whole history', async (t) => {
  const { open, devices, replaceKey } = await startPerson(t)
  const me = await open(devices.absent)
  const replaced = await callInHandler(me, () => replaceKey(me))
  await me.close()
  await assertWholeHistory(await open(replaced))
})

test('an invitation that a handler makes has the whole history', async (t) => {
  const { open, devices } = await startPerson(t)
  const me = await open(devices.recovered)
  await assertWholeHistory(await open({ identity: await callInHandler(me, () => me.addDevice()) }))
})

test('an invitation has the messages that arrive while a handler is making it', async (t) => {
  const open = messengers(t, node)
  const [phone, friend] = [await open({ marks: false }), await open({ marks: false })]
  const during = ['one', 'two', 'three']
  const { publish } = ReadingKeys.prototype
  t.mock.method(ReadingKeys.prototype, 'publish', async function (...values) {
    const isOfInvitation = values[5] > 0
    if (isOfInvitation) await sleep(100) // The inbox then waits for the handler again.
    for (const text of isOfInvitation ? during : []) await friend.send(phone.permalink, text)
    return publish.apply(this, values)
  })
  const invited = new Promise((resolve) =>
    phone.on('message', async ({ text }) => text === 'invite' && resolve(await phone.addDevice()))
  )
  await friend.send(phone.permalink, 'invite')
  const laptop = await open({ identity: await invited, marks: false })
  await until(() => laptop.history().length > during.length)
  assert.deepEqual(texts(laptop), ['invite', ...during])
})

test('a recovered device knows which messages are unread', async (t) => {
  const open = messengers(t, node)
  const [phone, friend] = [await open(), await open()]
  const recoveryKey = await phone.makeRecoveryKey({ history: true })
  for (const text of ['read', 'delivered']) await friend.send(phone.permalink, text)
  await until(() => phone.history().length === 2)
  await phone.history()[0].markRead()
  await until(() => friend.history()[0].marks.some(({ kind }) => kind === 'read') && phone.pending === 0)
  await phone.send(friend.permalink, 'sent')
  await whenLastIsMarked(phone)
  await phone.close()
  await friend.send(phone.permalink, 'while it was lost')
  const found = await open({ recoveryKey })
  await until(() => texts(found).includes('while it was lost'))
  const unread = found.history().filter(({ isRead }) => !isRead)
  assert.deepEqual(
    unread.map(({ text }) => text),
    ['delivered', 'while it was lost']
  )
  await whenLastIsMarked(friend)
})
