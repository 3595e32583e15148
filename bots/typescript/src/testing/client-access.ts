import { fail } from 'node:assert'
import { splitOnce } from '../bytes.js'
import type { Manifest } from '../protocol.js'

/** Fails as a node would refuse. A name in openToClients stands for the person who has that name in the test. */
export function checkAccess(manifest: Manifest, person: string, actor: string, name: string, isType = false): void {
  const [kind] = splitOnce(actor, '/')
  const entry = `${kind}/${name}`
  if (isType && manifest.queries?.includes(entry))
    fail(`"${name}" is a query, so openToClients does not open a type of that name`)
  if (!manifest.open_to_clients?.includes(entry) && !manifest.open_to_named_clients?.[entry]?.includes(person))
    fail(`the kind "${kind}" does not open "${name}" to ${person} in openToClients`)
}
