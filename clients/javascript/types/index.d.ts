/** A client of Signet: signed messages with a durable inbox. README.md shows how it is used. */

/** docs/security/privacy.md. required: never plaintext. preferred: plaintext only to bots and to people who have asked for it. off: always plaintext; in `Signet.open`, it also asks senders for plaintext. */
export type Privacy = 'required' | 'preferred' | 'off'

export interface OpenOptions {
  /** Enables history, contacts, delivery and read marks, and groups, on all devices. The default is true for a store that has been opened with it. */
  messenger?: boolean
  /** The default is 'required' for messengers, and otherwise 'preferred'. With 'off', others also send plaintext to this device. */
  privacy?: Privacy
  /** What makeRecoveryKey() has returned: this store becomes a device of that identity. */
  recoveryKey?: string
  /** After this many failures of the handler, a message moves to `setAside`. The default is 3 for messengers, and otherwise unlimited. */
  attempts?: number
  /** For a messenger. If false, authors are not told what was delivered or read. */
  marks?: boolean
  /** For a messenger: contacts who also enable it see that this person is online. */
  presence?: boolean
  /** For a messenger: keeps the history in an indexed store instead of in memory. Read it with historyPage(). */
  pagedHistory?: boolean
  /**
   * For a messenger, if the cluster deletes read messages: how long a file that has not been opened is kept from that rule.
   * The default is 30 days. Later messages are not acknowledged meanwhile either.
   */
  holdFilesMs?: number
  /** The name of the bot that hosts new groups. The default is 'room'. */
  rooms?: string
  /** ws://, wss://, mqtt:// or mqtts:// of a node; several nodes of one cluster are tried in turn. Browsers: ws and wss. */
  url?: string | string[]
  /**
   * Where the identity, its keys and unsent messages are kept. A name is a file in Node.js and a database in
   * browsers. One store is one device: never use copies of it.
   */
  store: string | Store
  /** In browsers: all tabs and workers that open the store with this option use it together. Give them the same options. */
  shared?: boolean
  /** If false, open() fails with `store_damaged` and the reason `missing` instead of creating a new identity. */
  create?: boolean
  /** What addDevice() of another device has returned: this store becomes one more device of that identity. */
  identity?: string
  /** The public profile, of at most 7,000 bytes. It is published if it differs from the value at the last open. */
  profile?: string | Uint8Array
  /**
   * Public keys of the nodes that are trusted, 64 hexadecimal digits each (`signet dev --json` prints it). Without it
   * the key that a URL shows first is remembered, and no other is accepted there. A node for which a trusted one vouches is trusted, too.
   */
  nodeKey?: string | string[]
  /** The word or the link of `signet member invite`, with which a new identity joins. A link names `url` and a node key, too. */
  invitation?: string
  /** How the node itself listens, if a proxy in front of it ends TLS: for wss://… in front of a plain listener 'ws'. */
  channel?: 'mqtt' | 'mqtts' | 'ws' | 'wss'
  /** Passed on to MQTT.js, for example `ca` for a private certificate. */
  mqttOptions?: object
  /** How long open() waits for the first login before it rejects. The default is 20,000. With 0, it does not wait and works offline. */
  timeoutMs?: number
}

/** A Blob or a File, or what fileAt() gives. */
export interface FileSource {
  readonly size: number
  readonly name?: string
  readonly type?: string
  slice (from: number, to: number): { arrayBuffer (): Promise<ArrayBuffer> }
}

/** In Node.js: a file by its path. Its upload resumes after a restart. */
export function fileAt (path: string, options?: { type?: string }): Promise<FileSource>

/** Sending a received file forwards it without an upload. */
export interface ReceivedFile {
  /** The name that its author gave it. Never use it as a path. */
  readonly name: string
  readonly size: number
  readonly type: string
  readonly private: boolean
  /** Verifies each chunk, and resumes after an interruption. */
  stream (range?: { start?: number, end?: number }): ReadableStream<Uint8Array>
  /** The whole file, in memory. A media type that could run in a page is replaced. */
  blob (): Promise<Blob>
  /** For an img or video element. A private file gets a blob: URL, which you must revoke. Others get a URL of the node, which lasts 10 minutes and is not verified. */
  url (): Promise<string>
}

export type Content = string | Uint8Array | FileSource | ReceivedFile

