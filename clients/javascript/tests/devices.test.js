// Losing, replacing and restoring devices, and leaving groups, against a real node that lies where a test makes it.
import assert from 'node:assert/strict'
import { after, before, test } from 'node:test'
import { isDeepStrictEqual } from 'node:util'
import { SignetError, memoryStore } from 'signet-client'
import { Invitations } from '../src/devices/invitations.js'
import { readSnapshot } from '../src/account/snapshot.js'
import { Connection } from '../src/connection.js'
import { keyPair, ready, unhex } from '../src/crypto.js'
import { Directory } from '../src/directory.js'
import { GroupKeys } from '../src/groups/group-keys.js'
import { GroupPosts } from '../src/groups/group-posts.js'
import { Records } from '../src/groups/records.js'
import { Posts } from '../src/groups/posts.js'
import { Receiver } from '../src/receiver.js'
import { Removals } from '../src/removals.js'
import { Sender } from '../src/sender.js'
import { changeAnswers, crashingStore, has, messengers, rowsOf, texts } from './messengers.js'
import { Node, backupOf, collect, next, peopleAt, until } from './support.js'

let node
before(async () => {
  await ready()
  node = await Node.start()
  node.deployRooms()
})
after(() => node.end())

const reasons = (open) => open.errors.splice(0).map(({ reason, code }) => reason ?? code)
const fileCount = () => JSON.parse(node.signet(['status', '--json', '--data', node.path('data')])).rows.files

/** A group whose members all know of it. */
async function groupOf(owner, ...members) {
  const { id } = await owner.createGroup(
    'Care',
    members.map(({ permalink }) => permalink)
  )
  await until(() => members.every(({ groups }) => groups.some((group) => group.id === id)))
  return id
}

test('the owner of a group recovers without history, and goes on as its owner', async (t) => {
  const open = messengers(t, node)
  const [phone, anna, ben] = [await open(), await open(), await open()]
  const recoveryKey = await phone.makeRecoveryKey()
  const id = await groupOf(phone, anna, ben)
  await phone.setContact(anna.permalink, 'Anna')
  await phone.close()
  const unseen = await anna.send(phone.permalink, 'while it was lost')
  const found = await open({ recoveryKey })
  await found.removeDevice(phone.device)
  await found.changeGroup(id, { remove: [ben.permalink] })
  await until(() => !anna.groups[0].members.includes(ben.permalink))
  await anna.send(id, 'new post')
  await has(found, 'new post')
  await until(() => ben.groups.length === 0)
  assert.deepEqual([texts(found), found.contacts[0].name, texts(ben)], [['new post'], 'Anna', []])
  assert.equal(found.missing.find(({ link }) => link === unseen.link).reason, 'sent_before_joining')
})

test('the last device cannot be removed', async (t) => {
  const me = await messengers(t, node)()
  await assert.rejects(me.removeDevice(me.device), { code: 'invalid_argument', message: /The last device/ })
  await me.addDevice()
  await assert.rejects(me.removeDevice(me.device), { code: 'invalid_argument', message: /The last device/ })
  // The node also refuses it to a client that does not check.
  t.mock.method(Invitations.prototype, 'isUnused', async () => false)
  await assert.rejects(me.removeDevice(me.device), { code: 'not_authorized' })
})

test('a recovery key brings back the history that a removed device gave it', async (t) => {
  const open = messengers(t, node)
  const [one, friend] = [await open(), await open()]
  await friend.send(one.permalink, 'x'.repeat(190000))
  await friend.send(one.permalink, 'before the key')
  await has(one, 'before the key')
  const recoveryKey = await one.makeRecoveryKey({ history: true })
  const two = await open({ identity: await one.addDevice() })
  await one.close()
  await two.removeDevice(one.device)
  await two.close()
  const three = await open({ recoveryKey })
  await has(three, 'before the key')
  assert.deepEqual(
    three.history().map(({ text, fromRemovedDevice }) => [text.length, fromRemovedDevice]),
    [
      [190000, false],
      [14, false]
    ]
  )
})

