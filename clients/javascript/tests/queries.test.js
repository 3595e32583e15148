// Read-only queries of a bot, on a real node.
import assert from 'node:assert/strict'
import { after, before, test } from 'node:test'
import { fileURLToPath } from 'node:url'
import { SignetError } from 'signet-client'
import { Connection } from '../src/connection.js'
import { Node, next, peopleAt } from './support.js'

let node
let bot
before(async () => {
  node = await Node.start()
  const program = fileURLToPath(new URL('../../../tests/system/bots/inquirer.py', import.meta.url))
  bot = JSON.parse(await node.run(['bot', 'deploy', program, '--data', node.path('data'), '--json'])).identity
})
after(() => node.end())

test('a query sees the state behind a reply, and goes to the actor that it names', async (t) => {
  const me = await peopleAt(t, node)()
  const reply = next(me, 'message')
  await me.send(bot, JSON.stringify({ state: 'kept', send: [{ text: 'done' }] }), { privacy: 'off' })
  await reply
  assert.equal(await me.query(bot, 'state'), '"kept"')
  assert.equal(await me.query(bot, 'asker'), me.permalink)
  assert.equal(await me.query(bot, 'echo', { text: 'grüß\n}\n', actor: 'cell/x' }), 'cell/x grüß\n}\n')
})

test('more queries than a node takes at once are all answered', async (t) => {
  const me = await peopleAt(t, node)()
  const texts = Array.from({ length: 50 }, (_, number) => String(number))
  const replies = await Promise.all(texts.map((text) => me.query(bot, 'echo', { text })))
  assert.deepEqual(replies, texts)
})

test('each way to fail has its code', async (t) => {
  const me = await peopleAt(t, node)()
  await assert.rejects(me.query(bot, 'refuse', { text: 'No.' }), { code: 'query_refused', refusal: 'No.' })
  await assert.rejects(me.query(bot, 'crash'), { code: 'query_failed' })
  await assert.rejects(me.query(bot, 'absent'), { code: 'not_found', message: /has no query "absent"/ })
  await assert.rejects(me.query(bot, 'only', { actor: 'cell/x' }), { code: 'not_found', message: /open_to_clients/ })
  await assert.rejects(me.query(bot, 'named', { actor: 'cell/x' }), { code: 'not_authorized', message: /allow-client/ })
  for (const options of [{ actor: `user/${bot}` }, { text: 'x'.repeat(16000) }, { text: 1 }])
    await assert.rejects(me.query(bot, 'echo', options), { code: 'invalid_argument' })
})

test('a query waits for the connection', async (t) => {
  const me = await peopleAt(t, node)()
  await node.kill()
  const reply = me.query(bot, 'echo', { text: 'again' })
  await node.start()
  assert.equal(await reply, 'again')
})

test('a query is repeated if the client ends its connection, as it does after a restore', async (t) => {
  const me = await peopleAt(t, node)()
  const { mock } = t.mock.method(Connection.prototype, 'askUntil')
  mock.mockImplementationOnce(function () {
    return Promise.reject(this.drop(new SignetError('withheld', 'The inbox has changed')))
  })
  assert.equal(await me.query(bot, 'echo', { text: 'again' }), 'again')
  assert.equal(mock.calls.filter((call) => call.arguments[1] === 'query').length, 2)
})

test('the progress of a step arrives as its own event', async (t) => {
  const program = fileURLToPath(new URL('../../../tests/system/support/desk_bot.py', import.meta.url))
  const desk = JSON.parse(await node.run(['bot', 'deploy', program, '--data', node.path('data'), '--json'])).identity
  const me = await peopleAt(t, node)()
  const progress = next(me, 'progress')
  const { link } = await me.send(desk, 'progress 1', { privacy: 'off' })
  assert.deepEqual(await progress, { bot: desk, replyTo: link, text: 'half' })
})