/** One version of an object. */
export interface Version {
  permalink: string
  number: number
  link: string
  previous: string
}

export interface SendOptions {
  /** What nextVersion() gives. The same one may go to several people. */
  version?: Version
  /** For a file: the name that the recipient sees. */
  name?: string
  /** A caption, which arrives as `message.text`. */
  text?: string
  onProgress?: (progress: { sent: number, size: number }) => void
  signal?: AbortSignal
  /** Called once the message is durable in the store, so that it is sent even after a reload. `id` is its id in `outbox`. */
  onStored?: (id: string) => void
  /** For this message, in place of that of open(). Groups are always private. */
  privacy?: Privacy
  /** What the message is: 'text' for strings, 'data' for bytes, or a word of your own. At most 128 bytes. */
  type?: string
  /** Media type of the content. */
  contentType?: string
  /** Link of the first message of the conversation. */
  thread?: string
  /** Link of the message that this one answers. */
  replyTo?: string
  /** When the nodes delete its content, whether or not it was read. A Date, or ms since 1970. */
  expires?: Date | number
  /** Your own name for the message; comes back in its outcome, also after a restart. Does not leave this device. */
  tag?: string
}

/** The message is accepted for the recipient's inbox. */
export interface Accepted {
  /** duplicate: it was there already, because an earlier answer was lost. */
  status: 'accepted' | 'duplicate'
  to: string
  tag: string
  /** Its number from this device to this recipient: 1, 2, 3… */
  n: number
  /** The permanent, global identifier of the message. */
  link: string
  /** Its index in the log of the cluster. */
  index: number
  private: boolean
  /** Devices of the recipient that cannot open it. */
  unreadableOn: string[]
  /** For a post, `to` is the bot that forwards it. */
  group?: string
  version?: Version
  takeBack (): Promise<'erased' | 'asked'>
}

export interface Refused {
  status: 'refused'
  to: string
  tag: string
  error: SignetError
}

export type Outcome = Accepted | Refused

/** A message whose signature has been verified. */
export interface Message {
  /** Permalink of the author. */
  readonly from: string
  /** A bot has sent it to many at once. Only the node asserts that this reader is among them. */
  readonly toMany: boolean
  readonly to: string
  readonly file?: ReceivedFile
  readonly version?: Version
  /** From latest(): the newest version there is, which may be erased or for others. */
  readonly newest?: Omit<Version, 'previous'>
  /** It came encrypted end to end. */
  readonly private: boolean
  /**
   * The device that wrote or relayed it has been removed, or its author has left the group, and the message may not predate that.
   * It is also set if a former member of a group has only an admin's confirmation that the author was a member.
   */
  readonly fromRemovedDevice?: boolean
  /** The id of its group, and its place in the room's order. A post that is resent after a restore gets a new place. */
  readonly group?: string
  readonly number?: number
  /** In messengers: the other person, or the group. */
  readonly chat?: string
  readonly isRead?: boolean
  /** Only on your own messages. */
  readonly marks?: Mark[]
  /** In messengers: tells its author and your other devices, once. */
  markRead (): void
  takeBack (): Promise<'erased' | 'asked'>
  readonly type: string
  readonly contentType: string
  readonly bytes: Uint8Array
  /** The bytes as UTF-8. */
  readonly text: string
  /** By the author's clock. Do not use it for ordering. */
  readonly time: Date
  readonly link: string
  readonly thread: string
  readonly replyTo: string
  /** The expiry that its author gave it, in ms since 1970. */
  readonly expires: number | undefined
  /** Place in your inbox: 1, 2, 3… */
  readonly position: number
  readonly index: number
  readonly n: number
  /** Public key of the author's device. */
  readonly device: string
  /** Sends an answer to the author or the group, in the same thread. */
  reply (content: Content, options?: SendOptions): Promise<Accepted>
}

/** A message that has arrived and cannot be shown. It may also be a control message, such as a read mark. */
export interface Missing extends Place {
  readonly from: string
  /** The other person, or the group. */
  readonly chat: string
  readonly time: Date
  /** not_for_this_device, sent_before_joining, sent_after_removal, forked_identity, not_a_member, too_large, or the reason why its box is invalid. */
  readonly reason: string
}

export interface Mark {
  from: string
  device: string
  kind: 'delivered' | 'read'
}

