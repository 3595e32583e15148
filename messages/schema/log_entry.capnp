@0xc07d5b1e9a2846f3;
# For nodes and for the disk: one entry of the event log, the payload of one Raft command. Apply is a function of
# (state, entry): whatever it needs to know stands here, also the time.
using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("signet::schema");
using Identity = import "identity.capnp";

struct LogEntry {
  timeMs @0 :UInt64;   # The time by which the leader went when it proposed. Expiry is judged by it, or by the latest one
                       # before it since the newest clockSet.
  union {
    founded @1 :Founded;               # First command of a cluster.
    identityPublished @2 :Data;        # Serialised IdentityVersion, as it arrived.
    sessionOpened @3 :SessionOpened;
    sessionRenewed @4 :SessionRenewed;
    sessionsClosed @5 :List(SessionClosed);
    batchAccepted @6 :Data;            # Serialised Batch, as it arrived; apply judges each of its messages.
    cursorsAdvanced @7 :List(CursorAdvanced);
    securityEvents @8 :List(SecurityEvent);
    botDeployed @9 :BotDeployed;
    botCommitted @10 :BotCommitted;
    botOrdered @11 :BotOrdered;
    botStarted @12 :BotStarted;
    inboxTaken @13 :InboxTaken;
    programStored @14 :ProgramStored;
    sealingKeyNamed @15 :SealingKeyNamed;
    treeHeadSigned @16 :TreeHeadSigned;
    watchGranted @17 :WatchGranted;
    levelRaised @18 :LevelRaised;
    clockSet @19 :Void;                # The time of this entry is right, however far the log had got.
    memberOrdered @20 :MemberOrdered;
    rosterChanged @21 :RosterChanged;
    nodeVouched @22 :NodeVouched;
    forgetting @23 :Forgetting;
    readerNamed @24 :Data;             # A reader record, as it arrived.
    fileChanged @25 :FileChanged;
    copiesFound @26 :CopiesFound;      # This and the following kinds need feature level 3.
    erasuresRestored @27 :List(RestoredErasure);
    accountSaved @28 :AccountSaved;
    fileBucketChanged @29 :FileBucketChanged;
    gatewayChanged @30 :GatewayChanged;
    pushChanged @31 :PushChanged;
    gatewayUpdated @32 :GatewayUpdated;
    sessionsOpened @33 :List(SessionOpened);   # Logins of one gateway's accounts, without tokens or identities.
  }
  # Only beside batchAccepted, and 0 without a fence. They fit into the word of the union's tag, so no entry grows.
  fenceGateway @34 :UInt16;
  fenceSequence @35 :UInt32;
}

struct Founded {
  clusterId @0 :Data;   # 16 bytes
}

struct SessionKey {
  # A session: one client id of one device of one identity.
  identity @0 :Identity.Permalink;
  deviceKey @1 :Identity.PublicKey;
  clientId @2 :Text;
}

struct SessionOpened {
  # The proof has verified. Apply claims the nonce, checks key and token life against state and entry time, and answers
  # with the epoch of the connection, which is the index of this entry.
  key @0 :SessionKey;
  expiresMs @1 :UInt64;       # Absolute end of the proof.
  tokenNonce @2 :Data;        # 16 bytes: single-use token. Empty: enhanced authentication or a reusable token.
  tokenIssuedMs @3 :UInt64;   # 0 without a token. Both in the time of the node, whatever clock the token went by.
  tokenEndsMs @4 :UInt64;     # The nonce row may be dropped from then on.
  identity @5 :Data;          # First-time client: serialised IdentityVersion that it handed in. Published in the same
                              # entry, before the session is judged. Else empty.
  invitation @6 :Data;        # Beside an identity: hash of the word that it has shown. Else empty.
}

struct SessionRenewed {
  key @0 :SessionKey;
  epoch @1 :UInt64;           # Expected: refused if another connection has opened the session since.
  expiresMs @2 :UInt64;
  tokenNonce @3 :Data;
  tokenIssuedMs @4 :UInt64;
  tokenEndsMs @5 :UInt64;
}

