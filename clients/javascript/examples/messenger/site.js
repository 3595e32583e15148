// Serves the files of the package for development. An app that you ship would use a bundler instead.
import { once } from 'node:events'
import { existsSync } from 'node:fs'
import { readFile } from 'node:fs/promises'
import { createServer } from 'node:http'
import { createRequire } from 'node:module'
import { extname, join } from 'node:path'
import { fileURLToPath } from 'node:url'

const root = fileURLToPath(new URL('../..', import.meta.url))
/** @type {Record<string, string>} */
const types = { '.html': 'text/html', '.css': 'text/css', '.svg': 'image/svg+xml', '.json': 'application/json' }
/** A service worker has no import map, so these imports are rewritten. @type {Record<string, string>} */
const modules = {
  'signet-client': '/src/browser.js',
  mqtt: '/node_modules/mqtt/dist/mqtt.esm.js',
  libsodium: '/node_modules/libsodium/dist/modules-esm/libsodium.mjs',
  'libsodium-wrappers': '/node_modules/libsodium-wrappers/dist/modules-esm/libsodium-wrappers.mjs',
  'qrcode-generator': '/node_modules/qrcode-generator/dist/qrcode.mjs'
}

/** @param {string} path */
function fileOf(path) {
  if (/^\/(src|examples)\/([\w-]+\/)*([\w-]+\.(js|html|css|svg|json))?$/.test(path))
    return join(root, path.replace(/\/$/, '/index.html'))
  const places = Object.values(modules).includes(path) ? createRequire(import.meta.url).resolve.paths('mqtt') : []
  return places?.map((place) => join(place, '..', path)).find(existsSync)
}

/** @param {number} port @param {string} nodeUrl */
export async function serveSite(port, nodeUrl) {
  const server = createServer(async (request, response) => {
    const [path] = String(request.url).split('?')
    if (path === '/') return response.writeHead(302, { location: `/examples/messenger/?url=${nodeUrl}` }).end()
    const file = fileOf(path)
    if (!file || !existsSync(file)) return response.writeHead(404).end()
    const text = await readFile(file, 'utf8')
    response.writeHead(200, { 'content-type': `${types[extname(file)] ?? 'text/javascript'}; charset=utf-8` })
    response.end(
      text.replace(/\bfrom ?['"]([\w-]+)['"]/g, (all, name) =>
        Object.hasOwn(modules, name) ? `from '${modules[name]}'` : all
      )
    )
  })
  await once(server.listen(port, '127.0.0.1'), 'listening')
  return server
}
