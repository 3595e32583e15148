@0xb7e2c49a61d35f08;
using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("juggler");

struct Box  { sum @0 :Int64; padding @1 :Data; }
struct Note { text @0 :Text; }
