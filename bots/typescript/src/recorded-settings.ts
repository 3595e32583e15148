// The settings that a handler has read. From its first step, signal or large fan-out on, they are recorded with its
// turns, because a changed value could give the result of one step to another.
import type { Recorded, TurnRequest } from './protocol.js'

const PREFIX = 'signet:setting/'

type Values = Map<string, string | undefined>

export function findSetting({ config }: TurnRequest, name: string): string | undefined {
  return config && Object.hasOwn(config, name) ? config[name] : undefined
}

export class RecordedSettings {
  wereRead = false
  #isRecording = false
  readonly #recorded: Values = new Map()
  readonly #unrecorded: Values = new Map()
  /** Those that a replay always reads again, such as secrets. */
  readonly #current: Values = new Map()

  /** Whether a replay is certain to see the values that the handler has read. */
  get areRepeatable(): boolean {
    return this.#current.size === 0 && (this.#isRecording || this.#unrecorded.size === 0)
  }

  startRecording(): void {
    this.#isRecording = true
  }

  load(turns: TurnRequest[]): void {
    for (const { outside = [] } of turns)
      for (const { name, answer } of outside) {
        if (!name.startsWith(PREFIX)) continue
        this.#recorded.set(name.slice(PREFIX.length), answer ? answer.slice(1) : undefined)
        this.#unrecorded.delete(name.slice(PREFIX.length))
      }
  }

  /** Returns the recorded value if there is one. A required setting that was recorded as missing may have been set since. */
  read(now: TurnRequest, name: string, fallback?: string): string | undefined {
    this.wereRead = true
    const isRecorded = this.#recorded.has(name)
    const recorded = isRecorded ? (this.#recorded.get(name) ?? fallback) : undefined
    if (recorded !== undefined) return recorded
    const value = findSetting(now, name)
    const isSecret = findSetting(now, 'signet:secrets')?.split(' ').includes(name)
    const values = isRecorded || isSecret ? this.#current : this.#unrecorded
    values.set(name, value)
    return value ?? fallback
  }

  /** Whether a replay with this request would read another value than the handler did. */
  differFrom(request: TurnRequest): boolean {
    return [...this.#unrecorded, ...this.#current].some(([name, value]) => findSetting(request, name) !== value)
  }

  /** Returns what the turn that starts a wait is to record. */
  takeNew(): Recorded[] {
    if (!this.#isRecording) return []
    const records = [...this.#unrecorded].map(([name, value]) => {
      this.#recorded.set(name, value)
      return { name: PREFIX + name, answer: value === undefined ? '' : `=${value}` }
    })
    this.#unrecorded.clear()
    return records
  }
}
