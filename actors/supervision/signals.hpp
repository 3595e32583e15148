#pragma once
// SIGTERM and SIGINT stop a node. SIGHUP reloads it, unless it says that its terminal was closed.
#include <functional>

namespace signet {

/// For main, before any thread runs: from then on only who waits for them gets them.
void block_stop_signals();
/// Returns the one that stops.
int wait_for_stop_signal(const std::function<void()>& reload);

} // namespace signet
