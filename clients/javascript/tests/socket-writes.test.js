// The bytes that reach the socket, and when.
import assert from 'node:assert/strict'
import { Writable } from 'node:stream'
import { test } from 'node:test'
import { setImmediate as afterInput } from 'node:timers/promises'
import { generate } from 'mqtt-packet'
import { join } from '../src/crypto.js'
import { publishHeader } from '../src/publish-header.js'
import { GatheredWrites } from '../src/socket-writes.js'

function gathering({ isStalled = false } = {}) {
  const written = []
  const stream = new Writable({
    highWaterMark: 4,
    write(chunk, _, done) {
      written.push(String(chunk))
      if (!isStalled) done()
    }
  })
  return { written, stream, writes: new GatheredWrites(stream) }
}

test('a PUBLISH has the same bytes as that of MQTT.js, around each step of its length field', () => {
  const topic = 'signet/v1/outbox'
  const sizes = [24, 128, 16384, 2097152].flatMap((step) => Array.from({ length: 8 }, (_, i) => step - 24 + i))
  for (const payload of sizes.map((size) => Buffer.alloc(size, 7))) {
    for (const messageId of [undefined, 1, 256, 65535]) {
      const packet = { cmd: 'publish', topic, payload, messageId, qos: messageId ? 1 : 0 }
      const ours = join(publishHeader(topic, payload.length, messageId), payload)
      assert.ok(generate(packet, { protocolVersion: 5 }).equals(ours), `${payload.length} bytes, id ${messageId}`)
    }
  }
})

test('a PUBACK waits for the next packets, and all leave in one write and in order', async () => {
  const { written, stream, writes } = gathering()
  writes.noteDelivery(100)
  writes.notePacket({ cmd: 'puback' })
  stream.write('puback ')
  writes.send(join('header '), join('payload '))
  writes.notePacket({ cmd: 'pingreq' })
  stream.write('ping')
  assert.deepEqual(written, [])
  await afterInput()
  assert.deepEqual(written, ['puback header payload ping'])
})

test('a DISCONNECT is not held, and follows the packets that were', () => {
  const { written, stream, writes } = gathering()
  writes.send(join('header '), join('payload'))
  writes.notePacket({ cmd: 'disconnect' })
  stream.write('disconnect')
  assert.deepEqual(written, ['header payload', 'disconnect'])
})

test('MQTT.js learns that the socket is full, so that it stops reading', () => {
  const { stream, writes } = gathering({ isStalled: true })
  writes.noteDelivery(100)
  assert.equal(stream.write('puback'), true)
  writes.flush()
  writes.noteDelivery(100)
  assert.equal(stream.write('puback'), false)
  writes.flush()
})
