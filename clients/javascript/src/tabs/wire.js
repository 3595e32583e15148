// What the tabs of a shared store pass to each other. Values travel by structured cloning, which drops classes and functions.
import { ReceivedFile } from '../files/received.js'
import { Message } from '../message.js'
import { errorFrom, plainError } from '../values.js'

export const channelOf = (/** @type {string} */ store) => new BroadcastChannel(`signet ${store}`)
/** A tab holds this lock while its client is open. */
export const tabLock = (/** @type {string} */ tab) => `signet-tab ${tab}`
/** The host waits until a tab has handled these events. */
export const awaitedEvents = ['message', 'outcome']
/** The properties of which each tab has a copy. */
export const mirrored = ['permalink', 'device', 'pending', 'isConnected', 'profile', 'missing', 'outbox']
export const mirroredOfMessengers = ['contacts', 'groups']

/** @type {(value: any, convert: (each: any) => any) => any} */
function mapInside(value, convert) {
  if (Array.isArray(value)) return value.map(convert)
  if (Object.prototype.toString.call(value) !== '[object Object]') return value
  return Object.fromEntries(Object.entries(value).map(([key, each]) => [key, convert(each)]))
}

/** @type {(value: any) => any} */
export function toWire(value) {
  if (typeof value === 'function') return undefined
  if (value instanceof Error) return { $error: toWire(plainError(value)) }
  if (value instanceof ReceivedFile) return { $file: ReceivedFile.cardOf(value), type: value.type }
  return value instanceof Message ? { $message: Message.factsOf(value) } : mapInside(value, toWire)
}

/** @type {(value: any, parts: ConstructorParameters<typeof Message>[0]) => any} */
export function fromWire(value, parts) {
  if (value?.$error) return errorFrom(value.$error)
  if (value?.$file) return new ReceivedFile(value.$file, value.type, () => parts.options.present().attachment)
  if (value?.$message) return new Message(parts, value.$message)
  const converted = mapInside(value, (each) => fromWire(each, parts))
  const isAccepted = ['accepted', 'duplicate'].includes(value?.status)
  return isAccepted
    ? Object.defineProperty(converted, 'takeBack', { value: () => parts.client.takeBack(converted) })
    : converted
}
