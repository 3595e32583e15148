// A push service on loopback. It decrypts with the independent library http_ece, and checks VAPID with node:crypto.
import assert from 'node:assert/strict'
import { createECDH, createPublicKey, randomBytes, verify } from 'node:crypto'
import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import { createServer } from 'node:https'
import { join } from 'node:path'
import { buffer } from 'node:stream/consumers'
import ece from 'http_ece'

export const contact = 'mailto:operator@example.org'

/** Returns the key that has signed the token. */
function checkVapid(authorization, origin) {
  const [, header, claims, signature, k] = /^vapid t=([\w-]+)\.([\w-]+)\.([\w-]+), k=([\w-]+)$/.exec(authorization)
  const decode = (text) => Buffer.from(text, 'base64url')
  const [x, y] = [1, 33].map((at) => decode(k).toString('base64url', at, at + 32))
  const key = createPublicKey({ format: 'jwk', key: { kty: 'EC', crv: 'P-256', x, y } })
  assert.ok(verify('sha256', Buffer.from(`${header}.${claims}`), { key, dsaEncoding: 'ieee-p1363' }, decode(signature)))
  assert.deepEqual(JSON.parse(decode(header)), { typ: 'JWT', alg: 'ES256' })
  const { exp, ...others } = JSON.parse(decode(claims))
  assert.deepEqual(others, { aud: origin, sub: contact })
  assert.ok(exp > Date.now() / 1000 && exp <= Date.now() / 1000 + 86400)
  return k
}

/** `directory` has cert.pem and key.pem. */
export async function pushService(directory, port = 0, address = '127.0.0.1') {
  const [cert, key] = ['cert.pem', 'key.pem'].map((name) => readFileSync(join(directory, name)))
  const endpoints = new Map()
  const server = createServer({ cert, key }, async (request, response) => {
    const { headers, method, url } = request
    const { privateKey, authSecret, serverKey, pushes, answers } = endpoints.get(url)
    const body = await buffer(request)
    assert.deepEqual(
      [method, headers['content-encoding'], headers.ttl, headers.topic, body.length],
      ['POST', 'aes128gcm', '86400', 'messages', 230]
    )
    assert.equal(checkVapid(headers.authorization, `https://${service.host}`), serverKey)
    pushes.push(JSON.parse(ece.decrypt(body, { version: 'aes128gcm', privateKey, authSecret })))
    response.writeHead(...(answers.shift() ?? [201])).end()
  })
  await once(
    server.listen(port, address).on('connection', () => ++service.connections),
    'listening'
  )
  const service = {
    host: `${address}:${server.address().port}`,
    connections: 0,
    close() {
      server.close()
      server.closeAllConnections()
    },
    /** Subscribes a client. `answers` are the statuses and headers for the next pushes. */
    async subscribe(client, ...answers) {
      const [privateKey, authSecret, path] = [
        createECDH('prime256v1'),
        randomBytes(16),
        `/${randomBytes(16).toString('hex')}`
      ]
      const keys = { p256dh: privateKey.generateKeys('base64url'), auth: authSecret.toString('base64') }
      const subscription = { endpoint: `https://${service.host}${path}`, keys }
      endpoints.set(path, {
        privateKey,
        authSecret,
        serverKey: await client.pushKey(),
        pushes: [],
        answers,
        subscription
      })
      await client.setPush(subscription)
      return endpoints.get(path)
    }
  }
  return service
}
