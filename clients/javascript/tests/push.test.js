// Web Push from one node. tests/system/cluster/test_javascript_cluster.py covers a failover.
import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { join } from 'node:path'
import { test } from 'node:test'
import { memoryStore } from 'signet-client'
import { temporaryDirectory } from './history-support.js'
import { has } from './messengers.js'
import { contact, pushService } from './push-service.js'
import { start } from './restores.js'
import { until } from './support.js'

async function startWithPush(t) {
  const directory = temporaryDirectory(t)
  const request =
    'req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=push -out cert.pem -keyout key.pem'
  execFileSync('openssl', [...request.split(' '), '-addext', 'subjectAltName=IP:127.0.0.1,IP:127.0.0.2'], {
    cwd: directory,
    stdio: 'ignore'
  })
  const [service, unlisted, ungranted] = [
    await pushService(directory),
    await pushService(directory),
    await pushService(directory, 0, '127.0.0.2')
  ]
  t.after(() => [service, unlisted, ungranted].forEach((each) => each.close()))
  const started = await start(t, {
    SIGNET_PUSH_HOSTS: `${service.host},${ungranted.host}`,
    SIGNET_PUSH_ADDRESSES: '127.0.0.1',
    SIGNET_PUSH_CONTACT: contact,
    SIGNET_PUSH_DELAY_MS: '100',
    SSL_CERT_FILE: join(directory, 'cert.pem')
  })
  const { node, open } = started
  const admin = (...args) => node.run([...args, '--data', node.path('data')])
  const status = async () => JSON.parse(await admin('status', '--json'))
  const sender = await open()
  /** A closed device with a subscription. */
  async function sleeper(options, ...answers) {
    const store = memoryStore()
    const me = await open({ store, ...options })
    const endpoint = await service.subscribe(me, ...answers)
    await me.close()
    return Object.assign(endpoint, { me, store, write: () => sender.send(me.permalink, 'hello') })
  }
  const witness = await sleeper()
  /** Devices are checked in order, so a push that was due earlier has been sent when this resolves. */
  async function settle() {
    for (let round = 0; round < 3; ++round) {
      const before = witness.pushes.length
      await witness.write()
      await until(() => witness.pushes.length > before)
    }
  }
  const secretsInLog = async () =>
    (await node.run(['log', node.path('data'), '--json'])).match(/"secret_bytes":[1-9]/g).length - 1
  return { ...started, service, unlisted, ungranted, admin, status, sender, sleeper, settle, secretsInLog }
}

test('messages and posts of others wake a device, and control messages do not', async (t) => {
  const { open, sender, sleeper, settle, node } = await startWithPush(t)
  const laptop = await open()
  const { pushes, write, subscription } = await sleeper({ identity: await laptop.addDevice() })
  const { id } = await sender.createGroup('Team', [laptop.permalink])
  await sender.changeGroup(id, { promote: [laptop.permalink], name: 'Crew' })
  await until(() => laptop.groups.length === 1)
  await Promise.all([
    laptop.send(sender.permalink, 'own'),
    laptop.send(id, 'own post'),
    has(sender, 'own'),
    has(sender, 'own post')
  ])
  for (const message of sender.history()) message.markRead()
  await until(() => laptop.history().every(({ marks }) => marks.length === 2))
  await settle()
  assert.deepEqual(pushes, [])

  await Promise.all([write(), write(), write()])
  await settle()
  assert.deepEqual(pushes.map(Object.keys), [['position']])
  await sender.send(id, 'a post')
  await until(() => pushes.length === 2)
  const log = await node.run(['log', node.path('data'), '--json', '--contents'])
  assert.ok(log.includes('push_changed') && !log.includes(subscription.endpoint.slice(-32)))
  assert.throws(() => execFileSync('grep', ['-rqF', subscription.endpoint.slice(-32), node.path('data')]))
})

