// An unsend reaches the copies on the author's devices, and those that a restore or a late acknowledgement has left.
import assert from 'node:assert/strict'
import { File } from 'node:buffer'
import { test } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
import { memoryStore } from 'signet-client'
import { Connection } from '../src/connection.js'
import { GroupPosts } from '../src/groups/group-posts.js'
import { RecordSync } from '../src/groups/record-sync.js'
import { Prover } from '../src/prover.js'
import { Sender } from '../src/sender.js'
import { has, texts } from './messengers.js'
import { start } from './restores.js'
import { until } from './support.js'

test("erase() of a sent message deletes it from the author's devices", async (t) => {
  const { open } = await start(t)
  const [phone, reader] = await Promise.all([open(), open()])
  await reader.close()
  const recoveryKey = await phone.makeRecoveryKey({ history: true })
  await phone.erase(await phone.send(reader.permalink, 'erased'))
  await phone.send(reader.permalink, 'kept')
  const found = await open({ recoveryKey })
  await has(found, 'kept')
  assert.deepEqual([texts(phone), texts(found)], [['kept'], ['kept']])
})

test('erase() of a sent message deletes it at a recipient who has read but not acknowledged it', async (t) => {
  const { node, open } = await start(t)
  node.signet(['retention', 'set', '--read', '30d', '--data', node.path('data')])
  const [author, reader] = await Promise.all([open(), open()])
  await author.send(reader.permalink, new File(['result'], 'result.pdf'), { text: 'unopened' })
  const sent = await author.send(reader.permalink, 'erased')
  await has(reader, 'erased')
  await author.erase(sent)
  await until(() => texts(reader).join() === 'unopened')
})

/** The message is no longer kept, as after its proof, so a restore makes the client renumber the later ones. */
async function dropKeptCopy(store, { link }) {
  for (const [key, text] of Object.entries(await store.load())) {
    if (key.startsWith('answered/') && JSON.parse(text).link === link) await store.write({ [key]: null })
  }
}

test("an unsend by the author's other device finds a message that a restore has renumbered", async (t) => {
  const { open, backUp, restore } = await start(t)
  const stores = { phone: memoryStore(), laptop: memoryStore() }
  const reader = await open({ marks: false })
  let phone = await open({ store: stores.phone })
  let laptop = await open({ store: stores.laptop, identity: await phone.addDevice() })
  await laptop.send(laptop.permalink, 'joined')
  backUp()
  t.mock.method(Prover.prototype, 'ask', () => {})
  const lost = await phone.send(reader.permalink, 'lost')
  await phone.send(reader.permalink, 'regretted')
  await Promise.all([has(laptop, 'regretted'), has(reader, 'regretted')])
  await Promise.all([phone.close(), laptop.close()])
  await dropKeptCopy(stores.phone, lost)
  await restore()
  phone = await open({ store: stores.phone })
  await phone.send(reader.permalink, 'kept')
  await has(reader, 'kept')
  assert.deepEqual(texts(reader), ['lost', 'regretted', 'regretted', 'kept'])
  laptop = await open({ store: stores.laptop })
  await laptop
    .history()
    .find(({ text }) => text === 'regretted')
    .takeBack()
  await until(() => texts(reader).join() === 'lost,kept')
})

for (const unsender of ['phone', 'laptop']) {
  test(`the ${unsender} unsends a renumbered post, which a member has only under its earlier link`, async (t) => {
    const { node, open, backUp, restore } = await start(t)
    const stores = { phone: memoryStore(), laptop: memoryStore() }
    const openAs = (name, more) => open({ store: stores[name], marks: false, ...more })
    const [member, phone] = await Promise.all([open({ marks: false }), openAs('phone')])
    const laptop = await openAs('laptop', { identity: await phone.addDevice() })
    const { id } = await phone.createGroup('Team', [member.permalink])
    await phone.send(id, 'first')
    await Promise.all([member, phone, laptop].map((each) => has(each, 'first')))
    await laptop.close()
    backUp()
    t.mock.method(Prover.prototype, 'ask', () => {})
    const room = (command) => node.run(['bot', command, 'room', '--data', node.path('data')])
    await room('pause')
    const [lost, original] = [await phone.send(id, 'lost'), await phone.send(id, 'regretted')]
    await phone.close()
    await room('resume')
    await has(member, 'regretted')
    await dropKeptCopy(stores.phone, lost)
    await restore()
    const own = { phone: await openAs('phone'), laptop: await openAs('laptop') }
    await own.phone.send(id, 'kept')
    await Promise.all([member, own.phone, own.laptop].map((each) => has(each, 'kept')))
    await has(own[unsender], 'regretted')
    const resent = own[unsender].history(id).find(({ text }) => text === 'regretted')
    assert.notEqual(resent.link, original.link)
    await resent.takeBack()
    await until(() => [member, own.phone, own.laptop].every((each) => !texts(each).includes('regretted')))
    assert.deepEqual(texts(member), ['first', 'lost', 'kept'])
  })
}

