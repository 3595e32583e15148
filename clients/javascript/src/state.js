import { SignetError } from './errors.js'
import { expiryOfText } from './expiring-text.js'
import { checkFormat } from './store-format.js'
import { attempt, mayBeUnawaited, newChanges } from './values.js'

const timerMsMax = 86400000
/** The key up to and including its first slash, or '' if it has none. */
const sectionOf = (key) => key.slice(0, key.indexOf('/') + 1)

/**
 * What a client remembers: a map of texts in memory, and the same in a store.
 *
 * `save` changes the map at once and resolves when the change is durable. Changes that arrive while the store writes go
 * together into its next write, so many messages cost one sync. After a failed write nothing is written any more: what is
 * in memory would be ahead of what a restart finds.
 */
export class State {
  #store
  /** Section → key → text, so that `under` does not scan the rest of the store. */
  #sections = new Map()
  /** Key → value, of those that `peek` has parsed. */
  #parsed = new Map()
  /** The earliest expiry of a disappearing message whose row was replaced or deleted, but may still be in the store's file. */
  #shredAt = Infinity
  #shredTimer
  #toShred = new Set()
  #waiting = null
  /** Settles with the last write that was begun or is waiting. */
  #written = Promise.resolve()
  #failure = null
  #fail
  #isClosed = false
  /** Resolves with the error of the first write that failed. */
  failed = new Promise((resolve) => { this.#fail = resolve })
  /** Called with the changes of each durable write. */
  onWritten = (changes) => {}

  static async open (store) {
    const state = new State()
    state.#store = store
    const rows = await store.load()
    try {
      checkFormat(rows)
    } catch (error) {
      await store.close()
      throw error
    }
    for (const [key, text] of Object.entries(rows)) state.#put(key, text)
    return state
  }

  /** The value, or undefined. */
  get (key) {
    const text = this.#sections.get(sectionOf(key))?.get(key)
    return text === undefined ? undefined : JSON.parse(text)
  }

  /** The same for rows that are read often. Its callers share the value, so nobody may change it. */
  peek (key) {
    let value = this.#parsed.get(key)
    if (value === undefined && (value = this.get(key)) !== undefined) this.#parsed.set(key, value)
    return value
  }

  /** [rest of the key, value] of all keys that begin so, in order of the keys. @returns {[string, any][]} */
  under (prefix) {
    return this.keysUnder(prefix).sort().map((key) => [key.slice(prefix.length), this.get(key)])
  }

  /** The whole keys that begin with the prefix, unsorted. */
  keysUnder (prefix) {
    const sections = prefix.includes('/') ? [this.#sections.get(sectionOf(prefix)) ?? new Map()] : [...this.#sections.values()]
    return sections.flatMap((section) => [...section.keys()].filter((key) => key.startsWith(prefix)))
  }

  #put (key, text) {
    const name = sectionOf(key)
    const section = this.#sections.get(name) ?? this.#addSection(name)
    this.#parsed.delete(key)
    this.#shredLater(expiryOfText(section.get(key)))
    text === null ? section.delete(key) : section.set(key, text)
  }

  #addSection (name) {
    const section = new Map()
    this.#sections.set(name, section)
    return section
  }

  #shredLater (time) {
    if (!(time < this.#shredAt)) return
    this.#shredAt = time
    clearTimeout(this.#shredTimer)
    this.#shredTimer = setTimeout(() => this.shred({}), Math.max(0, Math.min(time - Date.now(), timerMsMax)))
  }

  /** changes: {key: value, or null to forget it}. All of them become durable, or none. */
  save (changes) {
    try {
      this.#change(changes)
    } catch (error) {
      return Promise.reject(error)
    }
    return this.#written
  }

  /** The same for who does not wait: the client stops when its store fails. All that is set before the next `await` is one write. */
  set (changes) {
    attempt(() => this.#change(changes))
  }

  /** Like `set`, for one row that `peek` reads. It shares the value, which must be plain JSON, so nobody may change it afterwards. */
  share (key, value) {
    if (this.#failure || this.#isClosed) return
    this.#changeRow(key, JSON.stringify(value))
    this.#parsed.set(key, value)
  }

  #change (changes) {
    if (this.#failure) throw this.#failure
    if (this.#isClosed) throw new SignetError('closed', 'The store is closed')
    const keys = Object.keys(changes)
    const texts = keys.map((key) => changes[key] === null ? null : JSON.stringify(changes[key]))
    keys.forEach((key, i) => this.#changeRow(key, texts[i]))
  }

  #changeRow (key, text) {
    const group = this.#nextWrite()
    group.changes[key] = text
    this.#put(key, text)
    if (text === null && this.#toShred.delete(key)) group.shred = true
  }

  #nextWrite () {
    if (this.#waiting) return this.#waiting
    const group = this.#waiting = { changes: newChanges(), shred: false }
    const ready = this.#store.gather ? this.#written.then(() => this.#store.gather()) : this.#written
    this.#written = mayBeUnawaited(ready.then(() => this.#write(group)))  // `failed` reports it
    return group
  }

  /** Calls back when all that has been set is durable. After a failed write it does not, and `failed` reports the error. */
  afterWrite (callback) {
    this.save({}).then(callback, () => {})
  }

  /** Also takes earlier values out of the store's file, where it can. */
  shred (changes) {
    this.set(changes)
    if (!this.#failure && !this.#isClosed) this.#nextWrite().shred = true
  }

  /** Makes the write that deletes one of these keys shred. */
  shredOnDelete (keys) {
    for (const key of keys) this.#toShred.add(key)
  }

  async #write (group) {
    this.#waiting = null
    if (group.shred) {
      this.#shredAt = Infinity
      clearTimeout(this.#shredTimer)
    }
    try {
      // An application's store gets an ordinary object.
      await this.#store.write(Object.setPrototypeOf(group.changes, Object.prototype), { shred: group.shred })
    } catch (cause) {
      this.#failure = cause instanceof SignetError
        ? cause
        : new SignetError('store_failed', `The store cannot be written (${cause.message})`, { cause })
      this.#fail(this.#failure)
      throw this.#failure
    }
    this.onWritten(group.changes)
  }

  /** Waits for what is being written. */
  async close () {
    if (this.#shredAt < Infinity) this.shred({})  // a closed client cannot do it at the expiry
    clearTimeout(this.#shredTimer)
    this.#isClosed = true
    await this.#written.catch(() => {})
    await this.#store.close()
  }
}

/** A store that forgets everything at the end: for tests, and for identities that live as long as the program. */
export function memoryStore () {
  const values = new Map()
  return {
    load: async () => Object.fromEntries(values),
    write: async (changes) => {
      for (const key of Object.keys(changes)) changes[key] === null ? values.delete(key) : values.set(key, changes[key])
    },
    close: async () => {}
  }
}
