// examples/chat.html in a real, headless Chromium: the one on PATH, or what CHROMIUM names. `tools/test browser` runs it.
import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import { createServer } from 'node:http'
import { extname, normalize } from 'node:path'
import { fileURLToPath } from 'node:url'
import { test } from 'node:test'
import { Signet, memoryStore } from 'signet-client'
import { Node } from './support.js'

const root = fileURLToPath(new URL('..', import.meta.url))
const types = { '.html': 'text/html', '.js': 'text/javascript', '.mjs': 'text/javascript' }

/** What a person does with the page: writes, reloads it, writes again, and opens it a second time. Runs in the browser. */
const person = `
const post = (result) => fetch('/result', { method: 'POST', body: JSON.stringify(result) })
const until = async (condition) => { while (!condition()) await new Promise((resolve) => setTimeout(resolve, 50)) }
const find = (text) => [...document.querySelectorAll('li')].map((line) => line.textContent).find((line) => line.includes(text))
const me = document.getElementById('me')
await until(() => me.textContent.length === 64)
const { to, text } = document.forms[0].elements
to.value = new URLSearchParams(location.search).get('to')
text.value = 'hello from a page'
document.forms[0].requestSubmit()
await until(() => find('sent, n = '))
const n = find('sent, n = ').match(/n = ([0-9]+)/)[1]
await until(() => find('number ' + n))  // the answer before may come once more: a reload is as sudden as a crash
await post({ me: me.textContent, lines: [find('sent, n = '), find('number ' + n)] })
if (!sessionStorage.again) {
  sessionStorage.again = 'yes'
  location.reload()
} else if (window === top) {
  document.body.appendChild(document.createElement('iframe')).src = location
  await until(() => document.getElementById('state').textContent.includes('taken_over'))
  await post({ state: document.getElementById('state').textContent })
}
`

/** Serves the directory of the package, and hands out what pages post. */
async function serve (results) {
  const server = createServer(async (request, response) => {
    const { pathname } = new URL(request.url, 'http://localhost')
    if (request.method === 'POST') {
      let body = ''
      for await (const chunk of request) body += chunk
      results.push(JSON.parse(body))
      server.emit('result')
      return response.end()
    }
    try {
      const page = readFileSync(root + normalize(pathname))
      response.setHeader('Content-Type', types[extname(pathname)])
      response.end(extname(pathname) === '.html' ? `${page}<script type="module">${person}</script>` : page)
    } catch {
      response.writeHead(404).end()
    }
  })
  server.listen(0, '127.0.0.1')
  await once(server, 'listening')
  return server
}

test('the example page talks with a program, is the same person after a reload, and lives in one tab', { timeout: 120000 }, async (t) => {
  const node = await Node.start()
  const friend = await Signet.open({ url: node.ws, store: memoryStore() })
  t.after(() => friend.close())
  friend.on('message', (message) => message.reply(`${message.text}, number ${message.n}`))

  const results = []
  const server = await serve(results)
  t.after(() => server.close())
  const page = `http://127.0.0.1:${server.address().port}/examples/chat.html?url=${node.ws}&to=${friend.permalink}`
  const chromium = spawn(process.env.CHROMIUM ?? 'chromium', ['--headless', '--disable-gpu', '--disable-quic', '--no-first-run',
    '--disable-background-networking', '--disable-component-update', '--disable-sync', `--user-data-dir=${node.path('chromium')}`,
    // Chromium does not start as root with its sandbox.
    ...process.getuid?.() === 0 ? ['--no-sandbox'] : [], page], { stdio: ['ignore', 'pipe', 'ignore'] })
  // Its child processes outlive it, and write to the profile. They share its output, which closes when the last has ended.
  chromium.stdout.resume()
  const ended = once(chromium, 'close')  // rejects if there is none
  t.after(async () => {
    chromium.kill()
    await ended
  })
  t.after(() => node.end())  // This deletes Chromium's profile, so it has to come last.
  while (results.length < 4) {
    const end = await Promise.race([once(server, 'result').then(() => null), ended])
    assert.equal(end, null, 'Chromium ended by itself')
  }
  const lines = (n) =>
    [`me: hello from a page (sent, n = ${n})`, `${friend.permalink.slice(0, 8)}: hello from a page, number ${n}`]
  const told = results.filter((result) => result.lines)
  assert.deepEqual(told.map((result) => result.lines), [lines(1), lines(2), lines(3)])
  assert.equal(new Set(told.map((result) => result.me)).size, 1)
  assert.match(results.find((result) => result.state).state, /also open somewhere else/)
})
