// A store in one file, for Node.js: a line of JSON for each write, synced before it counts. A crash may tear the last line;
// it was never promised, and is passed over. Now and then the file is written anew, without what was replaced.
import * as fs from 'node:fs/promises'
import { dirname } from 'node:path'
import { setImmediate as afterInput, setTimeout as sleep } from 'node:timers/promises'
import { SignetError } from './errors.js'
import { openFileIndex } from './file-index.js'
import { findFile } from './files/on-disk.js'
import { checkFormat } from './store-format.js'

const growthBytesMin = 2 * 1024 * 1024
/** On Linux this flag syncs as fdatasync does, and saves a second trip to the thread pool. On macOS it would not flush the drive's cache. */
const syncFlag = process.platform === 'linux' ? fs.constants.O_DSYNC : 0
const newFileFlags = fs.constants.O_WRONLY | fs.constants.O_CREAT | fs.constants.O_TRUNC | syncFlag

/** Tells a process from a later one with the same number. Empty where the system does not say. */
const birth = async (pid) => (await fs.readFile(`/proc/${pid}/stat`, 'utf8').catch(() => '')).split(') ').at(-1).split(' ')[19] ?? ''

async function isAlive ({ pid, started }) {
  try {
    process.kill(pid, 0)
  } catch (problem) {
    if (problem.code === 'ESRCH') return false
  }
  return started === await birth(pid)
}

/** Two processes with one store would send different messages under one number. */
async function lock (path) {
  const mine = JSON.stringify({ pid: process.pid, started: await birth(process.pid) })
  const read = () => fs.readFile(path, 'utf8').catch(() => '')
  for (let tries = 0; tries < 5; ++tries) {
    try {
      await fs.writeFile(path, mine, { flag: 'wx', mode: 0o600 })
      if (tries === 0) return
      // Whoever found the same dead owner may have removed our lock instead of his.
      await sleep(100)
      if (await read() === mine) return
      continue
    } catch (problem) {
      if (problem.code !== 'EEXIST') throw problem
    }
    const text = await read()
    const owner = text.endsWith('}') ? JSON.parse(text) : null
    if (owner && await isAlive(owner)) throw new SignetError('store_in_use', `Process ${owner.pid} holds ${path}`)
    if (owner || tries > 1) await fs.rm(path, { force: true })
    else await sleep(50)  // somebody may be writing it
  }
  throw new SignetError('store_in_use', `Others are taking ${path}`)
}

function parse (path, text) {
  const values = {}
  const lines = text.split('\n')
  lines.pop()  // behind the last line end: nothing, or a torn line
  // The first line is written atomically, so it cannot be torn.
  if (text !== '' && lines.length === 0) throw new SignetError('store_damaged', `${path} is not a store, or is truncated`)
  for (const [i, line] of lines.entries()) {
    try {
      merge(values, JSON.parse(line))
    } catch (cause) {
      throw new SignetError('store_damaged', `Line ${i + 1} of ${path} is not readable`, { cause })
    }
    checkFormat(values)
  }
  return values
}

function merge (values, changes) {
  for (const [key, text] of Object.entries(changes)) text === null ? delete values[key] : values[key] = text
}

/** The file holds secret keys: only its owner may read it. */
export function fileStore (path) {
  let values
  let file
  let bytes
  let bytesMax

  async function rewrite () {
    const line = JSON.stringify(values) + '\n'
    const next = await fs.open(`${path}.new`, newFileFlags, 0o600)
    await next.writeFile(line)
    await next.sync()
    await fs.rename(`${path}.new`, path)
    const directory = await fs.open(dirname(path)).catch(() => null)  // Windows opens no directories
    await directory?.sync()
    await directory?.close()
    await file?.close()
    file = next
    bytes = line.length
    bytesMax = Math.max(growthBytesMin, 4 * bytes)
  }

  return {
    async load () {
      await fs.mkdir(dirname(path), { recursive: true })
      await lock(`${path}.lock`)
      try {
        values = parse(path, await fs.readFile(path, 'utf8').catch((problem) => {
          if (problem.code === 'ENOENT') return ''
          throw problem
        }))
        await rewrite()
        return { ...values }
      } catch (problem) {
        await fs.rm(`${path}.lock`, { force: true })
        throw problem
      }
    },
    /** A write waits for this, so that a handled message and its reply share one sync. */
    gather: () => afterInput(),
    async write (changes, { shred = false } = {}) {
      merge(values, changes)
      const line = JSON.stringify(changes) + '\n'
      bytes += line.length
      if (shred || bytes > bytesMax) return rewrite()
      await file.appendFile(line)
      if (!syncFlag) await file.datasync()
    },
    openIndex: () => openFileIndex(`${path}.history`),
    keepFile: async (_, file) => file.place,
    findFile,

    /** It is read first, so that no other file is deleted by mistake. */
    async destroy () {
      await this.load()
      await fs.rm(`${path}.history`, { recursive: true, force: true }).then(() => fs.rm(path)).finally(() => this.close())
    },

    async close () {
      await file.close()
      await fs.rm(`${path}.lock`, { force: true })
    }
  }
}
