// A layer of the client imports and uses only itself and the layers below it.
import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { globSync, readFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { test } from 'node:test'

const source = join(import.meta.dirname, '../src')
const layers = ['core', 'messenger', 'groups', 'entry']
const entryFiles = /^(tabs\/.*|client|node|browser|browser-core|(browser|file)-(store|index)|upper-layers)\.js$/
const layerOf = (file) =>
  entryFiles.test(file) ? 'entry' : (layers.find((name) => file.startsWith(`${name}/`)) ?? 'core')
const files = new Map(
  globSync('**/*.js', { cwd: source }).map((file) => [file, readFileSync(join(source, file), 'utf8')])
)
const isAbove = (one, other) => layers.indexOf(one) > layers.indexOf(other)

test('no module imports a higher layer', () => {
  const upwards = [...files].flatMap(([file, text]) =>
    [...text.matchAll(/(?:from |import\()'(\.[^']+)'/g)]
      .map(([, path]) => join(dirname(file), path))
      // The core names only the type of the application's client, which it hands to listeners.
      .filter((target) => isAbove(layerOf(target), layerOf(file)) && !(file === 'device.js' && target === 'client.js'))
      .map((target) => `${file} imports ${target}`)
  )
  assert.deepEqual(upwards, [])
})

test('no part uses a part of a higher layer', () => {
  const owners = new Map([
    ['messenger', 'messenger'],
    ['groups', 'groups']
  ])
  for (const layer of ['messenger', 'groups'])
    for (const [, name] of files.get(`${layer}/${layer}.js`).matchAll(/this\.(\w+) = parts\.create/g))
      owners.set(name, layer)
  assert.deepEqual([owners.get('history'), owners.get('records')], ['messenger', 'groups'])
  const upwards = [...files].flatMap(([file, text]) =>
    [...(/static uses = [^[]*\[([^\]]*)\]/.exec(text)?.[1] ?? '').matchAll(/'(\w+)'/g)]
      .filter(([, name]) => isAbove(owners.get(name) ?? 'core', layerOf(file)))
      .map(([, name]) => `${file} uses ${name}`)
  )
  assert.deepEqual(upwards, [])
})

/** The layers whose modules a program loads when it opens a client. */
function layersLoadedBy(entry, messenger) {
  const program = `
    import { registerHooks } from 'node:module'
    registerHooks({ load: (url, context, next) => (console.log(url), next(url, context)) })
    const { Signet, memoryStore } = await import(${JSON.stringify(join(source, entry))})
    const me = await Signet.open({ url: 'ws://127.0.0.1:1', store: memoryStore(), messenger: ${messenger}, timeoutMs: 0 })
    await me.close()`
  const urls = execFileSync(process.execPath, ['--input-type=module', '--eval', program], { encoding: 'utf8' })
  return ['messenger', 'groups'].filter((layer) => urls.includes(`${source}/${layer}/`))
}

test('an app that is no messenger loads only the core', () => {
  assert.deepEqual(layersLoadedBy('node.js', false), [])
  assert.deepEqual(layersLoadedBy('browser-core.js', false), [])
  assert.deepEqual(layersLoadedBy('node.js', true), ['messenger', 'groups'])
})
