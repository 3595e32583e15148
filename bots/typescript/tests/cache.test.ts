// Cached handlers, and the turn that continues one after its step.
import assert from 'node:assert/strict'
import { spawn, spawnSync } from 'node:child_process'
import { createInterface } from 'node:readline'
import { test } from 'node:test'
import { Bot } from 'signet-bot'
import type { JournalStep, Mail, TurnRequest, TurnResult } from '../src/protocol.js'
import { DEADLINE, GO, Invocation, makeTurn, toJournal } from './protocol-support.js'

const cache = (from: number, key = 1) => ({ key, from, drop: [] })

test('a cached handler is not replayed for a wait of any kind, and sees the state of other turns', async () => {
  let runs = 0
  const bot = new Bot<number>('subject').on('text', async (c) => {
    runs++
    for (;;) {
      await c.sleep(1)
      await c.call('box', 1, '')
      await c.ask('Next?')
      c.state = (c.state ?? 0) + 1
    }
  })
  const invocation = new Invocation(bot)
  await invocation.turn({ ...GO, cache: cache(0) })
  for (const state of [10, 20]) {
    await invocation.turn({ ...DEADLINE, cache: cache(invocation.journal.length) })
    const mail: Mail = { kind: 'answer', actor: 'box/1', type: 'text' }
    await invocation.turn({ mail, cache: cache(invocation.journal.length) })
    const result = await invocation.turn({ ...GO, state, cache: cache(invocation.journal.length) })
    assert.deepEqual([result.state, Object(result.journal).resumable], [state + 1, true])
  }
  assert.equal(runs, 1)
})

test('a cached handler is replayed if a setting that is not recorded has changed', async () => {
  const bot = new Bot('subject').on('text', async (c) => {
    const colour = c.config('colour')
    await c.sleep(1)
    c.reply(colour)
  })
  const invocation = new Invocation(bot)
  await invocation.turn({ ...GO, config: { colour: 'red' }, cache: cache(0) })
  const changed = { ...DEADLINE, config: { colour: 'blue' } }
  assert.deepEqual(await invocation.turn({ ...changed, cache: cache(1) }), { needs_journal: true })
  assert.equal((await invocation.turn({ ...changed, cache: cache(0) })).send?.[0]?.text, 'blue')
})

const PROGRAM = `
  import { Bot, CallFailed } from '${new URL('../src/index.js', import.meta.url)}'
  await new Bot('stepper').on('text', async (c) => {
    c.state = [await c.run('one', () => c.config('secret'))]
    if (c.text === 'hang') await new Promise(() => {})
    if (c.text === 'effect') await c.effect('pay', () => process.exit(1))
    c.reply([Date.now(), Math.random(), c.config('colour')].join())
    await c.run('two', () => Promise.reject(new CallFailed('No.'))).catch((error) => c.reply(error.message))
    await c.sleep(1)
  }).run()`

test('a step is followed by its turn, whose result is that of a replay', async (t) => {
  const child = spawn(process.execPath, ['--input-type=module', '--eval', PROGRAM], { stdio: ['pipe', 'pipe', 2] })
  t.after(() => child.kill())
  const lines = createInterface({ input: child.stdout as NodeJS.ReadableStream })[Symbol.asyncIterator]()
  const read = async (): Promise<TurnResult> => JSON.parse((await lines.next()).value ?? '')
  const config = { secret: 's', colour: 'red', 'signet:secrets': 'secret' }
  const ask = (request: Partial<TurnRequest>) => {
    child.stdin?.write(JSON.stringify({ config, ...request }) + '\n')
    return read()
  }
  const begin = async (text: string): Promise<JournalStep[]> => {
    const request = makeTurn(1, { message: { ...GO.message, text } })
    return [toJournal(request, await ask(request))]
  }
  const turnAfterStep = (number: number) =>
    makeTurn(number, { mail: { kind: 'answer', actor: 'signet:step/0' }, begun: true })

  await ask({ id: 7, step: 0, journal: await begin('hang'), cache: cache(0, 7), then: turnAfterStep(2) })
  await ask({ id: 8, step: 0, journal: await begin('effect'), cache: cache(0, 8), then: turnAfterStep(2) })
  assert.equal((await read()).begin, true)

  const journal = await begin('go')
  for (const from of [0, 2]) {
    const then = turnAfterStep(journal.length + 1)
    const step = await ask({ id: 9, step: 0, journal: journal.slice(from), cache: cache(from), then })
    const continued = await read()
    const request = {
      ...then,
      now_ms: then.now_ms + Number(step.continued_ms),
      mail: { ...then.mail, ...step.mail?.[0] }
    }
    request.mail.actor = 'signet:step/0'
    assert.deepEqual(await ask({ ...request, journal } as TurnRequest), continued)
    journal.push(toJournal(request as TurnRequest, continued))
  }

  const last = await ask(makeTurn(4, { ...DEADLINE, journal: [], cache: cache(3) }))
  assert.deepEqual(last, { id: 4, journal: 'end' })
})

test('the turns that follow concurrent steps are all written before the process ends', () => {
  const run = (requests: object[]): (TurnResult & { id: number })[] => {
    const config = { secret: 's', colour: 'red' }
    const input = requests.map((request) => JSON.stringify({ config, ...request }) + '\n').join('')
    const { stdout } = spawnSync(process.execPath, ['--input-type=module', '--eval', PROGRAM], { input })
    return JSON.parse(`[${stdout.toString().trimEnd().replaceAll('\n', ',')}]`)
  }
  const first = makeTurn(1, GO)
  const journal = run([first]).map((result) => toJournal(first, result))
  const mail = { kind: 'answer', actor: 'signet:step/0' } as const
  const steps = [10, 20, 30].map((id) => ({
    id,
    step: 0,
    journal,
    cache: cache(0, id),
    then: makeTurn(id + 1, { mail })
  }))
  const ids = run(steps).map(({ id }) => id)
  assert.deepEqual(ids.toSorted(), [10, 11, 20, 21, 30, 31])
  for (const { id } of steps) assert.ok(ids.indexOf(id) < ids.indexOf(id + 1))
})
