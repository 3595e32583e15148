// The settings that a resumable handler has read. They are recorded with its turns, because a changed value could give
// the result of one step to another.
import type { Recorded, TurnRequest } from './protocol.js'

const PREFIX = 'signet:setting/'

export function findSetting({ config }: TurnRequest, name: string): string | undefined {
  return config && Object.hasOwn(config, name) ? config[name] : undefined
}

export class RecordedSettings {
  readonly #values = new Map<string, string | undefined>()
  readonly #unrecorded: Recorded[] = []

  load(turns: TurnRequest[]): void {
    for (const { outside = [] } of turns)
      for (const { name, answer } of outside)
        if (name.startsWith(PREFIX)) this.#values.set(name.slice(PREFIX.length), answer ? answer.slice(1) : undefined)
  }

  /** Returns the value that the invocation has read first. Secrets have their current values. */
  read(now: TurnRequest, name: string): string | undefined {
    if (this.#values.has(name)) return this.#values.get(name)
    const current = findSetting(now, name)
    if (findSetting(now, 'signet:secrets')?.split(' ').includes(name)) return current
    this.#values.set(name, current)
    this.#unrecorded.push({ name: PREFIX + name, answer: current === undefined ? '' : `=${current}` })
    return current
  }

  takeNew(): Recorded[] {
    return this.#unrecorded.splice(0)
  }
}