export interface Group {
  /** What you send to. */
  id: string
  name: string
  /** Its creator, who need not be an admin or a member any more. */
  owner: string
  members: string[]
  isMember: boolean
  /** Who can change the group. It is empty if all of them have left or are erased. */
  admins: string[]
  /** If there is no admin, the first of these becomes one by calling changeGroup(). */
  successors: string[]
  /** The members with a device of release 0.4.0 or earlier, which cannot post. This device learns of updates when it posts. */
  olderClients: string[]
}

/** A message that has no outcome yet. */
export interface Queued {
  readonly id: string
  /** A permalink, or the id of a group. */
  readonly to: string
  readonly tag: string
  readonly type: string
  readonly time: Date
  readonly text: string
  readonly file?: { name: string, size: number }
  /** False once it may have reached a node. */
  readonly canCancel: boolean
}

/** A key that can act as your identity. */
export interface OwnDevice {
  key: string
  kind: 'device' | 'invitation' | 'recoveryKey'
  /** For an invitation, in ms since 1970. */
  expires?: number
  /** For a recovery key: whether messages are encrypted to it. */
  readsHistory?: boolean
  /** For a recovery key: makeRecoveryKey() on this device has not returned it, and should be called again. */
  isInterrupted?: boolean
}

export interface Identity {
  permalink: string
  version: number
  profile: string
  /** Public keys of its devices. */
  devices: string[]
}

export type State = 'connected' | 'connecting' | 'closed'

/** Identifies a message. Both `Message` and `Accepted` have these fields. */
export interface Place {
  readonly index: number
  readonly link: string
}

export interface Events {
  /** A message is sent as plaintext. Without a listener, a warning is printed, once for each recipient. */
  clear: (what: { to: string, tag: string, reason: 'bot' | 'no_key' }) => void
  /** Somebody known, or you, has a new device or recovery key. */
  device: (news: { who: string, device: string }) => void
  /** A device, invitation or recovery key of yours was removed. This and `device` also report your changes from before the listener was added. */
  deviceRemoved: (news: { who: string, device: string }) => void
  /** The history, the outbox, the contacts, the groups or the missing messages may have changed, so a view should be drawn again. */
  change: () => void
  /** This store was behind what it had sent, as after a restore, and has caught up with the cluster. */
  healed: (lane: { to: string }) => void
  signal: (signal: { from: string, device: string, type: string, text: string }) => void
  /** From a running step of a bot. It is not signed or stored, and can be lost. `replyTo` is the link of your message. */
  progress: (progress: { bot: string, replyTo: string, text: string }) => void
  /** For messengers: a message of yours, from any device, has entered the history. */
  sent: (message: Message) => void
  mark: (mark: Mark & { link: string, chat: string }) => void
  deleted: (what: { link: string, chat: string, reason: 'taken_back' | 'expired' }) => void
  contact: (contact: { permalink: string, name: string | null }) => void
  presence: (contact: { permalink: string, isHere: boolean }) => void
  group: (group: Group) => void
  /** A new device has got the history. */
  history: () => void
  /** In place of a message that has expired or was erased before it came here. */
  gone: (gone: Place & { position: number }) => void
  /** A message was added to `missing`. */
  missing: (missing: Missing) => void
  /** Acknowledged when all listeners have finished. One message at a time, in order; a listener that throws is called again. */
  message: (message: Message) => unknown
  /** What became of a message, also of one that an earlier run has sent. If a listener fails or is interrupted by a crash, the next `open` reports it again. */
  outcome: (outcome: Outcome) => void
  /** `connecting` and `closed` come with the reason. After `closed` the client does not reconnect. */
  state: (state: State, reason?: SignetError) => void
  /** A problem that may not stop the client. Without a listener it is written to the console. */
  error: (error: SignetError) => void
}

