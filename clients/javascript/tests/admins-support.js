import { memoryStore } from 'signet-client'
import { has, rowsOf, watchDevices } from './messengers.js'
import { start } from './restores.js'
import { until } from './support.js'

export const links = (...people) => people.map(({ permalink }) => permalink)

/** Ann has created a group with Bob and Cat, who succeed her in this order. Dan is not in it. */
export async function startGroup(t) {
  const started = await start(t)
  const deviceOf = watchDevices(t)
  const open = async (store = memoryStore(), more = {}) =>
    Object.assign(await started.open({ marks: false, store, ...more }), { store })
  const [ann, bob, cat, dan] = await Promise.all([open(), open(), open(), open()])
  const { id } = await ann.createGroup('Team', links(bob, cat))
  const operate = (...args) => started.node.run([...args, '--data', started.node.path('data')])
  const viewOf = (me) => me.groups.find((group) => group.id === id)
  let round = 0
  /** Waits until exactly these people know each other as members, and read each other's posts. */
  async function agree(members, admins, name = 'Team') {
    const wanted = JSON.stringify([links(...members).sort(), links(...admins), name])
    await until(() =>
      members.map(viewOf).every((group) => JSON.stringify([group?.members, group?.admins, group?.name]) === wanted)
    )
    const posts = members.map(() => `post ${++round}`)
    await Promise.all(members.map((me, i) => me.send(id, posts[i])))
    for (const me of members) for (const post of posts) await has(me, post)
  }
  /** The room gets these changes together, and neither admin knows of the other's. */
  async function concurrently(...changes) {
    await operate('bot', 'pause', 'room')
    const results = []
    for (const [me, change] of changes) {
      results.push(
        me.changeGroup(id, change).then(
          () => 'done',
          ({ code }) => code
        )
      )
      await until(async () => (await rowsOf(me.store, 'change/')).some(({ attempt }) => attempt))
    }
    await operate('bot', 'resume', 'room')
    return Promise.all(results)
  }
  await agree([ann, bob, cat], [ann])
  return { ...started, open, deviceOf, operate, viewOf, agree, concurrently, id, ann, bob, cat, dan }
}
