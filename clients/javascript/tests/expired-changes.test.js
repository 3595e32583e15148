// Retention has deleted changes of a group before a member has read them.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
import { signCharter } from '../src/groups/charter.js'
import { links, startGroup } from './admins-support.js'
import { has, texts } from './messengers.js'
import { until } from './support.js'

/** Lets the node delete this person's unread messages, and keep later messages. */
async function expireInbox({ operate, deviceOf, viewOf, ann }, { permalink }) {
  // A change resolves before the room has forwarded the announcement that repeats it.
  const isPosting = () =>
    ['wish/', 'out/', 'unconfirmed/'].some((prefix) => deviceOf(ann).state.under(prefix).length > 0)
  await until(() => !viewOf(ann) || !isPosting())
  // The room's messages do not count in `waiting_bytes`, so a later direct message shows when they are deleted.
  await ann.send(permalink, 'expires last')
  await operate('retention', 'set', '--read', '1s', '--unread', '1s', '--yes')
  await until(async () => {
    await sleep(250)
    const members = (await operate('member', 'list', '--json')).trim().split('\n').map(JSON.parse)
    return members.find(({ who }) => who === permalink).waiting_bytes === 0
  })
  await operate('retention', 'set', '--read', 'forever', '--unread', 'forever', '--yes')
}

/** Cat has read that Bob has left. Ann adds him again while Cat is offline. */
async function missReturn(t) {
  const group = await startGroup(t)
  const { agree, id, ann, bob, cat } = group
  await bob.leaveGroup(id)
  await agree([ann, cat], [ann])
  await cat.close()
  await ann.changeGroup(id, { add: links(bob) })
  await until(() => group.viewOf(bob))
  await bob.send(id, 'expired')
  await Promise.all([has(ann, 'expired'), has(bob, 'expired')])
  return group
}

test("a member reads a post although its author's return and its key have expired", async (t) => {
  const group = await missReturn(t)
  const { open, id, ann, bob, cat } = group
  await expireInbox(group, cat)
  await bob.send(id, 'with the same key')
  await has(ann, 'with the same key')
  const returned = await open(cat.store)
  await has(returned, 'with the same key')
  await until(() => returned.missing.length === 0)
})

test("a member reads a post although its author's return has expired and its key shows no missed change", async (t) => {
  const group = await missReturn(t)
  const { open, deviceOf, id, ann, bob, cat } = group
  await expireInbox(group, cat)
  // The sum of a key is too low if its author has missed other changes.
  const { sender } = deviceOf(bob)
  const note = sender.note.bind(sender)
  t.mock.method(sender, 'note', (to, fields, ...rest) =>
    note(to, fields.what === 'key' ? { ...fields, changes: 0 } : fields, ...rest)
  )
  await bob.renewKey()
  await bob.send(id, 'with a new key')
  await has(ann, 'with a new key')
  const returned = await open(cat.store)
  await has(returned, 'with a new key')
  await until(() => returned.missing.length === 0)
})

test('a member who was added again stays in the group after an admin who has left reports their removal', async (t) => {
  const group = await startGroup(t)
  const { open, deviceOf, agree, viewOf, id, ann, bob, cat, dan } = group
  await cat.close()
  await ann.changeGroup(id, { remove: links(cat), add: links(dan), promote: links(dan) })
  await agree([ann, bob, dan], [ann, dan])
  await ann.leaveGroup(id)
  await agree([bob, dan], [dan])
  await dan.changeGroup(id, { add: links(cat) })
  await until(() => viewOf(bob).members.length === 3)
  await Promise.all([bob.close(), dan.close()])
  await expireInbox(group, cat)
  const returned = await open(cat.store)
  await until(() => deviceOf(returned).messenger.charters.isAdmin(id, dan.permalink))
  const admin = await open(dan.store)
  await until(() => viewOf(returned)?.members.includes(dan.permalink))
  assert.deepEqual(viewOf(returned).members, links(bob, cat, dan).sort())
  await agree([await open(bob.store), returned, admin], [dan])
})

