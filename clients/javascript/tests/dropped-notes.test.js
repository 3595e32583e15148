// The notes that wait in a store that was restored from a backup.
import assert from 'node:assert/strict'
import { copyFileSync, cpSync, rmSync } from 'node:fs'
import { test } from 'node:test'
import { Account } from '../src/account/account.js'
import { hex } from '../src/crypto.js'
import { GroupKeys } from '../src/groups/group-keys.js'
import { OwnCopies } from '../src/messenger/own-copies.js'
import { Outbox } from '../src/outbox.js'
import { directNoteIn } from '../src/repeatable-notes.js'
import { has, texts, watchDevices } from './messengers.js'
import { silentUrl, start } from './restores.js'
import { until } from './support.js'

/** Keeps new notes of these kinds in the outbox, as a lost connection would. */
function holdNotes(t, kinds) {
  const { undecided } = Outbox.prototype
  const held = new Set()
  const { mock } = t.mock.method(Outbox.prototype, 'undecided', function (now) {
    const all = undecided.call(this, now)
    for (const each of all) if (kinds.includes(directNoteIn(each)?.what)) held.add(each)
    return all.filter((each) => !held.has(each))
  })
  return { held, release: () => mock.restore() }
}

test('a restored store sends its queued contacts to the other devices, where newer names stay', async (t) => {
  const { node, open } = await start(t)
  const [store, backup] = ['store', 'store.backup'].map((name) => node.path(name))
  const [ann, bob] = ['a', 'b'].map((digit) => digit.repeat(64))
  const offline = { store, url: await silentUrl(t), timeoutMs: 0 }
  let phone = await open({ store })
  const laptop = await open({ identity: await phone.addDevice() })
  const names = () => laptop.contacts.map(({ name }) => name)
  // A snapshot would bring the contacts too, but only when the laptop next reads it.
  t.mock.method(Account.prototype, 'save', async () => {})
  await phone.close()
  phone = await open(offline)
  await phone.setContact(ann, 'Old name')
  await phone.close()
  copyFileSync(store, backup)
  phone = await open({ store })
  await phone.setContact(ann, 'Ann')
  await until(() => names().includes('Ann'))
  await phone.close()

  copyFileSync(backup, store)
  phone = await open(offline)
  await phone.setContact(bob, 'Bob')
  await phone.close()
  await open({ store })
  await until(() => names().includes('Bob'))
  assert.deepEqual(names(), ['Ann', 'Bob'])
})

for (const pagedHistory of [false, true]) {
  test(`a restored store sends only the copies that the other devices lack (pagedHistory: ${pagedHistory})`, async (t) => {
    const { node, open } = await start(t)
    const [store, backup] = ['store', 'backup'].map((name) => node.path(name))
    const suffixes = pagedHistory ? ['', '.history'] : ['']
    const copy = (from, to) => {
      for (const suffix of suffixes) {
        rmSync(to + suffix, { recursive: true, force: true })
        cpSync(from + suffix, to + suffix, { recursive: true })
      }
    }
    const openPhone = () => open({ store, pagedHistory })
    let phone = await openPhone()
    const laptop = await open({ identity: await phone.addDevice() })
    const friend = await open({ marks: false })
    let notes = holdNotes(t, ['sent'])
    await phone.send(friend.permalink, 'copied')
    const regretted = await phone.send(friend.permalink, 'regretted')
    await phone.close()
    copy(store, backup)
    notes.release()
    phone = await openPhone()
    await has(laptop, 'regretted')
    await phone.takeBack(regretted)
    await phone.close()

    copy(backup, store)
    notes = holdNotes(t, ['sent'])
    phone = await openPhone()
    const { link } = await phone.send(friend.permalink, 'new')
    await phone.close()
    notes.release()
    const copies = t.mock.method(OwnCopies.prototype, 'send')
    phone = await openPhone()
    await has(laptop, 'new')
    await phone.close()
    assert.deepEqual(texts(laptop), ['copied', 'new'])
    assert.deepEqual(
      copies.mock.calls.map((call) => call.arguments[0].link),
      [link]
    )
  })
}