test('a recovery lists the disappearing messages that its history leaves out, unless they have expired', async (t) => {
  const open = messengers(t, node)
  const [phone, friend] = [await open(), await open()]
  const id = await groupOf(friend, phone)
  const expires = new Date(Date.now() + 86400000)
  const left = [
    await friend.send(phone.permalink, 'received', { expires }),
    await phone.send(friend.permalink, 'sent', { expires })
  ]
  await friend.send(id, 'post', { expires })
  await has(phone, 'post')
  await friend.send(phone.permalink, 'brief', { expires: new Date(Date.now() + 2000) })
  await friend.send(phone.permalink, 'behind the brief one')
  await has(phone, 'behind the brief one')
  const recoveryKey = await phone.makeRecoveryKey({ history: true })
  await until(() => !texts(phone).includes('brief'))
  const found = await open({ recoveryKey })
  await has(found, 'post')
  assert.deepEqual(
    found.missing.map(({ link, chat, reason }) => [link, chat, reason]),
    left.map(({ link }) => [link, friend.permalink, 'sent_before_joining'])
  )
})

test('with a full device list, an invitation still works and a recovery removes an unused one', async (t) => {
  const open = messengers(t, node)
  const phone = await open()
  const recoveryKey = await phone.makeRecoveryKey()
  let identity
  for (let i = 0; i < 13; ++i) identity = await phone.addDevice()
  await phone.close()
  const invited = await open({ identity })
  const found = await open({ recoveryKey })
  const { devices } = await found.lookup(found.permalink)
  assert.deepEqual(
    [devices.length, ...[phone, invited, found].map(({ device }) => devices.includes(device))],
    [14, true, true, true]
  )
  await found.send(found.permalink, 'to all devices')
  await has(invited, 'to all devices')
})

test('a queued message and a queued post are encrypted for the recipients as they are when they leave', async (t) => {
  const open = messengers(t, node)
  const store = crashingStore()
  const benStore = memoryStore()
  const [author, anna, ben] = [await open({ store }), await open(), await open({ store: benStore })]
  const recoveryKey = await anna.makeRecoveryKey()
  const id = await groupOf(anna, author, ben)
  store.isArmed = true
  await Promise.allSettled([author.send(anna.permalink, 'result'), author.send(id, 'late post')])
  await anna.close()
  const found = await open({ recoveryKey })
  await found.removeDevice(anna.device)
  await found.changeGroup(id, { remove: [ben.permalink] })
  await found.send(id, 'behind the removal')
  await Promise.all([has(found, 'behind the removal'), until(() => ben.groups.length === 0)])
  const said = t.mock.method(Posts.prototype, 'take').mock
  await open({ store: store.disk })
  await Promise.all([has(found, 'result'), has(found, 'late post')])
  const { signed } = said.calls.findLast((call) => call.arguments[0].author === author.permalink).arguments[0]
  const keyName = Buffer.from(JSON.parse((await ben.openSigned(signed)).text).text, 'base64url').toString('hex', 1, 17)
  assert.deepEqual([await rowsOf(benStore, `groupkey/${keyName}`), reasons(open)], [[], ['store_failed']])
})

test('a message that the cluster accepts late counts once, although it was encrypted again meanwhile', async (t) => {
  const open = peopleAt(t, node)
  const store = memoryStore()
  const [author, reader] = [await open({ store }), await open()]
  const got = collect(reader)
  const { publish } = Connection.prototype
  let delayed
  const link = t.mock.method(Connection.prototype, 'publish', async function (topic, payload) {
    if (topic !== 'outbox') return publish.call(this, topic, payload)
    if (!delayed) return new Promise(() => (delayed = payload))
    link.mock.restore()
    // The first batch reaches the log only now, before the second.
    const ignored = t.mock.method(Sender.prototype, 'takeReceipt', () => {})
    await publish.call(this, topic, delayed)
    ignored.mock.restore()
    assert.notDeepEqual(payload, delayed)
    return publish.call(this, topic, payload)
  })
  author.send(reader.permalink, 'once').catch(() => {})
  await until(() => delayed)
  await author.close()
  await reader.renewKey()
  const again = await open({ store })
  assert.equal((await next(again, 'outcome')).status, 'duplicate')
  await again.send(reader.permalink, 'next')
  assert.deepEqual(await got.until(2), ['once', 'next'])
})

