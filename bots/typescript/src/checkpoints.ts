import { recordCheckpoint } from './checkpoint-socket.js'
import type { Recorded, TurnRequest } from './protocol.js'

/** The checkpoints of one run. Concurrent effects that finish during a commit share the next one. */
export class Checkpoints {
  readonly #request: TurnRequest
  readonly #unsent: Recorded[] = []
  #last = Promise.resolve(true)

  constructor(request: TurnRequest) {
    this.#request = request
  }

  /** Resolves to whether the handler may continue with this result. */
  add(result: Recorded): Promise<boolean> {
    if (this.#request.checkpoints && this.#unsent.push(result) === 1)
      this.#last = this.#last.then(
        (isDurable) => isDurable && recordCheckpoint(this.#request.id, this.#unsent.splice(0))
      )
    return this.#last
  }
}
