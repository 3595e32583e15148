// What the devices of one person share with each other and with the account snapshot, and what they must not.
import assert from 'node:assert/strict'
import { after, before, test } from 'node:test'
import { memoryStore } from 'signet-client'
import { strangerKeysMax } from '../src/account/object-keys.js'
import { Account } from '../src/account/account.js'
import { nameOfKey } from '../src/box.js'
import { Connection } from '../src/connection.js'
import { hex, random, ready, unhex } from '../src/crypto.js'
import { Handover } from '../src/messenger/handover.js'
import { has, messengers, rowsOf, texts, watchDevices } from './messengers.js'
import { closeWhenProved, start } from './restores.js'
import { Node, backupOf, collect, next, peopleAt, until } from './support.js'

let node
before(async () => {
  await ready()
  node = await Node.start()
  node.deployRooms()
})
after(() => node.end())

test('the history for an invited device cannot be decrypted by a device that was recovered without it', async (t) => {
  const open = messengers(t, node)
  const [phone, friend] = [await open(), await open()]
  const recoveryKey = await phone.makeRecoveryKey()
  await friend.send(phone.permalink, 'before the recovery')
  await has(phone, 'before the recovery')
  const found = await open({ recoveryKey })
  const invitedByFound = await open({ identity: await found.addDevice() })
  const foundAgain = await open({ recoveryKey })

  /** Invites a device, and counts the devices that decrypt its handover. */
  async function invite(inviter, text) {
    await friend.send(phone.permalink, `before ${text}`)
    await Promise.all([phone, found, invitedByFound, foundAgain].map((each) => has(each, `before ${text}`)))
    const taken = t.mock.method(Handover.prototype, 'take').mock
    const invited = await open({ identity: await inviter.addDevice() })
    await friend.send(phone.permalink, text)
    await Promise.all([phone, found, invitedByFound, foundAgain, invited].map((each) => has(each, text)))
    taken.restore()
    const history = texts(invited)
    await invited.close()
    return { history, readers: new Set(taken.calls.map((call) => call.this)).size }
  }
  assert.deepEqual(await invite(phone, 'one'), { history: ['before the recovery', 'before one', 'one'], readers: 2 })
  // Only the second recovery is left out now.
  assert.deepEqual(await invite(found, 'two'), { history: ['before one', 'one', 'before two', 'two'], readers: 4 })
  assert.deepEqual(foundAgain.missing, [])
})

test('the other devices get the copies of messages that were accepted right before close()', async (t) => {
  const open = messengers(t, node)
  const [phone, friend] = [await open(), await open()]
  const laptop = await open({ identity: await phone.addDevice() })
  const sent = Array.from({ length: 50 }, (_, number) => String(number))
  await Promise.all(sent.map((text) => phone.send(friend.permalink, text)))
  await phone.close()
  await has(laptop, sent.at(-1))
  assert.deepEqual(texts(laptop), sent)
})

test("every accepted message near the size limit is on the author's other device, or listed as missing there", async (t) => {
  const open = messengers(t, node)
  const [phone, friend] = [await open(), await open()]
  const laptop = await open({ identity: await phone.addDevice() })
  for (const privacy of ['required', 'off']) {
    const accepted = []
    for (let size = 195_400; size <= 196_800; size += 200) {
      const sent = phone.send(friend.permalink, 'x'.repeat(size), { privacy })
      await sent.then(
        ({ link }) => accepted.push(link),
        ({ code }) => assert.equal(code, 'too_large')
      )
    }
    const isAt = (entries, link) => entries.some((each) => each.link === link)
    await until(() => accepted.every((link) => isAt(laptop.history(), link) || isAt(laptop.missing, link)))
    assert.ok(isAt(laptop.history(), accepted[0]) && isAt(laptop.missing, accepted.at(-1)))
  }
  assert.ok(laptop.missing.every(({ chat, reason }) => chat === friend.permalink && reason === 'too_large'))
  assert.deepEqual(phone.missing, [])
  assert.deepEqual(
    open.errors.splice(0).map(({ code, link }) => [code, link]),
    laptop.missing.map(({ link }) => ['too_large', link])
  )
})

