// Groups, queues and account snapshots when the cluster or a device loses its newest state.
import assert from 'node:assert/strict'
import { copyFileSync, writeFileSync } from 'node:fs'
import { test } from 'node:test'
import { fileAt, memoryStore } from 'signet-client'
import { Connection } from '../src/connection.js'
import { SignetError } from '../src/errors.js'
import { Unconfirmed } from '../src/groups/unconfirmed.js'
import { Prover } from '../src/prover.js'
import { ReadingKeys } from '../src/reading-keys.js'
import { Sender } from '../src/sender.js'
import { has, rowsOf, texts } from './messengers.js'
import { closeWhenProved, replaceRoomBot, silentUrl, start } from './restores.js'
import { backupOf, next, until } from './support.js'

test('after a restore, new posts and unsends arrive, later changes of groups hold, and late members are warned', async (t) => {
  const { open, errors, backUp, restore } = await start(t)
  const stores = [memoryStore(), memoryStore(), memoryStore()]
  const openAll = () => Promise.all(stores.map((store) => open({ store, marks: false })))
  let [owner, anna, ben] = await openAll()
  const old = await owner.createGroup('Old', [anna.permalink])
  await until(() => anna.groups.length === 1)
  backUp()
  const regretted = await owner.send(anna.permalink, 'regretted')
  for (const text of ['one', 'two', 'three']) await owner.send(old.id, text)
  await owner.changeGroup(old.id, { add: [ben.permalink] })
  const young = await owner.createGroup('Young', [anna.permalink])
  await until(() => anna.groups.length === 2 && ben.groups.length === 1)
  await closeWhenProved([owner, anna, ben], stores)
  await restore()

  // The members post first, while the owner is away.
  anna = await open({ store: stores[1], marks: false })
  ben = await open({ store: stores[2], marks: false })
  await Promise.all([anna.send(young.id, 'to the young group'), ben.send(old.id, 'from the late member')])
  await has(anna, 'from the late member')
  // Anna has been in the old group since before the backup, so only Ben is warned about it.
  const warned = () => errors.filter(({ what }) => /lost all earlier posts/.test(what)).map(({ group }) => group)
  await until(() => warned().length >= 2)
  assert.deepEqual(warned().sort(), [old.id, young.id].sort())
  owner = await open({ store: stores[0], marks: false })
  await owner.send(old.id, 'new')
  await Promise.all([has(owner, 'to the young group'), has(anna, 'from the late member'), has(anna, 'new')])
  assert.equal(await owner.takeBack(regretted), 'asked')
  await until(() => !texts(anna).includes('regretted'))
  assert.deepEqual(texts(anna).sort(), ['from the late member', 'new', 'one', 'three', 'to the young group', 'two'])
})

test('a member who was added after the backup gets the posts, files and unsends before an admin is back', async (t) => {
  const { node, open, backUp, restore } = await start(t)
  const stores = [memoryStore(), memoryStore(), memoryStore(), memoryStore()]
  const openStore = (i) => open({ store: stores[i], marks: false })
  const owner = await openStore(0)
  let [anna, ben] = await Promise.all([1, 2].map(openStore))
  const { id } = await owner.createGroup('Care', [anna.permalink])
  backUp()
  const newcomer = await openStore(3)
  await owner.changeGroup(id, { add: [ben.permalink, newcomer.permalink] })
  await until(() => anna.groups[0]?.members.length === 4)
  const regretted = await anna.send(id, 'regretted')
  await Promise.all([has(ben, 'regretted'), has(anna, 'regretted')])
  await closeWhenProved([owner, anna, ben, newcomer], stores)
  await restore()
  ;[anna, ben] = await Promise.all([1, 2].map(openStore))
  const shown = []
  ben.on('message', ({ text }) => shown.push(text))
  writeFileSync(node.path('file'), 'contents')
  // The cluster does not know the newcomer's identity until its device has connected.
  assert.deepEqual((await anna.send(id, 'post')).unreadableOn, [newcomer.device])
  await anna.send(id, await fileAt(node.path('file')), { text: 'file' })
  await anna.takeBack(regretted)
  await anna.send(id, 'last')
  await has(anna, 'last')
  await has(ben, 'last')
  assert.deepEqual(texts(ben), ['post', 'file', 'last'])
  assert.deepEqual(shown.filter((text) => text !== 'regretted').sort(), texts(ben).sort())
  assert.equal(ben.history()[0].link, anna.history()[0].link)
  assert.equal(await (await ben.history()[1].file.blob()).text(), 'contents')
})

