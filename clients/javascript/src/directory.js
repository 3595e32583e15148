import { decode, encode } from './capnp.js'
import { base64, equal, hex, unbase64 } from './crypto.js'
import { SignetError } from './errors.js'
import { checkChain, checkVersion } from './identity.js'
import { lineagesOf } from './lineage.js'
import * as schema from './schema.js'

/** So many of the newest versions of each identity are kept under `versions/WHO`, to publish them again after a restore of the cluster. */
const keptVersionsMax = 64

/** The identity has signed two different histories, so no node can prove who its devices are. */
export const forkedIdentity = 'forked_identity'

/** Identities of others: asked for at the node, checked here, remembered so that nobody can show a shorter chain later. */
export class Directory {
  #state
  #tell
  #onLearned
  #chains = new Map()  // permalink in hex → versions
  #asked = new Map()   // correlation → resolve
  #lastCorrelation = 0

  /** @param {import('./state.js').State} state @param {(news: { who: string, device: string }) => void} tell of a new device of somebody known */
  constructor (state, tell = () => {}, onLearned = (who) => {}) {
    this.#onLearned = onLearned
    this.#tell = tell
    this.#state = state
  }

  /** What comes on the topic `identity`. */
  take (payload) {
    const answer = decode(schema.identityAnswer, payload)
    this.#asked.get(answer.correlation)?.(answer)
    this.#asked.delete(answer.correlation)
  }

  /** An IdentityRequest. The answer leaves the node before its PUBACK does. */
  async ask (connection, what, tries = 0) {
    const correlation = ++this.#lastCorrelation
    const answered = new Promise((resolve) => this.#asked.set(correlation, resolve))
    try {
      const { reason } = await connection.publish('identity', encode(schema.identityRequest, { correlation, ...what }))
      const answer = await Promise.race([answered, { code: reason || 'rate_limited' }])
      if (answer.code === 'rate_limited' && tries < 20) {  // a large group has many authors
        return await new Promise((resolve) => setTimeout(resolve, 100)).then(() => this.ask(connection, what, tries + 1))
      }
      if (answer.code !== 'ok') throw new SignetError(answer.code, `The node answers ${answer.code}`)
      return answer
    } finally {
      this.#asked.delete(correlation)
    }
  }

  /** The checked versions of an identity, oldest first, as this node has them now. */
  async fetch (connection, permalink) {
    const before = this.known(hex(permalink)).versions
    const { versions: chain } = await this.ask(connection, { which: 'byPermalink', byPermalink: permalink })
    return this.isOvertaken(hex(permalink), chain, before)
      ? this.fetch(connection, permalink)
      : this.learn(permalink, await this.complete(connection, hex(permalink), chain))
  }

  /**
   * Publishes the known versions that follow this chain, and returns the chain that the node shows then. A restore of the cluster loses
   * versions, and without them a client would refuse the identity's messages for good. They are signed, so anybody may publish them.
   * @param {import('./connection.js').Connection} connection @param {string} who @param {Uint8Array[]} chain
   */
  async complete (connection, who, chain) {
    const { last, signed = [] } = this.#state.get(`versions/${who}`) ?? {}
    if (!(chain.length < last && last - chain.length <= signed.length)) return chain
    try {
      for (const version of signed.slice(chain.length - last)) chain = await this.#publishVersion(connection, unbase64(version))
    } catch (error) {
      if (connection.isOver) throw error  // otherwise `learn` reports the chain
    }
    return chain
  }

  async #publishVersion (connection, version) {
    return (await this.ask(connection, { which: 'publish', publish: decode(schema.identityVersion, version) })).versions
  }

  /** Whether another answer brought a longer chain while this one was under way. `before` versions were known when it was requested. */
  isOvertaken (/** @type {string} */ who, /** @type {unknown[]} */ chain, /** @type {number} */ before) {
    return before <= chain.length && chain.length < this.known(who).versions
  }