test('a restored device asks for the keys that it has lost, and a later member gets none', async (t) => {
  const open = messengers(t, node)
  const store = memoryStore()
  const lateStore = memoryStore()
  const [owner, anna, late] = [await open(), await open({ store }), await open({ store: lateStore })]
  const id = await groupOf(owner, anna)
  const backup = await backupOf(store)
  await anna.renewKey()
  await anna.close()
  const direct = await owner.send(anna.permalink, 'to the lost key')
  const said = t.mock.method(Posts.prototype, 'take').mock
  const post = await owner.send(id, 'under a lost key')
  const restored = await open({ store: backup })
  await has(restored, 'under a lost key')
  const listed = restored.missing.map(({ link }) => link)
  assert.deepEqual([listed.includes(direct.link), listed.includes(post.link)], [true, false])

  // Somebody who is added afterwards gets that post from the node, and asks for its key.
  const { signed } = said.calls.findLast((call) => call.arguments[0].author === owner.permalink).arguments[0]
  const key = Buffer.from(JSON.parse((await late.openSigned(signed)).text).text, 'base64url').toString('hex', 1, 17)
  await owner.changeGroup(id, { add: [late.permalink] })
  await late.send(owner.permalink, `${JSON.stringify({ what: 'want', group: id, key })}\n`, { type: 'signet.note' })
  await late.send(owner.permalink, 'follows the request')
  await has(owner, 'follows the request')
  await owner.send(late.permalink, 'follows the answer')
  await has(late, 'follows the answer')
  assert.deepEqual(await rowsOf(lateStore, 'groupkey/'), [])
  assert.deepEqual(
    [...new Set(reasons(open))].filter((reason) => reason !== 'withheld'),
    ['not_for_this_device']
  )
})

/** The node delivers a post behind its author's removal. Returns the reasons of the errors that the readers report. */
async function deliverPostAfterRemoval(t, { hidesGap }) {
  const open = messengers(t, node)
  const [phoneStore, laptopStore] = [memoryStore(), memoryStore()]
  const [phone, anna] = [await open({ store: phoneStore }), await open()]
  const id = await groupOf(phone, anna)
  const laptop = await open({ store: laptopStore, identity: await phone.addDevice() })
  await next(laptop, 'history')
  await Promise.all([phone.close(), laptop.close()])
  await anna.send(id, 'in time')
  await has(anna, 'in time')
  const inTime = anna.history(id)[0].number

  // The node keeps the next post back until after the removal.
  const { take } = Posts.prototype
  const kept = []
  const readers = new Set()
  t.mock.method(Posts.prototype, 'take', function (said, facts) {
    readers.add(this)
    const number = Number(said.number)
    if (number <= inTime) return take.call(this, said, facts)
    if (said.author !== anna.permalink) return take.call(this, hidesGap ? { ...said, number: number - 1 } : said, facts)
    kept.push([said, facts])
  })
  await anna.send(id, 'slipped in')
  await until(() => kept.length === 1)
  readers.clear()
  const owner = await open({ store: phoneStore })
  await owner.changeGroup(id, { remove: [anna.permalink] })
  await owner.send(id, 'afterwards')
  const other = await open({ store: laptopStore })
  await Promise.all([owner, other].map((each) => has(each, 'afterwards')))
  for (const posts of readers) await take.call(posts, kept[0][0], { ...kept[0][1], position: 1000 })
  for (const each of [owner, other]) {
    assert.deepEqual(
      each.history(id).map(({ text, fromRemovedDevice }) => [text, fromRemovedDevice]),
      [
        ['in time', false],
        ['afterwards', false]
      ]
    )
    assert.deepEqual(
      each.missing.map(({ reason }) => reason),
      ['not_a_member']
    )
  }
  return [...new Set(reasons(open))]
}

