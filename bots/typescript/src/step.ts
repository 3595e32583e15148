import { seededRandom } from './bytes.js'
import type { Mail, Outgoing, Recorded, Row, TimerChange, TurnRequest } from './protocol.js'
import { toStoredJson } from './values.js'

/** What a handler has done in one turn. A refusal discards all of it. */
export class Changes {
  readonly sent: Outgoing[] = []
  readonly timers: TimerChange[] = []
  readonly seals = new Set<number>()
  readonly mail: Mail[] = []
  readonly rows = new Map<string, Row>()
  /** Set once the handler has read or written the state. */
  state?: { value: unknown }
}

/** One turn of an invocation: either the current turn, or a recorded one that is being replayed. */
export class Step {
  changes = new Changes()
  /** The cancellations of the wait that has just ended. They are sent even if the handler refuses. */
  cancels: Mail[] = []
  readonly outside: Recorded[]
  /** The names of the effects and requests that the handler has asked for. */
  readonly asked = new Set<string>()
  readonly requests: unknown[] = []
  queries = 0
  hasReadRows = false
  /** The size of `outside`. It is computed for the first new effect. */
  recordedBytes?: number
  readonly random: () => number

  /** `stateBefore` is JSON. */
  constructor(
    readonly request: TurnRequest,
    readonly stateBefore = JSON.stringify(request.state ?? null)
  ) {
    this.outside = [...(request.outside ?? [])]
    this.random = seededRandom(request.seed)
  }

  get state(): unknown {
    this.changes.state ??= { value: JSON.parse(this.stateBefore) }
    return this.changes.state.value
  }

  /** Returns JSON. */
  stateAfter(): string {
    return this.changes.state ? toStoredJson(this.changes.state.value, 'the state') : this.stateBefore
  }

  findRecorded(name: string): Recorded | undefined {
    return this.outside.find((each) => each.name === name)
  }
}
