// A device that reads the changes of a group late must reach the same result as one that was online.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { memoryStore } from 'signet-client'
import { Clock } from '../src/clock.js'
import { CharterNotes } from '../src/groups/charter-notes.js'
import { GroupNotes } from '../src/groups/group-notes.js'
import { PostConfirmations } from '../src/groups/post-confirmations.js'
import { dayMs } from '../src/values.js'
import { links, startGroup } from './admins-support.js'
import { has } from './messengers.js'
import { until } from './support.js'

/** Ann proposes to remove Cat, but Bob's demotion of Ann reaches the room first. */
async function loseRemoval(t, { deviceOf, id, ann, bob, cat }) {
  const { groupPosts } = deviceOf(ann).messenger
  const postNote = groupPosts.postNote.bind(groupPosts)
  t.mock.method(groupPosts, 'postNote', async (group, fields, ...rest) => {
    if (fields.proposal) await bob.changeGroup(id, { demote: links(ann) })
    return postNote(group, fields, ...rest)
  })
  await assert.rejects(ann.changeGroup(id, { remove: links(cat) }), { code: 'not_authorized' })
}

test('a removal that has lost against a demotion stays void after the demoting device is removed', async (t) => {
  const group = await startGroup(t)
  const { open, agree, deviceOf, viewOf, id, ann, bob, cat, dan } = group
  await ann.changeGroup(id, { add: links(dan), promote: links(bob) })
  const tablet = await open(memoryStore(), { identity: await bob.addDevice() })
  await agree([ann, bob, cat, dan], [ann, bob])
  await dan.close()
  await loseRemoval(t, group)
  await bob.send(id, 'the last post of this device') // The removal proves only the last batch.
  const { key } = deviceOf(bob).self
  await bob.close()
  await tablet.removeDevice(key)
  await tablet.send(id, 'afterwards')
  const returned = await open(dan.store)
  await has(returned, 'afterwards')
  assert.deepEqual(viewOf(returned).members, links(ann, bob, cat, dan).sort())
})

for (const cause of ['was deleted', 'is from a removed device']) {
  test(`a removal that has lost against a demotion stays void if the charter before it ${cause}`, async (t) => {
    const group = await startGroup(t)
    const { open, agree, deviceOf, viewOf, id, ann, bob, cat, dan } = group
    const tablet = await open(memoryStore(), { identity: await ann.addDevice() })
    await ann.changeGroup(id, { add: links(dan) })
    await agree([ann, bob, cat, dan], [ann])
    await dan.close()
    await ann.changeGroup(id, { promote: links(bob) })
    await until(() => viewOf(bob).admins.length === 2)
    const { number } = deviceOf(ann).messenger.charters.current(id)
    // The announcement of the demotion would bring all charters before the removal.
    t.mock.method(deviceOf(bob).messenger.groupSync, 'announce', () => {})
    await loseRemoval(t, group)
    await ann.send(id, 'the last post of this device')
    await Promise.all([ann.close(), bob.close()])
    if (cause === 'was deleted') {
      const { take } = CharterNotes.prototype
      t.mock.method(CharterNotes.prototype, 'take', function (id, note, ...rest) {
        const charters = note.charters.filter((each) => each.number > number)
        return take.call(this, id, { ...note, charters }, ...rest)
      })
    } else {
      await tablet.removeDevice(ann.device)
    }
    await tablet.close()
    await cat.send(dan.permalink, 'afterwards')
    await cat.close()
    const returned = await open(dan.store)
    await has(returned, 'afterwards')
    assert.deepEqual(viewOf(returned).members, links(ann, bob, cat, dan).sort())
  })
}

test('a proposal takes effect after a removed device has repeated a known charter', async (t) => {
  const { open, agree, deviceOf, viewOf, id, ann, bob, cat, dan } = await startGroup(t)
  const tablet = await open(memoryStore(), { identity: await ann.addDevice() })
  await ann.changeGroup(id, { add: links(dan), promote: links(bob) })
  await agree([ann, bob, cat, dan], [ann, bob])
  await cat.close()
  await deviceOf(ann).messenger.groupSync.announce(id)
  await ann.send(id, 'the last post of this device')
  await ann.close()
  await tablet.removeDevice(ann.device)
  // After a demotion, nobody would believe the announcement of the result.
  t.mock.method(deviceOf(bob).messenger.groupSync, 'announce', () => {})
  await bob.changeGroup(id, { remove: links(dan) })
  await bob.send(id, 'afterwards')
  await Promise.all([tablet.close(), bob.close()])
  const returned = await open(cat.store)
  await has(returned, 'afterwards')
  assert.deepEqual(viewOf(returned).members, links(ann, bob, cat).sort())
})

