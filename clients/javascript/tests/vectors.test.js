// The library against tests/vectors/envelope: what it makes is what stands there, and what must be refused it refuses.
import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { before, test } from 'node:test'
import { decode, encode, encodeBody } from '../src/capnp.js'
import * as crypto from '../src/crypto.js'
import { Directory } from '../src/directory.js'
import { isAbout, makeBatch, makeBody, merkleRoot, readBody, readDelivery, readReceipt, rebuildRoot } from '../src/envelope.js'
import { checkChain, checkSuccession, checkVersion, makeVersion } from '../src/identity.js'
import { Inbox } from '../src/inbox.js'
import { answerChallenge, makeHello } from '../src/login.js'
import * as schema from '../src/schema.js'
import { checkSeal, isSealOf } from '../src/seals.js'
import { State, memoryStore } from '../src/state.js'

const { hex, unhex } = crypto
const vectors = (name) => JSON.parse(readFileSync(new URL(`../../../tests/vectors/envelope/${name}.json`, import.meta.url), 'utf8'))

/** Every refused example must be refused, for the reason that is stated. */
function allRefused (examples, judge) {
  assert.notEqual(examples.length, 0)
  for (const each of examples) assert.throws(() => judge(each), { name: 'SignetError', code: each.error }, each.why)
}

before(crypto.ready)

test('hashes under every label', () => {
  for (const { label, content, hash } of vectors('labels').hashes) assert.equal(hex(crypto.hash(label, unhex(content))), hash)
})

test('signatures hold, and no other label, key or form does', () => {
  const { key, holds, refused } = vectors('signatures')
  const pair = crypto.keyPair(unhex(key.seed))
  assert.equal(hex(pair.publicKey), key.public_key)
  for (const { label, content, signature } of holds) {
    assert.equal(hex(pair.sign(label, unhex(content))), signature)
    assert.ok(crypto.verifies(pair.publicKey, label, unhex(signature), unhex(content)))
  }
  for (const { why, public_key: publicKey, label, content, signature } of refused) {
    assert.ok(!crypto.verifies(unhex(publicKey), label, unhex(signature), unhex(content)), why)
  }
})

test('message bodies are made byte for byte, and read', () => {
  const { bodies, refused } = vectors('message')
  for (const { fields, body, link } of bodies) {
    const made = makeBody({
      clusterId: unhex(fields.cluster_id),
      author: unhex(fields.author),
      recipient: unhex(fields.recipient),
      n: fields.n,
      previous: unhex(fields.previous),
      timeMs: fields.time_ms,
      thread: unhex(fields.thread),
      expiresMs: fields.expires_ms,
      replyTo: unhex(fields.reply_to),
      object: {
        type: fields.type,
        permalink: unhex(fields.object_permalink),
        previous: unhex(fields.object_previous),
        contentType: fields.content_type,
        body: unhex(fields.content)
      }
    })
    assert.equal(hex(made.body), body)
    assert.equal(hex(made.link), link)
    const read = readBody(unhex(body))
    assert.equal(read.n, fields.n)
    assert.equal(hex(encodeBody(schema.messageBody, read)), body)
  }
  allRefused(refused, ({ body }) => readBody(unhex(body)))
})

test('Merkle roots and proofs', () => {
  const link = (i) => new Uint8Array(32).fill(i)
  const { roots, proofs } = vectors('merkle')
  for (const { n, root } of roots) assert.equal(hex(merkleRoot(Array.from({ length: n }, (_, i) => link(i)))), root)
  for (const { n, leaves, proof, root } of proofs) {
    const given = new Map(leaves.map((leaf) => [leaf, link(leaf)]))
    assert.equal(hex(rebuildRoot(n, given, proof.map(unhex))), root)
    assert.throws(() => rebuildRoot(n, given, [...proof.map(unhex), link(0)]), { code: 'malformed' })
  }
})

