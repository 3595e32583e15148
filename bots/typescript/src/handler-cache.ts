import type { Execution } from './execution.js'
import type { TurnRequest } from './protocol.js'

/** The suspended handlers that the node has asked this process to keep. */
export class HandlerCache<Entry extends { execution: Execution }> {
  /** While a request is running its handler, the key refers to that request. */
  readonly #slots = new Map<number, { entry?: Entry; owner: TurnRequest }>()

  /** Returns the handler if the request can continue it. A later request under the same key replaces this one. */
  take(request: TurnRequest): Entry | undefined {
    const { cache } = request
    if (!cache) return undefined
    const entry = this.peek(cache.key, cache.from)
    for (const key of cache.drop) this.#slots.delete(key)
    this.#slots.set(cache.key, { owner: request })
    return entry?.execution.settings.differFrom(request) ? undefined : entry
  }

  peek(key: number, turnsSeen: number): Entry | undefined {
    const entry = this.#slots.get(key)?.entry
    return entry?.execution.turnsSeen === turnsSeen ? entry : undefined
  }

  /** Ends what `take` has begun. It keeps nothing if the key was dropped or used again meanwhile. */
  release(request: TurnRequest, entry?: Entry): void {
    const key = request.cache?.key
    const slot = key === undefined ? undefined : this.#slots.get(key)
    if (key === undefined || slot?.owner !== request) return
    if (entry) slot.entry = entry
    else this.#slots.delete(key)
  }
}
