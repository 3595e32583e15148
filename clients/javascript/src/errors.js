/** What to do about each error. Codes that the protocol has keep the protocol's name. */
const advice = {
  // A message was refused, and is not sent again.
  not_for_here: 'The recipient is not published in this cluster: check the permalink, or have the recipient log in once. An erased identity cannot be written to. For a group, ask the operator to deploy the room bot again.',
  too_large: 'A message can have about 196,000 bytes, and its type 128. Send larger content as a file, up to the storage.file_bytes_max of the node.',
  malformed: 'The data does not follow the protocol. Please report this as a bug.',
  bad_signature: 'The signature is invalid. Please report this as a bug.',
  revoked_key: 'This device was removed from its identity. Delete its store with Signet.deleteStore(), and invite it again from another device.',
  wrong_key_purpose: 'The key of this device is not a signing key. Please report this as a bug.',
  not_authorized: 'This identity or device is not permitted to do that.',
  fork: 'This store was restored or copied. Later messages are not affected; send this one again if it has not arrived. Never run two copies of a store.',
  not_private: "If the nodes may read the message, send it with { privacy: 'off' }. Otherwise the recipient must connect with a client that can decrypt, or run signet id publish NAME. With --privacy off, that command asks for plaintext.",
  file_missing: 'The file was deleted in the meantime. Send it again.',
  file_changed: 'Send the file again. If its content is unchanged, the upload resumes. In Node.js, only a file from fileAt() survives a restart.',
  aborted: 'No message was sent. The node deletes a partial upload.',
  object_fork: 'Somebody else has written this version, or the previous one was not sent to you. Read me.latest() and write the version after it.',
  not_a_member: 'An admin of the group can add you. If one just has, call catchUp(). me.groups lists your groups.',
  no_rooms: 'Groups need the room bot. Ask the operator to run: signet bot deploy /usr/lib/signet/bot_room',
  wrong_format: 'Ask the operator to upgrade all nodes.',
  gap: 'The cluster was probably restored from a backup. Send those messages again if they matter; later messages are not affected.',
  // The client has stopped. Messages that were not accepted yet stay in the store.
  unreachable: 'Check the URL and that a node is listening there. For a web page, its origin must be in listen.origins in cluster.conf.',
  login_refused: 'The node does not know this device, or the device was removed. An invitation works for one device only, and a recovery key only until it is replaced. To start again, or if the cluster was created again, delete the store with Signet.deleteStore().',
  not_invited: 'Pass a word or link from the operator as `invitation`. If you did, it is mistyped, used up or expired, or the cluster is closed.',
  banned: 'The operator has banned or erased this identity. A ban keeps its inbox, and an erasure deletes it.',
  node_key: 'Another server may be answering. If you trust the new key, pass it as nodeKey. If the cluster was created again, use a new store.',
  other_cluster: 'This store belongs to another cluster. Use a separate store for each cluster.',
  taken_over: 'This store is also open somewhere else. Give each device its own store, with addDevice().',
  protocol_error: 'The node and this library are incompatible. Check their versions.',
  store_in_use: 'Another process has this store open. Close that process, or use another store.',
  store_damaged: 'The store cannot be read. Restore it from a backup, or invite the device again.',
  store_too_new: 'A later release of signet-client has written it. Open it with that release.',
  store_failed: 'Check the free disk space and the permissions of the store, then open it again.',
  closed: 'Queued messages and unsends stay in the store, and are sent when it is opened again. Repeat any other call that has not finished.',
  // The client continues.
  disconnected: 'The client reconnects and resends messages. Repeat any other call that has failed.',
  delayed: 'No action is needed. The client tries again.',
  quota: 'Messages wait and are sent when the quota allows it, but a file must be sent again. The operator can raise the quota.',
  acknowledged: 'The recipient already has the message. You can ask them to erase it with askToErase().',
  not_found: 'For erase(), there is no such message of yours. Otherwise this node is behind another one, and the client asks again.',
  handler_failed: 'The handler is called again with the same message, and later messages wait. To skip it, call setAside() on this error, or set the option `attempts`.',
  set_aside: 'The message is kept in me.setAside, and later messages are delivered.',
  unreadable: 'Later messages are not affected. Ask the author to send it again.',
  not_delivered: 'The message is larger than this node delivers. The operator can raise limits.outbound_packet_bytes.',
  withheld: 'The cluster may have been restored from a backup, retention or an unsend may have deleted data, or the node is withholding it. If you know of no such cause, tell the operator or use another node.',
  untrue: 'The client has discarded the answer and asks again. A restore from a backup can cause this. Otherwise tell the operator; without TLS, anybody on the network path can cause it.',
  bad_delivery: 'The client has discarded the delivery and asks again.',
  // A request has failed.
  unavailable: 'No reachable node has this file. Try again later, and tell the operator.',
  wrong_hash: 'The client has discarded that block. Tell the operator, or use another node.',
  behind: 'This node is not catching up with the cluster. Use another node.',
  query_refused: 'The property `refusal` of this error has the reason that the bot gave.',
  query_failed: 'The operator can see why with: signet bot tail',
  unknown_identity: 'No such identity is published in this cluster.',
  version_conflict: 'Another device changed the identity at the same time. Try again.',
  key_collision: 'That key belongs to another identity.',
  no_possession: 'A key of the identity lacks its proof of possession. Please report this as a bug.',
  not_canonical: 'A body is not in canonical form. Please report this as a bug.',
  disk_full: 'The nodes have no free space. Tell the operator.',
  rate_limited: 'There were too many requests. Try again later.',
  overloaded: 'The node is overloaded. Try again shortly.',
  invalid_argument: 'See the README of signet-client.'
}

/** Every error of this library. `code` is stable; `message` says what happened, which is in `what`, too, and what to do. */
export class SignetError extends Error {
  constructor (code, what, facts = {}) {
    const { cause, advice: nextStep = advice[code], ...others } = facts
    super(`${what}. ${nextStep ?? 'See docs/protocol.md, section 11, for this error code.'}`, cause && { cause })
    this.name = 'SignetError'
    this.code = code
    this.what = what
    Object.assign(this, others)
  }
}

export const expiredInvitationError = () =>
  new SignetError('login_refused', 'The invitation has expired', { reason: 'expired', advice: 'Make a new one on your other device.' })
