// An application on the shipped JavaScript client. It takes commands and reports events, one JSON object per line.
// After `close`, the process can `open` another client.
import { createInterface } from 'node:readline'
import { Signet, fileAt } from '../../../clients/javascript/src/node.js'

const emit = (event) => console.log(JSON.stringify(event))
let me

async function contentsOf(file) {
  try {
    return { file: Buffer.from(await (await file.blob()).arrayBuffer()).toString('base64') }
  } catch (error) {
    if (error.code === 'not_found') return { file: null }
    throw error // the message comes again
  }
}

async function open({ options }) {
  const client = (me = await Signet.open({ ...options, timeoutMs: 0 }))
  /** The links of posts that have waited for their key or their version. */
  const late = new Set(me.missing.map(({ link }) => link))
  const report = (event) => me === client && emit(event)
  me.on('error', ({ code, message }) => report({ event: 'error', code, message }))
  me.on('clear', () => {}) // expected for bots
  me.on('message', async ({ text, toMany, file, type, link }) =>
    report({ event: 'message', text, type, toMany, isLate: late.has(link), ...(file && (await contentsOf(file))) })
  )
  me.on('sent', ({ text, link }) => report({ event: 'message', text, isLate: late.has(link) }))
  me.on('missing', ({ link }) => late.add(link))
  me.on('outcome', ({ tag, status, index, link }) => tag && report({ event: 'outcome', tag, status, index, link }))
}

async function close() {
  await me.close()
  me = undefined
}

/** A command that is still running at `close` must not continue with the next client. */
const commandsOf = (me) => ({
  async send({ to, text, file, expires, ...options }) {
    if (expires) options.expires = new Date(expires * 1000)
    const { index, link } = await (file
      ? me.send(to, await fileAt(file), { ...options, text })
      : me.send(to, text, options))
    return { index, link }
  },
  async queue({ to, text }) {
    me.send(to, text, { tag: text }).catch(() => {}) // It rejects when the client closes.
  },
  async queueUnsend({ to, text }) {
    const post = me.history(to).find((each) => each.text === text)
    post.takeBack().catch(() => {}) // It rejects when the client closes, and continues after the next start.
  },
  async unsend({ to, text }) {
    const post = me.history(to).find((each) => each.text === text)
    await post.takeBack()
  },
  async history({ chat }) {
    return { texts: me.history(chat).map(({ text }) => text) }
  },
  async write({ to, text, object }) {
    const latest = object && (await me.latest(object))
    const { index, link, version } = await me.send(to, text, { version: me.nextVersion(latest?.newest) })
    return { index, link, object: version.permalink }
  },
  async latest({ object, index }) {
    return { text: (await me.latest(object, { index }))?.text ?? '' }
  },
  async erase(location) {
    await me.erase(location)
  },
  emptyInbox: () => me.emptyInbox(),
  renewKey: () => me.renewKey(),
  async invite() {
    return { identity: await me.addDevice() }
  },
  async makeRecoveryKey() {
    return { recoveryKey: await me.makeRecoveryKey({ history: true }) }
  },
  async removeOtherDevices() {
    for (const device of (await me.lookup(me.permalink)).devices)
      if (device !== me.device) await me.removeDevice(device)
  },
  async createGroup({ members }) {
    return { group: (await me.createGroup('Group', members)).id }
  },
  changeGroup: ({ group, ...change }) => me.changeGroup(group, change),
  async leaveGroup({ group }) {
    if (me.groups.some(({ id }) => id === group)) await me.leaveGroup(group)
  },
  async members({ group }) {
    return { members: me.groups.find(({ id }) => id === group)?.members ?? [] }
  },
  async connected() {
    await me.lookup(me.permalink)
    return { permalink: me.permalink }
  }
})

for await (const line of createInterface({ input: process.stdin })) {
  const { id, command, ...parameters } = JSON.parse(line)
  if (command === 'open' || command === 'close') {
    await (command === 'open' ? open(parameters) : close())
    emit({ id })
    continue
  }
  const commands = commandsOf(me)
  commands[command](parameters).then(
    (answer) => emit({ id, ...answer }),
    (error) => emit({ id, error: error.code ?? String(error) })
  )
}
process.exit(0)
