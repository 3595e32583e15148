import { Connection } from './connection.js'
import { hex, unbase64 } from './crypto.js'
import { SignetError } from './errors.js'

/** Reconnecting: full jitter below a bound that doubles from the first value to the second. */
const backoffMs = [500, 60000]
/** A connection that lasts this long resets the backoff. */
const steadyMs = 10000
/** Limits the doublings after a node has answered that its inbox is shorter than ours: that is no outage. */
const doublingsWhenBehindMax = 3
export const connectMsMax = 20000
/** How many times the tab that owns the store reconnects after the login of a former owner has displaced it. */
const reclaimsMax = 3
/** These errors need manual intervention, so the client does not reconnect. */
const fatalCodes = ['store_failed', 'invalid_argument', 'closed']
/** These are fatal if a trusted node sends them: reconnecting would displace the client that has taken over. */
const evictionCodes = ['taken_over', 'revoked_key']
/**
 * These are fatal only if every node returns one in a row, so that a dishonest node cannot block access to the others.
 */
const refusals = ['login_refused', 'not_invited', 'banned', 'node_key', 'other_cluster', 'protocol_error']
/** A request fails with the error that has ended its connection. After these, it can be repeated on the next connection. */
export const interruptions = ['disconnected', 'untrue', 'withheld', 'bad_delivery']
/** The CONNACK code of a node that is running but cannot accept a login now. */
const serverUnavailable = 0x88
const unavailableAdvice =
  'The node may lack a quorum, be overloaded, or have no free space for a new identity. Try again later, or ask the operator to run: signet status'

/**
 * Runs `work`, and runs it again on the next connection if its own ends first, so it must be safe to repeat. The client itself ends
 * connections after a restore of the cluster. An `untrue` error is passed to the caller.
 * @template T @param {Pick<Attachment, 'attached' | 'pause'>} attachment @param {(connection: Connection) => Promise<T>} work
 * @returns {Promise<T>}
 */
export async function withConnection(attachment, work) {
  for (const until = performance.now() + connectMsMax; ; await attachment.pause(10)) {
    const connection = await attachment.attached()
    try {
      return await work(connection)
    } catch (/** @type {any} */ error) {
      const isInterrupted = connection.isOver && interruptions.includes(error.code) && error.code !== 'untrue'
      if (!isInterrupted || performance.now() > until) throw error
    }
  }
}

/** Keeps a device connected to one of its nodes. */
export class Attachment {
  static uses = /** @type {const} */ ([
    'begin',
    'closed',
    'emit',
    'inbox',
    'isClosing',
    'options',
    'prepare',
    'self',
    'state',
    'stop',
    'store',
    'takers'
  ])

  #parts
  /** @type {Connection | null} */
  #latest = null // the connection, or the attempt at one
  /** Equals `#latest` while the connection is established, and is null otherwise. @type {Connection | null} */
  connection = null
  #connectedAt = 0
  #awaiting = new Set() // {resolve, reject} of whoever waits for a connection
  #pauses = new Set()
  /** @type {any} */
  #lastError = null

  /** @param {import('./parts.js').Parts<typeof Attachment.uses>} parts */
  constructor(parts) {
    this.#parts = parts
    globalThis.document?.addEventListener('visibilitychange', this.#onVisibilityChange)
  }

  #onVisibilityChange = () => {
    this.#latest?.watch?.look()
    if (this.inFront && !this.connection) this.endPauses()
  }

  get inFront() {
    return this.#parts.options.inFront ?? !globalThis.document?.hidden
  }

  set inFront(value) {
    this.#parts.options.inFront = value
    this.#onVisibilityChange()
  }

  get isAwaited() {
    return this.#awaiting.size > 0
  }

