// Keeps texts in IndexedDB so that deleting them removes their bytes from the disk.
//
// Chromium leaves a deleted string in its LevelDB files until a compaction, which a page cannot request. A Blob gets a file of its own,
// which is unlinked with its record unless a script still holds the Blob. Blobs are therefore read in a worker: terminating it
// releases them at once, whereas the page would hold them until a garbage collection.
import { settled } from './indexed-db.js'
import { takenOverError } from './values.js'

/** The value of a row whose text is stored as a Blob under `blobKeyOf(key)`. */
const inBlob = true
const blobKeyOf = (/** @type {IDBValidKey} */ key) => ['blob', key]

/**
 * Writes a row, or deletes it if the text is null.
 * @param {IDBObjectStore} values
 * @param {IDBValidKey} key
 * @param {string | null} text
 * @param {boolean} asBlob
 */
export function putText(values, key, text, asBlob) {
  if (asBlob && text !== null) values.put(new Blob([text]), blobKeyOf(key))
  else values.delete(blobKeyOf(key))
  if (text === null) values.delete(key)
  else values.put(asBlob ? inBlob : text, key)
}

// This is a string because a bundler may rewrite a function so that it depends on the module around it.
const workerSource = `
onmessage = ({ data: { name, keys } }) => {
  const fail = () => postMessage(null)
  const opening = indexedDB.open(name)
  opening.onerror = fail
  opening.onupgradeneeded = () => opening.transaction.abort()
  opening.onsuccess = () => {
    const transaction = opening.result.transaction('values')
    const requests = keys.map((key) => transaction.objectStore('values').get(key))
    transaction.onabort = fail
    transaction.oncomplete = async () => {
      opening.result.close()
      try {
        const texts = []
        for (const { result } of requests) texts.push(await result?.text())
        postMessage(texts)
      } catch {
        fail()
      }
    }
  }
}`

/** @param {string} name @param {IDBValidKey[]} keys @returns {Promise<(string | undefined)[] | null>} */
async function readInWorker(name, keys) {
  const url = URL.createObjectURL(new Blob([workerSource], { type: 'text/javascript' }))
  let worker
  try {
    const started = new Worker(url)
    worker = started
    return await new Promise((resolve) => {
      started.onmessage = ({ data }) => resolve(data)
      started.onerror = () => resolve(null)
      started.postMessage({ name, keys })
    })
  } catch {
    return null
  } finally {
    worker?.terminate()
    URL.revokeObjectURL(url)
  }
}

/** The fallback for pages that may not start a worker. @param {IDBDatabase} database @param {IDBValidKey[]} keys */
async function readInPage(database, keys) {
  const values = database.transaction('values').objectStore('values')
  const blobs = await Promise.all(keys.map((key) => settled(values.get(key))))
  return Promise.all(blobs.map((blob) => blob?.text()))
}

/**
 * Returns the values that were read from these keys, with the texts of their Blobs filled in.
 * @param {IDBDatabase} database
 * @param {IDBValidKey[]} keys
 * @param {any[]} values
 * @returns {Promise<string[]>}
 */
export async function withBlobTexts(database, keys, values) {
  const blobKeys = keys.filter((_, i) => values[i] === inBlob).map(blobKeyOf)
  if (blobKeys.length === 0) return values
  const texts = (await readInWorker(database.name, blobKeys)) ?? (await readInPage(database, blobKeys))
  // A row and its Blob are written in one transaction, so only a new owner can have deleted the Blob since the row was read.
  if (texts.includes(undefined)) throw takenOverError()
  let next = 0
  return values.map((value) => (value === inBlob ? texts[next++] : value))
}
