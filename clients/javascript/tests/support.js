// Real nodes for tests: `signet dev` on free ports, in a directory of its own. SIGNET_BINARY names the program.
import { execFile, spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { setTimeout as sleep } from 'node:timers/promises'
import { promisify } from 'node:util'
import { Signet, memoryStore } from 'signet-client'
import { freePort } from './ports.js'

const binary = process.env.SIGNET_BINARY
if (!binary) throw new Error('SIGNET_BINARY must name the signet program under test')

/** What is opened here ends with the test: `after(() => node.end())`. */
export class Node {
  directory = mkdtempSync(join(tmpdir(), 'signet-js-'))
  program = binary
  #settings
  #process
  #ports

  /** settings: {SIGNET_SESSIONS_IDLE_S: '20'} and so on. */
  static async start (settings = {}, program = binary) {
    const node = new Node()
    node.program = program
    node.#settings = settings
    await node.start()
    return node
  }

  get #environment () {
    return { ...process.env, ...this.#settings, HOME: this.directory, SIGNET_HOME: this.path('home') }
  }

  path (name) {
    return join(this.directory, name)
  }

  /** Starts it, again on the same ports, and waits until it is ready. */
  async start () {
    this.#ports ??= { mqtt: await freePort(), ws: await freePort() }
    const args = ['dev', '--json', '--data', this.path('data'), '--mqtt', this.#ports.mqtt, '--ws', this.#ports.ws]
    this.#process = spawn(this.program, args.map(String), { env: this.#environment, stdio: ['ignore', 'pipe', 'ignore'] })
    const [line] = await once(createInterface(this.#process.stdout), 'line')
    this.ready = JSON.parse(line)
    if (this.ready.on_hold) {
      await this.run(['cluster', 'go-live', '--data', this.path('data'), '--yes', '--no-takeover'])
    }
  }

  get ws () {
    return `ws://127.0.0.1:${this.#ports.ws}`
  }

  get mqtt () {
    return `mqtt://127.0.0.1:${this.#ports.mqtt}`
  }

  async kill () {
    const ended = once(this.#process, 'exit')
    this.#process.kill('SIGKILL')
    await ended
  }

  async end () {
    await this.kill()
    rmSync(this.directory, { recursive: true, force: true })
  }

  /** Restarts it with the program under test. */
  async upgrade () {
    await this.kill()
    this.program = binary
    await this.start()
  }

  deployRooms (directory = join(binary, '..')) {
    this.signet(['bot', 'deploy', join(directory, 'bots/bot_room'), '--data', this.path('data')])
  }

  /** Runs a signet command without holding up this process. */
  async run (args) {
    return (await promisify(execFile)(this.program, args, { env: this.#environment })).stdout
  }

  /** Runs a signet command. Returns what it prints. */
  signet (args, input) {
    const done = spawnSync(this.program, args, { env: this.#environment, input })
    if (done.status !== 0) throw new Error(`signet ${args.join(' ')}: ${done.status}\n${done.stdout}${done.stderr}`)
    return done.stdout
  }
}

/** Collects messages of a client; `until(count)` resolves with their texts when so many have come. */
export function collect (client) {
  const texts = []
  const waiting = []
  client.on('message', (message) => {
    texts.push(message.text)
    for (const { count, resolve } of waiting) if (texts.length >= count) resolve(texts)
  })
  return {
    texts,
    until: (count) => new Promise((resolve) => texts.length >= count ? resolve(texts) : waiting.push({ count, resolve }))
  }
}

/** The next event of this kind for which the condition holds. */
export const next = (client, event, condition = () => true) => new Promise((resolve) => {
  const listener = (...values) => {
    if (!condition(...values)) return
    client.off(event, listener)
    resolve(values.length > 1 ? values : values[0])
  }
  client.on(event, listener)
})

/** Clients that are closed when the test ends. */
export function peopleAt (t, node, defaults = {}) {
  const open = []
  t.after(() => Promise.all(open.map((client) => client.close())))
  return async (options = {}) => {
    const client = await Signet.open({ url: node.ws, store: memoryStore(), ...defaults, ...options })
    open.push(client)
    return client
  }
}

/** Waits for it. The limit only makes a failure say where it was. */
export async function until (condition) {
  for (const end = performance.now() + 90000; !await condition(); await sleep(10)) {
    if (performance.now() > end) throw new Error(`never: ${condition}`)
  }
}

/** A copy of a memoryStore. */
export async function backupOf (store) {
  const copy = memoryStore()
  await copy.write(await store.load())
  return copy
}