struct SessionClosed {
  key @0 :SessionKey;
  epoch @1 :UInt64;           # An event of epoch e touches epoch e only.
  reason @2 :Text;            # disconnected, expired, revoked_key, taken_over…
}

struct InboxTaken {
  # This session reads the inbox of its device from now on; another session of the same device that reads it stops.
  # Written only while another one stands. Changes no row: every node tells its own readers.
  key @0 :SessionKey;
  epoch @1 :UInt64;           # Expected: refused if another connection has opened the session since.
}

struct CursorAdvanced {
  identity @0 :Identity.Permalink;
  deviceKey @1 :Identity.PublicKey;
  position @2 :UInt64;        # Never moves back: apply ignores a smaller one.
}

struct SecurityEvent {
  # What somebody tried. No payload, no secrets; floods are counted before they are proposed.
  kind @0 :Text;              # docs/security/security-events.md
  subject @1 :Data;           # Whom it names: a permalink or public key; may be empty.
  object @2 :Data;            # The second one, where there are two (key collision, fork); may be empty.
  detail @3 :Text;            # Short, from a closed set of words and numbers.
  source @4 :Text;            # Address without port, or empty.
  count @5 :UInt32;           # How often since the last entry about the same.
}

struct ProgramStored {
  # One part of a program that a bot will run, so that every node has it. Programs are named by the hash of all their
  # bytes under label "program"; parts may come in any order, and again.
  program @0 :Data;     # 32 bytes
  sizeBytes @1 :UInt64; # Of the whole program.
  part @2 :UInt32;      # 0, 1, 2…; every part but the last one has programPartBytes.
  data @3 :Data;
}
const programPartBytes :UInt32 = 524288;
const maxProgramBytes :UInt64 = 67108864;

struct BotDeployed {
  # From here on this bot runs this program. Turns that have begun end as they began; the next one of each conversation
  # runs the new program.
  bot @0 :Identity.Permalink;
  name @1 :Text;             # Never changes for a bot; one bot to a name.
  identity @2 :Data;         # Serialised IdentityVersion: published in the same entry, if it is not there.
  program @3 :Data;          # 32 bytes; empty: the node has the program built in under this name.
  manifest @4 :Text;         # JSON: what the program says of itself, and what the operator has granted.
  signer @5 :Identity.PublicKey;     # Who vouches for the program: a sign key of the bot's owner. The bot's own one, which
                                     # only nodes have, speaks for those who run the cluster.
  signature @6 :Identity.Signature;  # Label "deployment", over cluster id · bot name · 0x00 · program · step · manifest.
  step @7 :UInt64;                   # 1, 2, 3… through all deployments and rollbacks of a bot, so that none of them counts
                                     # twice. 0: from before bots had owners; anybody may have signed it, and step is not
                                     # covered. Refused where a bot has an owner.
}

struct BotStarted {
  # A node begins to run the bot, under a new epoch: what an older epoch proposes is refused from here on.
  bot @0 :Identity.Permalink;
  rules @1 :UInt16;          # By which the bot is judged from here on: the newest that the node knows. So older logs
                             # mean for ever what they meant. storage/views/bots.hpp says what changed with each.
}

struct BotCommitted {
  # What has come of some turns of a bot: all of it, or the whole entry is refused. A turn is one run of the handler for
  # one cause in the conversation with one user.
  bot @0 :Identity.Permalink;
  epoch @1 :UInt64;          # 0: an operator's turn, from level 5 on. See storage/views/operator_turns.hpp.
  turns @2 :List(BotTurn);
  batch @3 :Data;            # Serialised Batch of what the turns send, signed by the bot; empty if they send nothing.
}

