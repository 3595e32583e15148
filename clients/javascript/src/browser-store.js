// A store in IndexedDB. Whoever opened it last owns it: a page that is open in two tabs must not send different messages
// under one number. Every write looks whether it is still the owner, in its own transaction. The owner holds a Web Lock of its
// name, by which other tabs learn of its end.
import { putText, withBlobTexts } from './browser-blobs.js'
import { browserIndex } from './browser-index.js'
import { hex, random } from './crypto.js'
import { SignetError } from './errors.js'
import { mayHoldExpiringText } from './expiring-text.js'
import { finished, settled } from './indexed-db.js'
import { missingStore } from './store-format.js'
import { attempt } from './values.js'

export function browserStore (name) {
  let owner
  let database
  let release = () => {}
  let onLost = (error) => {}
  let wasLost = false  // before it was opened
  let isLost = false
  const marker = `signet ${name}`  // in localStorage, which may outlive the database
  const { locks } = navigator  // only in secure contexts
  let mayCreate = true
  /** IndexedDB creates every database that is opened. Without `create`, a missing one stays missing, and the result is undefined. */
  function open (kind, create = false) {
    const opening = indexedDB.open(`${kind} ${name}`, 1)
    let isMissing = false
    opening.onupgradeneeded = () => {
      isMissing = !create
      if (create) opening.result.createObjectStore('values')
      else opening.transaction.abort()
    }
    return settled(opening).catch((cause) => {
      if (isMissing) return undefined
      throw cause.name === 'VersionError' ? new SignetError('store_too_new', `The database ${kind} ${name} has a later version`, { cause }) : cause
    })
  }
  async function findOwner () {
    const opened = await open('signet')
    return opened && settled(opened.transaction('values').objectStore('values').get('owner')).finally(() => opened.close())
  }
  async function withFiles (ask, create = false) {
    const opened = await open('signet-files', create && !isLost)
    if (!opened) return undefined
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
  const writing = new Set()
  function begin () {
    const transaction = database.transaction('values', 'readwrite', { durability: 'strict' })
    writing.add(transaction)
    for (const end of ['complete', 'abort']) transaction.addEventListener(end, () => writing.delete(transaction))
    return transaction
  }
  /** A write can fail before the browser reports that it has deleted the database. */
  async function explain (error) {
    throw isLost || error.name === 'InvalidStateError' || await findOwner().catch(() => owner) === undefined ? missingStore() : error
  }
  const rejecters = new Set()
  /** Chromium never ends a transaction that begins while it deletes the database. */
  const unlessLost = (work) => new Promise((resolve, reject) => {
    rejecters.add(reject)
    work.then(resolve, reject).finally(() => rejecters.delete(reject))
  })
  async function write (changes, keyOf, mayUseBlobs = true) {
    const transaction = begin()
    const values = transaction.objectStore('values')
    const asked = values.get('owner')
    let hasBlobs = false
    asked.onsuccess = () => {
      if (asked.result !== owner) return transaction.abort()
      for (const [key, text] of Object.entries(changes)) {
        const asBlob = mayUseBlobs && text !== null && mayHoldExpiringText(key, text)
        hasBlobs ||= asBlob
        putText(values, keyOf(key), text, asBlob)
      }
    }
    try {
      await finished(transaction)
    } catch (error) {
      if (!hasBlobs) throw error
      await write(changes, keyOf, false)  // some browsers refuse blobs in private windows
    }
  }
  return {
    async load () {
      owner = hex(random(16))
      database = await open('signet', mayCreate)
      if (!database) throw missingStore()
      database.onclose = database.onversionchange = () => {
        isLost = true
        database.close()
        for (const fail of [onLost, ...rejecters]) fail(missingStore())
      }
      navigator.storage?.persist?.().catch(() => {})  // a refusal shows in navigator.storage.persisted()
      if (locks) release = await new Promise((resolve) => locks.request(`signet ${owner}`, () => new Promise((end) => resolve(() => end(null)))))
      const transaction = begin()
      const values = transaction.objectStore('values')
      values.put(owner, 'owner')
      const named = IDBKeyRange.upperBound([], true)  // array keys belong to the history index and to blobs
      const [keys, texts] = await unlessLost(Promise.all([settled(values.getAllKeys(named)), settled(values.getAll(named)), finished(transaction)]))
      const whole = await withBlobTexts(database, keys, texts)
      wasLost = !keys.includes('identity') && attempt(() => localStorage.getItem(marker)) === 'used'
      if (keys.includes('identity')) attempt(() => localStorage.setItem(marker, 'used'))
      // A reload can fall between the writes of a file and of its row.
      for (const id of await withFiles((files) => files.getAllKeys()) ?? []) {
        if (!keys.includes(`upload/${id}`) && await findOwner() === owner) await withFiles((files) => files.delete(id))
      }
      return Object.fromEntries(keys.map((key, i) => [key, whole[i]]).filter(([key]) => key !== 'owner'))
    },
    async write (changes) {
      await unlessLost(write(changes, (key) => key).catch(explain))
      if (changes.identity) attempt(() => localStorage.setItem(marker, 'used'))
    },
    /** A transaction of a frozen tab would block the other tabs. */
    abandon () {
      for (const transaction of writing) attempt(() => transaction.abort())
      database?.close()
      onLost(new SignetError('taken_over', 'This tab was frozen'))
    },
    allowCreation: (isAllowed) => { mayCreate = isAllowed },
    wasLost: () => wasLost,
    onLost: (listener) => { onLost = listener },
    async destroy () {
      attempt(() => localStorage.removeItem(marker))
      // An open tab may store another file until the main database is gone.
      for (const kind of ['signet-files', 'signet', 'signet-files']) await settled(indexedDB.deleteDatabase(`${kind} ${name}`))
    },
    openIndex: async () => browserIndex(database, (changes, keyOf) => write(changes, keyOf).catch(explain), unlessLost),
    keepFile: (id, file) => withFiles((files) => files.put(file, id), true),
    findFile: (id) => withFiles((files) => files.get(id)),
    dropFile: (id) => withFiles((files) => files.delete(id)),
    isOwner: () => findOwner().then((present) => present === owner, () => false),
    whenFree: locks && whenFree,

    async close () {
      release()
      database?.close()
    }
  }
}
