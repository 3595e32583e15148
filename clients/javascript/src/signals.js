// docs/protocol.md, section 17.2: ephemeral messages, which reach only connected devices and are never stored.
import { keyForDevices, makeBox, openBox, placeBytes } from './box.js'
import { base64, join, number, unbase64, unhex, verifies } from './crypto.js'
import { isTooLong } from './envelope.js'
import { inTurn, numberOf, textOf, wrong } from './values.js'

export const presenceType = 'signet.presence'
const ageMsMax = 300000
const textBytesMax = 2000
const waitingMax = 1000

export class Signals {
  static uses = /** @type {const} */ (['attachment', 'directory', 'emit', 'keys', 'layers', 'readers', 'self'])

  #parts
  #lastSent = 0
  #lastOf = new Map() // device → time
  #inTurn = inTurn()
  #waiting = 0

  /** @param {import('./parts.js').Parts<typeof Signals.uses>} parts */
  constructor(parts) {
    this.#parts = parts
  }

  /**
   * The signal is dropped if there is no connection. Recipients without an encryption key are skipped.
   * @param {string[]} people @param {string} type @param {string} text
   */
  async send(people, type, text) {
    if (typeof type !== 'string' || typeof text !== 'string' || isTooLong(type) || join(text).length > textBytesMax) {
      throw wrong(`A signal has a type of at most 128 bytes, and a text of at most ${textBytesMax}`)
    }
    const {
      attachment: { connection },
      readers,
      self
    } = this.#parts
    if (!connection || !(await readers.refresh(connection, people).catch(() => null))) return
    const timeMs = (this.#lastSent = Math.max(Date.now(), this.#lastSent + 1))
    await Promise.allSettled(
      people
        .filter((to) => readers.of(to).keys.length > 0)
        .map((to) => {
          const place = {
            clusterId: connection.cluster,
            author: unhex(self.permalink),
            recipient: unhex(to),
            signingKey: self.pair.publicKey,
            timeMs
          }
          const box = makeBox(keyForDevices(readers.of(to).keys), place, { type, bytes: join(text) })
          return connection.ask('signal', {
            to,
            payload: base64(join(number(timeMs, 8), self.pair.sign('signal', placeBytes(place), box), box))
          })
        })
    )
  }

  /**
   * An invalid signal is dropped as if it had been lost.
   * @param {{ from: string, device: string, payload: string }} signal
   */
  take(signal) {
    if (this.#waiting >= waitingMax) return
    ++this.#waiting
    this.#inTurn(() => this.#open(signal))
      .catch(() => {}) // Anybody can send an invalid signal, and a signal may be lost.
      .finally(() => --this.#waiting)
  }

  /** @param {{ from: string, device: string, payload: string }} fields */
  async #open({ from, device, payload }) {
    const {
      attachment: { connection },
      directory,
      self,
      keys,
      layers,
      readers
    } = this.#parts
    if (!connection) return
    const raw = unbase64(payload)
    const [timeMs, box] = [numberOf(raw.subarray(0, 8)), raw.subarray(72)]
    const place = {
      clusterId: connection.cluster,
      author: unhex(from),
      recipient: unhex(self.permalink),
      signingKey: unhex(device),
      timeMs
    }
    if (
      Math.abs(timeMs - Date.now()) > ageMsMax ||
      timeMs <= this.#lastOf.get(device) ||
      !verifies(place.signingKey, 'signal', raw.subarray(8, 72), placeBytes(place), box) ||
      !(await directory.isSignKey(connection, place.author, place.signingKey)) ||
      !directory.known(from).devices.includes(device)
    )
      return
    this.#lastOf.set(device, timeMs)
    const { type, bytes } = openBox(box, place, keys)
    if (type === presenceType && from === self.permalink && textOf(bytes) === 'devices')
      await readers.refresh(connection, [from])
    else if (type === presenceType) layers.tell('presence', from, device, textOf(bytes))
    else this.#parts.emit('signal', { from, device, type, text: textOf(bytes) })
  }
}
