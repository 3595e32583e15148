import { createHmac } from 'node:crypto'
import type { TurnRequest } from './protocol.js'

/** What `Date`, `Math.random` and `crypto.randomUUID` give in one turn. Each has its own sequence, apart from `c.random`. */
export class TurnValues {
  readonly now: number
  readonly #seed: string
  #numbers = 0
  #uuids = 0
  #block?: Buffer

  constructor({ now_ms, seed }: TurnRequest) {
    this.now = now_ms
    this.#seed = seed
  }

  /** How many numbers and UUIDs it has given. */
  get counts(): number[] {
    return [this.#numbers, this.#uuids]
  }

  /** One hash gives four numbers of 53 bits. */
  random(): number {
    const at = (this.#numbers % 4) * 8
    if (at === 0 || !this.#block) this.#block = this.#derive(`random ${this.#numbers / 4}`)
    this.#numbers++
    return (this.#block.readUInt32BE(at) * 2 ** 21 + (this.#block.readUInt32BE(at + 4) >>> 11)) / 2 ** 53
  }

  /** A UUID of version 4: RFC 9562, section 5.4. */
  uuid(): string {
    const bytes = this.#derive(`uuid ${this.#uuids++}`)
    bytes.writeUInt8((bytes.readUInt8(6) & 0x0f) | 0x40, 6)
    bytes.writeUInt8((bytes.readUInt8(8) & 0x3f) | 0x80, 8)
    return bytes.toString('hex', 0, 16).replace(/(.{8})(.{4})(.{4})(.{4})/, '$1-$2-$3-$4-')
  }

  #derive(label: string): Buffer {
    return createHmac('sha256', this.#seed).update(label).digest()
  }
}
