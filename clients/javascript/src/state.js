import { SignetError } from './errors.js'

/**
 * What a client remembers: a map of texts in memory, and the same in a store.
 *
 * `save` changes the map at once and resolves when the change is durable. Changes that arrive while the store writes go
 * together into its next write, so many messages cost one sync. After a failed write nothing is written any more: what is
 * in memory would be ahead of what a restart finds.
 */
export class State {
  #store
  #values
  #waiting = null
  #writing = Promise.resolve()
  #failure = null
  #fail
  #isClosed = false
  /** Resolves with the error of the first write that failed. */
  failed = new Promise((resolve) => { this.#fail = resolve })

  static async open (store) {
    const state = new State()
    state.#store = store
    state.#values = new Map(Object.entries(await store.load()))
    return state
  }

  /** The value, or undefined. */
  get (key) {
    const text = this.#values.get(key)
    return text === undefined ? undefined : JSON.parse(text)
  }

  /** [rest of the key, value] of all keys that begin so, in order of the keys. */
  under (prefix) {
    return [...this.#values.keys()].filter((key) => key.startsWith(prefix)).sort()
      .map((key) => [key.slice(prefix.length), this.get(key)])
  }

  /** changes: {key: value, or null to forget it}. All of them become durable, or none. */
  async save (changes) {
    if (this.#failure) throw this.#failure
    if (this.#isClosed) throw new SignetError('closed', 'The store is closed')
    const texts = Object.entries(changes).map(([key, value]) => [key, value === null ? null : JSON.stringify(value)])
    for (const [key, text] of texts) text === null ? this.#values.delete(key) : this.#values.set(key, text)
    if (!this.#waiting) {
      const group = { changes: {}, done: null, shred: false }
      this.#waiting = group
      group.done = this.#writing.then(() => this.#write(group))
      this.#writing = group.done.catch(() => {})
    }
    Object.assign(this.#waiting.changes, Object.fromEntries(texts))
    await this.#waiting.done
  }

  /** The same for who does not wait: the client stops when its store fails. All that is set before the next `await` is one write. */
  set (changes) {
    this.save(changes).catch(() => {})
  }

  /** Also takes earlier values out of the store's file, where it can. */
  shred (changes) {
    this.set(changes)
    if (this.#waiting) this.#waiting.shred = true
  }

  async #write (group) {
    this.#waiting = null
    try {
      if (this.#failure) throw this.#failure
      if (Object.keys(group.changes).length > 0) await this.#store.write(group.changes, { shred: group.shred })
    } catch (cause) {
      this.#failure ??= cause instanceof SignetError
        ? cause
        : new SignetError('store_failed', `The store cannot be written (${cause.message})`, { cause })
      this.#fail(this.#failure)
      throw this.#failure
    }
  }

  /** Waits for what is being written. */
  async close () {
    this.#isClosed = true
    await this.#writing
    await this.#store.close()
  }
}

/** A store that forgets everything at the end: for tests, and for identities that live as long as the program. */
export function memoryStore () {
  const values = {}
  return {
    load: async () => ({ ...values }),
    write: async (changes) => {
      for (const [key, text] of Object.entries(changes)) text === null ? delete values[key] : values[key] = text
    },
    close: async () => {}
  }
}