test('a message that its recipient has erased is not resent under a new number', async (t) => {
  const { open, backUp, restore } = await start(t)
  const stores = { author: memoryStore(), reader: memoryStore() }
  const plain = (store) => open({ store, messenger: false })
  let [author, reader] = await Promise.all([plain(stores.author), plain(stores.reader)])
  const heard = []
  reader.on('message', (message) => heard.push(message))
  backUp()
  t.mock.method(Prover.prototype, 'ask', () => {})
  await author.send(reader.permalink, new File(['lost'], 'lost.txt'))
  await author.send(reader.permalink, 'erased')
  await until(() => heard.length === 2)
  await reader.erase(heard[1])
  await Promise.all([author.close(), reader.close()])
  await restore({ withErasures: true })
  ;[author, reader] = await Promise.all([plain(stores.author), plain(stores.reader)])
  author.on('outcome', () => {})
  const later = []
  reader.on('message', ({ text }) => later.push(text))
  await author.send(reader.permalink, 'new')
  await until(() => later.includes('new'))
  assert.deepEqual(later, ['new'])
})

test("an unsend by the author's other device finds a resent post whose original never came back", async (t) => {
  const { node, open } = await start(t)
  const stores = { phone: memoryStore(), laptop: memoryStore(), absent: memoryStore() }
  const [owner, phone] = [await open({ marks: false }), await open({ store: stores.phone })]
  const absent = await open({ store: stores.absent })
  const laptop = await open({ store: stores.laptop, identity: await phone.addDevice() })
  const { id } = await owner.createGroup('Team', [phone.permalink, absent.permalink])
  await until(() => phone.groups.length === 1 && absent.groups.length === 1)
  await absent.close()
  const room = (command) => node.run(['bot', command, 'room', '--data', node.path('data')])
  await room('pause')
  await phone.send(id, 'regretted')
  await phone.close()
  await room('resume')
  await Promise.all([has(laptop, 'regretted'), has(owner, 'regretted')])
  // Nobody notices that the room has lost the record, so the room refuses the next post.
  t.mock.method(RecordSync.prototype, 'markAllUnread', () => {})
  await node.run(['bot', 'remove', 'room', '--yes', '--data', node.path('data')])
  // The unsend erases the nodes' copies at once, but its note waits for the room.
  await laptop.history(id)[0].takeBack()
  await laptop.close()
  node.deployRooms()
  const returned = await open({ store: stores.phone })
  await returned.send(id, 'refused')
  const member = await open({ store: stores.absent })
  await has(member, 'regretted')
  const unsender = await open({ store: stores.laptop })
  await until(() => [owner, member, unsender, returned].every((each) => !texts(each).includes('regretted')))
})

test('takeBack() resolves only after the cluster has accepted the request to the recipients', async (t) => {
  const { open } = await start(t)
  const [author, reader] = await Promise.all([open({ marks: false }), open({ marks: false })])
  const { id } = await author.createGroup('Team', [reader.permalink])
  const sent = [await author.send(reader.permalink, 'message'), await author.send(id, 'post')]
  await Promise.all([has(reader, 'message'), has(reader, 'post'), has(author, 'post')])
  // The nodes' copies are erased before each request is sent.
  const { request } = Connection.prototype
  const { send } = Sender.prototype
  let erased, noteErased
  const accepted = []
  t.mock.method(Connection.prototype, 'request', function (what) {
    return request.call(this, what).finally(() => what.erase && noteErased())
  })
  t.mock.method(Sender.prototype, 'send', async function (draft, ...more) {
    if (!Buffer.from(draft.body, 'base64url').includes('"back"')) return send.call(this, draft, ...more)
    await erased
    const outcome = await send.call(this, draft, ...more)
    accepted.push(draft)
    return outcome
  })
  for (const each of sent) {
    erased = new Promise((resolve) => (noteErased = resolve))
    await each.takeBack()
    assert.equal(accepted.splice(0).length, 1)
  }
  await until(() => texts(reader).length === 0)
})

