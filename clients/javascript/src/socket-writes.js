// Fewer writes to the socket. Each one costs a system call and a wake-up, here and at the node.
import { concatenate } from './crypto.js'

const holdMsMax = 20
/** A node that waits for the PUBACK of a larger delivery may have nothing else under way. */
const heldDeliveryBytesMax = 2048

/**
 * MQTT.js writes a packet field by field. The WebSocket stream of Node.js would send each field as a frame of its own.
 * @param {any} stream
 */
export function joinFields(stream) {
  stream._writev ??= (/** @type {{ chunk: Uint8Array | string }[]} */ parts, /** @type {() => void} */ done) =>
    stream._write(concatenate(parts.map(({ chunk }) => chunk)), 'buffer', done)
}

/** In Node.js, after the input that is ready has been handled. Browsers have only timers for that, which would add latency. */
const afterInput = globalThis.setImmediate ?? queueMicrotask

/**
 * Gathers packets into one write. The PUBACK of a small delivery also waits briefly for the client's next packet.
 * It takes over `write` instead of corking the stream, which would spend more time on each field than on the system call.
 */
export class GatheredWrites {
  #write
  /** The fields of the packets that wait. @type {(Uint8Array | string)[] | undefined} */
  #held
  #isDue = false
  /** @type {ReturnType<typeof setTimeout> | undefined} */
  #pubackTimer

  /** @param {{ write: (chunk: Uint8Array | string) => boolean, writableNeedDrain?: boolean }} stream */
  constructor(stream) {
    this.#write = stream.write.bind(stream)
    stream.write = (field) => {
      if (!this.#held) return this.#write(field)
      this.#held.push(field)
      return !stream.writableNeedDrain
    }
  }

  /** A delivery has arrived, and its PUBACK is about to be written. At most one waits. @param {number} bytes */
  noteDelivery(bytes) {
    if (this.#held || bytes > heldDeliveryBytesMax) return this.#flushSoon()
    this.#held = []
    this.#pubackTimer = setTimeout(() => this.flush(), holdMsMax)
  }

  /** A packet is about to be written. @param {{ cmd: string }} packet */
  notePacket({ cmd }) {
    // MQTT.js may close the stream right after a DISCONNECT.
    if (cmd === 'disconnect') this.flush()
    else if (cmd !== 'puback') this.#flushSoon()
  }

  /** Sends a packet that does not come from MQTT.js. @param {Uint8Array} header @param {Uint8Array} payload */
  send(header, payload) {
    this.#flushSoon().push(header, payload)
  }

  /** Returns the fields that wait. */
  #flushSoon() {
    if (!this.#isDue) afterInput(() => this.flush())
    this.#isDue = true
    return (this.#held ??= [])
  }

  flush() {
    const fields = this.#held
    clearTimeout(this.#pubackTimer)
    this.#held = undefined
    this.#isDue = false
    if (fields?.length) this.#write(concatenate(fields))
  }
}
