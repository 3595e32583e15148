@0xd1c7a4e95b3f2086;
using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("clinic");

# What people send. A day is "2027-01-04". Its slots are quarters of an hour: 0 begins at 08:00 UTC, 39 is the last.
struct Book   { day @0 :Text; slot @1 :UInt8; wait @2 :Bool; }  # wait: if it is taken, join its waiting list
struct Cancel { day @0 :Text; slot @1 :UInt8; }                 # staff may cancel for anybody
struct Move   { from @0 :Cancel; to @1 :Book; }
struct Free   { day @0 :Text; }
struct Agenda { day @0 :Text; }                                 # for staff

# What a day remembers.
struct Visit { patient @0 :Text; }
struct Day   { tickets @0 :UInt64; }  # of its waiting lists
