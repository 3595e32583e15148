// docs/protocol.md, section 17.7: a charter names the admins of a group and their successors. Each one follows from the one before.
import { base64, hex, unbase64, unhex, verifies } from '../crypto.js'
import { attempt, isHexId } from '../values.js'
import { ownerOf } from './rosters.js'

/**
 * @typedef {{ admins: string[], successors: string[] }} Roles
 * @typedef {Roles & { number: number, by: string, device: string, signature: string }} Charter
 */

export const adminsMax = 16
export const successorsMax = 3

/** The implicit roles before the first charter. @type {(id: string) => Charter} */
export const initialCharter = (id) => ({
  number: 0,
  admins: [ownerOf(id)],
  successors: [],
  by: '',
  device: '',
  signature: ''
})

/** @type {(id: string, previous: Charter, charter: Omit<Charter, 'signature'>) => string} */
const signedText = (id, previous, { number, admins, successors, by, device }) =>
  JSON.stringify([id, previous.signature, number, admins, successors, by, device])

/** @type {(id: string, previous: Charter, roles: Roles, self: { permalink: string, pair: import('../self.js').Pair }) => Charter} */
export function signCharter(id, previous, { admins, successors }, { permalink, pair }) {
  const charter = { number: previous.number + 1, admins, successors, by: permalink, device: hex(pair.publicKey) }
  return { ...charter, signature: base64(pair.sign('charter', signedText(id, previous, charter))) }
}

/**
 * Returns the charter if an admin or a successor of the previous one has signed it. The caller checks whose device that is.
 * @type {(id: string, previous: Charter, claimed: any) => Charter | undefined}
 */
export function readCharter(id, previous, claimed) {
  const { number, admins, successors, by, device, signature } = claimed ?? {}
  const charter = { number, admins, successors, by, device, signature }
  /** @type {(list: unknown, max: number) => boolean} */
  const isList = (list, max) => Array.isArray(list) && list.length <= max && list.every(isHexId)
  const isValid =
    number === previous.number + 1 &&
    isList(admins, adminsMax) &&
    admins.length > 0 &&
    isList(successors, successorsMax) &&
    [...previous.admins, ...previous.successors].includes(by) &&
    isHexId(device) &&
    typeof signature === 'string' &&
    attempt(() => verifies(unhex(device), 'charter', unbase64(signature), signedText(id, previous, charter)))
  return isValid ? charter : undefined
}

/** A charter that changes the admins wins over one that only updates the successors. @param {Charter[]} chain */
function rankOf(chain) {
  const last = chain.at(-1)
  const changesAdmins = last?.admins.join() !== (chain.at(-2)?.admins.join() ?? last?.by)
  return `${Number(changesAdmins)} ${last?.signature}`
}

/** The order in which conflicting chains replace each other. @type {(one: Charter[], other: Charter[]) => boolean} */
export const isLaterChain = (one, other) =>
  one.length === other.length ? rankOf(one) > rankOf(other) : one.length > other.length
