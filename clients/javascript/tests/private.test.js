// Private messages and what messengers do, against a real node.
import assert from 'node:assert/strict'
import { after, before, test } from 'node:test'
import { SignetError, memoryStore } from 'signet-client'
import { Connection } from '../src/connection.js'
import { hex, join, keyPair, unhex } from '../src/crypto.js'
import { Directory } from '../src/directory.js'
import { makeVersion } from '../src/identity.js'
import { Posts } from '../src/groups/posts.js'
import { has, messengers, rowsOf, texts, whenLastIsMarked } from './messengers.js'
import { Node, backupOf, collect, next, peopleAt, until } from './support.js'

let node
before(async () => {
  node = await Node.start()
  node.deployRooms()
})
after(() => node.end())

/** Changes what the node says of people. */
function lie(t, change) {
  const { ask } = Connection.prototype
  t.mock.method(Connection.prototype, 'ask', async function (...question) {
    const answer = await ask.apply(this, question)
    answer.people?.forEach(change)
    return { ...answer, changed: 'all' }
  })
}

test('in the clear only where the app allows it, and the sender is told', async (t) => {
  const open = peopleAt(t, node)
  const [app, strict, plain] = [await open(), await open({ privacy: 'required' }), await open({ privacy: 'off' })]
  for (const [to, reason] of [
    [plain.permalink, 'no_key'],
    [node.ready.bots.echo, 'bot']
  ]) {
    await assert.rejects(strict.send(to, 'secret'), { code: 'not_private', reason })
    assert.equal((await strict.send(to, 'allowed', { privacy: 'off' })).n, 1)
    const told = next(app, 'clear')
    assert.equal((await app.send(to, 'hello')).private, false)
    assert.deepEqual(await told, { to, tag: '', reason })
  }
  assert.equal((await next(plain, 'message')).private, false)
  assert.equal((await app.send(strict.permalink, new Uint8Array(196000))).private, true)
  lie(t, (person) => Object.assign(person, { records: [], bot: true }))
  assert.equal((await app.send(strict.permalink, 'a key that was seen counts')).private, true)
  // To a sender who has seen nothing, the node shows neither a key nor a request for plaintext.
  const newcomer = await open()
  for (const { permalink } of [strict, plain]) {
    await assert.rejects(newcomer.send(permalink, 'secret'), {
      code: 'not_private',
      reason: 'no_key',
      message: /privacy: 'off'.*--privacy off/
    })
    await assert.rejects(newcomer.send(permalink, new Blob(['secret'])), { code: 'not_private', reason: 'no_key' })
  }
})

test('a key that an invited device has is never sealed to again', async (t) => {
  const open = peopleAt(t, node)
  let old
  lie(t, (person) => {
    person.records = old && person.who === phone.permalink ? old.records : person.records
    seen.push(person)
  })
  const seen = []
  const phone = await open()
  await (await open()).send(phone.permalink, 'before')
  const laptop = (await open({ identity: await phone.addDevice() })).on('error', () => {})
  assert.deepEqual(await collect(laptop).until(1), ['before'])
  await laptop.removeDevice(laptop.device)
  assert.deepEqual((await phone.lookup(phone.permalink)).devices, [phone.device])
  old = seen.find(({ who, records }) => who === phone.permalink && records.length === 1)
  await assert.rejects((await open()).send(phone.permalink, 'after'), { code: 'not_private' })
})

