// bots/python/counter.py, ../caller_bot.py and ../steps_bot.py as virtual objects of Restate: node restate-objects.mjs PEERS_DIRECTORY PORT
import { createServer } from 'node:http2'
import { createRequire } from 'node:module'

const [peers, port] = process.argv.slice(2)
const restate = createRequire(`${peers}/`)('@restatedev/restate-sdk')

async function add(context, text) {
  if (!/^-?\d+$/.test(text)) throw new restate.TerminalError('Please send a whole number.')
  const before = (await context.get('numbers')) ?? { count: 0, sum: 0 }
  const after = { count: before.count + 1, sum: before.sum + Number(text) }
  context.set('numbers', after)
  return `${after.count} ${after.sum}`
}

async function addToCell(context, text) {
  const sum = ((await context.get('sum')) ?? 0) + Number(text)
  context.set('sum', sum)
  return sum
}

async function addToCells(context, text) {
  const calls = [0, 1, 2, 3].map((number) => context.objectClient(cell, `${context.key}-${number}`).add(text))
  const sums = await restate.RestatePromise.all(calls)
  return `${Math.min(...sums)} ${Math.max(...sums)}`
}

async function takeSteps(context, text) {
  const size = Number(text.split(' ')[1])
  let done = 0
  for (let step = 0; step < size; step++) done += await context.run('step', () => 1)
  const count = await addToCell(context, done === size)
  return `${count} ${count}`
}

const stepper = restate.object({ name: 'stepper', handlers: { add: takeSteps } })
const counter = restate.object({ name: 'counter', handlers: { add } })
const cell = restate.object({ name: 'cell', handlers: { add: addToCell } })
const caller = restate.object({ name: 'caller', handlers: { add: addToCells } })
createServer(restate.createEndpointHandler({ services: [counter, cell, caller, stepper] })).listen(
  Number(port),
  '127.0.0.1'
)
