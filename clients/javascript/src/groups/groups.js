// docs/protocol.md, sections 17.3 and 17.7.
import { withConnection } from '../attachment.js'
import { noteType } from '../box.js'
import { hex, random } from '../crypto.js'
import { SignetError } from '../errors.js'
import { directNoteIn } from '../repeatable-notes.js'
import { attempt, isGroupId, isHexId, mayBeUnawaited, permalinkOf, readLine, textOf, unique, wrong } from '../values.js'
import { Changes, notAuthorizedError } from './changes.js'
import { Conversion } from './conversion.js'
import { GroupKeys } from './group-keys.js'
import { GroupPosts } from './group-posts.js'
import { isGroupName, nameBytesMax } from './names.js'
import { OldGroups } from './old-groups.js'
import { Posts } from './posts.js'
import { RecordSync } from './record-sync.js'
import { Records } from './records.js'
import { RoomRequests } from './room-requests.js'
import { Unconfirmed } from './unconfirmed.js'
import { Upkeep } from './upkeep.js'
import { Vouching } from './vouching.js'

/**
 * @typedef {import('../message.js').Facts} Facts
 * @typedef {'changes' | 'conversion' | 'groupKeys' | 'groupPosts' | 'oldGroups' | 'posts' | 'recordSync' | 'records' | 'roomRequests' | 'unconfirmed' |
 *   'upkeep' | 'vouching'} GroupPart
 * @typedef {import('../messenger/messenger.js').UpToMessenger & Pick<Groups, GroupPart>} UpToGroups
 */
/** @template {readonly (keyof UpToGroups)[]} Used @typedef {Pick<UpToGroups, Used[number]>} GroupParts */

const changeFields = ['add', 'remove', 'promote', 'demote', 'name']

/** @param {unknown} members */
function listOf(members = []) {
  if (!Array.isArray(members)) throw wrong('Pass the members of a group as an array of permalinks')
  return unique(members.map(permalinkOf))
}

/** @param {unknown} name */
function checkName(name) {
  if (!isGroupName(name)) throw wrong(`The name of a group must be a string of at most ${nameBytesMax} bytes`)
}

/** The layer of groups: it creates their parts, takes the application's calls, and answers the hooks of the layers below. */
export class Groups {
  static uses = /** @type {const} */ ([
    'account',
    'attachment',
    'closed',
    'create',
    'emit',
    'messenger',
    'options',
    'self',
    'state'
  ])

  #parts
  #isChecking = false

  /** @param {GroupParts<typeof Groups.uses>} parts */
  constructor(parts) {
    this.#parts = parts
    this.records = parts.create(Records)
    this.oldGroups = parts.create(OldGroups)
    this.vouching = parts.create(Vouching)
    this.recordSync = parts.create(RecordSync)
    this.roomRequests = parts.create(RoomRequests)
    this.changes = parts.create(Changes)
    this.conversion = parts.create(Conversion)
    this.upkeep = parts.create(Upkeep)
    this.groupKeys = parts.create(GroupKeys)
    this.groupPosts = parts.create(GroupPosts)
    this.posts = parts.create(Posts)
    this.unconfirmed = parts.create(Unconfirmed)
  }