test('a second device gets contacts and history, repeats no marks, and removes the first', async (t) => {
  const open = messengers(t, node)
  const store = memoryStore()
  const [phone, friend] = [await open({ store, profile: 'one' }), await open()]
  await phone.setContact(friend.permalink, 'Friend')
  await friend.send(phone.permalink, 'old')
  await has(phone, 'old')
  phone.history()[0].markRead()
  await phone.send(friend.permalink, 'x'.repeat(190000))
  await whenLastIsMarked(phone)
  const told = []
  friend.on('device', ({ device }) => told.push(device))
  const invitation = await phone.addDevice()
  const laptop = await open({ identity: invitation })
  await next(laptop, 'history')
  assert.deepEqual([texts(laptop), laptop.contacts[0].name, laptop.profile], [texts(phone), 'Friend', 'one'])
  await assert.rejects(open({ identity: invitation }), { code: 'login_refused' })
  laptop.history()[0].markRead()
  await friend.send(phone.permalink, 'new')
  assert.ok(told.includes(laptop.device))
  await until(() => friend.history().at(-1).marks.length === 2)
  assert.deepEqual(
    friend.history()[0].marks.map(({ device, kind }) => [device, kind]),
    [
      [phone.device, 'delivered'],
      [phone.device, 'read']
    ]
  )
  await laptop.setContact(friend.permalink, 'Best friend')
  await laptop.send(friend.permalink, 'from the laptop')
  await has(phone, 'from the laptop')
  assert.equal(phone.contacts[0].name, 'Best friend')

  await phone.close()
  await laptop.removeDevice(phone.device)
  laptop.profile = 'two'
  await until(async () => (await friend.lookup(phone.permalink)).profile === 'two')
  await assert.rejects(open({ store }), { code: 'login_refused' })

  // Whoever finds it has the update key, and publishes through any session.
  const spy = t.mock.method(Directory.prototype, 'fetch').mock
  await friend.lookup(phone.permalink)
  const {
    this: directory,
    arguments: [connection, who],
    result
  } = spy.calls[0]
  const updateKey = keyPair(unhex(JSON.parse((await store.load()).identity).update))
  for (const equals of [true, false]) {
    const { bytes } = makeVersion({
      keys: [
        { purpose: 'update', pair: updateKey },
        { purpose: 'sign', pair: keyPair() }
      ],
      previous: (await result).at(-1),
      updateKey,
      equals
    })
    await assert.rejects(directory.publish(connection, who, bytes), /node answers bad_signature/)
  }
})

test('an identity of the first release keeps its rules, and its profile can change', async (t) => {
  const open = peopleAt(t, node)
  const store = memoryStore()
  await (await open({ store, profile: 'one' })).close()
  await store.write({
    identity: JSON.stringify({ ...JSON.parse((await store.load()).identity), mayBeEqual: undefined }),
    'profile/given': null
  })
  const phone = await open({ store, profile: 'two' })
  const laptop = await open({ identity: await phone.addDevice() })
  await assert.rejects(laptop.removeDevice(phone.device), { code: 'not_authorized' })
  assert.equal(laptop.profile, 'two')
})

for (const history of [true, false]) {
  test(`a recovery key brings back the identity ${history ? 'with' : 'without'} its history`, async (t) => {
    const open = messengers(t, node)
    const [phone, friend] = [await open(), await open()]
    const { id } = await friend.createGroup('Choir', [phone.permalink])
    await friend.send(id, 'before')
    await has(phone, 'before')
    const recoveryKey = await phone.makeRecoveryKey({ history, replace: await phone.makeRecoveryKey() })
    await assert.rejects(phone.makeRecoveryKey(), /There is a recovery key/)
    await phone.send(friend.permalink, 'sent')
    await phone.send(id, 'posted')
    await has(friend, 'posted')
    // A delivery mark that is still under way would be encrypted for the phone alone.
    await until(() => phone.history().every(({ from, marks }) => from !== phone.permalink || marks.length > 0))
    await phone.close()
    assert.deepEqual((await friend.send(phone.permalink, 'lost')).unreadableOn, [])
    const found = await open({ recoveryKey })
    await found.removeDevice(phone.device)
    await friend.send(id, 'after')
    await has(found, 'after')
    assert.deepEqual(texts(found), [...(history ? ['before', 'sent', 'posted', 'lost'] : []), 'after'])
    assert.deepEqual((await friend.lookup(phone.permalink)).devices, [found.device])
  })
}

test('a store from a backup heals: lanes go on, a key is new, nothing counts twice', async (t) => {
  const open = peopleAt(t, node)
  const store = memoryStore()
  const [phone, friend] = [await open({ store }), await open()]
  await phone.send(friend.permalink, 'one')
  await phone.close()
  const offline = await open({ store, timeoutMs: 0 })
  const sending = offline.send(friend.permalink, 'two')
  await new Promise(setImmediate)
  const backup = await backupOf(store)
  await sending
  await offline.renewKey()
  await offline.close()
  const restored = await open({ store: backup })
  const doubt = next(restored, 'outcome')
  assert.equal((await restored.send(friend.permalink, 'three')).n, 3)
  assert.equal((await doubt).error.code, 'fork')
  assert.deepEqual(await collect(friend).until(3), ['one', 'two', 'three'])
  await friend.send(phone.permalink, 'welcome back')
  assert.deepEqual(await collect(restored).until(1), ['welcome back'])
})