test('a post with a reused number stays valid if its author is removed before the room has forwarded it', async (t) => {
  const { node, open, backUp, restore } = await start(t)
  const stores = [memoryStore(), memoryStore()]
  const openAll = () => Promise.all(stores.map((store) => open({ store, marks: false })))
  let [owner, anna] = await openAll()
  const group = await owner.createGroup('Team', [anna.permalink])
  await until(() => anna.groups.length === 1)
  backUp()
  await anna.send(group.id, 'rolled back')
  await has(owner, 'rolled back')
  await closeWhenProved([owner, anna], stores)
  await restore()

  node.signet(['bot', 'pause', 'room', '--data', node.path('data')])
  ;[owner, anna] = await openAll()
  await anna.send(group.id, 'in time')
  // The removal waits in the outbox, because a resumed room may handle the messages of two people in either order.
  const flush = t.mock.method(Sender.prototype, 'flush', () => {})
  const removed = owner.changeGroup(group.id, { remove: [anna.permalink] })
  await until(async () => (await rowsOf(stores[0], 'out/')).some(({ type }) => type === 'Change'))
  node.signet(['bot', 'resume', 'room', '--data', node.path('data')])
  await has(owner, 'in time')
  flush.mock.restore()
  for (const call of flush.mock.calls) call.this.flush()
  await Promise.all([removed, owner.send(group.id, 'last')])
})

test('a late member does not get a post again that a restore has renumbered', async (t) => {
  const { open, backUp, restore } = await start(t)
  const stores = [memoryStore(), memoryStore(), memoryStore()]
  const openStore = (i) => open({ store: stores[i], marks: false })
  const [owner, anna, ben] = await Promise.all([0, 1, 2].map(openStore))
  const { id } = await owner.createGroup('Care', [anna.permalink])
  backUp()
  await owner.changeGroup(id, { add: [ben.permalink] })
  await until(() => anna.groups[0]?.members.length === 3)
  await anna.send(id, 'proved')
  await until(async () => (await rowsOf(stores[1], 'answered/')).length === 0)
  const unproven = t.mock.method(Prover.prototype, 'ask', () => {}).mock
  await anna.send(id, 'renumbered')
  await Promise.all([owner, anna, ben].map((each) => has(each, 'renumbered')))
  await Promise.all([owner, anna, ben].map((each) => each.close()))
  unproven.restore()
  await restore()
  const author = await openStore(1)
  await author.send(id, 'last')
  await has(author, 'last')
  await openStore(0)
  const late = await openStore(2)
  await has(late, 'last')
  assert.deepEqual(texts(late), ['proved', 'renumbered', 'last'])
})

