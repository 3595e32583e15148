// The notes that wait in a store that was restored from a backup.
import assert from 'node:assert/strict'
import { copyFileSync, cpSync, rmSync } from 'node:fs'
import { test } from 'node:test'
import { Account } from '../src/account/account.js'
import { unbase64 } from '../src/crypto.js'
import { OwnCopies } from '../src/messenger/own-copies.js'
import { Outbox } from '../src/outbox.js'
import { readLine } from '../src/values.js'
import { has, texts } from './messengers.js'
import { silentUrl, start } from './restores.js'
import { until } from './support.js'

/** Keeps new notes of these kinds in the outbox, as a lost connection would. */
function holdNotes(t, kinds) {
  const { undecided } = Outbox.prototype
  const held = new Set()
  const { mock } = t.mock.method(Outbox.prototype, 'undecided', function (now) {
    const all = undecided.call(this, now)
    for (const each of all)
      if (each.isQuiet && kinds.includes(readLine(unbase64(each.body)).fields.what)) held.add(each)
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
