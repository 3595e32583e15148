import { seededRandom } from './bytes.js'
import { Changes } from './changes.js'
import type { Refused } from './errors.js'
import { KEY_ID_RECORD, type Mail, type Recorded, type TurnRequest } from './protocol.js'
import type { StateFormat } from './state-format.js'
import { TurnValues } from './turn-values.js'
import { toStoredJson } from './values.js'

/** One turn of an invocation: either the current turn, or a recorded one that is being replayed. */
export class Step {
  changes = new Changes()
  /** The cancellations of the wait that has just ended. */
  cancels: Mail[] = []
  /** The whole result of that wait, if it is a signal that the handler can refuse. */
  signal?: Mail
  /** What `c.refuse` has thrown. */
  refusal?: Refused
  readonly outside: Recorded[]
  /** The names of the effects and requests that the handler has asked for. */
  readonly asked = new Set<string>()
  readonly requests: unknown[] = []
  queries = 0
  hasReadRows = false
  /** The size of `outside`. It is computed for the first new effect. */
  recordedBytes?: number
  readonly #random: () => number
  #numbersDrawn = 0
  #values?: TurnValues
  /** JSON. */
  readonly stateBefore: string
  /** Why the state cannot be read. A handler can still replace it. */
  readonly #unreadable?: { error: unknown }

  /** `knownState` replaces the state of the request. */
  constructor(
    readonly request: TurnRequest,
    format: StateFormat,
    knownState?: string
  ) {
    try {
      this.stateBefore = knownState ?? format.load(request.state)
    } catch (error) {
      this.stateBefore = JSON.stringify(request.state)
      this.#unreadable = { error }
    }
    this.outside = [...(request.outside ?? [])]
    if (request.key_id && !this.findRecorded(KEY_ID_RECORD))
      this.outside.push({ name: KEY_ID_RECORD, answer: request.key_id })
    this.#random = seededRandom(request.seed)
  }

  get values(): TurnValues {
    return (this.#values ??= new TurnValues(this.request))
  }

  /** For `c.random`. */
  random(): number {
    this.#numbersDrawn++
    return this.#random()
  }

  /** How many values the turn has drawn from each source of UUIDs and random numbers. */
  get draws(): number[] {
    return [this.#numbersDrawn, ...(this.#values?.counts ?? [0, 0])]
  }

  get state(): unknown {
    if (this.#unreadable && !this.changes.state) throw this.#unreadable.error
    this.changes.state ??= { value: JSON.parse(this.stateBefore) }
    return this.changes.state.value
  }

  /** Returns JSON. */
  stateAfter(): string {
    return this.changes.state ? toStoredJson(this.changes.state.value, 'the state') : this.stateBefore
  }

  /** The handler has not run in this turn yet. */
  setCancels(cancels: Mail[]): void {
    this.cancels = cancels
    if (cancels.length > 0) this.undo()
  }

  /** Discards the changes. */
  undo(): void {
    this.changes = new Changes(this.cancels)
  }

  findRecorded(name: string): Recorded | undefined {
    return this.outside.find((each) => each.name === name)
  }
}