/** Ann and Bob are admins. Bob misses Ann's changes, and returns when she is offline. */
async function missChangesAsAdmin(t, changesOf, { isAlone = false } = {}) {
  const group = await startGroup(t)
  const { open, agree, id, ann, bob, cat } = group
  await ann.changeGroup(id, { promote: links(bob) })
  await agree([ann, bob, cat], [ann, bob])
  await bob.close()
  for (const change of changesOf(group)) await ann.changeGroup(id, change)
  if (isAlone) {
    await until(() => group.viewOf(cat).admins.join() === group.viewOf(ann).admins.join())
    await cat.close()
  }
  await expireInbox(group, bob)
  await ann.close()
  return { ...group, bob: await open(bob.store) }
}

/** The same, but Cat is offline too, so nobody can answer Bob. */
const missChangesAlone = (t, changesOf) => missChangesAsAdmin(t, changesOf, { isAlone: true })

const removeAndAdd = (me) => [{ remove: links(me) }, { add: links(me) }]

test("a removal takes effect although the admin has missed the member's removal and return", async (t) => {
  const { open, agree, viewOf, id, ann, bob, cat, dan } = await missChangesAsAdmin(t, ({ cat, dan }) => [
    { add: links(dan) },
    ...removeAndAdd(cat)
  ])
  await bob.changeGroup(id, { remove: links(cat) })
  await until(() => !viewOf(cat) && !viewOf(dan).members.includes(cat.permalink))
  const returned = await open(ann.store)
  await agree([returned, bob, dan], [returned, bob])
  assert.equal(texts(cat, id).length, 6)
})

test("a removal takes effect although the admin has missed the member's addition", async (t) => {
  const { open, agree, viewOf, id, ann, bob, cat, dan } = await missChangesAsAdmin(t, ({ dan }) => [
    { add: links(dan) }
  ])
  await until(() => viewOf(dan))
  await bob.changeGroup(id, { remove: links(dan) })
  await until(() => !viewOf(dan) && viewOf(cat).members.length === 3)
  const returned = await open(ann.store)
  await agree([returned, bob, cat], [returned, bob])
  assert.deepEqual(texts(dan, id), [])
})

test("an addition takes effect although the admin has missed the member's removal", async (t) => {
  const { open, agree, viewOf, id, ann, bob, cat } = await missChangesAsAdmin(t, ({ cat }) => [{ remove: links(cat) }])
  await until(() => !viewOf(cat))
  await bob.changeGroup(id, { add: links(cat) })
  await until(() => viewOf(cat))
  const returned = await open(ann.store)
  await agree([returned, bob, cat], [returned, bob])
})

test('a person who was never a member is not told of their removal', async (t) => {
  const { deviceOf, id, bob, dan } = await missChangesAsAdmin(t, ({ cat }) => removeAndAdd(cat))
  await bob.changeGroup(id, { remove: links(dan) })
  await bob.send(dan.permalink, 'follows the removal')
  await has(dan, 'follows the removal')
  assert.deepEqual(deviceOf(dan).messenger.rosters.ids, [])
})

test("the only admin removes a member although they have missed the former admin's changes", async (t) => {
  const group = await startGroup(t)
  const { open, deviceOf, agree, viewOf, id, ann, bob, cat, dan } = group
  await ann.changeGroup(id, { add: links(dan), promote: links(bob) })
  await agree([ann, bob, cat, dan], [ann, bob])
  await bob.close()
  for (const change of removeAndAdd(cat)) await ann.changeGroup(id, change)
  await expireInbox(group, bob)
  // The roster that precedes a leave would repeat the missed changes.
  t.mock.method(deviceOf(ann).messenger.groupSync, 'postRoster', async () => [])
  await ann.leaveGroup(id)
  await until(() => viewOf(dan).members.length === 3)
  await ann.close()
  const returned = await open(bob.store)
  await until(() => viewOf(returned).admins.length === 1)
  await returned.changeGroup(id, { remove: links(cat) })
  await agree([returned, dan], [returned])
  await until(() => !viewOf(cat))
})

