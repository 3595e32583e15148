// A store in IndexedDB. Whoever opened it last owns it: a page that is open in two tabs must not send different messages
// under one number. Every write looks whether it is still the owner, in its own transaction. The owner holds a Web Lock of its
// name, by which other tabs learn of its end.
import { hex, random } from './crypto.js'
import { SignetError } from './errors.js'

const settled = (request) => new Promise((resolve, reject) => {
  request.onsuccess = () => resolve(request.result)
  request.onerror = () => reject(request.error)
})

const finished = (transaction) => new Promise((resolve, reject) => {
  transaction.oncomplete = () => resolve()
  transaction.onabort = () => reject(transaction.error ?? new SignetError('taken_over', 'Another tab has opened this store'))
})

export function browserStore (name) {
  let owner
  let database
  let release = () => {}
  const { locks } = navigator  // only in secure contexts
  const open = (kind = 'signet') => {
    const opening = indexedDB.open(`${kind} ${name}`, 1)
    opening.onupgradeneeded = () => opening.result.createObjectStore('values')
    return settled(opening)
  }
  async function findOwner () {
    const opened = await open()
    return settled(opened.transaction('values').objectStore('values').get('owner')).finally(() => opened.close())
  }
  async function withFiles (ask) {
    const opened = await open('signet-files')
    const transaction = opened.transaction('values', 'readwrite')
    const [result] = await Promise.all([settled(ask(transaction.objectStore('values'))), finished(transaction)]).finally(() => opened.close())
    return result
  }
  async function whenFree () {
    for (let last, present; (present = await findOwner()) !== last; last = present) {
      if (present === owner) throw new SignetError('taken_over', 'A copy of this store is open elsewhere')
      await locks.request(`signet ${present}`, () => {})
    }
  }
  const begin = () => database.transaction('values', 'readwrite', { durability: 'strict' })
  return {
    async load () {
      owner = hex(random(16))
      if (locks) release = await new Promise((resolve) => locks.request(`signet ${owner}`, () => new Promise((end) => resolve(() => end(null)))))
      database = await open()
      const transaction = begin()
      const values = transaction.objectStore('values')
      values.put(owner, 'owner')
      const [keys, texts] = await Promise.all([settled(values.getAllKeys()), settled(values.getAll()), finished(transaction)])
      return Object.fromEntries(keys.map((key, i) => [key, texts[i]]).filter(([key]) => key !== 'owner'))
    },
    async write (changes) {
      const transaction = begin()
      const values = transaction.objectStore('values')
      const asked = values.get('owner')
      asked.onsuccess = () => {
        if (asked.result !== owner) return transaction.abort()
        for (const [key, text] of Object.entries(changes)) text === null ? values.delete(key) : values.put(text, key)
      }
      await finished(transaction)
    },
    keepFile: (id, file) => withFiles((files) => files.put(file, id)),
    findFile: (id) => withFiles((files) => files.get(id)),
    dropFile: (id) => withFiles((files) => files.delete(id)),
    isOwner: () => findOwner().then((present) => present === owner, () => false),
    whenFree: locks && whenFree,

    async close () {
      release()
      database.close()
    }
  }
}
