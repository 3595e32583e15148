// To whom a device does not give the key of a message (docs/protocol.md, 17.6).
import assert from 'node:assert/strict'
import { after, before, test } from 'node:test'
import { headOf } from '../src/box.js'
import { hex } from '../src/crypto.js'
import { SignetError } from '../src/errors.js'
import { factsOf } from '../src/message.js'
import { watchDevices } from './messengers.js'
import { Node, peopleAt, until } from './support.js'

let node
before(async () => {
  node = await Node.start()
  node.deployRooms()
})
after(() => node.end())

function start(t) {
  const openAt = peopleAt(t, node, { messenger: true, marks: false })
  const open = async (options) => (await openAt(options)).on('message', () => {}).on('error', () => {})
  return { open, deviceOf: watchDevices(t) }
}

/** Returns a function that makes a client ask for the key of a message to `reader`, and resolves with whether `author` sends it. */
function watchRequests(t, deviceOf, author, reader) {
  const taken = t.mock.method(deviceOf(reader).receiver, 'take').mock
  const answers = t.mock.method(deviceOf(author).keyRequests, 'answer').mock
  const notes = t.mock.method(deviceOf(author).sender, 'note').mock
  return async (asker, { link }) => {
    const entryOf = () => taken.calls.map((call) => call.arguments[0]).find((entry) => hex(entry.link) === link)
    await until(entryOf)
    const { device, n, time, bytes } = factsOf(entryOf())
    answers.resetCalls()
    notes.resetCalls()
    const note = { what: 'locked', device, link, n, previous: hex(entryOf().previous), time }
    await deviceOf(asker).sender.note(author.permalink, note, headOf(bytes))
    await until(() => answers.callCount() > 0)
    await answers.calls[0].result
    return notes.calls.some((call) => call.arguments[1].what === 'unlock')
  }
}

test('the key of a message goes to no later device and to no other identity', async (t) => {
  const { open, deviceOf } = start(t)
  const [author, phone, other] = await Promise.all([open(), open(), open()])
  const getsKey = watchRequests(t, deviceOf, author, phone)
  const sent = await author.send(phone.permalink, 'for the phone')
  const laptop = await open({ identity: await phone.addDevice() })
  await Promise.all([phone, other].map(({ permalink }) => author.send(permalink, 'for all devices')))
  assert.deepEqual(
    [await getsKey(phone, sent), await getsKey(laptop, sent), await getsKey(other, sent)],
    [true, false, false]
  )
})

test('a device that announces the key of another does not get the key of a restricted note', async (t) => {
  const { open, deviceOf } = start(t)
  const phone = await open({ messenger: false })
  const invite = async () => open({ identity: await phone.addDevice(), messenger: false })
  const tablet = await invite()
  const getsKey = watchRequests(t, deviceOf, phone, tablet)
  const sent = await deviceOf(phone).sender.note(phone.permalink, {}, undefined, { forDevice: tablet.device })
  const laptop = await invite()
  const copied = deviceOf(tablet).keys.pairs.at(-1)
  await tablet.renewKey()
  const { keys, attachment, self } = deviceOf(laptop)
  await keys.publish(attachment.connection, self.pair, copied, 100)
  await phone.send(phone.permalink, 'for all devices')
  assert.deepEqual([await getsKey(laptop, sent), await getsKey(tablet, sent)], [false, true])
})

test('the key of a note for a recovery key goes to no device that was recovered with an earlier one', async (t) => {
  const { open, deviceOf } = start(t)
  const phone = await open()
  const replace = await phone.makeRecoveryKey()
  const earlier = await open({ recoveryKey: replace })
  const recoveryKey = await phone.makeRecoveryKey({ history: true, replace })
  const getsKey = watchRequests(t, deviceOf, phone, earlier)
  const { sender, self } = deviceOf(phone)
  const sent = await sender.note(phone.permalink, {}, undefined, { forDevice: self.identity.paper })
  const later = await open({ recoveryKey })
  assert.deepEqual([await getsKey(earlier, sent), await getsKey(later, sent)], [false, true])
})

for (const messenger of [true, false]) {
  test(`a message that is unsent while it waits for its key is not shown, with messenger ${messenger}`, async (t) => {
    const { open, deviceOf } = start(t)
    const [author, reader] = await Promise.all([open({ messenger }), open({ messenger })])
    const shown = []
    reader.on('message', ({ type, text }) => type === 'text' && shown.push(text))
    const { state, keys, receiver } = deviceOf(reader)
    state.set({ deletedKeys: [hex(keys.pairs[0].publicKey.subarray(0, 4))] })
    t.mock.method(receiver, 'open').mock.mockImplementationOnce(() => {
      throw new SignetError('unreadable', 'The key was deleted', { reason: 'not_for_this_device' })
    })
    const { keyRequests } = deviceOf(author)
    const requests = t.mock.method(keyRequests, 'answer', () => {}).mock
    const sent = await author.send(reader.permalink, 'regretted')
    await until(() => requests.callCount() > 0)
    const request = requests.calls[0].arguments
    requests.restore()
    await sent.takeBack()
    await keyRequests.answer(...request)
    await author.send(reader.permalink, 'last')
    await until(() => shown.includes('last'))
    assert.deepEqual(shown, ['last'])
    if (messenger) assert.deepEqual([state.under('locked/'), reader.missing], [[], []])
  })
}

test('the key of a message is not sent while its unsend waits for the cluster', async (t) => {
  const { open, deviceOf } = start(t)
  const [author, reader] = await Promise.all([open({ messenger: false }), open()])
  const getsKey = watchRequests(t, deviceOf, author, reader)
  const sent = await author.send(reader.permalink, 'regretted')
  assert.equal(await getsKey(reader, sent), true)
  const { mock } = t.mock.method(deviceOf(author).attachment, 'attached')
  mock.mockImplementationOnce(() => new Promise(() => {}))
  sent.takeBack()
  assert.equal(await getsKey(reader, sent), false)
})

test('the records for key requests are deleted when no request can be answered any more', async (t) => {
  const { open, deviceOf } = start(t)
  const [author, reader] = await Promise.all([open({ messenger: false }), open()])
  await (await author.send(reader.permalink, 'regretted')).takeBack()
  const device = deviceOf(author)
  const counts = () => ['addressed/', 'unsent/'].map((prefix) => device.state.under(prefix).length)
  await device.prepare(device.attachment.connection)
  assert.deepEqual(counts(), [1, 1])
  const later = Date.now() + 9 * 86400000
  const clock = t.mock.method(Date, 'now', () => later).mock
  device.keyRequests.dropExpired()
  clock.restore()
  assert.deepEqual(counts(), [0, 0])
})