test('the answers of a push service, and the hosts that the node must not contact', async (t) => {
  const { open, sender, sleeper, settle, status, service, unlisted, ungranted, secretsInLog } = await startWithPush(t)
  const all = await Promise.all([
    sleeper({}, [410]),
    sleeper({}, [429, { 'retry-after': '1' }], [503]),
    sleeper({}, [429, { 'retry-after': '3600' }]),
    sleeper({}, [307, { location: `https://${unlisted.host}/` }])
  ])
  const [gone, busy, limited] = all
  const other = await open({ messenger: false })
  await assert.rejects(unlisted.subscribe(other), { code: 'not_authorized', message: /push\.hosts/ })
  const offCurve = { ...gone.subscription.keys, p256dh: Buffer.alloc(65, 4).toString('base64url') }
  for (const wrong of [
    undefined,
    { ...gone.subscription, keys: offCurve },
    { ...gone.subscription, endpoint: `http://${service.host}/` }
  ])
    await assert.rejects(other.setPush(wrong), { code: 'invalid_argument' })
  await ungranted.subscribe(other)
  await Promise.all([sender.send(other.permalink, 'hello'), ...all.map(({ write }) => write())])
  await until(async () => busy.pushes.length === 3 && (await secretsInLog()) === 4)
  await Promise.all([gone.write(), limited.write()])
  await settle()
  assert.deepEqual(
    all.map(({ pushes }) => pushes.length),
    [1, 3, 1, 1]
  )
  assert.deepEqual([unlisted.connections, ungranted.connections], [0, 0])
  const { accepted, ...failures } = (await status()).pushes
  assert.deepEqual(failures, { gone: 1, retried: 3, refused: 2 })
})

test('acknowledgements, bans, removal, erasure and restores reach subscriptions', async (t) => {
  const { node, open, admin, status, sleeper, settle, secretsInLog, backUp, restore } = await startWithPush(t)
  const laptop = await open()
  const all = await Promise.all([
    sleeper({ identity: await laptop.addDevice() }),
    sleeper(),
    sleeper(),
    sleeper(),
    sleeper()
  ])
  const [removed, erased, unsubscribed, banned, reader] = all
  await reader.write()
  await until(() => reader.pushes.length === 1)
  const awake = await open({ store: reader.store })
  await has(awake, 'hello')
  await awake.close()
  await laptop.removeDevice(removed.me.device)
  await admin('member', 'ban', banned.me.permalink)
  await settle()
  await until(async () =>
    (await node.run(['log', node.path('data'), '--json']))
      .split('\n')
      .some((line) => line.includes('cursors_advanced') && line.includes(reader.me.device))
  )
  backUp()
  await admin('member', 'erase', erased.me.permalink)
  await (await open({ store: unsubscribed.store, messenger: false })).setPush(null)
  assert.equal(await secretsInLog(), 2)

  const late = await sleeper()
  await restore({ withErasures: true })
  await open({ store: late.store, messenger: false })
  await until(async () => (await secretsInLog()) === 3 && (await status()).rows.push_subscriptions === 4)
  await Promise.all([removed, unsubscribed, banned, late].map(({ write }) => write()))
  await settle()
  assert.deepEqual(
    [...all, late].map(({ pushes }) => pushes.length),
    [0, 0, 0, 0, 1, 1]
  )
  await admin('member', 'unban', banned.me.permalink)
  await banned.write()
  await until(() => banned.pushes.length === 1)
  await node.kill()
  assert.match(await node.run(['verify', node.path('data')]).finally(() => node.start()), /OK/)
})

test('Web Push is off until the operator lists hosts', async (t) => {
  const me = await (await start(t)).open()
  assert.equal(await me.pushKey(), undefined)
  await assert.rejects(me.setPush({ endpoint: 'https://127.0.0.1/', keys: { p256dh: '', auth: '' } }), {
    code: 'not_authorized'
  })
  await me.setPush(null)
})
