// One user of the JavaScript client sends private messages to another: node exchange.mjs CLIENT_DIRECTORY URL
// For each JSON line of standard input, it prints how many messages of the right size have arrived.
import { createInterface } from 'node:readline'
import { pathToFileURL } from 'node:url'

const [directory, url] = process.argv.slice(2)
const { Signet, memoryStore } = await import(pathToFileURL(`${directory}/src/node.js`).href)
const open = () => Signet.open({ url, store: memoryStore() })
const [author, reader] = await Promise.all([open(), open()])
let receive
reader.on('message', (message) => receive(message.text))

const IN_FLIGHT = 20

async function exchange({ count, size }) {
  const texts = []
  const all = new Promise((resolve) => (receive = (text) => texts.push(text) === count && resolve()))
  let sent = 0
  async function keepSending() {
    while (sent++ < count) await author.send(reader.permalink, 'x'.repeat(size))
  }
  await Promise.all([all, ...Array.from({ length: IN_FLIGHT }, keepSending)])
  return texts.filter((text) => text.length === size).length
}

for await (const line of createInterface({ input: process.stdin })) console.log(await exchange(JSON.parse(line)))
process.exit()
