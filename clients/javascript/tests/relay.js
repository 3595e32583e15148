// A thin link on loopback, whose jitter follows from a seed.
import { once } from 'node:events'
import { connect, createServer } from 'node:net'

/**
 * Carries `rate` bytes a second each way, `delayMs` later. `cut()` makes it swallow everything; `up` counts what clients have sent.
 * It refuses further connections once it has accepted `connectionsMax`.
 */
export async function relay(to, rate, { seed = 1, delayMs = 0, jitter = 1 } = {}) {
  const sockets = new Set()
  const link = { up: 0, connections: 0, connectionsMax: Infinity, isCut: false }
  let isDown = false
  const chance = () => (seed = (seed * 48271) % 2147483647) / 2147483647
  function carry(from, into, isUp) {
    const queue = []
    let freeAt = 0
    let timer
    const deliver = () => {
      while (queue[0]?.at <= performance.now())
        if (!link.isCut) into.write(queue.shift().bytes)
        else queue.shift()
      if (queue.length < 200) from.resume()
      timer = queue.length > 0 ? setTimeout(deliver, Math.max(0, queue[0].at - performance.now())) : undefined
    }
    sockets.add(from.setNoDelay())
    from
      .on('error', () => {})
      .on('close', () => {
        clearTimeout(timer)
        into.destroy()
      })
      .on('data', (data) => {
        link.up += isUp ? data.length : 0
        for (let at = 0; at < data.length; at += 1400) {
          const bytes = data.subarray(at, at + 1400)
          freeAt =
            Math.max(freeAt, performance.now()) + ((1000 * bytes.length) / rate) * (1 + jitter * (chance() - 0.5))
          queue.push({ bytes, at: freeAt + delayMs })
        }
        if (queue.length >= 200) from.pause()
        if (!timer) deliver()
      })
  }
  const server = createServer((client) => {
    if (isDown || link.connections >= link.connectionsMax) return client.destroy()
    ++link.connections
    const node = connect(new URL(to).port, '127.0.0.1')
    carry(client, node, true)
    carry(node, client, false)
  }).listen(0, '127.0.0.1')
  await once(server, 'listening')
  return Object.assign(link, {
    url: to.replace(/:\d+/, `:${server.address().port}`),
    cut: () => {
      link.isCut = true
    },
    /** While it is down, it ends every connection. */
    setDown: (value) => {
      isDown = value
      if (isDown) for (const each of sockets) each.destroy()
    },
    close: () => {
      server.close()
      for (const each of sockets) each.destroy()
    }
  })
}