  /** Reconnects, each time with a new login proof, until the client is closed or an error is fatal. */
  async run() {
    const { urls } = this.#parts.options
    let failures = 0
    let refused = 0
    let reclaims = 0
    for (let attempt = 0; !this.#parts.closed; ++attempt) {
      const error = await this.#runConnection(urls[attempt % urls.length]).catch((problem) => problem)
      if (this.connection && Date.now() - this.#connectedAt > steadyMs) failures = 0
      this.connection = null
      this.#parts.inbox.detach()
      if (this.#parts.isClosing) return
      refused = this.#isRefusal(error) ? refused + 1 : 0
      // One refusal of a login may come from a node that has not heard of a new device yet.
      const isRefused = refused >= Math.max(urls.length, error.code === 'login_refused' ? 2 : 1)
      const isOwner = error.code === 'taken_over' && (await this.#parts.store.isOwner?.()) && reclaims++ < reclaimsMax
      const isEvicted = evictionCodes.includes(error.code) && !isOwner && this.#latest?.nodeKey !== undefined
      if (!(error instanceof SignetError) || fatalCodes.includes(error.code) || isEvicted || isRefused)
        return this.#parts.stop(error)
      const isBehind = error.cause instanceof SignetError && error.cause.code === 'not_found'
      if (isBehind) failures = Math.min(failures, doublingsWhenBehindMax)
      this.#lastError = error
      this.#parts.emit('state', 'connecting', error)
      await this.pause(Math.random() * Math.min(backoffMs[0] * 2 ** failures++, backoffMs[1]))
    }
  }

  /**
   * Whether this refusal counts towards stopping the client. A peer that has not proved its key can only cause a retry,
   * except with a protocol error. After the first successful login, only refusals from a trusted node count.
   * @param {SignetError} error
   */
  #isRefusal({ code }) {
    const isOurs = this.#latest?.nodeKey !== undefined
    return (
      refusals.includes(code) &&
      (isOurs || (this.#connectedAt === 0 && (this.#latest?.isProven || code === 'protocol_error')))
    )
  }

  /**
   * Connects, and resolves with the reason when the connection ends.
   * @param {string} url @returns {Promise<SignetError>}
   */
  async #runConnection(url) {
    const { self, state } = this.#parts
    const { entry } = self.stored
    // The cluster may have been restored from a backup that is older than this identity.
    const isUnknown = ['login_refused', 'not_invited'].includes(this.#lastError?.code)
    const unpublished = self.stored.unpublished ?? (isUnknown ? state.get('firstVersion') : undefined)
    const connection = new Connection()
    this.#latest = connection
    await connection.open(url, {
      login: { ...self.login, channel: this.#parts.options.channel },
      known: this.#knownAt(url),
      isTrusted: (
        /** @type {Uint8Array} */ nodeKey,
        /** @type {Uint8Array} */ cluster,
        /** @type {boolean} */ isVouched
      ) => this.#trust(url, hex(nodeKey), hex(cluster), isVouched),
      isInFront: () => this.inFront,
      invitation: this.#parts.options.invited.word,
      identity: unpublished && unbase64(unpublished),
      mqttOptions: this.#parts.options.mqttOptions,
      on: {
        ...this.#parts.takers,
        session: (/** @type {any} */ { which, stale }) => {
          if (which === 'stale' && stale) this.leave(connection)
        }
      }
    })
    const nodes = { ...this.#parts.state.get('trust')?.nodes, [url]: hex(connection.nodeKey) }
    for (const key of connection.vouched) nodes[`vouched:${key}`] = key // for their seals
    this.#parts.state.set({ trust: { cluster: hex(connection.cluster), nodes } })
    await self.keep({ unpublished: undefined })
    await self.checkInvitation(connection)
    if (entry) {
      await self
        .enter(connection)
        .finally(() => connection.close(new SignetError('disconnected', 'This device logs in with its own key now')))
      return this.#parts.closed ?? this.#runConnection(url)
    }
    await this.#parts.prepare(connection)
    await connection.subscribed
    if (connection.isOver) return connection.ended
    this.connection = connection
    this.#connectedAt = Date.now()
    for (const { resolve } of this.#awaiting) resolve(connection)
    this.#parts.emit('state', 'connected')
    this.#parts.begin(connection)
    return connection.ended
  }

  /**
   * The trusted node keys: those that the application has configured, else the one last seen at this URL, else that of
   * the invitation.
   * @param {string} url
   */
  #knownAt(url) {
    const { nodeKeys, invited } = this.#parts.options
    return nodeKeys.length > 0 ? nodeKeys : [this.#parts.state.get('trust')?.nodes[url] ?? invited.nodeKey ?? []].flat()
  }

  /**
   * Throws if the node is neither trusted nor vouched for by a trusted node, or if it belongs to another cluster.
   * @param {string} url @param {string} nodeKey @param {string} cluster @param {boolean} isVouched
   */
  #trust(url, nodeKey, cluster, isVouched) {
    const known = this.#parts.state.get('trust')
    const trusted = this.#knownAt(url)
    if (trusted.length > 0 && !trusted.includes(nodeKey) && !isVouched) {
      throw new SignetError('node_key', `The node at ${url} has the key ${nodeKey}, not ${trusted.join(' or ')}`)
    }
    if (known && known.cluster !== cluster) {
      throw new SignetError(
        'other_cluster',
        `The node at ${url} belongs to cluster ${cluster}, the store to ${known.cluster}`
      )
    }
  }

  /**
   * Drops the connection if another node is configured, because that node may have a quorum.
   * @param {Connection} connection
   */
  leave(connection) {
    if (this.#parts.options.urls.length > 1)
      connection.drop(new SignetError('disconnected', 'The node has no majority'))
  }

  /** The connection, as soon as there is one. @returns {Promise<Connection>} */
  async attached(timeoutMs = connectMsMax) {
    if (this.#parts.closed) throw this.#parts.closed
    if (this.connection) return this.connection
    /** @type {any} */
    let waiter
    let late
    const giveUp = () => {
      const cause = this.#lastError
      const what = `Cannot log in at ${this.#parts.options.urls.join(', ')}: ${cause?.what ?? 'no answer yet'}`
      const advice = cause?.cause?.code === serverUnavailable ? unavailableAdvice : undefined
      waiter.reject(new SignetError('unreachable', what, { cause, advice }))
    }
    try {
      return await new Promise((resolve, reject) => {
        waiter = { resolve, reject }
        this.#awaiting.add(waiter)
        late = setTimeout(giveUp, timeoutMs)
      })
    } finally {
      clearTimeout(late)
      this.#awaiting.delete(waiter)
    }
  }

  /** Sleeps, and wakes early when the network comes back or the client is closed. @param {number} ms */
  pause(ms) {
    return new Promise((resolve) => {
      const timer = setTimeout(() => end(), ms)
      const end = () => {
        clearTimeout(timer)
        this.#pauses.delete(end)
        globalThis.removeEventListener?.('online', end)
        resolve(null)
      }
      this.#pauses.add(end)
      globalThis.addEventListener?.('online', end)
    })
  }

  endPauses() {
    for (const end of this.#pauses) end()
  }

  /** @param {SignetError} error */
  end(error) {
    globalThis.document?.removeEventListener('visibilitychange', this.#onVisibilityChange)
    this.#latest?.drop(error)
    this.connection = null
    for (const { reject } of this.#awaiting) reject(error)
  }
}
