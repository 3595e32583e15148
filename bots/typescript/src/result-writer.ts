import { setImmediate as nextTask } from 'node:timers/promises'

/** Reserves standard output for the protocol. Whatever the bot prints goes to standard error, which is its log. */
export class ResultWriter {
  readonly #write = process.stdout.write.bind(process.stdout)
  #deferred = ''
  #whenFlushed?: Promise<void>

  constructor() {
    process.stdout.write = process.stderr.write.bind(process.stderr)
  }

  /** Resolves when the line has left the process. */
  write(result: object): Promise<void> {
    return this.#send(JSON.stringify(result) + '\n')
  }

  /** Like `write`, but shares a system call with the other results of this iteration of the event loop. */
  defer(result: object): Promise<void> {
    this.#deferred += JSON.stringify(result) + '\n'
    return (this.#whenFlushed ??= nextTask().then(() => {
      this.#whenFlushed = undefined
      return this.#send('')
    }))
  }

  #send(line: string): Promise<void> {
    const text = this.#deferred + line
    this.#deferred = ''
    return new Promise((resolve) => this.#write(text, () => resolve()))
  }
}
