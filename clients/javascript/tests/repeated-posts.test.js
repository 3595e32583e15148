// A restored room can refuse a post that it had forwarded before the restore. Every member must still get it exactly once.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { memoryStore } from 'signet-client'
import { SignetError } from '../src/errors.js'
import { Unconfirmed } from '../src/groups/unconfirmed.js'
import { Upkeep } from '../src/groups/upkeep.js'
import { Prover } from '../src/prover.js'
import { has, rowsOf, texts } from './messengers.js'
import { start } from './restores.js'
import { until } from './support.js'

/** The group is newer than the backup. The author's laptop and the absent member do not read the posts before the restore. */
async function restoreAfterPosts(t, posts) {
  const { open: openAny, backUp, restore } = await start(t)
  const stores = Object.fromEntries(['owner', 'author', 'laptop', 'absent'].map((name) => [name, memoryStore()]))
  const open = (name, options) => openAny({ store: stores[name], marks: false, ...options })
  const [owner, author, absent] = await Promise.all([open('owner'), open('author'), open('absent')])
  const laptop = await open('laptop', { identity: await author.addDevice() })
  backUp()
  const { id } = await owner.createGroup('Young', [author.permalink, absent.permalink])
  await until(() => [author, laptop, absent].every((each) => each.groups.length === 1))
  await Promise.all([laptop.close(), absent.close()])
  await until(async () => (await rowsOf(stores.owner, 'answered/')).length === 0)
  const unproven = t.mock.method(Prover.prototype, 'ask', () => {}).mock
  const { index } = (await Promise.all(posts.map((text) => author.send(id, text)))).at(-1)
  await Promise.all([has(author, posts.at(-1)), has(owner, posts.at(-1))])
  await Promise.all([owner.close(), author.close()])
  unproven.restore()
  await restore()
  // While its log is shorter than that index, the node answers that it may be behind, and the client waits for minutes.
  const other = await openAny({ messenger: false })
  await until(async () => (await other.send(other.permalink, 'filler')).index > index)
  // The room refuses the resent posts, and the author's app is restarted before it has brought the record back.
  const idle = t.mock.method(Upkeep.prototype, 'start', () => {}).mock
  const early = await open('author')
  await until(
    async () =>
      (await rowsOf(stores.author, 'unconfirmed/')).filter(({ isRefused }) => isRefused).length === posts.length
  )
  assert.deepEqual(texts(early), posts)
  await early.close()
  idle.restore()
  return { id, devices: await Promise.all(['author', 'owner', 'absent', 'laptop'].map((name) => open(name))) }
}

test('every member gets each post once, although the restored room has refused them', async (t) => {
  const posts = Array.from({ length: 20 }, (_, number) => `post ${number}`)
  const { id, devices } = await restoreAfterPosts(t, posts)
  const [author, , absent] = devices
  await has(absent, posts.at(-1))
  await author.send(id, 'last')
  for (const each of devices) {
    await has(each, 'last')
    assert.deepEqual(texts(each, id), [...posts, 'last'])
  }
})

for (const unsender of ['author', 'laptop']) {
  test(`the ${unsender} unsends a repeated post on every device, whichever link each one has`, async (t) => {
    const { id, devices } = await restoreAfterPosts(t, ['regretted'])
    await Promise.all(devices.map((each) => has(each, 'regretted')))
    const [author, , , laptop] = devices
    assert.notEqual(author.history(id)[0].link, laptop.history(id)[0].link)
    await { author, laptop }[unsender].history(id)[0].takeBack()
    await until(() => devices.every((each) => each.history(id).length === 0))
  })
}

async function checkLostMemberIsReported(t) {
  const { open, errors, backUp, restore } = await start(t)
  t.mock.method(Prover.prototype, 'ask', () => {})
  const [owner, anna] = [await open({ marks: false }), await open({ marks: false })]
  const { id } = await owner.createGroup('Care', [anna.permalink])
  backUp()
  const newcomer = await open({ marks: false })
  await owner.changeGroup(id, { add: [newcomer.permalink] })
  await newcomer.close()
  await owner.send(id, 'rolled back', { tag: 'resent' })
  await has(owner, 'rolled back')
  await restore()
  await owner.send(id, 'new')
  const gaps = () => errors.filter(({ code, group }) => code === 'gap' && group === id).map(({ to, tag }) => [to, tag])
  await until(() => gaps().length > 0)
  assert.deepEqual(gaps(), [[newcomer.permalink, 'resent']])
}

test('the author of a resent post is told of a member whose identity the restore has lost', checkLostMemberIsReported)

test('the author is also told if the connection ends right after the post is accepted again', (t) => {
  const { addResent } = Unconfirmed.prototype
  t.mock.method(Unconfirmed.prototype, 'addResent', function (connection, message, ...rest) {
    if (message.tag === 'resent') connection.drop(new SignetError('disconnected', 'The test ends the connection'))
    addResent.call(this, connection, message, ...rest)
  })
  return checkLostMemberIsReported(t)
})
