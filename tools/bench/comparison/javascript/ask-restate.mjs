// Users ask an object of restate-objects.mjs, each over its own connection: node ask-restate.mjs PORT OBJECT TEXT USERS WARMUP_SECONDS SECONDS
import { Agent, request } from 'node:http'
import { measure } from './users.mjs'

const [port, object, text, ...numbers] = process.argv.slice(2)
const [count, warmupSeconds, seconds] = numbers.map(Number)

function asker(user) {
  const options = {
    host: '127.0.0.1',
    port,
    method: 'POST',
    path: `/${object}/user-${user}/add`,
    headers: { 'content-type': 'application/json' },
    agent: new Agent({ keepAlive: true })
  }
  return () =>
    new Promise((resolve, reject) => {
      const sent = request(options, (response) => {
        let body = ''
        response.on('data', (chunk) => (body += chunk))
        response.on('error', reject)
        response.on('end', () => (response.statusCode === 200 ? resolve(JSON.parse(body)) : reject(new Error(body))))
      })
      sent.on('error', reject)
      sent.end(JSON.stringify(text))
    })
}

const users = Array.from({ length: count }, (_, user) => asker(user))
// A first request waits until the partition of its key has started, which must not be measured.
await Promise.all(Array.from({ length: 2 * count }, (_, user) => asker(`start-${user}`)()))
await measure(users, warmupSeconds, seconds)
