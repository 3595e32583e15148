import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Bot, BotError, type Context, type Handler } from 'signet-bot'
import { GO, Invocation } from './protocol-support.js'

const text = (kib: number) => 'x'.repeat(kib * 1024)

function times(count: number, action: (index: number) => unknown): void {
  for (let index = 0; index < count; index++) action(index)
}

function run(handler: Handler, fields = {}) {
  const bot = new Bot('subject').on('text', handler).on('timer:', () => {})
  return new Invocation(bot).turn({ ...GO, ...fields })
}

const ranges = Array.from({ length: 256 }, (_, index) => ({ from: `a/${index}`, before: `a/${index}0`, rows: [] }))

const CASES: [string, (c: Context) => unknown][] = [
  ['messages sent in one turn: 257', (c) => times(300, () => c.reply(''))],
  ['bytes of one message', (c) => c.reply(text(191))],
  ['bytes of the messages of one turn', (c) => times(3, () => c.reply(text(150)))],
  ["bytes of a message's type", (c) => c.replyObject(text(1), 1)],
  ['people to whom one turn sends', (c) => c.sendToMany([...Array(10_001).keys()].map(String), '')],
  ['timers changed in one turn: 257', (c) => times(300, (index) => c.cancel(String(index)))],
  ["bytes of a timer's name", (c) => c.remind(text(1), 1)],
  ["bytes of a timer's payload", (c) => c.remind('name', 1, text(5))],
  ['tells in one turn: 257', (c) => times(300, (index) => c.tell('box', index, ''))],
  ['bytes in one tell, call or answer', (c) => c.call('box', 1, new Uint8Array(65_537))],
  ['bytes of a key', (c) => c.tell('box', ['k'.repeat(128), 'k'.repeat(128)], '')],
  ['rows changed in one turn: 1025', (c) => times(1100, (index) => c.table('rows').put(index, 1))],
  ['bytes in one row', (c) => c.table('rows').put(1, text(64))],
  ['bytes of mail and changed rows', (c) => times(8, (index) => c.table('rows').put(index, text(60)))],
  ['bytes of everything', (c) => times(7, (index) => [c.reply(text(60)), c.tell('box', index, text(60))])],
  ['reads in one turn: 257', (c) => c.table('rows').find(1)],
  [
    'tells in one turn: 257',
    async (c) => {
      times(256, (index) => c.tell('box', index, ''))
      await c.call('box', 1, '')
    }
  ]
]

test('a limit throws at its line, and fails the turn once unless it is caught', async () => {
  for (const [what, exceed] of CASES) {
    const { error = '', trace = '', rule } = await run(async (c) => await exceed(c), { ranges })
    assert.match(error, new RegExp(`^${what}.* are allowed; .`))
    assert.match(trace, /limits\.test\.[jt]s:\d+/, what)
    assert.equal(rule?.attempts, 1)

    const catches = async (c: Context) => {
      await assert.rejects(async () => exceed(c), BotError)
      c.state = 'caught'
    }
    assert.equal((await run(catches, { ranges })).state, 'caught', what)
  }
})

test('a row that is written again counts once', async () => {
  const { rows } = await run((c) => times(20, () => c.table('rows').put(1, text(60))))
  assert.equal(rows?.length, 1)
})

test('a state that is too large fails the turn once', async () => {
  const { error = '', rule } = await run((c) => (c.state = text(64)))
  assert.match(error, /^bytes of state: 65538/)
  assert.equal(rule?.attempts, 1)
})

test('a dead-letter handler that uses up the mail of its turn does not leave its caller waiting', async () => {
  const bot = new Bot('subject')
  bot.actorKind('box').onDeadLetter((c) => times(256, (index) => c.tell('box', index, '')))
  const mail = { kind: 'call', actor: 'box/2', type: 'text' } as const
  const result = await new Invocation(bot).turn({ actor: 'box/1', mail, given_up: 'failed' })
  assert.deepEqual(
    result.mail?.map(({ kind }) => kind),
    ['refusal']
  )
})
