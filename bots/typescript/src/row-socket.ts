// The socket on which a running handler reads rows. Without it, a turn asks with its result and runs again.
import { writeFileSync } from 'node:fs'
import { LineReader } from './line-reader.js'
import type { Range, RowsWanted, TurnRequest } from './protocol.js'

let socket: number | undefined
let answers: LineReader | undefined

/** Does nothing unless the node has offered a socket. */
export function openRowSocket(): void {
  const offered = process.env.SIGNET_ROWS_FD
  socket = offered ? Number(offered) : undefined
}

/**
 * Adds a range to the request and returns it. If there is none, the turn has to ask with its result.
 * It blocks, because the node answers at once, and the operations of a handler then stay in order.
 */
export function readRows(request: TurnRequest, wanted: RowsWanted): Range | undefined {
  const open = socket
  if (open === undefined) return undefined
  socket = undefined // After an interrupted exchange, the next answer would be the wrong one.
  writeFileSync(open, JSON.stringify({ id: request.id, read: wanted }) + '\n')
  const answer = (answers ??= new LineReader(open)).read()
  if (answer === undefined) return undefined
  socket = open
  const range: Range | null = JSON.parse(answer)
  if (range) request.ranges = [...(request.ranges ?? []), range]
  return range ?? undefined
}
