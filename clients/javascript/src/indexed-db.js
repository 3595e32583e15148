// Promises for IndexedDB requests and transactions.
import { takenOverError } from './values.js'

/** @type {(request: IDBRequest) => Promise<any>} */
export const settled = (request) =>
  new Promise((resolve, reject) => {
    request.onsuccess = () => resolve(request.result)
    request.onerror = () => reject(request.error)
  })

/** The store aborts a transaction itself only when it has lost ownership. @type {(transaction: IDBTransaction) => Promise<void>} */
export const finished = (transaction) =>
  new Promise((resolve, reject) => {
    transaction.oncomplete = () => resolve()
    transaction.onabort = () => reject(transaction.error ?? takenOverError())
  })
