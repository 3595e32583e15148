// A child process of run.js. It takes several seeds through the calendar in lock step, on one node.
import { once } from 'node:events'
import { days, restoreDay, retentionOf } from './calendar.js'
import { instrumentGlobals, loadClient, memoiseSodium } from './instruments.js'
import { containsPlaintext } from './secrecy.js'
import { Server } from './server.js'
import { World } from './world.js'
import { Year } from './year.js'

/**
 * @typedef {{ seeds: number[], binary: string, client: string }} Job
 * @typedef {{ seed: number, findings: import('./world.js').Finding[], steps: { day: number, text: string }[],
 *   counts: Record<string, number> }} Result
 */

/** More would not be faster, and the bot would rarely be idle. */
const seedsAtOnce = 4

/** @param {Job} job @returns {Promise<Result[]>} */
async function runCohort({ seeds, binary, client }) {
  instrumentGlobals()
  await memoiseSodium()
  const library = await loadClient(client)
  const server = new Server(binary)
  process.on('exit', () => server.stop())
  await server.start(retentionOf(seeds[0]))
  const worlds = seeds.map((seed) => new World(seed, server, library))
  const years = worlds.map((world) => new Year(world))
  const inAllYears = async (action) => {
    const waiting = [...years]
    const work = async () => {
      while (waiting.length > 0) await action(waiting.shift())
    }
    await Promise.all(Array.from({ length: seedsAtOnce }, work))
  }
  for (const day of days) {
    await server.advanceTo(day)
    await inAllYears((year) => year.runDay())
    if (day !== restoreDay) continue
    await server.backUp()
    await inAllYears((year) => year.runAfterBackup())
    const index = await server.restore()
    // The clients wait for seconds before they accept a shorter inbox, so all seeds do that side by side.
    await Promise.all(years.map((year) => year.runAfterRestore(index)))
  }
  for await (const [name, bytes] of server.contents()) {
    if (!containsPlaintext(bytes)) continue
    for (const world of worlds)
      world.report('plaintext-on-node', [], `${name} has a private text of a seed on this node`)
  }
  return worlds.map(({ seed, findings, model, counts }) => ({
    seed,
    findings: [...findings.values()],
    steps: model.steps,
    counts
  }))
}

for (const event of ['SIGINT', 'SIGTERM', 'disconnect']) process.on(event, () => process.exit(2))
const [job] = await once(process, 'message')
process.send(await runCohort(job), () => process.exit(0))
