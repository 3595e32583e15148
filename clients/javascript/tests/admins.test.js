// The admins of a group and their successors.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { memoryStore } from 'signet-client'
import { links, startGroup } from './admins-support.js'
import { groupsOf, has, rowsOf, texts } from './messengers.js'
import { replaceRoomBot, silentUrl } from './restores.js'
import { until } from './support.js'

test('a second admin renames the group, adds a member and removes the creator, and a recovery restores that', async (t) => {
  const { open, agree, viewOf, errors, id, ann, bob, cat, dan } = await startGroup(t)
  const recoveryKey = await bob.makeRecoveryKey()
  await assert.rejects(bob.changeGroup(id, { name: 'Mine' }), { code: 'not_authorized' })
  for (const wrong of [
    { demote: links(ann) },
    { promote: links(dan) },
    { name: 'x'.repeat(121) },
    { remove: links(ann) }
  ])
    await assert.rejects(ann.changeGroup(id, wrong), { code: 'invalid_argument' })
  await ann.changeGroup(id, { promote: links(bob) })
  await agree([ann, bob, cat], [ann, bob])
  await bob.changeGroup(id, { name: 'Crew', add: links(dan), remove: links(ann) })
  await agree([bob, cat, dan], [bob], 'Crew')
  await until(() => !viewOf(ann))
  await bob.close()
  const recovered = await open(undefined, { recoveryKey })
  await recovered.changeGroup(id, { add: links(ann), promote: links(dan), demote: links(bob) })
  await agree([ann, recovered, cat, dan], [dan], 'Crew')
  assert.deepEqual(errors, [])
})

test('concurrent changes by two admins converge', async (t) => {
  const { agree, concurrently, viewOf, id, ann, bob, cat, dan } = await startGroup(t)
  await ann.changeGroup(id, { promote: links(bob) })
  await agree([ann, bob, cat], [ann, bob])
  assert.deepEqual(
    await concurrently([ann, { add: links(dan), promote: links(dan) }], [bob, { promote: links(cat), name: 'Crew' }]),
    ['done', 'done']
  )
  const admins = viewOf(ann).admins[2] === dan.permalink ? [ann, bob, dan, cat] : [ann, bob, cat, dan]
  await agree([ann, bob, cat, dan], admins, 'Crew')
  const results = await concurrently([ann, { remove: links(bob) }], [bob, { remove: links(ann) }])
  assert.deepEqual([...results].sort(), ['done', 'not_authorized'])
  const remaining = admins.filter((each) => each !== (results[0] === 'done' ? bob : ann))
  await agree(remaining, remaining, 'Crew')
})

for (const other of ['promote', 'add']) {
  test(`a promotion holds although another device of the only admin calls ${other} at the same time`, async (t) => {
    const { open, agree, concurrently, viewOf, ann, bob, cat, dan } = await startGroup(t)
    const laptop = await open(undefined, { identity: await ann.addDevice() })
    await until(() => viewOf(laptop))
    const change = other === 'promote' ? { promote: links(cat) } : { add: links(dan) }
    assert.deepEqual(await concurrently([ann, { promote: links(bob) }], [laptop, change]), ['done', 'done'])
    if (other === 'add') await agree([ann, bob, cat, dan], [ann, bob])
    else await agree([ann, bob, cat], viewOf(ann).admins[1] === bob.permalink ? [ann, bob, cat] : [ann, cat, bob])
    await until(() => viewOf(laptop).admins.includes(bob.permalink))
  })
}

test('no successor is promoted if the only admin leaves while their promotion is pending', async (t) => {
  const { open, agree, id, ann, bob, cat } = await startGroup(t)
  await open(undefined, { identity: await ann.addDevice() })
  await Promise.all([ann.changeGroup(id, { promote: links(cat) }), ann.leaveGroup(id)])
  await agree([bob, cat], [cat])
})

test('a handover is refused if another admin has just removed the new admin', async (t) => {
  const { agree, deviceOf, viewOf, id, ann, bob, cat, dan } = await startGroup(t)
  await ann.changeGroup(id, { add: links(dan), promote: links(bob, cat) })
  await agree([ann, bob, cat, dan], [ann, bob, cat])
  const { upkeep } = groupsOf(deviceOf(ann))
  const holding = t.mock.method(upkeep, 'start', () => {})
  const handover = ann.changeGroup(id, { promote: links(dan), demote: links(ann) })
  await bob.changeGroup(id, { remove: links(dan) })
  await until(() => viewOf(ann).members.length === 3)
  holding.mock.restore()
  upkeep.start(id)
  await assert.rejects(handover, { code: 'invalid_argument' })
  await agree([ann, bob, cat], [ann, bob, cat])
})

