// Files and objects against a real node.
import assert from 'node:assert/strict'
import { randomBytes } from 'node:crypto'
import { readFileSync, readdirSync, writeFileSync } from 'node:fs'
import { after, before, test } from 'node:test'
import { SignetError, fileAt } from 'signet-client'
import { Connection } from '../src/connection.js'
import { Node, next, peopleAt, until } from './support.js'

let node
before(async () => {
  node = await Node.start()
  node.deployRooms()
})
after(() => node.end())

const read = async (file, range) => Buffer.from(await new Response(file.stream(range)).arrayBuffer())
const stored = () => readdirSync(node.path('data/files'))
async function pass(from, to, content, options) {
  await from.send(to.permalink, content, options)
  return next(to, 'message')
}

test('files of sizes at every edge arrive whole, and any part can be read alone', async (t) => {
  const me = await peopleAt(t, node)()
  for (const [privacy, chunk] of [
    ['required', 16368],
    ['off', 16384]
  ]) {
    for (const size of [0, 1, chunk, chunk + 1, 512 * chunk, 512 * chunk + 1]) {
      const content = randomBytes(size)
      const { file, text } = await pass(me, me, new Blob([content], { type: 'image/png' }), {
        name: '../ü',
        text: 'look',
        privacy
      })
      assert.deepEqual(
        [{ ...file }, text],
        [{ name: '../ü', size, type: 'image/png', private: privacy !== 'off' }, 'look']
      )
      assert.ok(content.equals(await read(file)))
      for (const start of [size >> 1, Math.max(0, size - 2)])
        assert.ok(content.subarray(start, start + 20000).equals(await read(file, { start, end: start + 20000 })))
    }
  }
})

test('the signet program and the library read the files of each other', async (t) => {
  const me = await peopleAt(t, node)()
  const content = randomBytes(9e6)
  writeFileSync(node.path('Scan.PDF'), content)
  node.signet(['id', 'new', 'alice'])
  node.signet(['send', '--as', 'alice', '--to', me.permalink, '--file', node.path('Scan.PDF'), '--node', node.mqtt])
  const message = await next(me, 'message')
  assert.ok(message.file.private && message.file.type === 'application/pdf' && content.equals(await read(message.file)))
  const names = {
    '../../up': '_._.._up',
    '.bashrc': '_bashrc',
    '-rf\n\u202egpj': '_rf__gpj',
    '': 'file',
    file: 'file (2)',
    ['ü'.repeat(300) + '.js']: 'ü'.repeat(98) + '.js'
  }
  for (const name of Object.keys(names)) await message.reply(new Blob([name]), { name })
  await message.reply(await fileAt(node.path('Scan.PDF')))
  node.signet(['inbox', '--as', 'alice', '--save', node.path('saved'), '--node', node.mqtt])
  for (const [name, saved] of Object.entries(names))
    assert.equal(readFileSync(node.path(`saved/${saved}`), 'utf8'), name)
  assert.ok(content.equals(readFileSync(node.path('saved/Scan.PDF'))))
})

test('a file is stored once for all who get it, and goes with the last message', async (t) => {
  const open = peopleAt(t, node)
  const [author, one, two, three] = [await open(), await open(), await open(), await open()]
  const [blob, before] = [new Blob([randomBytes(1e5)]), stored().length]
  const [first, second] = await Promise.all([one, two].map((to) => pass(author, to, blob)))
  const third = await pass(one, three, first.file)
  assert.equal(stored().length, before + 1)
  await Promise.all([one.erase(first), two.emptyInbox({ unread: true })])
  await assert.rejects(second.file.blob(), { code: 'not_found', message: /no longer has this file/ })
  const [refused, behind] = await Promise.allSettled([
    two.send(one.permalink, second.file),
    two.send(one.permalink, 'text')
  ])
  assert.deepEqual([refused.reason.code, behind.value.n], ['file_missing', 1])
  assert.equal((await third.file.blob()).size, 1e5)
  await three.erase(third)
  await until(() => stored().length === before)
})

test('the key of a private file is not passed on in the clear', async (t) => {
  const me = await peopleAt(t, node)()
  const { file } = await pass(me, me, new Blob(['secret']))
  await assert.rejects(me.send(node.ready.bots.echo, file), { code: 'not_private' })
})

test('a group gets a file by one upload', async (t) => {
  const open = peopleAt(t, node, { messenger: true })
  const [owner, member] = [await open(), await open()]
  await owner.send(
    (await owner.createGroup('Class', [member.permalink])).id,
    new Blob(['<script>'], { type: 'text/html' })
  )
  const blob = await (await next(member, 'message')).file.blob()
  assert.deepEqual([await blob.text(), blob.type], ['<script>', 'application/octet-stream'])
})