test('a member follows a handover to a former member whose return has expired', async (t) => {
  const group = await startGroup(t)
  const { open, agree, viewOf, id, ann, bob, cat } = group
  await ann.changeGroup(id, { remove: links(cat) })
  await agree([ann, bob], [ann])
  await bob.close()
  await ann.changeGroup(id, { add: links(cat), promote: links(cat) })
  await ann.leaveGroup(id)
  await until(() => viewOf(cat)?.members.length === 2)
  await expireInbox(group, bob)
  await cat.send(id, 'from the new admin')
  const returned = await open(bob.store)
  await has(returned, 'from the new admin')
  await agree([returned, cat], [cat])
})

for (const how of ['was removed', 'has left']) {
  test(`a person who ${how} gets the group back although their addition has expired`, async (t) => {
    const group = await startGroup(t)
    const { open, agree, viewOf, id, ann, bob, cat } = group
    await (how === 'has left' ? cat.leaveGroup(id) : ann.changeGroup(id, { remove: links(cat) }))
    await until(() => !viewOf(cat) && viewOf(ann).members.length === 2)
    await cat.catchUp()
    await cat.close()
    await ann.changeGroup(id, { add: links(cat) })
    await until(() => viewOf(bob).members.length === 3)
    await expireInbox(group, cat)
    const returned = await open(cat.store)
    // This post has the key from before the removal, which shows no missed change.
    await ann.send(id, 'after the return')
    await agree([ann, bob, returned], [ann])
  })
}

test('a renaming takes effect although the admin has missed another one', async (t) => {
  const { open, agree, viewOf, id, ann, bob, cat } = await missChangesAsAdmin(t, () => [{ name: 'Other' }])
  await until(() => viewOf(cat).name === 'Other')
  await bob.changeGroup(id, { name: 'Team' })
  const returned = await open(ann.store)
  await agree([returned, bob, cat], [returned, bob])
})

test('a demotion takes effect although the admin has missed the promotion', async (t) => {
  const { open, agree, viewOf, id, ann, bob, cat } = await missChangesAsAdmin(t, ({ cat }) => [{ promote: links(cat) }])
  await until(() => viewOf(cat).admins.length === 3)
  await bob.changeGroup(id, { demote: links(cat) })
  const returned = await open(ann.store)
  await agree([returned, bob, cat], [returned, bob])
})

test('an admin who cannot get a missed charter changes members but no roles, and undoes no promotion', async (t) => {
  const { open, agree, id, ann, bob, cat, dan } = await missChangesAlone(t, ({ cat }) => [{ promote: links(cat) }])
  await assert.rejects(bob.changeGroup(id, { demote: links(cat) }), { code: 'withheld', group: id })
  await bob.changeGroup(id, { add: links(dan) })
  const others = await Promise.all([open(ann.store), open(cat.store)])
  await agree([...others, bob, dan], [ann, bob, cat])
  await bob.changeGroup(id, { demote: links(cat) })
  await agree([...others, bob, dan], [ann, bob])
})

test('a removal is refused if the admin has missed their own demotion', async (t) => {
  const { open, agree, id, ann, bob, cat } = await missChangesAlone(t, ({ bob }) => [{ demote: links(bob) }])
  await assert.rejects(bob.changeGroup(id, { remove: links(cat) }), { code: 'withheld', group: id })
  await agree([await open(ann.store), bob, await open(cat.store)], [ann])
})

test('a successor lists a member whose addition has expired before the handover', async (t) => {
  const group = await startGroup(t)
  const { open, agree, viewOf, id, ann, bob, cat, dan } = group
  await bob.close()
  await ann.changeGroup(id, { add: links(dan) })
  await until(() => viewOf(dan))
  await expireInbox(group, bob)
  await ann.leaveGroup(id)
  await until(() => viewOf(dan).members.length === 3)
  await ann.close()
  const returned = await open(bob.store)
  await agree([returned, cat, dan], [returned])
})

test('a member changes the group although their promotion has expired', async (t) => {
  const group = await startGroup(t)
  const { open, agree, id, ann, bob, cat } = group
  await bob.close()
  await ann.changeGroup(id, { promote: links(bob) })
  await expireInbox(group, bob)
  const returned = await open(bob.store)
  await returned.changeGroup(id, { name: 'Crew' })
  await agree([ann, returned, cat], [ann, returned], 'Crew')
})

