/** What to do about each error. Codes that the protocol has keep the protocol's name. */
const advice = {
  // Of one message: it was not accepted, and will not be sent again.
  not_for_here: 'The recipient is not published at this cluster: check the permalink, or let the recipient log in once.',
  too_large: 'A message holds about 196,000 bytes, a type 128. Send more as a file, up to the storage.file_bytes_max of the node.',
  malformed: 'The bytes do not follow the protocol: please report a defect.',
  bad_signature: 'The signature does not hold: please report a defect.',
  revoked_key: 'This device was removed from its identity: invite it again from another device.',
  wrong_key_purpose: 'This device may not send: please report a defect.',
  not_authorized: 'This identity may not do that here.',
  fork: 'This store was restored or copied. Later messages go through; send this one again if it has not arrived. Never run two copies.',
  not_private: "If the nodes may read it, send it with { privacy: 'off' }. Else the recipient has to use a newer client.",
  file_missing: 'Its file has gone meanwhile: send it again.',
  file_changed: 'Send it again. If it is the same, it goes on where it was.',
  aborted: 'No message was sent. What was uploaded goes by itself.',
  object_fork: 'Somebody else has written this version, or the last one was not sent to you. Read me.latest(), and write the one behind it.',
  not_a_member: 'Its owner can add you. me.groups names those that you are in.',
  no_rooms: 'Groups need it. Its operator deploys it: signet bot deploy /usr/lib/signet/bot_room',
  wrong_format: 'That works when all nodes run this release: ask the operator.',
  gap: 'The cluster was probably restored from a backup. Send those messages again if they matter; later ones go through.',
  // Of the client: it has stopped. Messages that were not accepted yet stay in the store.
  unreachable: 'Check the URL, and that a node listens there. A page needs its origin in listen.origins of cluster.conf.',
  login_refused: 'The node does not know this device or its key was removed. If the node was founded anew, open with a new store.',
  not_invited: 'Pass a word or link of its operator as invitation. If you did: it is mistyped, used up or over, or the cluster is closed.',
  banned: 'The operator has shut this identity out. Its inbox waits.',
  node_key: 'Somebody else may be answering. If you trust the new key, pass it as nodeKey; after founding a node anew, use a new store.',
  other_cluster: 'This store belongs to another cluster: open with a store of its own for each.',
  taken_over: 'This device is open a second time, somewhere else. Give each place a store of its own (addDevice).',
  protocol_error: 'The node and this library do not understand each other: check their versions.',
  store_in_use: 'Another process has this store open: close it, or use a store of its own.',
  store_damaged: 'The store cannot be read. Restore it from a backup, or invite the device anew.',
  store_failed: 'The store cannot be written, so nothing can be promised: check disk space and rights, then open again.',
  closed: 'What was not sent is in the store and leaves when it is opened again.',
  // The client goes on by itself.
  disconnected: 'Nothing to do: the client comes back by itself, and nothing is lost.',
  delayed: 'Nothing to do: the node takes nothing in at the moment; the client tries again.',
  quota: 'Messages wait, and leave by themselves when it works again; a file must be sent again then. The operator can raise it.',
  acknowledged: 'Its recipient has it already. You can ask them to erase it: askToErase().',
  not_found: 'Of erase(): no message of yours stands there. Of a file: it has gone with its message. Else this node has not caught up with what you have read at another one. The client asks again.',
  handler_failed: 'The handler is called again with the same message, and later ones wait. To go on, call setAside() of this error, or open with `attempts`.',
  set_aside: 'Later messages go on. This one is kept in me.setAside.',
  unreadable: 'Later messages go on. Ask its author to send it again.',
  not_delivered: 'The message is too large for what this node delivers: the operator can raise limits.outbound_packet_bytes.',
  withheld: 'The cluster was restored from a backup, or the node holds something back. Nothing is skipped or repeated: the client reads again. Without a restore, tell the operator or name another node.',
  untrue: 'Nothing was believed, and the client asks again. A restore from a backup can cause this. Otherwise tell the operator; without TLS anybody on the way can do this.',
  bad_delivery: 'What the node delivered does not verify. Nothing of it was passed on; the client asks again.',
  // Of a question.
  unavailable: 'No node that can be reached has this file: try again later, and tell the operator.',
  wrong_hash: 'Nothing of that block was passed on. Tell the operator, or name another node.',
  behind: 'This node does not catch up: ask another one.',
  unknown_identity: 'No such identity is published here.',
  version_conflict: 'The identity was changed by another device at the same time: try again.',
  key_collision: 'That key belongs to another identity.',
  no_possession: 'A key of the identity does not prove its possession: please report a defect.',
  not_canonical: 'A body is not in canonical form: please report a defect.',
  rate_limited: 'Too much in too short a time: try again later.',
  overloaded: 'The node has too much to do: try again soon.',
  invalid_argument: 'See the README of signet-client.'
}

/** Every error of this library. `code` is stable; `message` says what happened, which is in `what`, too, and what to do. */
export class SignetError extends Error {
  constructor (code, what, facts = {}) {
    const { cause, ...others } = facts
    super(`${what}. ${advice[code] ?? 'The protocol names this error; see docs/protocol.md, section 11.'}`, cause && { cause })
    this.name = 'SignetError'
    this.code = code
    this.what = what
    Object.assign(this, others)
  }
}
