// The library against a real node.
import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { copyFileSync } from 'node:fs'
import { after, before, test } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
import { fileURLToPath } from 'node:url'
import { Signet, memoryStore } from 'signet-client'
import { Node, collect, next, peopleAt } from './support.js'

const numbers = (count, word = '') => Array.from({ length: count }, (_, i) => `${word}${i}`)
const nobody = 'ab'.repeat(32)
const here = fileURLToPath(new URL('.', import.meta.url))
let node
before(async () => { node = await Node.start() })
after(() => node.end())

const people = (t) => peopleAt(t, node)

test('two people meet for the first time and talk, one over WebSocket, one over TCP', async (t) => {
  const open = people(t)
  const [alice, bob] = [await open({ profile: 'Alice' }), await open({ url: node.mqtt })]
  bob.on('message', (message) => message.reply(`${message.text}, ${message.type}`))
  const answer = next(alice, 'message')
  const outcome = await alice.send(bob.permalink, 'héllo', { tag: 'greeting' })
  assert.deepEqual([outcome.status, outcome.n, outcome.tag], ['accepted', 1, 'greeting'])
  const { text, from, thread, replyTo, device, time } = await answer
  assert.deepEqual({ text, from, thread, replyTo, device },
    { text: 'héllo, text', from: bob.permalink, thread: outcome.link, replyTo: outcome.link, device: bob.device })
  assert.ok(Math.abs(time - Date.now()) < 60000)
  assert.deepEqual(await bob.lookup(alice.permalink), { permalink: alice.permalink, version: 1, profile: 'Alice', devices: [alice.device] })
})

test('a message is taken back, asked for, granted; an inbox is emptied', async (t) => {
  const open = people(t)
  const [alice, bob] = [await open(), await open()]
  const expires = new Date(Date.now() + 3600000)
  const [oops, kept] = [await alice.send(bob.permalink, 'oops'), await alice.send(bob.permalink, 'kept', { expires })]
  await alice.erase(oops)
  const [gone, message] = await Promise.all([next(bob, 'gone'), next(bob, 'message')])
  assert.deepEqual([gone.link, message.text, message.expires], [oops.link, 'kept', Number(expires)])
  const [plea] = await Promise.all([next(bob, 'message'), alice.askToErase(kept)])
  assert.deepEqual([plea.type, plea.replyTo], ['signet.erase', message.link])
  await bob.erase(message)
  await assert.rejects((await open()).erase(plea), { code: 'not_found' })
  await assert.rejects(alice.send(bob.permalink, 'late', { expires: 60 }), { code: 'invalid_argument' })
  const carol = await open()
  const unread = await alice.send(carol.permalink, 'never read')
  await carol.emptyInbox({ unread: true })
  carol.on('message', () => assert.fail('it is still there'))
  assert.equal((await next(carol, 'gone')).link, unread.link)
})

test('the signet program reads what the library writes, and the other way round', async (t) => {
  const me = await people(t)()
  const id = JSON.parse(node.signet(['id', 'new', 'carol', '--json'])).permalink
  node.signet(['id', 'publish', 'carol', '--node', node.mqtt])
  await me.send(id, 'to the program')
  assert.match(String(node.signet(['inbox', '--as', 'carol', '--node', node.mqtt])), /verified +to the program/)
  const received = next(me, 'message')
  node.signet(['send', '--as', 'carol', '--to', me.permalink, '--node', node.mqtt, 'to the library'])
  assert.equal((await received).text, 'to the library')
})

test('the node is killed again and again while people send: nothing is lost, doubled or out of order', async (t) => {
  const open = people(t)
  const [alice, bob] = [await open(), await open({ url: node.mqtt })]
  const received = collect(bob)
  const sent = []
  let isDone = false
  const sender = (async () => {
    for (const text of numbers(400)) {
      sent.push(alice.send(bob.permalink, text))
      if (sent.length % 20 === 0) await sleep(50)
    }
    await Promise.all(sent)
    isDone = true
  })()
  let kills = 0
  while (!isDone) {
    await sleep(150)
    await node.kill()
    ++kills
    await node.start()
    await Promise.race([sender, next(alice, 'outcome')])
  }
  assert.ok(kills >= 2, `${kills} kills`)
  const outcomes = await Promise.all(sent)
  assert.deepEqual(outcomes.map(({ n }) => n), numbers(400).map((i) => Number(i) + 1))
  await received.until(400)
  await alice.send(bob.permalink, 'last')
  assert.deepEqual(await received.until(401), [...numbers(400), 'last'])
})

