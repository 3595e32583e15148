// The groups in the stores of earlier releases are converted, wherever the client stops. upgrade.test.js runs the earlier clients too.
import assert from 'node:assert/strict'
import { copyFileSync, readFileSync } from 'node:fs'
import { after, before, test } from 'node:test'
import { Signet, memoryStore } from 'signet-client'
import { fileStore } from '../src/file-store.js'
import { links } from './admins-support.js'
import { has, rowsOf, texts } from './messengers.js'
import { Node, peopleAt, until } from './support.js'

const fixture = (name) => new URL(`stores/${name}`, import.meta.url)
const expected = JSON.parse(readFileSync(fixture('expected.json'), 'utf8'))

const ofCluster = /^(trust|since|reading|readers|inbox|last|lane|answered|account|restores|many|seen|links)\b/

let node, bot
before(async () => {
  node = await Node.start()
  node.deployRooms()
  const store = memoryStore()
  const me = await Signet.open({ url: node.ws, store, messenger: true })
  await me.createGroup('Shows the permalink of the room bot')
  await me.close()
  ;[{ bot }] = await rowsOf(store, 'record/')
})
after(() => node.end())

/** The store of a release, as if it were from this test's cluster. That cluster knows none of the other members. */
async function storeOf(release) {
  copyFileSync(fixture(`${release}.store`), node.path(release))
  const file = fileStore(node.path(release))
  const rows = await file.load()
  await file.close()
  const oldBot = JSON.parse(rows[`group/${expected[release].groups[0].id}`]).bot
  const kept = Object.entries(rows).filter(([key]) => !ofCluster.test(key))
  const store = memoryStore()
  await store.write(JSON.parse(JSON.stringify(Object.fromEntries(kept)).replaceAll(oldBot, bot)))
  return store
}

/** The store fails once it has this kind of row. */
const failingAt = (store, isLast) => ({
  ...store,
  async write(changes) {
    await store.write(changes)
    if (Object.entries(changes).some(isLast)) throw new Error('the battery is empty')
  }
})

const crashes = [
  ([key, text]) => key.startsWith('out/') && text?.includes('"Change"'),
  ([key]) => key.startsWith('record/')
]

for (const release of ['0.3.0', '0.4.0']) {
  test(`the group of ${release} keeps its name and its posts in a conversion that is interrupted twice`, async (t) => {
    const open = peopleAt(t, node, { messenger: true, marks: false })
    const friend = await open()
    const store = await storeOf(release)
    for (const isLast of crashes) {
      const { promise: hasFailed, resolve } = Promise.withResolvers()
      const noteError = ({ code }) => code === 'store_failed' && resolve()
      open({ store: failingAt(store, isLast) }).then((stopping) => stopping.on('error', noteError), noteError)
      await hasFailed
    }
    const me = (await open({ store })).on('error', () => {})
    const [{ id, name }] = expected[release].groups
    const posts = expected[release].history.filter(({ chat }) => chat === id).map(({ text }) => text)
    await me.changeGroup(id, { add: [friend.permalink] })
    await until(() => friend.groups.length === 1)
    await friend.send(id, 'converted')
    await has(me, 'converted')
    await has(me, 'queued') // It was waiting in the store.
    assert.deepEqual(texts(me, id).sort(), [...posts, 'queued', 'converted'].sort())
    assert.deepEqual([friend.groups[0].name, friend.groups[0].admins], [name, [me.permalink]])
  })
}

/** Stale has missed two changes of the admins and of the name, and Middle the second one. Stale converts the group. */
async function convertStale(t) {
  const openAt = peopleAt(t, node, { messenger: true, marks: false })
  const errors = []
  const open = async (store = memoryStore()) =>
    Object.assign(await openAt({ store }), { store }).on('error', (error) => errors.push(error))
  const people = await Promise.all([1, 2, 3, 4, 5].map(() => open()))
  await Promise.all(people.map((each) => each.close()))
  const [ann, stale, middle, cat, dan] = people
  const id = `${ann.permalink}/${'ab'.repeat(16)}`
  const roster = { name: 'First', bot, counts: Object.fromEntries(people.map(({ permalink }) => [permalink, 1])) }
  const knowledge = [
    { who: stale, promoted: [], name: '' },
    { who: middle, promoted: [cat], name: 'Second' },
    { who: ann, promoted: [dan], name: 'Third' }
  ]
  for (const [renamed, { who, promoted, name }] of knowledge.entries()) {
    const chain = [{ number: renamed + 1, admins: links(ann, stale, middle, ...promoted), successors: [] }]
    await who.store.write({
      [`group/${id}`]: JSON.stringify(roster),
      [`charter/${id}`]: JSON.stringify({ chain, name, renamed })
    })
  }
  const converter = await open(stale.store)
  await converter.send(id, 'converted')
  const view = () => [converter.groups[0].name, converter.groups[0].admins.toSorted()]
  assert.deepEqual(view(), ['First', links(ann, stale, middle).sort()])
  /** Resolves when this admin has compared the record with what they knew, and the converter has the result. */
  async function compare({ store }) {
    await open(store)
    const count = async (prefix) => (await rowsOf(store, prefix)).length
    await until(async () => (await count('compared/')) === 1 && (await count('change/')) === 0)
    await converter.catchUp()
    assert.deepEqual(errors, [])
  }
  return { id, ann, middle, cat, dan, converter, compare, view }
}

for (const order of ['ann, middle', 'middle, ann']) {
  test(`the latest admins and name replace those of a stale conversion (${order})`, async (t) => {
    const group = await convertStale(t)
    const { ann, middle, dan, converter, compare, view } = group
    for (const name of order.split(', ')) await compare(group[name])
    assert.deepEqual(view(), ['Third', links(ann, converter, middle, dan).sort()])
  })
}

test('what was decided after a stale conversion stays', async (t) => {
  const { id, ann, middle, cat, dan, converter, compare, view } = await convertStale(t)
  await converter.changeGroup(id, { promote: links(cat), demote: links(middle), name: 'Chosen' })
  await compare(ann)
  assert.deepEqual(view(), ['Chosen', links(ann, converter, cat, dan).sort()])
})