struct BotTurn {
  user @0 :Identity.Permalink;
  number @1 :UInt64;         # In this conversation: must be the next one.
  attempt @2 :UInt32;        # At this cause: must be the next one.
  cause @3 :BotCause;
  release @4 :UInt64;        # Index of the BotDeployed whose program ran.
  # What the handler was given beside the cause and its state, so that it can be run again.
  nowMs @5 :UInt64;
  seed @6 :Data;             # 32 bytes
  outside @7 :List(OutsideCall);
  union {
    done :group {
      messages @8 :UInt32;         # This turn's share of the batch: so many leaves behind those of the turn before.
      timers @9 :List(BotTimer);   # In order. due = 0 takes a timer away.
      state :union {
        kept @10 :Void;
        bytes @11 :Data;           # Empty: forgotten.
        json @12 :Text;
      }
      seals @17 :List(UInt32);     # Messages to be sealed: 0 is the one that came, 1… are those of this turn's share.
    }
    failed :group {                # It will be tried again.
      error @13 :Text;
    }
    setAside :group {              # It will not: a dead letter.
      error @14 :Text;
      trace @15 :Text;
      pause @16 :Bool;             # The conversation waits for the operator.
    }
  }
  more @18 :TurnOfActor;     # From level 2 on.
}

struct TurnOfActor {
  mail @0 :List(Mail);
  rows @1 :List(Row);        # From level 4 on, a last one with the key "!span" holds a turn_span, and is not a row.
                             # From level 5 on, one with the key "!letter" before it holds letter_terms.
  reads @2 :List(Read);      # Which rows the handler was given. The turns before it tell what they held.
  messages @3 :UInt32;       # Of a turn that is set aside: its last word, as in `done`.
  timers @4 :List(BotTimer);
  audiences @5 :List(Audience);
  # From level 3 on; see turn_marks in messages/entries/invocation.hpp. These fields use padding. Redacted records are encoded again
  # by every node, so BotCommitted and the structs in it must never grow.
  journal @6 :UInt8;         # unchanged, checkpoint (of a failed turn), suspends, ends
  resumes @7 :Bool;
  begun @8 :Bool;
  moved @9 :Bool;
  # From level 5 on.
  keepsWait @10 :Bool;
  ended @11 :UInt8;          # none, done, refused, cancelled, failed
  manner @12 :UInt8;         # as recorded, repeats steps, cancels
  shields @13 :Bool;
  defersCancellation @14 :Bool;
  keepsCaller @15 :Bool;
  parksDialogue @16 :Bool;

  struct Audience {
    message @0 :UInt32;      # Of this turn's share, from 0. Its recipient has all bits set.
    people @1 :Data;         # Permalinks, rising. It goes into the inboxes of those that are people here.
  }

  struct Mail {
    bot @0 :Identity.Permalink;
    actor @1 :Text;          # KIND/KEY. A conversation with a person is user/PERMALINK.
    what @2 :UInt8;          # tell, call, answer, refusal
    call @3 :UInt64;         # Number of the turn that has called.
    deadlineMs @4 :UInt64;
    about @5 :Identity.Permalink;  # Its content goes with this person. May be empty.
    content @6 :Data;        # type · 0x00 · body. Empty: gone.
    route @7 :UInt8;         # mailbox; from level 5, for an answer to a client: a message at the end of this turn, or nowhere
  }
  struct Row {
    key @0 :Text;            # TABLE/KEY. A key without a slash belongs to the node: messages/entries/invocation.hpp.
    about @1 :Identity.Permalink;
    json @2 :Bool;
    value @3 :Data;          # Empty: the row is erased.
  }
  struct Read { from @0 :Text; before @1 :Text; rows @2 :UInt32; }
}