test('a member who is newer than the backup learns of a removal that could not reach them', async (t) => {
  const { open, agree, backUp, restore, operate, viewOf, id, ann, bob, cat } = await startGroup(t)
  await operate('member', 'admission', 'closed') // so that Ann cannot publish Eve's identity again
  backUp()
  await operate('member', 'admission', 'open')
  const eve = await open()
  await ann.changeGroup(id, { add: links(eve) })
  await until(() => viewOf(eve)) // She does not post, because the room's refusal of a resent post would tell her.
  await eve.close()
  await restore()
  await ann.send(id, 'after the restore')
  await has(bob, 'after the restore')
  await ann.changeGroup(id, { remove: links(eve) })
  await agree([ann, bob, cat], [ann])
  await until(async () => (await rowsOf(ann.store, 'out/')).length === 0)
  await operate('member', 'admission', 'open')
  const returned = await open(eve.store)
  await until(() => !viewOf(returned))
})

test('the last admin hands over when leaving, and a lost or restored room gets that back', async (t) => {
  const { node, agree, backUp, restore, id, ann, bob, cat, dan } = await startGroup(t)
  backUp()
  await ann.leaveGroup(id)
  await agree([bob, cat], [bob])
  await bob.changeGroup(id, { add: links(dan) })
  await agree([bob, cat, dan], [bob])
  await ann.close()
  await restore()
  await agree([bob, cat, dan], [bob])
  await replaceRoomBot(node)
  await agree([bob, cat, dan], [bob])
})

test('after the erasure of the only admin, the first successor takes over and can add somebody new', async (t) => {
  const { operate, agree, id, ann, bob, cat, dan } = await startGroup(t)
  await ann.close()
  await operate('member', 'erase', ann.permalink)
  await assert.rejects(cat.changeGroup(id, { remove: links(bob) }), { code: 'not_authorized' })
  assert.deepEqual([cat.groups[0].admins, cat.groups[0].successors], [[], links(bob, cat)])
  await bob.changeGroup(id, { add: links(dan), remove: links(ann, cat) })
  await agree([bob, dan], [bob])
})

test('a member who first connects after the erasure of the creator learns of the group from the others', async (t) => {
  const { open, operate, ann, bob, dan } = await startGroup(t)
  await dan.close()
  const { id } = await ann.createGroup('Late', links(bob, dan))
  await until(() => bob.groups.length === 2)
  await ann.close()
  await operate('member', 'erase', ann.permalink)
  await bob.send(id, 'afterwards')
  await has(await open(dan.store), 'afterwards')
})

test('a post follows the changes in the inbox, also from a handler that blocks it', async (t) => {
  const { open, id, ann, bob, cat, dan } = await startGroup(t)
  await bob.close()
  for (const text of ['first', 'second']) await ann.send(bob.permalink, text)
  await ann.changeGroup(id, { remove: links(cat), add: links(dan) })
  await until(() => dan.groups.length === 1)
  const again = await open(bob.store)
  const handled = []
  again.on('message', async ({ text, group }) => {
    if (text === 'first') await again.send(id, 'from the handler').then(() => again.emptyInbox())
    if (!group) handled.push(text)
  })
  await has(dan, 'from the handler')
  await until(() => handled.length === 2)
  assert.deepEqual([handled, texts(cat).includes('from the handler')], [['first', 'second'], false])
})

test('a handler can await a change while further messages arrive, and a removed room bot refuses every change', async (t) => {
  const { operate, agree, id, ann, bob, cat } = await startGroup(t)
  await ann.changeGroup(id, { promote: links(bob) })
  await agree([ann, bob, cat], [ann, bob])
  await operate('bot', 'pause', 'room')
  const handled = []
  ann.on('message', async ({ text }) =>
    handled.push(text === 'rename' ? await ann.changeGroup(id, { name: 'Crew' }) : text)
  )
  await cat.send(ann.permalink, 'rename')
  await until(async () => (await rowsOf(ann.store, 'change/')).length > 0)
  await operate('status')
  await cat.send(ann.permalink, 'meanwhile')
  await operate('bot', 'resume', 'room')
  await until(() => handled.includes('meanwhile'))
  await operate('bot', 'remove', 'room', '--yes')
  for (const name of ['One', 'Two']) await assert.rejects(ann.changeGroup(id, { name }), { code: 'not_for_here' })
})