/** Resolves when the log has the end of this client's only session. */
async function closeSession(client) {
  const isClosed = (line) => line.includes('sessions_closed') && line.includes(client.permalink)
  const hasSession = async () => !(await node.run(['log', node.path('data'), '--json'])).split('\n').some(isClosed)
  await client.close()
  await until(async () => !(await hasSession()))
}

test('an unsend does not report `erased` if the recipient has been connected, even without an acknowledgement', async (t) => {
  const open = peopleAt(t, node)
  const store = memoryStore()
  const [author, reader] = [await open(), await open({ store })]
  const sent = [await author.send(reader.permalink, 'first'), await author.send(reader.permalink, 'second')]
  assert.equal(await sent[0].takeBack(), 'asked')
  await closeSession(reader)
  assert.equal(await sent[1].takeBack(), 'asked')
  const requests = []
  const again = await open({ store })
  again.on('message', ({ type, replyTo }) => requests.push([type, replyTo]))
  await until(() => requests.length === 2)
  assert.deepEqual(
    requests,
    sent.map(({ link }) => ['signet.erase', link])
  )
})

test('messages are taken back and vanish, on all devices', async (t) => {
  const open = messengers(t, node)
  const [phone, friend, away] = [await open(), await open(), await peopleAt(t, node)()]
  const all = [phone, await open({ identity: await phone.addDevice() }), friend]
  await phone.send(friend.permalink, 'oops')
  for (const each of all) await has(each, 'oops')
  await assert.rejects(friend.history()[0].takeBack(), /Only its author/)
  await all[1].history()[0].takeBack()
  await closeSession(away)
  assert.equal(await (await phone.send(away.permalink, 'unread')).takeBack(), 'erased')
  const gone = next(phone, 'deleted', ({ reason }) => reason === 'expired')
  await phone.send(friend.permalink, 'brief', { expires: Date.now() + 4000 })
  await gone
  await until(() => all.every((each) => each.history().length === 0))
})

test('an unsend that is made offline is finished after a restart', async (t) => {
  const open = messengers(t, node)
  const store = memoryStore()
  const [author, friend] = [await open({ store }), await open()]
  const { id } = await author.createGroup('Team', [friend.permalink])
  const sent = [await author.send(friend.permalink, 'message'), await author.send(id, 'post')]
  await until(() => friend.history().length === 2)
  await author.close()

  const offline = await open({ store, timeoutMs: 0 })
  const refusals = sent.map((each) => assert.rejects(offline.takeBack(each), { code: 'closed' }))
  await offline.close()
  await Promise.all(refusals)
  assert.equal((await rowsOf(store, 'unsend/')).length, 2)

  const restarted = await open({ store })
  await until(() => [restarted, friend].every((each) => each.history().length === 0))
  await until(async () => (await rowsOf(store, 'unsend/')).length === 0)
})

test('an unsend outlasts a lost connection', async (t) => {
  const open = peopleAt(t, node)
  const [author, away] = [await open(), await open()]
  await closeSession(away)
  const { mock } = t.mock.method(Connection.prototype, 'request')
  // The client itself ends a connection on which the inbox has changed, as after a restore.
  for (const code of ['disconnected', 'withheld', 'bad_delivery']) {
    const sent = await author.send(away.permalink, 'unread')
    mock.mockImplementationOnce(function () {
      return Promise.reject(this.drop(new SignetError(code, 'The connection has ended')))
    })
    assert.equal(await sent.takeBack(), 'erased')
  }
})

test('signals reach who is there, and are not stored', async (t) => {
  const open = messengers(t, node)
  const [one, other] = [await open({ presence: true }), await open({ presence: true })]
  const batches = () =>
    String(node.signet(['log', node.path('data'), '--json']))
      .split('\n')
      .filter((line) => line.includes('batch_accepted')).length
  const before = batches()
  await one.setContact(other.permalink, 'Other')
  await other.setContact(one.permalink, 'One')
  await until(() => one.contacts[0].isHere && other.contacts[0].isHere)
  const heard = next(other, 'signal')
  await one.signal(other.permalink, 'typing')
  assert.deepEqual(await heard, { from: one.permalink, device: one.device, type: 'typing', text: '' })
  await one.close()
  await until(() => !other.contacts[0].isHere)
  assert.equal(batches(), before)
})

