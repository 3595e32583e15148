// The process of a deployed bot: one request on each line of standard input, and one result on each line of standard output.
import type { Program } from './bot.js'
import { openCheckpointSocket } from './checkpoint-socket.js'
import type { TurnRequest } from './protocol.js'
import { openRowSocket } from './row-socket.js'
import { witnessTurn } from './witness.js'

export async function serve(program: Program): Promise<never> {
  const [option, value] = process.argv.slice(2)
  const writeLine = takeStandardOutput()
  if (option === '--describe') {
    await writeLine(program.describe())
  } else if (process.stdin.isTTY) {
    console.error(
      `${program.name} is a bot for Signet, so a node starts it. Deploy it with: signet bot deploy DIRECTORY`
    )
    process.exit(1)
  } else {
    const isWitnessed = option === '--witness' && value !== '0'
    openRowSocket()
    openCheckpointSocket()
    const steps = new Map<number, AbortController>()
    await answerRequests(async (request) => {
      if (request.stop) return steps.get(request.id)?.abort()
      if (request.step !== undefined) steps.set(request.id, new AbortController())
      const sendProgress = (progress: string): void => {
        if (steps.has(request.id)) void writeLine({ id: request.id, progress })
      }
      const result = await (isWitnessed
        ? witnessTurn(program, request)
        : program.turn(request, steps.get(request.id)?.signal, sendProgress))
      steps.delete(request.id)
      await writeLine({ id: request.id, ...result })
    })
  }
  process.exit(0) // A connection pool or a timer of the bot must not keep the process alive.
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

/** Reserves standard output for the protocol. Whatever the bot prints goes to standard error, which is its log. */
function takeStandardOutput(): (value: object) => Promise<void> {
  const write = process.stdout.write.bind(process.stdout)
  process.stdout.write = process.stderr.write.bind(process.stderr)
  return (value) => new Promise((resolve) => write(JSON.stringify(value) + '\n', () => resolve()))
}
