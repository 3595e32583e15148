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

const keyOf = (/** @type {Uint8Array[]} */ ...values) =>
  values.map((bytes) => Buffer.from(bytes).toString('base64')).join()

/** Returns the results by `keyOf` their arguments. @param {string} name of a pure function of libsodium */
function memoise(name) {
  const original = sodium[name]
  const results = new Map()
  sodium[name] = (...values) => {
    const key = keyOf(...values)
    if (!results.has(key)) results.set(key, original(...values))
    return results.get(key)
  }
  return results
}

/** Sealed boxes keep their format, and open only with the right key. But they share one ephemeral key, so each recipient costs one key exchange. */
function shareEphemeralKey() {
  const ephemeral = sodium.crypto_box_keypair()
  const nonceOf = (from, to) => sodium.crypto_generichash(sodium.crypto_box_NONCEBYTES, Buffer.concat([from, to]), null)
  Object.assign(sodium, {
    crypto_box_seal(bytes, to) {
      const key = sodium.crypto_box_beforenm(to, ephemeral.privateKey)
      return Uint8Array.of(
        ...ephemeral.publicKey,
        ...sodium.crypto_box_easy_afternm(bytes, nonceOf(ephemeral.publicKey, to), key)
      )
    },
    crypto_box_seal_open(sealed, to, secret) {
      const from = sealed.subarray(0, sodium.crypto_box_PUBLICKEYBYTES)
      const key = sodium.crypto_box_beforenm(from, secret)
      return sodium.crypto_box_open_easy_afternm(sealed.subarray(from.length), nonceOf(from, to), key)
    }
  })
}

/** All devices run in this process, so most operations on the curve have a result that is already known. */
export async function memoiseSodium() {
  await sodium.ready
  const pure = [
    'crypto_sign_ed25519_pk_to_curve25519',
    'crypto_sign_seed_keypair',
    'crypto_scalarmult_base',
    'crypto_box_beforenm'
  ]
  for (const name of pure) memoise(name)
  const verified = memoise('crypto_sign_verify_detached')
  const sign = sodium.crypto_sign_detached
  Object.assign(sodium, {
    crypto_sign_detached(bytes, privateKey) {
      const signature = sign(bytes, privateKey)
      verified.set(keyOf(signature, bytes, privateKey.subarray(sodium.crypto_sign_SEEDBYTES)), true)
      return signature
    }
  })
  shareEphemeralKey()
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