struct BotCause {
  union {
    message @0 :UInt64;      # Inbox position.
    timer @1 :BotTimer;      # Without its payload.
    online @2 :Void;
    offline @3 :Void;
    sealed @6 :SealedMessage;
    mail @7 :MailPlace;      # From level 2 on.
    step @8 :AwaitedStep;    # From level 5 on. The journal rows of the turn hold the outcome and the seed.
  }
  letter @4 :UInt64;         # Number of the dead letter that is tried again; 0: none.
  change @5 :UInt64;         # online, offline: which coming or going; the numbers rise. 0 in older logs.
}
struct AwaitedStep {
  wait @0 :UInt32;
  index @1 :UInt32;
  dueMs @2 :UInt64;          # Of its attempt timer.
  span @3 :Data;             # A turn_span, for the step and the turn together. It names the invocation.
}
struct MailPlace {
  index @0 :UInt64;          # Of the BotCommitted that has sent it.
  item @1 :UInt16;           # Items of that entry: all turns, then the mail and the rows of each.
  answers @2 :Bool;          # It ends a call.
}
struct SealedMessage {
  # A message that a turn of this conversation wanted sealed, and that a tree head covers now.
  asked @0 :UInt64;          # Index of the BotCommitted with that turn.
  index @1 :UInt64;          # Where the message stands.
  leaf @2 :UInt32;
}
struct BotTimer {
  name @0 :Text;
  dueMs @1 :UInt64;
  payload @2 :Data;
}
struct OutsideCall {
  name @0 :Text;
  answer @1 :Data;
}

struct BotOrdered {
  # What the operator wants of a bot.
  bot @0 :Identity.Permalink;
  union {
    pause @1 :Void;           # No new turns: of the user, or of all. A turn at work ends, and counts.
    resume @2 :Void;          # Go on. A conversation that is not paused, and stands at a dead letter: behind it.
    retry @3 :UInt64;         # Try this dead letter again. From level 5 on, `step` is a retry_mode.
    drop @4 :UInt64;          # Forget this dead letter; a conversation that stands at it goes on. From level 5 on, a caller
                              # that waits for it is refused, and `user` names the bot of that caller.
    release @5 :UInt64;       # Run the program of an earlier BotDeployed again: its index. Signed as a deployment is, if the
                              # bot has an owner.
    handOver @7 :Void;        # From here on it belongs to the user, or, without one, to those who run the cluster.
    configure @11 :List(BotSetting);  # From level 2 on.
    move @12 :UInt64;         # From level 3 on. Pinned invocations continue on this release: those of the user, or all.
    remove @13 :Void;         # From level 3 on. Deletes a part of the bot's data; repeated until its releases are gone.
    cancel @14 :Void;         # From level 3 on. Cancels the invocation that is suspended in the user's conversation.
                              # From level 4 on, a `step` other than 0 names a failing turn, which is given up instead.
    interrupt @16 :Void;      # From level 5 on. As `cancel`, but it also ends a shielded wait.
    kill @15 :UInt64;         # From level 4 on. Makes a dead letter of the invocation that has begun with this turn.
  }
  user @6 :Identity.Permalink;  # pause, resume; empty: the whole bot.
  step @8 :UInt64;              # release: as in BotDeployed. move: only from this release; 0: from any.
  signer @9 :Identity.PublicKey;
  signature @10 :Identity.Signature;  # Label "deployment", over cluster id · bot name · 0x00 · step · release.
}

struct BotSetting {
  name @0 :Text;
  what @1 :UInt8;            # taken away, plain, secret
  value @2 :Data;            # A secret: nonce · ciphertext, under a key that follows from the cluster's secret.
}

struct SealingKeyNamed {
  # A node says which key signs its tree heads; the one that it had named before counts no more. Behind the first of these
  # entries the log keeps what was not accepted of a batch.
  key @0 :Identity.PublicKey;
  nodeKey @1 :Identity.PublicKey;
  keySignature @2 :Identity.Signature;   # Both keys sign the same: label "sealing-key", over cluster id · key · node key.
  nodeSignature @3 :Identity.Signature;
}

