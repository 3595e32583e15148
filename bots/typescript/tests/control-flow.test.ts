// How handlers interact with promises and exceptions. The conformance suite checks the rules that all SDKs share.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { setImmediate } from 'node:timers/promises'
import { setFlagsFromString } from 'node:v8'
import { runInNewContext } from 'node:vm'
import { Bot, CallFailed, Refused, type Context } from 'signet-bot'
import { World } from 'signet-bot/testing'
import { failureOf, start } from './support.js'

async function afterTasks<T>(count: number, value: T): Promise<T> {
  for (let task = 0; task < count; task++) await setImmediate()
  return value
}

test('catch and finally see nothing of reads, effects, requests and waits', async () => {
  const seen: unknown[] = []
  const { world, alice } = start(async (c) => {
    try {
      await c.table('rows').find('key')
      await c.effect('effect', () => 1)
      await c.http('service', { url: 'https://service.invalid/' })
      c.reply(await c.call('echo', 1, 'done'))
    } catch (error) {
      seen.push(error)
    } finally {
      seen.push('finally')
    }
  })
  world.services.service = () => ({})
  await alice.got('done')
  assert.deepEqual(seen, ['finally'])
})

test('a later step in a finally block does not hide an incomplete compensation', async () => {
  const fail = () => Promise.reject(new Error('unavailable'))
  const error = await failureOf(async (c) => {
    try {
      await c.run('book', fail, { attempts: 1 })
    } catch {
      await c.run('refund', fail, { attempts: 1 })
    } finally {
      await c.run('unlock', () => 0)
    }
  })
  assert.match(error, /the step "refund" did not finish/)
})

test('a refusal that is caught still refuses, and no effect runs after it', async () => {
  let effects = 0
  const { alice } = start(async (c) => {
    await c.effect('before', () => effects++)
    try {
      c.refuse('No.')
    } catch {
      c.reply('swallowed')
    }
    await c.effect('after', () => effects++)
  })
  await alice.gotObject('Refusal', { sentence: 'No.' })
  await alice.gotNothing()
  assert.equal(effects, 1)
})

test('a catch block tells a refusal and a failed wait from a bug, and what it sends counts unless it is a bug', async () => {
  const causes = {
    Refused: (c: Context) => c.refuse('No.'),
    CallFailed: (c: Context) => c.run('pay', () => Promise.reject(new CallFailed('No.'))),
    bug: () => Promise.reject(new TypeError('No.'))
  }
  for (const [name, cause] of Object.entries(causes)) {
    const { world, alice } = start(async (c) => {
      try {
        await c.sleep(0)
        await cause(c)
      } catch (error) {
        c.reply(error instanceof Refused || error instanceof CallFailed ? error.name : 'bug')
        throw error
      }
    })
    assert.equal((await world.deadLetters()).length, name === 'bug' ? 1 : 0)
    const texts = (await alice.gotAll()).map(({ body }) => body.toString())
    assert.deepEqual(texts, name === 'bug' ? [] : [name, '{"sentence":"No."}'])
  }
})

test('a signal that cannot be read is refused, and the handler waits for another', async () => {
  const bot = new Bot('subject')
  bot.actorKind('poll', { openToClients: ['text', 'Vote'] }).on('text', async (c) => {
    const vote = c.signal<number>('Vote')
    vote.replyObject('Counted', await vote)
  })
  const alice = new World(bot).user('alice')
  alice.requests('poll/1', '')
  alice.requests('poll/1', '{', 'Vote')
  assert.match((await alice.gotAll()).map(({ body }) => body.toString()).join(), /as Vote cannot be read/)
  alice.requests('poll/1', '7', 'Vote')
  await alice.gotObject('Counted', 7)
})

test('a failing effect fails the turn although the handler catches errors, and its message stays private', async () => {
  const error = await failureOf((c) =>
    c.effect('pay', () => Promise.reject(new TypeError('private'))).catch(() => c.reply('caught'))
  )
  assert.equal(error, 'TypeError')
})

test('an effect awaits other promises, runs once, and gives back JSON, bytes or nothing', async () => {
  const keys: string[] = []
  const { world, alice } = start(async (c) => {
    const object = await c.effect('object', (key) => afterTasks(3, { count: keys.push(key) }))
    const bytes = await c.effect('bytes', () => Buffer.from('"text"'))
    const nothing = await c.effect('nothing', (key) => void keys.push(key))
    await afterTasks(2, undefined)
    await c.sleep(0)
    c.replyObject('Results', [object, [...bytes].length, nothing === undefined])
  })
  await alice.gotObject('Results', [{ count: 1 }, 6, true])
  await world.checkReplay()
  assert.equal(new Set(keys).size, 2)
  assert.equal(keys.length, 2)
})

