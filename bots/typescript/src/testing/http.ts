// HTTP requests by the node's rules, against the stubs that a test provides.
import { fail } from 'node:assert'
import { readContent, writeRecorded, type Body } from '../bytes.js'
import type { FailureRule, Recorded, WantedRequest } from '../protocol.js'
import { KIB } from './limits.js'

export interface ServiceRequest {
  url: string
  method: string
  /** They include the Idempotency-Key. */
  headers: Record<string, string>
  body: Buffer
}

export interface ServiceResponse {
  /** The default is 200. */
  status?: number
  headers?: Record<string, string>
  body?: Body
}

/** The stub of an HTTP service. If it throws, the service has an outage. */
export type Service = (request: ServiceRequest) => ServiceResponse | Promise<ServiceResponse>

export interface RequestFailure {
  error: string
  rule?: FailureRule
}

const OUTAGES = [429, 502, 503, 504]
const REDIRECTS = [301, 302, 303, 307, 308]
const REDIRECTS_MAX = 5
const BODY_BYTES_MAX = 64 * KIB
const TOKEN = /^[!#$%&'*+.^_`|~0-9A-Z-]+$/
const RESERVED_HEADERS = ['host', 'content-length', 'transfer-encoding', 'connection', 'upgrade']

/** Adds the response to `outside`, or returns why there is none. */
export async function fetchInto(
  outside: Recorded[],
  wanted: WantedRequest,
  service: Service | undefined
): Promise<RequestFailure | undefined> {
  const { name, url, method = 'GET', key } = wanted
  if (!service) fail(`the test environment makes no real requests; set world.services[${JSON.stringify(name)}]`)
  const rejected = outside.find((each) =>
    [`signet:rejected/${name}`, `signet:rejected-safe/${name}`].includes(each.name)
  )
  if (rejected) return { error: rejected.answer ?? '', rule: { attempts: 1 } }
  const request = { url, method, headers: { 'Idempotency-Key': key, ...wanted.headers }, body: readContent(wanted) }
  const error = findProblem(request)
  if (error) return { error }
  try {
    const response = await followRedirects(service, request)
    if (typeof response !== 'string') return void outside.push(writeRecorded(name, response))
    // The service has acted, so no later attempt sends the request again.
    outside.push({ name: `signet:rejected${isSafe(request.method) ? '-safe' : ''}/${name}`, answer: response })
    return { error: response, rule: { attempts: 1 } }
  } catch (outage) {
    return { error: String(outage), rule: { outage: name } }
  }
}

export function encodeResponse(status: number, headers: Record<string, string>, body: Buffer): Buffer {
  const lines = Object.entries(headers).map(([name, text]) => `${name}:${text}\n`)
  return Buffer.concat([Buffer.from(`${status}\n${lines.join('')}\n`), body])
}

/** Returns the encoded response, or why it cannot be used. Changes `request` into the one that was sent last. */
async function followRedirects(service: Service, request: ServiceRequest): Promise<Buffer | string> {
  for (let redirects = 0; redirects <= REDIRECTS_MAX; redirects++) {
    const { status = 200, headers: given = {}, body = '' } = await service({ ...request })
    if (OUTAGES.includes(status)) throw new Error(`the service answers with status ${status}`)
    if (Buffer.byteLength(body) > BODY_BYTES_MAX) return `the service answers with more than ${BODY_BYTES_MAX} bytes`
    const headers = Object.fromEntries(Object.entries(given).map(([name, text]) => [name.toLowerCase(), text]))
    if (!REDIRECTS.includes(status) || !headers.location) return encodeResponse(status, headers, Buffer.from(body))
    request.url = new URL(headers.location, request.url).href
    const becomesGet = status === 303 ? request.method !== 'HEAD' : status < 303 && request.method === 'POST'
    if (becomesGet) Object.assign(request, { method: 'GET', body: Buffer.alloc(0) })
  }
  return `the service redirects more than ${REDIRECTS_MAX} times`
}

function isSafe(method: string): boolean {
  return method === 'GET' || method === 'HEAD'
}

function findProblem({ url, method, headers, body }: ServiceRequest): string | undefined {
  if (!/^https:\/\//i.test(url)) return 'a request names no URL of the form https://HOST/PATH'
  if (!TOKEN.test(method) || method === 'CONNECT' || method === 'TRACE') return 'a request has an unknown method'
  if (body.length > 0 && isSafe(method))
    return `a ${method} request has a body; use POST, or put the values into the URL`
  for (const [name, text] of Object.entries(headers)) {
    // eslint-disable-next-line no-control-regex -- control characters are what it rejects
    if (!TOKEN.test(name.toUpperCase()) || /[\0-\x08\n-\x1f\x7f]/.test(text))
      return 'a request has a header that is not one line, or whose name is no token'
    if (RESERVED_HEADERS.includes(name.toLowerCase()))
      return `a request has the header ${name}, which the node sets itself`
  }
  return undefined
}
