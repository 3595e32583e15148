// The history and its stores, without a node.
import assert from 'node:assert/strict'
import { copyFileSync, cpSync, readFileSync, rmSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
import { Signet, memoryStore } from 'signet-client'
import { fileStore } from '../src/file-store.js'
import { State } from '../src/state.js'
import { idOf, isOnDisk, openHistory, received, silentServer, temporaryDirectory } from './history-support.js'

const paged = { pagedHistory: true }
const limits = { timeout: 120000 }
const countTo = (last) => Array.from({ length: last }, (_, i) => i + 1)

async function using(store, options, work) {
  const opened = await openHistory(store, options)
  try {
    return await work(opened)
  } finally {
    await opened.close()
  }
}

async function addAll(history, indexes) {
  for (const index of indexes) await history.add(received(index))
}

async function indexesByPage(history, chat) {
  const messages = []
  for (let page; (page = await history.page(chat, { before: messages[0], limit: 70 })).length > 0;)
    messages.unshift(...page)
  return messages.map(({ index }) => index)
}

async function until(condition) {
  while (!condition()) await sleep(20)
}

for (const options of [{}, paged]) {
  const mode = options.pagedHistory ? 'paged' : 'unpaged'

  test(`${mode}: receipts count alike before and after their message`, async (t) => {
    await using(fileStore(join(temporaryDirectory(t), 'store')), options, async ({ history, marks, state }) => {
      const own = { from: idOf('me'), isRead: true }
      const cases = [
        [{ ...own, to: idOf('friend') }, ['friend']],
        [{ ...own, group: idOf('group') }, ['member']],
        [{ from: idOf('friend') }, []]
      ]
      let index = 0
      for (const [fields, readers] of cases) {
        for (const isEarly of [false, true]) {
          const message = received(++index, fields)
          if (!isEarly) await history.add(message)
          for (const name of ['me', 'friend', 'friend', 'member', 'stranger'])
            await marks.take({ read: [message.link] }, { from: idOf(name), device: name })
          if (isEarly) await history.add(message)
          const stored = await history.find(message.link)
          assert.deepEqual([stored.isRead, stored.marks.map(({ device }) => device)], [true, readers])
        }
      }
      assert.deepEqual(state.under('early/'), [])
    })
  })

  test(`${mode}: the second link of a post is deleted after the post`, async (t) => {
    const store = fileStore(join(temporaryDirectory(t), 'store'))
    await using(store, options, async ({ history }) => {
      await addAll(history, [1, 2])
      for (const index of [1, 2]) await history.noteRepeat(received(index + 3), [idOf(index)])
      await history.takeBack(received(1).from, idOf(1))
    })
    await using(store, options, ({ state }) => assert.deepEqual(state.under('repeat/'), [[idOf(5), idOf(2)]]))
  })

  for (const kind of ['file', 'memory']) {
    test(`${mode} ${kind} store: pages and unread counts follow every change, also after reopening`, async (t) => {
      const store = kind === 'file' ? fileStore(join(temporaryDirectory(t), 'store')) : memoryStore()
      const chat = idOf('person 0')
      const kept = countTo(600).filter((index) => index !== 300)
      const check = async ({ history }) => {
        assert.deepEqual(await indexesByPage(history), kept)
        const ofChat = kept.filter((index) => index % 3 === 0)
        assert.deepEqual(await indexesByPage(history, chat), ofChat)
        assert.equal((await history.page()).length, 50)
        assert.deepEqual(await history.page(chat.slice(0, 10)), [])
        const afterDeleted = await history.page(chat, { before: received(300), limit: 1 })
        assert.equal(afterDeleted[0].text, 'message 297')
        const unread = Object.fromEntries((await history.chats()).map((each) => [each.chat, each.unread]))
        assert.deepEqual(unread, { [chat]: 198, [idOf('person 1')]: 200, [idOf('person 2')]: 200 })
        const all = []
        for await (const { index } of history.all()) all.push(index)
        assert.deepEqual(all, kept)
      }
      await using(store, options, async (opened) => {
        const { history } = opened
        await addAll(history, countTo(600).reverse())
        await history.withRow(idOf(600), (row) => history.put({ ...row, isRead: true }))
        await history.takeBack(chat, idOf(300))
        await history.takeBack(chat, idOf(301)) // It has another author.
        assert.equal(await history.add(received(300)), undefined)
        assert.equal((await history.add(received(600))).isRead, true)
        await check(opened)
        for (const range of [{ limit: 0 }, { limit: '5' }, { before: 5 }])
          await assert.rejects(history.page(chat, range), { code: 'invalid_argument' })
        if (options.pagedHistory)
          assert.throws(() => history.of(), { code: 'invalid_argument', message: /historyPage/ })
        else assert.equal(history.of().length, 599)
      })
      await using(store, options, check)
    })
  }

  test(`${mode}: a local clock that is ahead of the cluster's does not expire a message`, async (t) => {
    await using(fileStore(join(temporaryDirectory(t), 'store')), options, async ({ history, clock }) => {
      const expires = Date.now() - 3600000
      clock.hear(expires - 3600000)
      await history.add(received(1, { expires }))
      assert.equal((await history.chats()).length, 1)
      assert.equal((await history.page()).length, 1)
      clock.hear(expires)
      assert.deepEqual([await history.page(), await history.chats(), await history.find(idOf(1))], [[], [], undefined])
    })
  })

  for (const others of [0, 3000]) {
    test(`${mode}: expired and unsent text leaves the files of a store with ${others} messages`, limits, async (t) => {
      const directory = temporaryDirectory(t)
      const store = fileStore(join(directory, 'store'))
      const [expiring, unsent, staying] = ['Qx7vLp2mZk9w', 'Hb4nRt8cYj1s', 'Wd5gFu3eNa6o']
      const expires = Date.now() + 3600000
      await using(store, options, async ({ history, state }) => {
        await history.add(received(1, { text: expiring, expires }))
        await history.add(received(2, { text: unsent }))
        await history.add(received(3, { text: staying }))
        await history.chats()
        await history.withRow(idOf(1), (row) => history.put({ ...row, isRead: true }))
        await addAll(history, countTo(others + 3).slice(3))
        await history.chats()
        await state.save({})
        assert.ok([expiring, unsent].every((text) => isOnDisk(directory, text)))
        await history.takeBack(received(2).from, idOf(2))
        await until(() => !isOnDisk(directory, unsent))
      })
      t.mock.method(Date, 'now', () => expires)
      await using(store, options, async ({ history, state, events, clock }) => {
        clock.hear(expires)
        await until(() => events.length > 0)
        await history.chats()
        await state.save({})
        assert.deepEqual(events, [{ name: 'deleted', link: idOf(1), chat: received(1).from, reason: 'expired' }])
        assert.equal(await history.find(idOf(1)), undefined)
        assert.deepEqual([isOnDisk(directory, expiring), isOnDisk(directory, staying)], [false, true])
      })
    })
  }
}

test('a deleted outbox row of a disappearing message is shredded at its expiry, or at closing', limits, async (t) => {
  const directory = temporaryDirectory(t)
  const state = await State.open(fileStore(join(directory, 'store')))
  const pass = async (text, expires) => {
    await state.save({ 'out/1': { body: Buffer.from(text).toString('base64url'), expires } })
    assert.ok(isOnDisk(directory, text))
    await state.save({ 'out/1': null })
  }
  await pass('expires soon', Date.now() + 50)
  await until(() => !isOnDisk(directory, 'expires soon'))
  await pass('expires later', Date.now() + 3600000)
  await state.close()
  assert.ok(!isOnDisk(directory, 'expires later'))
})

test('a migration that fails after any batch resumes, and leaves no message in the state', async (t) => {
  const path = join(temporaryDirectory(t), 'store')
  await using(fileStore(path), {}, ({ history }) => addAll(history, countTo(600)))
  const failsAfterWriting = (writes) => {
    const store = fileStore(path)
    const openIndex = async () => {
      const index = await store.openIndex()
      const write = async (...args) => {
        if (writes > 0) await index.write(...args)
        if (--writes <= 0) throw new Error('no space')
      }
      return { ...index, write }
    }
    return { ...store, openIndex }
  }
  for (const writes of [1, 2])
    await assert.rejects(openHistory(failsAfterWriting(writes), paged), { code: 'store_failed' })
  await using(fileStore(path), paged, async ({ history, state }) => {
    assert.deepEqual(await indexesByPage(history), countTo(600))
    assert.deepEqual(
      (await history.chats()).map(({ unread }) => unread),
      [200, 200, 200]
    )
    assert.deepEqual(state.keysUnder('history/'), [])
  })
  assert.equal(statSync(`${path}.history`).mode & 0o777, 0o700)
})

test('the rows that wait for the index are bounded', async (t) => {
  await using(fileStore(join(temporaryDirectory(t), 'store')), paged, async ({ history, state }) => {
    for (const index of countTo(1000)) {
      await history.add(received(index))
      assert.ok(state.keysUnder('history/').length <= 256)
    }
  })
})

test('a paged store is refused rather than shown in part', async (t) => {
  const path = join(temporaryDirectory(t), 'store')
  const open = (options) => using(fileStore(path), options, ({ history }) => indexesByPage(history))
  const copy = (from, to) => {
    rmSync(to, { recursive: true, force: true })
    cpSync(from, to, { recursive: true })
  }
  await using(fileStore(path), paged, ({ history }) => addAll(history, [1]))
  copy(`${path}.history`, `${path}.older`)
  await using(fileStore(path), paged, ({ history }) => addAll(history, [2]))
  copy(`${path}.history`, `${path}.current`)
  await assert.rejects(open({}), { code: 'invalid_argument', message: /pagedHistory/ })
  await assert.rejects(openHistory({ ...fileStore(path), openIndex: undefined }, paged), { code: 'store_damaged' })
  rmSync(`${path}.history`, { recursive: true })
  await assert.rejects(open(paged), { code: 'store_damaged', message: /missing or older/ })
  copy(`${path}.older`, `${path}.history`)
  await assert.rejects(open(paged), { code: 'store_damaged', message: /missing or older/ })
  copy(`${path}.current`, `${path}.history`)
  assert.deepEqual(await open(paged), [1, 2])
  rmSync(path)
  await assert.rejects(open(paged), { code: 'store_damaged', message: /another store/ })
})

// The clients of these releases wrote the stores, and expected.json is what they reported, apart from `olderClients`. The identities
// exist only for this test.
const fixture = (name) => new URL(`stores/${name}`, import.meta.url)
for (const [release, expected] of Object.entries(JSON.parse(readFileSync(fixture('expected.json'), 'utf8')))) {
  test(`a store of release ${release} opens whole without paging, and again with it`, async (t) => {
    const store = join(temporaryDirectory(t), 'store')
    copyFileSync(fixture(`${release}.store`), store)
    const { url, close } = await silentServer()
    t.after(close)
    for (const pagedHistory of [false, true, true]) {
      const messenger = release === '0.1.0' || undefined // The others are a messenger's, which implies the option.
      const me = await Signet.open({ url, store, messenger, pagedHistory, timeoutMs: 0 })
      try {
        const { permalink, device, pending, groups } = me
        const messages = pagedHistory ? await me.historyPage() : me.history()
        const history = messages.map(({ text, link, chat, isRead, marks }) => ({ text, link, chat, isRead, marks }))
        const contacts = me.contacts.map(({ name }) => name)
        assert.deepEqual({ permalink, device, pending, contacts, groups, history }, expected)
      } finally {
        await me.close()
      }
    }
  })
}

test('only the receipts that still wait count against their limit', async () => {
  await using(memoryStore(), {}, async ({ history, marks }) => {
    const readElsewhere = (indexes) => marks.take({ read: indexes.map(idOf) }, { from: idOf('me'), device: 'laptop' })
    await readElsewhere(countTo(10001))
    assert.equal((await history.add(received(10001))).isRead, false)
    await history.add(received(1))
    await readElsewhere([10002])
    assert.equal((await history.add(received(10002))).isRead, true)
  })
})
