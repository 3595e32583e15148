// The stubs that a test provides for `c.http`.
import { fail } from 'node:assert'
import { readContent, writeContent, type Body } from '../bytes.js'
import type { WantedRequest } from '../protocol.js'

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

export async function callService(services: Record<string, Service>, wanted: WantedRequest): Promise<object> {
  const { name, url, method = 'GET', key } = wanted
  const service = services[name]
  if (!service) fail(`the test environment makes no real requests; set world.services[${JSON.stringify(name)}]`)
  try {
    const request = { url, method, headers: { 'Idempotency-Key': key, ...wanted.headers }, body: readContent(wanted) }
    const { status = 200, headers = {}, body = '' } = await service(request)
    return { status, headers, ...writeContent(body) }
  } catch (outage) {
    return { error: String(outage), is_outage: true }
  }
}
