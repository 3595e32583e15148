#pragma once
// The number of a client's call is the inbox position of its request with these bits, which no turn number reaches.

#include "invocation_rules.hpp"

namespace signet {

inline constexpr std::uint64_t client_call_bit = bots::call_member_step / 2, confirm_bit = client_call_bit / 2;
/// From feature level 5 on: the sender waits only briefly, and cannot ask for the outcome later.
inline constexpr std::uint64_t hook_bit = confirm_bit / 2;

} // namespace signet
