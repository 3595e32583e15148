// Groups when the operator removes the room bot, so that their rooms lose their records and their waiting posts.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { memoryStore } from 'signet-client'
import { noteType } from '../src/box.js'
import { GroupPosts } from '../src/groups/group-posts.js'
import { Posts } from '../src/groups/posts.js'
import { Unconfirmed } from '../src/groups/unconfirmed.js'
import { Upkeep } from '../src/groups/upkeep.js'
import { has, rowsOf, texts } from './messengers.js'
import { replaceRoomBot, start } from './restores.js'
import { next, until } from './support.js'

/** As if retention had deleted the room's notices of versions. */
function dropNotices(t) {
  const { take } = Posts.prototype
  t.mock.method(Posts.prototype, 'take', async function (said, facts) {
    if (said.signed) await take.call(this, said, facts)
  })
}

test('a group works again after its bot was removed and deployed again', async (t) => {
  const { node, open } = await start(t)
  const [owner, anna] = [await open(), await open()]
  const { id } = await owner.createGroup('Care', [anna.permalink])
  await until(() => anna.groups.length === 1)
  await replaceRoomBot(node)
  await anna.send(id, 'hello')
  await has(owner, 'hello')
  assert.deepEqual(texts(owner), ['hello'])

  // The posts of a batch, which share a log index, are refused and keep their order.
  await replaceRoomBot(node)
  const batch = [...'abcdefgh']
  await Promise.all(batch.map((text) => owner.send(id, text)))
  await has(anna, 'h')
  await owner.send(id, 'last')
  await has(anna, 'last')
  assert.deepEqual(texts(anna), ['hello', ...batch, 'last'])
})

for (const author of ['online', 'offline']) {
  test(`the posts that were deleted with the bot are sent again in order, and no others, if their author is ${author}`, async (t) => {
    const { node, open, errors } = await start(t)
    const store = memoryStore()
    const owner = await open({ marks: false })
    let anna = await open({ store, marks: false })
    const { id } = await owner.createGroup('Care', [anna.permalink])
    await until(() => anna.groups.length === 1)
    // In the other case, the deleted posts are the first of the group.
    const earlier = author === 'online' ? ['forwarded'] : []
    for (const text of earlier) await anna.send(id, text).then(() => has(anna, text))
    await node.run(['bot', 'pause', 'room', '--data', node.path('data')])
    for (const text of ['first', 'second']) await anna.send(id, text)
    if (author === 'offline') await anna.close()
    await replaceRoomBot(node)
    const postAgain = t.mock.method(GroupPosts.prototype, 'postAgain').mock
    await owner.send(id, 'repaired')
    await has(owner, 'repaired')
    if (author === 'offline') anna = await open({ store, marks: false })
    for (const each of [owner, anna]) {
      await Promise.all([has(each, 'second'), has(each, 'repaired')])
      assert.deepEqual(
        texts(each, id).filter((text) => text !== 'repaired'),
        [...earlier, 'first', 'second']
      )
    }
    assert.equal(postAgain.calls.filter((call) => call.arguments[0].type !== noteType).length, 3)
    assert.deepEqual(errors, [])
  })
}

test('an author who has missed the return of the room is told of a deleted post, and of no other', async (t) => {
  const { node, open, errors } = await start(t)
  const [owner, anna] = [await open({ marks: false }), await open({ marks: false })]
  const { id } = await owner.createGroup('Care', [anna.permalink])
  await until(() => anna.groups.length === 1)
  // After a crash, the receipt of a post can follow many posts that have come back.
  const added = t.mock.method(Unconfirmed.prototype, 'add').mock
  const batch = [...'abcdefghijklmnopqrst']
  await Promise.all(batch.map((text) => anna.send(id, text)))
  await has(anna, batch.at(-1))
  const oldest = added.calls.find((call) => !call.arguments[0].isQuiet)
  oldest.this.add(...oldest.arguments)

  await node.run(['bot', 'pause', 'room', '--data', node.path('data')])
  const deleted = await anna.send(id, 'deleted', { tag: 'deleted' })
  await replaceRoomBot(node)
  dropNotices(t)
  await owner.send(id, 'repaired')
  await has(anna, 'repaired')
  await anna.send(id, 'last')
  await has(anna, 'last')
  const reported = errors.filter(({ code }) => code === 'gap').map(({ group, tag, link }) => [group, tag, link])
  assert.deepEqual(reported, [[id, 'deleted', deleted.link]])
})

