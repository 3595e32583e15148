// Converts the groups that the real clients of earlier releases have made. `tools/test product` runs this, with the node and the
// room bot of the previous release in SIGNET_PREVIOUS. conversion.test.js is the short form.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { OldGroups } from '../src/groups/old-groups.js'
import { Sender } from '../src/sender.js'
import { links } from './admins-support.js'
import { has, rowsOf, texts } from './messengers.js'
import { Node, peopleAt, until } from './support.js'
import { clientsOf, closeAll, makeOldGroup, releases } from './upgrade-support.js'

async function start(t, release) {
  const node = await Node.start({}, `${process.env.SIGNET_PREVIOUS}/signet`)
  const openAt = peopleAt(t, node, { messenger: true, marks: false })
  const openOld = await clientsOf(release, t, node)
  t.after(() => node.end())
  node.deployRooms(process.env.SIGNET_PREVIOUS)
  const errors = []
  const update = async ({ store }) =>
    Object.assign(await openAt({ store }), { store }).on('error', (error) => errors.push(error))
  return { node, openOld, update, errors }
}

const viewOf = ({ groups: [{ name, members, admins } = {}] }) => ({ name, members, admins })
const codesOf = (errors) => [...new Set(errors.map(({ code }) => code))]

for (const release of Object.keys(releases)) {
  test(`a group of ${release} whose creator has left converts, and no post is lost`, async (t) => {
    const { node, openOld, update, errors } = await start(t, release)
    const old = await makeOldGroup(openOld)
    const { id } = old
    await closeAll(old.ann, old.cat, old.dan)
    await old.bob.send(id, 'unread')
    await has(old.bob, 'unread')
    node.deployRooms()
    const refusals = []
    old.bob.on('message', ({ text }) => refusals.push(text)).on('error', () => {})
    await old.bob.send(id, 'refused')
    await until(() => refusals.some((text) => /Update the app/.test(text)))
    await old.bob.close()

    const cat = await update(old.cat)
    await has(cat, 'unread')
    const waiting = cat.send(id, 'waiting')
    const hasAdmin = release === '0.4.0'
    await (hasAdmin ? until(() => errors.length > 0) : waiting)
    const [bob, ann, dan] = await Promise.all([old.bob, old.ann, old.dan].map(update))
    await waiting
    for (const me of [bob, cat]) {
      await Promise.all([has(me, 'refused'), has(me, 'waiting')])
      assert.deepEqual(texts(me, id).sort(), ['ann', 'bob', 'cat', 'dan', 'refused', 'unread', 'waiting'])
      assert.deepEqual(viewOf(me), {
        name: 'Crew',
        members: links(bob, cat).sort(),
        admins: hasAdmin ? links(bob) : []
      })
    }
    assert.deepEqual([ann.groups, dan.groups], [[], []])
    await node.upgrade()
    await (hasAdmin ? bob : cat).changeGroup(id, { add: links(dan) })
    await bob.send(id, 'back')
    await has(dan, 'back')
    assert.deepEqual([texts(dan, id), dan.groups[0].name], [['ann', 'bob', 'cat', 'dan', 'back'], 'Crew'])
    assert.deepEqual(codesOf(errors), hasAdmin ? ['delayed'] : [])
  })

  test(`a member who has read nothing of a group of ${release} gets its posts after the conversion`, async (t) => {
    const { node, openOld, update, errors } = await start(t, release)
    const [admin, absent, former] = await Promise.all([openOld(), openOld(), openOld()])
    await closeAll(absent)
    const { id } = await admin.createGroup('Team', links(absent, former))
    await until(() => former.groups.length === 1)
    await former.send(id, 'first')
    await has(admin, 'first')
    await admin.changeGroup(id, { remove: links(former) })
    await admin.send(id, 'second')
    await has(admin, 'second')
    await closeAll(admin, former)
    node.deployRooms()
    await node.upgrade()
    const updated = await update(admin)
    await updated.send(id, 'third')
    await has(updated, 'third')
    const reader = await update(absent)
    await until(() => texts(reader, id).length === 3)
    assert.deepEqual(texts(reader, id), ['first', 'second', 'third'])
    assert.deepEqual(viewOf(reader), { name: 'Team', members: links(admin, absent).sort(), admins: links(admin) })
    assert.deepEqual(errors, [])
  })
}