test('a group key that is sent again reaches no device that was recovered after its posts', async (t) => {
  const open = messengers(t, node)
  const [store, foundStore] = [memoryStore(), memoryStore()]
  const [owner, anna] = [await open(), await open({ store })]
  const recoveryKey = await anna.makeRecoveryKey()
  const { id } = await owner.createGroup('Care', [anna.permalink])
  await until(() => anna.groups.length === 1)
  const backup = await backupOf(store)
  await anna.renewKey()
  await anna.close()
  await owner.send(id, 'before the recovery')
  const found = await open({ store: foundStore, recoveryKey })
  await has(await open({ store: backup }), 'before the recovery')
  await owner.send(anna.permalink, 'follows the key')
  await has(found, 'follows the key')
  assert.deepEqual([texts(found), await rowsOf(foundStore, 'groupkey/')], [['follows the key'], []])
  assert.ok(open.errors.splice(0).every(({ reason }) => reason === 'not_for_this_device'))
})

test('a device that missed its handover does not invalidate the earlier posts of a former member', async (t) => {
  const open = messengers(t, node)
  const [phone, owner, ben] = [await open(), await open(), await open()]
  const recoveryKey = await phone.makeRecoveryKey({ history: true })
  const { id } = await owner.createGroup('Care', [phone.permalink, ben.permalink])
  await until(() => ben.groups.length === 1)
  await ben.send(id, 'as a member')
  await has(phone, 'as a member')
  const identity = await phone.addDevice()
  await phone.close()
  const expired = t.mock.method(Handover.prototype, 'take', async () => {}).mock
  const late = await open({ identity })
  await until(() => open.errors.length > 0)
  expired.restore()
  assert.equal(open.errors.pop().reason, 'history')
  // The incomplete record is also passed on with a complete handover.
  const laptop = await open({ identity: await late.addDevice() })
  await next(laptop, 'history')
  await late.close()
  await owner.changeGroup(id, { remove: [ben.permalink] })
  await until(() => laptop.groups[0].members.length === 2)
  await laptop.close()
  const found = await open({ recoveryKey })
  await owner.send(id, 'afterwards')
  await has(found, 'afterwards')
  assert.deepEqual(texts(found, id), ['as a member', 'afterwards'])
})

test('a queued repetition of a group key reaches no device that was recovered meanwhile', async (t) => {
  const deviceOf = watchDevices(t)
  const open = messengers(t, node)
  const [store, foundStore] = [memoryStore(), memoryStore()]
  const [owner, anna, ben] = [
    await open({ marks: false }),
    await open({ marks: false }),
    await open({ store, marks: false })
  ]
  const recoveryKey = await anna.makeRecoveryKey()
  const { id } = await owner.createGroup('Care', [anna.permalink, ben.permalink])
  await owner.send(id, 'before the recovery')
  await Promise.all([has(anna, 'before the recovery'), has(ben, 'before the recovery')])
  t.mock.method(deviceOf(ben).sender, 'flush', async () => {})
  const interrupted = assert.rejects(ben.send(id, 'queued'), { code: 'closed' })
  await until(async () => (await rowsOf(store, 'out/')).some(({ isGroupKey }) => isGroupKey))
  await Promise.all([ben.close(), anna.close(), interrupted])
  const [{ secret }] = await rowsOf(store, 'groupkey/')
  const found = await open({ store: foundStore, recoveryKey })
  await open({ store })
  await has(found, 'queued')
  assert.deepEqual(texts(found), ['queued'])
  assert.ok((await rowsOf(foundStore, 'groupkey/')).every((key) => key.secret !== secret))
})

test('a recovery with history lists a post whose key was erased with the member who made it', async (t) => {
  const deviceOf = watchDevices(t)
  const open = messengers(t, node)
  const [phone, owner, ben] = [await open({ marks: false }), await open({ marks: false }), await open({ marks: false })]
  const { id } = await owner.createGroup('Care', [phone.permalink, ben.permalink])
  await until(() => ben.groups.length === 1 && phone.groups.length === 1)
  const recoveryKey = await phone.makeRecoveryKey({ history: true })
  await ben.send(id, 'makes a key')
  await has(owner, 'makes a key')
  // In a large group, the author does not repeat the key.
  const notes = t.mock.method(deviceOf(owner).sender, 'note', async () => {}).mock
  const post = await owner.send(id, 'uses that key')
  notes.restore()
  await has(phone, 'uses that key')
  await Promise.all([phone.close(), ben.close()])
  node.signet(['member', 'erase', ben.permalink, '--data', node.path('data')])
  const found = await open({ recoveryKey })
  await owner.send(phone.permalink, 'afterwards')
  await has(found, 'afterwards')
  assert.ok(found.missing.some(({ link }) => link === post.link))
})

