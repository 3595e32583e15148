// Where the clock and the random sources of Node.js take their values from, and what a replay is compared with.
import assert from 'node:assert/strict'
import crypto, { randomBytes, randomUUID, webcrypto } from 'node:crypto'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { Bot, type Context, type Handler } from 'signet-bot'
import { witnessTurn } from '../src/witness.js'
import { DEADLINE, GO, Invocation, makeTurn } from './protocol-support.js'

/** As `uuid` and `lodash` keep them. */
const kept = { randomUUID, random: Math.random, now: Date.now }
const YEAR_2020 = Date.UTC(2020, 0)

const invoke = (handler: Handler) => new Invocation(new Bot('subject').on('text', handler))
const replyOf = async (handler: Handler, fields = {}) =>
  (await invoke(handler).turn({ ...GO, ...fields })).send?.[0]?.text

test('an async handler takes the clock from its turn', async () => {
  const format = new Intl.DateTimeFormat('en', { year: 'numeric', timeZone: 'UTC' })
  class Moment extends Date {}
  const reply = await replyOf(async (c) => {
    const times = [Date.now(), kept.now(), +new Date(), +new Moment(), Date.parse(Date()), +new Date(5)]
    c.reply([...times, format.format(), format.formatToParts()[0]?.value].join())
  })
  assert.equal(reply, '1000,1000,1000,1000,1000,5,1970,1970')
  assert.ok(new Moment() instanceof Moment && new Date().constructor === Date && Date.now() > YEAR_2020)
})

test('random numbers and UUIDs depend only on the seed, and leave c.random unchanged', async () => {
  const draw = async (c: Context) => {
    const uuids = [randomUUID(), kept.randomUUID(), crypto.randomUUID(), webcrypto.randomUUID()]
    c.replyObject('Drawn', [uuids, Array.from({ length: 9 }, kept.random), c.random()])
  }
  const reply = await replyOf(draw)
  const [uuids, numbers, ofContext]: [string[], number[], number] = JSON.parse(reply ?? '')
  assert.equal(await replyOf(draw), reply)
  assert.ok(!(await replyOf(draw, { seed: '00' }))?.includes(String(uuids[0])))
  assert.equal(new Set([...uuids, ...numbers, ofContext]).size, 14)
  for (const uuid of uuids) assert.match(uuid, /^[\da-f]{8}-[\da-f]{4}-4[\da-f]{3}-[89ab][\da-f]{3}-[\da-f]{12}$/)
  assert.ok(numbers.every((each) => each >= 0 && each < 1))
  assert.equal(await replyOf((c) => c.reply(String(c.random()))), String(ofContext))
})

test('a step sees the values of its handler, and gets real ones itself', async () => {
  const order = async (c: Context, id: string) => {
    c.reply(id)
    await c.run('charge', () => [id, Date.now() > YEAR_2020, randomBytes(1).length])
  }
  for (const handler of [async (c: Context) => order(c, randomUUID()), (c: Context) => order(c, randomUUID())]) {
    const invocation = invoke(handler)
    const id = (await invocation.turn(GO)).send?.[0]?.text
    assert.equal((await invocation.step()).mail?.[0]?.text, JSON.stringify([id, true, 1]))
  }
})

test('a plain function and a query use the system, and the witness reports only that', async () => {
  const read = (c: Pick<Context, 'reply'>) => c.reply(String(Date.now() > YEAR_2020 && randomBytes(1).length))
  assert.equal(await replyOf(read), '1')
  const query = makeTurn(0, { query: 'read', mail: { kind: 'call', actor: '', type: 'text' } })
  assert.equal((await new Bot('subject').onQuery('read', async (c) => read(c)).turn(query)).mail?.[0]?.text, '1')
  const cases: [Handler, string | undefined][] = [
    [read, 'it is not deterministic'],
    [async () => performance.now(), 'it is not deterministic'],
    [async () => [new Date(), Math.random()], undefined],
    [(c) => c.sleep(Date.now()), undefined]
  ]
  for (const [handler, error] of cases)
    assert.equal((await witnessTurn(invoke(handler).program, makeTurn(1, GO))).error, error)
})

test('entropy fails the turn once, at its line, and a pool is filled even so', async () => {
  const pool = new Uint8Array(32)
  const sources = [
    () => randomBytes(16),
    () => crypto.randomInt(5),
    () => crypto.generateKeyPairSync('ed25519'),
    () => crypto.randomFillSync(new Uint8Array(4)),
    () => crypto.getRandomValues(new Uint8Array(4)),
    () => webcrypto.getRandomValues(pool)
  ]
  for (const source of sources) {
    const { error = '', trace = '', rule } = await invoke((c) => c.sleep(String(source()).length)).turn(GO)
    assert.match(error, /system's entropy.*c\.run/)
    assert.match(trace, /determinism\.test\.[jt]s:\d+/)
    assert.equal(rule?.attempts, 1)
  }
  pool.fill(0)
  await invoke(async () => webcrypto.getRandomValues(pool)).turn(GO)
  assert.ok(pool.some((byte) => byte > 0))
})

test('a module that a handler loads gets real values', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'signet-'))
  const [required, imported] = [join(directory, 'a.cjs'), join(directory, 'b.mjs')]
  writeFileSync(required, 'exports.loaded = Date.now()')
  writeFileSync(imported, 'export const loaded = Date.now()')
  const reply = await replyOf(async (c) => {
    const modules = [createRequire(import.meta.url)(required), await import(imported)]
    c.reply([...modules.map(({ loaded }) => loaded > YEAR_2020), Date.now()].join())
  })
  rmSync(directory, { recursive: true })
  assert.equal(reply, 'true,true,1000')
})

test('other output in a replay stops a step, unless the journal is from 0.4.0 or from another release', async () => {
  const outputs: ((c: Context, text: string) => void)[] = [
    (c, text) => c.reply(text),
    (c, text) => c.remind('later', 1, text),
    (c, text) => c.table('rows').put(1, text),
    (c, text) => (c.state = text)
  ]
  for (const output of outputs) {
    let runs = 0
    const invocation = invoke(async (c) => {
      output(c, String(runs++))
      await c.sleep(1)
      await c.run('charge', () => 'charged')
    })
    ;(invocation.program as Bot).on('timer:', () => {})
    await invocation.turn(GO)
    assert.match((await invocation.turn(DEADLINE)).error ?? '', /other messages/)
    const moved = await invocation.turn({ ...DEADLINE, moved: true })
    assert.equal((await invocation.step()).mail?.[0]?.text, 'charged')

    const [first, second] = invocation.journal
    assert.ok(first && second && moved.outside)
    second.request = JSON.stringify({ ...JSON.parse(second.request), outside: [] })
    assert.match((await invocation.step()).error ?? '', /other messages/)
    first.fingerprint = first.fingerprint.split(' ', 2).join(' ')
    assert.equal((await invocation.step()).mail?.[0]?.text, 'charged')
  }
})

test('a dialogue that is not pinned may be reworded', async () => {
  const invocation = invoke(async (c) => c.ask('Name?'))
  await invocation.turn(GO)
  invocation.program = invoke(async (c) => c.reply(await c.ask('Your name?'))).program
  assert.equal((await invocation.turn(GO)).send?.[0]?.text, 'go')
})
