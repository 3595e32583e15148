// What a recovery key restores after the cluster has been restored from a backup.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { memoryStore } from 'signet-client'
import { Prover } from '../src/prover.js'
import { has, rowsOf, texts } from './messengers.js'
import { closeWhenProved, start } from './restores.js'
import { until } from './support.js'

const revisionIn = async (store) => JSON.parse((await store.load()).account).revision

/** Anna has two devices. The first makes a recovery key with history after a backup, and the cluster is restored from that. */
async function restoreWithNewerKey(t) {
  const { open, backUp, restore } = await start(t)
  const stores = [memoryStore(), memoryStore(), memoryStore()]
  const [ben, phone] = await Promise.all(stores.slice(0, 2).map((store) => open({ store, marks: false })))
  const laptop = await open({ store: stores[2], identity: await phone.addDevice(), marks: false })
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
