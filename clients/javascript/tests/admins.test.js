// The admins of a group and their successors, also against a node that lies and members with modified clients.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { memoryStore } from 'signet-client'
import { isLaterChain, signCharter } from '../src/groups/charter.js'
import { packed } from '../src/groups/roster-entries.js'
import { links, startGroup } from './admins-support.js'
import { changeAnswers, has, rowsOf, texts } from './messengers.js'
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
    const { open, deviceOf, agree, concurrently, viewOf, id, ann, bob, cat, dan } = await startGroup(t)
    const laptop = await open(undefined, { identity: await ann.addDevice() })
    await until(() => viewOf(laptop))
    const change = other === 'promote' ? { promote: links(cat) } : { add: links(dan) }
    assert.deepEqual(await concurrently([ann, { promote: links(bob) }], [laptop, change]), ['done', 'done'])
    if (other === 'promote') await agree([ann, bob, cat], [ann, bob, cat])
    else await agree([ann, bob, cat, dan], [ann, bob])
    await until(() => viewOf(laptop).admins.includes(bob.permalink))
    const { bot } = deviceOf(bob).messenger.rosters.get(id)
    await until(async () => (await bob.query(bot, 'charter', { actor: `room/${id}` })).endsWith(' admin'))
  })
}

test('a promotion wins over a competing charter that changes only the successors, whatever their signatures', () => {
  const charter = (admins, signature) => ({ admins, by: 'ann', signature })
  for (const earlier of [[], [charter(['ann'], 'm')]]) {
    const promotion = [...earlier, charter(['ann', 'bob'], 'a')]
    const successorsOnly = [...earlier, charter(['ann'], 'z')]
    assert.ok(isLaterChain(promotion, successorsOnly))
    assert.ok(!isLaterChain(successorsOnly, promotion))
  }
})

test('no successor is promoted if the only admin leaves while their promotion is pending', async (t) => {
  const { open, agree, id, ann, bob, cat } = await startGroup(t)
  await open(undefined, { identity: await ann.addDevice() })
  await Promise.all([ann.changeGroup(id, { promote: links(cat) }), ann.leaveGroup(id)])
  await agree([bob, cat], [cat])
})

test('one of two admins adds a member again whose leave the room has not forwarded yet', async (t) => {
  const { deviceOf, agree, viewOf, id, ann, bob, cat } = await startGroup(t)
  await ann.changeGroup(id, { promote: links(bob) })
  await agree([ann, bob, cat], [ann, bob])
  // The room may handle the addition first although the leave was accepted first, so the leave is held back here.
  const { sender } = deviceOf(cat)
  const send = sender.send.bind(sender)
  const held = []
  const holding = t.mock.method(sender, 'send', (draft, ...rest) =>
    draft.isLast || draft.type === 'Leave' ? Promise.resolve({ link: String(held.push(draft)) }) : send(draft, ...rest)
  )
  await cat.leaveGroup(id)
  await ann.changeGroup(id, { add: links(cat) })
  holding.mock.restore()
  await Promise.all(held.map((draft) => send(draft)))
  await until(() => viewOf(cat))
  await agree([ann, bob, cat], [ann, bob])
})

test('a returning member believes the second admin who adds them, although that admin had been removed before them', async (t) => {
  const { open, deviceOf, agree, viewOf, id, ann, bob, cat } = await startGroup(t)
  await ann.changeGroup(id, { remove: links(bob) })
  await agree([ann, cat], [ann])
  await ann.changeGroup(id, { remove: links(cat) })
  await until(() => !viewOf(cat))
  await ann.changeGroup(id, { add: links(bob), promote: links(bob) })
  await agree([ann, bob], [ann, bob])
  await ann.close()
  // After a restart, an app repeats a step that the room has carried out, so the charters and that step reach the new member.
  const { groupSync, rooms } = deviceOf(bob).messenger
  rooms.admit(id, links(cat), [])
  groupSync.tellCharters(id, cat.permalink)
  await until(() => deviceOf(cat).messenger.charters.current(id).admins.includes(bob.permalink))
  await bob.changeGroup(id, { add: links(cat) })
  await until(() => viewOf(cat)?.members.length === 3)
  await agree([await open(ann.store), bob, cat], [ann, bob])
})

