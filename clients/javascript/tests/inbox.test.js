// What a node may deliver, and what it cannot make us believe: without a node.
import assert from 'node:assert/strict'
import { before, test } from 'node:test'
import { setImmediate as settled } from 'node:timers/promises'
import sodium from 'libsodium-wrappers'
import { decode, encode } from '../src/capnp.js'
import { hash, hex, join, keyPair, ready } from '../src/crypto.js'
import { makeBatch, makeBody, readDelivery } from '../src/envelope.js'
import { Inbox } from '../src/inbox.js'
import * as schema from '../src/schema.js'
import { State, memoryStore } from '../src/state.js'

const cluster = new Uint8Array(16).fill(0xC1)
const [author, self, stranger] = [0xA1, 0xB2, 0xC3].map((byte) => new Uint8Array(32).fill(byte))
let device
before(async () => {
  await ready()
  device = keyPair(new Uint8Array(32).fill(7))
})

/** The first messages from author to recipient: '1', '2' and so on, behind those that are `made`. */
function lane (count, recipient = self, made = [], timeMs = 5) {
  for (let n = made.length + 1; n <= count; ++n) {
    const fields = { clusterId: cluster, author, recipient, n, previous: made.at(-1)?.link, timeMs }
    made.push(makeBody({ ...fields, object: { type: 'text', body: join(String(n)) } }))
  }
  return made
}

/** A Delivery of these messages, in one batch, from this position on. */
function deliver (made, position, by = device) {
  const { signingKey, signature } = decode(schema.batch, makeBatch(by, made).bytes)
  const messages = made.map(({ body }, leaf) => ({ position: position + leaf, leaf, body }))
  return encode(schema.delivery, { items: [{ which: 'bundle', bundle: { signingKey, signature, leafCount: made.length, messages } }] })
}

/** An inbox with what it did; `connect` gives it a node that only writes down what it is asked. */
async function open (store = memoryStore(), second = device, { end = Infinity } = {}) {
  const did = { handled: [], positions: [], reported: [], asked: [], dropped: [] }
  const isKnown = (key) => [device, second].some(({ publicKey }) => hex(key) === hex(publicKey))
  const directory = { isSignKey: async (_, who, key) => hex(who) === hex(author) && isKnown(key) }
  const inbox = new Inbox(await State.open(store), self, directory, {
    handle: async (entry) => {
      did.handled.push(entry.n)
      did.positions.push(entry.position)
    },
    tellGone: () => did.handled.push('gone'),
    report: (error) => did.reported.push(error.code)
  })
  const connect = () => inbox.attach({
    cluster,
    publish: async (_, payload) => { did.asked.push(`ack ${decode(schema.position, payload).position}`) },
    request: async ({ which, [which]: value }) => {
      did.asked.push(`${which} ${value}`)
      if (which === 'deliverFrom' && value > end + 1) throw Object.assign(new Error('beyond the end'), { code: 'not_found' })
    },
    subscribeToInbox: async () => { did.asked.push('subscribe') },
    unsubscribeFromInbox: async () => { did.asked.push('unsubscribe') },
    drop: (error) => did.dropped.push(error.code)
  })
  await connect().catch(() => {})
  const take = async (...payloads) => {
    for (const payload of payloads) inbox.take(payload)
    for (let i = 0; i < 20; ++i) await settled()
  }
  return { did, connect, take, inbox, detach: () => inbox.detach(), stop: () => inbox.stop(0) }
}

test('messages are handled in order, then acknowledged; what comes again is passed over', async () => {
  const { did, take } = await open()
  const made = lane(4)
  await take(deliver(made.slice(0, 2), 1), deliver(made.slice(0, 3), 1), deliver(made.slice(3), 4))
  assert.deepEqual(did.handled, [1, 2, 3, 4])
  assert.deepEqual(did.asked.slice(0, 2), ['explicitAcks true', 'subscribe'])
  assert.equal(did.asked.at(-1), 'ack 4')
  assert.deepEqual([did.reported, did.dropped], [[], []])
})

test('a new connection, also of a later run, goes on behind the last message that was handled', async () => {
  const store = memoryStore()
  const first = await open(store)
  const made = lane(3)
  await first.take(deliver(made.slice(0, 2), 1))
  first.detach()
  await first.connect()
  assert.deepEqual(first.did.asked.slice(-4), ['explicitAcks true', 'deliverFrom 3', 'deliverFrom 2', 'subscribe'])
  await first.take(deliver(made.slice(1, 2), 2))
  assert.deepEqual([first.did.handled, first.did.asked.at(-1)], [[1, 2], 'ack 2'])
  const second = await open(store)
  await second.take(deliver(made, 1))
  assert.deepEqual(second.did.asked.slice(0, 5), ['explicitAcks true', 'deliverFrom 3', 'deliverFrom 2', 'subscribe', 'ack 2'])
  assert.deepEqual(second.did.handled, [3])
})

