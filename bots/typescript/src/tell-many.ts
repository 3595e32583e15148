// Sends a tell to any number of actors, with one page of them in each turn.
import { readContent } from './bytes.js'
import { checkMail } from './changes.js'
import { BotError } from './errors.js'
import type { Execution } from './execution.js'
import type { Key } from './keys.js'
import { Member } from './member.js'
import { addressMail } from './messages.js'
import type { Content, Mail } from './protocol.js'
import { Table } from './table.js'

export type Keys = Iterable<Key> | Table<unknown>
type Address = Pick<Mail, 'bot' | 'actor'>

const PAGE_TELLS_MAX = 200
const PAGE_BYTES_MAX = 192 * 1024
const KEY_BYTES_MAX = 250

export async function tellMany(execution: Execution, kind: string, keys: Keys, content: Content): Promise<void> {
  if (typeof keys === 'string') throw new BotError('c.tellMany takes a list of keys or a table')
  const size = Math.max(
    1,
    Math.min(PAGE_TELLS_MAX, Math.floor(PAGE_BYTES_MAX / (readContent(content).length + KEY_BYTES_MAX)))
  )
  const address = (key: Key) => addressMail(execution, kind, key)
  // An invalid key in a list fails here, before anybody is told.
  const pages = keys instanceof Table ? pagesOfTable(keys, size, address) : pagesOf([...keys].map(address), size)
  const endTurn = () => execution.wait({ mode: 'one', members: [new Member(0)] })
  const { mail, rows } = execution.changes
  checkMail({ kind: 'tell', actor: '', ...content })
  execution.settings.startRecording()
  if (mail.length > 0 || rows.size > 0 || execution.step.hasReadRows) await endTurn() // A page may not fit this turn.
  for await (const page of pages) {
    for (const each of page) execution.changes.addMail({ kind: 'tell', ...each, ...content })
    await endTurn()
  }
}

function* pagesOf(addresses: Address[], size: number): Generator<Address[]> {
  for (let at = 0; at < addresses.length; at += size) yield addresses.slice(at, at + size)
}

async function* pagesOfTable(
  table: Table<unknown>,
  size: number,
  address: (key: Key) => Address
): AsyncGenerator<Address[]> {
  for (let rows = await table.all(size); rows.length > 0;) {
    yield rows.map(([key]) => address(key))
    const lastOfFull = rows[size - 1]
    rows = lastOfFull ? await table.after(lastOfFull[0], size) : []
  }
}
