// A device publishes its key before it first logs in with it. A join that ends in between must not leave a device that nobody has.
import assert from 'node:assert/strict'
import { after, before, test } from 'node:test'
import { SignetError, memoryStore } from 'signet-client'
import { Directory } from '../src/directory.js'
import { messengers } from './messengers.js'
import { Node } from './support.js'

let node
before(async () => (node = await Node.start()))
after(() => node.end())

/** Opens the store, and fails for good as soon as the node has the new device's key. */
async function interruptJoin(t, open, options) {
  const { publish } = Directory.prototype
  const { mock } = t.mock.method(Directory.prototype, 'publish', async function (connection, ...values) {
    await publish.call(this, connection, ...values)
    throw connection.drop(new SignetError('store_failed', 'The disk is full'))
  })
  await assert.rejects(open(options), { code: 'store_failed' })
  mock.restore()
}

const devicesOf = async (me) => (await me.listDevices()).filter(({ kind }) => kind === 'device').map(({ key }) => key)

for (const [first, second] of [
  ['recoveryKey', 'recoveryKey'],
  ['recoveryKey', 'identity'],
  ['identity', 'recoveryKey']
])
  test(`an interrupted join with ${first} and another with ${second} add one device`, async (t) => {
    const open = messengers(t, node)
    const [phone, store] = [await open(), memoryStore()]
    const secrets = { recoveryKey: await phone.makeRecoveryKey(), identity: await phone.addDevice() }
    await interruptJoin(t, open, { store, [first]: secrets[first] })
    assert.equal((await devicesOf(phone)).length, 2)
    const laptop = await open({ store, [second]: secrets[second] })
    assert.deepEqual(await devicesOf(phone), [phone.device, laptop.device])
  })

test('a store of another identity can be told from a mistyped recovery key', async (t) => {
  const open = messengers(t, node)
  const store = memoryStore()
  await (await open({ store })).close()
  const recoveryKey = await (await open()).makeRecoveryKey()
  await assert.rejects(open({ store, recoveryKey }), { code: 'invalid_argument', reason: 'other_identity' })
  await assert.rejects(
    open({ store, recoveryKey: recoveryKey.slice(1) }),
    ({ code, reason }) => code === 'invalid_argument' && reason === undefined
  )
})
