// The history index in Node.js: a LevelDB directory beside the store's file. The lock of that file covers it.
import { mkdir } from 'node:fs/promises'
import { setTimeout as sleep } from 'node:timers/promises'
import { SignetError } from './errors.js'

/** Each compaction rewrites whole files, so more keys than this are compacted as one range. */
const separateCompactionsMax = 4
const settlePollMs = 20
const settlePollsMax = 500

/** LevelDB compacts level 0 when it has 4 files, and level N when it has 10^N MiB. @param {string} tables `leveldb.sstables` */
function isCompactionDue(tables) {
  const levels = tables.split(/^--- level \d+ ---$/m).slice(1)
  return levels.some((listing, depth) => {
    const sizes = [...listing.matchAll(/^ \d+:(\d+)\[/gm)].map(([, size]) => Number(size))
    return depth === 0 ? sizes.length >= 4 : sizes.reduce((sum, size) => sum + size, 0) >= 10 ** depth * 1024 * 1024
  })
}

async function loadLevel() {
  try {
    return (await import('classic-level')).ClassicLevel
  } catch (cause) {
    const what = 'pagedHistory needs the optional package classic-level, which cannot be loaded; install it'
    throw new SignetError('invalid_argument', what, { cause })
  }
}

/** @param {string} path @returns {Promise<import('./messenger/history-index.js').OrderedStore>} */
export async function openFileIndex(path) {
  const Level = await loadLevel()
  await mkdir(path, { recursive: true, mode: 0o700 })
  // Opening replays the write buffer, so a small one keeps the start fast.
  const level = new Level(path, { writeBufferSize: 1024 * 1024, cacheSize: 2 * 1024 * 1024 })
  await level.open().catch((error) => {
    const cause = error.cause ?? error
    const code = cause.code === 'LEVEL_CORRUPTION' ? 'store_damaged' : 'store_failed'
    throw new SignetError(code, `Cannot open ${path} (${cause.message})`, { cause })
  })

  let hasWritten = false
  const flushWriteBuffer = () => level.compactRange('\0', '\0') // No key is in this range.

  /** Closing abandons a compaction. The next start would repeat it and map up to 50 MB of files into memory. */
  async function settle() {
    await flushWriteBuffer()
    for (let polls = 0; polls < settlePollsMax && isCompactionDue(level.getProperty('leveldb.sstables')); ++polls)
      await sleep(settlePollMs)
  }

  /** @param {string[]} keys */
  async function compact(keys) {
    const sorted = [...keys].sort()
    const ranges =
      keys.length > separateCompactionsMax ? [[sorted[0], sorted[sorted.length - 1]]] : keys.map((key) => [key, key])
    for (const [first, last] of ranges) {
      await level.compactRange(first, last)
      // A background compaction may have moved the value below the deepest level that the first call chose.
      await level.compactRange(first, last)
    }
  }

  return {
    get: (keys) => level.getMany(keys),
    range: (range) => level.iterator(range).all(),

    async write(changes, shredded = []) {
      hasWritten = true
      // A value and its deletion must not be flushed into one file, because a manual compaction may never rewrite that file.
      if (shredded.length > 0) await flushWriteBuffer()
      const batch = level.batch()
      for (const [key, text] of Object.entries(changes)) {
        if (text === null) batch.del(key)
        else batch.put(key, text)
      }
      await batch.write({ sync: true })
      await compact(shredded)
    },

    async close() {
      if (hasWritten) await settle()
      await level.close()
    }
  }
}
