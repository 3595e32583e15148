// The record of a group: against retention, erasures and restores, members with modified clients, and a node that lies.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
import { Connection } from '../src/connection.js'
import { acceptedIn, continued } from '../src/groups/membership.js'
import { forRoom, signVersion } from '../src/groups/version.js'
import { links, startGroup } from './admins-support.js'
import { changeAnswers, groupsOf, has, rowsOf, texts } from './messengers.js'
import { closeWhenProved, replaceRoomBot } from './restores.js'
import { until } from './support.js'

/** What a modified client, or a node with the keys of a device, can do. */
function toolsFor({ deviceOf, id, ann }) {
  const { records } = groupsOf(deviceOf(ann))
  const versions = () => records.find(id).versions
  return {
    versions,
    sign: (me, contents, after = versions().at(-1)) => signVersion(id, after, contents, deviceOf(me).self),
    /** Resolves with the reason of the room's refusal. */
    submit: (me, version, lost) =>
      groupsOf(deviceOf(me)).roomRequests.submit(id, records.botOf(id), { versions: [version], lost })
  }
}

/** Lets a device read this chain once, in place of the room's. */
async function showOnce(t, { deviceOf, id }, me, chain) {
  const { askUntil } = Connection.prototype
  const { connection } = deviceOf(me).attachment
  const lie = t.mock.method(connection, 'askUntil', function (deadline, topic, request, ...data) {
    if (request.name !== 'record') return askUntil.call(this, deadline, topic, request, ...data)
    const versions = chain.slice(Number(request.text)).map(forRoom)
    return Promise.resolve({ text: JSON.stringify({ newest: chain.at(-1), readable: chain.length, versions }) })
  })
  await groupsOf(deviceOf(me)).recordSync.read(id)
  lie.mock.restore()
}

test('a member whose inbox was deleted gets all changes and a new group, while every admin is offline', async (t) => {
  const { open, operate, agree, viewOf, id, ann, bob, cat, dan } = await startGroup(t)
  await cat.close()
  await ann.changeGroup(id, { add: links(dan), promote: links(dan), remove: links(bob), name: 'Crew' })
  const other = await ann.createGroup('Other', links(cat))
  await ann.leaveGroup(id)
  // The room's messages do not count in `waiting_bytes`, so a later direct message shows when they are deleted.
  await ann.send(cat.permalink, 'expires last')
  await Promise.all([ann.close(), dan.close()])
  await operate('retention', 'set', '--read', '1s', '--unread', '1s', '--yes')
  await until(async () => {
    await sleep(250)
    const members = (await operate('member', 'list', '--json')).trim().split('\n').map(JSON.parse)
    return members.find(({ who }) => who === cat.permalink).waiting_bytes === 0
  })
  await operate('retention', 'set', '--read', 'forever', '--unread', 'forever', '--yes')
  const returned = await open(cat.store)
  await until(() => returned.groups.length === 2 && viewOf(returned).name === 'Crew')
  assert.deepEqual(returned.groups.find((each) => each.id === other.id).name, 'Other')
  assert.deepEqual([viewOf(returned).members, viewOf(returned).admins], [links(cat, dan).sort(), links(dan)])
  await agree([returned, await open(dan.store)], [dan], 'Crew')
})

test("an erasure deletes a person's rows from the record, and their unread changes still hold", async (t) => {
  const { node, open, operate, agree, viewOf, id, ann, bob, cat, dan } = await startGroup(t)
  await cat.close()
  await ann.changeGroup(id, { add: links(dan), remove: links(bob), name: 'Crew' })
  await ann.close()
  const rowsAbout = async ({ permalink }) => {
    const tables = ['seats', 'roles', 'keys'].map((table) =>
      operate('actor', 'state', 'room', `room/${id}`, '--table', table)
    )
    return (await Promise.all(tables)).map((text) => text.replaceAll(id, '').includes(permalink))
  }
  assert.deepEqual(await rowsAbout(ann), [true, true, true])
  await operate('member', 'erase', ann.permalink)
  assert.deepEqual(await rowsAbout(ann), [false, false, false])
  const returned = await open(cat.store)
  await until(() => viewOf(returned).name === 'Crew')
  assert.deepEqual(viewOf(returned).members, links(ann, cat, dan).sort())

  // A record that is brought back does not give an erased admin their rows again, so the successor can take over.
  await replaceRoomBot(node)
  await returned.changeGroup(id, { remove: links(ann) })
  await agree([returned, dan], [cat], 'Crew')
  assert.deepEqual(await rowsAbout(ann), [false, false, false])
})