test('the successor converts a large group whose admin is erased, although its client stops halfway', async (t) => {
  const { node, openOld, update, errors } = await start(t, '0.4.0')
  const [creator, successor, member] = await Promise.all([openOld(), openOld(), openOld()])
  const crowd = []
  while (crowd.length < 120) {
    crowd.push(await openOld())
    await crowd.at(-1).close()
  }
  const { id } = await creator.createGroup('Crowd', links(successor, member, ...crowd))
  await until(() => [successor, member].every(({ groups }) => groups[0]?.members.length === 123))
  await member.send(id, 'before')
  await has(successor, 'before')
  await Promise.all([creator, successor, member].map((each) => each.close()))
  await node.run(['member', 'erase', creator.permalink, '--data', node.path('data')])
  node.deployRooms()

  // Only the first of the conversion's requests is ever sent.
  const { send } = Sender.prototype
  let requests = 0
  const { mock } = t.mock.method(Sender.prototype, 'send', function (draft, ...more) {
    return draft.type === 'Change' && ++requests > 1 ? new Promise(() => {}) : send.call(this, draft, ...more)
  })
  const interrupted = await update(successor)
  await until(async () => (await rowsOf(successor.store, 'record/')).length > 0)
  await interrupted.close()
  mock.restore()

  const reader = await update(member)
  assert.equal(reader.groups[0].members.length, 123)
  const admin = await update(successor)
  await reader.send(id, 'after')
  const last = await update(crowd.at(-1))
  for (const me of [admin, reader, last]) {
    await Promise.all([has(me, 'before'), has(me, 'after')])
    assert.deepEqual([me.groups[0].name, me.groups[0].members.length], ['Crowd', 122])
  }
  // The erasure has deleted the note with the first key, for which the last member had to ask.
  assert.deepEqual(codesOf(errors.filter(({ code }) => code !== 'delayed')), ['unreadable'])
})

for (const when of ['before', 'after']) {
  test(`a leave that the room has refused from an old app takes effect if the app is updated ${when} the conversion`, async (t) => {
    const { node, openOld, update } = await start(t, '0.4.0')
    const [admin, leaver] = await Promise.all([openOld(), openOld()])
    const { id } = await admin.createGroup('Team', links(leaver))
    await until(() => leaver.groups.length === 1)
    await admin.close()
    node.deployRooms()
    await leaver.on('error', () => {}).leaveGroup(id)
    await leaver.close()
    const early = when === 'before' && (await update(leaver))
    const updated = await update(admin)
    await updated.send(id, 'converted')
    const gone = early || (await update(leaver))
    await until(() => updated.groups[0].members.length === 1)
    assert.deepEqual(gone.groups, [])
  })
}

test('a member whom the converting admin does not know is added by an admin who does', async (t) => {
  const { node, openOld, update } = await start(t, '0.4.0')
  const [ann, stale, late] = await Promise.all([openOld(), openOld(), openOld()])
  const { id } = await ann.createGroup('Team', links(stale))
  await ann.changeGroup(id, { promote: links(stale) })
  await until(() => stale.groups[0]?.admins.length === 2)
  await stale.close()
  await ann.changeGroup(id, { add: links(late) })
  await until(() => late.groups.length === 1)
  await Promise.all([ann.close(), late.close()])
  node.deployRooms()
  // As if retention had deleted that change.
  const { mock } = t.mock.method(OldGroups.prototype, 'take', () => {})
  const converter = await update(stale)
  await converter.send(id, 'converted')
  mock.restore()
  assert.equal(converter.groups[0].members.length, 2)
  const [member] = await Promise.all([update(late), update(ann)])
  await member.send(id, 'still here')
  await has(converter, 'still here')
})

test('olderClients lists a member until each of their devices is updated', async (t) => {
  const { node, openOld, update } = await start(t, '0.4.0')
  node.deployRooms()
  const [ann, phone] = await Promise.all([openOld(), openOld()])
  const laptop = await openOld(undefined, { identity: await phone.addDevice() })
  await phone.makeRecoveryKey()
  await phone.addDevice() // This invitation stays unused.
  await Promise.all([ann, phone, laptop].map((each) => each.close()))
  const admin = await update(ann)
  const { id } = await admin.createGroup('Team', links(phone))
  for (const device of [phone, laptop]) {
    await admin.send(id, 'please update')
    assert.deepEqual(admin.groups[0].olderClients, links(phone))
    await update(device)
  }
  await admin.send(id, 'thanks')
  assert.deepEqual(admin.groups[0].olderClients, [])
})
