import { Host } from './host.js'

/**
 * Makes this tab the host of a shared store whenever it gets the store's Web Lock. The lock only avoids contention: every write checks
 * who owns the store, so a host that has lost the lock without noticing can do no harm.
 */
export class Election {
  #options
  #open
  #onFailure
  #request = new AbortController()
  #withdrawn = new AbortController()
  /** @type {Host | undefined} */
  #host
  /** @type {Promise<unknown>} */
  #hosting = Promise.resolve()

  /** @param {any} options @param {import('./host.js').OpenDevice} open @param {(error: any) => void} onFailure */
  constructor(options, open, onFailure) {
    this.#options = options
    this.#open = open
    this.#onFailure = onFailure
    const { signal } = this.#withdrawn
    globalThis.document?.addEventListener('freeze', () => this.#freeze(), { signal })
    globalThis.document?.addEventListener('resume', () => this.#hosting.then(() => this.stand(false)), { signal })
  }

  #freeze() {
    this.#request.abort()
    this.#host?.abandon()
  }

  /** Undefined unless this tab is the host. */
  get hostId() {
    return this.#host?.id
  }

  /** The identity exists, so a later host must not create one. */
  noteOpened() {
    this.#options = { ...this.#options, create: false, identity: undefined, recoveryKey: undefined, profile: undefined }
  }

  /** @param {boolean} steal whether the present host loses the lock at once */
  async stand(steal) {
    if (this.#withdrawn.signal.aborted || this.hostId) return
    this.#request.abort()
    this.#request = new AbortController()
    const { signal } = this.#request
    const host = () => {
      if (signal.aborted) return undefined
      this.#host = new Host(this.#options.store)
      this.#hosting = this.#host
        .run(this.#options, this.#open)
        .catch(this.#onFailure)
        .finally(() => (this.#host = undefined))
      return this.#hosting
    }
    await navigator.locks
      .request(`signet-host ${this.#options.store}`, steal ? { steal } : { signal }, host)
      .catch((error) => {
        if (error.name !== 'AbortError') this.#onFailure(error)
      })
    if (signal.aborted) return
    this.#host?.stop() // The lock may have been stolen.
    await this.#hosting
    if (!signal.aborted) this.stand(false)
  }

  async withdraw() {
    this.#withdrawn.abort()
    this.#request.abort()
    this.#host?.stop()
    await this.#hosting
  }
}
