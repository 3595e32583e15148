// Users of the JavaScript client ask a counter bot: node ask-signet.mjs CLIENT_DIRECTORY URL BOT_PERMALINK
import { pathToFileURL } from 'node:url'
import { serveRuns } from './users.mjs'

const [directory, url, bot] = process.argv.slice(2)
const { Signet, memoryStore } = await import(pathToFileURL(`${directory}/src/node.js`).href)

async function connect() {
  const client = await Signet.open({ url, store: memoryStore() })
  let deliver
  client.on('message', (message) => deliver(message.text))
  client.on('clear', () => {}) // Messages to a bot are plaintext, and the client would warn of that.
  client.on('error', (error) => {
    console.error(error)
    process.exit(1)
  })
  return async (text) => {
    const reply = new Promise((resolve) => (deliver = resolve))
    await client.send(bot, text)
    return reply
  }
}

await serveRuns(connect)
process.exit()
