// Tabs that share a store, in a real browser. STEPS and SEED set the random test.
import assert from 'node:assert/strict'
import { after, before, test } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
import { serveSite } from '../examples/messenger/site.js'
import { isFirefox, launch } from './browsers.js'
import { Random } from './lifecycle/random.js'
import { has, texts } from './messengers.js'
import { relay } from './relay.js'
import { Node, peopleAt, until } from './support.js'

/* global Signet, me, seen */
let node, site, origin, browser
before(async () => {
  node = await Node.start()
  node.deployRooms()
  site = await serveSite(0, node.ws)
  origin = `http://127.0.0.1:${site.address().port}`
  browser = await launch()
})
after(async () => {
  await browser.close()
  site.close()
  await node.end()
})

/** Loads the page again, and opens the client as `me`. Resolves with its permalink, or with what the error says. */
async function load(page, options) {
  await page.goto(`${origin}/src/browser.js`, { timeout: 90000 })
  return page.evaluate(
    async (options) => {
      window.Signet = (await import('/src/browser.js')).Signet
      window.seen = []
      try {
        window.me = await Signet.open(options)
      } catch ({ code, reason, message }) {
        return `${code} ${reason ?? message}`
      }
      me.on('message', ({ text }) => seen.push(text)).on('error', ({ code, reason }) => seen.push(`${code} ${reason}`))
      return me.permalink
    },
    { url: node.ws, shared: true, messenger: true, pagedHistory: true, ...options }
  )
}

async function tab(t, options) {
  const page = await browser.newPage()
  t.after(() => page.isClosed() || page.close())
  return Object.assign(page, { result: await load(page, options) })
}

const sees = (page, text) => until(() => page.evaluate((text) => seen.includes(text), text))
const evict = async (page) =>
  (await page.createCDPSession()).send('Storage.clearDataForOrigin', { origin, storageTypes: 'indexeddb' })
const friend = (t) => peopleAt(t, node)({ messenger: true, marks: false })

test('every tab can use the whole client, also after the first one has closed', async (t) => {
  const bob = await friend(t)
  const [first, second] = [await tab(t, { store: 'all' }), await tab(t, { store: 'all' })]
  assert.equal(second.result, first.result)
  assert.deepEqual(
    await second.evaluate(() => Object.getOwnPropertyNames(Signet.prototype).filter((name) => !(name in me))),
    []
  )
  await bob.send(first.result, new Blob(['x'.repeat(100000)]), { text: 'a file' })
  await Promise.all([sees(first, 'a file'), sees(second, 'a file')])
  const results = await second.evaluate(async (to) => {
    const [message] = await me.historyPage(to)
    const group = await me.createGroup('Team', [to])
    await me.send(group.id, message.file, { text: 'forwarded' })
    await (await message.reply('unsent')).takeBack()
    const { version } = await me.send(to, 'draft', { version: me.nextVersion() })
    await me.makeRecoveryKey()
    return [
      (await message.file.blob()).size,
      me.groups[0].name,
      (await me.versions(version.permalink).next()).value.text,
      (await me.listDevices()).at(-1).isInterrupted,
      await me.send('nobody', '').catch(({ name, code }) => `${name} ${code}`)
    ]
  }, bob.permalink)
  assert.deepEqual(results, [100000, 'Team', 'draft', false, 'SignetError invalid_argument'])
  await first.close()
  await second.evaluate((to) => me.send(to, 'alone'), bob.permalink)
  await Promise.all([has(bob, 'alone'), has(bob, 'forwarded')])
  assert.deepEqual(texts(bob).sort(), ['a file', 'alone', 'draft', 'forwarded'])
})

test('a tab takes over from one that is frozen, and both work afterwards', { skip: isFirefox }, async (t) => {
  const bob = await friend(t)
  const [first, second] = [await tab(t, { store: 'frozen' }), await tab(t, { store: 'frozen' })]
  const session = await first.createCDPSession()
  await session.send('Page.setWebLifecycleState', { state: 'frozen' })
  await second.evaluate((to) => me.send(to, 'one'), bob.permalink)
  await session.send('Page.setWebLifecycleState', { state: 'active' })
  await first.evaluate((to) => me.send(to, 'two'), bob.permalink)
  await has(bob, 'two')
  assert.deepEqual(texts(bob), ['one', 'two'])
})

test('a deleted store ends its tabs, leaves no database, and is recovered', async (t) => {
  const [first, second] = [await tab(t, { store: 'wiped' }), await tab(t, { store: 'wiped' })]
  const recoveryKey = await second.evaluate(() => me.makeRecoveryKey())
  await second.evaluate(() => me.close().then(() => Signet.deleteStore('wiped')))
  await sees(first, 'store_damaged missing')
  const databases = async () =>
    (await first.evaluate(() => indexedDB.databases())).filter(({ name }) => name.endsWith('wiped'))
  assert.deepEqual(await databases(), [])
  // A tab that becomes the host just after the deletion opens the store in the same way.
  assert.equal(await load(second, { store: 'wiped', create: false }), 'store_damaged missing')
  assert.deepEqual(await databases(), [])
  assert.equal(await load(second, { store: 'wiped', create: false, recoveryKey }), first.result)
})

test('two concurrent calls that open a store with one recovery key get the same device', async (t) => {
  const options = { url: node.ws, store: 'twice', shared: true, recoveryKey: await (await friend(t)).makeRecoveryKey() }
  const openTwice = (options) => Promise.all([1, 2].map(async () => (await Signet.open(options)).device))
  const [one, other] = await (await tab(t, { store: 'other' })).evaluate(openTwice, options)
  assert.equal(one, other)
})

