#pragma once
// The gateways that the operator has authorized. Logins that prove one of these keys have a budget of their own
// (actors/session/admission.hpp). The authorization grants nothing else.
//
//   state "gateways" → the public keys, in the order in which they were added

#include "storage/views/read.hpp"

namespace signet::storage {

inline constexpr std::size_t gateways_max = 1'000;

std::vector<public_key> read_gateways(const read_txn& txn);

} // namespace signet::storage
