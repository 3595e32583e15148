// Shared utilities.
import { SignetError } from './errors.js'

export const dayMs = 86400000
const decoder = new TextDecoder()
const encoder = new TextEncoder()
/** Up to this length a loop is faster than a call of TextEncoder. */
const shortTextMax = 64

/** In UTF-8. @param {string} text */
export function bytesOf(text) {
  if (text.length > shortTextMax) return encoder.encode(text)
  const out = new Uint8Array(text.length)
  for (let i = 0; i < text.length; ++i) {
    if (text.charCodeAt(i) > 0x7f) return encoder.encode(text)
    out[i] = text.charCodeAt(i)
  }
  return out
}

export const textOf = (/** @type {Uint8Array} */ bytes) => decoder.decode(bytes)
export const numberOf = (/** @type {Uint8Array} */ bigEndian) => bigEndian.reduce((sum, byte) => sum * 256 + byte, 0)
/** A prefix of a hex key or link, long enough that nobody can forge another with the same prefix. */
export const fingerprintOf = (/** @type {string} */ id) => id.slice(0, 32)
/** A number as a store key that sorts like the number. */
export const sortable = (/** @type {number} */ count) => String(count).padStart(15, '0')
/**
 * An empty set of changes to the store. Their keys rarely repeat, and V8 would create a hidden class for each key of an ordinary object.
 * @type {() => Record<string, any>}
 */
export const newChanges = () => Object.create(null)
export const isGroupId = (/** @type {unknown} */ value) =>
  typeof value === 'string' && /^[0-9a-f]{64}\/[0-9a-f]{32}$/.test(value)
export const isHexId = (/** @type {unknown} */ value) => typeof value === 'string' && /^[0-9a-f]{64}$/.test(value)
export const isBotName = (/** @type {unknown} */ value) => typeof value === 'string' && /^[a-z0-9_-]{1,64}$/.test(value)
export const wrong = (/** @type {string} */ what) => new SignetError('invalid_argument', what)
export const closedError = () => new SignetError('closed', 'The client was closed')
export const cancelledError = () => new SignetError('aborted', 'The upload was cancelled')
export const needsMessengerError = (where = '') => wrong(`This needs Signet.open({ messenger: true })${where}`)
export const hasRecoveryKeyError = () => wrong('There is a recovery key. To make another, pass it as `replace`')
export const takenOverError = () => new SignetError('taken_over', 'Another tab has opened this store')

/** For a text that is no permalink, and may be the name of a bot. @param {unknown} value */
export const hintAtFindBot = (value) => (isBotName(value) ? '; findBot() gives the permalink of a bot' : '')

/** @param {string} value */
export function permalinkOf(value) {
  if (!isHexId(value))
    throw wrong(`A permalink must be 64 lowercase hexadecimal digits, not ${value}${hintAtFindBot(value)}`)
  return value
}

/**
 * Ignoring a misspelt option could send plaintext, create a new identity, or make a recovery key without history.
 * @type {<T extends object>(call: string, options: T, names: string[]) => T}
 */
export function checkOptions(call, options, names) {
  if (typeof options !== 'object') throw wrong(`The options of ${call}() must be an object`)
  const unknown = Object.keys(options).find((name) => !names.includes(name))
  if (unknown) throw wrong(`${call}() has no option ${unknown}; its options are ${names.join(', ')}`)
  return options
}

/** Returns the result of `work`, or undefined if it throws. @type {<T>(work: () => T) => T | undefined} */
export function attempt(work) {
  try {
    return work()
  } catch {
    return undefined
  }
}

/** @type {<T extends { length: number, slice: (from: number, to: number) => any }>(all: T, size: number) => T[]} */
export const inParts = (all, size) =>
  Array.from({ length: Math.ceil(all.length / size) }, (_, i) => all.slice(i * size, (i + 1) * size))

/**
 * Parses a JSON object followed by a line feed and bytes. `fields` is empty if the JSON is invalid.
 * @type {(payload: Uint8Array) => { fields: any, bytes: Uint8Array }}
 */
export function readLine(payload) {
  const end = payload.includes(10) ? payload.indexOf(10) : payload.length
  return { fields: attempt(() => JSON.parse(textOf(payload.subarray(0, end)))) ?? {}, bytes: payload.subarray(end + 1) }
}

/**
 * Returns a function that runs asynchronous tasks one at a time, in order.
 * @type {() => <T>(work: () => Promise<T>) => Promise<T>}
 */
export function inTurn() {
  let last = Promise.resolve()
  return (work) => {
    const result = last.then(work)
    last = result.then(
      () => {},
      () => {}
    )
    return result
  }
}

/**
 * For a promise that its caller need not await, because an event also reports its failure. Whoever awaits it still gets the error.
 * @type {<T>(promise: Promise<T>) => Promise<T>}
 */
export function mayBeUnawaited(promise) {
  promise.catch(() => {})
  return promise
}

/** A handler for `catch` that turns the error with this code into undefined. @type {(code: string) => (error: any) => undefined} */
export const ignoring = (code) => (error) => {
  if (error.code !== code) throw error
}

/** @type {(one: unknown, other: unknown) => boolean} */
export const isSameJson = (one, other) => JSON.stringify(one) === JSON.stringify(other)

/** @type {<T>(values: Iterable<T>) => T[]} */
export const unique = (values) => [...new Set(values)]

/** All devices then write the same snapshot for the same values. @type {<T>(values: Record<string, T>) => Record<string, T>} */
export const sortedByKey = (values) => Object.fromEntries(Object.entries(values).sort(([a], [b]) => (a < b ? -1 : 1)))

/** An error in a form that can be stored or passed to another tab. @param {any} error */
export const plainError = (error) => ({
  ...error,
  message: error?.message ?? String(error),
  setAside: undefined,
  recoveryKey: error?.recoveryKey
})
/** @param {any} plain @returns {SignetError} */
export const errorFrom = ({ recoveryKey, ...plain }) =>
  Object.defineProperty(Object.assign(new SignetError(plain.code, ''), plain), 'recoveryKey', { value: recoveryKey })
