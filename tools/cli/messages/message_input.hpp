#pragma once
// The texts that signet send and signet encode are given.

#include "clients/cpp/lane_signing.hpp"
#include "tools/cli/messages/messages.hpp"

namespace signet::cli {

/// Whether the texts can be sent while they are read. --count repeats the whole input, so it must wait for the end.
bool streams_lines(const message_flags& flags);
/// The argument, or standard input (whole, or line by line), `count` times. Input that would be ignored is refused.
result<std::vector<std::string>> texts_of(const message_flags& flags);
/// A message for each text, with the type, lifetime and file that the flags name.
result<std::vector<unsigned_message>> messages_of(const message_flags& flags, std::span<const std::string> texts);

} // namespace signet::cli
