// Starts a development node with the bots that the messenger uses, and serves the page on this machine.
import { execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import { existsSync } from 'node:fs'
import { dirname, join, resolve } from 'node:path'
import { createInterface } from 'node:readline'
import { fileURLToPath } from 'node:url'
import { parseArgs } from 'node:util'
import { serveSite } from './site.js'

const usage = `Usage: node serve.js [--signet PROGRAM] [--data DIR] [--port N] [--ws N]
The defaults are the signet on PATH, ./messenger-data, port 8000 for the page, and port 8083 for the node.`

/** @param {string} word */
const quoted = (word) => (/^[\w./-]+$/.test(word) ? word : `'${word.replaceAll("'", "'\\''")}'`)

async function main() {
  const text = /** @type {const} */ ({ type: 'string' })
  const { values } = parseArgs({
    options: { signet: text, data: text, port: text, ws: text, help: { type: 'boolean' } }
  })
  const { signet = 'signet', data = 'messenger-data', port = '8000', ws = '8083' } = values
  if (values.help) return console.log(usage)
  const room = [join(dirname(signet), 'bots/bot_room'), '/usr/lib/signet/bot_room'].find(existsSync)
  if (!room) throw new Error('cannot find the room bot; install the Signet package, or name a build with --signet')

  const env = { SIGNET_LOG_LEVEL: 'warn', ...process.env }
  const nodeArguments = ['dev', '--no-echo', '--data', resolve(data), '--mqtt', '0', '--ws']
  const node = spawn(signet, [...nodeArguments, ws, '--json'], { env, stdio: ['ignore', 'pipe', 'inherit'] })
  let isStopping = false
  /** The command that starts the node again. It is empty until the page is served. */
  let restart = ''
  node.on('close', (code) => {
    if (isStopping || !restart) process.exit(code ?? 1)
    console.log(`The node has stopped, and the page is still served. To start the node again, run:\n  ${restart}`)
  })
  process.on('exit', () => node.kill())
  for (const signal of ['SIGINT', 'SIGTERM'])
    process.on(signal, () => {
      isStopping = true
      if (!node.kill()) process.exit(0)
    })
  await once(node, 'spawn')
  const [line] = await once(createInterface(node.stdout), 'line')
  const nodeUrl = JSON.parse(line).listening?.find((/** @type {string} */ url) => url.startsWith('ws:'))
  if (!nodeUrl) throw new Error(`the node has not started: ${line}`)

  const bots = ['directory', 'approvals', 'devices'].map((name) =>
    fileURLToPath(new URL(`bots/${name}.py`, import.meta.url))
  )
  for (const bot of [room, ...bots]) execFileSync(signet, ['bot', 'deploy', bot, '--data', data])
  const address = /** @type {import('node:net').AddressInfo} */ ((await serveSite(Number(port), nodeUrl)).address())
  console.log(`Open http://127.0.0.1:${address.port}/ in one browser profile for each person. Stop with Ctrl-C.`)
  console.log(`To try the page without its node, run: kill ${node.pid}`)
  restart = [signet, ...nodeArguments, new URL(nodeUrl).port].map(quoted).join(' ')
}

main().catch((error) => {
  console.error(`Cannot start the messenger: ${error.message}\n${usage}`)
  process.exit(1)
})