test('what a member posted before its removal stays valid on every device, and nothing later is', async (t) => {
  assert.deepEqual(await deliverPostAfterRemoval(t, { hidesGap: true }), ['not_a_member'])
})

test("a former member's post is not shown although a gap could hide their return", async (t) => {
  assert.ok((await deliverPostAfterRemoval(t, { hidesGap: false })).includes('withheld'))
})

test('what a device sent before its removal stays valid, and nothing later is', async (t) => {
  const open = messengers(t, node)
  const [friendStore, strangerStore] = [memoryStore(), memoryStore()]
  const [phone, friend, stranger] = [
    await open(),
    await open({ store: friendStore }),
    await open({ store: strangerStore })
  ]
  const laptop = await open({ identity: await phone.addDevice() })
  const id = await groupOf(friend, phone)
  const regretted = await phone.send(friend.permalink, 'regretted')
  await has(friend, 'regretted')
  await Promise.all([friend.close(), stranger.close()])
  await regretted.takeBack()
  await Promise.all([phone.send(friend.permalink, 'in time'), phone.send(id, 'post in time')])
  await has(laptop, 'post in time')

  // The node accepts messages of the phone after the laptop has described what it had sent.
  const { publish } = Directory.prototype
  t.mock.method(Directory.prototype, 'publish', async function (...version) {
    await Promise.all([friend.permalink, id, stranger.permalink].map((to) => phone.send(to, 'slipped in')))
    await has(laptop, 'slipped in')
    await phone.close()
    return publish.apply(this, version)
  })
  const described = t.mock.method(Removals.prototype, 'describe').mock
  await laptop.removeDevice(phone.device)
  const cutoff = Buffer.from(await described.calls[0].result).toString('hex')
  assert.ok(!cutoff.includes(friend.permalink.slice(0, 16)))
  const [reader, other] = [await open({ store: friendStore }), await open({ store: strangerStore })]
  await Promise.all([id, friend.permalink, stranger.permalink].map((to) => laptop.send(to, 'end')))
  await until(() => texts(reader).filter((text) => text === 'end').length === 2 && texts(other).includes('end'))
  assert.deepEqual(
    [texts(reader, phone.permalink), texts(reader, id), texts(other)],
    [['in time', 'end'], ['post in time', 'end'], ['end']]
  )
  assert.ok(reader.missing.length >= 2 && other.missing.length === 1)
  assert.deepEqual([...new Set(reasons(open))], ['sent_after_removal'])
})

test('a member joins a group whose owner has signed out of its last device', async (t) => {
  const open = messengers(t, node)
  const store = memoryStore()
  const [owner, anna] = [await open(), await open({ store })]
  await owner.makeRecoveryKey()
  await anna.close()
  const { id } = await owner.createGroup('Care', [anna.permalink])
  await owner.send(id, 'welcome')
  await owner.removeDevice(owner.device)
  const back = await open({ store })
  await has(back, 'welcome')
  assert.deepEqual([back.groups.length, back.missing], [1, []])
})

