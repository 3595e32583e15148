// What the tests of the history and its benchmark share.
import { createHash } from 'node:crypto'
import { once } from 'node:events'
import { mkdtempSync, readFileSync, readdirSync, rmSync, statSync } from 'node:fs'
import { createServer } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { Clock } from '../src/clock.js'
import { ready } from '../src/crypto.js'
import { History } from '../src/messenger/history.js'
import { Marks } from '../src/messenger/marks.js'
import { State } from '../src/state.js'

/** 64 hexadecimal digits that depend only on the name. @param {string | number} name */
export const idOf = (name) => createHash('sha256').update(String(name)).digest('hex')

/** @param {import('node:test').TestContext} t */
export function temporaryDirectory(t) {
  const directory = mkdtempSync(join(tmpdir(), 'signet-js-'))
  t.after(() => rmSync(directory, { recursive: true, force: true }))
  return directory
}

/** Whether any file below the directory contains the text, in the encoding of stored messages. */
export function isOnDisk(directory, text) {
  // LevelDB's compression can merge the ends of the text with what surrounds it.
  const stored = Buffer.from(text).toString('base64url').slice(3, -3)
  return readdirSync(directory).some((name) => {
    const path = join(directory, name)
    try {
      return statSync(path).isDirectory() ? isOnDisk(path, text) : readFileSync(path).includes(stored)
    } catch (error) {
      if (error.code === 'ENOENT') return isOnDisk(directory, text) // The file was replaced during the search.
      throw error
    }
  })
}

/** A server that never answers, so that a client stays offline. */
export async function silentServer() {
  const server = createServer((socket) => socket.on('error', () => {}).unref())
  await once(server.listen(0, '127.0.0.1').unref(), 'listening')
  return { url: `mqtt://127.0.0.1:${server.address().port}`, close: () => server.close() }
}

/** The facts of a received message. @param {number} index */
export const received = (index, { text = `message ${index}`, ...more } = {}) => ({
  from: idOf(`person ${index % 3}`),
  to: idOf('me'),
  toMany: false,
  private: true,
  type: 'text',
  contentType: '',
  bytes: new TextEncoder().encode(text),
  time: 1700000000000 + index,
  link: idOf(index),
  thread: '',
  replyTo: '',
  position: index,
  index,
  n: index,
  device: idOf(`device ${index % 3}`),
  fromRemovedDevice: false,
  isRead: false,
  ...more
})

/** A History on a store, without the rest of the client. */
export async function openHistory(store, options = {}) {
  await ready()
  const state = await State.open(store)
  const events = []
  const device = {
    state,
    store,
    options,
    clock: new Clock(),
    self: { permalink: idOf('me') },
    layers: { ask: () => [idOf('member')] },
    unsends: { eraseLater: () => {} },
    create: (Part) => new Part(device),
    emit: (name, value) => events.push({ name, ...value }),
    report: (error) => events.push({ name: 'error', error }),
    stop: (error) => events.push({ name: 'stop', error })
  }
  const history = new History(device)
  const marks = new Marks(device)
  Object.assign(device, { history, marks })
  const close = () => history.close().then(() => state.close())
  await history.load().catch((error) => close().then(() => Promise.reject(error)))
  return { history, marks, state, clock: device.clock, events, close }
}
