import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Bot } from 'signet-bot'
import { World } from 'signet-bot/testing'
import { start } from './support.js'

test('a request passes its headers, and a callback works once', async () => {
  const bot = new Bot('subject')
  bot.actorKind('order', { openToClients: ['text'] }).on('text', async (c) => {
    c.validate(c.header('x-key') === 'right', 'Wrong key.')
    c.reply(c.callback('Decide'))
    c.send(c.user, await c.signal<string>('Decide'))
  })
  const world = new World(bot)
  world.config.callback_url = '/callbacks'
  const web = world.user('web')
  assert.throws(() => web.requests('order/1', '{}', 'Decide'), /closed to clients/)
  web.requests('order/1', '')
  await web.gotObject('Refusal', { sentence: 'Wrong key.' })
  web.requests('order/1', '', 'text', { 'X-Key': 'right' })
  const url = await web.got()
  await web.usesCallback(url, 'yes')
  await web.got('yes')
  await assert.rejects(web.usesCallback(url, 'no'), /already been used/)
})

test('a kind opens a type or a query to everybody, to named clients or to nobody', async () => {
  const bot = new Bot('subject')
  const cases = bot.actorKind<string>('case', { openToClients: { text: ['*'], Review: ['desk'], status: ['desk'] } })
  cases.on('text', async (c) => void (c.state = await c.signal<string>('Review')))
  for (const name of ['status', 'notes']) cases.onQuery(name, (c) => c.reply(c.state ?? 'in review'))
  assert.deepEqual(bot.describe().open_to_clients, ['case/text'])
  assert.deepEqual(bot.describe().open_to_named_clients, { 'case/Review': ['desk'], 'case/status': ['desk'] })
  const world = new World(bot)
  const [alice, desk] = [world.user('alice'), world.user('desk')]
  alice.requests('case/1', '')
  assert.throws(() => alice.requests('case/1', '"approved"', 'Review'), /may not use/)
  assert.throws(() => desk.requests('case/1', '', 'status'), /is a query/)
  await assert.rejects(alice.query('status', 'case/1'), /may not use/)
  await assert.rejects(desk.query('notes', 'case/1'), /closed to clients/)
  assert.equal(await desk.query('status', 'case/1'), 'in review')
  desk.requests('case/1', '"approved"', 'Review')
  assert.equal(await desk.query('status', 'case/1'), 'approved')
  assert.throws(() => bot.actorKind('other', { openToClients: { Review: 'desk' as never } }), /array of client names/)
})

test('mail from a bot that is not allowed runs no dead-letter handler', async () => {
  const [guarded, stranger] = [new Bot('guarded'), new Bot('stranger')]
  guarded.actorKind('case').onDeadLetter((c) => c.send(c.user, 'the state'))
  stranger.on('text', (c) => c.tell('guarded/case', '1', ''))
  const world = new World([guarded, stranger])
  world.user('alice', 'stranger').sends('')
  assert.equal((await world.deadLetters()).length, 1)
  await world.user('alice').gotNothing()
})

test('a failed test shows the message of the error', async () => {
  const { alice } = start(() => Promise.reject(new RangeError('no amount')))
  await assert.rejects(alice.got(), /RangeError\nmessage: no amount/)
})

test('a callback does not answer the next invocation', async () => {
  const bot = new Bot('subject')
  bot.actorKind('order', { openToClients: ['text'] }).on('text', async (c) => {
    c.reply(c.callback('Decide'))
    c.state = await (c.text === 'sleep' ? c.sleep(1000) : c.signal('Decide'))
  })
  const world = new World(bot)
  world.config.callback_url = '/callbacks'
  const web = world.user('web')
  for (const text of ['sleep', 'wait']) web.requests('order/1', text)
  await web.usesCallback(await web.got(), 'first')
  await world.advance(1000)
  await web.usesCallback(await web.got(), 'second')
  assert.match((await world.deadLetters())[0]?.error ?? '', /a callback was used/)
})
