// What leaves, with which number, and what comes of it: without a node.
import assert from 'node:assert/strict'
import { before, test } from 'node:test'
import { decode } from '../src/capnp.js'
import { base64, hex, join, keyPair, ready } from '../src/crypto.js'
import { readBody } from '../src/envelope.js'
import { Outbox } from '../src/outbox.js'
import { batch as batchLayout } from '../src/schema.js'

const cluster = new Uint8Array(16).fill(0xC1)
const author = new Uint8Array(32).fill(0xA1)
const [bob, carol] = ['b2', 'c3'].map((byte) => byte.repeat(32))
const mebibyte = 1048576
let device
before(async () => {
  await ready()
  device = keyPair(new Uint8Array(32).fill(7))
})

/** An outbox together with what would be in the store. */
function make () {
  const stored = new Map()
  const remember = (changes) => {
    for (const [key, value] of Object.entries(changes)) value === null ? stored.delete(key) : stored.set(key, value)
  }
  const under = (prefix) => [...stored].filter(([key]) => key.startsWith(prefix)).map(([key, value]) => [key.slice(prefix.length), value])
  const open = () => new Outbox(author, device, { messages: under('out/'), answered: under('answered/'), lanes: under('lane/') })
  let outbox = open()
  return {
    restart: () => { outbox = open() },
    add: (to, tag) => remember(outbox.add({
      to, type: 'text', contentType: '', body: base64(join(tag)), thread: '', replyTo: '', time: 5, tag
    }).changes),
    next: (now = 0, bytes = mebibyte) => outbox.next(cluster, bytes, now),
    wakeAt: (now) => outbox.wakeAt(now),
    /** codes: outcomes in order, or the problem of the whole batch. Returns 'tag: what became of it'. */
    judge: (batch, codes, now = 0, expected = 0) => {
      const receipt = Array.isArray(codes)
        ? { problem: '', retryAfterMs: 0, outcomes: codes.map((code, i) => ({ code, index: i + 100, expected })) }
        : { problem: codes, retryAfterMs: 0, outcomes: [] }
      const { changes, ended, untrue } = outbox.judge(batch, receipt, now)
      remember(changes)
      return [...ended.map(({ message, status, error }) => `${message.tag}: ${status ?? error.code}`), ...untrue.map(({ code }) => code)]
    },
    unproven: (now) => outbox.unproven(now),
    prove: (message) => remember(outbox.prove(message)),
    disprove: (message) => remember(outbox.disprove(message)),
    markErased: (link) => remember(outbox.markErased(hex(link))),
    stored
  }
}

const says = (batch) => batch && batch.messages.map(({ message, n }) => `${message.tag} ${message.to === bob ? 'bob' : 'carol'}:${n}`)

test('each recipient has a lane of its own, numbered without gap and linked', () => {
  const outbox = make()
  for (const [to, text] of [[bob, 'a'], [carol, 'b'], [bob, 'c']]) outbox.add(to, text)
  const batch = outbox.next()
  assert.deepEqual(says(batch), ['a bob:1', 'b carol:1', 'c bob:2'])
  const bodies = decode(batchLayout, batch.bytes).bodies.map(readBody)
  assert.deepEqual(bodies.map(({ previous }) => hex(previous)), ['', '', hex(batch.messages[0].link)])
  assert.deepEqual(outbox.judge(batch, ['accepted', 'accepted', 'duplicate']), ['a: accepted', 'b: accepted', 'c: duplicate'])
  assert.equal(outbox.next(), null)
  outbox.add(bob, 'd')
  assert.deepEqual(says(outbox.next()), ['d bob:3'])
})

test('without an answer the same messages leave again, with the same bytes, also after a restart', () => {
  const outbox = make()
  outbox.add(bob, 'a')
  outbox.judge(outbox.next(), ['accepted'])
  outbox.add(bob, 'b')
  outbox.add(carol, 'c')
  const before = outbox.next()
  assert.deepEqual(outbox.next().bytes, before.bytes)
  outbox.restart()
  assert.deepEqual(outbox.next().bytes, before.bytes)
  outbox.add(bob, 'd')
  assert.deepEqual(outbox.next().messages.slice(0, 2).map(({ link }) => link), before.messages.map(({ link }) => link))
})

test('a refused message gives its number to the next one, and other lanes do not notice', () => {
  const outbox = make()
  for (const [to, text] of [[bob, 'bad'], [carol, 'b'], [bob, 'good'], [bob, 'better']]) outbox.add(to, text)
  assert.deepEqual(outbox.judge(outbox.next(), ['malformed', 'accepted', 'gap', 'gap']), ['bad: malformed', 'b: accepted'])
  const again = outbox.next()
  assert.deepEqual(says(again), ['good bob:1', 'better bob:2'])
  assert.deepEqual(outbox.judge(again, ['accepted', 'accepted']), ['good: accepted', 'better: accepted'])
})

test('an erased message that a restore has lost leaves again under its link, and never under another one', () => {
  const outbox = make()
  for (const text of ['file', 'erased', 'last']) outbox.add(bob, text)
  const first = outbox.next()
  outbox.judge(first, ['accepted', 'accepted', 'accepted'])
  outbox.markErased(first.messages[1].link)
  outbox.restart()
  outbox.add(bob, 'new')
  outbox.judge(outbox.next(), ['gap'], 0, 1)
  const again = outbox.next(1000)
  assert.deepEqual(says(again), ['file bob:1', 'erased bob:2', 'last bob:3', 'new bob:4'])
  outbox.judge(again, ['file_missing', 'gap', 'gap', 'gap'], 1000)
  const renumbered = outbox.next(1000)
  assert.deepEqual(says(renumbered), ['last bob:1', 'new bob:2'])
  outbox.judge(renumbered, ['accepted', 'accepted'], 1000)
  assert.equal([...outbox.stored.values()].some(({ tag }) => tag === 'erased'), false)
})