/** Returns a device of Bob that was offline while Ann's removal of Cat became void and Ann was promoted again. */
async function missVoidRemoval(t, group) {
  const { open, agree, id, ann, bob, cat } = group
  await ann.changeGroup(id, { promote: links(bob) })
  const tablet = await open(memoryStore(), { identity: await bob.addDevice() })
  await agree([ann, bob, cat], [ann, bob])
  await has(tablet, 'post 6')
  await tablet.close()
  await loseRemoval(t, group)
  await bob.changeGroup(id, { promote: links(ann) })
  return tablet
}

test('a removal that has lost against a demotion stays void on a device that reads it after a new promotion', async (t) => {
  const group = await startGroup(t)
  const { open, viewOf, id, ann, bob, cat } = group
  const tablet = await missVoidRemoval(t, group)
  await bob.send(id, 'afterwards')
  const returned = await open(tablet.store)
  await has(returned, 'afterwards')
  assert.deepEqual(viewOf(returned).members, links(ann, bob, cat).sort())
})

test('a removal that has lost against a demotion stays void on a device that cannot decrypt it', async (t) => {
  const group = await startGroup(t)
  const { open, deviceOf, viewOf, ann, bob, cat } = group
  const tablet = await missVoidRemoval(t, group)
  await cat.send(bob.permalink, 'afterwards')
  await Promise.all([ann.close(), bob.close(), cat.close()])
  t.mock.method(Object.getPrototypeOf(deviceOf(bob).messenger.groupKeys), 'find', () => undefined)
  const returned = await open(tablet.store)
  await has(returned, 'afterwards')
  assert.deepEqual(viewOf(returned).members, links(ann, bob, cat).sort())
})

for (const leaves of [false, true]) {
  test(`of two admins who remove each other, the loser stays out after the winner ${leaves ? 'leaves and ' : ''}removes that device`, async (t) => {
    const { open, agree, concurrently, viewOf, id, ann, bob, cat, dan } = await startGroup(t)
    await ann.changeGroup(id, { add: links(dan), promote: links(dan) })
    const tablets = await Promise.all([ann, dan].map(async (me) => open(undefined, { identity: await me.addDevice() })))
    await agree([ann, bob, cat, dan], [ann, dan])
    await Promise.all([bob.close(), cat.close()])
    const won = (await concurrently([ann, { remove: links(dan) }], [dan, { remove: links(ann) }])).indexOf('done')
    const [winner, tablet] = [[ann, dan][won], tablets[won]]
    await winner.send(id, 'the last post of this device')
    if (leaves) await winner.leaveGroup(id)
    await until(() => (leaves ? !viewOf(tablet) : viewOf(tablet).members.length === 3))
    await Promise.all([ann.close(), dan.close(), tablets[1 - won].close()])
    await tablet.removeDevice(winner.device)
    await tablet.send(leaves ? cat.permalink : id, 'afterwards')
    await tablet.close()
    const returned = await open(cat.store)
    await has(returned, 'afterwards')
    assert.deepEqual(viewOf(returned).members, (leaves ? links(bob, cat) : links(winner, bob, cat)).sort())
    assert.deepEqual(viewOf(returned).admins, links(leaves ? bob : winner))
  })
}

