// Reports a replayed handler that reads a clock or a source of randomness other than its context.
import { AsyncLocalStorage } from 'node:async_hooks'
import crypto from 'node:crypto'
import { syncBuiltinESMExports } from 'node:module'
import type { Program } from './bot.js'
import type { TurnRequest, TurnResult } from './protocol.js'

const CLOCK = 'it asks the system clock: use c.now'
const RANDOMNESS = 'it asks a source of randomness: use c.random()'

const WATCHED: [owner: object, names: string[], advice: string][] = [
  [Date, ['now'], CLOCK],
  [globalThis, ['Date'], CLOCK],
  [performance, ['now'], CLOCK],
  [Math, ['random'], RANDOMNESS],
  [crypto, ['randomBytes', 'randomInt', 'randomUUID', 'randomFillSync'], RANDOMNESS],
  [crypto.webcrypto, ['getRandomValues', 'randomUUID'], RANDOMNESS]
]

const findings = new AsyncLocalStorage<string[]>()
let witnesses = 0
let restorers: (() => void)[] = []

export async function witnessTurn(program: Program, request: TurnRequest): Promise<TurnResult> {
  const found: string[] = []
  if (witnesses++ === 0) {
    restorers = WATCHED.flatMap(([owner, names, advice]) => names.map((name) => watch(owner, name, advice)))
    syncBuiltinESMExports()
  }
  try {
    const result = await findings.run(found, () => program.turn(request))
    return found.length > 0 ? { error: 'it is not deterministic', trace: found[0] } : result
  } finally {
    if (--witnesses === 0) {
      for (const restore of restorers) restore()
      syncBuiltinESMExports()
    }
  }
}

/** Returns the function that ends the watch. */
function watch(owner: object, name: string, advice: string): () => void {
  const original: (...values: unknown[]) => unknown = Reflect.get(owner, name)
  const watched = new Proxy(original, {
    apply(target, self, values) {
      report(advice)
      return Reflect.apply(target, self, values)
    },
    construct(target, values, subclass) {
      if (values.length === 0) report(advice)
      return Reflect.construct(target, values, subclass)
    }
  })
  Reflect.set(owner, name, watched)
  return () => void Reflect.set(owner, name, original)
}

function report(advice: string): void {
  const [, , , caller = ''] = String(new Error().stack).split('\n    at ')
  const isRuntime = /(^|\()node:/.test(caller)
  if (!isRuntime) findings.getStore()?.push(`${advice}; who asks: ${caller}`)
}