test('the snapshot is private, follows the devices, resists a rollback and is erased with its person', async (t) => {
  const open = messengers(t, node)
  const [store, thiefStore] = [memoryStore(), memoryStore()]
  const [phone, friend] = [await open({ store }), await open()]
  const recoveryKey = await phone.makeRecoveryKey()
  const uploaded = []
  const spy = changeAnswers(t, () => {})
  await phone.setContact(friend.permalink, 'a secret name')
  const stolen = await open({ store: thiefStore, identity: await phone.addDevice() })
  await stolen.close()
  await phone.removeDevice(stolen.device)
  await phone.close()
  for (const {
    arguments: [topic, request, ...blocks]
  } of spy.calls)
    if (topic === 'file' && request.put) uploaded.push(...blocks.map((block) => Buffer.from(block)))
  spy.restore()
  const [[{ revision }], [{ cluster }]] = [await rowsOf(store, 'account'), await rowsOf(store, 'trust')]
  const contentsFor = async (each) => {
    const [{ seeds }] = await rowsOf(each, 'identity')
    const place = { cluster: unhex(cluster), who: phone.permalink, revision }
    return readSnapshot(place, uploaded.at(-1), keyPair(unhex(seeds[0]))).contents
  }
  assert.equal(await contentsFor(thiefStore), undefined)
  assert.deepEqual(Object.keys(await contentsFor(store)), [
    'devices',
    'objects',
    'groups',
    'charters',
    'records',
    'contacts',
    'handoverLinks',
    'recoveryParts'
  ])
  assert.ok(!Buffer.concat(uploaded).includes('a secret name'))

  // The node shows no snapshot to a device that has never seen one. The removal proves that there was one.
  const rolledBack = changeAnswers(
    t,
    (topic, request) => topic === 'account' && !request.save && { revision: 0, root: undefined }
  )
  const found = await open({ recoveryKey })
  await until(() => open.errors.some(({ reason }) => reason === 'account'))
  rolledBack.restore()
  await found.close()
  open.errors.length = 0
  assert.equal((await open({ recoveryKey })).contacts[0].name, 'a secret name')

  const before = fileCount()
  node.signet(['member', 'erase', phone.permalink, '--data', node.path('data')])
  assert.ok(fileCount() < before)
  await until(() => open.errors.length > 0)
  open.errors.length = 0
})

test('a messenger without a listener keeps reading, and a later listener gets every message', async (t) => {
  const open = peopleAt(t, node, { messenger: true })
  const [sender, reader] = [await open(), await open()]
  for (const text of ['one', 'two']) await sender.send(reader.permalink, text)
  await has(reader, 'two')
  const got = collect(reader)
  await sender.send(reader.permalink, 'three')
  assert.deepEqual(await got.until(3), ['one', 'two', 'three'])
})

test('a device that lacks the keys still learns of changes to its groups, while their owner is offline', async (t) => {
  const open = messengers(t, node)
  const [owner, anna, ben, carl] = [await open(), await open(), await open(), await open()]
  const recoveryKey = await anna.makeRecoveryKey()
  const [kept, left] = [await groupOf(owner, anna, ben, carl), await groupOf(owner, anna)]
  await anna.close()
  await carl.leaveGroup(kept)
  await until(() => owner.groups.find(({ id }) => id === kept).members.length === 3)
  await owner.changeGroup(kept, { remove: [ben.permalink] })
  await owner.changeGroup(left, { remove: [anna.permalink] })
  const joined = await owner.createGroup('New', [anna.permalink])
  await owner.close()
  const found = await open({ recoveryKey })
  const sizes = () => Object.fromEntries(found.groups.map(({ id, members }) => [id, members.length]))
  await until(() => isDeepStrictEqual(sizes(), { [kept]: 2, [joined.id]: 2 }))
})

test('an erased member is sent no further group key', async (t) => {
  const open = messengers(t, node)
  const store = memoryStore()
  const [owner, anna] = [await open({ store }), await open()]
  const id = await groupOf(owner, anna)
  await owner.send(id, 'before')
  await anna.close()
  node.signet(['member', 'erase', anna.permalink, '--data', node.path('data')])
  await owner.send(id, 'afterwards')
  assert.deepEqual(
    (await rowsOf(store, 'groupkey/')).map(({ devices }) => devices.length),
    [2, 1]
  )
})

