// A request to a room that is resent after a restore must not cut off a member who has been added again.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { memoryStore } from 'signet-client'
import { Prover } from '../src/prover.js'
import { has, rowsOf, texts } from './messengers.js'
import { start } from './restores.js'
import { until } from './support.js'

/** An owner with two devices, and two members. `takeOut` takes one out after a backup, and the laptop then adds that member again. */
async function restoreAfterReturn(t, takeOut) {
  const { open: openAny, errors, backUp, restore } = await start(t)
  const stores = { phone: memoryStore(), laptop: memoryStore(), member: memoryStore(), other: memoryStore() }
  const open = (name, options) => openAny({ store: stores[name], marks: false, ...options })
  const [phone, member, other] = await Promise.all([open('phone'), open('member'), open('other')])
  const laptop = await open('laptop', { identity: await phone.addDevice() })
  const { id } = await phone.createGroup('Team', [member.permalink, other.permalink])
  await laptop.send(member.permalink, 'hello')
  await phone.send(id, 'before the backup')
  await Promise.all([has(member, 'before the backup'), has(laptop, 'before the backup')])
  backUp()
  // Without proof, a client keeps its messages, and resends them before its next message to the room.
  t.mock.method(Prover.prototype, 'ask', () => {})
  await takeOut({ phone, member, id })
  await until(() => laptop.groups[0].members.length === 2 && member.groups.length === 0)
  await laptop.changeGroup(id, { add: [member.permalink] })
  await until(() => member.groups.length === 1)
  await Promise.all([phone, laptop, member, other].map((each) => each.close()))
  await restore()
  const owner = await open('laptop')
  await owner.send(id, 'after the repair')
  await until(async () => (await rowsOf(stores.laptop, 'unconfirmed/')).length === 0)
  return { open, errors, owner, id }
}

test('a member gets every post after resending a leave that preceded their return', async (t) => {
  const { open, errors, owner, id } = await restoreAfterReturn(t, ({ member, id }) => member.leaveGroup(id))
  await owner.close()
  const member = await open('member')
  const own = await member.createGroup('Own')
  await member.send(own.id, 'behind the leave')
  await has(member, 'behind the leave')
  const other = await open('other')
  await other.send(id, 'skipped by the room')
  await has(other, 'skipped by the room')
  assert.deepEqual(texts(member, id), ['before the backup', 'after the repair'])
  errors.length = 0
  const again = await open('laptop')
  await has(member, 'skipped by the room')
  await again.send(id, 'still a member')
  await has(member, 'still a member')
  assert.deepEqual(texts(member, id), [
    'before the backup',
    'after the repair',
    'skipped by the room',
    'still a member'
  ])
  assert.ok(errors.some(({ code, group, what }) => code === 'withheld' && group === id && /follows post/.test(what)))
})

test("a member keeps getting posts after the owner's other device resends an earlier removal", async (t) => {
  const { open, owner, id } = await restoreAfterReturn(t, ({ phone, member, id }) =>
    phone.changeGroup(id, { remove: [member.permalink] })
  )
  const [phone, member] = await Promise.all([open('phone'), open('member')])
  await phone.send(id, 'behind the removal')
  await has(owner, 'behind the removal')
  await owner.send(id, 'still a member')
  await Promise.all([has(member, 'behind the removal'), has(member, 'still a member')])
})
