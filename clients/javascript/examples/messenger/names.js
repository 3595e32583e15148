/** @typedef {{ permalink: string, name: string }} Person */

const botNames = /** @type {const} */ (['approvals', 'devices', 'directory'])

/**
 * The names of people, from the user's contacts and the directory bot. The page keeps a copy for when it is offline.
 * The event `change` means that a name may have changed, and `outdated` that the result of a search may have.
 */
export class Names extends EventTarget {
  #me
  /** @type {{ people: Record<string, string>, bots: Partial<Record<typeof botNames[number], string>> }} */
  #known = JSON.parse(globalThis.localStorage?.names ?? '{"people":{},"bots":{}}')
  #asked = new Set()
  /** The revision of the directory that the page has seen. @type {string | undefined} */
  #revision

  /** @param {import('signet-client').Signet} me */
  constructor(me) {
    super()
    this.#me = me
  }

  get bots() {
    return this.#known.bots
  }

  /** The directory is the first to know of a change on another device. */
  get own() {
    return this.#listed(this.#me.permalink) ?? this.#me.profile
  }

  /** Whether this is the chat with a bot that only the app talks to. @param {string} chat */
  isInternal(chat) {
    return chat === this.bots.directory || chat === this.bots.devices
  }

  async findBots() {
    const found = await Promise.all(botNames.map(async (name) => [name, await this.#me.findBot(name)]))
    this.#known.bots = Object.fromEntries(found)
    this.#revision = undefined
    this.#keep([])
  }

  /** Costs one query if nobody has joined, left or changed their name. */
  async refresh() {
    const revision = await this.#query('revision', '')
    if (revision === undefined || revision === this.#revision) return
    this.#revision = revision
    this.#asked.clear()
    for (const event of ['outdated', 'change']) this.dispatchEvent(new Event(event))
  }

  /** @param {Person[]} people */
  #keep(people) {
    for (const { permalink, name } of people) this.#known.people[permalink] = name
    globalThis.localStorage?.setItem('names', JSON.stringify(this.#known))
    this.dispatchEvent(new Event('change'))
    return people
  }

  /** @param {string} query @param {string} text */
  async #query(query, text) {
    const { directory } = this.bots
    if (!directory || !this.#me.isConnected) return undefined
    return this.#me.query(directory, query, { actor: 'book/all', text }).catch((error) => {
      this.#revision = undefined // The next refresh asks again.
      throw error
    })
  }

  /** Finds nobody while offline. @param {'name' | 'holder' | 'search'} query @param {string} text @returns {Promise<Person[]>} */
  async ask(query, text) {
    const reply = await this.#query(query, text)
    return reply ? this.#keep(JSON.parse(reply)) : []
  }

  /** @param {string} who */
  async load(who) {
    if (this.#asked.has(who) || who.includes('/')) return
    this.#asked.add(who)
    await this.ask('name', who)
  }

  /** @param {string} who @returns {string | undefined} */
  #listed(who) {
    this.load(who).catch(console.warn)
    return this.#known.people[who]
  }

  /** @param {string} id of a person, a group or a bot */
  of(id) {
    if (id === this.#me.permalink) return 'You'
    if (id === this.bots.approvals) return 'Approvals'
    if (id.includes('/'))
      return (this.#known.people[id] =
        this.#me.groups.find((group) => group.id === id)?.name ?? this.#known.people[id] ?? 'Former group')
    const listed = this.#listed(id)
    const nickname = this.#me.contacts.find(({ permalink }) => permalink === id)?.name
    if (nickname && listed && nickname !== listed) return `${nickname} (${listed})`
    return nickname || listed || `Unknown (${id.slice(0, 6)})`
  }

  /** For a list from which the user chooses: people with the same name also get the start of their address. @param {string[]} people */
  labelsOf(people) {
    const byName = Map.groupBy(people, (who) => this.of(who))
    return people.map((who) => {
      const name = this.of(who)
      return { who, label: byName.get(name)?.length === 1 ? name : `${name} (${who.slice(0, 6)})` }
    })
  }

  /** Resolves with the permalinks of other people. @param {string} text */
  async search(text) {
    const wanted = text.trim().toLowerCase()
    const contacts = this.#me.contacts.filter(({ permalink }) => this.of(permalink).toLowerCase().includes(wanted))
    const found = [...contacts, ...(await this.ask('search', text))].map(({ permalink }) => permalink)
    return [...new Set(found)].filter((who) => who !== this.#me.permalink)
  }
}