  /** Publishes the next version of an identity of ours. It has happened when the answer shows that version, not when it says "ok". */
  async publish (connection, permalink, version) {
    const { version: number, link } = checkVersion(version)
    const chain = await this.#publishVersion(connection, version)
    const versions = this.learn(permalink, await this.complete(connection, hex(permalink), chain))
    if (!versions[number - 1] || !equal(versions[number - 1].link, link)) {
      throw new SignetError('untrue', `The node says that version ${number} of this identity is published, and does not show it`)
    }
    return versions
  }

  /** Does the node show this version of ours? version_conflict: another one stands in its place. */
  async shows (connection, permalink, version) {
    const { version: number, link } = checkVersion(version)
    const { versions: chain } = await this.ask(connection, { which: 'byPermalink', byPermalink: permalink })
    const standing = checkChain(permalink, chain)[number - 1]
    if (standing && !equal(standing.link, link)) throw new SignetError('version_conflict', `Another version ${number} of this identity is published`)
    return standing !== undefined
  }

  /** The newest that was ever seen of an identity. @returns {{ versions: number, devices: string[], paper?: string, equals?: boolean, retired: string[], lineages: Record<string, string> }} */
  known (/** @type {string} */ who) {
    const saved = this.#state.peek(`chain/${who}`)
    // Stored data: stores of 0.2.0 or earlier have no lineages.
    return saved?.lineages ? saved : { versions: 0, devices: [], retired: [], lineages: {}, ...saved }
  }

  learn (permalink, chain) {
    const name = hex(permalink)
    const versions = checkChain(permalink, chain)
    const saved = this.#state.get(`chain/${name}`) ?? 0
    const known = typeof saved === 'number' ? { versions: saved } : saved  // Stored data: a store of 0.1.0 has the number alone.
    const shared = Math.min(versions.length, known.versions)
    const expected = shared === known.versions ? known.link : this.#keptLink(name, shared)
    if (expected && hex(versions[shared - 1].link) !== expected) {
      throw new SignetError('withheld', `The node shows another version ${shared} of ${name} than the one that is known`, { reason: forkedIdentity })
    }
    if (versions.length < known.versions) {
      throw new SignetError('withheld', `The node shows ${versions.length} versions of ${name}, it had ${known.versions}`)
    }
    if (versions.length > known.versions || !known.lineages) {
      const { link, devices, paper, equals } = versions.at(-1)
      const retired = [...new Set(versions.flatMap((each) => each.retired))]
      this.#state.set({ [`chain/${name}`]: { versions: versions.length, link: hex(link), devices, paper, equals, retired, lineages: lineagesOf(versions) } })
      for (const device of devices) if (known.versions > 0 && !versions[known.versions - 1].devices.includes(device)) this.#tell({ who: name, device })
    }
    // The first version is left out, so that an erased identity is never published again.
    if (chain.length > (this.#state.get(`versions/${name}`)?.last ?? 1)) {
      this.#state.set({ [`versions/${name}`]: { last: chain.length, signed: chain.slice(1).slice(-keptVersionsMax).map((each) => base64(each)) } })
    }
    this.#chains.set(name, versions)
    this.#onLearned(name)
    return versions
  }

  #keptLink (who, number) {
    const { last, signed = [] } = this.#state.get(`versions/${who}`) ?? {}
    const kept = signed[signed.length - 1 - (last - number)]
    return kept && hex(checkVersion(unbase64(kept)).link)
  }

  /** The versions of an identity that were checked last, in this run. @returns {any[]} */
  versions (/** @type {string} */ who) {
    return this.#chains.get(who) ?? []
  }

  /** May this key sign for this author? Asks again when it is not in what is known. */
  async isSignKey (connection, author, key) {
    const holds = (versions) => versions.some(({ keys }) => keys.some((each) => each.purpose === 'sign' && equal(each.publicKey, key)))
    return holds(this.#chains.get(hex(author)) ?? []) || holds(await this.fetch(connection, author))
  }
}
