// What a client remembers, and what it must not believe.
import assert from 'node:assert/strict'
import { appendFileSync, mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, test } from 'node:test'
import { setImmediate as afterInput } from 'node:timers/promises'
import { fileStore } from '../src/file-store.js'
import { State } from '../src/state.js'

const directory = mkdtempSync(join(tmpdir(), 'signet-js-'))
after(() => rmSync(directory, { recursive: true }))
let files = 0
const fresh = () => join(directory, String(++files), 'store')

/** Opens the file, does this with what it holds, and closes it. */
async function using (path, use) {
  const state = await State.open(fileStore(path))
  try {
    return await use(state)
  } finally {
    await state.close()
  }
}

test('what was saved is there again; what was forgotten is not', async () => {
  const path = fresh()
  await using(path, async (state) => {
    await state.save({ a: { n: 1 }, 'out/2': 'two', 'out/1': 'one' })
    await state.save({ a: { n: 2 }, 'out/1': null })
  })
  await using(path, (state) => {
    assert.deepEqual(state.get('a'), { n: 2 })
    assert.deepEqual(state.under('out/'), [['2', 'two']])
    assert.equal(state.get('b'), undefined)
  })
  assert.equal(statSync(path).mode & 0o777, 0o600)
})

test('a write that a crash has torn never happened; one that is damaged is not passed over', async () => {
  const path = fresh()
  await using(path, (state) => state.save({ a: 1 }))
  appendFileSync(path, '{"a":"2","b":')
  await using(path, async (state) => {
    assert.equal(state.get('a'), 1)
    await state.save({ b: 3 })
  })
  await using(path, (state) => assert.equal(state.get('b'), 3))
  writeFileSync(path, 'no json\n' + readFileSync(path, 'utf8'))
  await assert.rejects(using(path, () => {}), { code: 'store_damaged' })
})

test('a store of a later format, or a file that is no store, is refused and left unchanged', async () => {
  const path = fresh()
  await using(path, () => {})
  const cases = [['{"format":"2"}\nanything else\n', 'store_too_new'], ['{"a":"1"}\n{"format":"2"}\n', 'store_too_new'], ['no line end', 'store_damaged']]
  for (const [text, code] of cases) {
    writeFileSync(path, text)
    await assert.rejects(using(path, () => {}), { code })
    assert.equal(readFileSync(path, 'utf8'), text)
  }
  const calls = []
  const custom = { load: async () => ({ format: '2' }), write: async () => calls.push('write'), close: async () => calls.push('close') }
  await assert.rejects(State.open(custom), { code: 'store_too_new' })
  assert.deepEqual(calls, ['close'])
})

test('one process owns a store; an owner that has died does not', async () => {
  const path = fresh()
  await using(path, () => assert.rejects(using(path, () => {}), { code: 'store_in_use' }))
  writeFileSync(`${path}.lock`, JSON.stringify({ pid: process.pid, started: 'before the last start of this machine' }))
  await using(path, (state) => state.save({ a: 1 }))
})

test('the file does not grow for ever', async () => {
  const path = fresh()
  const large = 'x'.repeat(1024 * 1024)
  await using(path, async (state) => {
    for (let i = 0; i < 40; ++i) await state.save({ a: large, last: i })
  })
  assert.ok(statSync(path).size < 20 * 1024 * 1024)
  await using(path, (state) => assert.equal(state.get('last'), 39))
})

test('a shared row is stored with the other changes, and an empty save waits for the write that is under way', async () => {
  const writes = []
  const { promise: synced, resolve: sync } = Promise.withResolvers()
  const state = await State.open({ load: async () => ({}), write: (changes) => writes.push(changes) && synced, close: async () => {} })
  state.share('a', { n: 1 })
  state.set({ b: 2 })
  await afterInput()
  assert.deepEqual([writes, state.peek('a'), state.get('a')], [[{ a: '{"n":1}', b: '2' }], { n: 1 }, { n: 1 }])
  assert.equal(await Promise.race([state.save({}), afterInput('waiting')]), 'waiting')
  sync()
  await state.save({ a: null })
  assert.equal(state.peek('a'), undefined)
})

test('changes that come while the store writes go into one write, in order, and nothing follows a failed one', async () => {
  const writes = []
  let fail = false
  const state = await State.open({
    load: async () => ({}),
    write: async (changes) => {
      if (fail) throw new Error('no space')
      writes.push(changes)
    },
    close: async () => {}
  })
  await Promise.all([1, 2, 3].map((a) => state.save({ a })))
  await state.save({})
  assert.deepEqual(writes, [{ a: '3' }])
  fail = true
  await assert.rejects(state.save({ a: 4 }), { code: 'store_failed' })
  fail = false
  await assert.rejects(state.save({ a: 5 }), { code: 'store_failed' })
  assert.equal(writes.length, 1)
})
