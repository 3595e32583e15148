// Needs the program signet on PATH, but no running node and no network. Run it with: npm test
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { World } from 'signet-bot/testing'
import { INITIAL_STOCK, bot } from './bot.js'

test('an order takes its items once', async () => {
  // Each run has other crashes and another order of turns.
  await new World(bot).explore(100, async (world) => {
    const backend = world.user('backend')
    backend.requests('order/1', JSON.stringify({ item: 'tea', count: 2 }), 'Place')
    await backend.gotObject('Order')
    backend.requests('order/2', JSON.stringify({ item: 'tea', count: INITIAL_STOCK }), 'Place')
    await backend.gotObject('Refusal', { sentence: 'There are not enough in stock.' })
    assert.equal(await world.state('stock', 'tea'), INITIAL_STOCK - 2)
    await world.checkReplay()
  })
})
