// Notices when an effect changes the state. A replay skips the effect, so such a change would be lost.
import { isDeepStrictEqual } from 'node:util'
import type { Step } from './step.js'

/** Other branches of the handler may change the state while an effect awaits, so each effect reads its own copy. */
export class EffectScope {
  hasUsedContext = false
  readonly #step: Step
  #copy?: { given: unknown; original: unknown }
  #hasChangedSharedState = false

  constructor(
    step: Step,
    /** The function is that of a step, and not of an effect. */
    readonly isOfStep = false
  ) {
    this.#step = step
  }

  get state(): unknown {
    this.#copy ??= { given: structuredClone(this.#step.state), original: structuredClone(this.#step.state) }
    return this.#copy.given
  }

  get hasChangedState(): boolean {
    return this.#hasChangedSharedState || !isDeepStrictEqual(this.#copy?.given, this.#copy?.original)
  }

  /** Nothing else runs until `work` returns, so this also finds a change through a variable of the handler. */
  start<T>(work: () => T): T {
    const shared = this.#step.changes.state?.value
    if (typeof shared !== 'object' || shared === null) return work()
    const before = structuredClone(shared)
    const result = work()
    this.#hasChangedSharedState = !isDeepStrictEqual(structuredClone(shared), before)
    return result
  }
}
