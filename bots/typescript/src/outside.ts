// Effects, HTTP requests and queries: inputs from outside the turn, which are recorded for retries and replays.
import { readContent, readRecorded, sha256, splitOnce, writeContent, writeRecorded, type Body } from './bytes.js'
import { BotError, CallFailed, FinalError } from './errors.js'
import type { Effect, Execution } from './execution.js'
import { encodeKey, type Key } from './keys.js'
import { LIMITS, checkLimit } from './limits.js'
import { checkOptions } from './options.js'
import {
  KEY_ID_RECORD,
  STEP_SENDER,
  WAITS_MAX,
  isInternal,
  type Recorded,
  type TurnRequest,
  type WantedRequest
} from './protocol.js'
import type { Step } from './step.js'
import { toJson, toMilliseconds } from './values.js'

export interface HttpRequest {
  url: string
  method?: string
  headers?: Record<string, string>
  body?: Body
  /** In milliseconds. The default is 10 seconds. */
  timeout?: number
}

export interface HttpResponse {
  status: number
  /** The names are in lower case. */
  headers: Record<string, string>
  body: Buffer
  /** The body, decoded as UTF-8. */
  text: string
}

export type NamedRequest = readonly [name: string, request: HttpRequest]

/** The first byte of the recorded result of an effect that returned binary data. No JSON text begins with it. */
const BINARY_MARK = 0
const RECORDED_BYTES_MAX = 64 * 1024

export async function effect<T>(execution: Execution, wanted: Effect<T>) {
  const { name } = wanted
  const { step } = execution
  const recorded = step.findRecorded(name)
  if (!recorded) checkRecordedCalls(execution)
  claimName(execution, name)
  if (recorded) return decodeResult(recorded) as T
  const key = idempotencyKey(step.request, name)
  if (step.request.check) execution.demand({ begin: true, operations: [{ name, key }] })
  if (execution.replayed || !step.request.begun) execution.demand({ begin: true })
  await execution.runEffect(wanted, key, (result) => addRecord(step, writeRecorded(name, encodeResult(result))))
  return decodeResult(step.findRecorded(name) as Recorded) as T
}

export function requestAll(execution: Execution, requests: readonly NamedRequest[]): HttpResponse[] {
  const [responses, missing] = lookUp(execution, requests)
  if (missing.length > 0) {
    checkRecordedCalls(execution)
    execution.demand({ http: missing.length === 1 ? missing[0] : missing })
  }
  return responses.map(([, response]) => response)
}

export function requestFirst(execution: Execution, requests: readonly NamedRequest[]): [number, HttpResponse] {
  if (requests.length === 0) throw new BotError('c.httpFirst needs at least one request')
  const [[winner], missing] = lookUp(execution, requests)
  if (winner) return winner
  checkRecordedCalls(execution)
  return execution.demand({ http: missing, http_first: true })
}

export function query(execution: Execution, kind: string, key: Key, name: string, text: string): string {
  const url = `signet:query/${kind}/${encodeKey(key)}`
  const headers = { name, about: execution.person ?? '' }
  const wanted = { name: `signet:query/${execution.step.queries++}`, url, method: 'POST', headers }
  const response = parseResponse(askNode(execution, { ...wanted, ...writeContent(text) }))
  if (response.status !== 200) throw new CallFailed(response.text)
  return response.text
}

/** Returns the answer to a request that the node serves itself. */
export function askNode(execution: Execution, request: Omit<WantedRequest, 'key'>): Buffer {
  const recorded = execution.step.findRecorded(request.name)
  return recorded ? readRecorded(recorded) : execution.demand({ http: { ...request, key: '' } })
}

/** A release must not skip what another release has already done in this turn. */
export function checkRecordedCalls(execution: Execution): void {
  const { now, step } = execution
  if (!now.moved || now.given_up !== undefined) return
  const skipped = step.request.outside?.find(({ name }) => !isInternal(name) && !step.asked.has(name))
  if (!skipped) return
  const what = `another release has made the outside call "${skipped.name}" in this turn`
  throw new BotError(`${what}, and this one does not ask for it first`)
}

