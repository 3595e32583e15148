// Files and versioned objects, which the node provides on request.
import { existsSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { sha256, textOrBytes, writeContent, type Body } from './bytes.js'
import { BotError } from './errors.js'
import type { Execution } from './execution.js'
import { sendMessage } from './messages.js'
import { askNode } from './outside.js'
import type { Outgoing, Version } from './protocol.js'

export interface ObjectVersion extends Version {
  type: string
  text: string | Buffer
}

/** A part of this size fits one line of the protocol after encoding. */
const PART_BYTES = 320 * 1024
/** The record of an object begins with a 32-bit number and a link. */
const OBJECT_HEAD_BYTES = 36

export function lendFile(execution: Execution, file: string): string {
  const path = lentPath(execution, file)
  return existsSync(path) ? path : execution.demand({ http: { name: '', key: '', url: `signet:file/${file}` } })
}

export function sendFile(execution: Execution, name: string, body: Body, mediaType: string): void {
  const content = Buffer.from(body)
  const digest = sha256(content)
  const url = `signet:file/${digest}`
  if (!execution.step.findRecorded(url)) {
    const at = statSync(lentPath(execution, `${digest}.made`), { throwIfNoEntry: false })?.size ?? 0
    const how = at + PART_BYTES >= content.length ? { name: url, method: 'POST' } : { name: '', method: 'PUT' }
    const part = writeContent(content.subarray(at, at + PART_BYTES))
    execution.demand({ http: { ...how, key: '', url, headers: { at: String(at) }, ...part } })
  }
  const { file, ...metadata } = JSON.parse(askNode(execution, { name: url, url }).toString())
  const text = JSON.stringify({ ...metadata, name })
  sendMessage(execution, execution.person, { type: 'signet.file', content_type: mediaType, file, text })
}

export function readObject(execution: Execution, object: string): ObjectVersion {
  const url = `signet:object/${object}`
  const record = askNode(execution, { name: url, url })
  if (record.length === 0) return { object, number: 0, link: '', type: '', text: '' }
  const typeEnd = record.indexOf(0, OBJECT_HEAD_BYTES)
  return {
    object,
    number: record.readUInt32BE(0),
    link: record.toString('hex', 4, OBJECT_HEAD_BYTES),
    type: record.toString('utf8', OBJECT_HEAD_BYTES, typeEnd),
    text: textOrBytes(record.subarray(typeEnd + 1))
  }
}

export function sendVersion(execution: Execution, to: string | undefined, after: Version, message: Outgoing): Version {
  const { seed } = execution.step.request
  const link = sha256(JSON.stringify([seed, after.object, after.link, message.type, message.text, message.base64]))
  const version = { object: after.object, number: after.number + 1, link, previous: after.link }
  sendMessage(execution, to, { ...message, version })
  return version
}

function lentPath({ now }: Execution, name: string): string {
  const directory = now.config?.['signet:files']
  if (!directory) throw new BotError('files are not available: all nodes must run a release that has them')
  return join(directory, name)
}
