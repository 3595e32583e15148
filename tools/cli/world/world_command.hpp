#pragma once
// signet bot world: the engine of the test environments of all SDKs. They start it, and people do not.

namespace signet::world {

/// Serves any number of environments until the input ends. Returns the exit code.
int serve_tests();

} // namespace signet::world
