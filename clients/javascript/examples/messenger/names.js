/** @typedef {{ permalink: string, name: string }} Person */

/** The names of people, from the user's contacts and the directory bot. The page keeps a copy for when it is offline. */
export class Names {
  #me
  /** @type {{ people: Record<string, string>, bots: { directory?: string, approvals?: string } }} */
  #known = JSON.parse(globalThis.localStorage?.names ?? '{"people":{},"bots":{}}')
  #asked = new Set()
  onChange = () => {}

  /** @param {import('signet-client').Signet} me */
  constructor(me) {
    this.#me = me
  }

  get bots() {
    return this.#known.bots
  }

  async findBots() {
    this.#known.bots = {
      directory: await this.#me.findBot('directory'),
      approvals: await this.#me.findBot('approvals')
    }
    this.#asked.clear()
    this.#keep([])
  }

  /** @param {Person[]} people */
  #keep(people) {
    for (const { permalink, name } of people) this.#known.people[permalink] = name
    globalThis.localStorage?.setItem('names', JSON.stringify(this.#known))
    this.onChange()
    return people
  }

  /** @param {string} query @param {string} text @returns {Promise<Person[]>} */
  async #ask(query, text) {
    const { directory } = this.bots
    if (!directory || !this.#me.isConnected) return []
    return this.#keep(JSON.parse(await this.#me.query(directory, query, { actor: 'book/all', text })))
  }

  /** Resolves with false if somebody else has this name. @param {string} name */
  async register(name) {
    const [holder] = await this.#ask('holder', name)
    if (holder && holder.permalink !== this.#me.permalink) return false
    if (this.bots.directory && holder?.name !== name)
      await this.#me.send(this.bots.directory, name, { type: 'Register', privacy: 'off' })
    return true
  }

  /** @param {string} who */
  async load(who) {
    if (this.#asked.has(who) || who.includes('/')) return
    this.#asked.add(who)
    await this.#ask('name', who)
  }

  /** @param {string} id of a person, a group or a bot */
  of(id) {
    if (id === this.#me.permalink) return 'You'
    if (id === this.bots.approvals) return 'Approvals'
    if (id.includes('/'))
      return (this.#known.people[id] =
        this.#me.groups.find((group) => group.id === id)?.name ?? this.#known.people[id] ?? 'Former group')
    this.load(id).catch(console.warn)
    return (
      this.#me.contacts.find(({ permalink }) => permalink === id)?.name ??
      this.#known.people[id] ??
      `Unknown (${id.slice(0, 6)})`
    )
  }

  /** Resolves with the permalinks of other people. @param {string} text */
  async search(text) {
    const contacts = this.#me.contacts.filter(({ name }) => name.toLowerCase().includes(text.trim().toLowerCase()))
    const found = [...contacts, ...(await this.#ask('search', text))].map(({ permalink }) => permalink)
    return [...new Set(found)].filter((who) => who !== this.#me.permalink)
  }
}
