#pragma once
// Prints one message of an inbox.

#include "clients/cpp/author_verifier.hpp"
#include "clients/cpp/message_opener.hpp"
#include "tools/cli/client_library.hpp"

namespace signet::cli {

/// The result of downloading the file of a message; nothing if that was not asked for.
using saved_file = std::optional<result<std::filesystem::path>>;

void print_reference(const delivered_reference& what, const common_flags& common);
/// `with_recipient`: there is no reader whom it must be for.
void print_message(const delivered_message& message, const opened_message& opened, const saved_file& saved,
                   authorship verdict, bool with_recipient, const home& where, const common_flags& common);

} // namespace signet::cli
