// Fills a store for tools/bench/history: tests/run script history-fill URL STORE MESSAGES
import { Signet } from 'signet-client'
import { fileStore } from '../src/file-store.js'
import { toStored } from '../src/message.js'
import { State } from '../src/state.js'
import { idOf, received } from './history-support.js'

const chats = 100
/** The messages are written as an unpaged history and migrated, this many at a time. */
const migratedMax = 50000

const [url, store, count] = process.argv.slice(2)
const openAndClose = async () => (await Signet.open({ url, store, messenger: true, pagedHistory: true })).close()

await openAndClose()
for (let first = 1; first <= Number(count); first += migratedMax) {
  const rows = {}
  for (let index = first; index < first + migratedMax && index <= Number(count); ++index) {
    const from = idOf(`person ${index % chats}`)
    const facts = received(index, { from, text: idOf(`text ${index}`).padEnd(100, '.') })
    rows[`history/${facts.link}`] = { ...toStored(facts), chat: from, marks: [] }
  }
  const state = await State.open(fileStore(store))
  await state.save(rows)
  await state.close()
  await openAndClose()
}
