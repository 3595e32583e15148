// What a recovery key restores after the cluster has been restored from a backup.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { memoryStore } from 'signet-client'
import { Handover } from '../src/messenger/handover.js'
import { Prover } from '../src/prover.js'
import { Sender } from '../src/sender.js'
import { State } from '../src/state.js'
import { has, rowsOf, texts } from './messengers.js'
import { closeWhenProved, start } from './restores.js'
import { until } from './support.js'

const revisionIn = async (store) => JSON.parse((await store.load()).account).revision

/** Anna has two devices. The first makes a recovery key with history after a backup, and the cluster is restored from that. */
async function restoreWithNewerKey(t, earlier = []) {
  const { open, backUp, restore } = await start(t)
  const stores = [memoryStore(), memoryStore(), memoryStore()]
  const [ben, phone] = await Promise.all(stores.slice(0, 2).map((store) => open({ store, marks: false })))
  const laptop = await open({ store: stores[2], identity: await phone.addDevice(), marks: false })
  for (const text of earlier) await ben.send(phone.permalink, text)
  await ben.send(phone.permalink, 'before the backup')
  await Promise.all([has(phone, 'before the backup'), has(laptop, 'before the backup')])
  await until(async () => (await phone.lookup(phone.permalink)).devices.includes(laptop.device))
  backUp()
  const recoveryKey = await phone.makeRecoveryKey({ history: true })
  for (const store of stores.slice(1)) await until(async () => (await rowsOf(store, 'recoveryReader')).length === 1)
  await closeWhenProved([ben, phone, laptop], stores)
  await restore()
  return { open, recoveryKey, stores: { phone: stores[1], laptop: stores[2] } }
}

for (const name of ['phone', 'laptop']) {
  test(`the ${name} repairs a recovery key with history that is newer than the backup`, async (t) => {
    const { open, recoveryKey, stores } = await restoreWithNewerKey(t)
    const anna = await open({ store: stores[name], marks: false })
    await (await open({ marks: false })).send(anna.permalink, 'after the restore')
    await has(anna, 'after the restore')
    await until(async () => (await rowsOf(stores[name], 'repeatHandover')).length === 0)
    // The repeated history must stay valid after its sender has been removed.
    await anna.removeDevice(anna.device)
    const found = await open({ recoveryKey })
    await has(found, 'after the restore')
    await until(() => texts(found).length === 2 || found.missing.length > 0)
    assert.deepEqual([texts(found), found.missing], [['before the backup', 'after the restore'], []])
    assert.deepEqual(
      found.history().filter(({ fromRemovedDevice }) => fromRemovedDevice),
      []
    )
  })
}

const longTexts = ['a', 'b', 'c', 'd'].map((letter) => letter.repeat(100000))
const isStored = async (store, key) => (await rowsOf(store, key)).length > 0

/** The phone repeats the history only when a recovered device has deleted the recovery key. */
async function recoverBeforeRepeat(t, { open, recoveryKey, stores }) {
  const { give } = Handover.prototype
  let isRecovered = false
  const delayed = t.mock.method(Handover.prototype, 'give', async function (...parameters) {
    await until(() => isRecovered)
    return give.apply(this, parameters)
  })
  const phone = await open({ store: stores.phone, marks: false })
  await (await open({ marks: false })).send(phone.permalink, 'after the restore')
  await has(phone, 'after the restore')
  await until(() => delayed.mock.callCount() > 0)
  const store = memoryStore()
  const found = await open({ store, recoveryKey })
  await until(async () => (await rowsOf(store, 'reading'))[0].every(({ isOnPaper }) => !isOnPaper))
  isRecovered = true
  return { open, store, found, phoneStore: stores.phone }
}

async function hasWholeHistory(found, store, earlier) {
  await until(() => isStored(store, 'isHandedOver'))
  assert.deepEqual([texts(found), found.missing], [[...earlier, 'before the backup', 'after the restore'], []])
}

test('a recovered device gets a history that is stored after it has deleted the recovery key', async (t) => {
  const { found, store } = await recoverBeforeRepeat(t, await restoreWithNewerKey(t))
  await hasWholeHistory(found, store, [])
})

test('a recovered device gets a late history from a device that was itself recovered', async (t) => {
  const { open, backUp, restore } = await start(t)
  const stores = { ben: memoryStore(), phone: memoryStore() }
  const lost = await open()
  const replace = await lost.makeRecoveryKey()
  await lost.close()
  const ben = await open({ store: stores.ben, marks: false })
  const phone = await open({ store: stores.phone, recoveryKey: replace, marks: false })
  await phone.removeDevice(lost.device)
  await ben.send(phone.permalink, 'before the backup')
  await has(phone, 'before the backup')
  backUp()
  const recoveryKey = await phone.makeRecoveryKey({ history: true, replace })
  await until(async () => (await rowsOf(stores.phone, 'recoveryReader')).length === 1)
  await closeWhenProved([ben, phone], Object.values(stores))
  await restore()
  const { found, store } = await recoverBeforeRepeat(t, { open, recoveryKey, stores })
  await hasWholeHistory(found, store, [])
})

