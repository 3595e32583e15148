// Users ask their counters over HTTP, each on its own connection: node ask-http.mjs signet|restate URL [--with-keys]
// USER in the URL stands for the key of a user's counter. The variable LOGIN may hold NAME:PASSWORD.
import { randomUUID } from 'node:crypto'
import { Agent, request } from 'node:http'
import { urlToHttpOptions } from 'node:url'
import { serveRuns } from './users.mjs'

const FORMATS = {
  signet: { contentType: 'text/plain', encode: (text) => text, replyOf: (body) => JSON.parse(body).reply.text },
  restate: { contentType: 'application/json', encode: JSON.stringify, replyOf: JSON.parse }
}

const [system, url, flag] = process.argv.slice(2)
const { contentType, encode, replyOf } = FORMATS[system]
const withKeys = flag === '--with-keys'

function connect(user) {
  const options = {
    ...urlToHttpOptions(new URL(url.replace('USER', `user-${user}`))),
    method: 'POST',
    auth: process.env.LOGIN,
    agent: new Agent({ keepAlive: true })
  }
  return (text, key = withKeys && randomUUID()) =>
    new Promise((resolve, reject) => {
      const headers = { 'content-type': contentType, ...(key && { 'idempotency-key': key }) }
      const sent = request({ ...options, headers }, (response) => {
        let body = ''
        response.on('data', (chunk) => (body += chunk))
        response.on('error', reject)
        response.on('end', () => (response.statusCode === 200 ? resolve(replyOf(body)) : reject(new Error(body))))
      })
      sent.on('error', reject)
      sent.end(encode(text))
    })
}

async function checkThatKeysTakeEffect() {
  const ask = connect('repeating')
  const key = randomUUID()
  if ((await ask('1', key)) !== (await ask('1', key))) throw new Error(`${system} ran a repeated request twice`)
}

if (withKeys) await checkThatKeysTakeEffect()
await serveRuns(connect)
process.exit()
