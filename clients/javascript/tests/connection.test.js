import assert from 'node:assert/strict'
import { once } from 'node:events'
import { createServer } from 'node:net'
import test from 'node:test'
import { Connection } from '../src/connection.js'
import { random, ready } from '../src/crypto.js'

test('a refused subscription is no success', async (t) => {
  await ready()
  // CONNACK, then a SUBACK that grants two of three.
  const server = createServer((socket) => socket.on('error', () => {}).on('data', (packet) => {
    socket.write(Uint8Array.from(packet[0] === 0x10 ? [0x20, 3, 0, 0, 0] : [0x90, 6, packet[2], packet[3], 0, 1, 0x87, 1]))
  })).listen(0, '127.0.0.1')
  await once(server, 'listening')
  const connection = Object.assign(new Connection(), { nodeKey: random(32) })  // as if it had been proved
  t.after(() => {
    connection.drop(new Error('over'))
    server.close()
  })
  const login = { permalink: random(32), device: { publicKey: random(32) }, clientId: 'c' }
  await assert.rejects(connection.open(`mqtt://127.0.0.1:${server.address().port}`, { login, on: {} }), /refuses a subscription \(0x87\)/)
})