test('a member who cannot verify a promotion by an erased admin accepts it once the new admin has connected', async (t) => {
  const { open, agree, operate, viewOf, id, ann, bob, cat } = await startGroup(t)
  await bob.close()
  const unknown = await open(undefined, { identity: await ann.addDevice() })
  await until(() => viewOf(unknown))
  await unknown.changeGroup(id, { promote: links(cat) })
  await until(() => viewOf(cat).admins.length === 2)
  await Promise.all([ann, unknown, cat].map((each) => each.close()))
  await operate('member', 'erase', ann.permalink)
  const [member, admin] = [await open(bob.store), await open(cat.store)]
  await until(() => viewOf(member).admins.join() === cat.permalink)
  await admin.changeGroup(id, { remove: links(ann) })
  await agree([member, admin], [admin])
})

test('any member brings a record back after a restore, and the room forwards to the members that it lists', async (t) => {
  const { open, backUp, restore, id, ann, bob, cat, dan } = await startGroup(t)
  await dan.close()
  backUp()
  await ann.changeGroup(id, { add: links(dan), remove: links(cat), name: 'Crew' })
  await until(() => bob.groups[0].name === 'Crew')
  await closeWhenProved([ann, bob, cat], [ann.store, bob.store])
  await restore()
  const member = await open(bob.store)
  await member.send(id, 'after the restore')
  const [added, removed] = [await open(dan.store), await open(cat.store)]
  await has(added, 'after the restore')
  await removed.catchUp()
  assert.deepEqual([added.groups[0].name, removed.groups, removed.missing], ['Crew', [], []])
})

for (const merger of ['admin', 'member']) {
  test(`two chains are merged by a returning ${merger}, and every removal stays`, async (t) => {
    const { open, agree, viewOf, backUp, restore, id, ann, bob, cat, dan } = await startGroup(t)
    const [eve, fay, gus] = await Promise.all([open(), open(), open()])
    await ann.changeGroup(id, { promote: links(bob), add: links(dan, eve) })
    await agree([ann, bob, cat, dan, eve], [ann, bob])
    await Promise.all([bob, cat, eve].map((each) => each.close()))
    backUp()
    await ann.changeGroup(id, { remove: links(cat), add: links(fay), name: 'Crew' })
    await until(() => viewOf(dan).name === 'Crew')
    await closeWhenProved([ann, dan, fay, gus], [ann.store, dan.store])
    await restore()
    const stale = await open(bob.store)
    await stale.changeGroup(id, { remove: links(eve), add: links(gus) })
    const [member, added] = await Promise.all([open(dan.store), open(gus.store)])
    if (merger === 'member') await until(() => viewOf(stale).members.join() === links(ann, bob, dan, gus).sort().join())
    await agree([await open(ann.store), stale, member, added, await open(fay.store)], [ann, bob], 'Crew')
  })
}

test('a lost removal and demotion stay although the other chain has removed everybody who knew of them', async (t) => {
  const { open, agree, backUp, restore, id, ann, bob, cat, dan } = await startGroup(t)
  const eve = await open()
  await ann.changeGroup(id, { promote: links(bob, dan), add: links(dan, eve) })
  await agree([ann, bob, cat, dan, eve], [ann, bob, dan])
  await Promise.all([bob, cat, dan, eve].map((each) => each.close()))
  backUp()
  await ann.changeGroup(id, { remove: links(cat), demote: links(dan) })
  await closeWhenProved([ann], [ann.store])
  await restore()
  const stale = await open(bob.store)
  await stale.changeGroup(id, { remove: links(ann) })
  await stale.changeGroup(id, { name: 'Crew' })
  await open(ann.store)
  await until(() => stale.groups[0].members.length === 3)
  await agree([stale, await open(dan.store), await open(eve.store)], [stale], 'Crew')
})

test('the earlier posts of a member stay readable if the room does not take their lost removal', async (t) => {
  const { open, agree, backUp, restore, deviceOf, id, ann, bob, cat } = await startGroup(t)
  await ann.changeGroup(id, { promote: links(bob) })
  await agree([ann, bob, cat], [ann, bob])
  const invitation = await ann.addDevice()
  await bob.send(id, 'earlier')
  await has(ann, 'earlier')
  await Promise.all([bob, cat].map((each) => each.close()))
  backUp()
  for (const change of [{ name: 'Crew' }, { demote: links(bob) }, { remove: links(bob) }])
    await ann.changeGroup(id, change)
  await closeWhenProved([ann], [ann.store])
  await restore()
  await (await open(bob.store)).changeGroup(id, { remove: links(ann) })
  const returned = await open(ann.store)
  const { records } = groupsOf(deviceOf(returned))
  await until(() => records.find(id).revoked.some(({ isRefused }) => isRefused))
  await deviceOf(returned).account.flush()
  await returned.close()
  await has(await open(undefined, { identity: invitation }), 'earlier')
})

