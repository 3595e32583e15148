// Plays the node's part of the protocol for one invocation.
import type { Program } from 'signet-bot'
import type { JournalStep, Suspension, TurnRequest, TurnResult } from '../src/protocol.js'

export const GO = { message: { link: '11', position: 1, index: 1, time_ms: 1, type: 'text', text: 'go' } }
export const DEADLINE = { timer: { name: 'signet:call', due_ms: 2 ** 50 } }

export function makeTurn(number: number, fields: Partial<TurnRequest>): TurnRequest {
  const common = { contract: 3, bot: 'b0', user: 'a1', attempt: 1, state: null }
  return { ...common, id: number, number, now_ms: number * 1000, seed: `5e${number}`, ...fields }
}

export function toJournal(request: TurnRequest, result: TurnResult): JournalStep {
  const { awaits, fingerprint, keeps_state } = result.journal as Suspension
  const { config, journal, cache, moved, ...inputs } = request
  const recorded = JSON.stringify({ ...inputs, outside: result.outside })
  return { request: recorded, awaits, fingerprint, has_state: keeps_state }
}

export class Invocation {
  readonly journal: JournalStep[] = []

  constructor(public program: Program) {}

  /** With `cache`, the request omits the turns that the cached handler has seen. */
  async turn(fields: Partial<TurnRequest>): Promise<TurnResult> {
    const journal = this.journal.length > 0 ? this.journal.slice(fields.cache?.from) : undefined
    const request = makeTurn(this.journal.length + 1, { ...fields, journal })
    const result: TurnResult = JSON.parse(JSON.stringify(await this.program.turn(request)))
    if (typeof result.journal === 'object') this.journal.push(toJournal(request, result))
    return result
  }

  step(fields: Partial<TurnRequest> = {}): Promise<TurnResult> {
    return this.program.turn({ id: 0, step: 0, journal: this.journal, ...fields } as TurnRequest)
  }
}
