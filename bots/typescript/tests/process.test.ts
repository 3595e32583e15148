// A bot as a process that speaks the JSON protocol.
import assert from 'node:assert/strict'
import { spawnSync } from 'node:child_process'
import { test } from 'node:test'

/** Each turn ends only after two have started. The interval would keep an ordinary program alive. */
const PROGRAM = `
  import { Bot } from '${new URL('../src/index.js', import.meta.url)}'
  const waiting = []
  const meet = () => new Promise((resolve) => waiting.push(resolve) === 2 && waiting.forEach((each) => each()))
  setInterval(() => {}, 1000)
  const bot = new Bot('meeting', { parallel: 2 }).on('text', async (c) => {
    console.log('printed', c.text)
    await c.effect('meet', meet)
    c.reply(c.text)
  })
  await bot.run()`

const FORGETS_AWAIT = `
  import { Bot } from '${new URL('../src/index.js', import.meta.url)}'
  async function helper() {
    for (let tick = 0; tick < 50; tick++) await undefined
    throw new Error('the work has failed')
  }
  await new Bot('forgets').on('text', () => void helper()).run()`

function spawn(program: string, requests: object[]) {
  const common = { bot: 'b0', user: 'a1', number: 1, attempt: 1, now_ms: 1, seed: '5e', begun: true }
  const input = requests.map((request, id) => JSON.stringify({ id, ...common, ...request }) + '\n').join('')
  return spawnSync(process.execPath, ['--input-type=module', '--eval', program], { input, encoding: 'utf8' })
}

function run(...requests: object[]) {
  const done = spawn(PROGRAM, requests)
  assert.equal(done.status, 0, done.stderr)
  return {
    results: done.stdout
      .trimEnd()
      .split('\n')
      .map((line) => JSON.parse(line)),
    log: done.stderr
  }
}

test('turns run concurrently, what they print goes to the log, and the process ends with its input', () => {
  const texts = ['one', 'two\u2028lines']
  const { results, log } = run(...texts.map((text) => ({ contract: 3, message: { link: '11', type: 'text', text } })))
  assert.deepEqual(Object.fromEntries(results.map(({ id, send }) => [id, send[0].text])), { ...texts })
  assert.equal(log, texts.map((text) => `printed ${text}\n`).join(''))
})

test('a turn has no result if a function that was called without await throws', () => {
  const done = spawn(FORGETS_AWAIT, [{ contract: 3, message: { link: '11', type: 'text', text: '' } }])
  assert.deepEqual([done.status, done.stdout], [1, ''])
})
