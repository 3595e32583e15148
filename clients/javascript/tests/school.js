// Marked private messages among PEOPLE people (8 or more) at several nodes, a tenth of them in a group. Half way keys are renewed, a first phone is
// removed, the group gets another admin and name, and somebody leaves.
// Fails unless each device has read what it should, and nothing else opens with its keys.
//
//   node school.js MARK PEOPLE COUNT URL…
import assert from 'node:assert/strict'
import { Signet, memoryStore } from 'signet-client'
import { keyNamedIn, openBox } from '../src/box.js'
import { hex, readingPair, unhex } from '../src/crypto.js'
import { Receiver } from '../src/receiver.js'
import { attempt, textOf } from '../src/values.js'
import { next, until } from './support.js'

const [mark, size, count, ...urls] = process.argv.slice(2)
const staying = size - 1

/** Every box that was delivered to anybody: what a node could give to a thief. */
const boxes = new Map()
const { open } = Receiver.prototype
Receiver.prototype.open = function (entry, ...rest) {
  boxes.set(hex(entry.link), { entry, box: rest[0] ?? entry.object.body })
  return open.call(this, entry, ...rest)
}

const devices = []
async function join(options) {
  const store = memoryStore()
  const me = await Signet.open({ url: urls[devices.length % urls.length], store, messenger: true, ...options })
  me.on('message', () => {}).on(
    'error',
    (error) => error.code === 'revoked_key' || process.nextTick(() => assert.ifError(error))
  )
  devices.push({ me, store, expected: [] })
  return me
}
const people = []
while (people.length < size) people.push(await join())
const laptop = await join({ identity: await people[1].addDevice() })
await next(laptop, 'history')
let { id, members } = await people[0].createGroup(
  mark,
  people.map(({ permalink }) => permalink)
)
await until(() => devices.every(({ me }) => me.groups.length === 1))

const heard = next(people[2], 'signal')
await people[0].signal(people[2].permalink, 'typing', mark)
await Promise.all([heard, laptop.setContact(people[0].permalink, mark)])

async function talk(first, end) {
  const sending = []
  for (let i = first; i < end; ++i) {
    const from = people[i % staying]
    const to = i % 10 === 0 ? id : people[((i % staying) + 1 + (i % 7)) % size].permalink
    const readers = to === id ? members : [from.permalink, to]
    for (const { me, expected } of devices)
      if (me.isConnected && readers.includes(me.permalink)) expected.push(`${mark} ${i}`)
    sending.push(from.send(to, `${mark} ${i}`))
  }
  assert.ok((await Promise.all(sending)).every((sent) => sent.private))
  for (const { me, expected } of devices) await until(() => me.history().length >= expected.length)
}

await talk(0, count / 2)
await laptop.removeDevice(people[1].device)
await until(() => !people[1].isConnected)
people[1] = laptop
await people[0].changeGroup(id, { promote: [people[2].permalink], name: `${mark} renamed` })
await until(() => people[2].groups[0].admins.length === 2)
await people[2].changeGroup(id, { demote: [people[0].permalink], name: `${mark} renamed again` })
await people[staying].leaveGroup(id)
await Promise.all(people.map((me) => me.renewKey()))
await until(() => people.slice(0, staying).every(({ groups }) => groups[0].members.length === staying))
members = laptop.groups[0].members
await talk(count / 2, Number(count))

const textsOf = (me, chat) => me.history(chat).map(({ text }) => text)
await Promise.all(devices.map(({ me }) => me.close()))
for (const { me, store, expected } of devices) {
  assert.deepEqual(textsOf(me).sort(), expected.sort())
  assert.deepEqual(textsOf(me, id), textsOf(laptop, id).slice(0, textsOf(me, id).length))
  const values = await store.load()
  const pairs = JSON.parse(values.reading).map(({ secret }) => readingPair(unhex(secret)))
  const opened = [...boxes.values()].flatMap(({ entry, box }) => {
    const ofGroup = attempt(() => unhex(JSON.parse(values[`groupkey/${keyNamedIn(box)}`]).secret))
    return attempt(() => textOf(openBox(box, entry, { pairs, ofGroup }).bytes).match(`${mark} \\d+$`)[0]) ?? []
  })
  assert.deepEqual([...new Set(opened)].sort(), expected)
}
console.log(
  `${count} messages, ${textsOf(laptop, id).length} in the group: each of ${devices.length} devices opens its own, and no other`
)
