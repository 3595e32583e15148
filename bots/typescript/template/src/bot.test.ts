// Needs the program signet on PATH, but no running node and no network. Run it with: npm test
import { test } from 'node:test'
import { World } from 'signet-bot/testing'
import { DAY, bot } from './bot.js'

test('each person is greeted and asked the next day', async () => {
  // Each run has other crashes and another order of turns.
  await new World(bot).explore(100, async (world) => {
    const alice = world.user('alice')
    const bob = world.user('bob')
    alice.sends('hi')
    await alice.got('Hello! This is greeting 1.')
    alice.sends('hi again')
    bob.sends('good morning')
    await alice.got('Hello! This is greeting 2.')
    await bob.got('Hello! This is greeting 1.')
    await world.advance(DAY)
    await alice.got('How are you today?')
    await alice.gotNothing()
    await world.checkReplay()
  })
})
