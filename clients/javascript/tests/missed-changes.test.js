// A device can miss a change of a group. Its own changes must still take effect.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { memoryStore } from 'signet-client'
import { has, rowsOf, texts, watchDevices } from './messengers.js'
import { start } from './restores.js'
import { until } from './support.js'

const isListed = (client, { permalink }) => client.groups[0].members.includes(permalink)

async function startGroup(t) {
  const { node, open: openAny } = await start(t)
  const stores = { owner: memoryStore(), member: memoryStore(), other: memoryStore() }
  const open = (name) => openAny({ store: stores[name], marks: false })
  const [owner, member, other] = await Promise.all(Object.keys(stores).map(open))
  const { id } = await owner.createGroup('Team', [member.permalink, other.permalink])
  await owner.send(id, 'first')
  await Promise.all([owner, member, other].map((each) => has(each, 'first')))
  return { node, open, openAny, owner, member, other, id }
}

/** The member leaves, and that post is deleted before the owner has read it, as it would be by retention. */
async function missLeave(t) {
  const deviceOf = watchDevices(t)
  const group = await startGroup(t)
  const { open, owner, member, other, id } = group
  const skipped = t.mock.method(deviceOf(owner).messenger.posts, 'take', async () => {}).mock
  await member.leaveGroup(id)
  await until(() => !isListed(other, member) && skipped.callCount() > 0)
  await owner.emptyInbox()
  await Promise.all([owner.close(), member.close()])
  const returned = await open('owner')
  assert.ok(isListed(returned, member))
  return { ...group, owner: returned }
}

test('an owner who has missed a leave learns of it from the former member', async (t) => {
  const { open, owner, member, id } = await missLeave(t)
  await owner.send(id, 'after the leave')
  const former = await open('member')
  await until(() => !isListed(owner, member))
  assert.deepEqual(former.groups, [])
  assert.deepEqual(texts(former, id), ['first'])
})

test('an owner who has missed a leave can add that member again', async (t) => {
  const { open, owner, member, other, id } = await missLeave(t)
  await owner.changeGroup(id, { add: [member.permalink] })
  await owner.send(id, 'from the owner')
  await has(other, 'from the owner')
  await other.send(id, 'from another member')
  const returned = await open('member')
  await has(returned, 'from another member')
  await returned.send(id, 'back')
  await Promise.all([has(owner, 'back'), has(returned, 'back')])
  assert.deepEqual(texts(returned, id), ['first', 'from the owner', 'from another member', 'back'])
})

/** The member misses being removed and added again, as if retention had deleted both changes. */
async function missReturn(t) {
  const deviceOf = watchDevices(t)
  const group = await startGroup(t)
  const { owner, member, other, id } = group
  const { groupNotes } = deviceOf(member).messenger
  const takeNote = groupNotes.takeNote.bind(groupNotes)
  t.mock.method(groupNotes, 'takeNote', (note, ...rest) => note.what === 'roster' || takeNote(note, ...rest))
  await owner.changeGroup(id, { remove: [member.permalink] })
  await owner.changeGroup(id, { add: [member.permalink] })
  await owner.send(id, 'added again')
  await Promise.all([owner, member, other].map((each) => has(each, 'added again')))
  return group
}

for (const reader of ['the admin', 'a new device of the admin']) {
  test(`the leave of a member who has missed being added again takes effect when ${reader} reads it`, async (t) => {
    const { open, openAny, owner, member, other, id } = await missReturn(t)
    const identity = reader === 'the admin' ? undefined : await owner.addDevice()
    await owner.close()
    await member.leaveGroup(id)
    await member.close()
    const admin = await (identity ? openAny({ identity, marks: false }) : open('owner'))
    await until(() => admin.groups.length === 1 && !isListed(admin, member) && !isListed(other, member))
    await other.send(id, 'after the leave')
    await has(admin, 'after the leave')
    await admin.send(member.permalink, 'goodbye')
    const former = await open('member')
    await has(former, 'goodbye')
    assert.deepEqual(former.groups, [])

    await admin.changeGroup(id, { add: [member.permalink] })
    await admin.send(id, 'welcome back')
    await has(former, 'welcome back')
    // The first device may read the leave only now, which must not undo the last addition.
    const first = identity ? await open('owner') : admin
    await has(first, 'welcome back')
    assert.ok(isListed(first, member))
    assert.deepEqual(texts(former, id), ['first', 'added again', 'welcome back'])
  })
}

test("a member who has missed somebody's return reads their posts once an admin confirms it", async (t) => {
  const deviceOf = watchDevices(t)
  const { open, owner, member, other, id } = await startGroup(t)
  await owner.changeGroup(id, { remove: [member.permalink] })
  await until(() => !isListed(other, member) && member.groups.length === 0)
  const { groupNotes } = deviceOf(other).messenger
  const takeNote = groupNotes.takeNote.bind(groupNotes)
  t.mock.method(groupNotes, 'takeNote', (note, ...rest) => note.what === 'roster' || takeNote(note, ...rest))
  await owner.changeGroup(id, { add: [member.permalink] })
  await until(() => member.groups.length === 1)
  await owner.close()
  await member.renewKey() // The post then gets a new group key, as it does after a week.
  await member.send(id, 'back')
  await until(() => other.missing.some(({ reason }) => reason === 'not_a_member'))
  assert.deepEqual(texts(other, id), ['first'])
  t.mock.restoreAll()
  await (await open('owner')).changeGroup(id, { name: 'Crew' })
  await has(other, 'back')
  assert.deepEqual(other.missing, [])
})

