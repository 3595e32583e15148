import assert from 'node:assert/strict'
import { once } from 'node:events'
import { createServer } from 'node:net'
import test from 'node:test'
import { Signet, memoryStore } from 'signet-client'
import { Connection } from '../src/connection.js'
import { random, ready } from '../src/crypto.js'
import { Watch } from '../src/watch.js'

test('a refused subscription is no success', async (t) => {
  await ready()
  // CONNACK, then a SUBACK that grants two of three.
  const server = createServer((socket) =>
    socket
      .on('error', () => {})
      .on('data', (packet) => {
        socket.write(
          Uint8Array.from(packet[0] === 0x10 ? [0x20, 3, 0, 0, 0] : [0x90, 6, packet[2], packet[3], 0, 1, 0x87, 1])
        )
      })
  ).listen(0, '127.0.0.1')
  await once(server, 'listening')
  const connection = Object.assign(new Connection(), { nodeKey: random(32) }) // as if it had been proved
  t.after(() => {
    connection.drop(new Error('over'))
    server.close()
  })
  const login = { permalink: random(32), device: { publicKey: random(32) }, clientId: 'c' }
  await connection.open(`mqtt://127.0.0.1:${server.address().port}`, { login, on: {} })
  await connection.subscribed
  assert.ok(connection.isOver)
  assert.match((await connection.ended).message, /refuses a subscription \(0x87\)/)
})

test('a node that answers but is unavailable is not blamed on the URL', async (t) => {
  const server = createServer((socket) =>
    socket.on('error', () => {}).once('data', () => socket.end(Uint8Array.from([0x20, 3, 0, 0x88, 0])))
  ).listen(0, '127.0.0.1')
  await once(server, 'listening')
  const me = await Signet.open({ url: `mqtt://127.0.0.1:${server.address().port}`, store: memoryStore(), timeoutMs: 0 })
  t.after(() => me.close().then(() => server.close()))
  await new Promise((resolve) => me.on('state', resolve))
  t.mock.method(globalThis, 'setTimeout', (work) => queueMicrotask(work), { times: 1 })
  await assert.rejects(me.lookup(me.permalink), { code: 'unreachable', message: /no free space.*signet status/ })
})

test('a network that dies at any moment is noticed within 30 s', (t) => {
  let now
  let timer
  t.mock.method(performance, 'now', () => now)
  t.mock.method(globalThis, 'setTimeout', (work, ms) => (timer = { work, at: now + ms }))
  for (let diesAt = 0; diesAt < 40000; diesAt += 777) {
    now = 0
    let isDead = false
    let isPinged = false
    const watch = new Watch({
      isInFront: () => true,
      ping: () => {
        isPinged = true
      },
      onDead: () => {
        isDead = true
      }
    })
    for (watch.look(); !isDead; now += 100) {
      if (isPinged && now < diesAt) watch.heard()
      isPinged = false
      if (now === 27000 && now > diesAt) watch.count(1, false)
      if (timer.at <= now) timer.work()
    }
    assert.ok(now > diesAt && now < diesAt + 30000, `${diesAt}: ${now}`)
  }
})
