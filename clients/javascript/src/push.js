// docs/protocol.md, section 23.
import { withConnection } from './attachment.js'
import { SignetError } from './errors.js'
import { wrong } from './values.js'

/** @typedef {import('./connection.js').Connection} Connection */

/** Keeps the Web Push subscription of this device registered. Durable: `push`, the last request, which each connection repeats. */
export class Push {
  static uses = /** @type {const} */ (['attachment', 'state'])

  #parts

  /** @param {import('./parts.js').Parts<typeof Push.uses>} parts */
  constructor(parts) {
    this.#parts = parts
  }

  /** Undefined if the cluster sends no pushes. @param {Connection} connection @returns {Promise<string | undefined>} */
  async key(connection) {
    const answer = await connection.ask('push', {})
    return typeof answer.key === 'string' ? answer.key : undefined
  }

  /** @param {any} subscription a PushSubscription, its JSON, or null */
  async set(subscription) {
    const { state, attachment } = this.#parts
    const request = subscription === null ? { unsubscribe: true } : requestOf(subscription)
    const before = state.get('push') ?? null
    await state.save({ push: request })
    try {
      await withConnection(attachment, (connection) => this.renew(connection))
    } catch (/** @type {any} */ error) {
      if (['not_authorized', 'invalid_argument'].includes(error.code)) await state.save({ push: before })
      throw error
    }
  }

  /** This extends the subscription, and undoes what a restore of the cluster has done to it. @param {Connection} connection */
  async renew(connection) {
    const request = this.#parts.state.get('push')
    if (!request) return
    await connection.ask('push', request).catch((cause) => {
      if (cause.code === 'malformed')
        throw wrong('The keys of the push subscription are invalid, or its endpoint is too long')
      if (cause.code !== 'not_authorized') throw cause
      const advice = 'Ask the operator to add that host to push.hosts in cluster.conf.'
      throw new SignetError('not_authorized', `The cluster sends no pushes to ${new URL(request.endpoint).host}`, {
        cause,
        advice
      })
    })
  }
}

/** @param {any} subscription */
function requestOf(subscription) {
  const { endpoint, keys } = subscription?.toJSON?.() ?? subscription ?? {}
  const isComplete = [endpoint, keys?.p256dh, keys?.auth].every(
    (each) => typeof each === 'string' && each.length < 4096
  )
  if (!isComplete || !URL.canParse(endpoint) || !endpoint.startsWith('https://'))
    throw wrong('Pass a PushSubscription with an https endpoint and the keys p256dh and auth, or null')
  const [p256dh, auth] = [keys.p256dh, keys.auth].map((key) =>
    key.replace(/=+$/, '').replaceAll('+', '-').replaceAll('/', '_')
  )
  return { endpoint, p256dh, auth }
}
