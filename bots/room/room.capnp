@0xe58b19c3a7d4f062;
using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("room");

# What people send. People are permalinks in hex.
struct Join    { room @0 :Text; }                     # the first who joins is the moderator
struct Leave   { room @0 :Text; }
struct History { room @0 :Text; after @1 :UInt64; }   # the next 6 Said
struct Ban     { room @0 :Text; who @1 :Text; }       # for the moderator
struct Remove  { room @0 :Text; number @1 :UInt64; }  # from the history; for the moderator and the author
struct Say {
  room @0 :Text;
  text @1 :Text;     # at most 8,000 bytes; the room never looks into it
  quiet @2 :Text;    # whose devices it does not wake: "all" or "author"
  version @3 :Place; # in a group: the version for which the text was encrypted
}

# A room named PERMALINK/ANYTHING is closed: nobody joins, and that person says who is in. It keeps no history, answers only with refusals,
# and leaves `text` of Said empty.
struct Admit {
  room @0 :Text;
  add @1 :List(Text);
  remove @2 :List(Text);  # with `add`, at most 200 people at a time
}

# What every member gets, in the order of `number`. `signed` is the Say as its author has signed it (docs/reference/bot-messages.md).
# If the Say names a file, so does the Said: members may read it.
struct Said {
  room @0 :Text;
  number @1 :UInt64;
  author @2 :Text;
  signed @3 :Text;
  text @4 :Text;
  file @5 :Text;
  version @6 :UInt32;  # in a group: the newest version. Without `signed`, the Said only announces it
}

# A room named PERMALINK/32 HEX DIGITS is a private group, whose record says who is in (docs/reference/protocol/groups.md).
struct Place { number @0 :UInt32; link @1 :Text; }
struct Version {
  number @0 :UInt32;
  previous @1 :Text;
  by @2 :Text;
  device @3 :Text;
  remove @4 :List(Text);
  demote @5 :List(Text);
  vouches @6 :Bool;   # only then may it have the next five fields
  add @7 :List(Text);
  promote @8 :List(Text);
  successors @9 :List(Text);
  name @10 :Text;     # encrypted
  parts @11 :UInt32;  # in the first version of a converted group: how many versions the conversion has
  signature @12 :Text;
  stamp @13 :Text;    # the room's proof that it has accepted this version
}
struct NameKey { who @0 :Text; sealed @1 :Text; }
struct Change {
  room @0 :Text;
  versions @1 :List(Version);
  lost @2 :List(Version);  # versions that a restore has lost, and whose removals `versions` repeat
  named @3 :Text;          # the link of the version whose name `keys` open
  keys @4 :List(NameKey);
}
# The reply to the query `record`.
struct Record {
  newest @0 :Place;
  readable @1 :UInt32;  # the number of the last version that the caller may read
  versions @2 :List(Version);
  key @3 :SealedKey;
}

# From the bot to a room.
# Stored data: this bot before 0.4.0 passed a Said, which may still be waiting.
struct Post { said @0 :Said; quiet @1 :Text; version @2 :Place; }

# From a group to the actor listing/all, which knows the groups of each person.
struct Listing { room @0 :Text; add @1 :List(Text); remove @2 :List(Text); }

# What a room remembers.
struct Member { since @0 :UInt64; }                     # gets what is said behind this number
struct Manager { rank @0 :UInt32; }                     # Stored data: an admin (0) or a successor of a group without a record
struct Seat { version @0 :UInt32; }                     # the version that has added a member, or removed a former one
struct Role { rank @0 :UInt32; version @1 :UInt32; }    # 0 for an admin; successors count from 1
struct SealedKey { named @0 :Text; sealed @1 :Text; }
struct Room {
  moderator @0 :Text;
  said @1 :UInt64;
  sent @2 :UInt64;   # up to here all members have it
  reached @3 :Text;  # the next one has gone to all members up to this one
  charter @4 :UInt32;  # Stored data: no longer used
  newest @5 :Place;
  named @6 :Text;
  secret @7 :Text;     # the key of the stamps
  rebuilder @8 :Text;  # who has brought the record to a room that had none
  rebuiltMs @9 :Int64;
}