test('a restored store sends its queued receipts to the author and to the other devices', async (t) => {
  const { node, open } = await start(t)
  const [store, backup] = ['store', 'backup'].map((name) => node.path(name))
  let phone = await open({ store })
  const laptop = await open({ identity: await phone.addDevice(), marks: false })
  const friend = await open({ marks: false })
  const receipts = []
  friend.on('mark', ({ kind }) => receipts.push(kind))
  await friend.send(phone.permalink, 'question')
  await until(() => receipts.includes('delivered'))
  await phone.close()
  copyFileSync(store, backup)
  phone = await open({ store })
  await phone.send(friend.permalink, 'answer')
  await has(laptop, 'answer')
  await phone.close()

  copyFileSync(backup, store)
  const { held, release } = holdNotes(t, ['marks'])
  phone = await open({ store })
  phone.history()[0].markRead()
  await until(() => held.size >= 2)
  await phone.close()
  release()
  await open({ store })
  await until(() => receipts.includes('read') && laptop.history()[0].isRead)
  assert.deepEqual(receipts, ['delivered', 'read'])
})

/** Replaces the phone's store with a backup that lacks its last message to `friend`. The phone is closed afterwards. */
async function rollBack(store, openPhone, friend) {
  copyFileSync(store, `${store}.backup`)
  const phone = await openPhone()
  await phone.send(friend.permalink, 'after the backup')
  await phone.close()
  copyFileSync(`${store}.backup`, store)
}

/** A group of a friend and a phone whose store is restored. */
async function startGroup(t) {
  const { node, open, errors } = await start(t)
  const store = node.path('store')
  const openPhone = () => open({ store, marks: false })
  const openFriend = () => open({ store: node.path('friend'), marks: false })
  const [phone, friend] = [await openPhone(), await openFriend()]
  const { id } = await phone.createGroup('Team', [friend.permalink])
  await until(() => friend.groups.length === 1)
  await phone.close()
  await rollBack(store, openPhone, friend)
  return { id, friend, openPhone, openFriend, errors }
}

test('a restored store sends its queued request for a group key', async (t) => {
  const { id, friend, openPhone } = await startGroup(t)
  const { held, release } = holdNotes(t, ['want'])
  const lostKeys = t.mock.method(GroupKeys.prototype, 'take', () => {}).mock
  let phone = await openPhone()
  await friend.renewKey() // The next post gets a new group key.
  await friend.send(id, 'post')
  await until(() => held.size > 0)
  await phone.close()
  lostKeys.restore()
  release()
  phone = await openPhone()
  await has(phone, 'post')
})

test('a restored store that drops a group key posts with a new one', async (t) => {
  const { id, friend, openPhone, openFriend, errors } = await startGroup(t)
  await friend.renewKey() // The next post gets a new group key.
  await friend.close()
  const { held, release } = holdNotes(t, ['key'])
  const batches = t.mock.method(Outbox.prototype, 'next', () => null).mock
  let phone = await openPhone()
  const closed = assert.rejects(phone.send(id, 'post'), { code: 'closed' })
  await until(() => held.size > 0)
  await phone.close()
  await closed
  batches.restore()
  release()
  phone = await openPhone()
  await has(phone, 'post')
  await phone.close() // Nobody can answer a request for the key.
  await has(await openFriend(), 'post')
  assert.deepEqual(errors, [])
})

test('the restored store of an app sends its queued request for the key of a message', async (t) => {
  const { node, open } = await start(t)
  const deviceOf = watchDevices(t)
  const store = node.path('store')
  const received = []
  const openPhone = async () =>
    (await open({ store, messenger: false })).on('message', ({ text }) => received.push(text))
  const friend = await open({ marks: false })
  let phone = await openPhone()
  await phone.send(friend.permalink, 'follows the announcement')
  const { state, keys } = deviceOf(phone)
  await state.save({ reading: [], deletedKeys: [hex(keys.pairs[0].publicKey.subarray(0, 4))] })
  await phone.close()
  await friend.send(phone.permalink, 'for a deleted key')
  const { held, release } = holdNotes(t, ['locked'])
  await rollBack(store, openPhone, friend)
  held.clear()
  phone = await openPhone()
  await until(() => held.size > 0)
  await phone.close()
  release()
  await openPhone()
  await until(() => received.includes('for a deleted key'))
})