test("a removed device's removal of a member counts although it had added that member twice", async (t) => {
  const { open, deviceOf, viewOf, id, ann, bob, cat, dan } = await startGroup(t)
  await ann.changeGroup(id, { add: links(dan) })
  const tablet = await open(undefined, { identity: await ann.addDevice() })
  await until(() => viewOf(tablet) && viewOf(cat).members.length === 4)
  await Promise.all([bob.close(), cat.close(), dan.close()])
  await ann.changeGroup(id, { add: links(dan) })
  await ann.changeGroup(id, { remove: links(dan) })
  await ann.leaveGroup(id)
  await until(() => !viewOf(tablet))
  await ann.close()
  t.mock.method(deviceOf(tablet).messenger.groupSync, 'announceAll', () => {}) // It would reach only the successors.
  await tablet.removeDevice(ann.device)
  await tablet.send(cat.permalink, 'afterwards')
  await tablet.close()
  const returned = await open(cat.store)
  await has(returned, 'afterwards')
  assert.deepEqual(viewOf(returned).members, links(bob, cat).sort())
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

for (const how of ['left', 'stepped down']) {
  test(`a successor whose inbox was deleted gets the last changes from the admin who has ${how}`, async (t) => {
    const { open, deviceOf, agree, id, ann, bob, cat, dan } = await startGroup(t)
    const { messenger } = deviceOf(bob)
    t.mock.method(messenger.posts, 'take', async () => {})
    t.mock.method(messenger.groupNotes, 'takeNote', async () => {})
    await ann.changeGroup(id, { add: links(dan), name: 'Crew' })
    await (how === 'left' ? ann.leaveGroup(id) : ann.changeGroup(id, { promote: links(bob), demote: links(ann) }))
    await cat.send(id, 'the last deleted post')
    await until(() => [cat, dan].every((me) => me.groups[0]?.admins.join() === bob.permalink))
    await has(dan, 'the last deleted post')
    await Promise.all([cat.close(), dan.close(), bob.catchUp()])
    await bob.close()
    const returned = await open(bob.store)
    deviceOf(returned).messenger.groupSync.ask(id) // as after retention
    await until(() => returned.groups[0].admins.join() === bob.permalink)
    const others = await Promise.all([cat, dan].map(({ store }) => open(store)))
    await agree([returned, ...others, ...(how === 'left' ? [] : [ann])], [bob], 'Crew')
  })
}

test('a successor gets the last addition of an admin who has left and removed that device', async (t) => {
  const { open, agree, viewOf, id, ann, bob, cat, dan } = await startGroup(t)
  const tablet = await open(undefined, { identity: await ann.addDevice() })
  await Promise.all([until(() => viewOf(tablet)), bob.close()])
  await ann.changeGroup(id, { add: links(dan) })
  await ann.leaveGroup(id)
  await until(() => !viewOf(tablet) && [cat, dan].every((me) => viewOf(me)?.admins.join() === bob.permalink))
  await ann.close()
  await tablet.removeDevice(ann.device)
  await tablet.send(bob.permalink, 'afterwards')
  await tablet.close()
  await agree([await open(bob.store), cat, dan], [bob])
})

/** Cat was removed while offline, and cannot verify that Dan had been added. Ann's only device, the tablet, is offline. */
async function missAuthor(t, { isRecoverable = false } = {}) {
  const { open, deviceOf, viewOf, id, ann, bob, cat, dan } = await startGroup(t)
  const tablet = await open(undefined, { identity: await ann.addDevice() })
  const recoveryKey = isRecoverable ? await cat.makeRecoveryKey({ history: true }) : undefined
  await Promise.all([until(() => viewOf(tablet)), cat.close()])
  await ann.changeGroup(id, { add: links(dan) })
  await until(() => viewOf(dan))
  await dan.send(id, 'from Dan')
  const unsent = await dan.send(id, 'deleted by the admin')
  await Promise.all([ann, bob, tablet].map((me) => has(me, 'deleted by the admin')))
  await deviceOf(tablet).messenger.history.takeBack(dan.permalink, unsent.link)
  await ann.changeGroup(id, { remove: links(cat) })
  await until(() => viewOf(tablet).members.length === 3)
  await ann.close()
  await tablet.removeDevice(ann.device)
  await tablet.close()
  return { open, deviceOf, id, cat, tablet, unsent, recoveryKey }
}

test("a former member's recovered device lists the posts of an unknown author, and reads those that an admin confirms", async (t) => {
  const { open, tablet, unsent, recoveryKey } = await missAuthor(t, { isRecoverable: true })
  const recovered = await open(undefined, { recoveryKey })
  await recovered.catchUp()
  assert.deepEqual(
    recovered.missing.map(({ reason }) => reason),
    ['not_a_member', 'not_a_member']
  )
  await open(tablet.store)
  await has(recovered, 'from Dan')
  assert.deepEqual(
    recovered.missing.map(({ link }) => link),
    [unsent.link]
  )
})

test('a former member asks for a confirmation again if its request was lost', async (t) => {
  const { open, deviceOf, cat, tablet } = await missAuthor(t)
  const lost = t.mock.method(PostConfirmations.prototype, 'answer', async () => {}).mock
  const asked = t.mock.method(PostConfirmations.prototype, 'ask').mock
  const admin = await open(tablet.store)
  // The first connection can bring a newer charter, which causes another request.
  for (const text of ['first', 'second']) {
    const former = await open(cat.store)
    await until(() => asked.calls.some((call) => call.this === deviceOf(former).messenger.postConfirmations))
    await former.send(admin.permalink, `${text} question`)
    await has(admin, `${text} question`)
    await admin.send(former.permalink, `${text} answer`)
    await has(former, `${text} answer`)
    assert.equal(former.missing.length, 2)
    await former.close()
  }
  lost.restore()
  t.mock.getter(Clock.prototype, 'now', () => Date.now() + 2 * dayMs)
  await has(await open(cat.store), 'from Dan')
})

/** Cat reads her inbox as if retention had deleted the changes of the group. */
async function returnWithoutChanges(t, { open, deviceOf, cat }) {
  const { takeNote } = GroupNotes.prototype
  const deleted = t.mock.method(GroupNotes.prototype, 'takeNote', async function (note, ...rest) {
    if (!['roster', 'charter'].includes(note.what)) await takeNote.call(this, note, ...rest)
  }).mock
  const asked = t.mock.method(PostConfirmations.prototype, 'ask').mock
  const returned = await open(cat.store)
  await until(() => asked.calls.some((call) => call.this === deviceOf(returned).messenger.postConfirmations))
  assert.equal(returned.groups.length, 1)
  deleted.restore()
  return returned
}

test('a member who learns of their removal while connected asks for a confirmation at once', async (t) => {
  const group = await missAuthor(t)
  const former = await returnWithoutChanges(t, group)
  await group.open(group.tablet.store)
  await until(() => former.groups.length === 0)
  await has(former, 'from Dan')
})

test('a former admin tells a member of their removal by an admin whose return they have missed', async (t) => {
  const group = await startGroup(t)
  const { open, agree, viewOf, id, ann, bob, cat, dan } = group
  await bob.leaveGroup(id)
  await agree([ann, cat], [ann])
  await cat.close()
  await ann.changeGroup(id, { add: links(bob, dan) })
  await ann.changeGroup(id, { promote: links(bob) })
  await until(() => viewOf(bob)?.admins.length === 2)
  await bob.changeGroup(id, { demote: links(ann) })
  await bob.send(id, 'from the new admin')
  await has(bob, 'from the new admin')
  await bob.changeGroup(id, { remove: links(cat) })
  await until(() => viewOf(ann).members.length === 3)
  await Promise.all([ann.close(), bob.close(), dan.close()])
  const former = await returnWithoutChanges(t, group)
  await Promise.all([open(ann.store), open(bob.store)])
  await until(() => former.groups.length === 0)
  await has(former, 'from the new admin')
})

test("a member who has missed an author's return reads their post although the members are the same as before", async (t) => {
  const group = await startGroup(t)
  const { open, agree, viewOf, id, ann, bob, cat } = group
  await bob.leaveGroup(id)
  await agree([ann, cat], [ann])
  await cat.close()
  await ann.changeGroup(id, { add: links(bob) })
  await until(() => viewOf(bob))
  await bob.send(id, 'back again')
  await has(ann, 'back again')
  await Promise.all([ann.close(), bob.close()])
  const returned = await returnWithoutChanges(t, group)
  await open(ann.store)
  await has(returned, 'back again')
})

test('a former member reads the post of an author whose addition it cannot verify, once an admin confirms it', async (t) => {
  const { open, id, cat, tablet, unsent } = await missAuthor(t)
  const answers = t.mock.method(PostConfirmations.prototype, 'take').mock
  const former = await open(cat.store)
  await until(() => answers.callCount() > 0) // Bob is a successor, so his answer does not count.
  await answers.calls[0].result
  const reasons = () => former.missing.map(({ reason }) => reason)
  assert.deepEqual(reasons(), ['not_a_member', 'not_a_member'])
  await open(tablet.store)
  await has(former, 'from Dan')
  assert.ok(former.history(id).at(-1).fromRemovedDevice)
  await former.close()
  assert.deepEqual(
    (await open(cat.store)).missing.map(({ link }) => link),
    [unsent.link]
  )
})
