// The connection to `signet bot world`. tools/cli/world/test_process.hpp describes the protocol.
import { execFileSync, spawn } from 'node:child_process'
import { closeSync, mkdtempSync, openSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { LineReader } from '../line-reader.js'

export interface Reply<Value> {
  value: Value
  failure?: string
  now?: number
}

export interface Call {
  call: 'turn' | 'check' | 'replay' | 'http'
  program: number
  now: number
}

export interface Opened {
  world: number
  now: number
}

const PROTOCOL_VERSION = 1
const NEXT_STEP = 'install Signet from the release of this SDK, and add it to PATH or set SIGNET_BINARY to its path'

/** One process, which serves many environments. */
export class Engine {
  static #shared: Engine | undefined
  readonly #input: number
  readonly #output: LineReader
  readonly #closed: number[] = []
  readonly #collector = new FinalizationRegistry<number>((world) => this.#closed.push(world))
  #queue: Promise<unknown> = Promise.resolve()
  #unfinished = 0
  #isBusy = false

  /** A new environment does not wait for the handler of another one, which may never end. */
  static shared(): Engine {
    if (!Engine.#shared || Engine.#shared.#isBusy) Engine.#shared = new Engine()
    return Engine.#shared
  }

  /** Methods such as `sends` are synchronous, and the pipes of child_process cannot be read synchronously. */
  private constructor() {
    const directory = mkdtempSync(join(tmpdir(), 'signet-pipes-'))
    const paths = [join(directory, 'commands'), join(directory, 'replies')] as const
    execFileSync('mkfifo', paths)
    const [commands, replies] = [openPipe(paths[0]), openPipe(paths[1])]
    rmSync(directory, { recursive: true })
    const program = process.env.SIGNET_BINARY || 'signet'
    const child = spawn(program, ['bot', 'world'], { stdio: [commands.reader, replies.writer, 'inherit'] })
    child.on('error', () => {}).unref()
    for (const end of [commands.reader, replies.writer]) closeSync(end)
    if (child.pid === undefined)
      throw new Error(`the test environment cannot find the program ${program}; ${NEXT_STEP}`)
    this.#input = commands.writer
    this.#output = new LineReader(replies.reader)
  }

  /** The environment is closed some time after `owner` has been collected. */
  open(owner: object, seed: number): Opened {
    const fields = { version: PROTOCOL_VERSION, seed, has_faults: seed !== 0, closed: this.#closed.splice(0) }
    const { value, failure } = this.command<Opened>('open', 0, fields)
    if (failure !== undefined) throw new Error(failure)
    this.#collector.register(owner, value.world)
    return value
  }

  /** For a command that runs no handler. */
  command<Value>(name: string, world: number, fields: object): Reply<Value> {
    return this.#exchange(JSON.stringify([name, world, fields]))
  }

  /**
   * Such commands run one after another. What `answer` throws ends the command, and is thrown again.
   * With `startsAtOnce`, it precedes later synchronous commands, unless it has to wait for another one.
   */
  run<Value>(
    start: () => Reply<Value>,
    answer: (call: Call, request: never) => Promise<object>,
    startsAtOnce = false
  ): Promise<Reply<Value>> {
    const converse = async (): Promise<Reply<Value>> => {
      const thrown: unknown[] = []
      let reply: Reply<Value> | Call = start()
      while ('call' in reply) {
        this.#isBusy = true
        const answered: Promise<string> = answer(reply, JSON.parse(this.#readLine()) as never).then(JSON.stringify)
        const line = await answered.catch((error: unknown) => (thrown.push(error), 'null'))
        this.#isBusy = false
        reply = this.#exchange<Reply<Value> | Call>(line)
      }
      if (thrown.length > 0) throw thrown[0]
      return reply
    }
    const isFirst = this.#unfinished++ === 0
    const done = (isFirst && startsAtOnce ? converse() : this.#queue.then(converse)).finally(() => this.#unfinished--)
    this.#queue = done.catch(() => {})
    return done
  }

  #exchange<Line>(line: string): Line {
    try {
      writeFileSync(this.#input, `${line}\n`)
      return JSON.parse(this.#readLine())
    } catch (cause) {
      if (Engine.#shared === this) Engine.#shared = undefined
      throw new Error(`\`signet bot world\` has ended; ${NEXT_STEP}`, { cause })
    }
  }

  #readLine(): string {
    const line = this.#output.read()
    if (line === undefined) throw new Error('its output has ended')
    return line
  }
}

/** Opening one end of a named pipe blocks until the other is open, so both are opened for a moment. */
function openPipe(path: string): { reader: number; writer: number } {
  const both = openSync(path, 'r+')
  const ends = { reader: openSync(path, 'r'), writer: openSync(path, 'w') }
  closeSync(both)
  return ends
}
