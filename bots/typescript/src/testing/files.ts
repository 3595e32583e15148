import { appendFileSync, copyFileSync, mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { readContent, sha256, type Body } from '../bytes.js'
import type { WantedRequest } from '../protocol.js'

let root: string | undefined

/** Handlers read files by path, so they are kept in a temporary directory, which is deleted when the process exits. */
function makeRoot(): string {
  const made = mkdtempSync(join(tmpdir(), 'signet-world-'))
  process.once('exit', () => rmSync(made, { recursive: true, force: true }))
  return made
}

export class FileStore {
  /** All test environments of a process share it, because a file is named after its content. */
  readonly directory = (root ??= makeRoot())

  add(content: Body): string {
    const name = sha256(content)
    writeFileSync(join(this.directory, name), content)
    return name
  }

  read(name: string): Buffer {
    return readFileSync(join(this.directory, name))
  }

  /** Stores one part of a file that a handler sends, and returns the file's metadata. */
  store(name: string, part: WantedRequest): Buffer {
    const path = join(this.directory, name)
    appendFileSync(`${path}.made`, readContent(part))
    copyFileSync(`${path}.made`, path)
    return Buffer.from(JSON.stringify({ file: name, root: name, size: statSync(path).size }))
  }
}