test('batches are signed as they must be', () => {
  for (const { seed, bodies, root, signature, serialised } of vectors('batch').batches) {
    const bytes = bodies.map(unhex)
    const made = makeBatch(crypto.keyPair(unhex(seed)), bytes.map((body) => ({ body, link: crypto.hash('message', body) })))
    assert.equal(hex(made.root), root)
    assert.equal(hex(decode(schema.batch, made.bytes).signature), signature)
    assert.deepEqual(decode(schema.batch, made.bytes), decode(schema.batch, unhex(serialised)))
  }
})

test('identities: versions, chains, and who may follow whom', () => {
  const { keys, chains, refused_versions: versions, refused_successions: successions } = vectors('identity')
  const pairs = Object.values(keys).map(({ seed }) => crypto.keyPair(unhex(seed)))
  for (const { permalink, versions } of chains) {
    const checked = checkChain(unhex(permalink), versions.map(({ serialised }) => unhex(serialised)))
    assert.deepEqual(checked.map(({ link }) => hex(link)), versions.map(({ link }) => link))
    assert.throws(() => checkChain(unhex(permalink), versions.slice(1).map(({ serialised }) => unhex(serialised))), { code: 'malformed' })
    const first = versions[0]
    if (first.next_update_key) continue  // this library makes no commitments
    const made = makeVersion({
      keys: first.keys.map(({ purpose, public_key: key }) => ({ purpose, pair: pairs.find((pair) => hex(pair.publicKey) === key) })),
      profile: unhex(first.profile)
    })
    assert.equal(hex(made.link), permalink)
    assert.deepEqual(decode(schema.identityVersion, made.bytes), decode(schema.identityVersion, unhex(first.serialised)))
  }
  allRefused(versions, ({ serialised }) => checkVersion(unhex(serialised)))
  allRefused(successions, ({ previous, next }) => checkSuccession(checkVersion(unhex(previous)), checkVersion(unhex(next))))
})

test('a login answers the challenge of a node that it trusts', () => {
  const { device, node, handshakes } = vectors('login')
  for (const each of handshakes.filter(({ exporter }) => exporter === '')) {
    const login = {
      permalink: unhex(each.permalink),
      device: crypto.keyPair(unhex(device.seed)),
      nonce: unhex(each.client_nonce),
      channel: each.channel,
      clientId: each.client_id
    }
    assert.equal(hex(makeHello(login)), each.hello)
    const proof = answerChallenge(login, unhex(each.challenge), (nodeKey, cluster) => {
      assert.equal(hex(nodeKey), node.public_key)
      assert.equal(hex(cluster), each.cluster_id)
    }, unhex(each.identity))
    assert.equal(hex(proof), each.proof)
    const forged = unhex(each.challenge)
    forged[60] ^= 1
    assert.throws(() => answerChallenge(login, forged, () => {}), { code: 'node_key' })
    assert.throws(() => answerChallenge(login, unhex(each.challenge), () => { throw new Error('not ours') }), { message: 'not ours' })
  }
})

test('receipts', () => {
  for (const { root, outcomes, problem, retry_after_ms: retryAfterMs, serialised } of vectors('receipt').receipts) {
    const read = readReceipt(unhex(serialised))
    assert.deepEqual({ ...read, root: hex(read.root) }, {
      root,
      problem,
      retryAfterMs,
      quota: '',
      outcomes: outcomes.map(({ code, link, ...numbers }) =>
        ({ code: code.replace(/[A-Z]/g, (letter) => `_${letter.toLowerCase()}`), link: unhex(link), ...numbers }))
    })
  }
})

test('deliveries are verified, message by message', () => {
  const { deliveries, refused } = vectors('delivery')
  for (const { items, serialised } of deliveries) {
    const expected = items.flatMap(({ bundle, reference }) => bundle ? bundle.messages : [reference])
    const read = readDelivery(unhex(serialised))
    assert.deepEqual(read.map(({ position, link }) => [position, hex(link)]), expected.map(({ position, link }) => [position, link]))
  }
  allRefused(refused, ({ serialised }) => readDelivery(unhex(serialised)))
})

