// The history index in browsers. It shares the store's database, so that the ownership check and deleting the database cover it.
import { withBlobTexts } from './browser-blobs.js'
import { settled } from './indexed-db.js'

const keyOf = (/** @type {string} */ key) => ['index', key]

/**
 * @param {IDBDatabase} database
 * @param {(changes: Record<string, string | null>, keyOf: (key: string) => IDBValidKey) => Promise<void>} write
 * @param {<T>(work: Promise<T>) => Promise<T>} unlessLost rejects as soon as the browser has deleted the database
 * @returns {import('./messenger/history-index.js').OrderedStore}
 */
export function browserIndex(database, write, unlessLost) {
  const read = () => database.transaction('values').objectStore('values')
  return {
    async get(names) {
      const values = read()
      const keys = names.map(keyOf)
      return withBlobTexts(database, keys, await unlessLost(Promise.all(keys.map((key) => settled(values.get(key))))))
    },

    async range({ gt, lt, limit, reverse = false }) {
      const request = read().openCursor(IDBKeyRange.bound(keyOf(gt), keyOf(lt), true, true), reverse ? 'prev' : 'next')
      const keys = []
      const values = []
      for (let cursor; keys.length < limit && (cursor = await unlessLost(settled(request)));) {
        keys.push(cursor.key)
        values.push(cursor.value)
        if (keys.length < limit) cursor.continue()
      }
      const texts = await withBlobTexts(database, keys, values)
      return keys.map((key, i) => [key[1], texts[i]])
    },

    write: (changes) => unlessLost(write(changes, keyOf))
  }
}