test('concurrent effects finish in any order, but the handler continues in the order of their start', async () => {
  const finished: number[] = []
  const { world, alice } = start(async (c) => {
    const branch = async (tasks: number) => {
      await c.effect(`effect ${tasks}`, async () => finished.push(await afterTasks(tasks, tasks)))
      c.tell('echo', 1, String(tasks))
    }
    await Promise.all([20, 10, 0].map(branch))
    await c.call('echo', 1, '')
  })
  for (const text of ['20', '10', '0']) await alice.got(text)
  await world.checkReplay()
  assert.deepEqual(finished, [0, 10, 20])
})

test('an effect that is still running when the turn needs rows is recorded', async () => {
  let effects = 0
  const { alice } = start(async (c) => {
    await Promise.all([c.effect('slow', () => afterTasks(5, ++effects)), c.table('rows').all()])
    c.reply('done')
  })
  await alice.got('done')
  assert.equal(effects, 1)
})

test('an operation that is not awaited still completes', async () => {
  const { alice } = start((c) => void c.replyFile('note.txt', 'content'))
  assert.deepEqual(await alice.gotFile(), { name: 'note.txt', content: Buffer.from('content') })
})

test('a function that is called without await still runs to its end', async () => {
  const helper = async (c: Context) => {
    for (let tick = 0; tick < 50; tick++) await undefined
    c.reply(await c.call('echo', 1, 'done'))
  }
  await start((c) => void helper(c)).alice.got('done')
})

test('a timer without a handler fails the turn that sets it', async () => {
  assert.match(await failureOf((c) => c.remind('other', 1000)), /timer:other/)
  assert.match(await failureOf((c) => c.every('other', 1000)), /timer:other/)
  assert.match(await failureOf((c) => c.cron('other', '@daily')), /timer:other/)
})

test('waits may be created together and awaited one after the other', async () => {
  const { alice } = start(async (c) => {
    const [first, second] = [c.call('echo', 1, 'a'), c.call('echo', 2, 'b')]
    c.reply((await second) + (await first))
  })
  await alice.got('ba')
})

test('misuse of waits and effects fails the turn with advice', async () => {
  const twice = async (c: Context, wait = c.sleep(0)) => [await wait, await wait]
  assert.match(await failureOf((c) => void c.call('echo', 1, '')), /never awaited/)
  assert.match(await failureOf(twice), /at most once/)
  assert.match(await failureOf((c) => Promise.all([c.sleep(1), c.sleep(2)])), /use c\.all/)
  assert.match(await failureOf((c) => c.all(c.first(c.sleep(1)))), /cannot be nested/)
  assert.match(await failureOf((c) => c.call('echo', 1, '').result()), /until it was awaited/)
  assert.match(await failureOf((c) => c.sleep(NaN)), /number of milliseconds/)
  assert.match(await failureOf((c) => c.effect('e', () => setImmediate().then(() => c.reply('')))), /an effect cannot/)
})

test('the context rejects changes after its turn has ended', async () => {
  let kept: Context | undefined
  await start((c) => (kept = c)).world.settle()
  assert.throws(() => kept?.reply('too late'), /the turn has ended/)
})

test('a sleep ends at its recorded time although its setting has changed', async () => {
  for (const changed of ['10', '90000']) {
    const { world, alice } = start(async (c) => {
      await c.all(c.sleep(Number(c.config('pause', '1000'))), c.sleep(500))
      c.reply(await c.call('echo', 1, 'awake'))
    })
    await world.advance(700)
    world.config.pause = changed
    await world.advance(300)
    await alice.got('awake')
  }
})

test('abandoned handlers are garbage collected', async () => {
  setFlagsFromString('--expose-gc')
  const locals: WeakRef<object>[] = []
  const { world } = start(async (c) => {
    const local = { text: c.text }
    locals.push(new WeakRef(local))
    await c.effect('effect', () => local.text)
    await c.sleep(1000)
    c.reply(local.text)
  })
  await world.settle()
  await setImmediate()
  runInNewContext('gc()')
  assert.deepEqual(new Set(locals.map((local) => local.deref())), new Set([undefined]))
})
