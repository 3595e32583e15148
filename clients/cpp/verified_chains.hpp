#pragma once
// Verifies each identity chain once in a process. A home reads its identities and contacts again for most operations,
// and a version takes six public-key operations.

#include "messages/envelope/identity.hpp"

namespace signet::client_core {

/// As verify_chain(). Any thread may call it.
result<std::vector<identity_version>> verify_chain_once(std::span<const bytes> chain, const permalink& who);

} // namespace signet::client_core
