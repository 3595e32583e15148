// Checks that do not rely on what a client chooses to show: they use the bytes in stores and on the wire.
import { createHash } from 'node:crypto'
import { secretPrefix } from './model.js'
import { isByMember, mayRead } from './rules.js'

/**
 * @typedef {import('./world.js').World} World
 * @typedef {import('./model.js').Device} Device
 */

/** A device key is deleted about 7 days after its replacement. */
const keyDeletionDays = 9

/** The prefix as text, in hex, and in base64 at each of the three alignments. */
const plaintextForms = [
  secretPrefix,
  Buffer.from(secretPrefix).toString('hex'),
  ...[0, 1, 2].map((start) => Buffer.from(secretPrefix.slice(start, start + 12)).toString('base64url'))
]

export const containsPlaintext = (/** @type {Buffer} */ bytes) => plaintextForms.some((form) => bytes.includes(form))

/** Every value of 32 bytes in a JSON text, in hex. Any of them may be a key. @param {string} text */
function candidatesIn(text) {
  const values = [...text.matchAll(/"([0-9a-f]{64}|[\w-]{43})"/g)].map(([, value]) => value)
  return values.map((value) => (value.length === 64 ? value : Buffer.from(value, 'base64url').toString('hex')))
}

/**
 * Tries the values in stores as keys. It remembers results, since the stores of one seed have many values in common.
 */
export class KeySearch {
  #world
  #pairs = new Map()
  /** For each box, its contents by the secret that opens it. @type {Map<object, Map<string, Buffer | undefined>>} */
  #opened = new Map()

  /** @param {World} world */
  constructor(world) {
    this.#world = world
  }

  /** Links and signing keys are public, and deriving a key pair from each would take most of the time. */
  #candidatesOf(/** @type {Map<string, string>} */ stored) {
    const isPublic = (key) => /^(chain|readers|lane|from|healed|seen)\//.test(key)
    const { messages, people, devices } = this.#world.model
    const known = new Set([
      ...[...messages.values()].map(({ link }) => link),
      ...people.map(({ permalink }) => permalink),
      ...devices.map(({ key }) => key)
    ])
    const values = [...stored]
      .filter(([key]) => !isPublic(key))
      .map(([, text]) => text.replace(/"(link|previous)":"\w*"/g, ''))
    return new Set(candidatesIn(values.join()).filter((value) => !known.has(value)))
  }

  #pairOf(/** @type {string} */ secret) {
    if (!this.#pairs.has(secret)) {
      const { readingPair, nameOfKey } = this.#world.library
      const bytes = Buffer.from(secret, 'hex')
      const pair = readingPair(bytes)
      this.#pairs.set(secret, { pair, key: Buffer.from(pair.publicKey).toString('hex'), name: nameOfKey(bytes) })
    }
    return this.#pairs.get(secret)
  }

  /** @param {Device} device an online device that has read its inbox */
  checkKeysDeleted({ name, app, marks }) {
    const world = this.#world
    const isDue = ({ day, localDay }) => Math.min(world.day - day, world.day + app.skew - localDay) >= keyDeletionDays
    while (app.announced.length > 1 && isDue(app.announced[1])) {
      const { key, day } = app.announced.shift()
      world.count('key deletions')
      if (![...this.#candidatesOf(app.stored)].some((secret) => this.#pairOf(secret).key === key)) continue
      world.report(
        'key-not-deleted',
        marks,
        `${name} still has its key of day ${day}, replaced on day ${app.announced[0].day}`
      )
    }
  }

  /** Every box that was published, under each name by which its head refers to a key (docs/protocol.md, 16.3). */
  #indexBoxes() {
    const { batches, library } = this.#world
    const boxes = new Map()
    for (const place of batches.flatMap(library.readBatch)) {
      const { type, body } = place.object
      if (type !== 'Say' && type !== 'signet.private') continue
      const bytes =
        type === 'Say' ? Buffer.from(JSON.parse(Buffer.from(body).toString()).text, 'base64url') : Buffer.from(body)
      const slots = () => Array.from({ length: bytes[1] }, (_, i) => bytes.toString('hex', 2 + 84 * i, 6 + 84 * i))
      const box = { place, bytes }
      for (const name of bytes[0] === 2 ? [bytes.toString('hex', 1, 17)] : slots())
        boxes.set(name, [...(boxes.get(name) ?? []), box])
    }
    return boxes
  }

  #open(box, /** @type {string} */ secret) {
    if (!this.#opened.has(box)) this.#opened.set(box, new Map())
    const results = this.#opened.get(box)
    if (results.has(secret)) return results.get(secret)
    const { pair } = this.#pairOf(secret)
    try {
      const { bytes } = this.#world.library.openBox(box.bytes, box.place, {
        pairs: [pair],
        ofGroup: pair.secret
      })
      results.set(secret, Buffer.from(bytes))
    } catch (error) {
      if (error.code !== 'unreadable') throw error
      results.set(secret, undefined)
    }
    return results.get(secret)
  }

  /** Everything that the keys in a store decrypt, including the keys that they reveal. */
  #decryptAll(/** @type {Map<string, string>} */ stored, boxes) {
    const secrets = this.#candidatesOf(stored)
    // The seed of a signing key also yields an encryption key.
    for (const seed of candidatesIn(stored.get('identity') ?? '')) {
      secrets.add(createHash('sha512').update(seed, 'hex').digest('hex').slice(0, 64))
    }
    const texts = []
    // Iteration over a set also visits what is added meanwhile.
    for (const secret of secrets) {
      const { key, name } = this.#pairOf(secret)
      for (const box of [...(boxes.get(key.slice(0, 8)) ?? []), ...(boxes.get(name) ?? [])]) {
        const contents = this.#open(box, secret)
        if (!contents) continue
        texts.push(contents.toString('latin1'))
        // A control message is a line of JSON, followed by bytes that may be a key.
        const rest = contents.subarray(contents.indexOf('\n') + 1)
        if (rest.length === 32) secrets.add(rest.toString('hex'))
      }
    }
    return texts.join()
  }

  /** Gives each store all ciphertext of the year. It must decrypt only what its device may read. */
  checkStores() {
    const world = this.#world
    const { model } = world
    const boxes = this.#indexBoxes()
    const stores = [...model.devices.map((device) => ({ device, stored: device.app.stored })), ...world.keptStores]
    // A removed author does not learn of later changes, so the ciphertext of their refused post can be for former members.
    const messages = [...model.messages.values()].filter(
      (each) => each.index !== undefined && isByMember(model, { ...each, index: each.refusedIndex ?? each.index })
    )
    for (const { device, stored } of stores) {
      const decrypted = this.#decryptAll(stored, boxes)
      for (const message of messages) {
        const isAllowed = mayRead(model, device, message)
        const isDecrypted = [message.text, Buffer.from(message.text).toString('base64url')].some((form) =>
          decrypted.includes(form)
        )
        if (isDecrypted) world.count('decrypted from stores')
        if (isAllowed || !isDecrypted) continue
        const isErased = device.person.erasedAt < model.acceptedAt(message)
        const code = device.removedAt < model.acceptedAt(message) ? 'removed-device-decrypts' : 'outsider-decrypts'
        const circumstances = [message.group ? 'post' : 'message', ...(message.interruptedAt ? ['sender-crashed'] : [])]
        world.report(
          isErased ? 'erased-device-decrypts' : code,
          circumstances,
          `the keys in the store of ${device.name} decrypt ${message.text}`
        )
      }
    }
  }
}
