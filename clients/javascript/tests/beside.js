// For tools/bench/files: how long a text takes at 1 MB/s, alone and beside an upload.
import { randomBytes } from 'node:crypto'
import { setTimeout as sleep } from 'node:timers/promises'
import { Signet, memoryStore } from 'signet-client'
import { relay } from './relay.js'
import { next } from './support.js'

const [url] = process.argv.slice(2)
const median = (all) => all.sort((a, b) => a - b)[all.length >> 1].toFixed(1)

async function texts(author, reader) {
  const [receipted, delivered] = [[], []]
  for (let i = 0; i < 25; ++i) {
    await sleep(300 + 7 * i)
    const began = performance.now()
    const note = (into) => () => into.push(performance.now() - began)
    await Promise.all([
      next(reader, 'message').then(note(delivered)),
      author.send(reader.permalink, 'text').then(note(receipted))
    ])
  }
  return `receipted after ${median(receipted)} ms, delivered after ${median(delivered)}`
}

for (const delayMs of [0, 20, 50]) {
  const link = await relay(url, 1e6, { delayMs })
  const [author, reader] = await Promise.all([link.url, url].map((url) => Signet.open({ url, store: memoryStore() })))
  console.log(`round trip of ${2 * delayMs} ms, alone:`, await texts(author, reader))
  await new Promise((resolve) =>
    author
      .send(author.permalink, new Blob([randomBytes(3e7)]), { onProgress: ({ sent }) => sent > 1e6 && resolve() })
      .catch(() => {})
  )
  const [up, began] = [link.up, performance.now()]
  console.log(
    '  beside an upload:',
    await texts(author, reader),
    `; it moved ${((link.up - up) / (performance.now() - began)).toFixed()} kB/s`
  )
  await Promise.all([author.close(), reader.close()])
  link.close()
}