test('an upload goes on where it was when the store is opened again, and both ways when the node is killed', async (t) => {
  const open = peopleAt(t, node)
  const [content, store, path] = [randomBytes(2e7), node.path('upload.store'), node.path('film')]
  writeFileSync(path, content)
  const first = await open({ store })
  await assert.rejects(
    first.send(first.permalink, await fileAt(path), { onProgress: ({ sent }) => sent > 1e7 && first.close() }),
    { code: 'closed' }
  )
  await first.close()
  const asked = t.mock.method(Connection.prototype, 'ask').mock
  const me = await open({ store })
  const coming = next(me, 'message')
  const puts = () => asked.calls.map((call) => call.arguments[1]).filter(({ put }) => put)
  await until(() => puts().length > 0)
  await node.kill().then(() => node.start())
  const parts = []
  for await (const part of (await coming).file.stream())
    if (parts.push(part) === 600) await node.kill().then(() => node.start())
  assert.ok(content.equals(Buffer.concat(parts)) && puts().every(({ first }) => first > 600))
  assert.equal(me.pending, 0)
})

test('what is too large, changes or is called off sends no message; a changed block is not passed on', async (t) => {
  const me = await peopleAt(t, node)()
  await assert.rejects(me.send(me.permalink, { size: 1e9, slice: assert.fail }), /at most 104857600 here/)
  const rewrite = () => writeFileSync(node.path('changing'), randomBytes(1e5))
  rewrite()
  await assert.rejects(me.send(me.permalink, await fileAt(node.path('changing')), { onProgress: rewrite }), {
    code: 'file_changed'
  })
  const stop = new AbortController()
  await assert.rejects(
    me.send(me.permalink, new Blob(['x']), { signal: stop.signal, onProgress: () => stop.abort() }),
    { code: 'aborted' }
  )
  const { file, n } = await pass(me, me, new Blob(['whole']), { privacy: 'off' })
  assert.deepEqual([n, await (await fetch(await file.url())).text()], [1, 'whole'])
  const { ask } = Connection.prototype
  t.mock.method(Connection.prototype, 'ask', async function (...question) {
    return { ...(await ask.apply(this, question)), ...(question[1].first === 2 && { bytes: Buffer.from('wrong') }) }
  })
  await assert.rejects(file.blob(), { code: 'wrong_hash' })
})

test('nothing is sent to a cluster that refuses to show encryption keys, and the application is told why', async (t) => {
  const refusal = new SignetError('wrong_format', 'The node answers wrong_format')
  const asked = t.mock.method(Connection.prototype, 'ask', () => Promise.reject(refusal)).mock
  const me = await peopleAt(t, node)({ timeoutMs: 0 })
  const sending = me.send(me.permalink, 'one', { version: me.nextVersion(), privacy: 'off' })
  const [state, reason] = await new Promise((resolve) => me.on('state', (...values) => resolve(values)))
  assert.deepEqual([state, reason, me.pending], ['connecting', refusal, 1])
  asked.restore()
  assert.equal((await sending).n, 1)
})

test('versions keep their order, are for who has written or got them, and go with their messages', async (t) => {
  const open = peopleAt(t, node)
  const [author, reader, other, stranger] = [await open(), await open(), await open(), await open()]
  const first = author.nextVersion()
  const { permalink } = first
  const sent = await Promise.all([reader, other].map((to) => author.send(to.permalink, 'one', { version: first })))
  for (const version of [first, stranger.nextVersion(first)])
    await assert.rejects(stranger.send(author.permalink, 'mine', { version }), { code: 'object_fork' })
  const rivals = await Promise.allSettled(
    ['two', 'rival'].map((text) => reader.send(author.permalink, text, { version: reader.nextVersion(first) }))
  )
  assert.equal(rivals[1].reason.code, 'object_fork')
  const texts = []
  for await (const { text } of author.versions(permalink)) texts.push(text)
  const old = await other.latest(permalink)
  assert.deepEqual(
    [texts, old.text, old.private, old.version, old.newest.number],
    [['two', 'one'], 'one', true, first, 2]
  )
  assert.equal((await reader.version(permalink, 1)).text, 'one')
  assert.equal((await other.version(permalink, 2)) ?? (await stranger.latest(permalink)), undefined)
  await author.erase(rivals[0].value)
  sent.push(
    await author.send(reader.permalink, 'three', {
      version: author.nextVersion((await author.latest(permalink)).newest)
    })
  )
  for (const each of sent) await author.erase(each)
  assert.equal(await author.latest(permalink), undefined)
  await node.kill()
  assert.match(String(node.signet(['verify', node.path('data')])), /verify OK/)
  await node.start()
})
