import { BotError } from './errors.js'
import type { Execution } from './execution.js'
import { compareKeys, decodeKey, encodeKey, encodeRowKey, isWithin, type Key } from './keys.js'
import { checkOptions } from './options.js'
import type { Row } from './protocol.js'
import { toStoredJson } from './values.js'

const NO_LIMIT = 2 ** 32 - 1
/** The table with this suffix lists the erased texts that must no longer find the row of their number. */
const ERASED = '.erased'

export function checkName(name: string, of: string): void {
  if (!/^[a-z0-9_-]{1,64}$/.test(name)) throw new BotError(`the name of ${of} has 1 to 64 of a-z 0-9 - _`)
}

/** The ordered rows of an actor or a conversation. A value that you read is a copy: `put` it back to change the row. */
export class Table<Value> {
  readonly #execution: Execution
  readonly #name: string

  /** @internal */
  constructor(execution: Execution, name: string) {
    checkName(name, 'a table')
    this.#execution = execution
    this.#name = name
  }

  async find(key: Key): Promise<Value | undefined> {
    const [row] = await this.#readUnder(key, '\x01', 1)
    return row?.[1]
  }

  /** The row is erased together with the person whom it is `about`. Name that person on every `put`. */
  put(key: Key, value: Value, options: { about?: string } = {}): void {
    checkOptions(options, ['about'], 'put')
    if (value === undefined || value === null)
      throw new BotError('a row cannot be undefined or null; use erase to delete it')
    const { about } = options
    const { now } = this.#execution
    const copy: unknown = JSON.parse(toStoredJson(value, 'a row'))
    this.#change({ key: `${this.#name}/${encodeRowKey(key)}`, value: copy, about: now.actor ? about : now.user })
  }

  erase(key: Key): void {
    const name = this.#locate(key, '\x01')
    this.#change({ key: `${this.#name}/${name}`, value: null })
    if (name === encodeKey(key) || !this.#has(this.#name, encodeKey(key), '\x01')) return
    const { now } = this.#execution
    this.#change({ key: `${this.#name}${ERASED}/${name}`, value: true, about: now.actor ? undefined : now.user })
  }

  async all(limit = NO_LIMIT): Promise<[Key, Value][]> {
    return this.#read(() => [''], limit)
  }

  async range(from: Key, before: Key, limit = NO_LIMIT): Promise<[Key, Value][]> {
    return this.#read(() => [this.#locate(from, '\n'), this.#locate(before, '\n')], limit)
  }

  async after(key: Key, limit = NO_LIMIT): Promise<[Key, Value][]> {
    return this.#read(() => [encodeRowKey(key) + '\x01'], limit)
  }

  /** Returns the rows whose keys begin with these parts. */
  async under(parts: Key, limit = NO_LIMIT): Promise<[Key, Value][]> {
    return this.#readUnder(parts, '\n', limit)
  }

  #change(row: Row): void {
    this.#execution.changes.setRow(row)
  }

  /** Stored data: programs of 0.3.0 found the row of a number also by the text of its twenty digits. */
  #locate(key: Key, end: string): string {
    const [marked, plain] = [encodeRowKey(key), encodeKey(key)]
    if (marked === plain || this.#has(this.#name, marked, end) || !this.#has(this.#name, plain, end)) return marked
    return this.#has(this.#name + ERASED, marked, end) ? marked : plain
  }

  #has(table: string, name: string, end: string): boolean {
    return this.#collect(`${table}/${name}`, `${table}/${name}${end}`, 1).length > 0
  }

  #readUnder(key: Key, end: string, limit: number): Promise<[Key, Value][]> {
    return this.#read(() => {
      const name = this.#locate(key, end)
      return [name, name + end]
    }, limit)
  }

  #read(findBounds: () => [from: string, before?: string], limit: number): Promise<[Key, Value][]> {
    const prefix = `${this.#name}/`
    return this.#execution.perform(() => {
      const [from, before] = findBounds()
      const end = before === undefined ? `${this.#name}0` : prefix + before // "0" follows "/"
      return this.#collect(prefix + from, end, Math.min(Math.trunc(limit), NO_LIMIT)).map((row) => [
        decodeKey(row.key.slice(prefix.length)),
        JSON.parse(JSON.stringify(row.value))
      ])
    })
  }

  #collect(from: string, before: string, limit: number): Row[] {
    const { request, changes } = this.#execution.step
    this.#execution.step.hasReadRows = true
    let found: Row[] = []
    while (compareKeys(from, before) < 0 && found.length < limit) {
      const known =
        request.ranges?.find((range) => isWithin(from, range)) ??
        this.#execution.readRows({ from, before, max: limit - found.length })
      const part = { from, before: compareKeys(known.before, before) < 0 ? known.before : before }
      const rows = [...known.rows.filter((row) => !changes.rows.has(row.key)), ...changes.rows.values()]
      const present = rows.filter((row) => row.value !== null && isWithin(row.key, part))
      found = found.concat(present.sort((left, right) => compareKeys(left.key, right.key)))
      from = known.before
    }
    return found.slice(0, limit)
  }
}
