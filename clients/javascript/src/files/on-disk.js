// Files by their path, in Node.js.
import * as fs from 'node:fs/promises'
import { basename, resolve } from 'node:path'
import { wrong } from '../values.js'

/** Returns a file source for send(). Unlike a Blob, it can be reopened after a restart. @param {string} path */
export async function fileAt(path, { type = 'application/octet-stream' } = {}) {
  const stats = await fs.stat(path)
  if (!stats.isFile()) throw wrong(`${path} is not a regular file`)
  const absolutePath = resolve(path)
  /** @param {number} from @param {number} to */
  async function read(from, to) {
    const file = await fs.open(absolutePath)
    const { buffer, bytesRead } = await file
      .read(new Uint8Array(to - from), 0, to - from, from)
      .finally(() => file.close())
    if (bytesRead < to - from) throw new Error('it is shorter than it was')
    return buffer.buffer
  }
  const slice = (/** @type {number} */ from, /** @type {number} */ to) => ({ arrayBuffer: () => read(from, to) })
  return { name: basename(path), size: stats.size, type, slice, place: `${stats.mtimeMs} ${absolutePath}` }
}

/** Reopens a file. Returns undefined if it has been modified. @param {string} place */
export async function findFile(place) {
  const file = await fileAt(place.slice(place.indexOf(' ') + 1))
  return file.place === place ? file : undefined
}
