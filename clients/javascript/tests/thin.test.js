// Thin and dead links. They take as long as their bytes do, so all run side by side.
import assert from 'node:assert/strict'
import { randomBytes } from 'node:crypto'
import { test } from 'node:test'
import { relay } from './relay.js'
import { Node, collect, next, peopleAt } from './support.js'

const numbers = (count) => Array.from({ length: count }, (_, i) => `text ${i}`)
const photo = randomBytes(3e6)

test('on a thin link', { concurrency: true }, async (all) => {
  const node = await Node.start()
  all.after(() => node.end())
  /** Nobody may need a second connection. */
  const at = (rate, name, work, connections = 1) =>
    all.test(`${rate} B/s: ${name}`, async (t) => {
      const open = peopleAt(t, node)
      const link = await relay(node.ws, rate, { seed: rate, delayMs: 50 })
      t.after(link.close)
      await work(await open({ url: link.url }), await open(), link)
      assert.equal(link.connections, connections)
    })
  await Promise.all([
    at(1000, 'texts go both ways, and a receipt does not wait for the inbox', async (slow, fast) => {
      await Promise.all(numbers(60).map((text) => fast.send(slow.permalink, text)))
      const got = collect(slow)
      await got.until(1)
      await slow.send(fast.permalink, 'hello')
      assert.ok(got.texts.length < 60)
      assert.deepEqual(await got.until(60), numbers(60))
    }),
    at(1000, 'many texts leave', (slow, fast) =>
      Promise.all(numbers(50).map((text) => slow.send(fast.permalink, text)))
    ),
    at(8000, 'a message of 190 kB goes up and comes down', async (slow) => {
      await slow.send(slow.permalink, photo.subarray(0, 190000))
      assert.ok(photo.subarray(0, 190000).equals((await next(slow, 'message')).bytes))
    }),
    at(
      8000,
      'the same with the signet program',
      async (_, __, link) => {
        await node.run(['id', 'new', 'alice'])
        await node.run([
          'send',
          '--as',
          'alice',
          '--to',
          'alice',
          '--node',
          link.url,
          '--count',
          '2',
          'x'.repeat(95000)
        ])
        assert.ok(
          (await node.run(['inbox', '--as', 'alice', '--node', link.url, '--follow', '--limit', '2'])).length > 190000
        )
      },
      3
    ),
    at(40000, 'texts overtake a photo of 3 MB, which is uploaded once', async (slow, fast, link) => {
      const got = collect(fast)
      const texts = numbers(5)
      const onProgress = ({ sent }) => sent > (6 - texts.length) * 5e5 && slow.send(fast.permalink, texts.shift())
      await slow.send(fast.permalink, new Blob([photo]), { text: 'photo', onProgress })
      assert.deepEqual(await got.until(6), [...numbers(5), 'photo'])
      assert.ok(link.up < 1.03 * photo.length)
    }),
    at(40000, 'and while it is fetched', async (slow, fast) => {
      await fast.send(slow.permalink, new Blob([photo]))
      const fetching = (await next(slow, 'message')).file.blob()
      await fast.send(slow.permalink, 'text')
      assert.equal((await Promise.race([fetching, next(slow, 'message')])).text, 'text')
      assert.ok(photo.equals(new Uint8Array(await (await fetching).arrayBuffer())))
    }),
    at(1e6, 'a dead network is noticed in front, and nothing is sent in the background', async (slow, fast, link) => {
      const quiet = await relay(node.ws, 1e6)
      const behind = await peopleAt(all, node)({ url: quiet.url })
      all.after(quiet.close)
      behind.inFront = false
      const { up } = quiet
      link.cut()
      assert.match((await next(slow, 'state'))[1].message, /does not answer/)
      assert.equal(quiet.up, up)
    })
  ])
})
