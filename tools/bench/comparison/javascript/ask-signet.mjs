// Users of the JavaScript client ask a counter bot: node ask-signet.mjs CLIENT_DIRECTORY URL BOT_PERMALINK TEXT USERS WARMUP_SECONDS SECONDS
import { pathToFileURL } from 'node:url'
import { measure } from './users.mjs'

const [directory, url, bot, text, ...numbers] = process.argv.slice(2)
const { Signet, memoryStore } = await import(pathToFileURL(`${directory}/src/node.js`).href)
const [count, warmupSeconds, seconds] = numbers.map(Number)

function asker(client) {
  let deliver
  client.on('message', (message) => deliver(message.text))
  client.on('clear', () => {}) // Messages to a bot are plaintext, and the client would warn of that.
  client.on('error', (error) => {
    console.error(error)
    process.exit(1)
  })
  return async () => {
    const reply = new Promise((resolve) => (deliver = resolve))
    await client.send(bot, text)
    return reply
  }
}

const clients = []
while (clients.length < count) clients.push(await Signet.open({ url, store: memoryStore() }))
await measure(clients.map(asker), warmupSeconds, seconds)
await Promise.all(clients.map((client) => client.close()))