test('takeBack() asks the recipient to erase a message that the nodes have pruned', async (t) => {
  const { node, open } = await start(t)
  const [author, reader] = await Promise.all([open({ messenger: false }), open({ messenger: false })])
  const types = []
  reader.on('message', ({ type }) => types.push(type))
  const sent = await author.send(reader.permalink, 'read')
  await node.run(['retention', 'set', '--read', '1s', '--records', '1s', '--yes', '--data', node.path('data')])
  await until(async () => {
    await author.send(author.permalink, 'later')
    await sleep(200)
    const log = await node.run(['log', node.path('data'), '--json', '--from', String(sent.index), '--limit', '1'])
    return JSON.parse(log).index > sent.index
  })
  assert.equal(await sent.takeBack(), 'asked')
  await until(() => types.includes('signet.erase'))
})

test('takeBack() of a post fails if its author has been removed from the group meanwhile', async (t) => {
  const { open } = await start(t)
  const [owner, member] = await Promise.all([open({ marks: false }), open({ marks: false })])
  const { id } = await owner.createGroup('Team', [member.permalink])
  await until(() => member.groups.length === 1)
  const sent = await member.send(id, 'post')
  await Promise.all([has(owner, 'post'), has(member, 'post')])
  // The removal arrives after the unsend has been queued.
  const { refresh } = GroupPosts.prototype
  const delayed = t.mock.method(GroupPosts.prototype, 'refresh', async function (...given) {
    delayed.mock.restore()
    await owner.changeGroup(id, { remove: [member.permalink] })
    await until(() => member.groups.length === 0)
    return refresh.apply(this, given)
  })
  await assert.rejects(sent.takeBack(), { code: 'not_a_member' })
  assert.deepEqual([texts(owner, id), texts(member, id)], [['post'], ['post']])
})

test('takeBack() by an author who was removed while offline leaves the post for members who have not read it', async (t) => {
  const { open } = await start(t)
  const [authorStore, readerStore] = [memoryStore(), memoryStore()]
  const [owner, witness] = await Promise.all([open(), open()])
  const [author, reader] = await Promise.all([open({ store: authorStore }), open({ store: readerStore })])
  const { id } = await owner.createGroup('Team', [witness.permalink, author.permalink, reader.permalink])
  await until(() => author.groups.length === 1 && reader.groups.length === 1)
  await reader.close()
  const sent = await author.send(id, 'post')
  await has(owner, 'post')
  await author.close()
  await owner.changeGroup(id, { remove: [author.permalink] })
  await owner.send(id, 'later')
  await has(witness, 'later') // The room has forwarded the removal too.

  const removed = await open({ store: authorStore })
  await assert.rejects(removed.takeBack(sent), { code: 'not_a_member' })
  const returned = await open({ store: readerStore })
  await has(returned, 'later')
  assert.deepEqual([texts(returned, id), texts(removed, id)], [['post', 'later'], ['post']])
})

test('erase() fails if the client closes before the cluster has the request to delete the copies', async (t) => {
  const { open } = await start(t)
  const [author, reader] = await Promise.all([open({ marks: false }), open({ marks: false })])
  await reader.close()
  const sent = await author.send(reader.permalink, 'erased')
  const flush = t.mock.method(Sender.prototype, 'flush', () => {})
  const erased = assert.rejects(author.erase(sent), { code: 'closed' })
  await until(() => texts(author).length === 0)
  await author.close()
  flush.mock.restore()
  await erased
})

test('a messenger can ask a bot to erase a message, and a misspelt option sends nothing', async (t) => {
  const { open } = await start(t)
  const author = await open()
  const bot = await author.findBot('room')
  await assert.rejects(author.send(bot, 'for a second', { privacy: 'off', ttl: 1000 }), /has no option ttl/)
  const sent = await author.send(bot, 'by mistake', { privacy: 'off' })
  await until(() => author.history(bot).some(({ from }) => from === bot))
  assert.equal(await sent.takeBack(), 'asked')
  assert.ok(!texts(author).includes('by mistake'))
})