test('an admin promotes a member although they must refuse the last charter of an admin who has left', async (t) => {
  const group = await startGroup(t)
  const { open, agree, viewOf, id, ann, bob, cat, dan } = group
  await ann.changeGroup(id, { promote: links(bob) })
  await agree([ann, bob, cat], [ann, bob])
  await bob.close()
  await ann.changeGroup(id, { add: links(dan) })
  await expireInbox(group, bob)
  await ann.leaveGroup(id)
  await until(() => viewOf(cat).members.length === 3)
  await ann.close()
  const returned = await open(bob.store)
  await until(() => viewOf(returned).admins.length === 1)
  await returned.changeGroup(id, { promote: links(cat) })
  await agree([returned, cat, dan], [returned, cat])
})

test('an admin changes roles again when nobody has sent a missed charter for a week', async (t) => {
  const { open, deviceOf, agree, id, ann, bob, cat, dan } = await missChangesAlone(t, ({ cat }) => [
    { promote: links(cat) }
  ])
  await bob.changeGroup(id, { add: links(dan) })
  const { state } = deviceOf(bob)
  const missed = state.get(`missedCharter/${id}`)
  state.set({ [`missedCharter/${id}`]: { ...missed, since: missed.since - 8 * 86_400_000 } })
  await bob.changeGroup(id, { promote: links(dan) })
  // Only a longer chain is certain to replace the one with Cat's promotion.
  assert.ok(deviceOf(bob).messenger.charters.current(id).number > missed.number)
  const others = await Promise.all([open(ann.store), open(cat.store)])
  await agree([...others, bob, dan], [ann, bob, dan])
})

test("a promotion is refused, and demotes nobody, if the admin has missed the member's removal", async (t) => {
  const group = await startGroup(t)
  const { open, agree, viewOf, id, ann, bob, cat, dan } = group
  await ann.changeGroup(id, { add: links(dan), promote: links(bob) })
  await agree([ann, bob, cat, dan], [ann, bob])
  await bob.close()
  await ann.changeGroup(id, { remove: links(cat) })
  await until(() => !viewOf(cat))
  await expireInbox(group, bob)
  await ann.close()
  const returned = await open(bob.store)
  await assert.rejects(returned.changeGroup(id, { promote: links(cat), demote: links(ann) }), {
    code: 'invalid_argument',
    message: /no longer a member/
  })
  assert.deepEqual(viewOf(returned).admins, links(ann, bob))
  await returned.changeGroup(id, { add: links(cat), promote: links(cat) })
  await agree([await open(ann.store), returned, cat, dan], [ann, bob, cat])
})

test('an admin keeps waiting for a missed charter although a member has sent a forged one', async (t) => {
  const { open, deviceOf, agree, id, ann, bob, cat, dan } = await missChangesAlone(t, ({ cat }) => [
    { promote: links(cat) }
  ])
  await bob.changeGroup(id, { add: links(dan) })
  await until(() => dan.groups.length > 0)
  const { sender, self } = deviceOf(dan)
  const known = deviceOf(bob).messenger.charters.current(id)
  const roles = { admins: links(dan), successors: [] }
  const forged = signCharter(id, known, roles, { permalink: ann.permalink, pair: self.pair })
  await sender.note(bob.permalink, { what: 'charter', group: id, charters: [forged, { number: 1000 }] })
  await dan.send(bob.permalink, 'follows the forgery')
  await has(bob, 'follows the forgery')
  await assert.rejects(bob.changeGroup(id, { promote: links(dan) }), { code: 'withheld', group: id })
  await agree([await open(ann.store), bob, await open(cat.store), dan], [ann, bob, cat])
})

test('the room tells only an admin who is not a member', async (t) => {
  const { deviceOf, id, ann, bob, dan } = await startGroup(t)
  const { bot } = deviceOf(ann).messenger.rosters.get(id)
  const ask = (me) => me.query(bot, 'charter', { actor: `room/${id}`, text: links(bob, dan).join(' ') })
  const replies = await Promise.all([ann, bob, dan].map(ask))
  assert.deepEqual(
    replies.map((reply) => reply.split(' ').slice(1)),
    [['admin', dan.permalink], [], []]
  )
})
