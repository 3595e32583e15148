// The load of the sections `requests`, `steps` and `calls`, which is the same for every system: each user asks its counter and waits for the reply.

/**
 * Each function in `users` adds 1 to that user's counter, and resolves with the reply, which is two numbers.
 * Prints one JSON line when the measurement starts and one when it ends. Rejects if any reply is not the next count, twice.
 */
export async function measure(users, warmupSeconds, seconds) {
  const sleep = (duration) => new Promise((resolve) => setTimeout(resolve, 1000 * duration))
  let latencies = []
  let running = true
  let onReply = () => {}
  // A measurement begins and ends with a reply, so that a single slow user is counted exactly.
  const nextReply = () => new Promise((resolve) => (onReply = resolve))

  async function keepAsking(ask) {
    for (let count = 1; running; count++) {
      const began = performance.now()
      const reply = await ask()
      if (reply !== `${count} ${count}`) throw new Error(`request ${count} of a user got the reply "${reply}"`)
      latencies.push(performance.now() - began)
      onReply()
    }
  }

  async function keepTime() {
    await sleep(warmupSeconds)
    await nextReply()
    latencies = []
    const began = performance.now()
    console.log(JSON.stringify({ started: true }))
    await sleep(seconds)
    await nextReply()
    running = false
    const took = (performance.now() - began) / 1000
    latencies.sort((a, b) => a - b)
    const quantile = (share) => latencies[Math.floor(share * latencies.length)]
    console.log(
      JSON.stringify({ replies: latencies.length, seconds: took, p50_ms: quantile(0.5), p99_ms: quantile(0.99) })
    )
  }

  await Promise.all([keepTime(), ...users.map(keepAsking)])
}