/** Returns the recorded responses with their indexes, and the requests that have none. */
function lookUp(execution: Execution, requests: readonly NamedRequest[]): [[number, HttpResponse][], WantedRequest[]] {
  if (requests.length > WAITS_MAX)
    throw new FinalError(`a group has ${requests.length} requests, and ${WAITS_MAX} are allowed; split it`)
  const { step } = execution
  const responses: [number, HttpResponse][] = []
  const missing: WantedRequest[] = []
  const compare = step.request.checkpoints || undefined
  for (const [index, [name, request]] of requests.entries()) {
    checkOptions(request, ['url', 'method', 'headers', 'body', 'timeout'], 'an HTTP request')
    const { url, method = 'GET', headers = {}, body = '', timeout = 10_000 } = request
    if (typeof url !== 'string') throw new BotError('the url of an HTTP request must be a string')
    claimName(execution, name)
    const content = writeContent(body)
    checkAgainstSent(execution, { name, method, url, ...content })
    step.requests.push([method, url, content])
    const recorded = step.findRecorded(name)
    const key = idempotencyKey(step.request, name)
    if (recorded) responses.push([index, parseResponse(readRecorded(recorded))])
    else missing.push({ name, key, url, method, headers, timeout_ms: toMilliseconds(timeout), compare, ...content })
  }
  return [responses, missing]
}

/** Otherwise the handler would continue with values that the service has never seen. */
function checkAgainstSent(execution: Execution, request: Omit<WantedRequest, 'key'>): void {
  const sent = execution.step.request.sent?.find(({ name }) => name === request.name)
  if (!sent) return
  if (sent.method === request.method && sent.url === request.url && readContent(sent).equals(readContent(request)))
    return
  const what = `in the request "${request.name}": the request differs from the one that was sent under this name`
  const error = new BotError(`${what}; take times and random values from the context or from an effect`)
  execution.end({ kind: 'failed', error, isFinal: true })
}

function claimName({ step }: Execution, name: string): void {
  checkLimit(LIMITS.outsideNameBytes, Buffer.byteLength(name))
  if (step.asked.has(name))
    throw new BotError('two outside calls of one name in one turn: the second would get the answer of the first')
  step.asked.add(name)
}

/** The key depends on the cause and not on the attempt, so it is the same after a crash, a retry and a restore. */
export function idempotencyKey(request: TurnRequest, name: string): string {
  const { bot, user, number, message, timer, sealed, mail, key_id, outside } = request
  const ids = key_id ?? outside?.find((each) => each.name === KEY_ID_RECORD)?.answer
  const id = ids?.split(' ').at(name.startsWith(STEP_SENDER) ? 0 : -1)
  const ofTimer = timer && (timer.id ?? [timer.name, timer.due_ms])
  const cause = message?.link ?? ofTimer ?? (sealed && ['sealed', sealed.message]) ?? mail?.id ?? number
  return sha256(JSON.stringify([bot, user, id ?? cause, name])).slice(0, 32)
}

function parseResponse(recorded: Buffer): HttpResponse {
  const end = recorded.indexOf('\n\n')
  const [status, ...lines] = recorded.toString('latin1', 0, end).split('\n')
  const headers = Object.fromEntries(lines.map((line) => splitOnce(line, ':')))
  const body = recorded.subarray(end + 2)
  return { status: Number(status), headers, body, text: body.toString() }
}

function addRecord(step: Step, record: Recorded): Recorded {
  const size = (step.recordedBytes ?? recordedBytes(step.outside)) + recordedBytes([record])
  if (size > RECORDED_BYTES_MAX) {
    const excess = `bytes of outside calls and their answers: ${size}, and ${RECORDED_BYTES_MAX} are allowed`
    throw new BotError(`the result of an effect is too large; ${excess}`)
  }
  step.outside.push(record)
  step.recordedBytes = size
  return record
}

function recordedBytes(records: Recorded[]): number {
  return records.reduce((sum, each) => sum + Buffer.byteLength(each.name) + readRecorded(each).length, 0)
}

function encodeResult(result: unknown): Buffer {
  if (result instanceof Uint8Array) return Buffer.concat([Buffer.of(BINARY_MARK), result])
  return Buffer.from(result === undefined ? '' : toJson(result, 'the result of an effect'))
}

function decodeResult(recorded: Recorded): unknown {
  const bytes = readRecorded(recorded)
  if (bytes[0] === BINARY_MARK) return bytes.subarray(1)
  return bytes.length === 0 ? undefined : JSON.parse(bytes.toString())
}
