// An application that crashes while its outcomes are reported gets the others after its restart.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
import { SignetError, memoryStore } from 'signet-client'
import { GroupKeys } from '../src/groups/group-keys.js'
import { Readers } from '../src/readers.js'
import { rowsOf } from './messengers.js'
import { start } from './restores.js'
import { Node, backupOf, peopleAt, until } from './support.js'

const stranger = 'ab'.repeat(32)

/** Returns a copy of the store as it was when the first outcome was reported. */
async function crashAtFirstOutcome(open, send) {
  const store = memoryStore()
  const author = await open({ store })
  let copy
  author.on('outcome', () => (copy ??= backupOf(store)))
  await Promise.allSettled(send(author))
  await author.close()
  assert.deepEqual(await rowsOf(store, 'outcome/'), [])
  return copy
}

test('outcomes survive a crash', async (t) => {
  const node = await Node.start()
  const open = peopleAt(t, node)
  t.after(() => node.end())
  const reader = await open()

  await t.test('accepted messages are reported in order, and can be unsent', async () => {
    const tags = ['first', 'second', 'third']
    const send = (author) => tags.map((tag) => author.send(reader.permalink, 'text', { tag }))
    const outcomes = []
    const store = await crashAtFirstOutcome(open, send)
    const author = await open({ store })
    author.on('outcome', (outcome) => outcomes.push(outcome))
    await until(() => outcomes.length >= tags.length)
    assert.deepEqual(
      outcomes.map(({ tag, status }) => `${tag} ${status}`),
      tags.map((tag) => `${tag} accepted`)
    )
    assert.equal(await outcomes[1].takeBack(), 'asked')
    await until(async () => (await rowsOf(store, 'outcome/')).length === 0)
  })

  const unfinished = {
    'is still running': () => new Promise(() => {}),
    'has thrown': () => assert.fail('the listener of this test fails'),
    'has rejected': async () => assert.fail('the listener of this test fails')
  }
  for (const [state, listener] of Object.entries(unfinished)) {
    await t.test(`an outcome is repeated if its listener ${state}, until one has finished`, async (t) => {
      t.mock.method(console, 'error', () => {})
      const store = memoryStore()
      const first = await open({ store })
      first.on('outcome', listener)
      for (const tag of ['first', 'second']) await first.send(reader.permalink, 'text', { tag })
      await first.close()

      const tags = []
      const author = await open({ store })
      author.on('outcome', async ({ tag }) => tags.push(tag))
      await until(async () => (await rowsOf(store, 'outcome/')).length === 0)
      assert.deepEqual(tags, ['first', 'second'])
    })
  }

  await t.test('close() waits for an asynchronous listener', async () => {
    const store = memoryStore()
    const author = await open({ store })
    author.on('outcome', () => sleep(200))
    await author.send(reader.permalink, 'text')
    await author.close()
    assert.deepEqual(await rowsOf(store, 'outcome/'), [])
  })

  await t.test('an outcome is not repeated if its listener has closed the client', async () => {
    const store = memoryStore()
    const author = await open({ store })
    let closed
    author.on('outcome', () => (closed = author.close()))
    await author.send(reader.permalink, 'text')
    await closed
    assert.deepEqual(await rowsOf(store, 'outcome/'), [])
  })

  for (const privacy of ['required', 'off']) {
    await t.test(`a refusal is an error if nobody listens for outcomes (privacy ${privacy})`, async () => {
      const send = (author) => [author.send(stranger, 'text', { tag: 'lost', privacy })]
      const errors = []
      const store = await crashAtFirstOutcome(open, send)
      const author = await open({ store })
      author.on('error', (error) => errors.push(error))
      await until(() => errors.length > 0)
      const [error] = errors
      assert.ok(error instanceof SignetError)
      assert.deepEqual([error.code, error.to, error.tag], ['not_for_here', stranger, 'lost'])
      assert.match(error.message, /was refused/)
    })
  }
})

test('the refusal of a post that never reached the outbox is repeated if its listener fails', async (t) => {
  const { open } = await start(t)
  const store = memoryStore()
  const [owner, member] = [await open({ store }), await open()]
  const { id } = await owner.createGroup('Care', [member.permalink])
  const { keyFor } = GroupKeys.prototype
  t.mock.method(GroupKeys.prototype, 'keyFor', function (draft) {
    if (draft.tag === 'post') throw new SignetError('not_for_here', 'This test refuses the post')
    return keyFor.call(this, draft)
  })
  t.mock.method(console, 'error', () => {})
  owner.on('outcome', ({ tag }) => assert.notEqual(tag, 'post'))
  await assert.rejects(owner.send(id, 'text', { tag: 'post' }), { code: 'not_for_here' })
  await owner.close()
  assert.equal((await rowsOf(store, 'outcome/')).length, 1)

  const outcomes = []
  const reopened = await open({ store })
  reopened.on('outcome', ({ tag, status }) => outcomes.push(`${tag} ${status}`))
  await until(() => outcomes.includes('post refused'))
})

test('a message is sent although the previous one is refused while its keys are looked up', async (t) => {
  const { open } = await start(t)
  const disk = memoryStore()
  let finishWrite
  const write = async (changes) => {
    const isRefusal = Object.entries(changes).some(([key, text]) => key.startsWith('out/') && text === null)
    if (isRefusal && !finishWrite) await new Promise((resolve) => (finishWrite = resolve))
    return disk.write(changes)
  }
  const client = await open({ store: { ...disk, write } })
  const refused = assert.rejects(client.send(stranger, 'first', { privacy: 'required' }))
  await until(() => finishWrite)
  const { refresh } = Readers.prototype
  t.mock.method(Readers.prototype, 'refresh', async function (...args) {
    finishWrite()
    await refused
    return refresh.apply(this, args)
  })
  let code
  client.send(stranger, 'second').catch((error) => ({ code } = error))
  await until(() => code)
  assert.equal(code, 'not_for_here')
})
