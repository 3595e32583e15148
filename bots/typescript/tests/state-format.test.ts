import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Bot, type KindOptions } from 'signet-bot'
import { World } from 'signet-bot/testing'

function release(options: KindOptions): Bot {
  const bot = new Bot('till')
  const cart = bot.actorKind<number>('cart', { openToClients: ['text', 'Reset'], attempts: 1, ...options })
  cart.on('text', async (c) => {
    c.state = (c.state ?? 0) + 1
    await c.run('nothing', () => {})
    c.reply(`${++c.state}`)
  })
  cart.on('Reset', (c) => void (c.state = 0))
  cart.onQuery('total', (c) => c.reply(`${c.state}`))
  return bot
}

test('an older state is migrated once, and a newer one can only be replaced', async () => {
  const world = new World(release({}))
  const alice = world.user('alice')
  alice.requests('cart/1', '')
  await alice.got('2')
  world.deploys(release({ version: 3, migrate: (state: number, version) => 100 * state + version }))
  assert.equal(await world.query('total', 'cart/1'), '201')
  for (const expected of ['203', '205']) {
    alice.requests('cart/1', '')
    await alice.got(expected)
  }
  assert.equal(await world.state('cart', '1'), 205)
  await world.checkReplay()
  world.deploys(release({}))
  await assert.rejects(world.query('total', 'cart/1'), /the state has version 3/)
  alice.requests('cart/1', '{}', 'Reset')
  assert.equal(await world.state('cart', '1'), 0)
})

test('a version and a migration are declared together', () => {
  assert.throws(() => release({ version: 2 }), /needs migrate/)
  assert.throws(() => release({ migrate: () => 1 }), /needs migrate/)
  assert.throws(() => release({ version: 0.5 }), /integer/)
})