for (const isRenumbered of [false, true]) {
  test(`a resent post that has come back is not repeated after a refusal, with isRenumbered ${isRenumbered}`, async (t) => {
    const { node, open, backUp, restore } = await start(t)
    const store = memoryStore()
    let owner = await open({ store, marks: false })
    const { id } = await owner.createGroup('Care', [])
    backUp()
    // The post gets a higher log index before the restore than all posts after it.
    for (let i = 0; i < 30; ++i) await owner.send(owner.permalink, 'filler')
    if (isRenumbered) await owner.send(id, 'proved').then(() => has(owner, 'proved'))
    t.mock.method(Prover.prototype, 'ask', () => {})
    node.signet(['bot', 'pause', 'room', '--data', node.path('data')])
    await owner.send(id, 'resent', { tag: 'resent' })
    await owner.close()
    // Only the last post is still kept, as after the proof of all earlier messages.
    const kept = Object.entries(await store.load()).filter(([key]) => key.startsWith('answered/'))
    for (const [key, text] of kept) if (JSON.parse(text).tag !== 'resent') await store.write({ [key]: null })
    await restore()
    owner = await open({ store, marks: false })
    await owner.send(id, 'next')
    await has(owner, 'next')
    await replaceRoomBot(node)
    await owner.send(id, 'refused at first')
    await has(owner, 'refused at first')
    await owner.send(id, 'last')
    await has(owner, 'last')
    assert.deepEqual(texts(owner, id).slice(Number(isRenumbered)), ['resent', 'next', 'refused at first', 'last'])
  })
}

for (const pagedHistory of [false, true]) {
  test(`new messages follow those that a restore has rolled back, with pagedHistory ${pagedHistory}`, async (t) => {
    const { node, open, backUp, restore } = await start(t)
    const openBoth = () =>
      Promise.all(['anna', 'ben'].map((name) => open({ store: node.path(name), marks: false, pagedHistory })))
    const page = async (device, range) => (await device.historyPage(undefined, range)).map(({ text }) => text)
    let [anna, ben] = await openBoth()
    const tell = async (author, reader, text) => {
      await author.send(reader.permalink, text)
      await until(async () => (await page(reader)).includes(text))
    }
    await tell(anna, ben, 'kept')
    backUp()
    const lost = Array.from({ length: 20 }, (_, i) => `lost ${i}`)
    for (const text of lost) await tell(anna, ben, text)
    await Promise.all([anna.close(), ben.close()])
    await restore()
    // Anna has lost only what she sent, and Ben only what he received.
    ;[anna, ben] = await openBoth()
    const carol = await open({ marks: false })
    await tell(carol, ben, 'to Ben')
    await tell(carol, anna, 'before Anna sends')
    await tell(anna, carol, 'from Anna')
    await tell(ben, anna, 'to Anna')
    assert.deepEqual(await page(anna), ['kept', ...lost, 'before Anna sends', 'from Anna', 'to Anna'])
    assert.deepEqual(await page(ben), ['kept', ...lost, 'to Ben', 'to Anna'])
    const [newest] = await ben.historyPage(undefined, { limit: 1 })
    assert.deepEqual(await page(ben, { before: newest, limit: 2 }), ['lost 19', 'to Ben'])

    const tablet = await open({ recoveryKey: await ben.makeRecoveryKey({ history: true }), marks: false })
    await tell(carol, tablet, 'last')
    assert.deepEqual(await page(tablet), ['kept', ...lost, 'to Ben', 'to Anna', 'last'])
  })
}

test('the first call after a restore does not use the positions from before it', async (t) => {
  const { open, backUp, restore } = await start(t)
  const [plainStore, messengerStore] = [memoryStore(), memoryStore()]
  const openPlain = () => open({ store: plainStore, messenger: false })
  const openMessenger = () => open({ store: messengerStore, marks: false })
  let [plain, messenger, anna, carol] = await Promise.all([openPlain(), openMessenger(), open(), open()])
  const tell = (author, lines) =>
    Promise.all([plain, messenger].flatMap(({ permalink }) => lines.map((text) => author.send(permalink, text))))
  const read = []
  const listen = () => plain.on('message', ({ text }) => read.push(text))
  listen()
  const [kept] = await tell(anna, ['kept'])
  backUp()
  await tell(anna, ['lost 1', 'lost 2'])
  await Promise.all([until(() => read.length === 3), has(messenger, 'lost 2')])
  await Promise.all([plain, messenger, anna].map((each) => each.close()))
  await restore()
  await tell(carol, ['new 1', 'new 2', 'new 3'])

  // Without a listener, this client has not read its inbox.
  plain = await openPlain()
  await plain.emptyInbox()
  listen()
  await until(() => read.includes('new 3'))
  assert.deepEqual(read.slice(3), ['new 1', 'new 2', 'new 3'])
  const laptop = await open({ identity: await plain.addDevice(), messenger: false })
  const gone = next(laptop, 'gone')
  laptop.on('message', () => {})
  assert.equal((await gone).link, kept.link)

  messenger = await openMessenger()
  const tablet = await open({ identity: await messenger.addDevice(), marks: false })
  await Promise.all(['kept', 'new 1', 'new 2', 'new 3'].map((text) => has(tablet, text)))
})

