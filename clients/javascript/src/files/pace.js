import { chunkBytes } from './tree.js'

const pieceBlocksMax = 8
/** So long a message may have to wait behind blocks, beside a tenth of a round trip. */
const queueMs = 8

/**
 * How many blocks of all files may be under way in one direction of a connection. As many as fill the link, and so few that messages do not wait:
 * the window grows while answers come as fast as they ever did, and shrinks when they queue.
 */
export class Pace {
  #window = 1
  #underWay = 0
  #fastestMs = 0
  /** @type {{ wanted: number, resolve: (count: number) => void }[]} */
  #waiting = []
  #blocksMax

  /** @param {number} blocksMax */
  constructor(blocksMax) {
    this.#blocksMax = blocksMax
  }

  get #piece() {
    return Math.max(1, Math.min(Math.floor(this.#window / 4), pieceBlocksMax))
  }

  get hasRoom() {
    return this.#underWay + this.#piece <= this.#window
  }

  /** Resolves with how many of them may be asked for now; give them back with `done`. @param {number} wanted @returns {Promise<number>} */
  take(wanted) {
    return new Promise((resolve) => {
      this.#waiting.push({ wanted, resolve })
      this.done(0)
    })
  }

  /** @param {number} blocks */
  done(blocks, bytes = 0, tookMs = 0) {
    this.#underWay -= blocks
    if (bytes >= chunkBytes) {
      this.#fastestMs = this.#window < 2 ? tookMs : Math.min(this.#fastestMs, tookMs) // alone it has not queued behind us
      const change = tookMs <= this.#fastestMs * 1.1 + queueMs ? blocks / 4 : -blocks / 2
      this.#window = Math.max(1, Math.min(this.#window + change, this.#blocksMax))
    }
    while (this.#waiting.length > 0 && this.hasRoom) {
      const [{ wanted, resolve }] = this.#waiting.splice(0, 1)
      const granted = Math.min(wanted, this.#piece)
      this.#underWay += granted
      resolve(granted)
    }
  }
}