test('no note of a stranger blocks the inbox, and a post whose connection ends is read again', async (t) => {
  const open = messengers(t, node)
  const [stranger, owner, anna] = [await open(), await open(), await open()]
  const id = await groupOf(owner, anna)
  const odd = { toString: 0 }
  for (const what of ['want', 'key', 'marks', 'back', 'handover']) {
    const fields = { what, group: id, key: odd, nameKey: odd, read: odd, link: odd }
    await stranger.send(anna.permalink, `${JSON.stringify(fields)}\n${'k'.repeat(32)}`, { type: 'signet.note' })
  }
  await stranger.send(anna.permalink, 'behind them')
  await has(anna, 'behind them')
  assert.ok(reasons(open).every((reason) => reason === 'malformed'))

  await Promise.all([stranger.close(), owner.send(id, 'first').then(() => has(anna, 'first')), has(owner, 'first')])
  const { check } = Receiver.prototype
  const failing = t.mock.method(Receiver.prototype, 'check', function (signed) {
    if (failing.mock.callCount() < 2) throw new SignetError('overloaded', 'The node is busy')
    return check.call(this, signed)
  })
  await owner.send(id, 'second')
  await Promise.all([has(anna, 'second'), has(owner, 'second')])
})

test('a malformed snapshot from a stolen device does not prevent a recovery', async (t) => {
  const open = messengers(t, node)
  const stolen = await open()
  const recoveryKey = await stolen.makeRecoveryKey()
  const forged = t.mock.getter(Records.prototype, 'rows', () => [null])
  await stolen.setContact(stolen.permalink, 'Me')
  await stolen.close()
  forged.mock.restore()
  const found = await open({ recoveryKey })
  await until(() => open.errors.length > 0)
  await found.removeDevice(stolen.device)
  const { id } = await found.createGroup('Again')
  assert.deepEqual([(await open({ recoveryKey })).groups[0].id, reasons(open)], [id, ['account']])
})

test('a post that precedes leaving goes out, also after a crash', async (t) => {
  const open = messengers(t, node)
  const store = crashingStore()
  const [owner, anna] = [await open(), await open({ store })]
  const id = await groupOf(owner, anna)
  // The store fails once both posts are in the outbox.
  const arming = changeAnswers(t, (topic, request) => {
    store.isArmed ||= topic === 'readers' && request.lanes?.length > 0
  })
  await Promise.allSettled([anna.send(id, 'goodbye'), anna.leaveGroup(id)])
  arming.restore()
  await anna.close()
  await open({ store: store.disk })
  await has(owner, 'goodbye')
  await until(() => owner.groups[0].members.length === 1)
  assert.deepEqual(reasons(open), ['store_failed'])
})

test('a post of an earlier run has one outcome, whether it is refused before or in the outbox', async (t) => {
  const open = messengers(t, node)
  const store = memoryStore()
  const author = await open({ store })
  const id = await groupOf(author)
  const flush = t.mock.method(GroupPosts.prototype, 'flush', () => {}).mock
  const waiting = ['before', 'in', 'accepted'].map((tag) => author.send(id, tag, { tag }))
  await author.close()
  await Promise.allSettled(waiting)
  flush.restore()

  // The second post gets a key that is outdated, and is refused when the outbox chooses another.
  const { keyFor } = GroupKeys.prototype
  t.mock.method(GroupKeys.prototype, 'keyFor', function (message) {
    if (message.tag === 'before' || (message.tag === 'in' && message.sealed))
      throw new SignetError('not_a_member', 'This identity is not in the group')
    const how = keyFor.call(this, message)
    return message.tag === 'in' ? { sealed: { ...how.sealed, at: 0 } } : how
  })
  const outcomes = []
  const again = await open({ store, timeoutMs: 0 })
  again.on('outcome', ({ tag, status }) => outcomes.push(`${tag} ${status}`))
  await has(again, 'accepted')
  await until(() => outcomes.includes('accepted accepted'))
  assert.deepEqual(outcomes, ['before refused', 'in refused', 'accepted accepted'])
  assert.deepEqual(reasons(open), ['not_a_member', 'not_a_member'])
})