test('a refused post is sent again before one that was written while its author was offline', async (t) => {
  const { node, open } = await start(t)
  const stores = [memoryStore(), memoryStore()]
  const openStore = (i, options) => open({ store: stores[i], marks: false, ...options })
  let [owner, anna] = [await openStore(0), await openStore(1)]
  const { id } = await owner.createGroup('Care', [anna.permalink])
  await until(() => anna.groups.length === 1)
  await owner.close()
  await replaceRoomBot(node)
  const idle = t.mock.method(Upkeep.prototype, 'start', () => {}).mock
  await anna.send(id, 'first')
  await until(async () => (await rowsOf(stores[1], 'unconfirmed/')).some(({ isRefused }) => isRefused))
  await anna.close()
  idle.restore()
  owner = await openStore(0)
  await owner.send(id, 'repaired')
  await has(owner, 'repaired')
  anna = await openStore(1, { timeoutMs: 0 })
  await anna.send(id, 'second')
  await Promise.all([has(owner, 'first'), has(owner, 'second')])
  assert.deepEqual(texts(owner, id), ['repaired', 'first', 'second'])
})

for (const when of ['before', 'while', 'after']) {
  test(`a refused post that is unsent ${when} it is sent again does not stay`, async (t) => {
    const { node, open } = await start(t)
    const [store, annaStore] = [memoryStore(), memoryStore()]
    let owner = await open({ store, marks: false })
    const anna = await open({ store: annaStore, marks: false })
    const isRefused = async () => (await rowsOf(annaStore, 'unconfirmed/')).some((row) => row.isRefused)
    const { id } = await owner.createGroup('Care', [anna.permalink])
    await until(() => anna.groups.length === 1)
    await owner.close()
    await replaceRoomBot(node)
    const idle = t.mock.method(Upkeep.prototype, 'start', () => {}).mock
    const sent = await anna.send(id, 'regretted')
    await until(isRefused)
    let unsend = when === 'before' ? sent.takeBack() : undefined
    if (unsend) await until(async () => (await rowsOf(annaStore, 'unconfirmed/')).every(({ draft }) => !draft))
    const { postAgain } = GroupPosts.prototype
    t.mock.method(GroupPosts.prototype, 'postAgain', function (draft) {
      postAgain.call(this, draft)
      if (when === 'while') unsend ??= sent.takeBack()
    })
    const outcome = next(anna, 'outcome')
    idle.restore()
    // The notice of this change wakes Anna's client.
    owner = await open({ store, marks: false })
    await owner.changeGroup(id, { name: 'Renamed' })
    await until(async () => !(await isRefused()))
    if (when !== 'before') await outcome
    if (when === 'after') await sent.takeBack()
    await anna.send(id, 'last')
    await Promise.all([has(owner, 'last'), has(anna, 'last')])
    assert.deepEqual([texts(owner), texts(anna)], [['last'], ['last']])
    await unsend
  })
}

test('an unsend while the room bot is removed reaches the members when the group works again', async (t) => {
  const { node, open, errors } = await start(t)
  const [owner, anna] = [await open({ marks: false }), await open({ marks: false })]
  const { id } = await owner.createGroup('Care', [anna.permalink])
  await until(() => anna.groups.length === 1)
  const posts = [await owner.send(id, 'by the owner'), await anna.send(id, 'by a member')]
  await Promise.all([has(owner, 'by a member'), has(anna, 'by a member')])
  await node.run(['bot', 'remove', 'room', '--yes', '--data', node.path('data')])
  await Promise.all(posts.map((post) => post.takeBack()))
  await until(() => errors.filter(({ code, group }) => code === 'delayed' && group === id).length === 2)
  node.deployRooms()
  await owner.send(id, 'last')
  await until(() => [owner, anna].every((each) => texts(each).join() === 'last'))
})