test('an offline device that has missed its demotion changes nothing', async (t) => {
  const { open, agree, errors, id, ann, bob, cat } = await startGroup(t)
  const laptop = await open(undefined, { identity: await ann.addDevice() })
  await laptop.close()
  await ann.changeGroup(id, { promote: links(bob), demote: links(ann) })
  const offline = await open(laptop.store, { url: await silentUrl(t), timeoutMs: 0 })
  const interrupted = assert.rejects(offline.changeGroup(id, { remove: links(cat) }), { code: 'closed' })
  await until(async () => (await rowsOf(laptop.store, 'change/')).length > 0)
  await Promise.all([offline.close(), interrupted])
  const online = await open(laptop.store)
  await until(() => errors.some(({ code }) => code === 'not_authorized'))
  await agree([online, bob, cat], [bob])
})

test('a removal that is combined with an addition while offline applies to a post that survives a restart', async (t) => {
  const { open, agree, id, ann, bob, cat, dan } = await startGroup(t)
  await Promise.all([ann.close(), dan.close()])
  const offline = await open(ann.store, { url: await silentUrl(t), timeoutMs: 0 })
  const interrupted = assert.rejects(offline.changeGroup(id, { add: links(dan), remove: links(cat) }))
  await until(async () => (await rowsOf(ann.store, 'change/')).length > 0)
  await new Promise((onStored) => offline.send(id, 'secret', { onStored }).catch(() => {}))
  await Promise.all([offline.close(), interrupted])
  const online = await open(ann.store)
  await has(bob, 'secret')
  await agree([online, bob, await open(dan.store)], [ann])
  await cat.catchUp()
  assert.ok(!texts(cat).includes('secret'))
})

test('an addition that has waited offline does not undo a later removal', async (t) => {
  const { open, agree, errors, id, ann, bob, cat, dan } = await startGroup(t)
  const laptop = await open(undefined, { identity: await ann.addDevice() })
  await laptop.close()
  const offline = await open(laptop.store, { url: await silentUrl(t), timeoutMs: 0 })
  const interrupted = assert.rejects(offline.changeGroup(id, { add: links(dan) }), { code: 'closed' })
  await until(async () => (await rowsOf(laptop.store, 'change/')).length > 0)
  await Promise.all([offline.close(), interrupted])
  await ann.changeGroup(id, { add: links(dan) })
  await ann.changeGroup(id, { remove: links(dan) })
  const online = await open(laptop.store)
  await until(() => errors.some(({ code, to }) => code === 'invalid_argument' && to === dan.permalink))
  await agree([online, bob, cat], [ann])
  await online.changeGroup(id, { add: links(dan) })
  await agree([online, bob, cat, dan], [ann])
})

test("a messenger's store that is opened without the option still takes posts and unsends", async (t) => {
  const { open, id, ann, bob } = await startGroup(t)
  const sent = await ann.send(bob.permalink, 'by mistake')
  await has(bob, 'by mistake')
  await bob.close()
  await ann.send(id, 'meanwhile')
  await sent.takeBack()
  const plain = await open(bob.store, { messenger: undefined })
  await has(plain, 'meanwhile')
  await until(() => !texts(plain).includes('by mistake'))
  const withoutKeys = await open(undefined, { messenger: false, privacy: 'off' })
  await assert.rejects(plain.send(withoutKeys.permalink, 'secret'), { code: 'not_private' })
})

test('of two overlapping changes, the later call wins', async (t) => {
  const { agree, id, ann, bob, cat, dan } = await startGroup(t)
  const overlap = (...changes) => Promise.all(changes.map((change) => ann.changeGroup(id, change)))
  for (const admins of [[ann], [ann, bob]]) {
    await ann.changeGroup(id, { promote: links(...admins) })
    await overlap({ add: links(dan), name: 'First' }, { remove: links(dan), name: 'Team' })
    await overlap({ promote: links(cat) }, { demote: links(cat) })
    await overlap({ remove: links(cat) }, { add: links(cat) })
    await agree([ann, bob, cat], admins)
  }
})

for (const isOffline of [false, true]) {
  test(`an unsend, a removal and a leave keep their order ${isOffline ? 'across a restart' : 'if they overlap'}`, async (t) => {
    const { open, viewOf, id, ann, bob, cat } = await startGroup(t)
    const sent = await ann.send(id, 'grades')
    for (const me of [ann, bob, cat]) await has(me, 'grades')
    if (isOffline) await ann.close()
    const me = isOffline ? await open(ann.store, { url: await silentUrl(t), timeoutMs: 0 }) : ann
    const calls = [me.takeBack(sent), me.changeGroup(id, { remove: links(bob) }), me.leaveGroup(id)]
    const settled = Promise.allSettled(calls)
    if (isOffline) {
      await until(async () => (await rowsOf(ann.store, 'change/')).length > 0)
      await Promise.all([me.close(), settled])
      await open(ann.store)
    } else await Promise.all(calls)
    await until(() => viewOf(cat).members.join() === cat.permalink && viewOf(cat).admins.join() === cat.permalink)
    for (const each of [bob, cat]) await until(() => !texts(each).includes('grades'))
  })
}

