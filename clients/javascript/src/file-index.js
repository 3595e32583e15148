// The history index in Node.js: a LevelDB directory beside the store's file. The lock of that file covers it.
import { mkdir } from 'node:fs/promises'
import { SignetError } from './errors.js'

/** Each compaction rewrites whole files, so more keys than this are compacted as one range. */
const separateCompactionsMax = 4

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

  /** @param {string[]} keys */
  async function compact(keys) {
    const sorted = [...keys].sort()
    const ranges = keys.length > separateCompactionsMax ? [[sorted[0], sorted.at(-1)]] : keys.map((key) => [key, key])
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
      // Compacting an empty range flushes the write buffer. A value and its deletion must not be flushed into the same file,
      // because a manual compaction does not rewrite the deepest file on its own.
      if (shredded.length > 0) await level.compactRange('\0', '\0')
      const batch = level.batch()
      for (const [key, text] of Object.entries(changes)) {
        if (text === null) batch.del(key)
        else batch.put(key, text)
      }
      await batch.write({ sync: true })
      await compact(shredded)
    },

    close: () => level.close()
  }
}
