// Ports for nodes that restart. tests/system/support/processes.py reserves blocks of the same range in the same way.
import { randomInt } from 'node:crypto'
import { createServer } from 'node:net'

// The range is below the ephemeral ports, which the kernel can give to another process while a node is down.
const firstPort = 20_000
const blockSize = 16
const blockCount = 550

/** Resolves with the server, or with undefined if the port is in use. */
const listen = (port) =>
  new Promise((resolve, reject) => {
    const server = createServer((socket) => socket.destroy()).unref()
    server.on('error', (/** @type {any} */ error) => (error.code === 'EADDRINUSE' ? resolve(undefined) : reject(error)))
    server.listen(port, '127.0.0.1', () => resolve(server))
  })

/** A process owns a block for as long as it listens on the block's first port. */
async function* reservedPorts() {
  const start = randomInt(blockCount)
  for (let count = 0; count < blockCount; count++) {
    const block = firstPort + ((start + count) % blockCount) * blockSize
    if (!(await listen(block))) continue
    for (let port = block + 1; port < block + blockSize; port++) {
      const probe = await listen(port)
      if (!probe) continue
      await new Promise((resolve) => probe.close(resolve))
      yield port
    }
  }
  throw new Error('All test ports are in use')
}

const ports = reservedPorts()

/** A free port that no other test gets while this process runs. */
export const freePort = async () => (await ports.next()).value
