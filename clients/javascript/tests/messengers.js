// What the tests of messengers share.
import assert from 'node:assert/strict'
import { memoryStore } from 'signet-client'
import { Connection } from '../src/connection.js'
import { Device } from '../src/device.js'
import { peopleAt, until } from './support.js'

/** Opens messengers that read all the time. An error that the test does not take out of `errors` fails it. */
export function messengers(t, node) {
  const open = peopleAt(t, node, { messenger: true })
  const errors = []
  t.after(() =>
    assert.deepEqual(
      errors.filter(({ code }) => code !== 'revoked_key'),
      []
    )
  )
  return Object.assign(
    async (options) => (await open(options)).on('message', () => {}).on('error', (error) => errors.push(error)),
    { errors }
  )
}

export const texts = (client, chat) => client.history(chat).map(({ text }) => text)
export const has = (client, text) => until(() => texts(client).includes(text))

/** Waits for a mark on the last message. A device that joins while the mark is being sent cannot decrypt it, and reports that. */
export const whenLastIsMarked = (client) => until(() => client.history().at(-1).marks.length > 0)

/** Changes the answers of the node. `change` gets the topic, the request and the answer, and returns fields to replace. */
export function changeAnswers(t, change) {
  const { ask } = Connection.prototype
  return t.mock.method(Connection.prototype, 'ask', async function (topic, request, ...data) {
    const answer = await ask.call(this, topic, request, ...data)
    return { ...answer, ...change(topic, request, answer) }
  }).mock
}

/** A store that fails right after the write that precedes the publication of a private message, once `isArmed` is set. */
export function crashingStore() {
  const disk = memoryStore()
  const store = {
    ...disk,
    disk,
    isArmed: false,
    async write(changes) {
      await disk.write(changes)
      const isSealed = ([key, text]) =>
        key.startsWith('out/') && text?.includes('"sealed"') && !text.includes('"isQuiet"')
      if (store.isArmed && Object.entries(changes).some(isSealed)) throw new Error('the battery is empty')
    }
  }
  return store
}

/** The rows of a memoryStore whose keys begin so. */
export async function rowsOf(store, prefix) {
  const rows = Object.entries(await store.load()).filter(([key]) => key.startsWith(prefix))
  return rows.map(([, text]) => JSON.parse(text))
}

/** The parts of the layer of groups. */
export const groupsOf = (device) => device.layers.all.find(({ groups }) => groups)

/** Returns a function that gives the inner device of a client that is opened later in this test. */
export function watchDevices(t) {
  const { mock } = t.mock.method(Device.prototype, 'load')
  return (client) => mock.calls.find((call) => call.this.client === client).this
}