test('a steady stream is acknowledged four times a second, and completely when the client closes', async (t) => {
  let now = 1000
  let timer
  t.mock.method(performance, 'now', () => now)
  t.mock.method(globalThis, 'setTimeout', (work, ms) => { timer = { work, ms } })
  const { did, take, stop } = await open()
  const acks = () => did.asked.filter((each) => each.startsWith('ack'))
  const made = lane(21)
  for (let i = 0; i < 20; ++i) await take(deliver([made[i]], i + 1))
  assert.deepEqual([did.handled.length, acks().length, acks().at(-1), timer.ms], [20, 16, 'ack 16', 250])
  now += timer.ms
  timer.work()
  await take(deliver([made[20]], 21))
  assert.deepEqual(acks().slice(16), ['ack 20'])
  await stop()
  assert.deepEqual(acks().slice(16), ['ack 20', 'ack 21'])
})

test('the signature of a batch for several inboxes is verified once, and vouches for nothing else', (t) => {
  const made = [...lane(1), ...lane(1, stranger)]
  const { signingKey, signature } = decode(schema.batch, makeBatch(device, made).bytes)
  const part = (leaf, changed = {}) => {
    const messages = [{ position: 1, leaf, body: made[leaf].body }]
    const bundle = { signingKey, signature, leafCount: 2, messages, proof: [hash('leaf', made[1 - leaf].link)], ...changed }
    return encode(schema.delivery, { items: [{ which: 'bundle', bundle }] })
  }
  const verifications = t.mock.method(sodium, 'crypto_sign_verify_detached')
  assert.deepEqual([0, 1].map((leaf) => hex(readDelivery(part(leaf))[0].recipient)), [hex(self), hex(stranger)])
  assert.equal(verifications.mock.callCount(), 1)
  for (const changed of [
    { signingKey: keyPair().publicKey },
    { signature: signature.map((byte) => byte ^ 1) },
    { messages: [{ position: 1, leaf: 0, body: lane(2)[1].body }] },
    { leafCount: 3, messages: [{ position: 1, leaf: 2, body: made[1].body }], proof: [hash('leaf', made[0].link)] }
  ]) {
    for (const attempt of [1, 2]) assert.throws(() => readDelivery(part(0, changed)), { code: 'bad_signature' }, `attempt ${attempt}`)
  }
})

test('nothing of a delivery that does not hold is handled or acknowledged, and the connection ends', async () => {
  const made = lane(3)
  const forged = deliver(made.slice(1), 2)
  forged[forged.length - 1] ^= 1
  const bad = {
    'a position is left out': deliver(made.slice(2), 3),
    'a byte is changed': forged,
    'for somebody else': deliver(lane(1, stranger), 2),
    'no delivery at all': new Uint8Array(16)
  }
  for (const [why, payload] of Object.entries(bad)) {
    const { did, take, connect } = await open()
    await take(deliver(made.slice(0, 1), 1), payload)
    assert.deepEqual([did.handled, did.dropped], [[1], ['bad_delivery']], why)
    await connect()
    assert.deepEqual(did.asked.slice(-3), ['deliverFrom 2', 'deliverFrom 1', 'subscribe'], why)
  }
  const right = device
  device = keyPair(new Uint8Array(32).fill(8))
  const foreign = deliver(made, 1)
  device = right
  const { did, take } = await open()
  await take(foreign)
  assert.deepEqual([did.handled, did.dropped], [[], ['bad_delivery']], 'signed by a key that is not the author\'s')
})

test('a message that the node leaves out of a lane is noticed, and those behind it wait for it', async () => {
  const { did, take, connect } = await open()
  const made = lane(3)
  await take(deliver([made[0]], 1), deliver([made[2]], 2))
  assert.deepEqual([did.handled, did.reported, did.dropped], [[1], ['withheld'], ['withheld']])
  await connect()
  assert.ok(did.asked.includes('deliverFrom 1'))
  await take(deliver(made, 1))
  assert.deepEqual([did.handled, did.asked.at(-1)], [[1, 2, 3], 'ack 3'])
})

test('a message counts once, wherever a node shows it, and what stands there in truth is not lost', async () => {
  const store = memoryStore()
  const first = await open(store)
  const made = lane(2)
  await first.take(deliver(made.slice(0, 1), 1), deliver(made.slice(0, 1), 2))
  assert.deepEqual([first.did.handled, first.did.dropped], [[1], ['withheld']])
  const laptop = keyPair(new Uint8Array(32).fill(9))
  const second = await open(store, laptop)
  assert.deepEqual(second.did.asked.slice(0, 3), ['explicitAcks true', 'deliverFrom 1', 'subscribe'])
  await second.take(deliver(made.slice(0, 1), 1), deliver(lane(2), 2, laptop), deliver(made.slice(1), 4))
  assert.deepEqual([second.did.handled, second.did.positions, second.did.reported], [[1, 2, 2], [2, 3, 4], []])
})

