// docs/protocol.md, section 17.7: one version of a group's record.
import { base64, hash, hex, unbase64, unhex, verifies } from '../crypto.js'
import { attempt, isHexId } from '../values.js'

/**
 * Only a version that `vouches` can add, promote, name successors or rename. `link` is computed here, and `seen` is the end of the inbox
 * when this identity first saw the version.
 * @typedef {{ remove: string[], demote: string[], vouches: boolean, add: string[], promote: string[], successors: string[], name: string,
 *   parts: number }} Contents
 * @typedef {Contents & { number: number, previous: string, by: string, device: string, signature: string, stamp: string, link: string,
 *   seen: number }} Version
 * @typedef {Pick<Version, 'number' | 'link'> | undefined} Predecessor
 */

export const membersMax = 1000
export const adminsMax = 16
export const successorsMax = 3
/** The people whom one request to the room may add, remove or give a key. */
export const peoplePerRequest = 100

export const ownerOf = (/** @type {string} */ id) => id.slice(0, 64)

/** @param {string} id @param {Predecessor} before @param {any} fields @returns {Version} */
function versionOf(id, before, fields) {
  const { by, device, vouches = false, name = '', parts = 0, signature = '', stamp = '' } = fields
  const { remove = [], demote = [], add = [], promote = [], successors = [] } = fields
  const [number, previous] = [(before?.number ?? 0) + 1, before?.link ?? '']
  const covered = { number, previous, by, device, remove, demote, vouches, add, promote, successors, name, parts }
  const text = [id, ...Object.values(covered)].map((value) => (Array.isArray(value) ? value.join('') : value)).join()
  return { ...covered, signature, stamp, link: hex(hash('group-version', text)), seen: 0 }
}

/** @param {string} id @param {Predecessor} before @param {Partial<Contents>} contents @param {import('../self.js').Self} self */
export function signVersion(id, before, contents, { permalink, key, pair }) {
  const version = versionOf(id, before, { ...contents, by: permalink, device: key })
  return { ...version, signature: base64(pair.sign('group-version', unhex(version.link))) }
}

/** Returns undefined unless the fields are a version that follows `before`. @param {string} id @param {Predecessor} before @param {any} fields */
export function readVersion(id, before, fields) {
  const version = attempt(() => versionOf(id, before, fields))
  if (!version || version.number !== fields.number || version.previous !== (fields.previous ?? '')) return undefined
  const { by, device, remove, demote, add, promote, successors, vouches, name, parts, signature, stamp } = version
  const isWellFormed =
    [[by, device], remove, demote, add, promote, successors].every((ids) => Array.isArray(ids) && ids.every(isHexId)) &&
    [name, signature, stamp].every((text) => typeof text === 'string' && /^[\w-]*$/.test(text)) &&
    Number.isSafeInteger(parts) &&
    (vouches === true || (vouches === false && add.length + promote.length + successors.length + name.length === 0))
  return isWellFormed ? version : undefined
}

/** The caller checks whose device that is. @param {Version} version */
export const isSigned = ({ device, signature, link }) =>
  Boolean(attempt(() => verifies(unhex(device), 'group-version', unbase64(signature), unhex(link))))

/** The fields that the room knows. @param {Version} version */
export const forRoom = (version) => ({ ...version, link: undefined, seen: undefined })
