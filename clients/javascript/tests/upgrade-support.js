// Groups that the clients and the room bot of earlier releases make.
import { execFileSync } from 'node:child_process'
import { mkdirSync, symlinkSync } from 'node:fs'
import { fileURLToPath, pathToFileURL } from 'node:url'
import { memoryStore } from 'signet-client'
import { links } from './admins-support.js'
import { has } from './messengers.js'
import { closeWhenProved } from './restores.js'
import { until } from './support.js'

export const releases = { '0.3.0': 'e7dc4c7', '0.4.0': '466ba07' }

const here = (path) => fileURLToPath(new URL(path, import.meta.url))

/** Returns a function that opens a messenger of this release, which it takes from the repository's history. */
export async function clientsOf(release, t, node) {
  const directory = node.path(release)
  mkdirSync(directory)
  const archive = execFileSync('git', ['archive', `${releases[release]}:clients/javascript`, 'src', 'package.json'], {
    cwd: here('../../..'),
    maxBuffer: Infinity
  })
  execFileSync('tar', ['-x', '-C', directory], { input: archive })
  symlinkSync(here('../node_modules'), `${directory}/node_modules`)
  const { Signet } = await import(pathToFileURL(`${directory}/src/node.js`))
  return async (store = memoryStore(), more = {}) => {
    const client = await Signet.open({ url: node.ws, store, messenger: true, marks: false, ...more })
    t.after(() => client.close())
    return Object.assign(client, { store })
  }
}

/**
 * Ann has created the group, removed Dan and left. Each of the four has posted their name. In 0.4.0, Bob has succeeded her, and in 0.3.0
 * the group has no admin.
 */
export async function makeOldGroup(open) {
  const [ann, bob, cat, dan] = await Promise.all([open(), open(), open(), open()])
  const { id } = await ann.createGroup('Crew', links(bob, cat, dan))
  await until(() => [bob, cat, dan].every(({ groups }) => groups.length === 1))
  for (const [name, me] of Object.entries({ ann, bob, cat, dan })) {
    await me.send(id, name)
    for (const reader of [ann, bob, cat, dan]) await has(reader, name)
  }
  await ann.changeGroup(id, { remove: links(dan) })
  await ann.leaveGroup(id)
  await until(() => [bob, cat].every(({ groups }) => groups[0].members.length === 2) && dan.groups.length === 0)
  return { id, ann, bob, cat, dan }
}

export const closeAll = (...clients) =>
  closeWhenProved(
    clients,
    clients.map(({ store }) => store)
  )
