#pragma once
// The texts that signet send and signet encode are given.

#include "tools/cli/messages.hpp"

namespace signet::cli {

/// The argument, or standard input (whole, or line by line), `count` times. Input that would be ignored is refused.
result<std::vector<std::string>> texts_of(const message_flags& flags);

} // namespace signet::cli
