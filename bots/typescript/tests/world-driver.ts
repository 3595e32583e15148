// The TypeScript test environment for the conformance suite. It reads one command from each line of standard input,
// and writes one answer. For c.http, it writes {"request": …} and reads the response.
import { AssertionError } from 'node:assert'
import { createInterface } from 'node:readline'
import { CallFailed } from 'signet-bot'
import { World, type Service } from 'signet-bot/testing'
import { bot as shop } from '../examples/saga.js'
import { makeConformer } from './conformer.js'

const releases = { 1: makeConformer('1'), 2: makeConformer('2') }
let world: World
const lines = createInterface({ input: process.stdin })[Symbol.asyncIterator]()

async function readLine<T>(): Promise<T | undefined> {
  const { done, value } = await lines.next()
  return done ? undefined : JSON.parse(value)
}

const askService: Service = async ({ method, url, headers, body }) => {
  console.log(JSON.stringify({ request: [method, url, headers['Idempotency-Key'], body.toString()] }))
  const [status, text, given] = (await readLine<[number, string, Record<string, string>]>()) ?? []
  return { status, body: text, headers: given }
}

function describeQueryFailure(error: Error): string {
  return `${error instanceof CallFailed ? 'refused' : 'error'}: ${error.message}`
}

const commands: Record<string, (...values: never[]) => unknown> = {
  start: (bot: string, seed: number) => {
    world = new World(bot === 'shop' ? shop : [releases[1], makeConformer('p')], { seed })
    Object.assign(world.services, { pay: askService, charge: askService, ship: askService })
  },
  person: (name: string) => world.user(name).id,
  partner: () => world.permalinks.get('partner'),
  send: (name: string, text: string, type: string) => world.user(name).sends(text, type),
  send_file: (name: string, content: string) => world.user(name).sendsFile('scan', content),
  take: async (name: string) => (await world.user(name).gotAll()).map(({ body }) => body.toString()),
  take_replies: async (name: string) =>
    (await world.user(name).gotAll()).map(({ body, replyTo }) => [body.toString(), replyTo ?? '']),
  take_file: async (name: string) => (await world.user(name).gotFile()).content.toString(),
  connect: (name: string, isOnline: boolean) =>
    isOnline ? world.user(name).connects() : world.user(name).disconnects(),
  erase: (name: string) => world.erases(world.user(name)),
  query: (name: string, actor: string, text: string) => world.query(name, actor, text).catch(describeQueryFailure),
  query_as: (who: string, name: string, text: string) =>
    world.user(who).query(name, undefined, text).catch(describeQueryFailure),
  cancel: (actor: string) => world.cancel(actor),
  letters: async () => (await world.deadLetters()).map(({ letter, actor, error }) => [letter, actor, error]),
  retry: (letter: number, force?: boolean) => world.retry(letter, { force }),
  drop: (letter: number) => world.drop(letter),
  cancel_letter: (letter: number) => world.cancelLetter(letter),
  deploy: (release: 1 | 2) => world.deploys(releases[release]),
  move: (force?: boolean) => world.moves(undefined, { force }),
  configure: (name: string, value: string) => (world.config[name] = value),
  wait: (milliseconds: number) => world.advance(milliseconds),
  replay: () => world.checkReplay()
}

for (let command; (command = await readLine<[string, ...never[]]>());) {
  const [verb, ...values] = command
  const obey = commands[verb]
  if (!obey) throw new Error(`unknown command ${verb}`)
  try {
    console.log(JSON.stringify({ answer: (await obey(...values)) ?? null }))
  } catch (error) {
    if (!(error instanceof AssertionError)) throw error
    console.log(JSON.stringify({ failure: error.message }))
  }
}
