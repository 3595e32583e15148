#pragma once
// Publishing an identity of ours: done when the node shows what was asked for, not when it says "ok".

#include "clients/cpp/client.hpp"

namespace signet::client_core {

/// Publishes what the node lacks, version by version. Also the answer to a version that stood already.
/// version_conflict: the node shows, signed, another version than ours. unknown_outcome: it may stand, or come to
/// stand.
result<client::identity_answer> publish_missing(client& to, const own_identity& who);

} // namespace signet::client_core