test('a store that is restored from before its first message reads the inbox from the beginning', async (t) => {
  const open = messengers(t, node)
  const store = memoryStore()
  const [phone, friend] = [await open(), await open()]
  const found = await open({ store, recoveryKey: await phone.makeRecoveryKey() })
  const backup = await backupOf(store)
  await friend.send(phone.permalink, 'read once')
  await has(found, 'read once')
  await found.close()
  await has(await open({ store: backup }), 'read once')
})

test('makeRecoveryKey() can be repeated after a crash at any write', async (t) => {
  const open = peopleAt(t, node)
  for (let writes = 0, isComplete = false; !isComplete; writes++) {
    const disk = memoryStore()
    let left = Infinity
    const write = async (changes) => {
      if (--left < 0) throw new Error('the page has been closed')
      return disk.write(changes)
    }
    const first = await open({ store: { ...disk, write } })
    first.on('error', () => {})
    let known = await first.makeRecoveryKey()
    await first.lookup(first.permalink)
    left = writes
    known = await first.makeRecoveryKey({ replace: known, history: true }).catch(() => known)
    isComplete = left >= 0
    await first.close().catch(() => {})

    const store = await backupOf(disk)
    const again = await open({ store })
    const recoveryKey = await again.makeRecoveryKey({ replace: known })
    await assert.rejects(again.makeRecoveryKey(), /There is a recovery key/)
    assert.deepEqual((await again.lookup(again.permalink)).devices, [again.device])
    await again.close()
    assert.ok(!JSON.stringify(await store.load()).includes(recoveryKey))
    assert.equal((await open({ recoveryKey })).permalink, first.permalink)
  }
})

test('close() waits until a file is in the store, and the next run sends it', async (t) => {
  const open = peopleAt(t, node)
  const file = new Blob(['contract'])
  const keepFile = (id) => new Promise((resolve) => setTimeout(resolve, 300, id))
  const store = { ...memoryStore(), keepFile, findFile: async () => file }
  const [alice, bob] = [await open({ store }), await open()]
  const received = next(bob, 'message')
  const sending = assert.rejects(alice.send(bob.permalink, file, { name: 'contract.txt' }), { code: 'closed' })
  assert.equal(alice.pending, 1)
  await Promise.all([alice.close(), sending])
  assert.equal((await rowsOf(store, 'upload/')).length, 1)
  await open({ store })
  assert.equal((await received).file.name, 'contract.txt')
})

test('a misspelt option is an error, and a secret in the wrong option does not reach the node', async (t) => {
  const open = peopleAt(t, node, { messenger: true })
  const me = await open()
  const recoveryKey = await me.makeRecoveryKey()
  const isRefusal = (pattern, secret) => (error) =>
    error.code === 'invalid_argument' && pattern.test(error.message) && !error.message.includes(secret)
  for (const secret of [await me.addDevice(), recoveryKey])
    await assert.rejects(open({ invitation: secret }), isRefusal(/as `identity`.*as `recoveryKey`/, secret))
  await assert.rejects(open({ recoverykey: recoveryKey }), isRefusal(/has no option recoverykey/, recoveryKey))
  await assert.rejects(me.addDevice({ expiresIn: 60000 }), /has no option expiresIn;/)
  await assert.rejects(me.makeRecoveryKey({ histroy: true, replace: recoveryKey }), /has no option histroy/)
  await assert.rejects(me.historyPage(undefined, { limt: 1 }), /has no option limt/)
  await assert.rejects(me.query(me.permalink, 'count', { kind: 'day' }), /has no option kind/)
  await assert.rejects(me.query('room', 'count'), /findBot/)
  await assert.rejects(me.send('room', 'hello'), /findBot/)
  const { key } = (await me.listDevices()).find(({ kind }) => kind === 'recoveryKey')
  await assert.rejects(me.removeDevice(key), /makeRecoveryKey/)
})
