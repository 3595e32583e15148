// What privacy costs, in Node.js or in a page: tools/bench/private runs it.
import { Signet, memoryStore } from 'signet-client'
import { Connection } from '../src/connection.js'

const median = (values) => values.sort((a, b) => a - b)[values.length >> 1]
const text = 'x'.repeat(100)
async function timed(work) {
  const began = performance.now()
  await work()
  return Math.round((performance.now() - began) * 10) / 10
}
const reading = (me, count) => new Promise((resolve) => me.on('message', () => --count === 0 && resolve()))

let lastBatchBytes
const { publish } = Connection.prototype
Connection.prototype.publish = function (name, payload) {
  if (name === 'outbox') lastBatchBytes = payload.length
  return publish.call(this, name, payload)
}

/** A text to a person with three devices, one at a time; then each device reads them all. */
export async function texts(url, stores) {
  const out = {}
  for (const privacy of ['off', 'required']) {
    const open = (name, more) => Signet.open({ url, store: `${stores}-${privacy}-${name}`, privacy, ...more })
    const [author, ...devices] = [await open('author'), await open(0)]
    for (const name of [1, 2]) devices.push(await open(name, { identity: await devices[0].addDevice() }))
    const [sends, reads] = [[], []]
    while (sends.length < 1000) sends.push(await timed(() => author.send(devices[0].permalink, text)))
    for (const each of devices) reads.push(await timed(() => reading(each, 1000)))
    out[privacy] = { bytes: lastBatchBytes, sendMs: median(sends), read1000Ms: median(reads) }
    await Promise.all([author, ...devices].map((each) => each.close()))
  }
  return out
}

export async function group(url, size) {
  const open = (store) => Signet.open({ url, store, messenger: true })
  const [stores, members] = [Array.from({ length: size - 1 }, memoryStore), []]
  for (const store of stores) await open(store).then((me) => members.push(me.permalink) && me.close())
  const owner = await open(memoryStore())
  const createMs = await timed(() => owner.createGroup('All', members))
  const posts = []
  while (posts.length < 5) posts.push(await timed(() => owner.send(owner.groups[0].id, text)))
  const out = { createMs, firstPostMs: posts[0], postMs: median(posts), bytes: lastBatchBytes, readers: 0 }
  for (const store of stores) {
    const me = await open(store)
    await reading(me, 5)
    out.readers += me.groups[0].members.length === size
    await me.close()
  }
  await owner.close()
  return out
}