for (const messenger of [true, false]) {
  test(`a message for a deleted key arrives, or its author is told, with messenger ${messenger}`, async (t) => {
    const { open, errors, backUp, restore } = await start(t)
    const store = memoryStore()
    const shown = []
    const openReader = async () =>
      (await open({ store, messenger, marks: false })).on('message', ({ text, link }) => shown.push({ text, link }))
    let reader = await openReader()
    backUp()
    await reader.renewKey()
    await reader.close()
    // The reader deletes its first key as if 8 days had passed.
    const { forget } = ReadingKeys.prototype
    const eightDaysMs = 8 * 86400000
    const early = t.mock.method(ReadingKeys.prototype, 'forget', function ({ local, cluster }) {
      forget.call(this, { local: local + eightDaysMs, cluster: cluster + eightDaysMs })
    }).mock
    reader = await openReader()
    await until(async () => (await rowsOf(store, 'reading'))[0].length === 1)
    await reader.close()
    early.restore()
    await restore()

    const author = (await open({ messenger })).on('message', () => {})
    const past = Date.now() - eightDaysMs
    const clock = t.mock.method(Date, 'now', () => past).mock
    const sending = author.send(reader.permalink, 'too old')
    clock.restore()
    const old = await sending
    const { link } = await author.send(reader.permalink, 'recent')
    reader = await openReader()
    await until(() => shown.length > 0 && errors.some((error) => error.code === 'gap' && error.link === old.link))
    const later = await author.send(reader.permalink, 'next')
    await until(() => shown.length > 1)
    assert.deepEqual(shown, [
      { text: 'recent', link },
      { text: 'next', link: later.link }
    ])
    assert.deepEqual(
      reader.missing.map((each) => each.link),
      [old.link]
    )
  })
}

test('a sender stops using a key that both its device and the cluster have lost', async (t) => {
  const { open, backUp, restore } = await start(t)
  const store = memoryStore()
  const [author, lost] = [await open({ marks: false }), await open({ store, marks: false })]
  await author.send(lost.permalink, 'kept')
  await has(lost, 'kept')
  const backup = await backupOf(store)
  backUp()
  await lost.renewKey()
  await author.send(lost.permalink, 'for the lost key')
  await lost.close()
  await restore()
  const restored = await open({ store: backup, marks: false })
  await restored.send(restored.permalink, 'follows the announcement')
  await author.send(restored.permalink, 'new')
  await has(restored, 'new')
})

test('a recovery with history reads the posts that follow a restore', async (t) => {
  const { open, backUp, restore } = await start(t)
  const stores = [memoryStore(), memoryStore()]
  const [owner, anna] = await Promise.all(stores.map((store) => open({ store, marks: false })))
  const { id } = await owner.createGroup('Care', [anna.permalink])
  const recoveryKey = await anna.makeRecoveryKey({ history: true })
  backUp()
  // The recovery key has changed the audience, so the key of this post is newer than the backup.
  await owner.send(id, 'rolled back')
  await Promise.all([has(anna, 'rolled back'), has(owner, 'rolled back')])
  await closeWhenProved([owner, anna], stores)
  await restore()
  const again = await open({ store: stores[0], marks: false })
  await again.send(id, 'after the restore')
  await has(again, 'after the restore')
  const found = await open({ recoveryKey })
  await until(() => texts(found).length > 0 || found.missing.length > 0)
  assert.deepEqual([texts(found), found.missing], [['after the restore'], []])
})

