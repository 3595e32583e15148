// An admin changes a group, leaves it, and removes the device that did so, all while another admin is offline.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { links, startGroup } from './admins-support.js'
import { has } from './messengers.js'
import { until } from './support.js'

/** Bob is the other admin. Ann makes the change with her phone, which has signed no charter before. */
async function changeAndLeave(t, changeOf) {
  const group = await startGroup(t)
  const { open, agree, viewOf, id, ann, bob, cat } = group
  await ann.changeGroup(id, { promote: links(bob) })
  const phone = await open(undefined, { identity: await ann.addDevice() })
  await agree([phone, bob, cat], [ann, bob])
  await bob.close()
  await phone.changeGroup(id, changeOf(group))
  return {
    ...group,
    phone,
    async leave(device) {
      await device.leaveGroup(id)
      await until(() => !viewOf(ann) && !viewOf(cat).members.includes(ann.permalink))
    },
    /** Resolves when the notes that follow the removal have been sent to Bob. */
    async remove(device, remover = ann) {
      await device.close()
      await remover.removeDevice(device.device)
      await remover.send(bob.permalink, `removed ${device.device}`)
    }
  }
}

test("an admin takes a former admin's addition once a current device confirms it", async (t) => {
  const group = await changeAndLeave(t, ({ dan }) => ({ add: links(dan) }))
  const { open, agree, leave, remove, phone, ann, bob, cat, dan } = group
  await leave(phone)
  await remove(phone)
  await ann.close()
  await agree([await open(bob.store), cat, dan], [bob])
})

test("an admin takes a former admin's new name once a current device confirms it", async (t) => {
  const { open, agree, leave, remove, phone, ann, bob, cat } = await changeAndLeave(t, () => ({ name: 'Crew' }))
  await leave(phone)
  await remove(phone)
  await ann.close()
  await agree([await open(bob.store), cat], [bob], 'Crew')
})

test('an admin learns of their demotion although the device that repeated it was removed too', async (t) => {
  const group = await changeAndLeave(t, ({ bob }) => ({ demote: links(bob) }))
  const { open, agree, leave, remove, phone, ann, bob, cat } = group
  const laptop = await open(undefined, { identity: await ann.addDevice() })
  await remove(phone, laptop)
  await leave(laptop)
  await remove(laptop)
  await ann.close()
  await agree([await open(bob.store), cat], [cat])
})

for (const change of ['demote', 'remove']) {
  test(`a member learns of the present admin from a former one, whom that admin has chosen to ${change}`, async (t) => {
    const { open, agree, viewOf, id, ann, bob, cat, dan } = await startGroup(t)
    const [eve, newcomer] = await Promise.all([open(), open()])
    await ann.changeGroup(id, { add: links(dan) })
    await ann.changeGroup(id, { add: links(eve) }) // She is no successor, so nobody tells her unasked.
    const phone = await open(undefined, { identity: await ann.addDevice() })
    await agree([phone, bob, cat, dan, eve], [ann])
    await Promise.all([bob, cat, dan, eve].map((me) => me.close()))
    await phone.changeGroup(id, { add: links(newcomer), promote: links(newcomer) })
    await phone.send(id, 'the last post') // A cutoff proves only this one.
    await Promise.all([has(ann, 'the last post'), has(newcomer, 'the last post')])
    await newcomer.changeGroup(id, { [change]: links(ann) })
    await until(() => !viewOf(ann)?.admins.includes(ann.permalink))
    await Promise.all([phone.close(), newcomer.close()])
    await ann.removeDevice(phone.device)
    const returned = await open(eve.store)
    await until(() => viewOf(returned).members.includes(newcomer.permalink))
    await returned.send(id, 'welcome')
    await has(await open(newcomer.store), 'welcome')
  })
}

test('a former admin cannot confirm a change that they had not sent as an admin', async (t) => {
  const group = await changeAndLeave(t, () => ({ name: 'Crew' }))
  const { open, deviceOf, viewOf, leave, remove, id, phone, ann, bob, cat, dan } = group
  await leave(phone)
  const { rosters, charters } = deviceOf(ann).messenger
  rosters.merge(id, { counts: { [dan.permalink]: 1, [cat.permalink]: 2 } })
  charters.merge(id, charters.renaming(id, 'Forged'))
  await remove(phone)
  const returned = await open(bob.store)
  await has(returned, `removed ${phone.device}`)
  assert.deepEqual(viewOf(returned).members, links(bob, cat).sort())
  assert.equal(viewOf(returned).name, 'Team')
})

for (const isOwnRemoval of [false, true]) {
  const how = isOwnRemoval ? 'has signed out' : 'was removed'
  test(`an admin learns of their removal by a device that ${how}, while the other admin is offline`, async (t) => {
    const group = await changeAndLeave(t, ({ bob }) => ({ remove: links(bob) }))
    const { open, viewOf, remove, phone, ann, bob } = group
    await until(() => viewOf(ann).members.length === 2)
    // The cutoff proves the last message to Bob, so that must not be his removal.
    await phone.send(bob.permalink, 'follows the removal')
    // The node may close the connection of the removed key before it answers.
    const signOut = () => phone.removeDevice(phone.device).catch(({ code }) => assert.equal(code, 'revoked_key'))
    await (isOwnRemoval ? signOut() : remove(phone))
    await ann.close()
    const returned = await open(bob.store)
    await has(returned, 'follows the removal')
    assert.equal(viewOf(returned), undefined)
  })
}