test('a handover is refused if another admin has just removed the new admin', async (t) => {
  const { agree, deviceOf, viewOf, id, ann, bob, cat, dan } = await startGroup(t)
  await ann.changeGroup(id, { add: links(dan), promote: links(bob, cat) })
  await agree([ann, bob, cat, dan], [ann, bob, cat])
  const { proposals } = deviceOf(ann).messenger
  const holding = t.mock.method(proposals, 'advance', () => {})
  const handover = ann.changeGroup(id, { promote: links(dan), demote: links(ann) })
  await until(() => proposals.has(id))
  await bob.changeGroup(id, { remove: links(dan) })
  await until(() => viewOf(ann).members.length === 3)
  holding.mock.restore()
  proposals.advance(id)
  await assert.rejects(handover, { code: 'invalid_argument' })
  await agree([ann, bob, cat], [ann, bob, cat])
})

test('the first of two proposed charters counts, although it has arrived before its predecessor', async (t) => {
  const { deviceOf, agree, viewOf, id, ann, bob, cat } = await startGroup(t)
  await ann.changeGroup(id, { promote: links(bob) })
  await agree([ann, bob, cat], [ann, bob])
  const sign = (me, previous, admins) =>
    signCharter(id, previous, { admins: links(...admins), successors: [] }, deviceOf(me).self)
  const predecessor = sign(ann, deviceOf(ann).messenger.charters.current(id), [bob, ann])
  for (const [me, charter] of [
    [ann, sign(ann, predecessor, [ann, bob, cat])],
    [ann, predecessor],
    [bob, sign(bob, predecessor, [bob])]
  ]) {
    const { groupSync, rooms } = deviceOf(me).messenger
    await groupSync.postCharters(id, [charter], { proposal: 'step' }, rooms.managersOf(id, charter))
    await me.send(id, charter.signature)
    await has(cat, charter.signature)
  }
  assert.deepEqual(viewOf(cat).admins, links(ann, bob, cat))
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

test('the last admin hands over when leaving, and the successor repairs a lost or restored room', async (t) => {
  const { node, open, errors, agree, backUp, restore, id, ann, bob, cat, dan } = await startGroup(t)
  backUp()
  await ann.leaveGroup(id)
  await agree([bob, cat], [bob])
  await bob.changeGroup(id, { add: links(dan) })
  await agree([bob, cat, dan], [bob])
  await ann.close()
  await restore()
  // Until the earlier admin returns, the room refuses the repair, and the successor forwards the posts.
  await until(() => errors.some(({ what }) => /does not know this identity as an admin/.test(what)))
  await until(async () => (await rowsOf(dan.store, 'restores'))[0].count > 0)
  await cat.send(id, 'before the repair')
  await has(dan, 'before the repair')
  const returned = await open(ann.store)
  await agree([bob, cat, dan], [bob])
  await returned.close()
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

test("a node's claim that the admin is erased promotes nobody", async (t) => {
  const { deviceOf, agree, viewOf, id, ann, bob, cat, dan } = await startGroup(t)
  const hide = (person) => (person.who === ann.permalink ? { ...person, versions: [], records: [] } : person)
  const lie = changeAnswers(
    t,
    (topic, _, { people }) => topic === 'readers' && { changed: [ann.permalink.slice(0, 8)], people: people?.map(hide) }
  )
  for (const me of [bob, cat]) await me.send(id, `from ${me.permalink}`)
  await has(bob, `from ${cat.permalink}`)
  assert.deepEqual([viewOf(bob).admins, viewOf(cat).admins], [[], []])
  // Neither an outsider nor the second successor can use the lie.
  for (const me of [dan, cat]) {
    const charter = signCharter(
      id,
      deviceOf(bob).messenger.charters.current(id),
      { admins: links(me), successors: [] },
      deviceOf(me).self
    )
    await deviceOf(me).sender.note(bob.permalink, { what: 'charter', group: id, charters: [charter] })
  }
  await bob.catchUp()
  lie.restore()
  for (const me of [ann, bob, cat]) await me.send(id, 'the lie has ended')
  await agree([ann, bob, cat], [ann])
})

test('a successor, a former admin and a removed device cannot change the group, whatever the node forwards', async (t) => {
  const { open, deviceOf, agree, id, ann, bob, cat, dan } = await startGroup(t)
  const stolen = await open(undefined, { identity: await ann.addDevice() })
  await ann.changeGroup(id, { promote: links(bob) })
  await ann.changeGroup(id, { demote: links(bob) })
  await stolen.close()
  await ann.removeDevice(stolen.device)
  await agree([ann, bob, cat], [ann])
  const { charters, rosters, rooms, groupSync } = deviceOf(bob).messenger
  const { chain } = charters.rowOf(id)
  const sign = (signer, previous) =>
    signCharter(id, previous, { admins: links(bob, dan), successors: [] }, deviceOf(signer).self)
  const fork = sign(bob, chain[1])
  const forgeries = [
    [bob, [fork, sign(bob, fork)]],
    [bob, [sign(bob, chain[2])]],
    [bob, [{ ...sign(bob, chain[2]), by: ann.permalink }]],
    [bob, [signCharter(id, chain[2], fork, { permalink: ann.permalink, pair: deviceOf(bob).self.pair })]],
    [bob, chain.slice(0, 2)],
    [bob, [null, 7, { number: -1, signature: '' }]],
    [dan, [sign(stolen, chain[2])]]
  ]
  for (const [from, claimed] of forgeries) {
    const { sender } = deviceOf(from)
    sender.note(cat.permalink, { what: 'charter', group: id, charters: claimed })
    await sender.note(
      cat.permalink,
      { what: 'roster', group: id, name: 'Taken', renamed: 9, bot: rosters.get(id).bot },
      packed([[dan.permalink, 1]])
    )
  }
  rooms.admit(id, [], links(ann))
  await groupSync.postEntries(id, [[cat.permalink, 2]], {}, { remove: links(cat) })
  await cat.catchUp()
  await agree([ann, bob, cat], [ann])
  assert.deepEqual(await rowsOf(dan.store, 'groupkey/'), [])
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
  await until(async () => (await rowsOf(ann.store, 'unconfirmed/')).length > 0)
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
  await until(async () => (await rowsOf(laptop.store, 'proposal/')).length > 0)
  await Promise.all([offline.close(), interrupted])
  const online = await open(laptop.store)
  await until(() => errors.some(({ code }) => code === 'not_authorized'))
  await agree([online, bob, cat], [bob])
})

test('a removal that is combined with an addition while offline applies to a post that survives a restart', async (t) => {
  const { open, agree, id, ann, bob, cat, dan } = await startGroup(t)
  await ann.close()
  const offline = await open(ann.store, { url: await silentUrl(t), timeoutMs: 0 })
  const interrupted = assert.rejects(offline.changeGroup(id, { add: links(dan), remove: links(cat) }))
  await until(async () => (await rowsOf(ann.store, 'wish/')).length > 0)
  await new Promise((onStored) => offline.send(id, 'secret', { onStored }).catch(() => {}))
  await Promise.all([offline.close(), interrupted])
  const online = await open(ann.store)
  await has(bob, 'secret')
  await agree([online, bob], [ann])
  await cat.catchUp()
  assert.ok(!texts(cat).includes('secret'))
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
      await until(async () => (await rowsOf(ann.store, 'wish/')).length > 0)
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

for (const isOnlyAdmin of [true, false]) {
  test(`a restored store does not repeat its queued changes, with ${isOnlyAdmin ? 'one admin' : 'two admins'}`, async (t) => {
    const { ann, bob, cat, id, open, agree, errors } = await startGroup(t)
    const admins = isOnlyAdmin ? [ann] : [ann, bob]
    if (!isOnlyAdmin) await ann.changeGroup(id, { promote: links(bob) })
    await ann.close()
    const offline = await open(ann.store, { url: await silentUrl(t), timeoutMs: 0 })
    offline.profile = 'queued'
    offline.changeGroup(id, { remove: links(cat), name: 'Old' }).catch(() => {})
    await until(async () => (await rowsOf(ann.store, isOnlyAdmin ? 'wish/' : 'proposal/')).length > 0)
    await offline.close()
    const backup = memoryStore()
    await backup.write(await ann.store.load())
    const online = await open(ann.store)
    await agree([online, bob], admins, 'Old')
    await online.changeGroup(id, { add: links(cat), name: 'New' })
    await online.setProfile('newer')
    await agree([online, bob, cat], admins, 'New')
    await online.close()
    const restored = await open(backup)
    await restored.catchUp()
    for (let round = 0; round < 2; ++round) await agree([restored, bob, cat], admins, 'New')
    assert.equal((await bob.lookup(ann.permalink)).profile, 'newer')
    if (!isOnlyAdmin) assert.ok(errors.some(({ code, group }) => code === 'fork' && group === id))
  })
}