struct TreeHeadSigned {
  # The Merkle tree over records 1 to `size` of this log. Every node computes the root again, and refuses another one.
  size @0 :UInt64;           # Above that of the head before, by at most maxTreeGrowth.
  root @1 :Data;             # 32 bytes
  timeMs @2 :UInt64;         # Clock of who signed; never below that of the head before.
  key @3 :Identity.PublicKey;
  signature @4 :Identity.Signature;  # Label "tree-head", over cluster id · size u64 · root · time u64.
}
const maxTreeGrowth :UInt32 = 16384;

struct WatchGranted {
  # From here on this identity may read status and metrics of every node, over MQTT, and nothing else that it could not
  # read before; or it may no longer.
  watcher @0 :Identity.Permalink;
  endsMs @1 :UInt64;         # When that ends by itself: at most maxGrantMs behind this entry. 0: now.
  step @2 :UInt64;           # 1, 2, 3… through all entries about this watcher, so that none of them counts twice.
  nodeKey @3 :Identity.PublicKey;        # Of the node at which the operator has said so.
  signature @4 :Identity.Signature;      # Label "grant", over cluster id · watcher · ends u64 · step u64, and with a
                                         # bot also over mayChange u8 · bot.
  # From level 5 on. With the name of a bot, the grant is for the commands about that bot instead, and has its own steps.
  bot @5 :Text;
  mayChange @6 :Bool;
}
const maxGrantMs :UInt64 = 31622400000;  # 366 days

struct LevelRaised {
  # All members read this level: from here on the log may hold what it adds (storage/views/level.hpp), and a node that does not
  # read it can take part no more.
  level @0 :UInt32;
}

struct MemberOrdered {
  # What is to become of a node. It stands, in place of an earlier order about that node, until an entry says `over`.
  node @0 :Text;       # 1 to 64 bytes
  what @1 :What;
  votes @2 :Bool;
  store @3 :Data;      # 16 bytes: the store that the node had then. Empty: unknown.
  over @4 :Bool;       # Done, or refused for good.
  enum What { add @0; promote @1; remove @2; recover @3; }
}

struct RosterChanged {
  # What an operator has decided about the people of a cluster.
  what @0 :What;
  node @1 :Text;                   # At which it was said.
  who @2 :Identity.Permalink;      # add, ban, unban; quota, where empty means everybody.
  admission @3 :Admission;
  invitation @4 :Data;             # invite, withdraw: hash of the word, label "invitation".
  endsMs @5 :UInt64;               # invite
  uses @6 :UInt32;
  messagesPerDay @7 :UInt64;       # quota. 0: as everybody, or as built in. All ones: no limit.
  bytesPerDay @8 :UInt64;
  inboxBytes @9 :UInt64;
  enum What { admission @0; invite @1; withdraw @2; add @3; ban @4; unban @5; quota @6; }
  enum Admission { open @0; invitation @1; closed @2; }
}

struct NodeVouched {
  # A voucher (docs/protocol.md). With one for itself a node tells the others its key.
  node @0 :Text;                   # Whose `key` is.
  by @1 :Identity.PublicKey;
  key @2 :Identity.PublicKey;
  endsMs @3 :UInt64;
  signature @4 :Identity.Signature;
}

struct Forgetting {
  # Contents go, or get a life. Which fields count for what: messages/entries/retention_command.hpp.
  what @0 :What;
  node @1 :Text;
  who @2 :Identity.Permalink;
  deviceKey @3 :Identity.PublicKey;
  message @4 :Identity.Link;
  place @5 :UInt64;
  untilMs @6 :UInt64;
  lives @7 :List(UInt32);   # Seconds: read, unread, events, turns, backups, records.
  markIndex @8 :UInt64;
  markRows @9 :Data;
  markContents @10 :Data;
  enum What { rules @0; message @1; inbox @2; person @3; step @4; cut @5; beginning @6; }
}

struct FileChanged {
  # The bytes of a file lie beside the log. See storage/views/files.hpp.
  what @0 :What;
  owner @1 :Identity.Permalink;
  root @2 :Data;
  sizeBytes @3 :UInt64;
  lifeS @4 :UInt32;      # announced, stored: so long it waits for a message that names it.
  enum What { announced @0; stored @1; dropped @2; lost @3; }   # lost needs feature level 3.
}