test('the room accepts only authorised versions, and no request of the earlier protocol', async (t) => {
  const group = await startGroup(t)
  const { deviceOf, agree, id, ann, bob, cat, dan } = group
  const { versions, sign, submit } = toolsFor(group)
  await ann.changeGroup(id, { remove: links(cat) })
  await ann.changeGroup(id, { add: links(cat), promote: links(bob) })
  await ann.changeGroup(id, { demote: links(bob) })
  await agree([ann, bob, cat], [ann])
  const removal = { remove: links(cat) }
  const unauthorised = [
    [bob, sign(bob, { vouches: true, add: links(dan) })],
    [bob, sign(bob, { vouches: true, promote: links(bob) })],
    [bob, sign(bob, { demote: links(ann) })],
    [bob, sign(ann, removal)],
    [bob, { ...sign(ann, removal), stamp: versions().at(-1).stamp }],
    [bob, sign(bob, removal), [versions()[1]]],
    [bob, sign(bob, removal), [sign(bob, removal, versions()[2])]]
  ]
  for (const [me, ...request] of unauthorised)
    assert.equal(await submit(me, ...request), 'That change is for an admin.')
  assert.equal(await submit(ann, sign(ann, { add: links(dan) })), 'A version is malformed.')
  assert.equal(await submit(ann, { ...sign(ann, removal, versions()[2]), number: 5 }), 'Another version came first.')

  const { roomRequests, records } = groupsOf(deviceOf(ann))
  const refusals = t.mock.method(roomRequests, 'noteRefusal').mock
  for (const [type, fields] of Object.entries({
    Say: { text: 'old', under: 1 },
    Admit: { add: links(dan) },
    Leave: {}
  }))
    await ann.send(records.botOf(id), JSON.stringify({ room: id, ...fields }), { type, privacy: 'off' })
  await until(() => refusals.callCount() === 3)
  for (const call of refusals.calls) assert.match(call.arguments[1], /Update the app/)
  await ann.changeGroup(id, { remove: links(cat) })
  await until(() => cat.groups.length === 0)
  for (const contents of [{}, removal, { remove: links(bob) }, { demote: links(ann) }])
    assert.equal(await submit(cat, sign(cat, contents), [versions()[1]]), 'That change is for an admin.')
  const record = JSON.parse(await dan.query(records.botOf(id), 'record', { actor: `room/${id}`, text: '0' }))
  assert.deepEqual([record.readable, record.versions], [0, []])
  await agree([ann, bob], [ann])
})

test('a node cannot add a reader with the keys of a member, a former admin or a removed device', async (t) => {
  const group = await startGroup(t)
  const { open, agree, viewOf, id, ann, bob, cat, dan } = group
  const { versions, sign } = toolsFor(group)
  const stolen = await open(undefined, { identity: await ann.addDevice() })
  await ann.changeGroup(id, { promote: links(bob) })
  await ann.changeGroup(id, { demote: links(bob) })
  await stolen.close()
  await ann.removeDevice(stolen.device)
  await agree([ann, bob, cat], [ann])
  const grant = { vouches: true, add: links(dan), promote: links(dan) }
  const byStolen = sign(stolen, grant)
  const forgeries = [
    [...versions(), sign(bob, grant)],
    [...versions().slice(0, 2), sign(bob, grant, versions()[1])],
    [...versions(), byStolen, sign(dan, { vouches: true }, byStolen)],
    [...versions(), { ...sign(ann, grant), signature: sign(dan, grant).signature }],
    [signVersion(id, undefined, { ...grant, add: links(cat, dan), parts: 1 }, group.deviceOf(dan).self)]
  ]
  for (const [i, chain] of forgeries.entries()) {
    await showOnce(t, group, cat, chain)
    assert.ok(!viewOf(cat)?.members.includes(dan.permalink), `forgery ${i}`)
    await groupsOf(group.deviceOf(cat)).recordSync.read(id)
    await agree([ann, bob, cat], [ann])
  }
  assert.deepEqual(await rowsOf(dan.store, 'groupkey/'), [])
})

test('a forged removal lasts only as long as the node shows it', async (t) => {
  const group = await startGroup(t)
  const { deviceOf, agree, id, ann, bob, cat, dan } = group
  const { versions } = toolsFor(group)
  const impostor = { ...deviceOf(dan).self, permalink: cat.permalink }
  await showOnce(t, group, ann, [...versions(), signVersion(id, versions().at(-1), { remove: links(cat) }, impostor)])
  await ann.send(id, 'refused at first')
  await has(cat, 'refused at first')
  await agree([ann, bob, cat], [ann])
})

