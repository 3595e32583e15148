// Everything that reaches below the client's public API: the clock, timers and connection of each app, and the
// wire format.
import { AsyncLocalStorage } from 'node:async_hooks'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import sodium from 'libsodium-wrappers'

/** The app on whose behalf the current code runs. @type {AsyncLocalStorage<import('./app.js').App>} */
export const currentApp = new AsyncLocalStorage()

/** A timer up to this long is work that the client has postponed. Longer ones are timeouts and periodic tasks. */
const postponedMsMax = 1500

/** Gives each app its own `Date.now`, and counts its short timers as unfinished work. Timers run in real time. */
export function instrumentGlobals() {
  const { setTimeout, clearTimeout } = globalThis
  const realNow = Date.now
  const ends = new WeakMap()
  Date.now = () => currentApp.getStore()?.now() ?? realNow()
  const setCountedTimeout = (callback, ms = 0, ...values) => {
    const app = currentApp.getStore()
    if (!app || ms > postponedMsMax) return setTimeout(callback, ms, ...values)
    const end = app.beginWork()
    const timer = setTimeout(() => {
      end()
      callback(...values)
    }, ms)
    ends.set(timer, end)
    return timer
  }
  const clearCountedTimeout = (timer) => {
    ends.get(timer)?.()
    clearTimeout(timer)
  }
  Object.assign(globalThis, { setTimeout: setCountedTimeout, clearTimeout: clearCountedTimeout })
}

/** All devices verify the same signatures at every login. Remembering these pure functions halves the CPU time. */
export async function memoiseSodium() {
  await sodium.ready
  const names = [
    'crypto_sign_verify_detached',
    'crypto_sign_ed25519_pk_to_curve25519',
    'crypto_sign_seed_keypair',
    'crypto_scalarmult_base'
  ]
  for (const name of names) {
    const original = sodium[name]
    const results = new Map()
    sodium[name] = (...values) => {
      const key = values.map((bytes) => Buffer.from(bytes).toString('base64')).join()
      if (!results.has(key)) results.set(key, original(...values))
      return results.get(key)
    }
  }
}

function instrumentConnection({ prototype }) {
  const { open, ask, askUntil } = prototype
  prototype.askUntil = function (until, topic, fields, ...data) {
    const lie = topic === 'query' && currentApp.getStore().lieAbout(fields)
    const asking = lie ? Promise.resolve(lie) : askUntil.call(this, until, topic, fields, ...data)
    return topic === 'query' ? asking.finally(currentApp.getStore().beginWork({ isRequest: true })) : asking
  }
  prototype.open = function (...values) {
    currentApp.getStore().askNode = (topic, fields) => ask.call(this, topic, fields)
    return open.apply(this, values)
  }
  for (const method of ['ask', 'publish', 'subscribeToInbox', 'subscribeToSeals']) {
    const original = prototype[method]
    prototype[method] = function (...values) {
      const app = currentApp.getStore()
      app.noteRequest(values[0], values.slice(1))
      return original.apply(this, values).finally(app.beginWork({ isRequest: true }))
    }
  }
}

/** Loads a checkout of the client. @param {string} directory */
export async function loadClient(directory) {
  const modules = [
    'node',
    'connection',
    'crypto',
    'box',
    'capnp',
    'schema',
    'envelope',
    'groups/version',
    'groups/membership'
  ]
  const [{ Signet }, { Connection }, crypto, box, capnp, schema, envelope, version, membership] = await Promise.all(
    modules.map((name) => import(pathToFileURL(join(directory, 'src', `${name}.js`)).href))
  )
  await crypto.ready()
  instrumentConnection(Connection)
  /** The messages of a published batch. @param {Uint8Array} bytes */
  const readBatch = (bytes) => {
    const { signingKey, bodies } = capnp.decode(schema.batch, bytes)
    return bodies.map((body) => ({ ...envelope.readBody(body), signingKey }))
  }
  return {
    Signet,
    readBatch,
    signVersion: version.signVersion,
    listedBy: membership.listedBy,
    keyPair: crypto.keyPair,
    readingPair: crypto.readingPair,
    openBox: box.openBox,
    nameOfKey: box.nameOfKey
  }
}

/** @typedef {Awaited<ReturnType<typeof loadClient>>} Library */
