// Fewer writes to the socket. Each one costs a system call and a wake-up, here and at the node.
import { join } from './crypto.js'

const holdMsMax = 20
/** A node that waits for the PUBACK of a larger delivery may have nothing else under way. */
const heldDeliveryBytesMax = 2048

/**
 * MQTT.js writes a packet field by field. The WebSocket stream of Node.js would send each field as a frame of its own.
 * @param {any} stream
 */
export function joinFields(stream) {
  stream._writev ??= (/** @type {{ chunk: Uint8Array | string }[]} */ parts, /** @type {() => void} */ done) =>
    stream._write(join(...parts.map(({ chunk }) => chunk)), 'buffer', done)
}

/** In Node.js, after the input that is ready has been handled. Browsers have only timers for that, which would add latency. */
const afterInput = globalThis.setImmediate ?? queueMicrotask

/** Gathers packets into one write. The PUBACK of a small delivery also waits briefly for the client's next packet. */
export class GatheredWrites {
  #stream
  #isHolding = false
  #isDue = false
  /** @type {ReturnType<typeof setTimeout> | undefined} */
  #pubackTimer

  /** @param {{ cork: () => void, uncork: () => void }} stream */
  constructor(stream) {
    this.#stream = stream
  }

  /** A delivery has arrived, and its PUBACK is about to be written. At most one waits. @param {number} bytes */
  noteDelivery(bytes) {
    if (this.#isHolding || bytes > heldDeliveryBytesMax) return this.#flushSoon()
    this.#hold()
    this.#pubackTimer = setTimeout(() => this.flush(), holdMsMax)
  }

  /** A packet is about to be written. @param {{ cmd: string }} packet */
  notePacket({ cmd }) {
    if (cmd !== 'puback') this.#flushSoon()
  }

  #hold() {
    if (!this.#isHolding) this.#stream.cork()
    this.#isHolding = true
  }

  #flushSoon() {
    this.#hold()
    if (!this.#isDue) afterInput(() => this.flush())
    this.#isDue = true
  }

  flush() {
    if (!this.#isHolding) return
    clearTimeout(this.#pubackTimer)
    this.#isHolding = this.#isDue = false
    this.#stream.uncork()
  }
}
