// Attributes what a handler prints with `console` to its actor, and suppresses what an earlier run has printed.
import { AsyncLocalStorage } from 'node:async_hooks'
import { format } from 'node:util'
import type { DeterministicHandler } from './determinism.js'
import type { TurnRequest, TurnResult } from './protocol.js'

const INTERRUPTED_RUNS_MAX = 1024

interface Handler extends DeterministicHandler {
  readonly now: TurnRequest
  readonly isInEffect: boolean
  readonly isRepeating: boolean
}

const current = new AsyncLocalStorage<Diagnostics | undefined>()
/** The number of prints of the runs that the node will repeat, by the seeds of their turns. */
const interrupted = new Map<string, number>()
const prints = new WeakMap<TurnRequest, number>()
let isInstalled = false

/** Belongs to one request of the node. A cached handler keeps that of its first request. */
export class Diagnostics {
  handler?: Handler

  constructor(
    readonly request: TurnRequest,
    readonly sendProgress?: (text: string) => void
  ) {}

  static get current(): Diagnostics | undefined {
    return current.getStore()
  }

  /** Runs code that does not belong to the handler that has caused it. */
  static outside<T>(work: () => T): T {
    return current.getStore() ? current.run(undefined, work) : work()
  }

  /** Whether keys and the messages of errors may be shown. */
  get isVerbose(): boolean {
    return this.request.config?.['signet:error_messages'] !== undefined
  }

  async perform(work: () => Promise<TurnResult>): Promise<TurnResult> {
    filterConsole()
    const result = await current.run(this, work)
    const count = prints.get(this.request)
    if (!count) return result
    prints.delete(this.request)
    interrupted.delete(this.request.seed)
    if (interrupted.size >= INTERRUPTED_RUNS_MAX) interrupted.clear()
    if (result.begin || result.read || result.http) interrupted.set(this.request.seed, count)
    return result
  }

  /** Runs the request again from its start, within `perform`. */
  repeat<T>(work: () => T): T {
    const count = prints.get(this.request) ?? 0
    prints.delete(this.request)
    if (count > (interrupted.get(this.request.seed) ?? 0)) interrupted.set(this.request.seed, count)
    return current.run(new Diagnostics(this.request, this.sendProgress), work)
  }

  /** Returns the arguments for `console`, or nothing if they are not to be printed. */
  filter(values: unknown[]): unknown[] | undefined {
    if (!this.handler) return values
    const { now, isInEffect, isRepeating } = this.handler
    if (!isInEffect) {
      if (isRepeating) return undefined
      const count = (prints.get(now) ?? 0) + 1
      prints.set(now, count)
      if (count <= (interrupted.get(now.seed) ?? 0)) return undefined
    }
    const prefix = `[${now.actor ?? `user/${now.user.slice(0, 8)}`}] `
    return this.isVerbose ? [format(...values).replace(/^/gm, () => prefix)] : values
  }
}

function filterConsole(): void {
  if (isInstalled) return
  isInstalled = true
  for (const name of ['log', 'info', 'debug', 'warn', 'error'] as const) {
    const print = console[name]
    console[name] = (...values: unknown[]) => {
      const shown = Diagnostics.current ? Diagnostics.current.filter(values) : values
      if (shown) Diagnostics.outside(() => print(...shown))
    }
  }
}
