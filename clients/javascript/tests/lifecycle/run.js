// The command line of the lifecycle simulation. README.md describes it.
import { fork } from 'node:child_process'
import { once } from 'node:events'
import { existsSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { fileURLToPath } from 'node:url'
import { parseArgs } from 'node:util'
import { retentionOf } from './calendar.js'

/** @typedef {import('./cohort.js').Result} Result */

const usage = `Usage: SIGNET_BINARY=PATH node tests/lifecycle/run.js [--from SEED] [--seeds N] [--jobs J]
         [--client DIR] [--brief] [--repeat N]`
const seedsEachNode = 50

/** @param {string} text @returns {never} */
function refuse(text) {
  console.error(`${text}\n${usage}`)
  process.exit(2)
}

function parseOptions() {
  const text = /** @type {const} */ ({ type: 'string' })
  const options = { from: text, seeds: text, jobs: text, client: text }
  try {
    return parseArgs({ options: { ...options, repeat: text, brief: { type: 'boolean' } } }).values
  } catch (error) {
    refuse(error.message)
  }
}

function readOptions() {
  const values = parseOptions()
  const integer = (name, fallback, least) => {
    const value = Number(values[name] ?? fallback)
    return Number.isSafeInteger(value) && value >= least
      ? value
      : refuse(`--${name} must be an integer of at least ${least}`)
  }
  const checkout = (path) =>
    existsSync(join(path, 'src/node.js')) ? resolve(path) : refuse(`${path} has no src/node.js`)
  const client = checkout(values.client ?? fileURLToPath(new URL('../..', import.meta.url)))
  const binary = resolve(process.env.SIGNET_BINARY ?? refuse('SIGNET_BINARY must name the signet program'))
  const from = integer('from', 1, 0)
  const repeat = integer('repeat', 1, 1)
  const seeds = Array.from({ length: integer('seeds', 10, 1) * repeat }, (_, i) => from + Math.floor(i / repeat))
  return { seeds, jobs: integer('jobs', 2, 1), isBrief: values.brief, job: { binary, client } }
}

/** Seeds can share a node if they have the same retention rules. @param {number[]} seeds */
function cohortsOf(seeds) {
  const cohorts = []
  for (const seed of seeds) {
    const cohort = cohorts.find((each) => each.length < seedsEachNode && retentionOf(each[0]) === retentionOf(seed))
    if (cohort) cohort.push(seed)
    else cohorts.push([seed])
  }
  return cohorts
}

/** @param {import('./cohort.js').Job} job @returns {Promise<Result[]>} */
async function runInChild(job) {
  const child = fork(fileURLToPath(new URL('cohort.js', import.meta.url)))
  let results
  child.on('message', (message) => (results = message))
  child.send(job)
  const [code, signal] = await once(child, 'close')
  const finding = {
    code: 'process-failed',
    circumstances: [],
    step: 0,
    detail: `its process ended with ${signal ?? code}`
  }
  return results ?? job.seeds.map((seed) => ({ seed, findings: [finding], steps: [], counts: {} }))
}

const titleOf = ({ code, circumstances }) => (circumstances.length > 0 ? `${code} (${circumstances.join(', ')})` : code)

/** @param {Result} result @param {boolean} isBrief */
function printFailure({ seed, findings, steps }, isBrief) {
  console.log(
    `seed ${seed}, ${retentionOf(seed) ? 'with' : 'without'} retention; rerun it with --from ${seed} --seeds 1`
  )
  const shown = isBrief ? [] : steps.slice(0, findings.at(-1).step + 1)
  shown.forEach(({ day, text }, i) => console.log(`  step ${i}, day ${day}: ${text}`))
  for (const finding of findings)
    console.log(`  FINDING at step ${finding.step}: ${titleOf(finding)}: ${finding.detail}`)
}

/** @param {Result[]} results */
function printSummary(results) {
  const totals = new Map()
  const seedsByCode = new Map()
  for (const { seed, counts, findings } of results.sort((a, b) => a.seed - b.seed)) {
    for (const [name, count] of Object.entries(counts)) totals.set(name, (totals.get(name) ?? 0) + count)
    for (const { code } of findings) seedsByCode.set(code, (seedsByCode.get(code) ?? new Set()).add(seed))
  }
  console.log(
    `covered: ${[...totals]
      .map(([name, count]) => `${name} ${count}`)
      .sort()
      .join(', ')}`
  )
  for (const [code, seeds] of seedsByCode) console.log(`${code}: seeds ${[...seeds].join(' ')}`)
  console.log(`${results.length} seeds, ${results.filter(({ findings }) => findings.length > 0).length} with findings`)
}

const { seeds, jobs, isBrief, job } = readOptions()
const waiting = cohortsOf(seeds)
/** @type {Result[]} */
const results = []
async function work() {
  while (waiting.length > 0) {
    for (const result of await runInChild({ ...job, seeds: waiting.shift() })) {
      results.push(result)
      if (result.findings.length > 0) printFailure(result, isBrief)
    }
  }
}
await Promise.all(Array.from({ length: jobs }, work))
printSummary(results)
process.exitCode = results.some(({ findings }) => findings.length > 0) ? 1 : 0
