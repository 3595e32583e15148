// Reports a replayed handler that reads a clock or a source of randomness that does not come from its turn.
import { AsyncLocalStorage } from 'node:async_hooks'
import crypto from 'node:crypto'
import { syncBuiltinESMExports } from 'node:module'
import type { Program } from './bot.js'
import './determinism.js'
import type { DeterministicHandler } from './determinism.js'
import { Diagnostics } from './diagnostics.js'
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

interface Finding {
  text: string
  /** Absent if no handler gets that value from its turn. */
  suppliedTo?: DeterministicHandler
}

const findings = new AsyncLocalStorage<Finding[]>()
let witnesses = 0
let restorers: (() => void)[] = []

export async function witnessTurn(program: Program, request: TurnRequest): Promise<TurnResult> {
  const found: Finding[] = []
  if (witnesses++ === 0) {
    restorers = WATCHED.flatMap(([owner, names, advice]) => names.map((name) => watch(owner, name, advice)))
    syncBuiltinESMExports()
  }
  try {
    const result = await findings.run(found, () => program.turn(request))
    const first = found.find(({ suppliedTo }) => !suppliedTo?.canWait)
    return first ? { error: 'it is not deterministic', trace: first.text } : result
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
      report(advice, owner !== performance)
      return Reflect.apply(target, self, values)
    },
    construct(target, values, subclass) {
      if (values.length === 0) report(advice, owner !== performance)
      return Reflect.construct(target, values, subclass)
    }
  })
  const set = (value: unknown) => void Object.defineProperty(owner, name, { value, writable: true, configurable: true })
  set(watched)
  return () => set(original)
}

function report(advice: string, isSupplied: boolean): void {
  const [, , , caller = ''] = String(new Error().stack).split('\n    at ')
  const isRuntime = /(^|\()node:/.test(caller)
  const suppliedTo = isSupplied ? Diagnostics.current?.handler : undefined
  if (!isRuntime) findings.getStore()?.push({ text: `${advice}; who asks: ${caller}`, suppliedTo })
}
