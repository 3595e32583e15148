// Paged history and disappearing messages against a real node.
import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { after, before, test } from 'node:test'
import { fileURLToPath } from 'node:url'
import { Clock } from '../src/clock.js'
import { isOnDisk } from './history-support.js'
import { Node, next, peopleAt, until } from './support.js'

const limits = { timeout: 180000 }
let node
before(async () => {
  node = await Node.start()
  node.deployRooms()
})
after(() => node.end())

/** Prints the number of each message that it handles. Some are read and some pages are shown, so that batches move all the time. */
const reader = `
import { Signet } from 'signet-client'
const [url, store] = process.argv.slice(1)
const me = await Signet.open({ url, store, messenger: true, pagedHistory: true, marks: false })
me.on('message', async (message) => {
  if (message.n % 2 === 0) message.markRead()
  if (message.n % 25 === 0) await me.historyPage()
  console.log(message.text)
})`

test('a paged store that is killed while it receives loses and repeats nothing', limits, async (t) => {
  const open = peopleAt(t, node, { messenger: true })
  const options = { store: node.path('killed'), pagedHistory: true }
  const first = await open(options)
  await first.close()
  const author = await open()
  const texts = Array.from({ length: 900 }, (_, i) => String(i))
  let sent = 0
  for (const killAt of [24, 130, 249, 340, 560, 774]) {
    await Promise.all(texts.slice(sent, (sent = killAt + 60)).map((text) => author.send(first.permalink, text)))
    const args = ['--input-type=module', '--eval', reader, node.ws, options.store]
    const cwd = fileURLToPath(new URL('..', import.meta.url))
    const child = spawn(process.execPath, args, { cwd, stdio: ['ignore', 'pipe', 'inherit'] })
    const ended = once(child, 'exit')
    for await (const line of createInterface(child.stdout)) if (Number(line) >= killAt) break
    child.kill('SIGKILL')
    assert.deepEqual(await ended, [null, 'SIGKILL'])
  }
  await Promise.all(texts.slice(sent).map((text) => author.send(first.permalink, text)))
  const me = await open(options)
  me.on('message', () => {})
  await until(async () => (await me.historyPage(undefined, { limit: 1 }))[0]?.text === texts.at(-1))
  const messages = await me.historyPage(author.permalink, { limit: 2000 })
  assert.deepEqual(
    messages.map(({ text }) => text),
    texts
  )
  assert.deepEqual(await me.chats(), [
    { chat: author.permalink, unread: messages.filter(({ isRead }) => !isRead).length }
  ])
})

for (const pagedHistory of [false, true]) {
  test(
    `pagedHistory ${pagedHistory}: expired and unsent text leaves the stores of author and recipient`,
    limits,
    async (t) => {
      const directory = node.path(`stores ${pagedHistory}`)
      const open = peopleAt(t, node, { messenger: true, pagedHistory })
      const [author, recipient] = await Promise.all(
        ['author', 'recipient'].map((name) => open({ store: join(directory, name) }))
      )
      for (const each of [author, recipient]) each.on('message', () => {})
      const group = await author.createGroup('Clinic', [recipient.permalink])
      const deliver = async (to, text, options) => {
        const arrived = next(recipient, 'message', (message) => message.text === text)
        const sent = await author.send(to, text, options)
        await arrived
        await Promise.all([author.chats(), recipient.chats()])
        assert.ok(isOnDisk(directory, text))
        return sent
      }
      await deliver(recipient.permalink, 'Wd5gFu3eNa6o')
      await (await deliver(recipient.permalink, 'Hb4nRt8cYj1s')).takeBack()
      await until(() => !isOnDisk(directory, 'Hb4nRt8cYj1s'))

      // Only the clients see this expiry pass, so a slow machine cannot make it pass before the delivery.
      const expires = Date.now() + 3600000
      await deliver(recipient.permalink, 'Qx7vLp2mZk9w', { expires })
      await deliver(group.id, 'Tc0yMi6rEv2b', { expires })
      const now = Date.now
      t.mock.method(Date, 'now', () => now() + 3600000)
      t.mock.getter(Clock.prototype, 'reached', () => Date.now())
      await Promise.all([author.chats(), recipient.chats()])
      await until(() => !isOnDisk(directory, 'Qx7vLp2mZk9w') && !isOnDisk(directory, 'Tc0yMi6rEv2b'))
      assert.ok(isOnDisk(directory, 'Wd5gFu3eNa6o'))
    }
  )
}

test('a paged store that is opened without options keeps its history', limits, async (t) => {
  const open = peopleAt(t, node)
  const store = node.path('without options')
  await (await open({ store, messenger: true, pagedHistory: true })).close()
  const me = await open({ store })
  await me.send(me.permalink, 'a note')
  assert.equal((await me.historyPage())[0].text, 'a note')
})
