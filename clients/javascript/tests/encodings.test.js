// The encodings of Node.js must accept, refuse and return exactly what those of libsodium do.
import assert from 'node:assert/strict'
import { createHash } from 'node:crypto'
import { test } from 'node:test'
import { ready } from '../src/crypto.js'
import { nodeEncodings, portable } from '../src/node-encodings.js'
import { attempt } from '../src/values.js'

await ready()
const sizes = [...Array(70).keys(), 511, 512, 513, 767, 768, 769, 1023, 1024, 1025, 70000]
const sample = (size) =>
  new Uint8Array(
    createHash('shake128', { outputLength: size + 3 })
      .update(`${size}`)
      .digest()
  ).subarray(3)

for (const name of ['hex', 'base64']) {
  test(`${name} is written and read as by libsodium`, () => {
    for (const bytes of sizes.map(sample)) {
      const text = portable[name](bytes)
      assert.equal(nodeEncodings[name](bytes), text)
      assert.deepEqual(nodeEncodings[`un${name}`](text), bytes)
    }
  })

  test(`damaged ${name} has the same result as in libsodium`, () => {
    let refused = 0
    for (const text of sizes.map((size) => portable[name](sample(size)))) {
      const endings = ['=', '==', ' ', '\n', '+', '/', 'z', 'ü', '\0'].flatMap((end) => [
        text + end,
        text.slice(0, -1) + end
      ])
      for (const damaged of [...endings, text.toUpperCase(), ` ${text}`, undefined, 7]) {
        const [ours, theirs] = [nodeEncodings, portable].map((each) => attempt(() => each[`un${name}`](damaged)))
        assert.deepEqual(ours, theirs)
        refused += Number(theirs === undefined)
      }
    }
    assert.ok(refused > 500)
  })
}
