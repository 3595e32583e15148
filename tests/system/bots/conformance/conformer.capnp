@0xb7e2c94a1d36f508;
using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("conformer");

struct Notes { text @0 :Text; }
struct Length { bytes @0 :UInt32; }