test('an unsend that was deleted with the bot is repeated although its author posts nothing', async (t) => {
  const { node, open } = await start(t)
  const [owner, anna] = [await open({ marks: false }), await open({ marks: false })]
  const { id } = await owner.createGroup('Care', [anna.permalink])
  await until(() => anna.groups.length === 1)
  const sent = await anna.send(id, 'regretted')
  await Promise.all([has(owner, 'regretted'), has(anna, 'regretted')])
  await node.run(['bot', 'pause', 'room', '--data', node.path('data')])
  await sent.takeBack()
  await anna.send(id, 'deleted after the unsend')
  await replaceRoomBot(node)
  dropNotices(t)
  await owner.send(id, 'repaired')
  await until(() => texts(owner).join() === 'repaired')
})

test('changes and a leave are kept while the room bot is removed, and take effect when it is back', async (t) => {
  const { node, open } = await start(t)
  const [owner, anna, ben, cat] = await Promise.all([1, 2, 3, 4].map(() => open({ marks: false })))
  const { id } = await owner.createGroup('Care', [anna.permalink, ben.permalink])
  await until(() => [anna, ben].every(({ groups }) => groups.length === 1))
  await node.run(['bot', 'remove', 'room', '--yes', '--data', node.path('data')])
  for (const change of [{ add: [cat.permalink] }, { add: [cat.permalink] }, { name: 'Crew' }])
    await assert.rejects(owner.changeGroup(id, change), { code: 'not_for_here' })
  await assert.rejects(ben.leaveGroup(id), { code: 'not_for_here' })
  assert.deepEqual(ben.groups, [])
  node.deployRooms()
  await anna.send(id, 'brings the record back')
  const members = [owner, anna, cat].map(({ permalink }) => permalink).sort()
  await until(() =>
    [owner, anna, cat].every(({ groups: [group] }) => group?.name === 'Crew' && group.members.join() === members.join())
  )
  await anna.send(id, 'among three')
  await Promise.all([has(owner, 'among three'), has(cat, 'among three'), ben.catchUp()])
  assert.ok(!texts(ben).includes('among three'))
})

test('the refusal of a post is not a message on the other devices of its author', async (t) => {
  const { node, open } = await start(t)
  const [owner, phone] = [await open({ marks: false }), await open({ marks: false })]
  const laptop = await open({ identity: await phone.addDevice(), marks: false })
  const { id } = await owner.createGroup('Care', [phone.permalink])
  await until(() => phone.groups.length === 1 && laptop.groups.length === 1)
  await replaceRoomBot(node)
  const { to: bot } = await phone.send(id, 'refused at first')
  await has(laptop, 'refused at first')
  assert.deepEqual(texts(laptop), ['refused at first'])

  await phone.send(bot, JSON.stringify({ room: 'lobby', text: 'not a post' }), { type: 'Say', privacy: 'off' })
  await until(() => phone.history(bot).some(({ type }) => type === 'Refusal'))
})

test('no group is created while the room bot is removed', async (t) => {
  const { node, open } = await start(t)
  const [owner, anna] = [await open(), await open()]
  await node.run(['bot', 'remove', 'room', '--yes', '--data', node.path('data')])
  await assert.rejects(owner.createGroup('Care', [anna.permalink]), { code: 'no_rooms' })
  assert.deepEqual(owner.groups, [])
  node.deployRooms()
  await assert.rejects(owner.createGroup('Care', ['ab'.repeat(32)]), /is unknown or was erased/)
  await assert.rejects(owner.createGroup('Care', anna.permalink), { code: 'invalid_argument' })
  const { id } = await owner.createGroup('Care', [anna.permalink])
  await assert.rejects(owner.changeGroup(id, { removes: [anna.permalink] }), /add, remove.*not removes/)
  await until(() => anna.groups.length === 1)
  assert.deepEqual(owner.groups, anna.groups)
})
