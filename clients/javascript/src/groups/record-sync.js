// docs/protocol.md, section 17.7: reading a record from its room.
import { SignetError } from '../errors.js'
import { runQuery } from '../queries.js'
import { attempt, ignoring, inTurn, isGroupId, isHexId } from '../values.js'
import { commonLength, continued } from './membership.js'
import { keysOf, namingVersion, unsealNameKey } from './names.js'
import { readVersion } from './version.js'

/**
 * @typedef {import('./membership.js').GroupRecord} GroupRecord
 * @typedef {import('./version.js').Version} Version
 */

/** Reads the records of groups from their rooms. Durable: `unread/ID`, the bot of a room that may have versions that this device lacks; and `areGroupsListed`. */
export class RecordSync {
  static uses = /** @type {const} */ ([
    'attachment',
    'changes',
    'groupKeys',
    'oldGroups',
    'options',
    'readers',
    'records',
    'self',
    'state',
    'vouching'
  ])

  #parts
  #inTurn = inTurn()
  /** For each room that has lost versions, how many it has. @type {Map<string, number>} */
  #behind = new Map()
  /** The newest version of each room. @type {Map<string, Pick<Version, 'number' | 'link'>>} */
  #newest = new Map()
  /** The groups that were marked as unread since their last query began. @type {Set<string>} */
  #marked = new Set()

  /** @param {import('./groups.js').GroupParts<typeof RecordSync.uses>} parts */
  constructor(parts) {
    this.#parts = parts
  }

  /** @param {string} id @param {string} [bot] */
  markUnread(id, bot = this.#parts.records.botOf(id)) {
    this.#marked.add(id)
    if (bot && !this.isUnread(id)) this.#parts.state.set({ [`unread/${id}`]: bot })
  }

  /** This device may have missed a notice of any group, including one that it does not know yet. */
  markAllUnread() {
    for (const id of this.#parts.records.ids) this.markUnread(id)
    this.#parts.state.set({ areGroupsListed: null })
  }

  /** Asks the room bot for the groups of this identity, if a notice may be missing. @param {import('../connection.js').Connection} connection */
  async findNewGroups(connection) {
    const { attachment, options, records, state } = this.#parts
    if (state.get('areGroupsListed')) return
    const { bot } = await connection.ask('readers', { bot: options.rooms ?? 'room' })
    for (let page = isHexId(bot) ? [''] : []; page.length > 0;) {
      const options = { actor: 'listing/all', text: page.at(-1) }
      const reply = await runQuery(attachment, bot, 'groups', options).catch(ignoring('not_found'))
      page = reply?.split(' ').filter((id) => isGroupId(id) && id > String(options.text)) ?? []
      for (const id of page) if (!records.isMember(id)) this.markUnread(id, bot)
    }
    state.set({ areGroupsListed: true })
  }

  /** @param {string} id */
  isUnread(id) {
    return this.#parts.state.get(`unread/${id}`) !== undefined
  }

  /** Undefined unless the room lacks versions that this device has. @param {string} id */
  versionsInRoom(id) {
    return this.#behind.get(id)
  }

  /** What a new version must follow. A former member can read only its number and link. @param {string} id */
  lastOf(id) {
    const last = this.#parts.records.find(id)?.versions.at(-1)
    return last && !this.#parts.records.isMember(id) ? (this.#newest.get(id) ?? last) : last
  }

  /** Rejects with `not_found` if the room bot is removed or too old. @param {string} id @param {string} [bot] */
  read(id, bot = this.#parts.records.botOf(id) ?? this.#parts.state.get(`unread/${id}`)) {
    return this.#inTurn(async () => {
      this.#marked.delete(id)
      // Another device's record may arrive meanwhile.
      while (!(await this.#read(id, String(bot))));
      if (!this.#marked.has(id) && !this.#behind.has(id)) this.#parts.state.set({ [`unread/${id}`]: null })
    })
  }

  /** Returns false if it must be repeated. @param {string} id @param {string} bot */
  async #read(id, bot) {
    const { attachment, records, vouching, readers, self, changes } = this.#parts
    const stored = records.find(id)
    let room = await this.#fetch(id, bot, stored?.versions.slice(0, -1) ?? [])
    const connection = await attachment.attached()
    let before = stored ?? this.#emptyRecord(id, bot)
    if (commonLength(before.versions, room.versions) < before.versions.length) {
      room = await this.#fetch(id, bot, [])
      before = await vouching.withoutForgeries(connection, before, commonLength(before.versions, room.versions))
    }
    const own = before.versions
    const common = commonLength(own, room.versions)
    const { number = 0, link } = room.newest
    const isBehind = number < own.length && (number === 0 || own[number - 1].link === link)
    /** @type {GroupRecord} */
    let record = {
      ...before,
      isOutside: (!isBehind && room.versions.length < own.length && common === room.versions.length) || undefined
    }
    if (common < room.versions.length) {
      await readers.refresh(connection, [])
      const added = room.versions.slice(common).map((version) => ({ ...version, seen: readers.inboxEnd }))
      record = continued(record, common, added)
    }
    record.vouched = await vouching.lastVouched(connection, id, record, stored)
    if (stored !== records.find(id)) return false
    if (Number.isSafeInteger(number) && isHexId(link)) this.#newest.set(id, { number, link })
    if (isBehind) this.#behind.set(id, number)
    else this.#behind.delete(id)
    if (record.versions.length > 0) records.put(id, record, unsealNameKey(room.sealed, self.pair))
    this.#askForName(id, room.named)
    if (common > 0 && common < Math.min(own.length, room.versions.length)) changes.repeatLostGrants(id, before, common)
    return true
  }

  /** The room's key of a name is only for the devices of that time. @param {string} id @param {unknown} named the version of that key */
  #askForName(id, named) {
    const { groupKeys, records } = this.#parts
    const record = records.find(id)
    const version = record && !keysOf(record, []) ? namingVersion(record) : undefined
    if (version && version.link === named && records.isMember(id)) groupKeys.ask(id, version.link, version.by)
  }

  /** @param {string} id @param {string} bot @returns {GroupRecord} */
  #emptyRecord(id, bot) {
    const { oldGroups } = this.#parts
    return {
      bot,
      versions: [],
      vouched: 0,
      revoked: [],
      known: oldGroups.knownIn(id),
      name: oldGroups.nameOf(id),
      nameKey: ''
    }
  }

  /**
   * Reads the versions that follow these. If the room's do not follow them, the result has none.
   * @param {string} id @param {string} bot @param {Version[]} known
   */
  async #fetch(id, bot, known) {
    const versions = [...known]
    for (;;) {
      const options = { actor: `room/${id}`, text: String(versions.length) }
      const text = await runQuery(this.#parts.attachment, bot, 'record', options)
      const { newest = {}, readable, versions: page = [], key } = attempt(() => JSON.parse(text)) ?? {}
      const result = { newest, named: key?.named, sealed: String(key?.sealed), versions }
      if (!Number.isSafeInteger(readable) || !Array.isArray(page))
        throw new SignetError('untrue', 'The room describes the record of a group incorrectly', { group: id })
      for (const fields of page) {
        const version = readVersion(id, versions.at(-1), fields)
        if (!version) return { ...result, versions: known.length > 0 ? [] : versions }
        versions.push(version)
      }
      if (page.length === 0 || versions.length >= readable) return result
    }
  }
}