/** The recovered device has asked for the key of each part of a long history. Each of `unlocks` sends one answer. */
async function delayKeys(t) {
  const { note } = Sender.prototype
  const unlocks = []
  t.mock.method(Sender.prototype, 'note', function (...parameters) {
    const send = () => note.apply(this, parameters)
    return parameters[1].what === 'unlock' ? void unlocks.push(send) : send()
  })
  const { open, found, store, phoneStore } = await recoverBeforeRepeat(t, await restoreWithNewerKey(t, longTexts))
  await until(async () => !(await isStored(phoneStore, 'repeatHandover')))
  const [[, digests]] = await rowsOf(phoneStore, 'recoveryParts')
  await until(async () => {
    const locked = await rowsOf(store, 'locked/')
    const parts = locked.filter(({ facts }) => facts.contentType === 'restricted')
    return parts.length >= digests.length && unlocks.length === locked.length
  })
  return { open, found, store, unlocks }
}

/** The recovered device has taken the first part of a long history, and is closed. The phone has not sent the other keys. */
async function stopAfterFirstPart(t) {
  const { open, found, store, unlocks } = await delayKeys(t)
  while (!(await isStored(store, 'handoverProgress'))) {
    const before = (await rowsOf(store, 'locked/')).length
    await unlocks.shift()()
    await until(async () => (await rowsOf(store, 'locked/')).length < before)
  }
  await found.close()
  return { open, store, unlocks }
}

test('a recovered device waits across a restart for the keys of the remaining parts', async (t) => {
  const { open, store, unlocks } = await stopAfterFirstPart(t)
  const caughtUp = t.mock.method(Handover.prototype, 'caughtUp')
  const again = await open({ store })
  await until(() => caughtUp.mock.callCount() > 0)
  for (const send of unlocks) await send()
  await hasWholeHistory(again, store, longTexts)
})

/** Opens the store as if its key requests were too old for an answer, and waits for the error about the history. */
async function reportsIncompleteHistory({ open, store }) {
  const expired = Object.entries(await store.load())
    .filter(([key]) => key.startsWith('locked/'))
    .map(([key, text]) => [key, JSON.stringify({ ...JSON.parse(text), came: 0 })])
  await store.write(Object.fromEntries(expired))
  const reasons = []
  const again = await open({ store })
  again.on('error', ({ reason }) => reasons.push(reason))
  await until(() => reasons.includes('history'))
}

test('a recovered device reports an incomplete history if those keys never arrive', async (t) => {
  await reportsIncompleteHistory(await stopAfterFirstPart(t))
})

test('a recovered device reports an incomplete history if it gets the key of no part', async (t) => {
  const { open, found, store } = await delayKeys(t)
  await found.close()
  await reportsIncompleteHistory({ open, store })
})

test('a recovered device reports an incomplete history if it has no space to keep a part', async (t) => {
  const { open, recoveryKey, stores } = await restoreWithNewerKey(t)
  const { under } = State.prototype
  const full = { facts: { bytes: 'A'.repeat(8 * 1024 * 1024) }, came: Date.now() }
  t.mock.method(State.prototype, 'under', function (prefix) {
    return prefix === 'locked/' ? [['other', full]] : under.call(this, prefix)
  })
  const { found, store, phoneStore } = await recoverBeforeRepeat(t, { open, recoveryKey, stores })
  await found.close()
  await until(async () => !(await isStored(phoneStore, 'repeatHandover')))
  await reportsIncompleteHistory({ open, store })
})

test('a recovered device gets a message that is resent after it has deleted the recovery key', async (t) => {
  const { open, backUp, restore } = await start(t)
  const [authorStore, store] = [memoryStore(), memoryStore()]
  const [author, lost] = await Promise.all([open({ store: authorStore }), open()])
  const recoveryKey = await lost.makeRecoveryKey({ history: true })
  await lost.close()
  backUp()
  t.mock.method(Prover.prototype, 'ask', () => {})
  await author.send(lost.permalink, 'resent')
  await author.close()
  await restore()
  const found = await open({ store, recoveryKey })
  await until(async () => (await rowsOf(store, 'reading'))[0].every(({ isOnPaper }) => !isOnPaper))
  await (await open({ store: authorStore })).send(found.permalink, 'new')
  await Promise.all([has(found, 'resent'), has(found, 'new')])
  assert.deepEqual(found.missing, [])
})

test('an unchanged account snapshot is saved again after a restore without files, and only then', async (t) => {
  const { open, backUp, restore } = await start(t)
  const store = memoryStore()
  const phone = await open({ store })
  await phone.setContact(phone.permalink, 'Me')
  const recoveryKey = await phone.makeRecoveryKey()
  await phone.close()
  const revision = await revisionIn(store)
  await (await open({ store })).close()
  assert.equal(await revisionIn(store), revision)
  backUp('--without-files')
  await restore()
  const again = await open({ store })
  await until(async () => (await revisionIn(store)) > revision)
  await again.close()
  assert.equal((await open({ recoveryKey })).contacts.length, 1)
})
