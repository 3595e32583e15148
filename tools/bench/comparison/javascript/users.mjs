// The load of the comparisons with Restate, which is the same for every system: each user asks its counter and waits for the reply.
import { createInterface } from 'node:readline'

/** Every user asks until both bounds are reached. The run ends with the last reply, so that it counts all the work that it has caused. */
async function measure(users, { text, seconds, requests }) {
  const latencies = []
  const began = performance.now()
  const elapsed = () => (performance.now() - began) / 1000

  async function keepAsking(user) {
    do {
      const sent = performance.now()
      const reply = await user.ask(text)
      const count = ++user.count
      if (reply !== `${count} ${count}`) throw new Error(`request ${count} of a user got the reply "${reply}"`)
      latencies.push(performance.now() - sent)
    } while (elapsed() < seconds || latencies.length < requests)
  }

  await Promise.all(users.map(keepAsking))
  const took = elapsed()
  latencies.sort((a, b) => a - b)
  const quantile = (share) => latencies[Math.floor(share * latencies.length)]
  return { replies: latencies.length, seconds: took, p50_ms: quantile(0.5), p99_ms: quantile(0.99) }
}

/**
 * Performs a run for each JSON line of standard input, and prints its result as a JSON line.
 * `connect(number)` resolves with a function that sends a text to that user's counter, and resolves with the reply.
 * Rejects if any reply is not the user's next count, twice.
 */
export async function serveRuns(connect) {
  const users = []
  for await (const line of createInterface({ input: process.stdin })) {
    const run = JSON.parse(line)
    while (users.length < run.users) users.push({ ask: await connect(users.length), count: 0 })
    console.log(JSON.stringify(await measure(users.slice(0, run.users), run)))
  }
}
