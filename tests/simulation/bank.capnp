@0xd41c7a93b2e6f085;
using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("signet::simulation");

struct Ledger { amount @0 :Int64; }
