// Replaces the clock and the random sources of the process, so that a handler that can wait takes them from its turn.
// This happens on import, because packages such as `uuid` and `lodash` keep the functions that they find when they load.
import crypto from 'node:crypto'
import Module, { syncBuiltinESMExports } from 'node:module'
import { Diagnostics } from './diagnostics.js'
import { FinalError } from './errors.js'
import type { TurnValues } from './turn-values.js'

/** The handler in whose asynchronous context code runs. */
export interface DeterministicHandler {
  /** False in steps and effects, and between turns. */
  readonly isInHandlerCode: boolean
  /** The handler has not returned from its first call yet. */
  readonly isStarting: boolean
  /** It takes its values from the turn, or is run again with them. */
  readonly canWait: boolean
  /** Returns nothing if the handler is to use the system's values. */
  takeValues(): TurnValues | undefined
  failOnce(error: FinalError): void
}

type Callable = (...values: unknown[]) => unknown

const NO_ENTROPY =
  "a handler that can wait cannot use the system's entropy, because a replay would get other values; " +
  'create the secret in a step (c.run), or use a UUID of version 4'

const GENERATORS = [
  'randomBytes',
  'randomInt',
  'generateKey',
  'generateKeySync',
  'generateKeyPair',
  'generateKeyPairSync',
  'generatePrime',
  'generatePrimeSync'
]

const isImporting = new Map<DeterministicHandler, boolean>()

function findValues(): TurnValues | undefined {
  const handler = Diagnostics.current?.handler
  return handler?.isInHandlerCode && (handler.isStarting || !isInImport(handler)) ? handler.takeValues() : undefined
}

/**
 * A module that a handler loads with `import()` runs in that handler's context, but only once in each process.
 * It runs in a job of its own, so one look at the stack serves until the queued jobs have run.
 */
function isInImport(handler: DeterministicHandler): boolean {
  const known = isImporting.get(handler)
  if (known !== undefined) return known
  const { stackTraceLimit, prepareStackTrace } = Error
  const trace: { stack?: NodeJS.CallSite[] } = {}
  Error.stackTraceLimit = Infinity
  Error.prepareStackTrace = (_, frames) => frames
  Error.captureStackTrace(trace)
  const frames = trace.stack ?? []
  Object.assign(Error, { stackTraceLimit, prepareStackTrace })
  const found = frames.some((frame) => frame.getFileName()?.startsWith('node:internal/modules/'))
  isImporting.set(handler, found)
  queueMicrotask(() => isImporting.delete(handler))
  return found
}

function replace(owner: object, name: string, call: (original: Callable, self: unknown, values: unknown[]) => unknown) {
  Reflect.set(owner, name, new Proxy(Reflect.get(owner, name) as Callable, { apply: call }))
}

function supply(owner: object, name: string, read: (values: TurnValues) => unknown): void {
  replace(owner, name, (original, self, values) => {
    const ofTurn = findValues()
    return ofTurn ? read(ofTurn) : Reflect.apply(original, self, values)
  })
}

function forbid(owner: object, name: string, report: (error: FinalError) => void): void {
  replace(owner, name, function apply(original, self, values) {
    if (findValues()) {
      const error = new FinalError(NO_ENTROPY)
      Error.captureStackTrace(error, apply)
      report(error)
    }
    return Reflect.apply(original, self, values)
  })
}

function raise(error: FinalError): never {
  throw error
}

/** Packages fill their pools with these functions. After an exception, `nanoid` would return empty ids until the process ends. */
function failTurn(error: FinalError): void {
  Diagnostics.current?.handler?.failOnce(error)
}

function replaceClock(): void {
  supply(Date, 'now', (values) => values.now)
  const SystemDate = Date
  globalThis.Date = Date.prototype.constructor = new Proxy(SystemDate, {
    apply: () => new SystemDate(SystemDate.now()).toString(),
    construct: (target, values, subclass) =>
      Reflect.construct(target, values.length > 0 ? values : [target.now()], subclass === Date ? target : subclass)
  })
  const { prototype } = Intl.DateTimeFormat
  const withNow = (original: Callable, self: unknown, [date = Date.now()]: unknown[]) => original.call(self, date)
  replace(prototype, 'formatToParts', withNow)
  const findFormat = Object.getOwnPropertyDescriptor(prototype, 'format')?.get as () => Callable
  Object.defineProperty(prototype, 'format', {
    get(): Callable {
      return new Proxy(findFormat.call(this), { apply: withNow })
    }
  })
}

function replaceRandomness(): void {
  const webCrypto: object = Object.getPrototypeOf(crypto.webcrypto)
  supply(Math, 'random', (values) => values.random())
  for (const owner of [crypto, webCrypto]) supply(owner, 'randomUUID', (values) => values.uuid())
  for (const name of GENERATORS) forbid(crypto, name, raise)
  forbid(Object.getPrototypeOf(crypto.webcrypto.subtle), 'generateKey', raise)
  for (const name of ['randomFill', 'randomFillSync']) forbid(crypto, name, failTurn)
  forbid(webCrypto, 'getRandomValues', failTurn)
}

replaceClock()
replaceRandomness()
replace(Module.prototype, 'require', (...call) => Diagnostics.outside(() => Reflect.apply(...call)))
syncBuiltinESMExports()