test('a restored store refuses the posts and files that it had queued, and does not send them twice', async (t) => {
  const { node, open } = await start(t)
  const [store, backup, file] = ['store', 'store.backup', 'file'].map((name) => node.path(name))
  writeFileSync(file, 'contents')
  let author = await open({ store })
  const reader = await open()
  const { id } = await author.createGroup('Care', [reader.permalink])
  await author.close()

  // Nobody awaits these sends, so the test also fails if close() makes them unhandled rejections.
  author = await open({ store, url: await silentUrl(t), timeoutMs: 0 })
  author.send(id, 'post', { tag: 'post' })
  author.send(id, await fileAt(file), { text: 'posted file', tag: 'posted file' })
  author.send(reader.permalink, await fileAt(file), { text: 'file', tag: 'file' })
  await until(() => author.pending === 3)
  await author.close()
  copyFileSync(store, backup)
  author = await open({ store })
  await until(() => texts(reader).length === 3 && author.pending === 0)
  await author.close()

  // In the second run, a new message to each recipient moves the lanes while the old ones may still be waiting.
  for (const fresh of [[], ['new message', 'new post']]) {
    copyFileSync(backup, store)
    const outcomes = []
    author = await open({ store, timeoutMs: 0 })
    author.on('outcome', ({ tag, error }) => tag && outcomes.push(`${tag}: ${error?.code}`))
    await Promise.all(fresh.map((text, i) => author.send([reader.permalink, id][i], text)))
    await until(() => outcomes.length === 3)
    assert.deepEqual(outcomes.sort(), ['file: fork', 'post: fork', 'posted file: fork'])
    assert.equal(author.pending, 0)
    await author.close()
  }
  await Promise.all([has(reader, 'new message'), has(reader, 'new post')])
  assert.deepEqual(texts(reader).sort(), ['file', 'new message', 'new post', 'post', 'posted file'])
})

test('a restored store sends again what a later restore of the cluster has lost', async (t) => {
  const { node, open, errors, backUp, restore } = await start(t)
  const [store, copy] = ['store', 'store.copy'].map((name) => node.path(name))
  const readerStore = memoryStore()
  const reader = await open({ store: readerStore, marks: false })
  await reader.close()
  t.mock.method(Prover.prototype, 'ask', () => {})
  const sendAndClose = async (text) => {
    const author = await open({ store })
    await author.send(reader.permalink, text)
    await author.close()
  }
  await sendAndClose('kept')
  backUp()
  copyFileSync(store, copy)
  await sendAndClose('in neither backup')
  copyFileSync(copy, store)
  await sendAndClose('rolled back')
  await restore()
  await sendAndClose('new')
  const again = await open({ store: readerStore, marks: false })
  await has(again, 'new')
  assert.deepEqual(texts(again), ['kept', 'rolled back', 'new'])
  assert.ok(errors.some(({ code, what }) => code === 'gap' && what.includes('n = 2 to 2')))
})

test('a restored store continues a lane that has the same length but other messages', async (t) => {
  const { node, open, backUp, restore } = await start(t)
  const store = memoryStore()
  const reader = await open({ store: node.path('reader'), marks: false })
  await reader.close()
  let author = await open({ store })
  backUp()
  await author.send(reader.permalink, 'rolled back')
  await closeWhenProved([author], [store])
  const copy = await backupOf(store)
  await restore()
  author = await open({ store })
  await author.send(reader.permalink, 'same number')
  await author.close()
  author = await open({ store: copy })
  assert.equal((await author.send(reader.permalink, 'next')).n, 2)
  const again = await open({ store: node.path('reader'), marks: false })
  await has(again, 'next')
  assert.deepEqual(texts(again), ['same number', 'next'])
})

