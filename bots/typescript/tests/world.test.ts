import assert from 'node:assert/strict'
import { test } from 'node:test'
import { start } from './support.js'

test('a step that changes a variable of its handler is reported', async () => {
  const { alice } = start(async (c) => {
    const seen: string[] = []
    await c.run('first', () => void seen.push('first'))
    await c.run('second', () => {})
    c.reply(seen.join())
  })
  await assert.rejects(alice.got(), /a step of alice changed a variable of its handler/)
})

test('a step does not see what an earlier step has changed, as after a crash', async () => {
  const shipped: string[] = []
  const { alice } = start(async (c) => {
    const order: { receipt?: string } = {}
    await c.run('first', () => 1)
    await c.run('charge', () => void (order.receipt = 'R1'))
    await c.run('ship', () => void shipped.push(JSON.stringify(order)))
    c.reply('shipped')
  })
  await alice.got('shipped')
  assert.deepEqual(shipped, ['{}'])
})

test('a test sets the state of a conversation', async () => {
  const { world, alice } = start<number>((c) => c.reply(String(c.state)))
  await alice.got('undefined')
  await world.setState('user', alice.id, 7)
  alice.sends('again')
  await alice.got('7')
})

test('a step that never ends delays no later environment', async () => {
  await new Promise<void>((hasStarted) => {
    void start((c) => c.run('stuck', () => new Promise<void>(() => hasStarted()))).world.settle()
  })
  await start((c) => c.reply('free')).alice.got('free')
})
