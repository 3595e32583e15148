// An app as the README of the first release shows it, with every call and event that stands there. It is not changed
// when the client changes: the client must not need it.
//
//   node app.js URL STORE            prints a line for each thing that happened
import { Signet, SignetError, memoryStore } from 'signet-client'

const [url, store] = process.argv.slice(2)
const say = (...words) => console.log(words.join(' '))

const me = await Signet.open({ url, store, profile: 'An app', timeoutMs: 15000 })
const friend = await Signet.open({ url: [url], store: memoryStore() })
say('open', me.isConnected, me.pending, me.permalink.length, me.device.length)

friend.on('message', (message) => message.reply(`${message.text}, ${message.type}`))
const answers = []
const answered = new Promise((resolve) => {
  me.on('message', async (message) => {
    const { from, text, bytes, type, time, thread, replyTo, link, position, index, n, device } = message
    answers.push(`${position} ${n} ${text} ${type}`)
    const isWhole =
      from === friend.permalink &&
      device === friend.device &&
      bytes.length > 0 &&
      time instanceof Date &&
      [thread, replyTo, link].every((each) => each.length === 64) &&
      index > 0
    if (!isWhole) say('a message lacks something')
    if (answers.length % 3 === 0) resolve(undefined)
  })
})
const outcomes = []
me.on('outcome', ({ status, tag }) => outcomes.push(`${tag}:${status}`))
me.on('error', (error) => say('error', error.code))
me.on('state', (state, reason) => say('state', state, reason?.code ?? ''))

const { status, to, tag, link } = await me.send(friend.permalink, 'hello', { tag: 'first' })
say('sent', status, to === friend.permalink, tag, link.length)
await Promise.all([
  me.send(friend.permalink, 'again', { type: 'note', contentType: 'text/plain', thread: link, replyTo: link }),
  me.send(friend.permalink, new Uint8Array([1, 2, 3]), { tag: 'bytes' })
])
await answered
say('answers', answers.length)
say('outcomes', outcomes.join(' '))

const { permalink, profile, devices, version } = await friend.lookup(me.permalink)
say('lookup', permalink === me.permalink, profile, devices.length, version % 2)

const invitation = await me.addDevice()
const laptop = await Signet.open({ url, store: memoryStore(), identity: invitation })
say('laptop', laptop.permalink === me.permalink, laptop.device !== me.device)
const closed = new Promise((resolve) =>
  laptop.on('state', (state, reason) => {
    if (state === 'closed') resolve(reason.code)
  })
)
laptop.on('error', () => {})
await me.removeDevice(laptop.device)
say('removed', await closed)

for (const [what, attempt] of Object.entries({
  nobody: () => me.send('ab'.repeat(32), 'lost'),
  large: () => me.send(friend.permalink, new Uint8Array(200000)),
  wrong: () => me.send('bob', 'x')
})) {
  await attempt().catch((error) => say(what, error instanceof SignetError, error.code))
}
await friend.close()
await me.close()
await me.send(friend.permalink, 'late').catch(({ code }) => say('late', code))