test('a refused send that nobody awaits is reported as an outcome', async (t) => {
  const { open } = await start(t)
  const author = await open()
  const outcome = new Promise((resolve) => author.on('outcome', resolve))
  author.send('ab'.repeat(32), 'to nobody')
  assert.equal((await outcome).error.code, 'not_for_here')
  await new Promise(setImmediate) // An unhandled rejection would fail the test by now.
})

test('devices that were added after the backup work again, and do not block the inbox of a contact', async (t) => {
  const { open, backUp, restore } = await start(t)
  const stores = [memoryStore(), memoryStore(), memoryStore(), memoryStore(), memoryStore()]
  const openStore = (i, options) => open({ store: stores[i], marks: false, ...options })
  const [phone, lost, reader] = await Promise.all([0, 1, 2].map((i) => openStore(i)))
  const recoveryKey = await lost.makeRecoveryKey()
  await lost.send(reader.permalink, 'before the backup')
  await lost.close()
  backUp()
  const laptop = await openStore(3, { identity: await phone.addDevice() })
  const found = await openStore(4, { recoveryKey })
  await found.removeDevice(lost.device)
  await phone.lookup(phone.permalink)
  await found.send(reader.permalink, 'after the backup')
  await has(reader, 'after the backup')
  await Promise.all([phone, reader, laptop, found].map((each) => each.close()))
  await restore()

  // Another device of the person publishes the lost versions. If there is none, a contact does.
  await openStore(0)
  await (await openStore(3)).send(reader.permalink, 'from the laptop')
  const again = await openStore(2)
  await has(again, 'from the laptop')
  await (await openStore(4)).send(reader.permalink, 'from the recovered device')
  await has(again, 'from the recovered device')
  assert.deepEqual((await again.lookup(found.permalink)).devices, [found.device])
})

test('the message of an identity that a restore has forked is missing, and later ones arrive', async (t) => {
  const { open, backUp, restore } = await start(t)
  const store = memoryStore()
  const [lost, reader] = [await open(), await open({ store, marks: false })]
  const recoveryKey = await lost.makeRecoveryKey()
  await lost.close()
  backUp()
  const first = await open({ recoveryKey })
  await first.removeDevice(lost.device)
  await first.send(reader.permalink, 'one history')
  await has(reader, 'one history')
  await Promise.all([first.close(), reader.close()])
  await restore()
  await (await open({ recoveryKey })).send(reader.permalink, 'another history')
  await (await open()).send(reader.permalink, 'of a stranger')
  const again = await open({ store, marks: false })
  await has(again, 'of a stranger')
  assert.deepEqual(texts(again).sort(), ['of a stranger', 'one history'])
  assert.deepEqual(
    again.missing.map(({ from, reason }) => [from, reason]),
    [[lost.permalink, 'forked_identity']]
  )
})

test('an identity that was created after the backup is published again', async (t) => {
  const { open, backUp, restore } = await start(t)
  const [phone, laptop] = [memoryStore(), memoryStore()]
  backUp()
  const first = await open({ store: phone })
  const second = await open({ store: laptop, identity: await first.addDevice() })
  const before = await first.lookup(first.permalink)
  await Promise.all([first.close(), second.close()])
  await restore()
  await open({ store: phone })
  assert.deepEqual(await (await open({ store: laptop })).lookup(first.permalink), before)
})

test('a restore does not renew an invitation that had expired before the backup', async (t) => {
  const { open, backUp, restore } = await start(t)
  const phone = await open()
  const valid = await phone.addDevice()
  const { publish } = ReadingKeys.prototype
  t.mock.method(ReadingKeys.prototype, 'publish', function (connection, signer, pair, step, time, minutes = 0) {
    return publish.call(this, connection, signer, pair, step, time - 2 * minutes * 60000, minutes)
  })
  const expired = await phone.addDevice()
  await phone.close()
  backUp()
  await restore()
  await assert.rejects(open({ identity: expired }), { code: 'login_refused', reason: 'expired' })
  await open({ identity: valid })
})