test('a fork or a gap that is no consequence is told for each message, and never tried again', () => {
  const outbox = make()
  outbox.add(bob, 'a')
  outbox.add(bob, 'b')
  assert.deepEqual(outbox.judge(outbox.next(), ['fork', 'gap']), ['a: fork'])
  assert.deepEqual(outbox.judge(outbox.next(), ['gap']), ['b: gap'])
  assert.equal(outbox.next(), null)
})

test('a message over a quota is put off; meanwhile only its lane waits', () => {
  const outbox = make()
  outbox.add(bob, 'a')
  assert.deepEqual(outbox.judge(outbox.next(), ['rate_limited'], 1000), [])
  outbox.add(bob, 'b')
  outbox.add(carol, 'c')
  assert.deepEqual(says(outbox.next(1000)), ['c carol:1'])
  const wakeAt = outbox.wakeAt(1000)
  assert.ok(wakeAt > 1000)
  const second = outbox.next(wakeAt)
  assert.deepEqual(says(second), ['a bob:1', 'b bob:2', 'c carol:1'])
  assert.deepEqual(outbox.judge(second, ['not_for_here', 'accepted', 'accepted'], wakeAt),
    ['a: not_for_here', 'b: accepted', 'c: accepted'])
})

test('while the node takes nothing in, everything waits, longer and longer', () => {
  const outbox = make()
  outbox.add(bob, 'a')
  const waits = []
  for (let i = 0, now = 0; i < 9; ++i) {
    assert.deepEqual(outbox.judge(outbox.next(now), 'disk_full', now), [])
    assert.equal(outbox.next(now), null)
    waits.push(outbox.wakeAt(now) - now)
    now = outbox.wakeAt(now)
  }
  assert.deepEqual(waits, [500, 1000, 2000, 4000, 8000, 16000, 30000, 30000, 30000])
  assert.deepEqual(outbox.judge(outbox.next(1e9), 'not_authorized'), ['a: not_authorized'])
})

test('a batch stays within what the node takes, and within 1024 messages', () => {
  const outbox = make()
  for (let i = 0; i < 1100; ++i) outbox.add(bob, String(i))
  assert.equal(outbox.next().messages.length, 1024)
  const small = outbox.next(0, 16384)
  assert.ok(small.messages.length > 10 && small.bytes.length < 16384, `${small.bytes.length}`)
})

test('what was said to be accepted leaves again, with the same bytes, if a node does not have it', () => {
  for (const restarts of [false, true]) {
    const outbox = make()
    for (const text of ['a', 'b']) outbox.add(bob, text)
    const lost = outbox.next()
    assert.deepEqual(outbox.judge(lost, ['accepted', 'accepted']), ['a: accepted', 'b: accepted'])
    outbox.add(bob, 'c')
    assert.deepEqual(outbox.judge(outbox.next(), ['gap'], 0, 1), ['untrue'])
    if (restarts) outbox.restart()
    const again = outbox.next(1000)
    assert.deepEqual(says(again), ['a bob:1', 'b bob:2', 'c bob:3'])
    assert.deepEqual(again.messages.slice(0, 2).map(({ link }) => link), lost.messages.map(({ link }) => link))
    assert.deepEqual(outbox.judge(again, ['accepted', 'duplicate', 'accepted'], 1000), ['c: accepted'], 'the others have had their outcome')
  }
})

test('what was said to be refused, and stands all the same, counts once', () => {
  const outbox = make()
  for (const text of ['a', 'b']) outbox.add(bob, text)
  const taken = outbox.next()
  assert.deepEqual(outbox.judge(taken, ['malformed', 'gap']), ['a: malformed'])
  assert.deepEqual(says(outbox.next()), ['b bob:1'])
  assert.deepEqual(outbox.judge(outbox.next(), ['fork'], 0, 3), [])
  const again = outbox.next(1000)
  assert.deepEqual(again.messages.map(({ link }) => link), taken.messages.map(({ link }) => link))
  assert.deepEqual(outbox.judge(again, ['duplicate', 'duplicate'], 1000), ['b: duplicate', 'untrue'])
})

test('a message is kept until there is proof, and then forgotten with those before it', () => {
  const outbox = make()
  for (const [to, text] of [[bob, 'a'], [bob, 'b'], [carol, 'c']]) outbox.add(to, text)
  outbox.judge(outbox.next(), ['accepted', 'accepted', 'accepted'])
  const asked = outbox.unproven(1000)
  assert.deepEqual([asked.to, asked.n, asked.index, asked.askAt], [bob, 2, 101, 4000])
  outbox.prove(asked)
  assert.deepEqual([...outbox.stored.keys()].filter((key) => key.startsWith('answered/')).length, 1)
  const other = outbox.unproven(1000)
  assert.equal(other.to, carol)
  outbox.disprove(other)
  assert.deepEqual(says(outbox.next(1000)), ['c carol:1'])
})

test('a lane that goes back while a batch is under way gives every message its old number', () => {
  const outbox = make()
  outbox.add(bob, 'a')
  outbox.judge(outbox.next(), ['accepted'])
  outbox.add(bob, 'b')
  outbox.add(carol, 'c')
  const underWay = outbox.next()
  outbox.disprove({ to: bob })
  assert.deepEqual(outbox.judge(underWay, ['accepted', 'accepted']), ['c: accepted'])
  const again = outbox.next()
  assert.deepEqual([says(again), outbox.judge(again, ['duplicate', 'duplicate'])], [['a bob:1', 'b bob:2'], ['b: duplicate']])
})
