// Nothing is deleted by one clock alone: a device's date can be wrong, and a node can lie about the cluster's.

/** A moment according to both clocks. @typedef {{ local: number, cluster: number }} Times */

/**
 * Keeps the earliest timestamp by each clock. One in the future was taken while a clock was wrong, and is replaced.
 * @type {(stamp: Times | undefined, now: Times) => Times}
 */
export const earliest = (stamp, now) => ({
  local: Math.min(stamp?.local ?? Infinity, now.local),
  cluster: Math.min(stamp?.cluster ?? Infinity, now.cluster)
})

/** @type {(stamp: Times | undefined, ms: number, now: Times) => boolean} */
export const hasPassed = (stamp, ms, now) =>
  stamp !== undefined && stamp.local + ms < now.local && stamp.cluster + ms < now.cluster

export class Clock {
  /** The cluster time minus the monotonic time of this process. @type {number | undefined} */
  #offset
  #onHeard = () => {}
  /** Resolves when a node has answered for the first time. @type {Promise<void>} */
  heard = new Promise((resolve) => {
    this.#onHeard = resolve
  })

  /** @param {number} clusterMs the time that a node has just reported */
  hear(clusterMs) {
    this.#offset = clusterMs - performance.now()
    this.#onHeard()
  }

  /** Undefined until a node has told the time. @returns {Times | undefined} */
  get times() {
    if (this.#offset === undefined) return undefined
    return { local: Date.now(), cluster: Math.round(this.#offset + performance.now()) }
  }

  /** The cluster time, or the local time until a node has told it. */
  get now() {
    return this.times?.cluster ?? Date.now()
  }

  /** The time that all known clocks have reached. */
  get reached() {
    return Math.min(Date.now(), this.times?.cluster ?? Infinity)
  }
}