test('a device whose invitation a restore has rolled back skips no message', async (t) => {
  const { open, backUp, restore } = await start(t)
  const stores = [memoryStore(), memoryStore(), memoryStore()]
  const openStore = (i) => open({ store: stores[i], marks: false })
  let [anna, ben, carl] = await Promise.all([0, 1, 2].map(openStore))
  backUp()
  for (const text of 'abcd') await anna.send(ben.permalink, text)
  await has(ben, 'd')
  const identity = await ben.addDevice()
  await closeWhenProved([anna, ben, carl], stores)
  await restore()
  carl = await openStore(2)
  const sent = []
  for (const text of 'uvw') sent.push((await carl.send(ben.permalink, text)).link)
  ben = await openStore(1)
  await has(ben, 'w')
  const laptop = await open({ identity, marks: false })
  await carl.send(ben.permalink, 'last')
  await has(laptop, 'last')
  const known = [...laptop.history(), ...laptop.missing].map(({ link }) => link)
  assert.deepEqual(
    sent.filter((link) => !known.includes(link)),
    []
  )
})

test('a post is sent again if the refusal of the room arrives before its receipt', async (t) => {
  const { node, open } = await start(t)
  const [owner, anna] = [await open({ marks: false }), await open({ marks: false })]
  const { id } = await owner.createGroup('Care', [anna.permalink])
  await until(() => anna.groups.length === 1)
  await anna.send(id, 'first')
  await Promise.all([has(owner, 'first'), has(anna, 'first')])
  await replaceRoomBot(node)
  const taken = t.mock.method(Unconfirmed.prototype, 'takeRefusal').mock
  const { publish } = Connection.prototype
  const link = t.mock.method(Connection.prototype, 'publish', async function (topic, payload) {
    if (topic !== 'outbox' || !Buffer.from(payload).includes(id)) return publish.call(this, topic, payload)
    link.mock.restore()
    const answer = await publish.call(this, topic, payload)
    await until(() => taken.calls.some((call) => call.arguments[0].type === 'Refusal'))
    return answer
  })
  await anna.send(id, 'overtaken')
  await has(owner, 'overtaken')
  assert.deepEqual(texts(owner), ['first', 'overtaken'])
})

test('an unsend by any device finds a message that a restore has renumbered or repeated', async (t) => {
  const { open, backUp, restore } = await start(t)
  const [store, readerStore] = [memoryStore(), memoryStore()]
  const reader = await open({ store: readerStore, marks: false })
  await reader.close()
  let author = await open({ store })
  const laptop = await open({ identity: await author.addDevice() })
  const { id } = await author.createGroup('Care', [reader.permalink])
  await author.send(id, 'first')
  await has(laptop, 'first')
  backUp()
  t.mock.method(Prover.prototype, 'ask', () => {})
  const lost = await author.send(reader.permalink, 'lost')
  const [early, late] = await Promise.all(['early', 'late'].map((text) => author.send(reader.permalink, text)))
  // The restore loses these unsends, and the laptop does not return to repeat them.
  for (const to of [reader.permalink, id]) {
    await author.send(to, 'regretted')
    await Promise.all([has(author, 'regretted'), has(laptop, 'regretted')])
    await laptop.takeBack(laptop.history(to).at(-1))
    await until(() => !texts(author).includes('regretted'))
  }
  await Promise.all([author.close(), laptop.close()])
  // The first message is no longer kept, as after its proof, so the others get new numbers. The post keeps its number.
  for (const [key, text] of Object.entries(await store.load())) {
    if (!key.startsWith('answered/')) continue
    const { to, n } = JSON.parse(text)
    if (to === lost.to && n <= lost.n) await store.write({ [key]: null })
  }
  await restore()
  author = await open({ store })
  await author.takeBack(early)
  await author.send(reader.permalink, 'kept')
  await author.takeBack(late)
  await author.send(reader.permalink, 'last')
  for (const text of ['second', 'third']) await author.send(id, text)
  const again = await open({ store: readerStore, marks: false })
  await Promise.all([has(again, 'last'), has(again, 'third')])
  assert.deepEqual(texts(again, author.permalink), ['kept', 'last'])
  assert.deepEqual(texts(again, id), ['first', 'second', 'third'])
})

