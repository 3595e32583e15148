// The limits of bots/sdk/signet/turn.hpp.
import { readContent } from '../bytes.js'
import { RECORDED_BYTES_MAX, recordedBytes } from '../outside.js'
import { isCallbackTimer, type Content, type Row, type TurnRequest, type TurnResult } from '../protocol.js'

export const KIB = 1024

const bytesOf = (text = ''): number => Buffer.byteLength(text)
const sizeOf = (content: Content): number => readContent(content).length
const storedSize = (value: unknown): number => bytesOf(JSON.stringify(value))

export function sum<T>(items: readonly T[], size: (item: T) => number): number {
  return items.reduce((total, item) => total + size(item), 0)
}

export function rowSize(row: Row): number {
  return 96 + bytesOf(row.key) + storedSize(row.value)
}

export function findExcess({ ranges = [] }: TurnRequest, result: TurnResult): string | undefined {
  const { send = [], timers = [], mail = [], rows = [], outside = [] } = result
  const types = send.flatMap((each) => [each.type, each.content_type])
  const keys = [...rows.map((row) => row.key), ...mail.map((each) => each.actor)]
  const mailAndRows = sum(mail, (each) => bytesOf(each.actor) + sizeOf(each)) + sum(rows, rowSize)
  const limits: [what: string, sizes: number[], max: number][] = [
    ['bytes of outside calls and their answers', [recordedBytes(outside)], RECORDED_BYTES_MAX],
    ['bytes of state', [storedSize(result.state)], 64 * KIB],
    ['messages sent in one turn', [send.length], 256],
    ["bytes of a message's type", types.map((type) => bytesOf(type)), 128],
    ['bytes of one message', send.map(sizeOf), 190 * KIB],
    ['bytes of the messages of one turn', [sum(send, sizeOf)], 448 * KIB],
    ['people to whom one turn sends', [sum(send, (each) => each.audience?.length ?? 0)], 10_000],
    ['tells in one turn', [mail.length], 256],
    ['bytes in one tell, call or answer', mail.map(sizeOf), 64 * KIB],
    ['rows changed in one turn', [rows.length], 1024],
    ['bytes in one row', rows.map((row) => storedSize(row.value)), 64 * KIB],
    ['bytes of a key with the name before it', keys.map((key) => bytesOf(key)), 250],
    ['bytes of mail and changed rows in one turn', [mailAndRows], 448 * KIB],
    ['timers changed in one turn', [timers.length], 256],
    ["bytes of a timer's name", timers.map(({ name }) => (isCallbackTimer(name) ? 0 : bytesOf(name))), 64],
    ["bytes of a timer's payload", timers.map(sizeOf), 4 * KIB],
    ['reads in one turn', [ranges.length], 256],
    ['bytes of rows read in one turn', [sum(ranges, (range) => sum(range.rows, rowSize))], 768 * KIB]
  ]
  for (const [what, sizes, max] of limits) {
    const size = sizes.find((each) => each > max)
    if (size !== undefined) return `${what}: ${size}, and ${max} are allowed`
  }
  return undefined
}
