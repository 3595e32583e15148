// Boxes, reader records, recovery keys and equal devices: without a node.
import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { before, test } from 'node:test'
import { makeBox, makeReader, openBox, readContents, readReader } from '../src/box.js'
import { hash, hex, join, keyPair, number, readingPair, ready, unhex } from '../src/crypto.js'
import { checkChain, checkVersion, makeVersion } from '../src/identity.js'
import { makePaper, readPaper } from '../src/paper.js'
import { readLine } from '../src/values.js'

const vectors = JSON.parse(readFileSync(new URL('../../../tests/vectors/private/boxes.json', import.meta.url)))
const placeOf = (changed) =>
  Object.fromEntries(
    Object.entries({ ...vectors.place, ...changed }).map(([name, value]) => [name, value.length ? unhex(value) : value])
  )
const keys = () => ({ pairs: [readingPair(unhex(vectors.reading_secret))], ofGroup: unhex(vectors.k) })
before(ready)

test('boxes open, and are made again byte for byte', () => {
  for (const { box, head, contents } of vectors.good) {
    const opened = openBox(unhex(box), placeOf(), keys())
    assert.deepEqual({ ...opened, bytes: hex(opened.bytes) }, contents)
    assert.equal(hex(makeBox({ secret: unhex(vectors.k), head: unhex(head) }, placeOf(), opened)), box)
  }
})

test('what is changed or moved is refused by name', () => {
  for (const { what, box = vectors.good[0].box, place, reason } of vectors.bad)
    assert.throws(() => openBox(unhex(box), placeOf(place), keys()), { reason }, what)
})

test('no byte of a box or of a record can change', () => {
  const { record, seed, ...reader } = vectors.reader
  const [cluster, who] = [placeOf().clusterId, vectors.place.recipient]
  const changed = (text) =>
    Array.from(unhex(text), (_, at) => unhex(text).map((byte, i) => (i === at ? byte ^ (1 << (at % 8)) : byte)))
  assert.equal(hex(makeReader(keyPair(unhex(seed)), cluster, who, reader)), record)
  assert.equal(readReader(unhex(record), cluster, who).key, reader.key)
  assert.equal(
    readReader(unhex(record), cluster, vectors.place.author) ?? readReader(unhex(record), new Uint8Array(16), who),
    undefined
  )
  for (const raw of changed(record)) assert.equal(readReader(raw, cluster, who), undefined)
  for (const raw of vectors.good.flatMap(({ box }) => changed(box)))
    assert.throws(() => openBox(raw, placeOf(), keys()), { code: 'unreadable' })
})

test('parsers meet seeded noise with their own errors', () => {
  const [place, mine] = [placeOf(), keys()]
  const parsers = [
    (raw) => openBox(raw, place, mine),
    readContents,
    readLine,
    (raw) => readPaper(String.fromCharCode(...raw))
  ]
  const seeds = [
    unhex(vectors.good[0].box),
    join([4], 'text', [0, 0, 0], 'hello', [0x80, 0]),
    join('{"what":"marks"}\n..'),
    join(vectors.paper.text)
  ]
  for (let i = 0; i < 8000; ++i) {
    const [at, count, ...noise] = hash('leaf', number(i, 4))
    const seed = seeds[i % 4]
    try {
      parsers[i % 4](
        join(
          seed.subarray(0, at % seed.length),
          noise.slice(0, count % 3),
          seed.subarray((at % seed.length) + ((count >> 2) % 3))
        )
      )
    } catch (error) {
      assert.match(error.code, /^(unreadable|invalid_argument)$/)
    }
  }
})

test('a recovery key is read as people type it, and a slip is noticed', () => {
  const { text, sign_key: key } = vectors.paper
  assert.equal(
    hex(
      readPaper(`\ufeff ${text.toLowerCase().replaceAll('-', ' – ').replaceAll('0', 'o').replaceAll('1', 'l')}\r\n`)
        .pair.publicKey
    ),
    key
  )
  assert.throws(() => readPaper(text.slice(1)), /this one has 87/)
  assert.throws(() => readPaper(`Z${text.slice(1)}`), /mistyped/)
  assert.equal(readPaper(makePaper('00'.repeat(32)).text).permalink, '00'.repeat(32))
})

test('the update key is of no use to a removed device, and none drops the recovery key', () => {
  const [update, lost, kept, paper, thief] = Array.from({ length: 5 }, () => keyPair())
  const recovery = join(paper.publicKey, new Uint8Array(48))
  const next = (chain, signers, absent, more) => [
    ...chain,
    makeVersion({
      keys: [{ purpose: 'update', pair: update }, ...signers.map((pair) => ({ purpose: 'sign', pair }))],
      ...(chain.length > 0 && { previous: checkVersion(chain.at(-1)), updateKey: update }),
      equals: true,
      recovery,
      absent: join(...absent.map(({ publicKey }) => publicKey)),
      ...more
    }).bytes
  ]
  const chain = next(next([], [lost, kept, paper], []), [kept], [paper])
  const check = (...how) => checkChain(checkVersion(chain[0]).link, next(chain, ...how))
  assert.equal(check([paper], [], { recovery: undefined }).length, 3)
  for (const how of [
    [[lost, thief], [paper]],
    [[kept], [], { recovery: undefined }],
    [[kept], [], { equals: false }]
  ])
    assert.throws(() => check(...how), { code: 'bad_signature' })
  for (const how of [
    [[kept], [paper, lost]],
    [[kept], []],
    [[kept], [kept, paper]]
  ])
    assert.throws(() => check(...how), { code: 'malformed' })
})
