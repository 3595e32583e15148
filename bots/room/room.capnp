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
  text @1 :Text;    # at most 8,000 bytes; the room never looks into it
  quiet @2 :Text;   # whose devices it does not wake: "all" or "author"
  admit @3 :Admit;  # takes effect right after this post, if its author may admit
}

# A room named PERMALINK/ANYTHING is closed: nobody joins, and that person says who is in. It keeps no history, answers only with refusals,
# and leaves `text` of Said empty. Private groups use it (docs/protocol.md, 17.3).
struct Admit {
  room @0 :Text;
  add @1 :List(Text);
  remove @2 :List(Text);  # with `add`, at most 200 people at a time
  # From now on the admins say who is in. When all have left or are erased, the first remaining successor does.
  admins @3 :List(Text);
  successors @4 :List(Text);
  charter @5 :UInt32;     # numbers these two lists, so that an outdated request does not change them; 0: there are none
}

# What every member gets, in the order of `number`. `signed` is the Say as its author has signed it (docs/reference/bot-messages.md).
# If the Say names a file, so does the Said: members may read it.
struct Said { room @0 :Text; number @1 :UInt64; author @2 :Text; signed @3 :Text; text @4 :Text; file @5 :Text; }

# From the bot to a room.
# Stored data: this bot before 0.4.0 passed a Said, which may still be waiting.
struct Post { said @0 :Said; quiet @1 :Text; admit @2 :Admit; }

# What a room remembers.
struct Manager { rank @0 :UInt32; }  # 0 for an admin; successors count from 1
struct Member { since @0 :UInt64; }  # gets what is said behind this number
struct Room {
  moderator @0 :Text;
  said @1 :UInt64;
  sent @2 :UInt64;   # up to here all members have it
  reached @3 :Text;  # the next one has gone to all members up to this one
  charter @4 :UInt32;
}
