// The types and queries that a kind opens to clients. The node enforces them.
import { BotError } from './errors.js'
import type { Manifest } from './protocol.js'

export type OpenToClients = readonly string[] | Readonly<Record<string, readonly string[]>>
/** A type or query, and the names of the clients that may use it. */
export type ClientEntry = [entry: string, names: readonly string[]]

const EVERYBODY = '*'

export function readClientEntries(declared: OpenToClients = []): ClientEntry[] {
  if (Array.isArray(declared)) return declared.map((entry) => [entry, [EVERYBODY]])
  if (typeof declared !== 'object' || !Object.values(declared).every(Array.isArray))
    throw new BotError('openToClients must be an array of types and queries, or map each to an array of client names')
  return Object.entries(declared)
}

/** The fields of the manifest, for entries of the form KIND/NAME. */
export function describeClients(entries: ClientEntry[]): Pick<Manifest, 'open_to_clients' | 'open_to_named_clients'> {
  const isOpen = ([, names]: ClientEntry): boolean => names.length === 1 && names[0] === EVERYBODY
  const open = entries.filter(isOpen).map(([entry]) => entry)
  const named = entries.filter((each) => !isOpen(each))
  return {
    ...(open.length > 0 && { open_to_clients: open }),
    ...(named.length > 0 && { open_to_named_clients: Object.fromEntries(named) })
  }
}
