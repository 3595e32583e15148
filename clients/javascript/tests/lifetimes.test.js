// How long keys, objects and unopened files are kept, against a node whose clock the tests advance.
import assert from 'node:assert/strict'
import { File } from 'node:buffer'
import { execFileSync } from 'node:child_process'
import { mkdtempSync, readdirSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import { memoryStore } from 'signet-client'
import { base64, hex, join as joinBytes, keyPair, readingPair, unbase64, unhex } from '../src/crypto.js'
import { Invitations } from '../src/devices/invitations.js'
import { GroupKeys } from '../src/groups/group-keys.js'
import { Posts } from '../src/groups/posts.js'
import { makeVersion } from '../src/identity.js'
import { Readers } from '../src/readers.js'
import { Unsends } from '../src/unsends.js'
import { textOf } from '../src/values.js'
import { dayMs } from './lifecycle/calendar.js'
import { Server, findFaketime } from './lifecycle/server.js'
import { changeAnswers, has, messengers, rowsOf, texts, watchDevices } from './messengers.js'
import { collect, peopleAt, until } from './support.js'

const server = new Server(process.env.SIGNET_BINARY)
const node = {
  get ws() {
    return server.url
  }
}
const realNow = Date.now
/** By how many days the clients' clock is ahead of the node's. */
let wrongDays = 0
before(async () => {
  await server.start({ read: 100, unread: 3000 })
  Date.now = () => realNow() + (server.day + wrongDays) * dayMs
})
after(() => server.stop())

const pass = (days) => server.advanceTo(server.day + days)
const deviceKeys = async (store) => (await rowsOf(store, 'reading'))[0].map(({ secret }) => secret)

/** The text of the first file in the history, or the code of the error. */
const contentsAt = (me, chat) =>
  me
    .history(chat)[0]
    .file.blob()
    .then(
      (blob) => blob.text(),
      ({ code }) => code
    )

/** Opens a messenger, lets it read its inbox to the end, and closes it. */
async function visit(open, store) {
  const me = await open({ store })
  const { link } = await me.send(me.permalink, 'visit')
  await until(() => me.history().some((message) => message.link === link))
  await me.close()
}

test('a device key is deleted only when both clocks agree and the inbox is read', async (t) => {
  const open = peopleAt(t, node)
  const store = memoryStore()
  const first = await open({ store })
  await first.close()
  const [secret] = await deviceKeys(store)
  const read = async (count) => {
    const me = await open({ store })
    await me.send(me.permalink, 'newest')
    const got = await collect(me).until(count)
    await me.send(me.permalink, 'leaves time for the deletion', { expires: Date.now() + dayMs })
    await me.close()
    return got
  }
  const friend = await open()
  await friend.send(first.permalink, 'waits for long')
  await friend.close()
  await pass(31)
  await (await open({ store })).close()
  await pass(8)
  await (await open({ store })).close()
  assert.ok((await deviceKeys(store)).includes(secret), 'the inbox is unread')
  wrongDays = -8
  assert.equal((await read(2))[0], 'waits for long')
  wrongDays = 0
  assert.ok((await deviceKeys(store)).includes(secret), 'the local clock has not got there')
  const me = await open({ store })
  collect(me)
  await until(async () => !(await deviceKeys(store)).includes(secret))
})

test('a wrong date deletes no key and no message', async (t) => {
  const open = messengers(t, node)
  const stores = [memoryStore(), memoryStore()]
  const [owner, member] = [await open({ store: stores[0] }), await open({ store: stores[1] })]
  const { id } = await owner.createGroup('Care', [member.permalink])
  await owner.send(id, 'makes a key')
  await has(member, 'makes a key')
  await owner.send(member.permalink, 'read already', { expires: Date.now() + 7 * dayMs })
  await has(member, 'read already')
  await member.close()
  await owner.send(member.permalink, 'good for a week', { expires: Date.now() + 7 * dayMs })
  await owner.close()
  const keys = await deviceKeys(stores[1])
  for (wrongDays of [31, 400]) await visit(open, stores[1])
  wrongDays = 0
  assert.ok((await deviceKeys(stores[1])).includes(keys[0]))
  assert.equal((await rowsOf(stores[1], 'groupkey/')).length, 1)
  const again = await open({ store: stores[1] })
  await (await open({ store: stores[0] })).send(id, 'new post')
  await has(again, 'new post')
  assert.deepEqual(texts(again, owner.permalink), ['read already', 'good for a week'])
})

test('a group key stays until a newer one is in use', async (t) => {
  const open = messengers(t, node)
  const store = memoryStore()
  const owner = await open({ store })
  const { id } = await owner.createGroup('Notes')
  await owner.send(id, 'makes a key')
  await owner.close()
  const [{ secret }] = await rowsOf(store, 'groupkey/')
  const isKept = async () => (await rowsOf(store, 'groupkey/')).some((key) => key.secret === secret)
  await visit(open, store)
  await pass(20)
  await visit(open, store)
  assert.ok(await isKept())
  const again = await open({ store })
  await again.send(id, 'under a new key')
  await again.close()
  await visit(open, store)
  await pass(15)
  await open({ store })
  await until(async () => !(await isKept()))
})

test('an object survives the loss of the device right after it was sent', async (t) => {
  const [open, deviceOf] = [peopleAt(t, node), watchDevices(t)]
  const [author, reader] = [await open(), await open()]
  const recoveryKey = await author.makeRecoveryKey()
  const { version } = await author.send(reader.permalink, 'plan', { version: author.nextVersion() })
  await deviceOf(author).stop(new Error('the device is lost'), true)
  const recovered = await open({ recoveryKey })
  assert.equal((await recovered.latest(version.permalink)).text, 'plan')
})

test('a private object outlives the keys and the devices that it was sent to, and its key ends with it', async (t) => {
  const open = peopleAt(t, node)
  const stores = [memoryStore(), memoryStore()]
  const [author, reader] = [await open({ store: stores[0] }), await open({ store: stores[1] })]
  const recoveryKey = await reader.makeRecoveryKey()
  const first = await author.send(reader.permalink, 'draft', { version: author.nextVersion() })
  const second = await author.send(reader.permalink, 'plan', { version: author.nextVersion(first.version) })
  await collect(reader).until(2)
  await Promise.all([author.close(), reader.close()])
  assert.equal((await rowsOf(stores[0], 'objectkey/')).length, 1)
  const [secret] = await deviceKeys(stores[0])
  await pass(31)
  await (await open({ store: stores[0] })).close()
  await pass(8)
  const later = await open({ store: stores[0] })
  await until(async () => !(await deviceKeys(stores[0])).includes(secret))
  const recovered = await open({ recoveryKey })
  for (const each of [later, recovered]) {
    assert.equal((await each.latest(first.version.permalink)).text, 'plan')
    assert.equal((await each.version(first.version.permalink, 1)).text, 'draft')
  }
  for (const sent of [first, second]) await recovered.erase(sent)
  await Promise.all([later.close(), recovered.close()])
  await pass(31)
  await open({ store: stores[0] })
  await until(async () => (await rowsOf(stores[0], 'objectkey/')).length === 0)
})

test('a history waits for its invitation, and is erased once no device can be owed it', async (t) => {
  const open = messengers(t, node)
  const store = memoryStore()
  const [phone, friend] = [await open({ store, marks: false }), await open({ marks: false })]
  await phone.send(friend.permalink, 'lasting')
  for (const days of [10, 50])
    await phone.send(friend.permalink, `for ${days} days`, { expires: Date.now() + days * dayMs })
  const identity = await phone.addDevice({ expiresInMs: 60 * dayMs })
  await phone.addDevice({ expiresInMs: 20 * dayMs })
  await phone.catchUp()
  const parts = async () => Object.keys(await store.load()).filter((key) => key.startsWith('owed/'))
  const before = await parts()
  await Promise.all([phone.close(), friend.close()])
  await pass(31)
  const laptop = await open({ identity })
  await has(laptop, 'lasting')
  assert.deepEqual([texts(laptop), laptop.missing], [['lasting', 'for 50 days'], []])

  const erasures = t.mock.method(Unsends.prototype, 'eraseLater').mock
  await open({ store })
  await until(async () => (await parts()).length === before.length / 2)
  const erased = new Set(erasures.calls.map((call) => `owed/${call.arguments[0].link}`))
  assert.deepEqual([...erased, ...(await parts())].sort(), before.sort())
})

test('the rule for read messages spares an unopened file and the account snapshot', async (t) => {
  const open = messengers(t, node)
  const [store, otherStore] = [memoryStore(), memoryStore()]
  // To the clients, the rule appears to be set while they are connected.
  const withoutRule = changeAnswers(t, () => ({ read_ttl_s: 0 }))
  const [sender, holding, careless] = [
    await open(),
    await open({ store }),
    await open({ store: otherStore, holdFilesMs: 0 })
  ]
  const recoveryKey = await careless.makeRecoveryKey()
  const { id } = await careless.createGroup('Own')
  withoutRule.restore()
  for (const each of [holding, careless]) {
    await sender.send(each.permalink, new File(['result'], 'result.pdf'), { text: 'a file' })
    await has(each, 'a file')
  }
  await Promise.all([sender, holding, careless].map((each) => each.close()))
  await visit(open, otherStore) // makes sure that its acknowledgement has reached the node
  await pass(101)
  // This shows that the rule has run by the time that the held file is opened.
  const unprotected = await open({ store: otherStore, holdFilesMs: 0 })
  await until(async () => (await contentsAt(unprotected)) === 'not_found')
  await unprotected.close()
  const recovered = await open({ recoveryKey })
  assert.equal(recovered.groups[0].id, id)
  const again = await open({ store })
  assert.equal(await contentsAt(again), 'result')
  await again.send(again.permalink, 'follows the acknowledgement')
  await Promise.all([again.close(), recovered.close()])
  await visit(open, store)
  await pass(101)
  const last = await open({ store })
  await until(async () => (await contentsAt(last)) === 'not_found')
})

test('a recovered device holds a file that no device had acknowledged', async (t) => {
  const open = messengers(t, node)
  const [store, otherStore] = [memoryStore(), memoryStore()]
  const [sender, lost, careless] = [await open(), await open(), await open({ store: otherStore, holdFilesMs: 0 })]
  const recoveryKey = await lost.makeRecoveryKey({ history: true })
  await lost.close()
  for (const each of [lost, careless])
    await sender.send(each.permalink, new File(['result'], 'result.pdf'), { text: 'a file' })
  const recovered = await open({ store, recoveryKey })
  await Promise.all([has(recovered, 'a file'), has(careless, 'a file')])
  await recovered.removeDevice(lost.device)
  await Promise.all([sender, recovered, careless].map((each) => each.close()))
  for (const each of [store, otherStore]) await visit(open, each)
  await pass(101)
  const unprotected = await open({ store: otherStore, holdFilesMs: 0 })
  await until(async () => (await contentsAt(unprotected)) === 'not_found')
  assert.equal(await contentsAt(await open({ store })), 'result')
})

/** A member reads one post, empties the inbox, and loses the device. The author then posts a file with the same group key. */
async function loseDeviceBeforePost(open, { history, isRead }) {
  const authorStore = memoryStore()
  const [author, lost] = [await open({ store: authorStore, marks: false }), await open({ marks: false })]
  const recoveryKey = await lost.makeRecoveryKey({ history })
  const { id } = await author.createGroup('Team', [lost.permalink])
  await author.send(id, 'read')
  await has(lost, 'read')
  await lost.send(lost.permalink, 'follows the post')
  await has(lost, 'follows the post')
  await lost.emptyInbox()
  if (isRead) {
    await author.send(id, 'read later')
    await has(lost, 'read later')
  }
  await lost.close()
  await author.send(id, new File(['result'], 'result.pdf'), { text: 'unread' })
  await has(author, 'unread')
  await author.close()
  return { authorStore, recoveryKey, id, lostDevice: lost.device }
}

test('a recovery key with history gets the deleted group key of an unread post, and its file waits for it', async (t) => {
  const open = messengers(t, node)
  const { authorStore, recoveryKey, id, lostDevice } = await loseDeviceBeforePost(open, { history: true })
  const store = memoryStore()
  const recovered = await open({ store, recoveryKey })
  await until(() => recovered.missing.some(({ chat }) => chat === id))
  await recovered.removeDevice(lostDevice)
  await recovered.close()
  await visit(open, store)
  assert.equal((await rowsOf(store, 'heldfile/')).length, 1)
  await open({ store: authorStore })
  const again = await open({ store })
  await has(again, 'unread')
  assert.equal(await contentsAt(again, id), 'result')
  assert.deepEqual(again.missing, [])
  await until(async () => (await rowsOf(store, 'heldfile/')).length === 0)
})

test('a recovery key with history gets the deleted group key of a post that the lost device has read', async (t) => {
  const open = messengers(t, node)
  const { authorStore, recoveryKey, id } = await loseDeviceBeforePost(open, { history: true, isRead: true })
  const recovered = await open({ recoveryKey })
  await until(() => recovered.missing.filter(({ chat }) => chat === id).length === 2)
  await open({ store: authorStore })
  await has(recovered, 'unread')
  assert.deepEqual(texts(recovered, id), ['read later', 'unread'])
  assert.deepEqual(recovered.missing, [])
})

test('a recovery key without history gets no earlier group key, even if its device asks', async (t) => {
  const open = messengers(t, node)
  const { authorStore, recoveryKey, id } = await loseDeviceBeforePost(open, { history: false })
  const { of } = Readers.prototype
  const { caughtUp } = Posts.prototype
  t.mock.method(Posts.prototype, 'caughtUp', function () {
    Readers.prototype.of = () => ({ able: { includes: () => true } })
    caughtUp.call(this)
    Readers.prototype.of = of
  })
  const answer = t.mock.method(GroupKeys.prototype, 'answer')
  const store = memoryStore()
  const [recovered, author] = [await open({ store, recoveryKey }), await open({ store: authorStore })]
  await until(() => answer.mock.calls.length > 0)
  await answer.mock.calls[0].result
  await author.send(recovered.permalink, 'follows any answer')
  await has(recovered, 'follows any answer')
  assert.deepEqual(texts(recovered, id), [])
  assert.deepEqual(await rowsOf(store, 'heldfile/'), [])
})

test("a device holds a file that the person's other device has posted", async (t) => {
  const open = messengers(t, node)
  const [store, otherStore] = [memoryStore(), memoryStore()]
  const [phone, careless] = [await open(), await open({ store: otherStore, holdFilesMs: 0 })]
  const laptop = await open({ store, identity: await phone.addDevice() })
  const { id } = await phone.createGroup('Own')
  for (const to of [id, careless.permalink])
    await phone.send(to, new File(['result'], 'result.pdf'), { text: 'a file' })
  await until(() => texts(laptop).length === 2 && texts(phone).length === 2 && texts(careless).length === 1)
  await laptop.removeDevice(phone.device)
  await Promise.all([phone, laptop, careless].map((each) => each.close()))
  for (const each of [store, otherStore]) await visit(open, each)
  await pass(101)
  const unprotected = await open({ store: otherStore, holdFilesMs: 0 })
  await until(async () => (await contentsAt(unprotected)) === 'not_found')
  assert.equal(await contentsAt(await open({ store }), id), 'result')
})

test('the signet command deletes an old key by both clocks, also when nothing is new', async (t) => {
  const home = mkdtempSync(join(tmpdir(), 'signet-js-'))
  t.after(() => rmSync(home, { recursive: true }))
  const signet = (...words) => {
    const clock = { LD_PRELOAD: findFaketime(), FAKETIME: `+${server.day + wrongDays}d`, DONT_FAKE_MONOTONIC: '1' }
    const env = { ...process.env, ...clock, SIGNET_HOME: home, SIGNET_NODE: server.url }
    return execFileSync(process.env.SIGNET_BINARY, words, { env, stdio: 'pipe' })
  }
  const keys = () => readdirSync(join(home, 'identities/bank/reading'))
  signet('id', 'new', 'bank')
  signet('id', 'publish', 'bank')
  signet('send', '--as', 'bank', '--to', 'bank', 'old secret')
  const [first] = keys()
  await pass(31)
  signet('inbox', '--as', 'bank')
  wrongDays = 8
  signet('inbox', '--as', 'bank')
  wrongDays = 0
  assert.ok(keys().includes(first))
  await pass(8)
  signet('inbox', '--as', 'bank')
  assert.ok(!keys().includes(first))
})

test('an unused invitation expires for senders, for its holder and in the identity, and a used one stays', async (t) => {
  const open = peopleAt(t, node, { messenger: true })
  const deviceOf = watchDevices(t)
  const [store, late] = [memoryStore(), memoryStore()]
  const phone = await open()
  const laptop = await open({ store, identity: await phone.addDevice() })
  const script = await open({ identity: await phone.addDevice(), messenger: false })
  const identity = await phone.addDevice()
  const devices = [phone, laptop, script].map(({ device }) => device)
  await Promise.all([phone, laptop, script].map((each) => each.close()))
  await pass(8)
  const friend = await open()
  assert.deepEqual((await friend.send(phone.permalink, 'hello')).unreadableOn, [])
  assert.deepEqual(deviceOf(friend).readers.of(phone.permalink).able.sort(), [...devices].sort())
  await assert.rejects(open({ identity, store: late }), { code: 'login_refused', reason: 'expired' })
  const again = await open({ store })
  assert.deepEqual(
    (await again.listDevices()).map(({ key }) => key),
    devices
  )
  await open({ identity: await again.addDevice(), store: late })
})

test('a node refuses an expired invitation and everything that its key signs, whoever submits it', async (t) => {
  const open = peopleAt(t, node)
  const deviceOf = watchDevices(t)
  const phone = await open()
  const { seed, update } = JSON.parse(textOf(unbase64(await phone.addDevice())))
  const identity = await phone.addDevice({ expiresInMs: 30 * dayMs })
  await phone.close()
  await pass(8)
  // No device removes the invitation, and its holder does not check the expiry.
  t.mock.method(Invitations.prototype, 'removeExpired', async () => {})
  const withoutExpiry = base64(joinBytes(JSON.stringify({ permalink: phone.permalink, seed })))
  await assert.rejects(open({ identity: withoutExpiry }), { code: 'login_refused', reason: 'expired' })

  const [pair, updateKey] = [keyPair(unhex(seed)), keyPair(unhex(update))]
  const other = deviceOf(await open())
  const connection = await other.attachment.attached()
  const previous = (await other.directory.fetch(connection, unhex(phone.permalink))).at(-1)
  const keys = [
    { purpose: 'update', pair: updateKey },
    ...[pair, keyPair()].map((each) => ({ purpose: 'sign', pair: each }))
  ]
  const { bytes } = makeVersion({ keys, previous, updateKey, equals: true })
  await assert.rejects(other.directory.publish(connection, unhex(phone.permalink), bytes), { code: 'revoked_key' })
  const [late, store] = [keys[2].pair, memoryStore()]
  const stored = { permalink: phone.permalink, seeds: [hex(late.seed)], unpublished: base64(bytes), clientId: 'late' }
  await store.write({ identity: JSON.stringify(stored) })
  await assert.rejects(open({ store }), { code: 'login_refused', reason: 'expired' })

  const laptop = deviceOf(await open({ identity }))
  const announced = laptop.keys.publish(await laptop.attachment.attached(), pair, readingPair(), 2)
  await assert.rejects(announced, { code: 'revoked_key' })
})

test('a device without encryption is no unused invitation, even if it has had no message', async (t) => {
  const open = peopleAt(t, node, { privacy: 'off' })
  const store = memoryStore()
  const first = await open({ store })
  const standby = await open({ identity: await first.addDevice() })
  await first.addDevice()
  await Promise.all([first.close(), standby.close()])
  const friend = (await open({ privacy: 'preferred' })).on('clear', () => {})
  assert.equal((await friend.send(first.permalink, 'hello')).private, false)
  await friend.close()
  await pass(8)
  const again = await open({ store })
  assert.deepEqual(
    await again.listDevices(),
    [first, standby].map(({ device }) => ({ key: device, kind: 'device' }))
  )
})