test('a member whose leave follows a new addition in the room gets later posts', async (t) => {
  const { node, owner, member, other, id } = await startGroup(t)
  const room = (command) => node.run(['bot', command, 'room', '--data', node.path('data')])
  await room('pause')
  await owner.changeGroup(id, { add: [member.permalink] })
  await member.leaveGroup(id)
  await owner.send(id, 'from the admin') // This refreshes its estimate of the cluster time, which could precede the leave.
  await other.send(id, 'behind the leave')
  await room('resume')
  await has(member, 'behind the leave')
  await owner.send(id, 'still a member')
  await has(member, 'still a member')
})

test('a leave that has waited for a connection follows a new addition', async (t) => {
  const deviceOf = watchDevices(t)
  const { owner, member, other, id } = await startGroup(t)
  const { groupPosts } = deviceOf(member).messenger
  const { mock } = t.mock.method(groupPosts, 'flush', () => {})
  const left = member.leaveGroup(id)
  await owner.changeGroup(id, { add: [member.permalink] })
  await owner.send(id, 'before the leave')
  await has(member, 'before the leave')
  mock.restore()
  const repairs = t.mock.method(deviceOf(owner).messenger.groupSync, 'repair').mock
  groupPosts.flush()
  await left
  await until(() => !isListed(owner, member) && !isListed(other, member))
  assert.equal(repairs.callCount(), 0)
})

test("an offline removal takes effect after the owner's other device has added that member again", async (t) => {
  const { node, open } = await start(t)
  const store = memoryStore()
  const [phone, member, other] = await Promise.all([open({ store }), open(), open()])
  const laptop = await open({ identity: await phone.addDevice() })
  const { id } = await phone.createGroup('Team', [member.permalink, other.permalink])
  await until(() => laptop.groups.length === 1)
  await phone.close()
  await laptop.changeGroup(id, { add: [member.permalink] })
  await node.kill()
  const offline = await open({ store, timeoutMs: 0 })
  const done = [offline.changeGroup(id, { remove: [member.permalink] }), offline.send(id, 'after the removal')]
  await node.start()
  await Promise.all([...done, has(other, 'after the removal')])
  await until(() => member.groups.length === 0 && [offline, laptop, other].every((each) => !isListed(each, member)))
  assert.deepEqual(texts(member, id), [])
})

test('adding a person twice at the same time adds them', async (t) => {
  const { owner, member, id } = await startGroup(t)
  await owner.changeGroup(id, { remove: [member.permalink] })
  await Promise.all([1, 2].map(() => owner.changeGroup(id, { add: [member.permalink] })))
  await owner.send(id, 'added')
  await has(member, 'added')
})

for (const change of ['addition', 'leave']) {
  test(`a restored store that restarts during its first ${change} completes it`, async (t) => {
    const deviceOf = watchDevices(t)
    const { open } = await start(t)
    const [store, backup] = [memoryStore(), memoryStore()]
    const [owner, member, other] = await Promise.all([open({ store }), open(), open()])
    const { id } = await owner.createGroup('Team', [member.permalink])
    await owner.close()
    await backup.write(await store.load())
    const later = await open({ store })
    await later.send(id, 'after the backup')
    await later.close()

    const restored = await open({ store: backup })
    await has(restored, 'after the backup')
    t.mock.method(deviceOf(restored).sender, 'flush', async () => {})
    const call = change === 'leave' ? restored.leaveGroup(id) : restored.changeGroup(id, { add: [other.permalink] })
    const interrupted = assert.rejects(call, { code: 'closed' })
    await until(
      async () =>
        (await rowsOf(backup, 'out/')).some(({ group }) => group) && (await rowsOf(backup, 'wish/')).length === 0
    )
    await Promise.all([restored.close(), interrupted])
    await open({ store: backup })
    if (change === 'leave')
      return until(() => !isListed(member, owner) && member.groups[0].admins.includes(member.permalink))
    await until(() => isListed(member, other))
    await member.send(id, 'welcome')
    await has(other, 'welcome')
  })
}

test('a member who has asked the lost device of the admin for a missed group gets it after the recovery', async (t) => {
  const { open } = await start(t)
  const deviceOf = watchDevices(t)
  const [admin, other, member] = await Promise.all([open(), open(), open()])
  const { messenger, sender } = deviceOf(member)
  const skipped = [
    t.mock.method(messenger.posts, 'take', async () => {}),
    t.mock.method(messenger.groupNotes, 'takeNote', async () => {})
  ]
  const { id } = await admin.createGroup('Team', [member.permalink, other.permalink])
  await admin.send(id, 'first')
  await Promise.all([has(admin, 'first'), has(other, 'first')])
  await member.catchUp()
  const recoveryKey = await admin.makeRecoveryKey()
  await admin.close()
  for (const { mock } of skipped) mock.restore()
  const notes = t.mock.method(sender, 'note').mock
  await other.renewKey() // The next post has a new group key.
  await other.send(id, 'second')
  const questions = () =>
    notes.calls.filter(({ arguments: [to, { what }] }) => to === admin.permalink && what === 'who')
  await until(() => questions().length > 0 && member.missing.length > 0)
  await Promise.all(questions().map(({ result }) => result))
  await open({ recoveryKey })
  await has(member, 'second')
})
