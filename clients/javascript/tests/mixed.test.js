// The client of release 0.2.0 and this one, together. `tests/run mixed` takes that release from git and names it in SIGNET_OLD_CLIENT.
import assert from 'node:assert/strict'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import { pathToFileURL } from 'node:url'
import * as current from 'signet-client'
import { keyNamedIn } from '../src/box.js'
import { unbase64 } from '../src/crypto.js'
import { Posts } from '../src/groups/posts.js'
import { has, rowsOf, texts, watchDevices } from './messengers.js'
import { Node, until } from './support.js'

const directory = process.env.SIGNET_OLD_CLIENT
const skip = !directory && 'SIGNET_OLD_CLIENT does not name the client of release 0.2.0'
const releases = { old: directory && (await import(pathToFileURL(join(directory, 'src/node.js')).href)), new: current }

let node
before(async () => {
  node = await Node.start()
  node.deployRooms()
})
after(() => node.end())

/** Opens messengers of either release, each with its `store`. Any error event fails the test. */
function messengers(t) {
  const clients = []
  const errors = []
  t.after(async () => {
    await Promise.all(clients.map((client) => client.close()))
    assert.deepEqual(errors, [])
  })
  return async (release, options) => {
    const store = releases[release].memoryStore()
    const client = await releases[release].Signet.open({ url: node.ws, store, messenger: true, ...options })
    clients.push(client.on('message', () => {}).on('error', (error) => errors.push(error)))
    return Object.assign(client, { store })
  }
}

for (const [one, other] of [
  ['old', 'new'],
  ['new', 'old']
]) {
  test(`the ${one} client writes privately to the ${other} one, and invites it as a device`, { skip }, async (t) => {
    const open = messengers(t)
    // An invitation of 0.2.0 lacks the key of a mark that is sent while it is made.
    const [author, reader] = [await open(one), await open(other, { marks: false })]
    await author.send(reader.permalink, 'question')
    await has(reader, 'question')
    await reader.send(author.permalink, 'answer')
    await has(author, 'answer')
    const invited = await open(other, { identity: await author.addDevice() })
    await has(invited, 'answer')
    for (const each of [author, reader, invited]) {
      assert.deepEqual(texts(each), ['question', 'answer'])
      assert.ok(each.history().every((message) => message.private))
    }
  })

  test(`members that the ${one} client removes get no key of later posts of either client`, { skip }, async (t) => {
    const open = messengers(t)
    const [owner, member] = [await open(one), await open(other)]
    const removed = [await open('old'), await open('new')]
    const everybody = [owner, member, ...removed]
    const witness = one === 'new' ? owner : member
    const permalinksOf = (clients) => clients.map(({ permalink }) => permalink)
    const { id } = await owner.createGroup('Care', permalinksOf([member, ...removed]))
    await until(() => everybody.every(({ groups }) => groups[0]?.members.length === 4))
    const said = t.mock.method(Posts.prototype, 'take').mock

    /** Posts, and returns for each removed member whether its store has the key once it has read all from the author. */
    async function post(author, text, readers) {
      await author.send(id, text)
      await Promise.all(readers.map((each) => has(each, text)))
      const { signed } = said.calls.findLast((call) => call.arguments[0].author === author.permalink).arguments[0]
      const name = keyNamedIn(unbase64(JSON.parse((await witness.openSigned(signed)).text).text))
      const [{ secret }] = await rowsOf(witness.store, `groupkey/${name}`)
      for (const each of removed) await author.send(each.permalink, `follows ${text}`)
      await Promise.all(removed.map((each) => has(each, `follows ${text}`)))
      return Promise.all(removed.map(async ({ store }) => JSON.stringify(await store.load()).includes(secret)))
    }

    assert.deepEqual(await post(owner, 'owner before', everybody), [true, true])
    assert.deepEqual(await post(member, 'member before', everybody), [true, true])
    await owner.changeGroup(id, { remove: permalinksOf(removed) })
    await until(() => member.groups[0].members.length === 2 && removed.every(({ groups }) => groups.length === 0))
    assert.deepEqual(await post(member, 'member after', [owner, member]), [false, false])
    assert.deepEqual(await post(owner, 'owner after', [owner, member]), [false, false])
    for (const each of removed) assert.deepEqual(texts(each, id), ['owner before', 'member before'])
  })
}

test('the old client ignores the notes that repair a restore', { skip }, async (t) => {
  const open = messengers(t)
  const deviceOf = watchDevices(t)
  const [owner, member, plain] = [await open('new'), await open('old'), await open('old', { messenger: false })]
  const shown = []
  plain.on('message', ({ text }) => shown.push(text))
  const { id } = await owner.createGroup('Care', [member.permalink])
  const link = 'ab'.repeat(32)
  for (const { permalink, device } of [member, plain]) {
    const { sender } = deviceOf(owner)
    const bytes = new Uint8Array(32)
    sender.note(permalink, { what: 'post', group: id, number: 1, index: 1 }, bytes)
    sender.note(permalink, { what: 'locked', device, link, n: 1, previous: '', time: Date.now() }, bytes)
    sender.note(permalink, { what: 'unlock', link }, bytes, { forDevice: device })
    await owner.send(permalink, 'last')
  }
  await Promise.all([has(member, 'last'), until(() => shown.length > 0)])
  assert.deepEqual([texts(member), shown], [['last'], ['last']])
})

test('an older group gets admins, and older members follow them through its creator', { skip }, async (t) => {
  const open = messengers(t)
  const [creator, member, admin, added] = [await open('old'), await open('old'), await open('new'), await open('new')]
  const { id } = await creator.createGroup('Team', [member.permalink, admin.permalink])
  await creator.close()
  const upgraded = await open('new', { store: creator.store })
  await assert.rejects(upgraded.changeGroup(id, { promote: [member.permalink] }), { code: 'wrong_format' })
  await upgraded.changeGroup(id, { promote: [admin.permalink] })
  await until(() => admin.groups[0]?.admins.length === 2)
  await admin.changeGroup(id, { add: [added.permalink], name: 'Crew' })
  await until(() => member.groups[0]?.members.length === 4)
  await member.send(id, 'from the older client')
  await has(added, 'from the older client')
  assert.deepEqual([admin.groups[0].olderClients, member.groups[0].name], [[member.permalink], 'Team'])

  await member.close()
  const updated = await open('new', { store: member.store })
  await admin.send(id, 'after the update')
  await until(() => updated.groups[0].name === 'Crew' && updated.groups[0].admins.length === 2)
})