test('a node that never comes as far as we were told is read from its beginning', async () => {
  const store = memoryStore()
  await store.write({ inbox: '1000' })
  const { did, connect } = await open(store, device, { end: 5 })
  // The connection ends with this error, and other requests must not take it for their own `not_found`.
  await assert.rejects(connect(), { code: 'disconnected' })
  for (let i = 0; i < 2; ++i) await connect().catch(() => {})
  assert.deepEqual(did.asked.filter((each) => each.startsWith('deliver')), [...Array(3).fill('deliverFrom 1001'), 'deliverFrom 1'])
})

test('a message that is too large to be delivered is reported, and later ones come', async () => {
  const { did, take } = await open()
  const made = lane(1)
  const reference = { position: 1, index: 9, sizeBytes: 190000, link: made[0].link }
  await take(encode(schema.delivery, { items: [{ which: 'reference', reference }] }), deliver(made, 2))
  assert.deepEqual([did.handled, did.reported, did.asked.at(-1)], [[1], ['not_delivered'], 'ack 2'])
})

test('a node that delivers faster than messages are handled is asked to wait', async () => {
  const { did, take } = await open()
  const content = new Uint8Array(190000)
  const large = makeBody({ clusterId: cluster, author, recipient: self, n: 1, timeMs: 5, object: { type: 'data', body: content } })
  await take(...Array.from({ length: 30 }, () => deliver([large], 1)))
  assert.deepEqual(did.asked.filter((each) => !each.startsWith('ack')),
    ['explicitAcks true', 'subscribe', 'unsubscribe', 'deliverFrom 2', 'subscribe'])
  assert.deepEqual(did.handled, [1])
})

const gone = ({ link }, position) => encode(schema.delivery, { items: [{ which: 'reference', reference: { position, link, gone: true } }] })

test('a position that is gone explains one missing number, also after a restart, and no second one', async () => {
  const [store, made] = [memoryStore(), lane(5)]
  const first = await open(store)
  await first.take(deliver([made[0]], 1), gone(made[1], 2))
  const { did, take } = await open(store)
  await take(deliver([made[2]], 3), deliver([made[4]], 4))
  assert.deepEqual([first.did.handled, did.handled, did.reported], [[1, 'gone'], [3], ['withheld']])
})

test('an inbox that is read again gets past what has gone since', async () => {
  const { did, take, connect } = await open()
  const made = lane(4)
  await take(deliver(made.slice(0, 2), 1), deliver([made[3]], 3))
  await connect()
  await take(gone(made[0], 1), gone(made[1], 2), deliver(made.slice(2), 3))
  assert.deepEqual([did.handled, did.asked.at(-1)], [[1, 2, 3, 4], 'ack 4'])
})

test('after a restore, a new message that is gone is reported, although its position was used before', async () => {
  const { did, take, connect, inbox } = await open()
  const before = lane(3)
  await take(deliver(before, 1))
  await connect()
  const after = lane(4, self, before.slice(0, 1), 6)
  await take(deliver([after[1]], 3))
  await connect()
  inbox.noteEnd(1)
  await take(gone(before[0], 1), gone(after[1], 2), deliver([after[2]], 3), gone(after[3], 4))
  assert.deepEqual([did.handled, did.positions], [[1, 2, 3, 'gone', 3, 'gone'], [1, 2, 3, 5]])
})

for (const [kept, read, timeMs] of [[2, 5, 6], [2, 5, 4], [10, 600, 6]]) {
  test(`after a restore to ${kept} of ${read} messages, other ones under the same numbers are new, with the time ${timeMs}`, async () => {
    const store = memoryStore()
    const before = lane(read)
    await (await open(store)).take(deliver(before, 1))
    const after = lane(read + 1, self, before.slice(0, kept), timeMs)
    const { did, take, connect } = await open(store)
    await take(deliver(after.slice(read - 1), read))
    assert.deepEqual([did.handled, did.dropped], [[], ['withheld']])
    assert.ok(!did.asked.some((each) => each.startsWith('ack')), 'the position that was read is not acknowledged')
    await connect()
    await take(deliver(after, 1))
    assert.deepEqual(did.handled, after.slice(kept).map((_, i) => kept + 1 + i))
    assert.equal(did.positions[0], read + 1)
  })
}

test('a store of an older release, which has only numbers, does not repeat what was handled', async () => {
  const made = lane(4)
  const store = memoryStore()
  await store.write({ inbox: '0', [`from/${hex(device.publicKey)}`]: JSON.stringify({ n: 3, link: hex(made[2].link) }) }, {})
  const { did, take } = await open(store)
  await take(deliver(made, 1))
  assert.deepEqual(did.handled, [4])
})