export class Signet {
  private constructor ()
  /** Loads or makes an identity, and resolves when this device is logged in. */
  static open (options: OpenOptions): Promise<Signet>
  /** Deletes a store with its keys, history and queued messages. It does not remove the device from its identity. */
  static deleteStore (store: string | Store): Promise<void>
  /** The permanent address that others send to: 64 hexadecimal digits. */
  readonly permalink: string
  /** Public key of this device. */
  readonly device: string
  /** Number of messages that are not yet accepted or refused. */
  readonly pending: number
  /** Those messages, oldest first. */
  readonly outbox: Queued[]
  /** Takes a message out of the outbox, and refuses it with `aborted`. Resolves with false if it may have been sent. */
  cancel (id: string): Promise<boolean>
  readonly isConnected: boolean
  /** While true, a dead connection is detected within 30 s; otherwise the client sends no pings. In a page, it follows the visibility unless you set it. */
  inFront: boolean
  /** Public. What you assign is published as soon as there is a connection; setProfile() waits for that. */
  profile: string
  setProfile (profile: string | Uint8Array): Promise<void>
  /** Messages on which the handler has failed, until done() is called. */
  readonly setAside: { message: Message, done (): Promise<void> }[]
  /** The newest 1,000 messages that cannot be shown. A message leaves the list when its key arrives. */
  readonly missing: Missing[]
  on<E extends keyof Events> (event: E, listener: Events[E]): this
  off<E extends keyof Events> (event: E, listener: Events[E]): this
  /**
   * Resolves when the message is accepted, and is stored durably on a majority of the cluster. Rejects when it was
   * refused. Until then it is in the store, and is sent again after any interruption.
   */
  send (to: string, content: Content, options?: SendOptions): Promise<Accepted>
  /** The version after `before`, or the first version of a new object. */
  nextVersion (before?: Omit<Version, 'previous'>): Version
  /** The latest version from you or to you. The answer includes the write at `index`. */
  latest (permalink: string, options?: { index?: number }): Promise<Message | undefined>
  version (permalink: string, number: number, options?: { index?: number }): Promise<Message | undefined>
  /** Newest first. */
  versions (permalink: string, options?: { index?: number }): AsyncIterable<Message>
  /** Runs a read-only query of a bot, and resolves with its reply. `actor` is KIND/KEY; the default is your own conversation. */
  query (bot: string, name: string, options?: { text?: string, actor?: string }): Promise<string>
  /** Encrypted, delivered only to connected devices, and never stored. `to` may be a group of up to 32. */
  signal (to: string, type: string, text?: string): Promise<void>
  /** erased: nobody can have read it. asked: between messengers, it is deleted automatically; otherwise the recipient gets what askToErase() sends. */
  takeBack (sent: Place & { to: string, group?: string }): Promise<'erased' | 'asked'>

  /** For messengers: the messages of a chat, or of all chats. */
  history (chat?: string): Message[]
  /** The newest `limit` (50) messages before `before`, oldest first. With `pagedHistory`, this replaces history(). */
  historyPage (chat?: string, page?: { before?: Message, limit?: number }): Promise<Message[]>
  /** Every chat that has a message, with its number of unread messages. */
  chats (): Promise<{ chat: string, unread: number }[]>
  /** Resolves when the history has everything that is in the inbox now. */
  catchUp (): Promise<void>
  markRead (message: Pick<Place, 'link'>): void
  readonly contacts: { permalink: string, name: string, isHere: boolean }[]
  /** A name of your own, for all your devices; null removes the contact. */
  setContact (permalink: string, name: string | null): Promise<void>
  readonly groups: Group[]
  /** Up to 1,000 people. */
  createGroup (name: string, members?: string[]): Promise<Group>
  /** For its admins. `promote` and `demote` change who is an admin. */
  changeGroup (id: string, change: { add?: string[], remove?: string[], promote?: string[], demote?: string[], name?: string }): Promise<void>
  leaveGroup (id: string): Promise<void>