for (const shared of [false, true]) {
  test(`an evicted store is reported${shared ? ' to the tabs that share it' : ''}`, { skip: isFirefox }, async (t) => {
    const options = { store: `evicted ${shared}`, shared }
    const page = await tab(t, options)
    await evict(page)
    await sees(page, 'store_damaged missing')
    assert.notEqual(await load(page, options), page.result)
    await sees(page, 'store_damaged missing')
  })
}

test('an eviction is reported although a write never ends', { skip: isFirefox }, async (t) => {
  const page = await tab(t, { store: 'evicted while writing', shared: false })
  // Chromium does this to a transaction that begins during the eviction, which a test cannot time.
  await page.evaluate(
    () =>
      new Promise((resolve) => {
        for (const handler of ['oncomplete', 'onabort'])
          Object.defineProperty(IDBTransaction.prototype, handler, { set: resolve.bind(null, null) })
        me.profile = 'changed'
      })
  )
  await evict(page)
  await sees(page, 'store_damaged missing')
})

/** Runs in a tab. It records in localStorage what is reported as stored, because the tab may end at any time. */
function sendBurst(chats, name, pauses) {
  window.unanswered = (window.unanswered ?? 0) + pauses.length
  const send = (i) => {
    const text = `${name}.${i}`
    const content = i === 3 ? new File([text.repeat(5000)], 'file') : text
    const onStored = () => localStorage.setItem(`stored ${text}`, '')
    me.send(chats[i % 2], content, { text, onStored }).then(
      () => --window.unanswered,
      (error) => localStorage.setItem(`failed ${text} ${error.message}`, '')
    )
  }
  pauses.forEach((ms, i) => setTimeout(send, ms, i))
}

test('reloads, new tabs, closed tabs and offline periods lose and duplicate nothing', async (t) => {
  const random = new Random(Number(process.env.SEED ?? 1))
  const [bob, link] = [await friend(t), await relay(node.ws, 1e9, { delayMs: 10 })]
  t.after(link.close)
  const options = { store: 'random', url: link.url }
  const tabs = [await tab(t, options)]
  const { result: permalink } = tabs[0]
  const chats = [bob.permalink, (await tabs[0].evaluate((to) => me.createGroup('Team', [to]), bob.permalink)).id]
  Object.assign(options, { timeoutMs: 0, create: false })
  const setOffline = async (isOffline) => {
    link.setDown(isOffline)
    if (!isOffline) for (const page of tabs) await page.evaluate(() => dispatchEvent(new Event('online')))
  }
  const actions = {
    reload: async (page) => assert.equal(await load(page, options), permalink),
    open: async () => tabs.push(await tab(t, options)),
    close: (page) => tabs.splice(tabs.indexOf(page), 1)[0].close(),
    offline: () => setOffline(true)
  }
  const counts = { reload: 0, open: 0, close: 0, offline: 0 }
  const received = []
  for (let step = 0; step < Number(process.env.STEPS ?? 15); ++step) {
    if (random.chance(0.6)) await setOffline(false)
    for (const [i, page] of tabs.entries())
      await page.evaluate(
        sendBurst,
        chats,
        `${step}.${i}`,
        Array.from({ length: 4 }, () => random.next() * 300)
      )
    received.push(`from Bob ${step}`)
    bob.send(permalink, received.at(-1))
    await sleep(random.next() * 400)
    const name = random.pick([
      'reload',
      'reload',
      'offline',
      tabs.length < 3 ? 'open' : 'close',
      tabs.length > 1 ? 'close' : 'open'
    ])
    ++counts[name]
    await actions[name](random.pick(tabs))
  }
  await setOffline(false)
  const recorded = async (kind) =>
    (await tabs[0].evaluate(() => Object.keys(localStorage)))
      .filter((key) => key.startsWith(kind))
      .map((key) => key.slice(kind.length))
  assert.deepEqual(await recorded('failed '), [])
  // The backlog grows with the number of steps, so only a lack of progress is a failure.
  for (const page of tabs) {
    const countLeft = () => page.evaluate(() => (window.unanswered ?? 0) + me.pending)
    t.diagnostic(`backlog: ${await countLeft()}`)
    for (let left; (left = await countLeft()) > 0;)
      await until(async () => (await countLeft()) !== left).catch(async () =>
        assert.fail(
          await page.evaluate(() =>
            JSON.stringify([window.unanswered, me.pending, me.isConnected, me.outbox[0], seen.slice(-3)])
          )
        )
      )
  }
  for (const chat of chats) {
    await tabs[0].evaluate((chat) => me.send(chat, chat), chat)
    await has(bob, chat)
  }
  const [stored, arrived] = [await recorded('stored '), texts(bob)]
  t.diagnostic(`${JSON.stringify(counts)}: ${stored.length} messages were reported as stored`)
  assert.ok(stored.length > received.length)
  assert.deepEqual(
    stored.filter((text) => !arrived.includes(text)),
    []
  )
  assert.deepEqual(
    arrived.filter((text, i) => arrived.indexOf(text) !== i),
    []
  )
  const history = await tabs[0].evaluate(() =>
    me.catchUp().then(async () => (await me.historyPage(undefined, { limit: 1e5 })).map(({ text }) => text))
  )
  assert.deepEqual(history.sort(), arrived.sort())
})