  /** A leave takes effect on this device when it is stored. @param {string} id */
  #isIn(id) {
    return this.records.isMember(id) && !this.changes.of(id).some(([, { leave }]) => leave)
  }

  get all() {
    return this.records.ids.filter((id) => this.#isIn(id)).map((id) => this.records.show(id))
  }

  /** @param {import('./changes.js').Pending} change */
  async #make(change) {
    if (this.#parts.closed) throw this.#parts.closed
    const done = this.changes.make(change)
    this.upkeep.start(change.group)
    await done
    await this.#parts.account.flush()
  }

  /** @param {string} name @param {string[]} members */
  async create(name, members) {
    const { options, self, attachment } = this.#parts
    const botName = options.rooms ?? 'room'
    checkName(name)
    const add = unique([self.permalink, ...listOf(members)])
    const { bot } = await withConnection(attachment, (connection) => connection.ask('readers', { bot: botName }))
    if (!isHexId(bot)) throw new SignetError('no_rooms', `The cluster has no bot named ${botName}`)
    const group = `${self.permalink}/${hex(random(16))}`
    await this.#make({ group, bot, add, name })
    return this.records.show(group)
  }

  /** @param {string} group @param {import('./plan.js').Change} asked */
  async change(group, asked) {
    const { self, attachment } = this.#parts
    if (!isGroupId(group) || !asked) throw wrong('Pass the id of a group, and the change')
    const fields = Object.keys(asked)
    if (fields.length > 0 && !fields.some((field) => changeFields.includes(field)))
      throw wrong(`A change of a group has ${changeFields.join(', ')}, not ${fields[0]}`)
    if (asked.name !== undefined) checkName(asked.name)
    const [add, remove, promote, demote] = [asked.add, asked.remove, asked.promote, asked.demote].map(listOf)
    const wasOffline = attachment.connection?.isOver !== false
    const mayBeInCharge = !wasOffline || this.records.peopleOf(group).isInCharge(self.permalink, this.records.isErased)
    if (!this.records.botOf(group) || !mayBeInCharge) throw notAuthorizedError(group)
    if (remove.includes(self.permalink)) throw wrong('To leave a group, call leaveGroup()')
    const knownVersions = wasOffline ? this.records.find(group)?.versions.length : undefined
    await this.#make({ group, add, remove, promote, demote, name: asked.name, wasOffline, knownVersions })
  }

  /** @param {string} group */
  async leave(group) {
    if (typeof group !== 'string') throw wrong('Pass the id of a group')
    this.records.requireMember(group)
    await this.#make({ group, leave: true })
  }

  /** Returns whether the message concerns only this layer. @param {Facts} facts */
  async #take(facts) {
    const { from, type, bytes, replyTo } = facts
    if (facts.private && type === noteType) {
      const { fields: note, bytes: secret } = readLine(bytes)
      if (!isGroupId(note.group)) return false
      if (note.what === 'key') await this.groupKeys.take(note, secret, facts)
      if (note.what === 'want') await this.groupKeys.answer(note.group, note.key, facts)
      return true
    }
    const sentence = type === 'Refusal' && !facts.private && attempt(() => JSON.parse(textOf(bytes)).sentence)
    const [, id, reason] = /^Group (\S+): (.*)/.exec(String(sentence)) ?? []
    // Stored data: the room of 0.4.0 and earlier did not name the group.
    const isOld = ['Join this room first.', 'That is for the owner of a closed room.'].includes(sentence)
    const bots = [
      ...this.records.ids.map((each) => this.records.botOf(each)),
      ...this.changes.of().map(([, { bot }]) => bot)
    ]
    if (!(id || isOld) || !bots.includes(from)) return false
    this.roomRequests.noteRefusal(replyTo, reason ?? sentence)
    return this.unconfirmed.takeRefusal(facts, Boolean(id))
  }

  /** Another device knows more, or the cluster has been restored. @param {string} id @param {import('./membership.js').GroupRecord} record */
  #mergeRecord(id, record) {
    if (!this.records.merge(id, record)) return
    this.recordSync.markUnread(id)
    this.upkeep.start(id)
  }

  /** @type {import('../hooks.js').Hooks} */
  hooks = {
    load: () => this.conversion.migrate(),
    begin: (connection) => {
      const { state } = this.#parts
      if (state.get('restoredMs') !== state.get('recordsRestoredMs')) {
        state.set({ recordsRestoredMs: state.get('restoredMs') ?? null })
        this.records.limitPositions()
        this.recordSync.markAllUnread()
      }
      this.upkeep.startAll()
      this.groupPosts.flush()
      this.unconfirmed.checkResentPosts(connection)
    },
    caughtUp: (time) => {
      this.posts.caughtUp()
      this.unconfirmed.dropExpired()
      this.upkeep.startAll()
      if (time) this.groupKeys.forget(time)
      // Admins and successors learn in this way that an admin was erased. A failed request is repeated on the next connection.
      const { attachment, self } = this.#parts
      const hasRole = (/** @type {string[]} */ people) => people.includes(self.permalink)
      const admins = this.all.flatMap((group) => (hasRole([...group.admins, ...group.successors]) ? group.admins : []))
      if (admins.every((who) => who === self.permalink) || !attachment.connection) return
      const refreshed = this.records.refresh(attachment.connection, admins)
      mayBeUnawaited(refreshed.then(() => this.#parts.emit('change')).then(() => this.upkeep.startAll()))
    },
    end: (error) => {
      this.groupPosts.end(error)
      this.changes.rejectCalls(undefined, error)
    },
    gone: () => {
      // Retention deletes many messages at once, so one check follows all that the inbox holds now.
      this.recordSync.markAllUnread()
      if (this.#isChecking) return
      this.#isChecking = true
      mayBeUnawaited(
        this.#parts.messenger
          .readInbox()
          .finally(() => (this.#isChecking = false))
          .then(() => this.upkeep.startAll())
      )
    },
    devicesChanged: () => this.upkeep.startAll(),
    inboxIsReadAgain: (hasChanged) => {
      this.groupKeys.retire()
      if (!hasChanged) return
      this.#parts.state.set({ recordsRestoredMs: -1 }) // The next connection shows where the inbox ends.
      this.posts.noteChangedInbox()
    },
    knownPost: (id) => this.posts.noteKnown(id),
    takePost: (post, facts) => this.posts.take(post, facts),
    takeMessage: (facts) => this.#take(facts),
    roomOf: (id) => {
      if (!this.#isIn(id)) throw new SignetError('not_a_member', `This identity is not in the group ${id}`)
      return this.records.botOf(id)
    },
    isInGroup: (id) => this.records.isMember(id),
    closeCircle: (id) => this.records.closeCircle(id),
    post: (draft, isOfEarlierRun) => this.groupPosts.post(draft, isOfEarlierRun),
    postNote: (id, fields) => this.groupPosts.postNote(id, fields),
    waiting: () => this.groupPosts.waiting,
    refreshGroups: (connection, ids) => this.groupPosts.refresh(connection, ids),
    keyForPost: (post) => this.groupKeys.keyFor(post),
    accepted: (message, place) => void (message.group && this.unconfirmed.add(message, place)),
    acceptedAgain: (connection, message, place, hasMoved) =>
      this.unconfirmed.addResent(connection, message, place, hasMoved),
    refused: (message, error) => void (error.code === 'not_for_here' && this.unconfirmed.keepUnsend(message)),
    erased: (link) => this.unconfirmed.dropDraft(link),
    dropped: (message) => void (directNoteIn(message)?.what === 'key' && this.groupKeys.retire()),
    dropEarlier: (bot) => {
      this.changes.dropEarlier(bot)
      return this.groupPosts.dropEarlier(bot)
    },
    publicLanes: () => unique(this.records.ids.flatMap((id) => this.records.botOf(id) ?? [])),
    signedBy: (device) => this.vouching.linksSignedBy(device),
    snapshot: () => ({ ...this.oldGroups.sections, records: this.records.rows }),
    mergeSnapshot: ({ groups = [], charters = [], records = [] }) => {
      for (const [id, row] of charters) this.oldGroups.mergeCharter(id, row)
      for (const [id, roster] of groups) this.oldGroups.mergeRoster(id, roster)
      for (const [id, record] of records) this.#mergeRecord(id, record)
      return ['groups', 'charters', 'records']
    },
    handedPrefixes: () => ['charter/', 'group/', 'record/', 'groupkey/', 'post/', 'held/'],
    takeHandedRow: (prefix, id, value, isProven) => {
      if (prefix === 'groupkey/') this.groupKeys.takeHanded(id, value, isProven)
      if (isProven && prefix === 'charter/') this.oldGroups.mergeCharter(id, value)
      if (isProven && prefix === 'group/') this.oldGroups.mergeRoster(id, value)
      if (isProven && prefix === 'record/') this.#mergeRecord(id, value)
      return ['groupkey/', 'charter/', 'group/', 'record/'].includes(prefix)
    },
    handedOver: () => this.posts.release()
  }
}