  /** Erases on all nodes a message to you, or one of yours that nobody has acknowledged (else `acknowledged`). */
  erase (message: Place): Promise<void>
  /** Sends its recipient a message of type `signet.erase`, whose `replyTo` names it. */
  askToErase (sent: Place & { to: string }): Promise<Accepted>
  /** Erases on all nodes what this device has handled; with `unread`, all of the inbox. Other devices do not get it any more. */
  emptyInbox (options?: { unread?: boolean }): Promise<void>
  /** Checks a message of somebody else that a bot has forwarded. Rejects unless its author has signed it. */
  openSigned (signed: string): Promise<Pick<Message, 'from' | 'type' | 'bytes' | 'text' | 'link'> & { to: string }>
  /** Asks the node for an identity, and checks all its versions. */
  lookup (permalink: string): Promise<Identity>
  /** The permalink that the node has for the bot of this name. */
  findBot (name: string): Promise<string | undefined>
  /** The applicationServerKey for PushManager.subscribe(), or undefined if the cluster sends no pushes. */
  pushKey (): Promise<string | undefined>
  /** Registers the PushSubscription through which this device is woken. null deletes it. */
  setPush (subscription: { endpoint?: string, keys?: Record<string, string> } | null): Promise<void>
  /** The devices, unused invitations and the recovery key of this identity, oldest first. */
  listDevices (): Promise<OwnDevice[]>
  /** Makes an invitation, a secret for one more device: `Signet.open({ identity: invitation, … })` there. It expires after 7 days by default. */
  addDevice (how?: { expiresInMs?: number }): Promise<string>
  /** A text to write down. With `history`, all messages are also encrypted to it. To replace an existing key, pass it as `replace`. */
  makeRecoveryKey (how?: { history?: boolean, replace?: string }): Promise<string>
  /** Rotates the encryption key now. Otherwise that happens every 30 days. */
  renewKey (): Promise<void>
  /** Removes a device permanently. */
  removeDevice (publicKey: string): Promise<void>
  /** Unsent messages are sent after the next open. Inside a message listener do not await it: it waits for the listener. */
  close (): Promise<void>
}

export type ErrorCode =
  | 'not_for_here' | 'too_large' | 'malformed' | 'bad_signature' | 'revoked_key' | 'wrong_key_purpose' | 'not_authorized' | 'fork' | 'gap'
  | 'unreachable' | 'login_refused' | 'not_invited' | 'banned' | 'quota' | 'node_key' | 'other_cluster' | 'taken_over' | 'protocol_error'
  | 'store_in_use' | 'store_damaged' | 'store_too_new' | 'store_failed' | 'closed'
  | 'disconnected' | 'delayed' | 'not_found' | 'handler_failed' | 'not_delivered' | 'withheld' | 'bad_delivery' | 'untrue'
  | 'unknown_identity' | 'version_conflict' | 'key_collision' | 'no_possession' | 'not_canonical' | 'rate_limited' | 'overloaded'
  | 'invalid_argument' | 'acknowledged' | 'not_private' | 'unreadable' | 'set_aside' | 'not_a_member' | 'no_rooms' | 'wrong_format'
  | 'file_missing' | 'file_changed' | 'aborted' | 'unavailable' | 'wrong_hash' | 'object_fork' | 'behind' | 'query_refused' | 'query_failed'

/** Every error of this library. The message says what happened and what to do. */
export class SignetError extends Error {
  constructor (code: ErrorCode, what: string, facts?: object)
  readonly code: ErrorCode
  /** With the code query_refused: the reason that the bot gave. */
  readonly refusal?: string
  /** What happened, without what to do. */
  readonly what: string
  /** With the code `quota`: which one, and when it works again or is worth another try. */
  readonly quota?: 'messages_per_day' | 'bytes_per_day' | 'inbox_bytes' | 'dead_letters'
  readonly retryAt?: Date
  /** With `unreadable` and `not_private`: why. With `invalid_argument`, `other_identity` means that the store belongs to another identity. */
  readonly reason?: string
  /** With `handler_failed`: stops trying, and continues with the next message. */
  readonly setAside?: () => void
  /** From makeRecoveryKey(): it may have been published, so keep it. */
  readonly recoveryKey?: string
}

/** The interface of a custom store. */
export interface Store {
  /** Everything that was written. From now on this client owns the store: nobody else may write to it. */
  load (): Promise<Record<string, string>>
  /** null deletes a key. All changes become durable before it resolves, or none. Calls never overlap. With `shred`, earlier values must not remain readable. */
  write (changes: Record<string, string | null>, how?: { shred: boolean }): Promise<void>
  /** For a store that others can take: whether it is still ours; and, after close(), when it may be loaded again. */
  isOwner? (): Promise<boolean>
  whenFree? (): Promise<void>
  /** Lets an upload resume after a restart. Returns a text by which the file is found again, if it can be. */
  keepFile? (id: string, file: FileSource): Promise<string | undefined>
  findFile? (place: string): Promise<FileSource | undefined>
  dropFile? (place: string): Promise<void>
  close (): Promise<void>
}

/** A store that is lost when the process ends. */
export function memoryStore (): Store
