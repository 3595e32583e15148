// The example messenger's server, started by its own command.
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { fileURLToPath } from 'node:url'
import { freePort } from './ports.js'

const script = fileURLToPath(new URL('../examples/messenger/serve.js', import.meta.url))

export class MessengerServer {
  // The command that restarts the node must quote this name.
  directory = mkdtempSync(join(tmpdir(), "signet-js-user's files-"))
  /** The URL of the page. */
  site = ''
  /** The URL of the node. */
  ws = ''
  #env = { ...process.env, SIGNET_HOME: join(this.directory, 'home') }
  #process
  #lines
  #nodePid = 0
  #restartedNode

  async start() {
    const port = await freePort()
    const data = join(this.directory, 'data')
    const args = [script, '--signet', process.env.SIGNET_BINARY, '--data', data, '--port', '0', '--ws', String(port)]
    this.#process = spawn(process.execPath, args, { env: this.#env, stdio: ['ignore', 'pipe', 'inherit'] })
    this.#lines = createInterface(this.#process.stdout)[Symbol.asyncIterator]()
    this.site = await this.#read(/(http\S+)/)
    this.#nodePid = Number(await this.#read(/kill (\d+)/))
    this.ws = `ws://127.0.0.1:${port}`
  }

  /** Resolves with the first group of the next line that matches. @param {RegExp} pattern */
  async #read(pattern) {
    for (;;) {
      const { value, done } = await this.#lines.next()
      if (done) throw new Error(`the server has exited without printing ${pattern}`)
      if (pattern.test(value)) return pattern.exec(value)[1]
    }
  }

  /** Follows the server's instructions to stop the node. Resolves with a function that follows those to start it again. */
  async stopNode() {
    process.kill(this.#nodePid)
    const command = await this.#read(/^ {2}(.* dev .*)$/)
    return () => {
      this.#restartedNode = spawn('sh', ['-c', `exec ${command}`], { env: this.#env, stdio: 'ignore' })
    }
  }

  async end() {
    for (const child of [this.#restartedNode, this.#process]) if (child?.kill()) await once(child, 'exit')
    rmSync(this.directory, { recursive: true, force: true })
  }
}
