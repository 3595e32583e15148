import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { Key } from 'signet-bot'
import { failureOf, start } from './support.js'

test('a value that JSON would change fails the turn', async () => {
  const cyclic: unknown[] = []
  cyclic.push(cyclic)
  const cases: [unknown, RegExp][] = [
    [new Map(), /instance of Map/],
    [{ at: new Date(0) }, /instance of Date/],
    [[undefined], /type undefined/],
    [1n, /type bigint/],
    [NaN, /NaN/],
    [1e20, /64 bits/],
    [{ '\ud800': 1 }, /surrogate/],
    [cyclic, /contains itself/],
    [{ $bytes: '' }, /\$bytes/]
  ]
  for (const [value, error] of cases) {
    assert.match(await failureOf((c) => (c.state = value)), error)
    assert.match(await failureOf((c) => c.table('rows').put('key', value)), error)
  }
})

test('an effect whose result cannot be recorded fails the turn although the handler catches errors', async () => {
  assert.match(await failureOf((c) => c.effect('date', () => new Date(0)).catch(() => {})), /instance of Date/)
})

test('a text that was cut inside a character is still sent', async () => {
  const half = '😀'.slice(0, 1)
  await start((c) => c.reply(half)).alice.got('\ufffd')
  await start((c) => c.refuse(half)).alice.gotObject('Refusal', { sentence: '\ufffd' })
})

test('falsy states and rows are kept', async () => {
  for (const value of [0, '', false]) {
    const { alice } = start(async (c) => {
      c.state = value
      c.table('rows').put('key', value)
      await c.sleep(0)
      c.replyObject('Values', [c.state, await c.table('rows').find('key')])
    })
    await alice.gotObject('Values', [value, value])
  }
})

test('keys come back unchanged and in the order of the node', async () => {
  const keys: Key[] = [-(2n ** 63n), -1, 0, 2 ** 53 - 1, 2n ** 64n - 1n, ['a', 2], ['a', 10], '\uffff', '😀']
  let found: Key[] = []
  const { world } = start(async (c) => {
    for (const key of [...keys].reverse()) c.table('rows').put(key, true)
    found = (await c.table('rows').all()).map(([key]) => key)
  })
  await world.settle()
  assert.deepEqual(found, keys)
})

test('a key that would not come back is refused', async () => {
  for (const key of [1.5, 2 ** 53, 2n ** 64n, 'ä'.repeat(65)])
    await start((c) => c.table('rows').put(key, true)).alice.gotObject('Refusal')
})

test('a text of twenty digits is another key than its number', async () => {
  const text = '7'.padStart(20, '0')
  const keys = [7, text, [text, 1], 8]
  const { alice } = start(async (c) => {
    const table = c.table<number>('rows')
    keys.forEach((key, place) => table.put(key, place))
    assert.deepEqual(
      await table.all(),
      keys.map((key, place) => [key, place])
    )
    assert.equal(await table.find(text), 1)
    assert.equal((await table.under(text)).length, 2)
    table.erase(text)
    assert.equal(await table.find(text), undefined)
    table.erase(text)
    c.reply((await table.all()).map(([, place]) => place).join())
  })
  await alice.got('0,2,3')
})

test('the result of a step comes back unchanged, or fails it without a repeat', async () => {
  let runs = 0
  const { alice } = start(async (c) => {
    for (const value of [undefined, null, '', 'null', Buffer.from('text'), 0, [1.5, { a: 'ü' }]])
      assert.deepEqual(await c.run('value', async () => value), value)
    await c.run('date', () => new Date(runs++)).catch((failure) => c.reply(String(failure)))
  })
  assert.match(await alice.got(), /its result has an instance of Date/)
  assert.equal(runs, 1)
})

test('checkReplay names the line that reads the clock or draws a random number', async () => {
  const { now } = Date
  for (const read of [() => Date.now(), () => new Date(), () => Math.random()])
    await assert.rejects(start(read).world.checkReplay(), /it asks .*values\.test\.js:\d+/)
  await start((c) => c.reply(new Date(c.now).toISOString() + c.random())).world.checkReplay()
  assert.equal(Date.now, now)
})