test("a node's claim that the admin is erased promotes nobody", async (t) => {
  const group = await startGroup(t)
  const { agree, viewOf, id, ann, bob, cat, dan } = group
  const { versions, sign } = toolsFor(group)
  const hide = (person) => (person.who === ann.permalink ? { ...person, versions: [], records: [] } : person)
  const lie = changeAnswers(
    t,
    (topic, _, { people }) => topic === 'readers' && { changed: [ann.permalink.slice(0, 8)], people: people?.map(hide) }
  )
  for (const me of [bob, cat]) await me.send(id, `from ${me.permalink}`)
  await has(bob, `from ${cat.permalink}`)
  assert.deepEqual([viewOf(bob).admins, viewOf(cat).admins], [[], []])
  // Only the keys of a successor could use the lie.
  await showOnce(t, group, bob, [...versions(), sign(dan, { vouches: true, add: links(dan), promote: links(dan) })])
  assert.deepEqual([viewOf(bob).admins, viewOf(bob).members], [[], links(ann, bob, cat).sort()])
  lie.restore()
  for (const me of [ann, bob, cat]) await me.send(id, 'the lie has ended')
  await agree([ann, bob, cat], [ann])
})

for (const how of ['is still an admin', 'has left']) {
  test(`a member who was offline accepts the changes of a removed device whose owner ${how}`, async (t) => {
    const { open, viewOf, id, ann, bob, cat, dan } = await startGroup(t)
    const laptop = await open(undefined, { identity: await ann.addDevice() })
    await cat.close()
    await ann.changeGroup(id, { add: links(dan), promote: links(bob) })
    if (how === 'has left') await ann.leaveGroup(id)
    await ann.close()
    await laptop.removeDevice(ann.device)
    const returned = await open(cat.store)
    await until(
      () => viewOf(returned).members.includes(dan.permalink) && viewOf(returned).admins.includes(bob.permalink)
    )
    await returned.send(id, 'welcome')
    await has(dan, 'welcome')
    assert.ok(!texts(laptop).includes('welcome') || how !== 'has left')
  })
}

test('a removal that a restore has lost holds against the other chain, but not against later decisions', () => {
  const empty = { remove: [], demote: [], add: [], promote: [], successors: [], vouches: true }
  const chain = (first, ...steps) => steps.map((step, i) => ({ ...empty, ...step, number: first + i }))
  const common = chain(1, { add: ['ann', 'bob', 'cat'], promote: ['ann'] })
  const lost = chain(2, { remove: ['bob', 'cat'], add: ['dan'] }, { remove: ['dan'], add: ['bob'] })
  const merged = (...steps) => {
    const record = continued({ versions: [...common, ...lost], vouched: 3, revoked: [] }, 1, chain(2, ...steps))
    const { members, admins } = acceptedIn({ ...record, vouched: record.versions.length })
    return [members.join(), admins.join()]
  }
  assert.deepEqual(merged({ add: ['dan'] }), ['ann,bob', 'ann'])
  assert.deepEqual(merged({}, {}, { add: ['dan'], promote: ['bob'] }), ['ann,bob,dan', 'ann,bob'])
})

test('a member who was offline gets a group whose creator has changed it and then removed that device', async (t) => {
  const { open, ann, bob, dan } = await startGroup(t)
  const laptop = await open(undefined, { identity: await ann.addDevice() })
  await dan.close()
  const { id } = await ann.createGroup('Second', links(dan))
  await ann.changeGroup(id, { add: links(bob) })
  await ann.close()
  await laptop.removeDevice(ann.device)
  const returned = await open(dan.store)
  await until(() => returned.groups[0]?.members.length === 3)
  await returned.send(id, 'welcome')
  await has(bob, 'welcome')
})

test('a device that is newer than the name of its group asks for it, and needs no post', async (t) => {
  const { open, viewOf, id, ann, bob } = await startGroup(t)
  const recoveryKey = await bob.makeRecoveryKey()
  await bob.close()
  await ann.changeGroup(id, { name: 'Crew' })
  const recovered = await open(undefined, { recoveryKey })
  await until(() => viewOf(recovered)?.name === 'Crew')
})

test('a former member reads the posts from before their removal, although the creating device is removed', async (t) => {
  const { open, ann, bob, dan } = await startGroup(t)
  const laptop = await open(undefined, { identity: await ann.addDevice() })
  await dan.close()
  const { id } = await ann.createGroup('Second', links(bob, dan))
  await until(() => bob.groups.length === 2)
  await bob.send(id, 'while Dan is a member')
  await has(ann, 'while Dan is a member')
  await ann.changeGroup(id, { remove: links(dan) })
  await ann.changeGroup(id, { promote: links(bob) })
  await ann.close()
  await laptop.removeDevice(ann.device)
  const returned = await open(dan.store)
  await has(returned, 'while Dan is a member')
  assert.deepEqual([returned.groups, returned.missing], [[], []])
})
