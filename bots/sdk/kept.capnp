@0xc0a1f6b2d3e49578;
# For the SDK alone: what a C++ bot remembers of one user, canonical, as the node keeps it.
using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("signet::bots");

struct Kept {
  type @0 :UInt64;             # Cap'n Proto type id of `state`; 0: none.
  state @1 :AnyPointer;
  past @2 :List(PastTurn);     # Of the dialogue that waits for an answer; the last turn knows what for.
}

# Stored data: dialogues that programs of 0.1.0 and 0.2.0 have suspended in the state. New ones use the journal.
struct PastTurn {
  request @0 :Text;            # As signet/turn_json.hpp writes it, with all outside calls, and with the state if that was looked at.
  sawState @1 :Bool;
  awaited @2 :Text;            # The type of the message that the handler came to wait for.
}
