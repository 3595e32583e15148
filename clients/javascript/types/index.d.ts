/** A client of Signet: signed messages with a durable inbox. README.md shows how it is used. */

export interface OpenOptions {
  /** ws://, wss://, mqtt:// or mqtts:// of a node; several nodes of one cluster are tried in turn. Browsers: ws and wss. */
  url?: string | string[]
  /**
   * Where the identity, its keys and the messages on their way are kept. A name is a file in Node.js and a database in
   * browsers. One store is one device: never use copies of it.
   */
  store: string | Store
  /** What addDevice() of another device has returned: this store becomes one more device of that identity. */
  identity?: string
  /** What a new identity says of itself, for everybody to read. At most some 7000 bytes. */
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
  /** How long open() waits for the first login before it rejects: 20,000. 0: it does not wait, and works offline. */
  timeoutMs?: number
}

export interface SendOptions {
  /** What the message is: 'text' for strings, 'data' for bytes, or a word of your own. At most 128 bytes. */
  type?: string
  /** Media type of the content. */
  contentType?: string
  /** Link of the first message of the conversation. */
  thread?: string
  /** Link of the message that this one answers. */
  replyTo?: string
  /** Nodes let its contents go then, read or not. A Date, or ms since 1970. */
  expires?: Date | number
  /** Your own name for the message; comes back in its outcome, also after a restart. Does not leave this device. */
  tag?: string
}

/** The message stands in the recipient's inbox. */
export interface Accepted {
  /** duplicate: it was there already, because an earlier answer was lost. */
  status: 'accepted' | 'duplicate'
  to: string
  tag: string
  /** Its number from this device to this recipient: 1, 2, 3… */
  n: number
  /** Names the message, for everybody and for ever. */
  link: string
  /** Where it stands in the log of the cluster. */
  index: number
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
  /** A bot has sent it to many at once. That this reader is among them is the node's word. */
  readonly toMany: boolean
  readonly type: string
  readonly contentType: string
  readonly bytes: Uint8Array
  /** The bytes as UTF-8. */
  readonly text: string
  /** The author's clock: it orders nothing. */
  readonly time: Date
  readonly link: string
  readonly thread: string
  readonly replyTo: string
  /** The end that its author gave it, in ms since 1970. */
  readonly expires: number | undefined
  /** Place in your inbox: 1, 2, 3… */
  readonly position: number
  readonly index: number
  readonly n: number
  /** Public key of the author's device. */
  readonly device: string
  /** Sends an answer to the author, in the same thread. */
  reply (content: string | Uint8Array, options?: SendOptions): Promise<Accepted>
}

export interface Identity {
  permalink: string
  version: number
  profile: string
  /** Public keys of its devices. */
  devices: string[]
}

export type State = 'connected' | 'connecting' | 'closed'

/** Where a message stands. A `Message` and an `Accepted` both say it. */
export interface Place {
  readonly index: number
  readonly link: string
}

export interface Events {
  /** In place of a message that has expired or was erased before it came here. */
  gone: (gone: Place & { position: number }) => void
  /** Acknowledged when all listeners have finished. One message at a time, in order; a listener that throws is called again. */
  message: (message: Message) => unknown
  /** What became of a message, also of one that an earlier run has sent. */
  outcome: (outcome: Outcome) => void
  /** `connecting` and `closed` come with the reason. After `closed` the client does not come back by itself. */
  state: (state: State, reason?: SignetError) => void
  /** What you should know of, though the client may go on. Without a listener it is written to the console. */
  error: (error: SignetError) => void
}

export class Signet {
  private constructor ()
  /** Loads or makes an identity, and resolves when this device is logged in. */
  static open (options: OpenOptions): Promise<Signet>
  /** What others write to: 64 hexadecimal digits, for ever. */
  readonly permalink: string
  /** Public key of this device. */
  readonly device: string
  /** Number of messages that have no outcome yet. */
  readonly pending: number
  readonly isConnected: boolean
  on<E extends keyof Events> (event: E, listener: Events[E]): this
  off<E extends keyof Events> (event: E, listener: Events[E]): this
  /**
   * Resolves when the message is in the recipient's inbox, durably and on a majority of the cluster. Rejects when it was
   * refused. Until then it is in the store, and is sent again after any interruption.
   */
  send (to: string, content: string | Uint8Array, options?: SendOptions): Promise<Accepted>
  /** Erases on all nodes a message to you, or one of yours that nobody has acknowledged (else `acknowledged`). */
  erase (message: Place): Promise<void>
  /** Sends its recipient a message of type `signet.erase`, whose `replyTo` names it. */
  askToErase (sent: Place & { to: string }): Promise<Accepted>
  /** Erases on all nodes what this device has handled; with `unread`, all of the inbox. Other devices do not get it any more. */
  emptyInbox (options?: { unread?: boolean }): Promise<void>
  /** Checks a message of somebody else that a bot passes on. Rejects unless its author has signed it. */
  openSigned (signed: string): Promise<Pick<Message, 'from' | 'type' | 'bytes' | 'text' | 'link'> & { to: string }>
  /** Asks the node for an identity, and checks all its versions. */
  lookup (permalink: string): Promise<Identity>
  /** Makes an invitation, a secret for one more device: `Signet.open({ identity: invitation, … })` there. */
  addDevice (): Promise<string>
  /** Logs a device out for good. */
  removeDevice (publicKey: string): Promise<void>
  /** What was not sent leaves at the next open. Inside a message listener do not await it: it waits for the listener. */
  close (): Promise<void>
}

export type ErrorCode =
  | 'not_for_here' | 'too_large' | 'malformed' | 'bad_signature' | 'revoked_key' | 'wrong_key_purpose' | 'not_authorized' | 'fork' | 'gap'
  | 'unreachable' | 'login_refused' | 'not_invited' | 'banned' | 'quota' | 'node_key' | 'other_cluster' | 'taken_over' | 'protocol_error'
  | 'store_in_use' | 'store_damaged' | 'store_failed' | 'closed'
  | 'disconnected' | 'delayed' | 'not_found' | 'handler_failed' | 'not_delivered' | 'withheld' | 'bad_delivery' | 'untrue'
  | 'unknown_identity' | 'version_conflict' | 'key_collision' | 'no_possession' | 'not_canonical' | 'rate_limited' | 'overloaded'
  | 'invalid_argument' | 'acknowledged'

/** Every error of this library. The message says what happened and what to do. */
export class SignetError extends Error {
  constructor (code: ErrorCode, what: string, facts?: object)
  readonly code: ErrorCode
  /** What happened, without what to do. */
  readonly what: string
  /** With the code `quota`: which one, and when it works again or is worth another try. */
  readonly quota?: 'messages_per_day' | 'bytes_per_day' | 'inbox_bytes'
  readonly retryAt?: Date
}

/** A place of your own for what a client remembers. */
export interface Store {
  /** Everything that was written. From now on this client owns the store: nobody else may write to it. */
  load (): Promise<Record<string, string>>
  /** null forgets a key. All changes become durable before it resolves, or none. Never called while it works. */
  write (changes: Record<string, string | null>): Promise<void>
  close (): Promise<void>
}

/** Forgets everything at the end. */
export function memoryStore (): Store
