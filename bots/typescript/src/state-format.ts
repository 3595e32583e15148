// The version of a kind's state. From version 2 on, a state is stored as {"$version": N, "$state": STATE}.
import { BotError } from './errors.js'
import { toStoredJson } from './values.js'

export interface StateOptions {
  /** The version of the state. The default is 1. */
  version?: number
  /** Converts an older state before a handler reads it. It must be deterministic. */
  migrate?: (state: never, version: number) => unknown
}

export function splitVersion(stored: unknown): [state: unknown, version: unknown] {
  if (typeof stored !== 'object' || stored === null || !('$version' in stored && '$state' in stored)) return [stored, 1]
  return Object.keys(stored).length === 2 ? [stored.$state, stored.$version] : [stored, 1]
}

export class StateFormat {
  readonly version: number
  readonly #migrate: StateOptions['migrate']

  constructor({ version = 1, migrate }: StateOptions) {
    if (!Number.isInteger(version) || version < 1) throw new BotError('the version of a kind is an integer from 1 on')
    if (version > 1 !== (typeof migrate === 'function'))
      throw new BotError('a kind with a version above 1 needs migrate(state, version), and no other kind does')
    this.version = version
    this.#migrate = migrate
  }

  /** Returns JSON. */
  load(stored: unknown): string {
    const [state = null, version] = splitVersion(stored)
    if (state === null || version === this.version) return JSON.stringify(state)
    if (!this.#migrate || typeof version !== 'number' || version > this.version)
      throw new BotError(
        `the state has version ${JSON.stringify(version)}, and this release reads up to version ${this.version}; ` +
          'deploy a newer release, or replace the state with signet actor set'
      )
    const migrated = this.#migrate(structuredClone(state) as never, version)
    if (migrated === undefined || migrated === null) throw new BotError('migrate must return the new state')
    return toStoredJson(migrated, 'the result of migrate')
  }

  /** Takes and returns JSON. */
  store(state: string): string {
    return state === 'null' || this.version === 1 ? state : `{"$version":${this.version},"$state":${state}}`
  }
}
