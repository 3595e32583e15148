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
  assert.throws(() => web.requests('order/1', '{}', 'Decide'), /openToClients/)
  web.requests('order/1', '')
  await web.gotObject('Refusal', { sentence: 'Wrong key.' })
  web.requests('order/1', '', 'text', { 'X-Key': 'right' })
  const url = await web.got()
  await web.usesCallback(url, 'yes')
  await web.got('yes')
  await assert.rejects(web.usesCallback(url, 'no'), /already been used/)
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