test('bytes that are no message are refused, whichever of them is damaged', () => {
  const [{ serialised }] = vectors('delivery').deliveries
  const good = unhex(serialised)
  let refused = 0
  for (let at = 0; at < good.length; ++at) {
    for (const bit of [1, 128]) {
      const bytes = good.slice()
      bytes[at] ^= bit
      try {
        readDelivery(bytes)
      } catch (error) {
        assert.equal(error.name, 'SignetError', error.stack)
        ++refused
      }
    }
  }
  assert.ok(refused > good.length, 'most of a delivery is covered by signatures')
  assert.throws(() => decode(schema.position, new Uint8Array(0)), { code: 'malformed' })
  assert.throws(() => decode(schema.position, encode(schema.position, { position: 1 }).subarray(0, -1)), { code: 'malformed' })
})

test('seals hold, and all that is changed does not', () => {
  const { trusted, seals, refused } = vectors('seal')
  for (const seal of seals) checkSeal(seal, trusted.slice(0, 1))
  checkSeal(seals[0], trusted.slice(1))
  allRefused(refused, ({ seal }) => checkSeal(seal, trusted))
})

/** A node that answers each question about an identity with these versions. */
async function directory (shown) {
  const made = new Directory(await State.open(memoryStore()))
  const publish = async (_, payload) => {
    const { correlation } = decode(schema.identityRequest, payload)
    made.take(encode(schema.identityAnswer, { correlation, code: 'ok', versions: shown.versions.map(unhex) }))
    return { code: 0, reason: '' }
  }
  return { made, connection: { publish } }
}

test('what is well signed, and not to be believed all the same: inboxes', async () => {
  const { reader, cluster_id: cluster, author, stories } = vectors('client')
  for (const { why, check, deliveries } of stories) {
    const { made, connection } = await directory({ versions: author.versions })
    const did = { handled: 0, dropped: 0 }
    const inbox = new Inbox(await State.open(memoryStore()), unhex(reader), made,
      { handle: async () => { ++did.handled }, report: () => {}, isFirstDevice: true })
    await inbox.attach({
      ...connection, cluster: unhex(cluster), request: async () => {}, subscribeToInbox: async () => {}, drop: () => { ++did.dropped }
    })
    for (const each of deliveries) inbox.take(unhex(each))
    for (let i = 0; i < 100; ++i) await new Promise(setImmediate)
    assert.deepEqual(did, { handled: deliveries.length - (check ? 1 : 0), dropped: check ? 1 : 0 }, why)
  }
})

test('what is well signed, and not to be believed all the same: receipts, identities, seals', async () => {
  const { receipts, identities, seals, cluster_id: cluster } = vectors('client')
  for (const { why, batch, receipt, holds } of receipts) {
    const messages = decode(schema.batch, unhex(batch)).bodies.map((body) => ({ link: crypto.hash('message', body) }))
    const sent = { root: merkleRoot(messages.map(({ link }) => link)), messages }
    assert.equal(isAbout(readReceipt(unhex(receipt)), sent), holds, why)
  }
  for (const { why, check, permalink, known, shown, holds } of identities) {
    const answer = { versions: known }
    const { made, connection } = await directory(answer)
    const ask = async () => {
      if (check === 'chain') await made.fetch(connection, unhex(permalink))
      answer.versions = shown
      await (check === 'chain' ? made.fetch(connection, unhex(permalink)) : made.publish(connection, unhex(permalink), unhex(known.at(-1))))
    }
    holds ? await ask() : await assert.rejects(ask, { name: 'SignetError' }, why)
  }
  for (const { why, asked, seal, holds } of seals) {
    assert.equal(isSealOf(seal, { link: asked.message, index: asked.index }, unhex(cluster)), holds, why)
  }
})
