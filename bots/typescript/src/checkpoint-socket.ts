// The socket on which a running handler makes a result durable. Without it, a turn asks with its result and runs again.
import { Socket } from 'node:net'
import { createInterface } from 'node:readline'
import type { Recorded } from './protocol.js'

let socket: Socket | undefined
const waiting = new Map<number, (isDurable: boolean) => void>()

/** Does nothing unless the node has offered a socket. */
export function openCheckpointSocket(): void {
  const offered = process.env.SIGNET_CHECKPOINTS_FD
  if (!offered) return
  socket = new Socket({ fd: Number(offered) }).on('error', declineAll).on('end', declineAll)
  createInterface({ input: socket }).on('line', takeAnswer).on('error', declineAll)
}

/** Resolves when the results are durable. False: the turn has to ask with its result. A run has one open checkpoint at most. */
export function recordCheckpoint(id: number, outside: Recorded[]): Promise<boolean> {
  return new Promise((resolve) => {
    if (!socket) return resolve(false)
    waiting.set(id, resolve)
    socket.write(JSON.stringify({ id, outside }) + '\n')
  })
}

function takeAnswer(line: string): void {
  const { id, durable }: { id: number; durable: boolean } = JSON.parse(line)
  waiting.get(id)?.(durable)
  waiting.delete(id)
}

function declineAll(): void {
  socket = undefined
  for (const resolve of waiting.values()) resolve(false)
  waiting.clear()
}
