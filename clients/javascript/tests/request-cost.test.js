// What one request to a bot and its reply cost the client, on a real node.
import assert from 'node:assert/strict'
import { after, before, test } from 'node:test'
import { fileURLToPath } from 'node:url'
import WebSocket from 'ws'
import { Connection } from '../src/connection.js'
import { fileStore } from '../src/file-store.js'
import { memoryStore } from '../src/state.js'
import { Node, next, peopleAt } from './support.js'

const requests = 10
let node
let bot
before(async () => {
  node = await Node.start()
  const program = fileURLToPath(new URL('../../../bots/python/counter.py', import.meta.url))
  bot = JSON.parse(await node.run(['bot', 'deploy', program, '--data', node.path('data'), '--json'])).identity
})
after(() => node.end())

async function ask(me) {
  const [reply] = await Promise.all([next(me, 'message'), me.send(bot, '1')])
  return reply.text
}

/** A client that has met the bot. It has a listener throughout, as an application would. */
async function acquainted(t, options = {}) {
  const me = await peopleAt(t, node)(options)
  me.on('message', () => {}).on('clear', () => {})
  await ask(me)
  return me
}

/** Returns the function that sets the clock by which the client measures intervals. */
function stopClock(t) {
  const began = performance.now()
  let passedMs = 0
  t.mock.method(performance, 'now', () => began + passedMs)
  return (/** @type {number} */ ms) => (passedMs = ms)
}

test('the keys of a bot are not asked for before every request, but again after five seconds', async (t) => {
  const setClock = stopClock(t)
  const me = await acquainted(t)
  const asked = t.mock.method(Connection.prototype, 'ask')
  for (let count = 2; count <= requests; ++count) assert.equal(await ask(me), `${count} ${count}`)
  assert.equal(asked.mock.callCount(), 0)
  setClock(5001)
  await ask(me)
  assert.equal(asked.mock.callCount(), 1)
})

test('the keys of a person are asked for before every message', async (t) => {
  const [me, other] = [await acquainted(t), await acquainted(t)]
  await me.send(other.permalink, 'first')
  const asked = t.mock.method(Connection.prototype, 'ask')
  await me.send(other.permalink, 'second')
  assert.equal(asked.mock.callCount(), 1)
})

test('a request, a PUBACK and an acknowledgement take at most one WebSocket frame each', async (t) => {
  stopClock(t)
  const me = await acquainted(t)
  const frames = t.mock.method(WebSocket.prototype, 'send')
  for (let count = 0; count < requests; ++count) await ask(me)
  assert.ok(frames.mock.callCount() >= requests && frames.mock.callCount() <= 3 * (requests + 1))
})

test('a request is stored in one write together with the reply before it', async (t) => {
  const store = fileStore(node.path('user.store'))
  const writes = t.mock.method(store, 'write')
  const me = await peopleAt(t, node)({ store, privacy: 'off' })
  await new Promise((resolve) => {
    let replies = 0
    me.on('message', () => void (++replies < requests ? me.send(bot, '1') : resolve()))
    me.send(bot, '1')
  })
  const isRequest = ([key, text]) => key.startsWith('out/') && text !== null
  const written = writes.mock.calls.map((call) => call.arguments[0])
  const withPosition = written.filter((changes) => changes.inbox && Object.entries(changes).some(isRequest))
  assert.equal(withPosition.length, requests - 1)
})

test('a request to a known bot is stored once before it is sent, also in a store that writes at once', async (t) => {
  stopClock(t)
  const store = memoryStore()
  const me = await acquainted(t, { store })
  const writes = t.mock.method(store, 'write')
  await ask(me)
  const rows = writes.mock.calls.flatMap((call) => Object.entries(call.arguments[0]))
  assert.equal(rows.filter(([key, text]) => key.startsWith('out/') && text !== null).length, 1)
})

test('at its start, the client sends independent requests without waiting for their answers', async (t) => {
  const store = node.path('returning.store')
  await (await acquainted(t, { store })).close()
  const events = []
  for (const name of ['ask', 'request']) {
    const original = Connection.prototype[name]
    t.mock.method(Connection.prototype, name, function (...args) {
      events.push(name)
      return original.apply(this, args).finally(() => events.push('answer'))
    })
  }
  const { open } = Connection.prototype
  t.mock.method(Connection.prototype, 'open', async function (...args) {
    await open.apply(this, args)
    events.push(await Promise.race([this.subscribed, 'subscribing']))
  })
  await acquainted(t, { store })
  assert.match(events.join(' '), /^subscribing ask answer request request request /)
})