for (const loss of ['an erasure', 'a restore'])
  test(`a new device does not get an unsent message from the stored history after ${loss}`, async (t) => {
    const { node, open, backUp, restore } = await start(t)
    const stores = [memoryStore(), memoryStore()]
    const snapshotOf = async () => JSON.parse((await stores[0].load()).account)
    const [phone, anna] = await Promise.all(stores.map((store) => open({ store, marks: false })))
    const { id } = await anna.createGroup('Care', [phone.permalink])
    const regretted = [await anna.send(phone.permalink, 'regretted message'), await anna.send(id, 'regretted post')]
    await anna.send(phone.permalink, 'stays')
    await until(() => texts(phone).length === 3)
    const ways = [
      { identity: await phone.addDevice() },
      { recoveryKey: await phone.makeRecoveryKey({ history: true }) }
    ]
    backUp()
    for (const each of regretted) await each.takeBack()
    await until(() => texts(phone).length === 1)
    await closeWhenProved([phone, anna], stores)
    if (loss === 'an erasure') await node.run(['member', 'erase', anna.permalink, '--data', node.path('data')])
    else {
      const { revision } = await snapshotOf()
      await restore()
      await open({ store: stores[0], marks: false })
      await until(async () => (await snapshotOf()).revision > revision)
    }
    for (const way of ways) {
      const store = memoryStore()
      const added = await open({ ...way, store, marks: false })
      await until(async () => (await rowsOf(store, 'isHandedOver')).length > 0)
      assert.deepEqual(texts(added), ['stays'])
    }
  })

test('an answer about an identity that a newer one overtakes is not reported as withheld', async (t) => {
  const open = messengers(t, node)
  const [author, friend] = [await open(), await open()]
  const { ask } = Connection.prototype
  const slow = t.mock.method(Connection.prototype, 'ask', async function (topic, request, ...data) {
    const answer = await ask.call(this, topic, request, ...data)
    if (topic !== 'readers' || !request.people?.includes(friend.permalink)) return answer
    slow.mock.restore()
    await friend.setProfile('newer')
    await author.lookup(friend.permalink)
    return answer
  })
  await author.send(friend.permalink, 'hello')
  await has(friend, 'hello')
  assert.deepEqual(open.errors, [])
})

test('a client that cannot open the snapshot reports that its object keys are not saved', async (t) => {
  const open = peopleAt(t, node)
  const [phone, friend] = [await open({ messenger: true }), await open()]
  await phone.makeRecoveryKey()
  await phone.setContact(friend.permalink, 'Friend')
  // The phone adds a device without encrypting the snapshot to it.
  const saved = t.mock.method(Account.prototype, 'save').mock
  await until(() => saved.callCount() > 0)
  await saved.calls[0].result
  saved.mockImplementation(async () => {})
  const identity = await phone.addDevice()
  await phone.close()
  saved.restore()
  const program = await open({ identity })
  const reported = next(program, 'error')
  await program.send(friend.permalink, 'plan', { version: program.nextVersion() })
  const { reason, message } = await reported
  assert.equal(reason, 'account')
  assert.match(message, /object keys are not saved/)
})

test('the snapshot has a budget for the object keys of strangers, and reports when it is used up', async (t) => {
  const open = peopleAt(t, node, { messenger: true })
  const [store, foundStore] = [memoryStore(), memoryStore()]
  const [first, friend, stranger] = [await open({ store }), await open(), await open()]
  const recoveryKey = await first.makeRecoveryKey()
  await first.setContact(friend.permalink, 'Friend')
  await first.close()
  // Earlier objects have left one place.
  const earlier = { secret: hex(random(32)), checked: Date.now(), from: stranger.permalink, index: 0 }
  const rows = Array.from({ length: strangerKeysMax - 1 }, () => [
    `objectkey/${hex(random(32))}/${nameOfKey(unhex(earlier.secret))}`,
    JSON.stringify(earlier)
  ])
  await store.write(Object.fromEntries(rows))
  const write = async (author, to) =>
    (await author.send(to, 'plan', { version: author.nextVersion() })).version.permalink
  const objects = []
  for (const author of [stranger, stranger, friend]) objects.push(await write(author, first.permalink))

  const phone = await open({ store })
  const reported = next(phone, 'error')
  await collect(phone).until(3)
  objects.push(await write(phone, stranger.permalink))
  assert.match((await reported).message, /omits the newest keys/)
  assert.equal((await phone.latest(objects[1])).text, 'plan')
  await phone.close()
  await open({ store: foundStore, recoveryKey })
  const kept = await Promise.all(objects.map((object) => rowsOf(foundStore, `objectkey/${object}/`)))
  assert.deepEqual(
    kept.map(({ length }) => length),
    [1, 0, 1, 1]
  )
})
