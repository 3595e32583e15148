@0xe3a8c51f7b92d604;
using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("saga");

struct Stock   { count @0 :UInt64; }
struct Hold    { units @0 :UInt32; }  # a row of a stock, under the ID of the order
struct Payment { paid @0 :Bool; }
struct Order   { status @0 :Text = "unknown"; }
