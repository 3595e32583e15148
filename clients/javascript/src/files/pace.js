import { chunkBytes } from './tree.js'

const requestBlocksMax = 8
/** The queueing delay that file blocks may add to a message, on top of a tenth of the round-trip time. */
const queueMs = 8

/**
 * A congestion window for the file blocks in flight in one direction of a connection. It aims to fill the link without
 * delaying messages: it grows while latency stays near its minimum, and shrinks when latency rises.
 */
export class Pace {
  #window = 1
  #inFlight = 0
  #fastestMs = 0
  /** @type {{ wanted: number, resolve: (count: number) => void }[]} */
  #waiting = []
  #blocksMax

  /** @param {number} blocksMax */
  constructor(blocksMax) {
    this.#blocksMax = blocksMax
  }

  get #requestBlocks() {
    return Math.max(1, Math.min(Math.floor(this.#window / 4), requestBlocksMax))
  }

  get hasRoom() {
    return this.#inFlight + this.#requestBlocks <= this.#window
  }

  /**
   * Resolves with the number of blocks that may be requested now. Release them with `done`.
   * @param {number} wanted @returns {Promise<number>}
   */
  take(wanted) {
    return new Promise((resolve) => {
      this.#waiting.push({ wanted, resolve })
      this.done(0)
    })
  }

  /** @param {number} blocks */
  done(blocks, bytes = 0, tookMs = 0) {
    this.#inFlight -= blocks
    if (bytes >= chunkBytes) {
      this.#fastestMs = this.#window < 2 ? tookMs : Math.min(this.#fastestMs, tookMs) // a lone block measures the base latency
      const change = tookMs <= this.#fastestMs * 1.1 + queueMs ? blocks / 4 : -blocks / 2
      this.#window = Math.max(1, Math.min(this.#window + change, this.#blocksMax))
    }
    while (this.#waiting.length > 0 && this.hasRoom) {
      const [{ wanted, resolve }] = this.#waiting.splice(0, 1)
      const granted = Math.min(wanted, this.#requestBlocks)
      this.#inFlight += granted
      resolve(granted)
    }
  }
}
