import { BotError } from './errors.js'
import { isUnicode } from './unicode.js'

/** Serialises a value, and throws if JSON would not give it back unchanged. Undefined properties are left out. */
export function toJson(value: unknown, where: string): string {
  const problem = findProblem(value, new Set())
  if (problem) throw new BotError(`${where} has ${problem}`)
  return JSON.stringify(value)
}

/** Does the same for state and rows, which the node parses. */
export function toStoredJson(value: unknown, where: string): string {
  const json = toJson(value ?? null, where)
  if (json.startsWith('{"$bytes":') && Object.keys(JSON.parse(json)).length === 1)
    throw new BotError(`${where} has only the key "$bytes", which the node uses; add another key`)
  return json
}

export function toMilliseconds(duration: number): number {
  if (!Number.isSafeInteger(Math.trunc(duration))) throw new BotError('a duration must be a number of milliseconds')
  return Math.trunc(duration)
}

/** Every object and array in a value, including the value itself. */
export function containersOf(value: unknown, found = new Set<object>()): Set<object> {
  if (typeof value === 'object' && value !== null && !found.has(value)) {
    found.add(value)
    for (const item of Object.values(value)) containersOf(item, found)
  }
  return found
}

function findProblem(value: unknown, parents: Set<object>): string | undefined {
  if (value === null || typeof value === 'boolean') return undefined
  if (typeof value === 'string') return isUnicode(value) ? undefined : 'a lone surrogate, which is not Unicode'
  if (typeof value === 'number') return findNumberProblem(value)
  if (typeof value !== 'object') return `a value of type ${typeof value}, which JSON cannot hold`
  if (parents.has(value)) return 'a value that contains itself'
  if (!Array.isArray(value) && !isPlain(value))
    return `an instance of ${value.constructor.name}, which JSON cannot hold`
  const items: unknown[] = Array.isArray(value) ? value : Object.entries(value).flatMap(definedEntry)
  parents.add(value)
  for (const item of items) {
    const problem = findProblem(item, parents)
    if (problem) return problem
  }
  parents.delete(value)
  return undefined
}

function definedEntry(entry: [string, unknown]): unknown[] {
  return entry[1] === undefined ? [] : entry
}

function isPlain(value: object): boolean {
  const prototype: unknown = Object.getPrototypeOf(value)
  return prototype === null || Object.getPrototypeOf(prototype) === null
}

function findNumberProblem(value: number): string | undefined {
  if (!Number.isFinite(value)) return 'a number that is infinite or NaN'
  const isWrittenAsInteger = Math.abs(value) < 1e21
  if (isWrittenAsInteger && (value <= -(2 ** 63) || value >= 2 ** 64))
    return 'a whole number that does not fit 64 bits; keep it as text'
  return undefined
}
