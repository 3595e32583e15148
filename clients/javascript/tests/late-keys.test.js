// The rule for read messages must not delete a file while its message waits for a key.
import assert from 'node:assert/strict'
import { File } from 'node:buffer'
import { after, before, test } from 'node:test'
import { memoryStore } from 'signet-client'
import { hex } from '../src/crypto.js'
import { dayMs } from './lifecycle/calendar.js'
import { Server } from './lifecycle/server.js'
import { watchDevices } from './messengers.js'
import { peopleAt, until } from './support.js'

const server = new Server(process.env.SIGNET_BINARY)
const realNow = Date.now
before(async () => {
  await server.start({ read: 1, unread: 3000 })
  Date.now = () => realNow() + server.day * dayMs
})
after(() => server.stop())

const contentsOf = async ({ file }) => {
  try {
    return await (await file.blob()).text()
  } catch ({ code }) {
    return code
  }
}

/** Returns a function that opens the same device each time, and passes its messages with files to `onFile`. */
function device(t, messenger, onFile = () => {}) {
  const store = memoryStore()
  return async () => {
    const me = await peopleAt(t, { ws: server.url })({ store, messenger, marks: false })
    return me.on('error', () => {}).on('message', (message) => message.file && onFile(message))
  }
}

/** Returns once the rule has deleted what was acknowledged before the call. */
async function runRule() {
  await server.advanceTo(server.day + 2)
  await until(async () => (await server.status()).rows.dues === 0)
}

for (const kind of ['message to an app', 'message to a messenger', 'post in a new group']) {
  test(`the file of a ${kind} waits for the key`, async (t) => {
    const deviceOf = watchDevices(t)
    const isMessenger = kind !== 'message to an app'
    let contents
    const openAuthor = device(t, true)
    const openReader = device(t, isMessenger, async (each) => (contents = isMessenger || (await contentsOf(each))))
    let [author, reader] = [await openAuthor(), await openReader()]
    await reader.send(reader.permalink, 'follows the announcement')
    const { state, keys } = deviceOf(reader)
    await state.save({ reading: [], deletedKeys: [hex(keys.pairs[0].publicKey.subarray(0, 4))] })
    await reader.close()

    const to = kind.startsWith('post') ? (await author.createGroup('New', [reader.permalink])).id : reader.permalink
    const { link } = await author.send(to, new File(['result'], 'result.txt'))
    await until(() => author.history(to).length > 0)
    await author.close()
    reader = await openReader()
    await until(() => reader.missing.some((each) => each.link === link) && reader.pending === 0)
    await reader.close()
    await runRule()
    author = await openAuthor()
    reader = await openReader()
    await until(() => contents)
    if (isMessenger) {
      await Promise.all([author.close(), reader.close()])
      await runRule()
      reader = await openReader()
      contents = await contentsOf(reader.history().find(({ file }) => file))
    }
    assert.equal(contents, 'result')
    await until(() => deviceOf(reader).state.under('heldfile/').length === 0)
  })
}
