// node examples/chat.js NAME [PERMALINK OF THE OTHER]: what you type is sent, what comes is printed.
import { createInterface } from 'node:readline'
import { Signet } from 'signet-client'

const [name, to] = process.argv.slice(2)
const url = process.env.SIGNET_URL ?? 'ws://127.0.0.1:8083'
const me = await Signet.open({ url, store: `${name}.store`, profile: name, privacy: 'required' })
console.log(`I am ${me.permalink}`)

me.on('message', ({ from, text }) => console.log(`${from.slice(0, 8)}: ${text}`))
for await (const line of createInterface(process.stdin)) {
  await me.send(to ?? me.permalink, line)
  console.log('(sent)')
}
await me.close()