test('a group has one order, and who has left has no key for what is new', async (t) => {
  const open = messengers(t, node)
  const stores = Array.from({ length: 5 }, memoryStore)
  const [owner, member, leaver, removed, late] = await Promise.all(stores.map((store) => open({ store })))
  const first = [owner, member, leaver, removed]
  const { id } = await owner.createGroup(
    'Class',
    first.map(({ permalink }) => permalink)
  )
  await until(() => first.every(({ groups }) => groups.length === 1))
  await Promise.all(
    first.flatMap((each, i) => [
      each.send(id, `a${i}`),
      each.send(id, String(i).repeat(5300), { type: 't'.repeat(128), contentType: 'c'.repeat(128) })
    ])
  )
  await until(() => first.every((each) => texts(each).length === 8))
  for (const each of first) assert.deepEqual(texts(each, id), texts(owner))
  await assert.rejects(member.changeGroup(id, { add: [late.permalink] }), { code: 'not_authorized' })
  await assert.rejects(member.send(id, 'x'.repeat(5301)), { code: 'too_large' })
  await leaver.leaveGroup(id)
  await owner.changeGroup(id, { add: [late.permalink], remove: [removed.permalink] })
  await until(
    () => [member, late].every(({ groups }) => groups[0]?.members.length === 3) && removed.groups.length === 0
  )
  const spy = t.mock.method(Posts.prototype, 'take').mock
  await member.send(id, 'among three')
  await Promise.all([owner, member, late].map((each) => has(each, 'among three')))
  assert.deepEqual(texts(late), ['among three'])
  await assert.rejects(removed.send(id, 'hello?'), { code: 'not_a_member' })

  const {
    this: posts,
    arguments: [said, facts],
    result
  } = spy.calls.findLast((call) => call.arguments[0].author === member.permalink)
  const box = Buffer.from(JSON.parse((await late.openSigned(said.signed)).text).text, 'base64url')
  const holders = await Promise.all(
    stores.map(async (store) => `groupkey/${hex(join(box.subarray(1, 17)))}` in (await store.load()))
  )
  assert.deepEqual(holders.slice(1), [true, false, false, true])
  await result
  await posts.take(said, { ...facts, position: facts.position + 100 })
  await posts.take({ ...said, room: id.slice(0, 65) + '0'.repeat(32) }, facts)
  // A newcomer may have met a post from before it was known.
  assert.deepEqual(
    open.errors
      .splice(0)
      .map(({ reason }) => reason)
      .filter((reason) => reason !== 'not_for_this_device'),
    ['replayed', 'moved']
  )
  await member.history().at(-1).takeBack()
  await until(() => texts(late).length === 0)
})

for (const how of ['at once', 'from the history']) {
  test(`a post that is unsent ${how} is erased on the nodes`, async (t) => {
    const open = peopleAt(t, node, { messenger: true })
    const store = memoryStore()
    const [owner, away] = [await open(), await open({ store })]
    const { id } = await owner.createGroup('Care', [away.permalink])
    await until(() => away.groups.length === 1)
    await away.close()
    const sent = await owner.send(id, 'regretted')
    if (how !== 'at once') await has(owner, 'regretted')
    await (how === 'at once' ? sent : owner.history(id)[0]).takeBack()
    await owner.send(id, 'last')

    const given = []
    const back = (await open({ store })).on('message', ({ text }) => given.push(text))
    await has(back, 'last')
    await until(() => given.includes('last'))
    assert.deepEqual(given, ['last'])
  })
}

test('a message that its handler cannot take is set aside', async (t) => {
  const open = peopleAt(t, node)
  for (const attempts of [2, undefined]) {
    const me = await open({ attempts })
    me.on('error', (error) => attempts ?? error.setAside())
    me.on('message', ({ text }) => JSON.parse(text))
    const got = collect(me)
    await Promise.all(['{', '{}'].map((text) => me.send(me.permalink, text)))
    assert.deepEqual([await got.until(1), me.setAside[0].message.text], [['{}'], '{'])
    await me.setAside[0].done()
    assert.deepEqual(me.setAside, [])
  }
})
