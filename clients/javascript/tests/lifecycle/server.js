import { execFile, spawn } from 'node:child_process'
import { once } from 'node:events'
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  readdirSync,
  renameSync,
  rmSync,
  writeFileSync
} from 'node:fs'
import { get } from 'node:http'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { json } from 'node:stream/consumers'
import { setTimeout as sleep } from 'node:timers/promises'
import { promisify } from 'node:util'
import { freePort } from '../ports.js'
import { dayMs } from './calendar.js'

const realNow = Date.now
/** The node looks for expired data twice a second. */
const retentionRoundMs = 600
const limits = [
  'UNAUTHENTICATED_LOOPBACK',
  'VERIFICATIONS_LOOPBACK',
  'VERIFICATIONS_TOTAL',
  'IDENTITIES_PER_SECOND',
  'IDENTITIES_LOOPBACK',
  'BATCHES_PER_SECOND'
]

export function findFaketime() {
  const paths = ['', ...readdirSync('/usr/lib')].map((name) => join('/usr/lib', name, 'faketime/libfaketimeMT.so.1'))
  const path = paths.find((each) => existsSync(each))
  if (!path) throw new Error('cannot find libfaketimeMT.so.1 under /usr/lib; install the package libfaketime')
  return path
}

/** A development node with the room bot, whose clock the simulation sets. */
export class Server {
  day = 0
  url = ''
  #binary
  #port = 0
  #directory = mkdtempSync(join(existsSync('/dev/shm') ? '/dev/shm' : tmpdir(), 'signet-lifecycle-'))
  #data = join(this.#directory, 'data')
  #environment = { ...process.env, SIGNET_HOME: join(this.#directory, 'home') }
  #process

  /** @param {string} binary */
  constructor(binary) {
    this.#binary = binary
  }

  /** The environment of a program that follows the simulated clock. */
  get #simulated() {
    return {
      ...this.#environment,
      ...Object.fromEntries(limits.map((name) => [`SIGNET_LIMITS_${name}`, '100000'])),
      LD_PRELOAD: findFaketime(),
      DONT_FAKE_MONOTONIC: '1',
      FAKETIME_CACHE_DURATION: '1',
      FAKETIME_DONT_RESET: '1',
      FAKETIME_TIMESTAMP_FILE: join(this.#directory, 'clock')
    }
  }

  async #launch() {
    const env = this.#simulated
    const args = ['dev', '--json', '--no-echo', '--data', this.#data, '--mqtt', String(this.#port), '--ws', '0']
    this.#process = spawn(this.#binary, args, { env, stdio: ['ignore', 'pipe', 'ignore'] })
    const lines = createInterface(this.#process.stdout)
    const [line] = await Promise.race([once(lines, 'line'), once(this.#process, 'exit')])
    if (typeof line !== 'string') throw new Error(`${this.#binary} dev exited with ${line} before it was ready`)
  }

  /** @param {{ read: number, unread: number } | undefined} retention */
  async start(retention) {
    this.#port = Number(await freePort())
    this.url = `mqtt://127.0.0.1:${this.#port}`
    this.#writeClock()
    await this.#launch()
    await this.#run('bot', 'deploy', join(this.#binary, '../bots/bot_room'))
    if (!retention) return
    const [read, unread] = [retention.read, retention.unread].map((ttl) => `${ttl * 24}h`)
    await this.#run('retention', 'set', '--read', read, '--unread', unread, '--yes')
  }

  async backUp() {
    await this.#run('backup', join(this.#directory, 'backup'), '--plaintext', '--keys-kept-elsewhere')
  }

  /** Resolves with the end of the restored log. */
  async restore() {
    const [old, backup] = ['old', 'backup'].map((name) => join(this.#directory, name))
    const exited = once(this.#process, 'exit')
    this.#kill()
    await exited
    renameSync(this.#data, old)
    mkdirSync(this.#data, { mode: 0o700 })
    renameSync(join(old, 'keys'), join(this.#data, 'keys'))
    await this.#signet(['restore', backup, '--data', this.#data], this.#simulated)
    for (const path of [old, backup]) rmSync(path, { recursive: true })
    await this.#launch()
    await this.#run('cluster', 'go-live', '--yes', '--no-takeover')
    return this.index()
  }

  #kill() {
    this.#process?.kill('SIGKILL')
    // libfaketime deletes its shared memory only when the process exits normally.
    for (const name of ['faketime_shm', 'sem.faketime_sem']) {
      rmSync(`/dev/shm/${name}_${this.#process?.pid}`, { force: true })
    }
  }

  /** Synchronous, so that it can run when the process exits. */
  stop() {
    this.#kill()
    rmSync(this.#directory, { recursive: true, force: true, maxRetries: 5 })
  }

  /** The cluster time in ms. */
  now() {
    return realNow() + this.day * dayMs
  }

  /** @param {number} day */
  async advanceTo(day) {
    if (day === this.day) return
    this.day = day
    this.#writeClock()
    while (!(await this.status()).clock.asks) await sleep(100)
    await this.#run('clock', 'accept')
    // Deletion should happen before devices return. No check relies on this: the model permits it at any later time.
    for (let before, index; (index = await this.index()) !== before; before = index) await sleep(retentionRoundMs)
  }

  /** @returns {Promise<any>} */
  async status() {
    const [response] = await once(get({ socketPath: join(this.#data, 'admin.sock'), path: '/status' }), 'response')
    return json(response)
  }

  /** The index of the newest log entry. @returns {Promise<number>} */
  async index() {
    return (await this.status()).replica.applied_index
  }

  /** Resolves when the room bot has handled everything that was accepted before the call. */
  async botIdle() {
    for (let waitMs = 4; ; waitMs = Math.min(2 * waitMs, 100)) {
      const { rows } = await this.status()
      if (rows.bot_queue + rows.mail + rows.bot_timers === 0) return
      await sleep(waitMs)
    }
  }

  /** @param {string} permalink */
  async erase(permalink) {
    await this.#run('member', 'erase', permalink)
  }

  /** What an operator can read: each file, and the decoded log. @returns {AsyncGenerator<[string, Buffer]>} */
  async *contents() {
    for (const entry of readdirSync(this.#data, { recursive: true, withFileTypes: true })) {
      if (!entry.isFile()) continue
      try {
        yield [entry.name, readFileSync(join(entry.parentPath, entry.name))]
      } catch (error) {
        if (error.code !== 'ENOENT') throw error // The running node has just deleted it.
      }
    }
    yield ['the log', await this.#signet(['log', this.#data, '--json', '--contents'])]
  }

  #writeClock() {
    const path = join(this.#directory, 'clock')
    writeFileSync(`${path}.new`, `+${(this.day * dayMs) / 1000}`)
    renameSync(`${path}.new`, path)
  }

  #run(...args) {
    return this.#signet([...args, '--data', this.#data])
  }

  async #signet(args, env = this.#environment) {
    const options = { env, encoding: /** @type {'buffer'} */ ('buffer'), maxBuffer: 2 ** 30 }
    return (await promisify(execFile)(this.#binary, args, options)).stdout
  }
}
