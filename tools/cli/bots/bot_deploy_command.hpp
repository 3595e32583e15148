#pragma once
// signet bot deploy and signet bot rollback. Both print their result and return the exit code.

#include "tools/cli/bots/bot_asking.hpp"

namespace signet::cli::of_bots {

int deploy(bot_flags flags, const common_flags& common);
int rollback(bot_flags flags, const common_flags& common);

} // namespace signet::cli::of_bots
