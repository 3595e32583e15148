// Mistakes that would otherwise succeed without the intended effect. The casts stand for a bot in JavaScript.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Bot, type Handler } from 'signet-bot'
import { World } from 'signet-bot/testing'
import { failureOf, start } from './support.js'

const url = 'https://service.invalid/'

test('a check of a row that was not awaited does not pass', async () => {
  const { world, alice } = start((c) => {
    c.validate(c.table('staff').find('alice'), 'Only for staff.')
    c.reply('Welcome.')
  })
  assert.match((await world.deadLetters())[0]?.error ?? '', /is a promise; await it/)
  await alice.gotNothing()
})

test('an argument that would be ignored or misread fails the turn', async () => {
  const cases: [Handler, RegExp][] = [
    [(c) => c.validate('Only for staff.', false as never), /the condition first/],
    [(c) => c.tell('echo', 1, 'x', { delay: 1_000 } as never), /c.tell .* type, personal, about, after$/],
    [(c) => c.call('echo', 1, 'x', { after: 1_000 } as never), /c.call .* type, personal, about, within$/],
    [(c) => c.reply('x', { reply_to: '' } as never), /replyTo$/],
    [(c) => c.sendToMany([], {}, 'Order' as never), /c.sendToMany/],
    [(c) => c.ask('Which?', 'Order' as never), /c.ask/],
    [(c) => c.http('pay', { url, method: 'POST', json: {} } as never), /url, method, headers, body, timeout$/],
    [(c) => c.http('pay', url as never), /must be an object/],
    [(c) => c.http('pay', {} as never), /url .* must be a string/],
    [(c) => c.table('rows').put('key', 1, c.user as never), /about$/],
    [(c) => c.table('rows').put('key', undefined), /use erase/],
    [(c) => c.table('rows').put('key', null), /use erase/]
  ]
  for (const [handler, error] of cases) assert.match(await failureOf(handler), error)
})

test('a declaration that would be ignored or misread throws', () => {
  const bot = new Bot('subject')
  assert.throws(() => new Bot('subject', { attempts_max: 1 } as never), /options of a bot/)
  assert.throws(() => bot.actorKind('a', { open_to: ['shop'] } as never), /openTo, openToClients, version/)
  assert.throws(() => bot.actorKind('a', { openTo: 'shop' as never }), /must be an array/)
  assert.throws(() => bot.on('text', () => {}, { retry_ms: 1 } as never), /retryFor/)
  assert.throws(() => bot.on('text', function* () {}), /not a generator/)
  assert.throws(() => bot.onQuery('a', async function* () {}), /not a generator/)
})

test('the test environment refuses what a node refuses', async () => {
  const bot = new Bot('subject', { attempts: 1, pause: false }).on('text', (c) => c.tell('box', 1, c.text))
  bot.actorKind('box').on('text', async (c) => {
    if (c.text === 'row') c.table('rows').put('key', 1, { about: 'alice' })
    else await c.http('pay', { url: 'http://service.invalid/' })
  })
  const world = new World(bot)
  world.services.pay = () => ({})
  for (const text of ['row', 'request']) world.user('alice').sends(text)
  assert.deepEqual(
    (await world.deadLetters()).map(({ error }) => error),
    [
      'rows: "about" is not 64 hexadecimal digits',
      'a request, or its redirect, names no URL of the form https://HOST/PATH'
    ]
  )
})

test('a final failure of an effect names the line and repeats no effect', async () => {
  const cases: [Handler<number[]>, RegExp][] = [
    [() => new Date(0), /instance of Date/],
    [() => 'x'.repeat(40_000), /65536 are allowed/],
    [(c) => c.refuse('Declined.'), /cannot use the context/],
    [(c) => Promise.resolve().then(() => c.state?.push(1)), /cannot use the context/]
  ]
  for (const [work, error] of cases) {
    const runs: string[] = []
    const bot = new Bot<number[]>('subject').on('text', async (c) => {
      c.state = []
      await c.effect('first', () => runs.push('first') && 'x'.repeat(40_000))
      await c.effect('second', () => runs.push('second') && work(c)).catch(() => {})
      await c.effect('third', () => runs.push('third'))
    })
    const world = new World(bot)
    world.user('alice').sends('go')
    await world.advance(60_000)
    const [letter] = await world.deadLetters()
    assert.match(letter?.error ?? '', error)
    assert.match(`${letter?.error} ${letter?.trace}`, /misuse\.test\.[jt]s:\d+/)
    assert.deepEqual(runs, ['first', 'second'])
  }
})

test('a handler may change the state while an effect that has read it is running', async () => {
  const { alice } = start<number[]>(async (c) => {
    c.state = [1]
    const length = c.effect('count', async () => c.state?.length)
    c.state.push(2)
    c.reply(`${await length} of ${c.state.length}`)
  })
  await alice.got('1 of 2')
})

test('a value in place of a reply fails the turn of a called handler, and no other', async () => {
  const bot = new Bot('subject', { attempts: 1 }).on('text', async (c) => {
    c.tell('check', 'told', '')
    c.reply(await c.call('check', 'replies', 'reply'))
    await c.call('check', 'returns', '')
  })
  bot.actorKind('check').on('text', (c) => {
    if (c.text) c.reply('stolen')
    return false
  })
  const world = new World(bot)
  world.user('alice').sends('go')
  await world.user('alice').got('stolen')
  const letters = await world.deadLetters()
  assert.equal(letters.length, 1)
  assert.match(letters[0]?.error ?? '', /misuse\.test\.[jt]s:\d+: the handler returned a value/)
})
