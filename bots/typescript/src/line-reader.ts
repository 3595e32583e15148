import { readSync } from 'node:fs'

const LINE_FEED = 10

/** Reads lines from a descriptor, and blocks until one is complete. */
export class LineReader {
  readonly #descriptor: number
  readonly #chunk = Buffer.allocUnsafe(65_536)
  #unread = this.#chunk.subarray(0, 0)

  constructor(descriptor: number) {
    this.#descriptor = descriptor
  }

  /** Returns nothing at the end of the input. */
  read(): string | undefined {
    const parts = []
    while (!this.#unread.includes(LINE_FEED)) {
      parts.push(Buffer.from(this.#unread))
      this.#unread = this.#chunk.subarray(0, readSync(this.#descriptor, this.#chunk))
      if (this.#unread.length === 0) return undefined
    }
    const end = this.#unread.indexOf(LINE_FEED)
    parts.push(this.#unread.subarray(0, end))
    this.#unread = this.#unread.subarray(end + 1)
    return Buffer.concat(parts).toString()
  }
}