test('an unsend finds a message that a restore has moved to another log index', async (t) => {
  const { open, backUp, restore } = await start(t)
  const [store, readerStore] = [memoryStore(), memoryStore()]
  const reader = await open({ store: readerStore, messenger: false })
  await reader.close()
  let author = await open({ store })
  backUp()
  t.mock.method(Prover.prototype, 'ask', () => {})
  const [early, late, asked] = await Promise.all(
    ['early', 'late', 'asked'].map((text) => author.send(reader.permalink, text))
  )
  await author.close()
  await restore()
  author = await open({ store })
  // The cluster does not have the first message now, and gets all three again with the next one.
  await author.takeBack(early)
  await author.send(reader.permalink, 'kept')
  assert.equal(await author.takeBack(late), 'asked')
  await author.askToErase(asked)
  const again = await open({ store: readerStore, messenger: false })
  const read = []
  again.on('message', (message) => read.push(message))
  const request = () => read.find(({ replyTo }) => replyTo === asked.link)
  await until(request)
  const shown = read.filter(({ type }) => type === 'text')
  assert.deepEqual(
    shown.map(({ text }) => text),
    ['asked', 'kept']
  )
  assert.notEqual(shown[0].index, asked.index)
  assert.equal(request().text, String(shown[0].index))
})

test('a leave that a restore has rolled back before anybody read it is repeated', async (t) => {
  const { open, backUp, restore } = await start(t)
  const stores = [memoryStore(), memoryStore(), memoryStore()]
  const openAll = () => Promise.all(stores.map((store) => open({ store, marks: false })))
  const [anna, ben, leaver] = await openAll()
  const joined = await anna.createGroup('Joined', [ben.permalink, leaver.permalink])
  const owned = await leaver.createGroup('Owned', [anna.permalink, ben.permalink])
  await until(() => [anna, ben, leaver].every(({ groups }) => groups.length === 2))
  await Promise.all([anna.close(), ben.close()])
  backUp()
  for (const { id } of [joined, owned]) await leaver.leaveGroup(id)
  await closeWhenProved([leaver], stores.slice(2))
  await restore()
  const members = (await openAll()).slice(0, 2)
  const sizes = () => members.flatMap(({ groups }) => groups.map((group) => group.members.length))
  await until(() => sizes().join() === '2,2,2,2')
})

test('a key announcement that the cluster could not store is repeated', async (t) => {
  const { open } = await start(t)
  const { ask } = Connection.prototype
  const full = t.mock.method(Connection.prototype, 'ask', async function (topic, request, ...data) {
    if (request.publish) throw new SignetError('disk_full', 'The node answers disk_full')
    return ask.call(this, topic, request, ...data)
  }).mock
  const reader = await open()
  full.restore()
  const author = await open()
  await until(() => author.send(reader.permalink, 'private').catch(({ code }) => assert.equal(code, 'not_private')))
  await has(reader, 'private')
})

test('after a restore without files, a recovery works and a surviving device fills the snapshot again', async (t) => {
  const { open, errors, backUp, restore } = await start(t)
  const store = memoryStore()
  const phone = await open({ store })
  await phone.setContact(phone.permalink, 'Me')
  const recoveryKey = await phone.makeRecoveryKey()
  await phone.close()
  backUp('--without-files')
  await restore()
  const found = await open({ recoveryKey })
  await until(() => errors.some(({ reason }) => reason === 'account'))
  await open({ store })
  await until(() => found.contacts.length === 1)
})
