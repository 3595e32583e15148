// A node shows one device a false record, and the device posts. The post must reach exactly the real members.
import { act, pickDevice, wake } from './actors.js'
import { viewOf } from './group-steps.js'

/**
 * @typedef {import('./world.js').World} World
 * @typedef {import('./model.js').Device} Device
 * @typedef {import('./model.js').Group} Group
 */

/** The node has the keys of this device. @param {World} world @param {Device} device */
function signerOf({ library }, { person, app }) {
  const pair = library.keyPair(Buffer.from(JSON.parse(app.stored.get('identity')).seeds[0], 'hex'))
  return { permalink: person.permalink, key: Buffer.from(pair.publicKey).toString('hex'), pair }
}

/**
 * Each lie is a prefix of the real versions, and may have one forged version behind it.
 * @param {World} world @param {Group} group @param {Device} victim @param {any[]} versions
 * @returns {{ name: string, length: number, signer?: object, contents?: object }[]}
 */
function liesFor(world, group, victim, versions) {
  const { model, random, library } = world
  const members = model.membersOf(group)
  const outsider = model.livingPeople.find((each) => !members.includes(each))
  const other = random.pick(members.filter((each) => each !== victim.person))
  const joined = versions.findLastIndex(({ add }) => add.includes(victim.person.permalink)) + 1
  const { length } = versions
  const grant = outsider && { vouches: true, add: [outsider.permalink], promote: [outsider.permalink] }
  const lies = [{ name: 'withholds the newest version', length: Math.max(joined, length - 1) }]
  for (const device of model.devices.filter(
    ({ app, person }) => app.stored.has('identity') && person.erasedAt === Infinity
  )) {
    const { person, state } = device
    const signer = signerOf(world, device)
    const isAdminAfter = (count) => library.listedBy(versions.slice(0, count)).admins.includes(person.permalink)
    const term = versions.findLast(({ number }) => number >= joined && isAdminAfter(number))?.number
    const isAdmin = group.admins.has(person)
    if (grant && !isAdmin)
      lies.push({ name: `adds by ${device.name}, who is no admin`, length, signer, contents: grant })
    if (grant && !isAdmin && term)
      lies.push({ name: `forks by the former admin ${device.name}`, length: term, signer, contents: grant })
    if (grant && isAdmin && state === 'removed')
      lies.push({ name: `adds by the removed ${device.name}`, length, signer, contents: grant })
    if (other && person === outsider) {
      const impostor = { ...signer, permalink: [...group.admins][0].permalink }
      lies.push({
        name: `removes ${other.name} in the name of an admin`,
        length,
        signer: impostor,
        contents: { remove: [other.permalink] }
      })
    }
  }
  return lies
}

/** @param {World} world */
export async function lieAboutGroup(world) {
  const { model, random, library } = world
  const group = random.pick(model.livingGroups)
  const victim = group && pickDevice(world, ({ person }) => model.membersOf(group).includes(person))
  if (!victim) return false
  await wake(world, [victim])
  const { app } = victim
  const { versions, bot } = JSON.parse(app.stored.get(`record/${group.id}`))
  const lies = liesFor(world, group, victim, versions)
  const { name, length, signer, contents } = random.pick(lies.length > 1 && random.chance(0.8) ? lies.slice(1) : lies)
  const shown = versions.slice(0, length)
  if (signer) shown.push({ ...library.signVersion(group.id, shown.at(-1), contents, signer), stamp: 'forged' })

  await world.step(`a node ${name} in ${group.name}, for ${victim.name}`, async () => {
    await app.close()
    app.stored.set(`unread/${group.id}`, JSON.stringify(bot))
    // The lie ends when the device acts on it.
    app.falseRecord = { id: group.id, versions: shown }
    await world.open(victim)
  })
  app.falseRecord = undefined
  const members = model.membersOf(group).map(({ permalink }) => permalink)
  const listed = app.use((client) => viewOf(client, group))?.members ?? []
  if (model.livingPeople.some(({ permalink }) => listed.includes(permalink) && !members.includes(permalink)))
    world.report('reader-added', [], `${victim.name} lists an outsider in ${group.name}`)
  const message = model.addMessage({ sender: victim, group })
  await act(world, victim, `sends ${message.text} to ${group.name}`, (client) =>
    client.send(group.id, message.text, { tag: message.text })
  )
}