struct CopiesFound {
  # Where earlier BotCommitted entries hold signed messages of people. See storage/retention/copies.hpp.
  searchedUpTo @0 :UInt64;   # Log index.
  copies @1 :List(Copy);

  struct Copy {
    index @0 :UInt64;        # The entry that holds the copy.
    place @1 :UInt16;        # A leaf of its batch, or a mail or row among its items.
    isItem @2 :Bool;
    isPost @3 :Bool;         # That entry sends the message to many.
    originalIndex @4 :UInt64;
    link @5 :Identity.Link;
    author @6 :Identity.Permalink;
    expiresMs @7 :UInt64;
  }
}

struct RestoredErasure {
  # An erasure that a restore has rolled back, and that is applied again.
  what @0 :What;
  who @1 :Identity.Permalink;
  message @2 :Identity.Link;
  place @3 :UInt64;          # message: its log index. inbox: the last position.
  timeMs @4 :UInt64;         # Of the original erasure.
  sinceMs @5 :UInt64;        # inbox: it applies only if the inbox has received a message between this time and timeMs.
  enum What { person @0; inbox @1; message @2; }
}

struct FileBucketChanged {
  # Where the contents of files are kept. See messages/entries/file_bucket_change.hpp.
  what @0 :What;
  location @1 :Text;
  setting @2 :UInt64;      # Log index.
  epoch @3 :UInt64;
  file @4 :Data;           # Its id.
  object @5 :UInt64;       # Log index.
  secret @6 :Data;         # Redacted when the file or the object is deleted.
  lifeS @7 :UInt32;
  name @8 :Data;
  enum What {
    configured @0; moved @1; claimed @2; begun @3; stored @4; abandoned @5; damaged @6; released @7; deleted @8;
    locationAbandoned @9;
  }
}

struct AccountSaved {
  # A stored file becomes the account snapshot of its owner. See docs/protocol.md, section 20.
  who @0 :Identity.Permalink;
  deviceKey @1 :Identity.PublicKey;
  file @2 :Data;               # Its id.
  revision @3 :UInt64;
  replaces @4 :UInt64;         # The revision that the device has read. 0: there was none.
  identityVersion @5 :UInt32;  # The version for whose devices the file is encrypted.
}

struct GatewayChanged {
  # The operator gives a gateway its own budget for logins, or takes it away. See storage/views/gateways.hpp.
  key @0 :Identity.PublicKey;
  isAuthorized @1 :Bool;
}

struct PushChanged {
  # Sets or deletes the Web Push subscription of a device. See docs/protocol.md, section 23.
  who @0 :Identity.Permalink;
  deviceKey @1 :Identity.PublicKey;
  isSubscribed @2 :Bool;
  secret @3 :Data;    # The endpoint and its keys, encrypted under the cluster secret. Redacted when the subscription ends.
  onlyIf @4 :UInt64;  # For a deletion by the leader: the log index of the subscription. 0: the device has asked.
}

struct GatewayUpdated {
  # Changes the lease or the encrypted rows of a replicated gateway. See storage/views/gateway_state.hpp.
  enum What { claim @0; challenge @1; answer @2; release @3; save @4; edit @5; }
  struct Row {
    owner @0 :Identity.Permalink;   # Empty: it belongs to no account.
    name @1 :Data;                  # 16 bytes
    part @2 :UInt16;
    index @3 :UInt64;
    value @4 :Data;                 # Redacted when the row is replaced or erased.
  }
  what @0 :What;
  gateway @1 :Identity.PublicKey;
  epoch @2 :UInt64;
  sequence @3 :UInt64;
  hasMore @4 :Bool;
  holder @5 :Text;
  puts @6 :List(Row);
  erasures @7 :List(Row);
}
