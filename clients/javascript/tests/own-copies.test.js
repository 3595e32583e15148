// The copy of a message for its author's other devices leaves in the batch of that message.
import assert from 'node:assert/strict'
import { after, before, test } from 'node:test'
import { Connection } from '../src/connection.js'
import { readReceipt } from '../src/envelope.js'
import { Prover } from '../src/prover.js'
import { Sender } from '../src/sender.js'
import { has, messengers, texts } from './messengers.js'
import { start as startAlone } from './restores.js'
import { Node, next, until } from './support.js'

let node
before(async () => (node = await Node.start()))
after(() => node.end())

async function start(t) {
  const open = messengers(t, node)
  const [phone, friend] = [await open({ marks: false }), await open({ marks: false })]
  const laptop = await open({ identity: await phone.addDevice(), marks: false })
  await next(laptop, 'history')
  return { open, phone, laptop, friend }
}

test('the other devices have what the recipient has, although the sender never hears of the outcome', async (t) => {
  const { phone, laptop, friend } = await start(t)
  const { publish } = Connection.prototype
  const lost = t.mock.method(Connection.prototype, 'publish', async function (topic, payload) {
    const answer = await publish.call(this, topic, payload)
    if (topic !== 'outbox') return answer
    lost.mock.restore()
    return this.ended.then((error) => Promise.reject(error))
  })
  phone.send(friend.permalink, 'I accept').catch(() => {})
  await Promise.all([has(friend, 'I accept'), has(laptop, 'I accept')])
  const placeAt = (me) => me.history().map(({ link, index, n }) => ({ link, index, n }))
  assert.deepEqual([placeAt(laptop), texts(phone)], [placeAt(friend), []])
})

test('every message of a long queue shares its batch with its copy, and has only one', async (t) => {
  const { phone, laptop, friend } = await start(t)
  const receipts = t.mock.method(Sender.prototype, 'takeReceipt').mock
  const all = Array.from({ length: 100 }, (_, i) => `${i} ${'x'.repeat(i % 10 === 0 ? 20000 : 10)}`)
  await Promise.all(all.map((text) => phone.send(friend.permalink, text)))
  await has(laptop, all.at(-1))
  const sizes = receipts.calls.map((call) => readReceipt(call.arguments[0]).outcomes.length)
  assert.deepEqual([sizes.filter((size) => size % 2 === 1), sizes.reduce((sum, size) => sum + size)], [[], 200])
  assert.deepEqual([texts(laptop), texts(phone)], [all, all])
})

test('the copy of a message that the cluster refuses is withdrawn', async (t) => {
  const { phone, laptop, friend } = await start(t)
  await phone.send(friend.permalink, 'accepted')
  const withdrawn = next(laptop, 'deleted')
  await assert.rejects(phone.send('ab'.repeat(32), 'refused', { privacy: 'off' }), { code: 'not_for_here' })
  await withdrawn
  await until(() => phone.pending === 0)
  assert.deepEqual([texts(laptop), texts(phone)], [['accepted'], ['accepted']])
})

test('a message stays in the history if a restore has lost its file', async (t) => {
  const { open, backUp, restore } = await startAlone(t)
  const [author, friend] = [await open({ marks: false }), await open({ marks: false })]
  await author.makeRecoveryKey({ history: true })
  backUp()
  t.mock.method(Prover.prototype, 'take', () => {})
  await author.send(friend.permalink, new File(['12 mg'], 'chart.txt'), { text: 'chart' })
  const refused = next(author, 'outcome')
  await restore()
  assert.equal((await refused).error.code, 'file_missing')
  await author.send(friend.permalink, 'later')
  await author.catchUp()
  assert.deepEqual(texts(author), ['chart', 'later'])
})