test('a program is killed while it sends: the next one sends the rest, and nothing twice', async (t) => {
  const bob = await people(t)()
  const received = collect(bob)
  const program = `import { Signet } from 'signet-client'
    const me = await Signet.open({ url: '${node.ws}', store: '${node.path('killed.store')}' })
    for (let i = 0; i < 2000; ++i) me.send('${bob.permalink}', String(i)).then(({ n }) => { if (n === 300) console.log('on the way') })`
  const child = spawn(process.execPath, ['--input-type=module', '--eval', program], { cwd: here, stdio: ['ignore', 'pipe', 'inherit'] })
  await once(child.stdout, 'data')
  child.kill('SIGKILL')
  await once(child, 'exit')
  const again = await people(t)({ store: node.path('killed.store') })
  await again.send(bob.permalink, 'last')
  assert.equal(again.pending, 0)
  const { texts } = received
  while (texts.at(-1) !== 'last') await sleep(20)
  assert.deepEqual(texts.slice(0, -1), numbers(texts.length - 1))
  assert.ok(texts.length > 300)
})

test('two devices of one identity: both read everything, each sends on its own, one is removed', async (t) => {
  const open = people(t)
  const [phone, friend] = [await open(), await open()]
  const laptop = await open({ identity: await phone.addDevice() })
  assert.equal(laptop.permalink, phone.permalink)
  assert.notEqual(laptop.device, phone.device)
  const [atPhone, atLaptop, atFriend] = [phone, laptop, friend].map(collect)
  await friend.send(phone.permalink, 'to both')
  await Promise.all([phone.send(friend.permalink, 'from'), laptop.send(friend.permalink, 'from')])
  assert.deepEqual(await atPhone.until(1), ['to both'])
  assert.deepEqual(await atLaptop.until(1), ['to both'])
  assert.deepEqual(await atFriend.until(2), ['from', 'from'])
  const closed = next(laptop, 'state', (state) => state === 'closed')
  laptop.on('error', () => {})
  await phone.removeDevice(laptop.device)
  assert.equal((await closed)[1].code, 'revoked_key')
  await assert.rejects(laptop.send(friend.permalink, 'too late'), { code: 'revoked_key' })
  await phone.send(friend.permalink, 'still here')
  assert.deepEqual((await atFriend.until(3)).at(-1), 'still here')
})

test('a refused message says why, and holds up nothing else', async (t) => {
  const me = await people(t)()
  const outcomes = await Promise.allSettled([
    me.send(me.permalink, 'one'), me.send(nobody, 'lost'), me.send(me.permalink, 'two'), me.send(me.permalink, new Uint8Array(196608)),
    me.send(me.permalink, 'three'), me.send('bob', 'no permalink')])
  assert.deepEqual(outcomes.map(({ value, reason }) => value?.n ?? reason.code), [1, 'not_for_here', 2, 'too_large', 3, 'invalid_argument'])
  assert.match(outcomes[1].reason.message, /check the permalink/)
})

test('a message counts as read when its handler has finished, not before', async (t) => {
  const open = people(t)
  const friend = await open()
  const store = node.path('reader.store')
  const me = await open({ store })
  const errors = []
  me.on('error', ({ code }) => errors.push(code))
  for (const text of ['good', 'bad', 'later']) await friend.send(me.permalink, text)
  const first = []
  const failed = next(me, 'error')
  me.on('message', ({ text }) => {
    first.push(text)
    if (text === 'bad') throw new Error('not today')
  })
  assert.match((await failed).message, /not today/)
  await me.close()
  assert.equal(errors[0], 'handler_failed')
  assert.equal(first.includes('later'), false)
  const second = collect(await open({ store }))
  assert.deepEqual(await second.until(2), ['bad', 'later'])
})

test('a large inbox is read in bounded memory: the node waits until what came is handled', async (t) => {
  const open = people(t)
  const [friend, me] = [await open(), await open()]
  const content = new Uint8Array(150000)
  await Promise.all(numbers(80).map((tag) => friend.send(me.permalink, content, { type: tag })))
  const types = []
  await new Promise((resolve) => me.on('message', async ({ type }) => {
    if (types.length < 3) await sleep(200)
    if (types.push(type) === 80) resolve()
  }))
  assert.deepEqual(types, numbers(80))
})

test('a session that comes to its end is renewed on the same connection', async (t) => {
  const strict = await Node.start({ SIGNET_SESSIONS_ABSOLUTE_S: '10', SIGNET_SESSIONS_IDLE_S: '10' })
  t.after(() => strict.end())
  await people(t)({ url: strict.ws })
  while (!/"kind":"session_renewed"/.test(strict.signet(['log', strict.path('data'), '--json']))) await sleep(500)
})

