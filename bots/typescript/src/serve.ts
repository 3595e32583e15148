// The process of a deployed bot: one request on each line of standard input, and one result on each line of standard output.
import type { Program } from './bot.js'
import { openCheckpointSocket } from './checkpoint-socket.js'
import type { Mail, TurnRequest } from './protocol.js'
import { ResultWriter } from './result-writer.js'
import { openRowSocket } from './row-socket.js'
import { witnessTurn } from './witness.js'

interface ServedProgram extends Program {
  findContinuation(step: TurnRequest): TurnRequest['cache']
}

export async function serve(program: ServedProgram): Promise<never> {
  const [option, value] = process.argv.slice(2)
  const writer = new ResultWriter()
  if (option === '--describe') {
    await writer.write(program.describe())
  } else if (process.stdin.isTTY) {
    console.error(
      `${program.name} is a bot for Signet, so a node starts it. Deploy it with: signet bot deploy DIRECTORY`
    )
    process.exit(1)
  } else {
    openRowSocket()
    openCheckpointSocket()
    const isWitnessed = option === '--witness' && value !== '0'
    await answerRequests(makeResponder(program, writer, isWitnessed))
  }
  process.exit(0) // A connection pool or a timer of the bot must not keep the process alive.
}

function makeResponder(program: ServedProgram, writer: ResultWriter, isWitnessed: boolean) {
  const steps = new Map<number, AbortController>()

  async function runTurn(request: TurnRequest): Promise<object> {
    const result = await (isWitnessed ? witnessTurn(program, request) : program.turn(request))
    return { id: request.id, ...result }
  }

  async function answerStep(request: TurnRequest): Promise<void> {
    const { id, then, config } = request
    const started = process.hrtime.bigint()
    const stopper = new AbortController()
    steps.set(id, stopper)
    const result = await program.turn(request, stopper.signal, (progress) => {
      if (steps.has(id)) void writer.write({ id, progress })
    })
    steps.delete(id)
    const [outcome] = result.mail ?? []
    const cache = then && outcome && !stopper.signal.aborted && program.findContinuation(request)
    if (!cache) return writer.write({ id, ...result })
    const continued_ms = Number((process.hrtime.bigint() - started) / 1_000_000n)
    await writer.write({ id, continued_ms, ...result })
    const { kind, type, text, base64 } = outcome
    Object.assign(then.mail as Mail, { kind, type, text, base64 })
    // The node may discard this turn, so it must ask with `begin` before it runs an effect.
    Object.assign(then, { now_ms: then.now_ms + continued_ms, config, cache, begun: false })
    await writer.defer(await runTurn(then)) // If the process ends first, the node repeats the turn, but not the step.
  }

  return async (request: TurnRequest): Promise<void> => {
    if (request.stop) steps.get(request.id)?.abort()
    else if (request.step === undefined) await writer.write(await runTurn(request))
    else await answerStep(request)
  }
}

/** Turns run concurrently. The node sends at most as many as the manifest's `parallel` allows. */
async function answerRequests(answer: (request: TurnRequest) => Promise<void>): Promise<void> {
  const running = new Set<Promise<void>>()
  for await (const line of readLines()) {
    const turn: Promise<void> = answer(JSON.parse(line)).then(() => void running.delete(turn))
    running.add(turn)
  }
  await Promise.all(running)
}

/** Newer releases of node:readline also split at U+2028 and U+2029, which a JSON string may contain. */
async function* readLines(): AsyncGenerator<string> {
  let rest = ''
  for await (const chunk of process.stdin.setEncoding('utf8')) {
    const lines = String(chunk).split('\n')
    lines[0] = rest + lines[0]
    rest = lines.pop() ?? ''
    yield* lines
  }
  if (rest) yield rest
}