test('a new member reads what another member posts as soon as the addition has resolved', async (t) => {
  const { id, ann, bob, dan } = await startGroup(t)
  await ann.changeGroup(id, { add: links(dan) })
  await bob.send(id, 'welcome')
  await has(dan, 'welcome')
})

test('a change that is made before the first connection applies to what other admins have done meanwhile', async (t) => {
  const { open, agree, id, ann, bob, cat, dan } = await startGroup(t)
  await ann.changeGroup(id, { promote: links(bob) })
  await agree([ann, bob, cat], [ann, bob])
  await ann.close()
  await bob.changeGroup(id, { add: links(dan) })
  const again = await open(ann.store, { timeoutMs: 0 })
  await again.changeGroup(id, { remove: links(dan) })
  await agree([again, bob, cat], [ann, bob])
})

test('an admin hands over when leaving from a device that has never seen the erased other admin', async (t) => {
  const { open, operate, agree, viewOf, id, ann, bob, cat } = await startGroup(t)
  await ann.changeGroup(id, { promote: links(bob) })
  await agree([ann, bob, cat], [ann, bob])
  const recoveryKey = await bob.makeRecoveryKey()
  await Promise.all([ann.close(), bob.close()])
  await operate('member', 'erase', ann.permalink)
  await (await open(undefined, { recoveryKey })).leaveGroup(id)
  await until(() => viewOf(cat).admins.join() === cat.permalink)
})

test('a successor who connects learns that the only admin was erased', async (t) => {
  const { open, operate, viewOf, ann, bob } = await startGroup(t)
  await Promise.all([ann.close(), bob.close()])
  await operate('member', 'erase', ann.permalink)
  const again = await open(bob.store)
  await until(() => viewOf(again).admins.length === 0)
})

test('a restored store does not repeat its queued changes', async (t) => {
  const { ann, bob, cat, id, open, agree, errors } = await startGroup(t)
  await ann.close()
  const offline = await open(ann.store, { url: await silentUrl(t), timeoutMs: 0 })
  offline.profile = 'queued'
  offline.changeGroup(id, { remove: links(cat), name: 'Old' }).catch(() => {})
  await until(async () => (await rowsOf(ann.store, 'change/')).length > 0)
  await offline.close()
  const backup = memoryStore()
  await backup.write(await ann.store.load())
  const online = await open(ann.store)
  await agree([online, bob], [ann], 'Old')
  await online.changeGroup(id, { add: links(cat), name: 'New' })
  await online.setProfile('newer')
  await agree([online, bob, cat], [ann], 'New')
  await online.close()
  const restored = await open(backup)
  await until(() => errors.some(({ code, group }) => code === 'fork' && group === id))
  await agree([restored, bob, cat], [ann], 'New')
  assert.equal((await bob.lookup(ann.permalink)).profile, 'newer')
})

test('a post stays readable after the erasure of the member who has made its key', async (t) => {
  const { open, operate, id, ann, bob, cat } = await startGroup(t)
  await cat.close()
  await bob.renewKey() // His next post then gets a new group key.
  await bob.send(id, 'from Bob')
  await has(ann, 'from Bob')
  await ann.send(id, 'from Ann')
  await has(bob, 'from Ann')
  await Promise.all([ann.close(), bob.close()])
  await operate('member', 'erase', bob.permalink)
  const returned = await open(cat.store)
  await has(returned, 'from Ann')
  assert.deepEqual(returned.missing, [])
})

test('posts and changes that are stored offline take effect in the order of their calls', async (t) => {
  const { open, agree, id, ann, bob, cat, dan } = await startGroup(t)
  await ann.close()
  const offline = await open(ann.store, { url: await silentUrl(t), timeoutMs: 0 })
  const calls = Promise.allSettled([
    offline.send(id, 'before'),
    offline.changeGroup(id, { add: links(dan), remove: links(cat) }),
    offline.send(id, 'after')
  ])
  await until(async () => (await rowsOf(ann.store, 'wish/')).length === 2)
  await offline.close()
  await calls
  const returned = await open(ann.store)
  await Promise.all([has(bob, 'after'), has(dan, 'after')])
  assert.deepEqual([texts(bob).slice(-2), texts(dan), dan.missing], [['before', 'after'], ['after'], []])
  await agree([returned, bob, dan], [returned])
  assert.ok(cat.missing.length <= 1, 'only the post before the removal was forwarded')
})