test('the chat of the examples', async (t) => {
  const friend = await people(t)()
  friend.on('message', (message) => message.reply(`you said: ${message.text}`))
  const chat = spawn(process.execPath, [`${here}../examples/chat.js`, 'me', friend.permalink],
    { cwd: node.directory, env: { ...process.env, SIGNET_URL: node.ws }, stdio: ['pipe', 'pipe', 'inherit'] })
  const ended = once(chat, 'exit')
  chat.stdin.write('hello\n')
  let said = ''
  for await (const text of chat.stdout) {
    said += text
    if (said.includes('you said') && said.includes('(sent)')) chat.stdin.end()
  }
  assert.match(said, /^I am [0-9a-f]{64}\n/)
  assert.match(said, new RegExp(`^${friend.permalink.slice(0, 8)}: you said: hello$`, 'm'))
  assert.deepEqual(await ended, [0, null])
})

test('an app that was written for the first release runs unchanged, twice with one store', async () => {
  const run = async () => {
    const app = spawn(process.execPath, [`${here}released/app.js`, node.ws, node.path('released.store')], { stdio: ['ignore', 'pipe', 'inherit'] })
    let said = ''
    for await (const text of app.stdout) said += text
    return said
  }
  const expected = `open true 0 64 64
sent accepted true first 64
answers 3
outcomes first:accepted :accepted bytes:accepted
lookup true An app 1 1
laptop true true
removed revoked_key
nobody true not_for_here
large true too_large
wrong true invalid_argument
state closed closed
late closed
`
  assert.equal(await run(), expected)
  assert.equal(await run(), expected)
})

test('a store as the first release left it is read on: nothing is lost, and nothing comes twice', async (t) => {
  const open = people(t)
  const friend = await open()
  const values = {}
  const store = {
    load: async () => ({ ...values }),
    write: async (changes) => { for (const [key, text] of Object.entries(changes)) text === null ? delete values[key] : values[key] = text },
    close: async () => {}
  }
  const me = await open({ store, privacy: 'off' })
  friend.on('clear', () => {})
  const first = collect(me)
  for (const text of ['one', 'two']) await friend.send(me.permalink, text)
  await first.until(2)
  await me.send(friend.permalink, 'mine')
  await me.close()
  // It knew of each chain only how long it is, and of what it had sent only where its lanes end.
  for (const [key, text] of Object.entries(values)) {
    if (key.startsWith('chain/')) values[key] = String(JSON.parse(text).versions)
    if (!/^(identity|trust|inbox|from\/.*|lane\/.*|chain\/.*|out\/.*)$/.test(key)) delete values[key]
  }
  await friend.send(me.permalink, 'three')
  const again = await open({ store })
  assert.equal(again.permalink, me.permalink)
  const second = collect(again)
  assert.deepEqual(await second.until(1), ['three'])
  assert.equal((await again.send(friend.permalink, 'mine, too')).n, 2)
  await friend.send(me.permalink, 'four')
  assert.deepEqual(await second.until(2), ['three', 'four'])
})

test('another node key than the trusted one ends it before anything is signed', async (t) => {
  const open = people(t)
  await assert.rejects(open({ nodeKey: nobody }), { code: 'node_key' })
  await open({ nodeKey: [nobody, node.ready.node_key] })
  const other = await Node.start()
  t.after(() => other.end())
  const store = node.path('faithful.store')
  await (await open({ store })).close()
  await assert.rejects(open({ store, url: other.ws }), { code: 'other_cluster' })
})

test('a store is one device: open twice it is refused by name, and a copy goes on in its place', async (t) => {
  const open = people(t)
  const store = node.path('one.store')
  const me = await open({ store })
  await assert.rejects(open({ store }), { code: 'store_in_use' })
  copyFileSync(store, `${store}.copy`)
  await me.send(me.permalink, 'the original goes on')
  me.on('error', () => {})
  const closed = next(me, 'state', (state) => state === 'closed')
  const copy = await open({ store: `${store}.copy` })
  assert.equal((await closed)[1].code, 'taken_over')
  await copy.send(me.permalink, 'the copy says something else')
  assert.deepEqual(await collect(copy).until(2), ['the original goes on', 'the copy says something else'])
})

test('without a node, open says so, and with timeoutMs: 0 it works offline', async (t) => {
  const open = people(t)
  const lonely = await Node.start()
  const url = lonely.ws
  const store = node.path('offline.store')
  const me = await open({ url, store })
  await lonely.kill()
  t.after(() => lonely.end())
  await me.close()
  await assert.rejects(open({ url, store, timeoutMs: 300 }), { code: 'unreachable' })
  const offline = await open({ url, store, timeoutMs: 0 })
  const sending = offline.send(offline.permalink, 'written on a train')
  assert.equal(offline.isConnected, false)
  await lonely.start()
  assert.equal((await sending).status, 'accepted')
})
